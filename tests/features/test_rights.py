"""The right of every declared action.

The tables say what each action requires, independently of its declaration.  For each requirement,
an account that has every other right must be refused or see nothing, and nothing may change.  An
action that is in no table fails the first test.

Some rights are checked again later, as by the write path.  Those requests name something that does
not exist, so that they get another status if only the first check is lost.
"""

import asyncio
import io
import json
from collections.abc import Iterator
from typing import Any, NamedTuple

import pytest
from msgspec.structs import replace
from twisted.internet.defer import Deferred

from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.schedule.pending import list_pending
from dns_node.features.transfers.secondary_zones import SecondaryZones
from dns_node.interfaces.http.router import HttpReply
from dns_node.processes.node.features import FEATURES
from dns_node.service.access.rules import TEMPLATES, VERBS, known_rules
from dns_node.service.actions.action import Access, Action
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.results import document_of
from dns_node.service.features import declarations
from dns_node.service.requests.request import Actor
from dns_node.transfers.secondary_zone_state import CopyState
from tests.driver.scopes import SCOPES
from tests.features.statistics.test_zone_traffic import record
from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.interfaces.http.conftest import Client

ZONE, DELETED_ZONE = "secret.example", "secret.test"
WWW, POOL, POOL_MEMBER = f"www.{ZONE}", f"pool.{ZONE}", "192.0.2.11"

Rules = tuple[str, ...]


def anywhere(*verbs: str) -> Rules:
    """Return the most generous rules that allow *verbs* nowhere."""
    return (f"allow {', '.join(each for each in VERBS if each not in verbs)}",)


def in_zone(*verbs: str) -> Rules:
    """Return the most generous rules that don't allow *verbs* in the zones of these tests."""
    return (*anywhere(*verbs), f"allow {', '.join(verbs)} on other.example")


READ_ALL = (*anywhere("read"), "allow read on *")
ADMINISTRATOR = anywhere()
ACCOUNTS, KEYS, MEMBERS = anywhere("accounts"), anywhere("keys"), anywhere("members")
RESOLVER, SETTINGS = anywhere("resolver"), anywhere("settings")
READ, UPDATE, APEX = in_zone("read"), in_zone("update"), in_zone("apex")
CREATE, DROP, CHECKS = in_zone("create"), in_zone("drop"), in_zone("checks")
EXCEPTIONS = anywhere("settings", "exceptions")
PAUSE = anywhere("settings", "exceptions", "pause")
SESSION = ("allow all",)
"""The tests use tokens, and no rule makes up for a session."""


class Case(NamedTuple):
    """A request, and for each right that it requires, the rules that lack only that one."""

    lacking: list[Rules]
    body: Any = None
    query: str = ""
    path: dict[str, str] = {}


FILE = f"$TTL 60\n{ZONE}. SOA ns.{ZONE}. me.{ZONE}. 1 1 1 1 1\n{ZONE}. NS ns.example.net.\n"
ADD = {"do": "add", "name": WWW, "type": "A", "records": ["192.0.2.2"]}
AT_POOL = {"name": POOL}
PATH = {
    "device": "unknown",
    "zone": ZONE, "name": WWW, "type": "A", "key": "color", "view": "lan",
}  # fmt: skip
"""The default values of the variables in routes.  `Cluster` adds a revision and the id of a job."""

PUBLIC = {
    "GET /", "GET /page.js", "GET /v1/openapi.json", "GET /health/live", "GET /health/ready",
    "GET /health/write", "POST /v1/session", "POST /v1/session/link", "GET /openid",
    "GET /v1/session/openid", "POST /v1/session/openid", "PUT /v1/session/openid",
    "GET /manual/index.html", "GET /manual/tutorials/{name}", "GET /manual/guides/{name}",
    "GET /manual/reference/{name}", "GET /manual/development/{name}", "GET /manual/assets/{name}",
    "GET /manual/search/{name}", "GET /manifest.json", "GET /icon.png",
}  # fmt: skip
"""The routes that need no account."""

