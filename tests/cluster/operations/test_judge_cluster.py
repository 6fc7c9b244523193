"""Members, tokens, publishing and trimming."""

from hashlib import sha256

import pytest

from dns_node.cluster.operations import members
from dns_node.cluster.operations.command import Applied, Rejected
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.members import (
    DropMember,
    DropTokens,
    FormCluster,
    PutMember,
    PutToken,
    Trim,
)
from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.operations.staging import PublishRows, StageRows
from dns_node.dns.zone.node_row import rows_digest
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.store.rows import Member
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import RRset
from tests.cluster.operations.commands import NOW_MS, add, candidates, command

APEX = parse_name("example.com")
TEMPLATE = candidates("example.com")[0]
MEMBERS = tuple(Member(str(n), f"key-{n}", "voter", f"127.0.0.1:{4321 + n}") for n in range(3))


def test_a_cluster_forms_once(store):
    assert store.do(FormCluster("c-1", MEMBERS)).changed
    assert [member.node for member in store.reader.members()] == ["0", "1", "2"]
    assert store.reader.meta().cluster_uuid == "c-1"
    assert store.do(FormCluster("c-1", MEMBERS)).changed is False
    assert isinstance(store.do(FormCluster("c-2", MEMBERS)), Rejected)


def test_a_join_token_admits_one_member_before_it_ends(store):
    token = sha256(b"secret").digest()
    learner = Member("3", "key-3", "learner", "127.0.0.1:4324")
    assert isinstance(store.do(PutMember(learner, token)), Rejected)
    store.do(PutToken(token, NOW_MS + 10))
    late = store.do(PutMember(learner, token), proposed_at_ms=NOW_MS + 10**12)
    assert late.changed, "whether it has expired is judged at the door"
    other = Member("4", "key-4", "learner", "127.0.0.1:4325")
    assert isinstance(store.do(PutMember(other, token)), Rejected)
    assert store.do(PutMember(Member("3", "key-3", "voter", "127.0.0.1:4324"))).changed
    assert store.do(DropMember("3")).changed
    assert store.do(DropMember("3")) == Applied(4, False, (), ("not there: member 3",))


def test_the_outcome_for_an_unknown_join_token_is_stored_as_released(store):
    """Members of different releases compare outcomes, so this text is part of the format."""
    refused = store.do(PutMember(Member("3", "key-3", "learner", ""), b"t" * 32))
    assert refused.reasons == (
        "node 3: the join token is unknown, used up or expired; make another with JOIN-TOKEN.",
    )


def test_a_token_for_edges_admits_any_number_of_them_until_it_is_revoked(store):
    store.do(FormCluster("c-1", MEMBERS))
    token = b"e" * 32
    assert store.do(PutToken(token, 0, True, "edge", ("10.0.0.0/8",))).changed
    for number in range(5):
        edge = Member(f"edge-{number}", f"key-{number}", "edge", "")
        assert store.do(PutMember(edge, token)).changed
    for usurper in (Member("9", "key-9", "learner", ""), Member("0", "key-9", "edge", "")):
        assert isinstance(store.do(PutMember(usurper, token)), Rejected)
    assert store.do(DropTokens()).changed and not store.reader.tokens()
    late = store.do(PutMember(Member("edge-9", "key-9", "edge", ""), token))
    assert isinstance(late, Rejected) and len(store.reader.members()) == 8
    assert store.do(DropTokens()).changed is False


def test_a_removal_ends_every_way_in_that_the_member_may_know(store):
    kept = Member("8", "", "learner", "127.0.0.1:4328", b"k" * 32)
    for role, is_over in (("edge", False), ("voter", True)):
        store.do(FormCluster("c-1", (*MEMBERS, Member("9", "key-9", role, ""), kept)))
        store.do(PutMember(Member("9", "key-9", role, "")))
        store.do(PutToken(b"t" * 32, NOW_MS + 10))
        store.do(PutMember(Member("9", "key-9", "leaving", "")))
        store.do(DropMember("9"))
        assert (not store.reader.tokens()) == is_over
        assert (store.reader.member("8") is None) == is_over


def test_a_command_sees_rights_and_settings_that_others_of_its_entry_have_changed(store):
    store.do(FormCluster("c-1", MEMBERS))
    types = add("www.example.com A 192.0.2.1"), add("www.example.com TXT x")

    def change(limit, node):
        """Return the outcome of adding two types after *node* has set the limit."""
        setting = command(PutSetting("limits.types_per_name", limit), node=node)
        leaving = command(PutMember(Member("2", "key-2", "leaving", "")), node="2")
        return store.apply(leaving, setting, command(*types, candidates=(TEMPLATE,), node="2"))

    assert isinstance(change("1", "0"), Rejected)
    assert isinstance(change(None, "2"), Rejected), "who leaves may not raise the limit"
    assert change(None, "0").changed


def test_an_edge_and_a_member_that_leaves_may_change_records_and_go_and_no_more(store):
    store.do(FormCluster("c-1", (*MEMBERS, Member("e", "key-e", "edge", ""))))
    leaving = Member("2", "key-2", "leaving", "")
    assert store.do(PutMember(leaving), node="2").changed
    for node in ("e", "2"):
        assert store.do(PutKey("k", node), node=node).changed
        setting = PutSetting("limits.types_per_name", "5")
        token = PutToken(b"t" * 32, NOW_MS)
        for operation in (token, setting, DropMember("0"), PutMember(MEMBERS[1])):
            refused = store.do(operation, node=node)
            assert isinstance(refused, Rejected) and "0, 1" in refused.reasons[0]
    usurper = PutMember(Member("e", "key-e", "leaving", ""))
    assert isinstance(store.do(usurper, node="e"), Rejected), "who leaves has a vote until then"
    assert store.do(DropMember("e"), node="e").changed
    gone = store.do(PutKey("k", "after"), node="e")
    assert isinstance(gone, Rejected) and "no longer a member" in gone.reasons[0]


