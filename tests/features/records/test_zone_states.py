"""Suspended zones, and TTLs that are lowered for a move."""

from contextlib import closing

import dns.message
import pytest

from dns_node.integrations.backends.ledger import Ledger
from dns_node.integrations.backends.store_source import StoreSource
from dns_node.service.changed_zones import ChangedZones
from dns_node.store.rewind import rewind
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import A
from tests.features.records.test_comments import served
from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.interfaces.http.conftest import Client
from tests.interfaces.programs import ZONES, Program, rrset
from tests.service.signed_node import DAY_S, SignedNode

APEX, PATH = parse_name("a.test"), "/v1/zones/a.test"
SUSPEND, RESUME = "ZONE suspend a.test", "ZONE resume a.test"
LOWER, RESTORE = "ZONE lower-ttls a.test 60", "ZONE restore-ttls a.test"


@pytest.fixture
def node(tmp_path, monkeypatch):
    with closing(SignedNode(tmp_path, monkeypatch)) as made:
        made.do("ADD: www.a.test 86400 A 192.0.2.1")
        yield made


def answer(node, name="www", rrtype="A"):
    return dns.message.from_wire(served(node, None, f"{name}.a.test", rrtype))


def is_served(node):
    return answer(node).rcode().name != "REFUSED"


def ttl(node, name="www"):
    reply = answer(node, name)
    return (reply.answer or reply.authority)[0].ttl


def revision(node):
    return node.store.shared_snapshot().revision()


def test_a_suspension_is_shown_and_can_be_undone(node, client):
    node.do(f"{SUSPEND} dry-run")
    assert is_served(node)
    assert client.ask("PUT", f"{PATH}/suspension?wait=all")[1]["answers_changed"]
    assert not client.ask("PUT", f"{PATH}/suspension")[1]["changed"]
    assert not is_served(node) and client.ask("GET", "/v1/zones")[1]["zones"][0]["suspended"]
    for line in ("ZONE list", "ZONE show a.test", "HISTORY a.test"):
        assert "suspended" in str(node.do(line)).lower()
    node.do(f"UNDO {revision(node)}")
    assert is_served(node)
    changes = ChangedZones(revision=revision(node) - 1)
    assert changes.next_zones(node.store.shared_snapshot()) == {APEX: True}


def test_edits_loads_and_rollbacks_do_not_resume_a_zone(node, client):
    before = revision(node)
    node.do(SUSPEND, "REMOVE: www.a.test A")
    assert "warning" in str(node.do("ADD: www.a.test A 192.0.2.2"))
    node.load("a.test", node.nodes("a.test"))
    node.do(f"UNDO a.test {before}")
    assert node.say("DELEGATE www.a.test").exit_status == 1
    assert not is_served(node)


def test_a_suspended_zone_stays_signed_and_keeps_disabled_records(node, client):
    edit = {"do": "replace", "name": "old.a.test", "type": "A", "records": []}
    client.ask("POST", "/v1/changes", {"changes": [edit | {"disabled": ["192.0.2.9"]}]})
    node.do("DNSSEC a.test on", SUSPEND)
    keys, before = node.rdatas("a.test", "DNSKEY"), node.nodes("a.test")[parse_name("www.a.test")]
    node.wait(60 * DAY_S)
    assert not is_served(node) and node.nodes("a.test")[parse_name("www.a.test")] != before
    node.do(RESUME)
    assert answer(node).answer and node.rdatas("a.test", "DNSKEY") == keys
    assert not answer(node, "old").answer and "192.0.2.9" in str(node.do("EXPORT a.test"))


@pytest.mark.parametrize("way", ["undo", "rollback", "restore"])
def test_a_deleted_zone_comes_back_with_its_states(node, client, way):
    node.do(LOWER, SUSPEND, "ZONE remove a.test")
    if way == "restore":
        assert client.ask("POST", f"{PATH}/restore")[0] == 200
    else:
        node.do(f"UNDO {revision(node)}" if way == "undo" else f"UNDO a.test {revision(node) - 1}")
    assert not is_served(node)
    node.do(RESUME, RESTORE)
    assert ttl(node) == 86400


def test_a_restore_to_an_earlier_revision_has_the_state_of_that_time(node):
    before = revision(node)
    node.do(SUSPEND, "ADD: new.a.test A 192.0.2.2", RESUME)
    with node.machine.writer.begin() as transaction:
        rewind(transaction, before + 1)
    assert not is_served(node)