FOR_ANY_ACCOUNT = {"GET /v1/session", "POST /v1/session/totp", "GET /v1/ctl"}
FOR_ANY_ACCOUNT.add("GET /v1/blocking/local-changes")  # See end_to_end/test_local_changes.py.

REFUSED = {
    "GET /v1/account-warnings": Case([ACCOUNTS]),
    "GET /v1/accounts": Case([ACCOUNTS]),
    "GET /v1/kerberos": Case([ACCOUNTS]),
    "PUT /v1/accounts/{name}": Case([ACCOUNTS], {"rules": ["no rule"]}, path={"name": "new"}),
    "DELETE /v1/accounts/{name}": Case([ACCOUNTS], path={"name": "nobody"}),
    "POST /v1/accounts/{name}/login-link": Case([ACCOUNTS], path={"name": "owner"}),
    "POST /v1/accounts/{name}/token": Case([ACCOUNTS], path={"name": "owner"}),
    "GET /v1/logins": Case([ACCOUNTS], query="account=owner"),
    "DELETE /v1/accounts/{name}/logins/{id}": Case([ACCOUNTS], path={"name": "owner"}),
    "DELETE /v1/session": Case([SESSION]),
    "PUT /v1/session/password": Case([SESSION], {"new": "a long password"}),
    "PUT /v1/session/totp": Case([SESSION], {"secret": "A" * 32, "code": "000000"}),
    "DELETE /v1/session/totp": Case([SESSION]),
    "POST /v1/imports": Case(
        [ADMINISTRATOR], {"source": {"kind": "upload", "configuration": "named.conf", "files": []}}
    ),
    "GET /v1/backups": Case([READ_ALL]),
    "POST /v1/backups": Case([ADMINISTRATOR]),
    "GET /v1/backups/{name}": Case([ADMINISTRATOR]),
    "DELETE /v1/backups/{name}": Case([ADMINISTRATOR]),
    "PUT /v1/block-lists/{zone}": Case([SETTINGS, CREATE], b"ads.example\n", path={"zone": "list"}),
    "GET /v1/blocking": Case([READ_ALL]),
    "GET /v1/blocking/catalog": Case([READ_ALL]),
    "POST /v1/blocking/pause": Case([PAUSE], {}, "view=unknown"),
    "POST /v1/blocking/resume": Case([PAUSE], query="view=unknown"),
    "POST /v1/blocking/block": Case([SETTINGS], {"names": ["a.example"]}, "view=unknown"),
    "POST /v1/blocking/allow": Case([EXCEPTIONS], {"names": ["a.example"]}, "view=unknown"),
    "POST /v1/blocking/remove": Case([SETTINGS], {}),
    "POST /v1/blocking/lists": Case([SETTINGS], {}),
    "POST /v1/blocking/schedule": Case([SETTINGS], {}),
    "POST /v1/blocking/more-time": Case([EXCEPTIONS], {}),
    "GET /v1/blocking/family": Case(
        [(*anywhere("read", "exceptions", "pause"), "allow read on *")]
    ),
    "POST /v1/blocking/filter-aaaa": Case([SETTINGS], {"enabled": True}, "view=unknown"),
    "GET /v1/blocking/rules": Case([READ_ALL], query="device=192.0.2.1"),
    "POST /v1/blocking/mode": Case([SETTINGS], {"mode": "address"}),
    "POST /v1/blocking/lists/update": Case([RESOLVER], {"lists": ["adult"]}),
    "GET /v1/blocking/services": Case([READ_ALL]),
    "POST /v1/blocking/services": Case([EXCEPTIONS], {"remove": ["a"], "duration_s": 60}),
    "POST /v1/blocking/services/source": Case([SETTINGS], {"url": "nowhere"}),
    "POST /v1/blocking/safe-search": Case([SETTINGS], {"enabled": True}, "view=unknown"),
    "GET /v1/setup": Case([READ_ALL]),
    "GET /v1/setup/refused": Case([READ_ALL]),
    "POST /v1/setup/ads": Case([SETTINGS], {"networks": ["unknown"]}),
    "POST /v1/setup/allow": Case([SETTINGS], {"networks": ["unknown"]}),
    "POST /v1/setup/ignore": Case([SETTINGS], {"networks": ["unknown"]}),
    "POST /v1/zones/{zone}/check": Case([READ]),
    "GET /v1/zones/{zone}/check/acknowledged": Case([READ]),
    "PUT /v1/zones/{zone}/check/acknowledged/{id}": Case([READ, UPDATE]),
    "DELETE /v1/zones/{zone}/check/acknowledged/{id}": Case([READ, UPDATE]),
    "GET /v1/zones/{zone}/dnssec": Case([READ]),
    "PUT /v1/zones/{zone}/privacy": Case([SETTINGS]),
    "DELETE /v1/zones/{zone}/privacy": Case([SETTINGS]),
    "PUT /v1/zones/{zone}/suspension": Case([APEX]),
    "DELETE /v1/zones/{zone}/suspension": Case([APEX]),
    "PUT /v1/zones/{zone}/lowered-ttls": Case([READ, UPDATE, APEX], {}),
    "DELETE /v1/zones/{zone}/lowered-ttls": Case([READ, UPDATE, APEX]),
    "GET /v1/reverse-records": Case([READ_ALL]),
    "GET /v1/zones/{zone}/reverse-records": Case([READ]),
    "PUT /v1/zones/{zone}/reverse-records": Case([SETTINGS, UPDATE], {"enabled": True}),
    "POST /v1/zones/{zone}/dnssec": Case([APEX], {"order": "on"}),
    "GET /v1/zones/{zone}/delegation": Case([READ]),
    "PUT /v1/zones/{zone}/delegation": Case([READ, APEX], {}),
    "GET /v1/zones/{zone}/file": Case([READ]),
    "POST /v1/plan": Case([READ], {"files": {"a.zone": FILE}}),
    "POST /v1/apply": Case([READ, UPDATE, APEX], {"files": {"a.zone": FILE}}, "force=true"),
    "GET /v1/zones/{zone}/differences": Case([READ], query="from=1"),
    "POST /v1/zones/{zone}/restore": Case([CREATE], path={"zone": "never.example"}),
    "POST /v1/history/{revision}/undo": Case([READ, UPDATE]),
    "GET /v1/history/{revision}/reach": Case([READ]),
    "GET /v1/keys/{key}": Case([(*anywhere("read"), "allow read names size")]),
    "PUT /v1/keys/{key}": Case([KEYS], {"value": "red"}),
    "DELETE /v1/keys/{key}": Case([KEYS]),
    "GET /v1/members": Case([READ_ALL]),
    "DELETE /v1/members/{id}": Case([MEMBERS], path={"id": "1"}),
    "PUT /v1/leader": Case([MEMBERS], {}),
    "POST /v1/join-tokens": Case([MEMBERS], {"networks": ["no network"]}),
    "DELETE /v1/join-tokens": Case([MEMBERS]),
    "POST /v1/cluster-key/rotate": Case([ADMINISTRATOR]),
    "GET /v1/debug/profile": Case([ADMINISTRATOR]),
    "GET /v1/events": Case([anywhere("read", "exceptions", "pause")]),
    "GET /metrics": Case([READ_ALL]),
    "GET /v1/status": Case([READ_ALL]),
    "GET /v1/pools/{name}": Case([READ], path=AT_POOL),
    "PUT /v1/pools/{name}": Case(
        [UPDATE, CHECKS],
        {"members": [{"address": POOL_MEMBER}], "check": {"port": 80}},
        path=AT_POOL,
    ),
    "DELETE /v1/pools/{name}": Case([UPDATE], path=AT_POOL),
    "POST /v1/pools/{name}/pause": Case([UPDATE], {}, path=AT_POOL),
    "POST /v1/pools/{name}/resume": Case([UPDATE], {}, path=AT_POOL),
    "GET /v1/zones/{zone}/rrsets": Case([READ]),
    "GET /v1/rrsets/{name}/{type}": Case([READ]),
    "PUT /v1/rrsets/{name}/{type}": Case([UPDATE], {"records": ["192.0.2.2"]}),
    "DELETE /v1/rrsets/{name}/{type}": Case([UPDATE]),
    "DELETE /v1/scheduled-changes/{change}": Case([UPDATE]),
    "POST /v1/changes": Case([UPDATE], {"changes": [ADD]}),
    "POST /v1/zones/{zone}/read": Case([UPDATE], {"text": FILE}),
    "POST /v1/zones/{zone}/read/records": Case([UPDATE], {"name": "a", "type": "A", "values": []}),
    "POST /v1/zones/{zone}/read/lines": Case([UPDATE], {"text": "a A 192.0.2.2"}),
    "POST /v1/read/zone": Case([anywhere("create", "update")], {}),
    "POST /v1/read/replacement": Case([anywhere("update")], {"old": "a", "new": "b", "rrsets": []}),
    "POST /v1/read/display": Case(
        [anywhere("read", "update", "settings", "exceptions")], {"names": [], "values": []}
    ),
    "GET /v1/zones/{zone}": Case([READ]),
    "GET /v1/name-servers": Case([anywhere("create")]),
    "POST /v1/zones": Case([CREATE], {"name": "new.example", "template": "unknown"}),
    "PUT /v1/zones/{zone}/file": Case([UPDATE, APEX], FILE.encode(), "force=true"),
    "DELETE /v1/zones/{zone}": Case([DROP], query="force=true"),
    "GET /v1/resolver/explain": Case([RESOLVER], query=f"name={WWW}"),
    "POST /v1/resolver/flush": Case([RESOLVER], {"what": "all"}),
    "GET /v1/resolver/cache": Case([RESOLVER]),
    "GET /v1/resolver/upstreams": Case([RESOLVER]),
    "GET /v1/resolver/policy": Case([RESOLVER]),
    "POST /v1/resolver/policy/update": Case([RESOLVER]),
    "GET /v1/resolver/negative-trust-anchors": Case([RESOLVER]),
    "PUT /v1/resolver/negative-trust-anchors/{name}": Case([RESOLVER], {}),
    "DELETE /v1/resolver/negative-trust-anchors/{name}": Case([RESOLVER]),
    "POST /v1/resolver/trials": Case([SETTINGS], {}),
    "GET /v1/settings": Case([READ_ALL]),
    "PUT /v1/settings/{name}": Case([SETTINGS], {"value": 77}, path={"name": "default_ttl_s"}),
    "GET /v1/setting-topics": Case([READ_ALL]),
    "GET /v1/setting-authors": Case([READ_ALL]),
    "GET /v1/setting-warnings": Case([READ_ALL]),
    "GET /v1/stats": Case([READ_ALL]),
    "GET /v1/statistics": Case([READ_ALL], query="node=unknown"),
    "GET /v1/statistics/blocks": Case(
        [anywhere("read", "exceptions"), anywhere("resolver", "exceptions")]
    ),
    "GET /v1/alarms": Case([READ_ALL]),
    "POST /v1/alarms/test": Case([SETTINGS]),
    "GET /v1/queries": Case([READ_ALL, RESOLVER]),
    "GET /v1/queries/csv": Case([READ_ALL, RESOLVER]),
    "POST /v1/copied-zones/{zone}/retransfer": Case([APEX, UPDATE]),
    "DELETE /v1/zones/{zone}/primaries": Case([SETTINGS, APEX, UPDATE]),
    "PUT /v1/zones/{zone}/primaries": Case([SETTINGS], {"primaries": ["192.0.2.53"]}),
    "POST /v1/held-removals/{id}/approve": Case([SETTINGS], path={"id": "catalog:a.example:4"}),
    "GET /v1/secondaries": Case([READ_ALL]),
    "GET /v1/certificate": Case([READ_ALL]),
    "PUT /v1/certificate": Case([SETTINGS], {"names": [], "directory": "none"}),
    "DELETE /v1/certificate": Case([SETTINGS]),
    "POST /v1/certificate/renew": Case([SETTINGS]),
    "POST /v1/certificate/account-key": Case([SETTINGS]),
    "GET /v1/lan": Case([READ_ALL]),
    "GET /v1/entries": Case([READ_ALL]),
    "GET /v1/domain-sets/{name}": Case([READ_ALL]),
    "PATCH /v1/domain-sets/{name}": Case([SETTINGS], {"add": ["example.net"]}),
    "GET /v1/local-names": Case([READ_ALL]),
    "POST /v1/local-names": Case([SETTINGS], {"names": [{"name": "nas", "value": "10.0.0.9"}]}),
    "DELETE /v1/local-names/{name}": Case([SETTINGS]),
    "PUT /v1/local-names/{name}": Case([SETTINGS], {"name": "nas", "value": "10.0.0.9"}),
    "GET /v1/devices": Case([READ_ALL]),
    "PUT /v1/devices/{device}": Case([SETTINGS], {"name": "Radio"}),
    "DELETE /v1/devices/{device}": Case([SETTINGS]),
    "GET /v1/views": Case([anywhere("read", "update")]),
    "DELETE /v1/views/{view}/records": Case([UPDATE], query=f"zone={ZONE}"),
    "GET /v1/backends": Case([READ_ALL]),
}
"""The routes that answer with status 403 if a right is missing."""

