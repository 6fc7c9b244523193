"""A command that reaches the log late is rejected if the data that it was planned from has changed.

Locks are lost with their leader, so only preconditions keep such a command from overwriting a later
change. In each case, the rival changes one of the things that the request has read.
"""

import asyncio
import json
from contextlib import closing, suppress
from types import SimpleNamespace

import pytest
from twisted.internet.task import Clock

from dns_node.cluster.operations.command import Applied, Rejected
from dns_node.cluster.operations.conditions import find_unmet
from dns_node.cluster.operations.evaluate import evaluate
from dns_node.cluster.operations.note_keys import zone_key
from dns_node.cluster.operations.records import Add, Remove
from dns_node.cluster.operations.undo import is_undone
from dns_node.cluster.operations.zone_files import Import, hand_over
from dns_node.config.nodes import ZoneFile
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.dns.zone.owner import RELEASED, Panel, Secondary, compose_owner
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.features.certificates.state import write_secret
from dns_node.features.dnssec.bootstrap_signals import plan_signals
from dns_node.features.dnssec.delegation_steps import plan_delegation
from dns_node.features.dnssec.key_steps import plan_new_waits
from dns_node.features.records.disabled_records import DisabledRRset, add_disabled
from dns_node.features.records.imported_notes import plan_notes
from dns_node.features.serving.cookie_secrets import CookieSecretManager
from dns_node.features.transfers.catalog_zone import CatalogUpdater
from dns_node.features.transfers.secondary_zone_changes import SecondaryZoneWriter
from dns_node.features.transfers.view_serials import ViewSerials
from dns_node.features.zone_files.load_run import ZonePush
from dns_node.features.zone_files.loader import Loader
from dns_node.integrations.directadmin.comparison import PanelComparison
from dns_node.service.keys.parent_ds import ParentDs
from dns_node.service.requests.request import Edits, principal_actor
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import A
from tests.features.aliases.conftest import Leader
from tests.features.pools.test_view_members import run_task as publish_pools
from tests.features.request_lines import POWERDNS, UPDATER, LineNode
from tests.features.transfers.test_secondary_zone_changes import APEX as COPIED
from tests.features.transfers.test_secondary_zone_changes import BASE, LISTED, take
from tests.interfaces.fake_node import ME, FakeNode
from tests.interfaces.programs import rrset
from tests.service.background import run_tasks
from tests.service.signed_node import DAY_S, SignedNode
from tests.worlds import WORLD

APEX = parse_name("a.test")
ZONE = f"{POWERDNS}/zones/a.test."
WWW = {"name": "www.a.test", "type": "A"}
FILE = "@ 60 SOA ns.example.net. h 1 1 1 1 1\n@ 60 NS ns.example.net.\n"
EDIT = "ADD: www.a.test A 10.0.0.2"
EDIT_IN_VIEW = "ADD: www.a.test A 10.0.0.3 view=lan"
OTHER_IN_VIEW = "ADD: www.a.test A 10.0.0.4 view=lan"
COMMENT = "COMMENT www.a.test A kept"
DROP = "DROP a.test force"
NEW_ZONE = "ADD: b.test TXT b"
NEW_VIEW = "VIEW add guests 172.16.0.0/12"
SIGN = "DNSSEC a.test on"
MOVED = "ADD: db.lab.a.test A 10.0.0.7"
DELEGATE = "DELEGATE lab.a.test"
CHILD = 'POST /v1/zones {"name": "lab.a.test", "name_servers": ["ns.example.net"]}'
RELEASE = f"{DELEGATE} manual"
REVERSE_ZONE = 'POST /v1/zones {"name": "10.in-addr.arpa", "name_servers": ["ns.example.net"]}'
REVERSE = [REVERSE_ZONE, "REVERSE a.test on"]
TRANSFERS = 'SETTINGS transfers.rules ["allow transfer on a.test from 192.0.2.9"]'
NO_TRANSFERS = "SETTINGS transfers.rules []"
KEY = "ACCOUNT add ns2 tsig allow transfer on a.test"
OTHER_RIGHTS = "ACCOUNT set ns2 viewer"
SECONDARY = '"kind": "Slave", "masters": ["192.0.2.9"]'
LIST = "/v1/block-lists/b.test ads.example\n"


def change(edit, *preconditions):
    return f"POST /v1/changes {json.dumps({'changes': [edit], 'preconditions': preconditions})}"


