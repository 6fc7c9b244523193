"""No refusal or preview shows stored data to an account that may not read it.

The store is full of marked names and addresses, which no request contains. Every action that such
an account can call needs a request in `refusals.txt`.
"""

import asyncio
import base64
import dataclasses
import json
import re
from contextlib import contextmanager
from pathlib import Path

import dns.update
import pytest
from msgspec.structs import replace

from dns_node.cluster.operations.members import PutMember
from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.operations.zone_files import Import
from dns_node.cluster.replication.status import MemberProgress
from dns_node.config.shared_settings import in_force
from dns_node.diagnostics.errors import InputError
from dns_node.dns.zone.owner import Panel, Secondary, compose_owner
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.features.transfers.forwarded_updates import update
from dns_node.features.transfers.secondary_zones import SecondaryZones
from dns_node.integrations.directadmin.router import PanelRouter
from dns_node.interfaces.http.router import HttpRequest
from dns_node.service.access.rules import Need, known_rules
from dns_node.service.actions.action import Access
from dns_node.service.actions.errors import ActionError, from_exception
from dns_node.service.actions.results import document_of
from dns_node.service.requests.request import Actor
from dns_node.store.rows import Member
from dns_node.wire.messages import parse
from dns_node.wire.names import parse_name
from dns_node.wire.rdata import make_rrset, parse_rdata
from dns_node.wire.rrtypes import NS, SOA
from tests.features.request_lines import POWERDNS, LineNode, send
from tests.features.test_rights import ACTIONS, anywhere
from tests.interfaces.fake_node import session_at
from tests.interfaces.programs import Program

MARK = re.compile(r"unseen|198\.51\.100\.", re.IGNORECASE)
ACCOUNTS = {
    "reader": anywhere("accounts"),
    "writer": anywhere("read", "accounts", "exceptions", "pause"),
    "button": ("allow settings",),
    "tenant": (
        "allow read on own.test, *hosted.test",
        *anywhere("read", "accounts", "exceptions", "pause"),
    ),
    "host": ("allow update on *.test types A, CNAME, DNAME",),
}
UNLIMITED = (Need("read"), Need("accounts"), Need("all"))
"""An account with one of these rights may read everything, or can allow itself to."""
FILE = "$TTL 60\n@ SOA ns.example.net. me.example.net. 1 1 1 1 1\n@ NS ns.example.net.\n"
ROUTE = re.compile(r"[A-Z]+ /[^?\s]*")

SCRIPT = Path(__file__).with_name("refusals.txt").read_text().splitlines()
SETUP = [line.split(maxsplit=1)[1] for line in SCRIPT if line.startswith("store ")]
REQUESTS = [line.split(maxsplit=1) for line in SCRIPT if re.match(r"(?!store )\w", line)]