FILTERED = {
    "GET /v1/zones": Case([READ]),
    "GET /v1/records": Case([READ]),
    "GET /v1/dangling-records": Case([READ]),
    "GET /v1/statistics/zones": Case([READ]),
    "GET /v1/dnssec": Case([READ]),
    "GET /v1/history": Case([READ], query="limit=1000"),
    "GET /v1/history/csv": Case([READ]),
    "GET /v1/history/json": Case([READ]),
    "GET /v1/deleted-zones": Case([READ]),
    "GET /v1/zone-files": Case([READ]),
    "GET /v1/pools": Case([READ]),
    "GET /v1/scheduled-changes": Case([READ]),
    "GET /v1/scheduled-changes/{change}": Case([READ]),
    "GET /v1/copied-zones": Case([READ]),
    "GET /v1/jobs": Case([ADMINISTRATOR]),
    "GET /v1/jobs/{id}": Case([ADMINISTRATOR]),
}
"""The routes that leave out what the account may not see."""

LINES = {
    "add_account": ("ACCOUNT add nobody viewer", ACCOUNTS),
    "set_account": ("ACCOUNT set owner viewer", ACCOUNTS),
    "show_account": ("ACCOUNT show owner", ACCOUNTS),
    "show_view": ("VIEW show lan", READ_ALL),
    "create_view": ("VIEW add guests 192.0.2.0/24", SETTINGS),
    "change_view": ("VIEW set lan recursion true", SETTINGS),
    "show_routes": ("ROUTE list", READ_ALL),
    "change_route": ("ROUTE add corp.example 192.0.2.53", SETTINGS),
    "set_local_name": ("LOCAL set nas 10.0.0.9", SETTINGS),
    "show_local_name": ("LOCAL show nas", READ_ALL),
    "show_device": ("DEVICE show printer", READ_ALL),
    "move_period": ("BLOCKING schedule set 21:00-07:00 to 20:00-07:00", SETTINGS),
    "add_device": ("DEVICE add scanner 192.0.2.77", SETTINGS),
    "show_member": ("MEMBER show 0", READ_ALL),
    "login": ("LOGIN owner", ACCOUNTS),
    "note_key_export": ("KEY-EXPORTED 1", MEMBERS),
    "apply_edit": (f"POOL {POOL} pause", UPDATE),
    "dump_cache": ("CACHE dump", RESOLVER),
    "load_cache": ("CACHE load", RESOLVER),
    "roll_cookies": ("ROLL-COOKIES", ADMINISTRATOR),
    "export_settings": ("SETTINGS", READ_ALL),
    "change_setting": ("SETTINGS default_ttl_s 77", SETTINGS),
    "hand_over_zones": ("ZONE hand-over da1 old.example new.example", ADMINISTRATOR),
    "history": ("HISTORY", READ),
    "export_history": ("HISTORY format=csv", READ),
    "list_wanted": ("HISTORY", READ),
    "undo": ("UNDO {revision}", UPDATE),
    "change_key": ("KV SET color red", KEYS),
    "change_records": (f"ADD: {WWW} A 192.0.2.2", UPDATE),
    "add_secondary_zone": ("ZONE add-secondary new.example 192.0.2.53", SETTINGS),
    "zones": ("ZONES", READ),
    "show": (f"SHOW {WWW}", READ),
    "search_everywhere": ("SEARCH www", READ),
    "list_shown": (f"SHOW {WWW}", READ),
    "export": (f"EXPORT {ZONE}", READ),
    "export_folder": ("EXPORT all zones", anywhere("read")),
    "plan_folder": ("PLAN zones", anywhere("read")),
    "apply_folder": ("APPLY zones", anywhere("read")),
    "load": ("LOAD some.zone", ADMINISTRATOR),
    "reload": ("RELOAD", ADMINISTRATOR),
    "list_conflicts": ("ZONE conflicts", READ_ALL),
    "resolve_conflicts": (f"ZONE resolve {ZONE} file", ADMINISTRATOR),
    "edit_setting": ("SETTINGS access.recursion remove 192.0.2.0/24", SETTINGS),
}
"""The actions without a route, by their names: a line that calls each, and rules that lack its
right."""