def only_if(kind, **fields):
    return change({"do": "set-key", "key": "k", "value": "v"}, {"if": kind, **fields})


def disable(**more):
    return change({"do": "replace", **WWW, "records": [], "disabled": ["10.0.0.1"], **more})


def metadata(kind, *values):
    return f"PUT {ZONE}/metadata/{kind} {json.dumps({'metadata': values})}"


def case(name, request, rival, before=()):
    return pytest.param(before, request, rival, id=name)


GRANT = metadata("ALLOW-DNSUPDATE-FROM", UPDATER)
NO_GRANT = metadata("ALLOW-DNSUPDATE-FROM")
PATCH = f"PATCH {ZONE} {json.dumps({'rrsets': [rrset('a.test.', 'A', '10.0.0.9')]})}"

CASES = [
    # Settings and accounts.
    case("route", "ROUTE add a.corp 192.0.2.1", "ROUTE add b.corp 192.0.2.2"),
    case("list setting", "SETTINGS access.recursion add 10.1.0.0/16",
         "SETTINGS access.recursion add 10.2.0.0/16"),
    case("local name", "LOCAL add nas 10.0.0.1", "LOCAL add tv 10.0.0.2"),
    case("blocked name", "BLOCK add a.example", "BLOCK add b.example"),
    case("device", "DEVICE add tv 10.0.0.1", "DEVICE add radio 10.0.0.1"),
    case("account", "ACCOUNT set ns2 token", OTHER_RIGHTS, [KEY]),
    case("new account", "ACCOUNT add ns2 viewer", KEY),
    case("new key", 'CREATE /v1/keys/k {"value": "1"}', "KV SET k 2"),
    # Conditions that the client states.
    case("if revision", 'PUT /v1/keys/k?if_revision=$last {"value": "1"}', EDIT),
    case("new list", f"CREATE {LIST}", f"PUT {LIST}",
         ['SETTINGS recursion.policy.block_lists ["b.test"]']),
    case("if setting", only_if("setting", name="transfers.rules", value=[]), TRANSFERS),
    case("if records", only_if("records", **WWW, records=["10.0.0.1"]), EDIT),
    case("if comment", only_if("records", **WWW, records=["10.0.0.1"], comment=""), COMMENT),
    case("if in view", only_if("records", **WWW, records=[], view="lan"), EDIT_IN_VIEW),
    case("if not hidden", only_if("records", **WWW, records=[], view="lan", hidden=False),
         "HIDE www.a.test view=lan"),
    case("if absent", only_if("records", name="a.test", type="A", records=[]),
         "ADD: a.test A 10.0.0.9"),
    case("if without zone", only_if("records", name="b.test", type="TXT", records=[]), NEW_ZONE),
    case("new in view", 'CREATE /v1/rrsets/www.a.test/A?view=lan {"records": ["10.0.0.9"]}',
         EDIT_IN_VIEW),
    case("prerequisite", "UPDATE www", "ADD: www.a.test TXT x", [GRANT]),
    case("prerequisite in view", "UPDATE www lan", "ADD: www.a.test TXT x view=lan", [GRANT]),
    case("grant of an update", "UPDATE www", NO_GRANT, [GRANT]),
    # Records and zones.
    case("disabling, records", disable(), EDIT),
    case("disabling, comment", disable(), COMMENT),
    case("disabling in view", disable(view="lan"), EDIT_IN_VIEW),
    case("new zone", 'POST /v1/zones {"name": "b.test"}', NEW_ZONE),
    case("new zone file", f"CREATE /v1/zones/b.test/file {FILE}", NEW_ZONE),
    case("block list, zone", f"PUT {LIST}", NEW_ZONE),
    case("block list, setting", f"PUT {LIST}", "PUT /v1/block-lists/c.test ads.example\n"),
    case("pool", "POOL set p.a.test 192.0.2.2", "POOL set p.a.test 192.0.2.3",
         ["POOL add p.a.test 192.0.2.1"]),
    case("alias", "REMOVE: a.test ALIAS", "REPLACE: a.test ALIAS b.example.",
         ["ADD: a.test ALIAS a.example."]),
    case("prefix", "GET /nic/update?hostname=www.a.test&myipv6=2001:db8:2::/64",
         "REPLACE: www.a.test AAAA 2001:db8:1::2", ["ADD: www.a.test AAAA 2001:db8:1::1"]),
    # Views.
    case("renaming, records", "VIEW rename lan home", OTHER_IN_VIEW, [EDIT_IN_VIEW]),
    case("renaming, comment", "VIEW rename lan home",
         disable(view="lan", disabled=["10.0.0.8"]), [disable(view="lan")]),
    case("emptying a view", "DELETE /v1/views/lan/records?force=true", OTHER_IN_VIEW,
         [EDIT_IN_VIEW]),
    case("file of a view", f"PUT /v1/zones/a.test/file?view=lan&force=true {FILE}", EDIT),
    case("private zone", "SETTINGS views []", "VIEW set lan zones add a.test"),
    case("rule of a list", "DEVICE rename tv screen", f"PUT {LIST}",
         ["DEVICE add tv 10.0.0.7", "PUT /v1/block-lists/b.test ||a.example^$client=tv\n"]),
    # The history.
    case("undo records", "UNDO $last", EDIT),
    case("undo in view", "UNDO $last", OTHER_IN_VIEW, [EDIT_IN_VIEW]),
    case("undo key", "UNDO $last", "KV SET k 2", ["KV SET k 1"]),
    case("undo setting", "UNDO $last", "SETTINGS default_ttl_s 88", ["SETTINGS default_ttl_s 77"]),
    case("undo entry", "UNDO $last", "BLOCK add b.example", ["BLOCK add a.example"]),
    case("undo creation", "UNDO $last", "ADD: b.test A 10.0.0.1", [NEW_ZONE]),
    case("undo deletion", "UNDO $last", "ADD: a.test TXT new", [DROP]),
    case("restore", "POST /v1/zones/a.test/restore", "ADD: a.test TXT new", [DROP]),
    case("roll back deletion", "UNDO a.test $earlier", "ADD: a.test TXT new", [DROP]),
    case("roll back replacement", "UNDO a.test $earlier force", "ADD: a.test TXT new",
         [f"PUT /v1/zones/a.test/file?force=true {FILE}"]),
    case("roll back view", "UNDO a.test $earlier", OTHER_IN_VIEW, [EDIT_IN_VIEW]),
    # Delegations, and what follows them.
    case("split, parent", DELEGATE, MOVED),
    case("split, new child", DELEGATE, CHILD),
    case("split, child", DELEGATE, "ADD: lab.a.test NS ns2.example.net.", [CHILD]),
    case("split, zone between", "DELEGATE x.lab.a.test", CHILD),
    case("split, released", DELEGATE, RELEASE, [DELEGATE, "ADD: lab.a.test NS ns2.example.net."]),
    case("split, views", DELEGATE, "VIEW set lan zones add a.test"),
    case("split, comment", "DELEGATE www.a.test", "COMMENT www.a.test A new", [COMMENT]),
    case("split, account", DELEGATE, OTHER_RIGHTS, [KEY, MOVED]),
    case("split, setting", DELEGATE, NO_TRANSFERS, [TRANSFERS, MOVED]),
    case("split, grant", DELEGATE, NO_GRANT, [GRANT, MOVED]),
    case("merge, parent", "DROP lab.a.test", EDIT, [DELEGATE]),
    case("merge, released", "DROP lab.a.test", RELEASE, [DELEGATE]),
    case("restored child", "POST /v1/zones/lab.a.test/restore",
         "ADD: lab.a.test NS ns.example.org.", [DELEGATE, "DROP lab.a.test"]),
    # PTR records that follow addresses.
    case("reverse, switch", EDIT, "REVERSE a.test off keep", REVERSE),
    case("reverse, views", EDIT, NEW_VIEW, REVERSE),
    case("reverse, record", EDIT, "ADD: 2.0.0.10.in-addr.arpa PTR b.example.", REVERSE),
    case("reverse, closer zone", "ADD: b.a.test A 10.9.0.1", REVERSE_ZONE.replace("10.", "9.10."),
         REVERSE),
    # Signing.
    case("signing", SIGN, EDIT),
    case("signed edit", "ADD: b.a.test A 10.0.0.9", "ADD: c.a.test A 10.0.0.9", [SIGN]),
    case("signed view", EDIT_IN_VIEW, "ADD: c.a.test A 10.0.0.9", [SIGN]),
    case("unsigning", "DNSSEC a.test off force", EDIT, [SIGN]),
    case("awaited zone", "DNSSEC b.test on", NEW_ZONE),
    case("awaited keys", "DNSSEC b.test on", "DNSSEC b.test on ED25519"),
    # The PowerDNS API.
    case("patch", PATCH, DROP),
    case("primary", f'POST {POWERDNS}/zones {{"name": "b.test.", "kind": "Native"}}', NEW_ZONE),
    case("secondary", f'POST {POWERDNS}/zones {{"name": "b.test.", {SECONDARY}}}', NEW_ZONE),
    case("conversion", f"PUT {ZONE} {{{SECONDARY}}}", EDIT),
    case("metadata", metadata("X-ONE", "1"), metadata("X-TWO", "2")),
    case("access list", metadata("ALLOW-AXFR-FROM", "192.0.2.9"), NO_GRANT, [GRANT]),
    case("grant in account", metadata("TSIG-ALLOW-AXFR"), OTHER_RIGHTS, [KEY]),
    case("grant in setting", metadata("ALLOW-AXFR-FROM"), TRANSFERS.replace("a.test", "b.test"),
         [TRANSFERS]),
    case("tsig key", f"DELETE {POWERDNS}/tsigkeys/ns2.", "ACCOUNT set ns2 token", [KEY]),
    case("network", f'PUT {POWERDNS}/networks/192.0.2.0/24 {{"view": "lan"}}', NEW_VIEW),
]  # fmt: skip