class MarkedNode(LineNode):
    """A node with the marked data, and with the `ACCOUNTS`."""

    def __init__(self, folder, monkeypatch):
        super().__init__(folder, monkeypatch)
        self.programs = {name: Program(self, *rules, name=name) for name, rules in ACCOUNTS.items()}
        self.panels = PanelRouter(self, self.boss.files, self.logins, self.refused)
        self.session = session_at(self)
        monkeypatch.delattr("dns_node.features.certificates.actions.connect")  # No network.
        self._import("panel.test", Panel("unseen-account", "da1.example.net"))
        self._import("hosted.test", Panel("da2", "unseen.example.net"))
        self._import("copy.test", Secondary(parse_name("unseen-catalog.test")))
        asyncio.run(self.apply(PutMember(Member("unseen", "key", "edge", "192.0.2.40:4321"))))
        status = self.replica.status()
        members = (*status.members, MemberProgress("unseen", "edge", 9, 0.0, True))
        self.replica.status = lambda: dataclasses.replace(status, members=members)
        self.run("ZONE add-secondary unseen-catalog.test 192.0.2.53 catalog", *SETUP)
        self.last = self.revision()
        with self.store.snapshot() as snapshot:
            self.settings = in_force(self.settings, dict(snapshot.settings()))

        async def fail(apex):
            return "198.51.100.53 refuses the transfer"

        self.features.get(SecondaryZones).retransfer = fail

    def _import(self, name, owner):
        apex, data = parse_name(name), {SOA: "a. b. 1 1 1 1 1", NS: "ns.example.net."}
        rows = tuple((apex, make_rrset(t, 60, [parse_rdata(t, data[t])])) for t in data)
        source = SourceKey("", compose_owner(owner), apex)
        asyncio.run(self.apply(Import(source, "replace", rows, (), b"")))

    def revision(self):
        return self.store.shared_snapshot().revision()

    def reply(self, account, line):
        """Return the code with which *line* is refused for *account* or None, and the reply."""
        line = line.replace("$file", FILE).replace("/$powerdns", POWERDNS)
        line = re.sub(r"\$last-(\d)", lambda found: str(self.last - int(found[1])), line)
        word, _, rest = line.partition(" ")
        rules = known_rules(ACCOUNTS[account])
        if word == "UPDATE":
            return self._send_update(Actor("dns", account, rules), rest)
        if word == "PANEL":
            reply = self._send_as_panel(account, rest)
        elif ROUTE.match(line):
            reply = send(self.programs[account], line)
        else:
            return self._invoke(Actor("http", account, rules), line)
        assert reply.status != 500, reply
        return reply.status if reply.status >= 400 else None, reply.octets.decode()

    def _send_as_panel(self, account, query):
        login = base64.b64encode(f"{account}:{self.programs[account].token}".encode()).decode()
        target, headers = f"/CMD_API_DNS_ADMIN?{query}", {"authorization": f"Basic {login}"}
        request = HttpRequest("POST", target, headers, FILE.encode(), "127.0.0.1")
        return asyncio.run(self.panels.answer(request))

    def _send_update(self, actor, zone):
        message = dns.update.UpdateMessage(zone)
        message.add("new", 60, "A", "192.0.2.9")
        octets = message.to_wire()
        outcome = asyncio.run(update(self.store, actor, octets, parse(octets), "node"))
        return outcome.rcode or None, outcome.reason

    def parse(self, line):
        """Return the request for the JSON of *line*, or after the word TEXT, for its text."""
        request = self.session.table.parse(line.removeprefix("TEXT "))
        for_json = None if line.startswith("TEXT ") else request.invocation.for_json
        return replace(request, invocation=for_json or request.invocation)

    def _invoke(self, actor, line):
        request = self.parse(line)
        invocation, call = request.invocation, replace(self.session.call_of(request), actor=actor)
        try:
            return None, repr(document_of(asyncio.run(self.session.invoke(invocation, call))))
        except (ActionError, InputError) as error:
            refusal = from_exception(error)
            return refusal.code, repr(refusal.problems)

    @contextmanager
    def storing(self, name, value):
        """Store an unchecked *value* for a while, as an earlier release may have done."""
        before = self.store.shared_snapshot().setting(name)
        asyncio.run(self.apply(PutSetting(name, json.dumps(value, separators=(",", ":")))))
        try:
            yield
        finally:
            asyncio.run(self.apply(PutSetting(name, before)))


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with pytest.MonkeyPatch.context() as monkeypatch:
        made = MarkedNode(tmp_path_factory.mktemp("refusals"), monkeypatch)
        yield made
        made.close()


def test_every_action_for_limited_accounts_has_a_request(node):
    called = []
    for _, line in REQUESTS:
        if route := ROUTE.match(line):
            called.append(route[0])
        elif not line.startswith(("PANEL ", "UPDATE ")):
            called.append(node.parse(line.replace("$last-", "")).invocation.action.__name__)
    missing = []
    for declared, run in ACTIONS:
        pattern = re.compile(re.sub(r"\{\w+\}", "[^/]+", declared.route or run.__name__))
        is_exempt = declared.right in (*UNLIMITED, Access.ANYBODY)
        if not is_exempt and not any(map(pattern.fullmatch, called)):
            missing.append(declared.route or run.__name__)
    assert not missing, f"add requests that are refused to refusals.txt: {missing}"