FILTERED_LINES = {"list_wanted", "history", "export_history", "zones", "search_everywhere"}

ACTIONS = [(declared, run) for declared, run, _ in declarations(FEATURES, Action)]


class Cluster:
    """A node with one of everything, and its administrator *owner*."""

    def __init__(self, node: FakeNode):
        self.node, self.owner = node, Client(node, "allow all", name="owner")
        console = session_at(node)
        for line in (
            'SETTINGS views [{"name": "lan", "networks": ["10.0.0.0/8"]}]',
            f"ADD: {DELETED_ZONE} TXT deleted",
            f"DROP {DELETED_ZONE} force",
            f"ADD: {ZONE} TXT kept",
            f"ADD: view=lan lan.{ZONE} A 10.0.0.1",
            f"POOL {POOL} {POOL_MEMBER}",
            f"ADD: alias.{ZONE} CNAME gone.{ZONE}.",
            "KV SET color blue",
            f"ADD: temporary.{ZONE} TXT t for=1d",
            f"ADD: {WWW} A 192.0.2.1",
        ):
            reply = ask(console, line)
            assert reply.exit_status == 0, reply
        node.features.get(SecondaryZones).states = lambda: (CopyState(f"{ZONE}."),)
        record(node, {"names": {f"{WWW}.": 1}})
        job = node.jobs.start("owner", f"POST /v1/zones/{ZONE}/dnssec", lambda _: Deferred())
        self.path = PATH | {"revision": self.revision(), "id": job.number}
        self.path["change"] = list_pending(node.store.shared_snapshot())[0].id

    def revision(self) -> int:
        """Return the revision of the store."""
        with self.node.store.snapshot() as snapshot:
            return snapshot.revision()

    def effects(self) -> tuple[int, int]:
        """Return the revision, and the number of requests that the workers have had."""
        return self.revision(), len(self.node.workers.asked)

    def send(self, client: Client, route: str, case: Case, **headers: str) -> HttpReply:
        """Return the reply to the request of *case*, which must have had no effect."""
        method, path = route.format_map(self.path | case.path).split()
        request = client.request(method, f"{path}?{case.query}", **headers)
        if isinstance(case.body, bytes):
            request = replace(request, file=io.BytesIO(case.body))
        elif case.body is not None:
            request = replace(request, body=json.dumps(case.body).encode())
        before = self.effects()
        reply = asyncio.run(client.router.answer(request))
        assert self.effects() == before
        return reply


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """The cluster that all tests share, since none of them may change it."""
    folder = tmp_path_factory.mktemp("rights")
    node = FakeNode(folder, data_dir=str(folder))
    yield Cluster(node)
    node.close()