def test_i7_another_key_may_not_vote_under_the_id_of_a_member(store):
    store.do(FormCluster("c-1", MEMBERS))
    wiped, token = Member("1", "key-new", "voter", "127.0.0.1:4322"), b"t" * 32
    learner = Member("1", "key-new", "learner", "127.0.0.1:4322")
    store.do(PutToken(token, NOW_MS + 10))
    assert isinstance(store.do(PutMember(wiped, token)), Rejected)
    assert isinstance(store.do(PutMember(learner)), Rejected), "without a token"
    assert store.do(PutMember(learner, token)).changed
    assert store.do(PutMember(wiped)).changed
    late = store.do(PutMember(MEMBERS[1]))
    assert isinstance(late, Rejected), "a row of before must not bring the old key back"


def rows(*hosts):
    apex = (APEX, (TEMPLATE.soa, TEMPLATE.ns))
    return (apex, *((parse_name(h), (RRset(1, 60, (b"\xc0\0\2\1",)),)) for h in hosts))


def digest_of(found):
    return rows_digest([(owner, {r.rrtype: r for r in rrsets}) for owner, rrsets in found])


def test_staged_rows_are_published_by_a_swap_and_remembered_for_the_source(store):
    store.do(add("old.example.com A 192.0.2.1"), candidates=(TEMPLATE,), serial_floor=9)
    found = rows("a.example.com", "b.example.com")
    store.do(StageRows.of(b"s", found[:2]))
    store.do(StageRows.of(b"s", found[2:]))
    assert store.reader.zone(APEX).names == 2
    publish = PublishRows(b"s", APEX, "replace", digest_of(found), "0", "/big.zone")
    outcome = store.do(publish)
    assert outcome.zones == ((APEX, 10),)
    assert store.rrset("old.example.com A") is None and store.rrset("b.example.com A") is not None
    header = store.reader.zone(APEX)
    assert (header.names, header.records, header.flags, header.origin) == (3, 4, 0, "/big.zone")
    source = store.reader.source(SourceKey("0", "/big.zone", APEX))
    assert source.digest == digest_of(found)
    assert rows_digest(list(store.reader.walk(source.zone_id))) == source.digest


@pytest.mark.parametrize(
    "spoil",
    [
        lambda found: found[1:],
        lambda found: (*found, (parse_name("other.test"), found[1][1])),
        lambda found: (*found, (parse_name("xexample.com"), found[1][1])),
    ],
    ids=["no apex", "outside", "outside, with the same octets"],
)
def test_staged_rows_that_are_no_zone_are_refused(store, spoil):
    found = spoil(rows("a.example.com"))
    store.do(StageRows.of(b"s", found))
    outcome = store.do(PublishRows(b"s", APEX, "new", digest_of(found)))
    assert isinstance(outcome, Rejected)
    assert store.reader.zone(APEX) is None


def test_staged_rows_that_are_not_complete_are_refused(store):
    found = rows("a.example.com")
    store.do(StageRows.of(b"s", found[:1]))
    assert isinstance(store.do(PublishRows(b"s", APEX, "new", digest_of(found))), Rejected)


def test_trimming_forgets_history_and_stages_and_garbage_goes_in_slices(store, monkeypatch):
    monkeypatch.setattr(members, "NEWEST_KEPT", 0)
    names = [f"h{n}.example.com" for n in range(20)]
    store.do(StageRows.of(b"s", rows(*names)))
    store.do(PublishRows(b"s", APEX, "new", b""))
    store.do(StageRows.of(b"t", rows("x.example.com")))
    store.do(PublishRows(b"t", APEX, "replace", b"", "0", "/z"))
    store.do(StageRows.of(b"left", rows("y.example.com")))
    store.do(add("z.example.com A 192.0.2.1"))
    digest, revision = store.reader.digest(), store.reader.revision()
    contents = list(store.reader.walk(store.reader.zone(APEX).zone_id))
    assert store.do(Trim(revision + 99, stages=(b"left",))) == Applied(revision, False)
    assert not list(store.reader.histories()) and store.reader.history(1) is None
    assert store.reader.stage(b"left") is None
    slices = 0
    while store.writer.collect_garbage(7):
        slices += 1
    assert slices > 5
    store.reader.renew()
    assert store.reader.digest() == digest
    assert list(store.reader.walk(store.reader.zone(APEX).zone_id)) == contents
    source = store.reader.source(SourceKey("0", "/z", APEX))
    with store.writer.begin() as transaction:
        kept = {int.from_bytes(key[:4], "big") for key, _ in transaction.rows_of("names")}
        assert kept == {store.reader.zone(APEX).zone_id, source.zone_id}
        assert list(transaction.rows_of("dead")) == list(transaction.rows_of("stages")) == []
        assert list(transaction.rows_of("history")) == []


def test_trimming_forgets_tokens_that_ended_as_a_change_of_its_own(store):
    store.do(PutToken(b"h" * 32, NOW_MS + 5))
    assert store.do(Trim(0, (b"other" * 6 + b"--",))) == Applied(1, False)
    assert store.do(Trim(0, (b"h" * 32,))) == Applied(2, True)
    assert store.reader.tokens() == []