def test_a_new_zone_does_not_inherit_the_states(node):
    node.do(LOWER, SUSPEND, "ZONE remove a.test", "ADD: www.a.test 60 A 192.0.2.1", RESTORE)
    assert ttl(node) == 60


def test_backends_do_not_get_a_suspended_zone(tmp_path):
    with closing(FakeNode(tmp_path)) as node:
        for line in ("ADD: a.test A 192.0.2.1", "ADD: b.test A 192.0.2.1", SUSPEND):
            ask(session_at(node), line)
    source, ledger = StoreSource(tmp_path, ["*"]), Ledger()
    source.follow(ledger)
    assert list(ledger.wanted) == ["b.test."]


def test_an_account_that_edits_records_cannot_undo_a_suspension(node):
    editor = Client(node, "allow read, update on a.test", "allow keys")
    node.do(SUSPEND)
    assert editor.ask("POST", f"/v1/history/{revision(node)}/undo")[0] == 403
    assert not is_served(node)


def test_a_zone_with_a_disabled_soa_is_created_suspended(node):
    node.do("ZONE remove a.test")
    program, content = Program(node, "allow all"), "ns.invalid. h.invalid. 1 2 3 4 5"
    soa = rrset("a.test.", "SOA", records=[{"content": content, "disabled": True}])
    assert (
        program.ask("POST", ZONES, {"name": "a.test.", "kind": "Native", "rrsets": [soa]})[0] == 201
    )
    assert not is_served(node)
    assert program.patch("a.test.", rrset("a.test.", "SOA", content))[0] == 204
    assert is_served(node)


@pytest.mark.parametrize("signing", [(), ("DNSSEC a.test on",)])
def test_each_ttl_comes_back_after_the_addresses_have_changed(node, signing):
    old = {"www": 86400, "again": 7200, "chosen": 900, "short": 20}
    node.do(*(f"ADD: {name}.a.test {ttl_s} A 192.0.2.1" for name, ttl_s in old.items()), *signing)
    old["absent"] = ttl(node, "absent")
    node.do("ZONE lower-ttls a.test", LOWER)
    assert [ttl(node, name) for name in old] == [60, 60, 60, 20, 60]
    node.do("REPLACE: www.a.test A 192.0.2.2", "REPLACE: chosen.a.test 120 A 192.0.2.2")
    node.do("REMOVE: again.a.test A", "ADD: again.a.test A 192.0.2.2")
    assert "chosen.a.test" in str(node.do(RESTORE))
    assert {name: ttl(node, name) for name in old} == old | {"chosen": 120}
    assert answer(node).answer[0][0].address == "192.0.2.2"


def test_the_wait_counts_from_when_the_old_ttls_were_last_served(node, client):
    def wait_s():
        return client.ask("GET", PATH)[1]["old_ttls_expire_at_ms"] // 1000 - node.now_s

    node.do("ZONE lower-ttls a.test")
    node.wait(400)
    node.do(LOWER)
    assert wait_s() == 86000
    node.do(RESTORE)
    assert "old_ttls_expire_at_ms" not in client.ask("GET", PATH)[1]
    node.do(f"UNDO {revision(node)}")
    assert (wait_s(), ttl(node)) == (86400, 60)


def test_the_ttls_of_a_renamed_view_come_back_and_a_pool_keeps_its_own(node, client):
    node.do("VIEW add lab 10.0.0.0/8", "ADD: www.a.test 700 A 10.0.0.1 view=lab")
    node.do("POOL add pool.a.test 192.0.2.5 ttl=500", "DNSSEC a.test on")
    assert "pool.a.test" in str(node.do(LOWER))
    node.do("VIEW rename lab office")
    path = "/v1/rrsets/www.a.test/A?view=office"
    assert (client.ask("GET", path)[1]["ttl"], ttl(node, "pool")) == (60, 500)
    node.do(RESTORE)
    assert (client.ask("GET", path)[1]["ttl"], ttl(node)) == (700, 86400)


def test_more_ttls_are_saved_than_one_note_holds(node):
    names = {f"{n:060}.{n:060}.{n:060}": 100 + n for n in range(400)}
    hosts = {parse_name(f"{n}.a.test"): {A: RRset(A, t, (bytes(4),))} for n, t in names.items()}
    node.load("a.test", node.nodes("a.test") | hosts)
    node.do(LOWER, RESTORE)
    assert hosts.items() <= node.nodes("a.test").items()