def test_every_action_is_in_exactly_one_table() -> None:
    expected = [*PUBLIC, *FOR_ANY_ACCOUNT, *REFUSED, *FILTERED, *LINES]
    assert sorted(declared.route or run.__name__ for declared, run in ACTIONS) == sorted(expected)
    assert {each.route for each, _ in ACTIONS if each.right is Access.ANYBODY} == PUBLIC


def test_every_action_that_may_write_has_a_scope() -> None:
    writing = {run.__name__ for each, run in ACTIONS if not each.route.startswith("GET")}
    assert writing == SCOPES.keys()


def test_all_other_routes_need_an_account(cluster: Cluster) -> None:
    for route in (*FOR_ANY_ACCOUNT, *REFUSED, *FILTERED):
        assert cluster.send(cluster.owner, route, Case([]), authorization="").status == 401, route


@pytest.mark.parametrize("route", REFUSED)
def test_an_account_that_lacks_one_right_is_refused(cluster: Cluster, route: str) -> None:
    for rules in REFUSED[route].lacking:
        reply = cluster.send(Client(cluster.node, *rules), route, REFUSED[route])
        assert reply.status == 403, (rules, reply)


@pytest.mark.parametrize("route", FILTERED)
def test_an_account_that_lacks_one_right_sees_nothing(cluster: Cluster, route: str) -> None:
    assert b"secret" in cluster.send(cluster.owner, route, FILTERED[route]).octets
    for rules in FILTERED[route].lacking:
        reply = cluster.send(Client(cluster.node, *rules), route, FILTERED[route])
        assert reply.status in (200, 404) and b"secret" not in reply.octets, (rules, reply)