def check(node, kind, line):
    assert not MARK.search(line)
    before = node.revision()
    replies = {account: node.reply(account, line) for account in ACCOUNTS}
    refusal, text = replies.pop("reader")
    assert (refusal is None) == (kind in ("shows", "passes")), text
    assert bool(MARK.search(text)) == (kind in ("quotes", "shows")), text
    assert {name: said for name, (_, said) in replies.items() if MARK.search(said)} == {}
    if kind == "quotes" and not re.search(
        "/undo|/delegation|/plan", line
    ):  # These are for readers.
        assert replies["writer"][0] == refusal, replies["writer"]
    with node.store.snapshot() as snapshot:
        made = [snapshot.history(each + 1) for each in range(before, snapshot.revision())]
    # The only change is that a refusal to DirectAdmin is stored for its alarm.
    assert all(line.startswith("PANEL ") and row.interface == "alarms" for row in made)


@pytest.mark.parametrize(("kind", "line"), REQUESTS)
def test_only_readers_see_stored_data(node, kind, line):
    check(node, kind, line)


@pytest.mark.parametrize(
    ("name", "value", "line"),
    [
        (
            "devices",
            [{"name": name, "addresses": ["198.51.100.7"]} for name in ("one", "two")],
            'PUT /v1/devices/TV {"addresses": ["192.0.2.77"]}',
        ),
        (
            "recursion.policy.block_lists",
            ["gopher://unseen.example/a list"],
            'POST /v1/blocking/lists {"add": ["https://lists.example/new"]}',
        ),
    ],
)
def test_only_readers_see_the_mistakes_of_other_entries(node, name, value, line):
    with node.storing(name, value):
        check(node, "quotes", line)


@pytest.mark.parametrize(
    ("line", "own"),
    [
        ('PUT /v1/devices/TV {"addresses": ["192.0.2.77", "192.0.2.20"]}', "192.0.2.20"),
        ('PUT /v1/devices/TV {"addresses": ["192.0.2.300"]}', "192.0.2.300"),
        ("POST /v1/blocking/pause?view=kid {}", "kid"),
        ('POST /v1/blocking/remove?device=192.0.2.20 {"blocked": ["b.example"]}', "b.example"),
    ],
)
def test_a_limited_account_learns_which_of_its_values_is_refused(node, line, own):
    assert own in node.reply("button", line)[1]


def test_a_reader_of_a_zone_learns_which_view_its_change_would_break(node):
    node.run("ADD: view=lan old.own.test NS ns.example.net.")
    line = 'PUT /v1/rrsets/old.own.test/DNAME {"records": ["example.net."]}'
    assert " lan" in node.reply("tenant", line)[1]
    assert " lan" not in node.reply("writer", line)[1]


@pytest.mark.parametrize(
    "line",
    [
        "POST /v1/blocking/pause?device=GUESS-phone {}",
        'POST /v1/blocking/remove {"blocked": ["GUESS.example"]}',
    ],
)
def test_a_near_miss_gets_the_same_reply_as_any_other_guess(node, line):
    near, far = (
        node.reply("button", line.replace("GUESS", guess))[1].replace(guess, "")
        for guess in ("unsean", "qqqqqq")
    )
    assert near == far


@pytest.mark.parametrize("account", ["reader", "button"])
def test_only_readers_learn_which_entries_a_change_has_made_ineffective(node, account):
    node.run("SETTINGS access.recursion 172.16.0.0/12")
    _, text = node.reply(account, 'PUT /v1/settings/access.recursion {"value": ["10.0.0.0/8"]}')
    node.run("SETTINGS access.recursion default")
    assert "ineffective_setting" in text
    assert bool(MARK.search(text)) == (account == "reader")