@pytest.fixture
def node(tmp_path, monkeypatch):
    with closing(LineNode(tmp_path, monkeypatch)) as made:
        made.replica.access.loses_locks = True
        yield made


def delay(node, step, *arguments):
    """Return the first command that *step* proposes. It is valid, but has not reached the log."""
    count = len(node.replica.commands)
    node.replica.is_lost = True
    result = step(*arguments)
    node.replica.is_lost = False
    assert len(node.replica.commands) > count, result
    command = node.replica.commands[count]
    outcome, _ = evaluate(node.store.shared_snapshot(), command)
    assert isinstance(outcome, Applied), outcome
    return command


def is_rejected(node, command):
    return isinstance(asyncio.run(node.replica.propose(command)), Rejected)


@pytest.mark.parametrize(("before", "line", "rival"), CASES)
def test_an_overtaken_request_is_rejected(node, before, line, rival):
    node.run(*before)
    command = delay(node, node.attempt, line)
    node.run(rival)
    assert is_rejected(node, command)


@pytest.mark.parametrize("line", ["ROUTE add a.corp 192.0.2.1", DELEGATE, SIGN, "UNDO $last"])
def test_an_unrelated_change_is_no_conflict(node, line):
    command = delay(node, node.attempt, line)
    node.run(NEW_ZONE, "SETTINGS default_ttl_s 77")
    assert not is_rejected(node, command)