def test_a_parent_may_use_only_the_routes_for_exceptions(cluster: Cluster) -> None:
    parent = Client(cluster.node, *TEMPLATES["parent"])
    routes = REFUSED.keys() - {"GET /v1/statistics/blocks"}  # It needs workers: see `tests.page`.
    replies = {route: cluster.send(parent, route, REFUSED[route]) for route in routes}
    assert {route for route, reply in replies.items() if reply.status != 403} == {
        "POST /v1/blocking/allow",
        "POST /v1/blocking/more-time",
        "POST /v1/blocking/pause",
        "POST /v1/blocking/resume",
        "POST /v1/blocking/services",
        "POST /v1/read/display",
        "GET /v1/blocking/family",
        "GET /v1/events",
    }
    for route, case in FILTERED.items():
        assert b"secret" not in cluster.send(parent, route, case).octets


def test_a_pauser_may_only_see_the_family_and_not_pause_a_view(cluster: Cluster) -> None:
    pauser = Client(cluster.node, *TEMPLATES["pauser"])
    allowed = {
        key for key, case in REFUSED.items() if cluster.send(pauser, key, case).status != 403
    }
    assert allowed == {"GET /v1/blocking/family", "GET /v1/events"}


@pytest.mark.parametrize("is_parent", [False, True])
@pytest.mark.parametrize("name", LINES)
def test_actions_without_a_route_check_their_right_too(
    cluster: Cluster, name: str, is_parent: bool
) -> None:
    line, rules = LINES[name]
    rules = TEMPLATES["parent"] if is_parent else rules
    session = session_at(cluster.node)
    request = session.table.parse(line.format_map(cluster.path))
    if request.invocation.action.__name__ != name:
        request = replace(request, invocation=request.invocation.for_json)
    assert request.invocation.action.__name__ == name
    call = replace(session.call_of(request), actor=Actor("http", "tester", known_rules(rules)))
    before = cluster.effects()

    def run() -> Any:
        return document_of(asyncio.run(session.invoke(request.invocation, call)))

    if name in FILTERED_LINES:
        assert "secret" not in repr(run())
    else:
        with pytest.raises(ActionError) as refusal:
            run()
        assert refusal.value.code is Code.FORBIDDEN
    assert cluster.effects() == before