def test_renewed_signatures_do_not_bring_back_old_records(node):
    node.run(SIGN)
    node.now_s += 60 * DAY_S
    renewer = node.tasks[0]
    command = delay(node, run_tasks, node, renewer)
    node.run(EDIT)
    assert is_rejected(node, command)


def test_the_addresses_of_an_old_alias_target_are_not_published(tmp_path, monkeypatch):
    with closing(Leader(tmp_path, monkeypatch)) as leader:
        leader.do("ADD: shop.example ALIAS lb.test.")
        command = delay(leader, run_tasks, leader, leader.aliases)
        leader.do("REPLACE: shop.example ALIAS new.test.")
        assert is_rejected(leader, command)


@pytest.mark.parametrize("rival", ["SETTINGS transfers.secondaries []", "ZONE remove example.com"])
def test_a_first_transfer_is_rejected_if_it_is_no_longer_wanted(node, tmp_path, rival):
    node.run(f"SETTINGS transfers.secondaries {LISTED}")
    command = delay(node, take, SecondaryZoneWriter(node), tmp_path / "zone", BASE)
    node.run(rival)
    assert is_rejected(node, command)


def test_a_first_transfer_does_not_replace_a_zone_of_the_cluster(node, tmp_path):
    node.run(f"SETTINGS transfers.secondaries {LISTED}")
    command = delay(node, take, SecondaryZoneWriter(node), tmp_path / "zone", BASE)
    import_zone(node, RELEASED)
    assert is_rejected(node, command)


@pytest.mark.parametrize("rival", [COMMENT, DROP])
def test_an_overtaken_import_of_disabled_records_is_rejected(node, rival):
    rrsets = [DisabledRRset("www.a.test.", "A", 60, ("10.0.0.9",))]
    command = delay(node, asyncio.run, add_disabled(node, ME, APEX, rrsets))
    node.run(rival)
    assert is_rejected(node, command)


def test_a_stated_serial_must_still_be_current(node):
    serial = node.store.shared_snapshot().zone(APEX).serial
    command = delay(node, node.attempt, only_if("serial", zone="a.test", serial=serial))
    node.run(EDIT)
    assert is_rejected(node, command)


def new_waits(snapshot, keys, now):
    return plan_new_waits(
        snapshot, APEX, keys, SigningTime.at(now.ms - 9000 * DAY_S), None, WORLD.rng
    )


def found_ds(snapshot, keys, now):
    records = frozenset({bytes(36)})
    return plan_delegation(snapshot, APEX, keys, now, ParentDs(records, records, 60), WORLD.rng)


def signals(snapshot, keys, now):
    return plan_signals(snapshot, APEX, {}, keys, now, WORLD.rng)


def imported_notes(snapshot, keys, now):
    return plan_notes(snapshot, {zone_key(APEX): '{"account": "x"}'}, is_replacing=False)[0]


@pytest.mark.parametrize(("plan", "rival"), [
    (new_waits, "DNSSEC a.test lifetime 1y"), (found_ds, "DNSSEC a.test lifetime 1y"),
    (signals, EDIT), (imported_notes, metadata("X-ONE", "1")),
])  # fmt: skip
def test_the_plan_of_a_task_holds_only_until_its_inputs_change(node, plan, rival):
    node.run(SIGN)
    node.wait(DAY_S)
    edits = plan(node.store.shared_snapshot(), node.store.keys(), node.store.signing_time())
    assert not find_unmet(node.store.shared_snapshot(), edits.preconditions)
    node.run(rival)
    assert find_unmet(node.store.shared_snapshot(), edits.preconditions)


@pytest.mark.parametrize("line", ["DNSSEC a.test nsec3", "DNSSEC a.test resign"])
def test_signing_does_not_bring_back_an_older_state_of_the_keys(node, line):
    node.run(SIGN)
    node.wait(DAY_S)
    command = delay(node, node.attempt, line)
    edits = found_ds(node.store.shared_snapshot(), node.store.keys(), node.store.signing_time())
    asyncio.run(node.store.change(ME, edits))
    assert is_rejected(node, command)


def test_a_pool_that_was_removed_publishes_no_addresses(node):
    node.run("POOL add p.a.test 192.0.2.1")
    asyncio.run(node.apply(Remove(parse_name("p.a.test"), A)))
    command = delay(node, publish_pools, node)
    node.run("POOL remove p.a.test")
    assert is_rejected(node, command)


@pytest.mark.parametrize("line", [EDIT, EDIT_IN_VIEW, NEW_ZONE])
def test_a_revision_counts_as_undone_only_after_its_undo(node, line):
    node.run(line)
    revision = node.store.shared_snapshot().revision()
    assert not is_undone(node.store.shared_snapshot(), revision)
    node.run("UNDO $last")
    assert is_undone(node.store.shared_snapshot(), revision)


def test_undo_does_not_delete_a_new_zone_whose_records_were_replaced(node):
    node.run(NEW_ZONE, "REPLACE: b.test TXT other")
    assert node.attempt("UNDO $earlier") is not None


def test_a_principal_loses_its_rights_with_the_account_that_grants_them(node):
    node.run("ACCOUNT add machines allow update principals *@A.TEST")
    grantors = {"machines": node.store.shared_snapshot().account("machines")}
    machine = principal_actor("host/www.a.test@A.TEST", grantors, UPDATER)
    edits = Edits((Remove(parse_name("www.a.test"), A, zone=APEX),))
    command = delay(node, asyncio.run, node.store.change(machine, edits))
    node.run("ACCOUNT remove machines")
    assert is_rejected(node, command)


def test_the_state_of_the_certificate_does_not_replace_a_newer_one(node):
    snapshot = node.store.shared_snapshot()
    key = node.store.keys()[snapshot.keyring().members]
    older, newer = (
        write_secret(snapshot, "state", text, key, rng=WORLD.rng) for text in (b"older", b"newer")
    )
    command = delay(node, asyncio.run, node.store.change(ME, older))
    asyncio.run(node.store.change(ME, newer))
    assert is_rejected(node, command)


def test_a_late_rollover_does_not_bring_back_a_revoked_cookie_secret(node):
    keys = SimpleNamespace(keys=node.store.keys())
    cookies = CookieSecretManager(
        "0", node.store, keys, lambda _: None, lambda: True, lambda: 30, rng=WORLD.rng
    )
    assert asyncio.run(cookies.step())
    node.now_s += DAY_S
    command = delay(node, asyncio.run, cookies.roll(is_at_once=False))
    asyncio.run(cookies.roll(is_at_once=True))
    assert is_rejected(node, command)


def test_the_catalog_is_not_written_into_an_ordinary_zone(tmp_path, monkeypatch):
    with closing(SignedNode(tmp_path, monkeypatch, transfers={"catalog": "b.test"})) as node:
        node.do(NEW_ZONE)
        node.do("ADD: a.test TXT a")
        before = node.nodes("b.test")
        run_tasks(node, CatalogUpdater(node))
        assert node.nodes("b.test") == before and node.alarms.listed()


def test_a_new_serial_for_views_does_not_bring_back_an_old_soa_record(node):
    node.run(EDIT_IN_VIEW, "VIEW set lan networks add 172.16.0.0/12")
    serials = ViewSerials(node, SimpleNamespace(may_transfer=lambda: True))
    command = delay(node, try_once, serials.look())
    node.run(EDIT)
    assert is_rejected(node, command)


def try_once(work):
    """Run the coroutine *work*, which raises an error if its command is lost."""
    with suppress(StoreError):
        asyncio.run(work)


def import_zone(node, owner, mode="copy"):
    """Store example.com as a zone of *owner*."""
    source = SourceKey("", compose_owner(owner), COPIED)
    asyncio.run(node.apply(Import(source, mode, BASE, (), b"")))


@pytest.mark.parametrize("step", [SecondaryZoneWriter.give, SecondaryZoneWriter.remove])
def test_a_secondary_zone_that_a_catalog_took_over_is_not_released_or_removed(node, step):
    import_zone(node, Secondary())
    work = step(SecondaryZoneWriter(node), {COPIED: (Secondary(), RELEASED)})
    command = delay(node, try_once, work)
    asyncio.run(node.apply(hand_over(COPIED, Secondary(parse_name("catalog.test"), b"x"))))
    assert is_rejected(node, command)


def test_a_late_deletion_spares_a_secondary_zone_that_was_created_again(node):
    node.run(f"SETTINGS transfers.secondaries {LISTED}")
    import_zone(node, Secondary())
    command = delay(node, node.attempt, f"DELETE {POWERDNS}/zones/example.com.")
    asyncio.run(SecondaryZoneWriter(node).remove({COPIED: (Secondary(), RELEASED)}))
    import_zone(node, Secondary())
    assert is_rejected(node, command)


@pytest.mark.parametrize("is_moved", [False, True])
def test_a_zone_that_directadmin_changes_or_moves_is_not_removed(tmp_path, is_moved):
    async def list_domains(server, password):
        return frozenset({APEX})

    server = {"hostname": "da.test", "account": "panel", "url": "https://da.test"}
    server |= {"username": "admin", "password": "secret"}
    settings = {"directadmin": {"servers": [server]}, "limits": {"mass_delete_percent": 100}}
    with closing(FakeNode(tmp_path, **settings)) as node:
        import_zone(node, Panel("panel", "da.test"), "replace")
        clock = Clock()
        comparison = PanelComparison(clock, node, node.refused, lambda: True, list_domains)
        for _ in range(2):
            run_tasks(node, comparison)
            clock.advance(DAY_S)
        command = delay(node, run_tasks, node, comparison)
        if is_moved:
            import_zone(node, Panel("panel", "other.test"), "replace")
        else:
            asyncio.run(node.apply(Add(COPIED, A, 60, (bytes(4),))))
        assert is_rejected(node, command)


@pytest.mark.parametrize("zone", ["a.test", "example.com"])
def test_a_pushed_zone_file_does_not_replace_a_later_version(node, tmp_path, zone):
    async def propose(edits):
        return await node.store.change(ME, edits)

    path = tmp_path / "pushed.zone"
    path.write_text(f"$ORIGIN {zone}.\n{FILE}")
    header = node.store.shared_snapshot().zone(parse_name(zone))
    push = ZonePush(Panel("panel", "da.test"), header and (header.zone_id, header.serial))
    loader = Loader("0", node.machine.writer.reader, world=WORLD, reactor=node.reactor)
    work = loader.load([ZoneFile(str(path), None)], None, "replace", propose, sending=push)
    command = delay(node, asyncio.run, work)
    node.run(EDIT)
    import_zone(node, push.owner, "replace")
    assert is_rejected(node, command)
