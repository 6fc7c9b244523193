"""Members compare their digests, and one whose store differs raises an alarm."""

from hypothesis import given
from hypothesis import strategies as st

from dns_node.cluster.operations.command import Applied
from dns_node.cluster.operations.records import Add
from dns_node.cluster.replication.reports import DIGESTS_REMEMBERED, Digests
from dns_node.dns.zone.apex import template
from dns_node.store import layout
from dns_node.store.write_buffer import WriteBuffer
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import A
from tests.cluster.members.links import coroutine, until
from tests.cluster.members.members import MemberCase


def digest(number):
    return number.to_bytes(32, "big")


@given(st.integers(1, 9), st.integers(1, 9))
def test_a_difference_is_found_whoever_is_ahead(applied, at):
    digests = Digests()
    digests.note([(index, digest(index)) for index in range(1, applied + 1)])
    digests.hear("b", at, digest(99))
    digests.note([(index, digest(index)) for index in range(applied + 1, 10)])
    assert list(digests.alarms) == ["b"]


@given(st.integers(1, 9), st.integers(1, 9))
def test_equal_stores_raise_no_alarm(applied, at):
    digests = Digests()
    digests.note([(index, digest(index)) for index in range(1, applied + 1)])
    digests.hear("b", at, digest(at))
    digests.note([(index, digest(index)) for index in range(applied + 1, 10)])
    assert not digests.alarms


def test_an_alarm_lasts_until_the_member_agrees_or_is_gone():
    digests = Digests()
    digests.note([(1, digest(1)), (2, digest(2))])
    digests.hear("b", 1, digest(7))
    alarm = digests.alarms["b"]
    assert "node b differs" in alarm
    assert "entry 1" in alarm
    digests.hear("b", 2, digest(7))
    assert digests.alarms
    digests.hear("b", 2, digest(2))
    assert not digests.alarms
    digests.hear("b", 1, digest(7))
    digests.forget("b")
    assert not digests.alarms


def test_what_is_forgotten_is_not_compared():
    digests = Digests()
    digests.note((index, digest(index)) for index in range(1, DIGESTS_REMEMBERED + 2))
    digests.hear("b", 1, digest(7))
    assert not digests.alarms
    digests.hear("b", 2, digest(7))
    assert digests.alarms


class TestDigestAlarm(MemberCase):
    """A row that went wrong before it got its checksum, as it may in faulty memory."""

    @coroutine
    async def test_a_damaged_row_is_an_alarm_everywhere_and_nobody_stops(self):
        members, _ = await self.form(3)
        owner = parse_name("www.example.com.")
        zone = template(parse_name("example.com."))

        def add(last):
            return Add(owner, A, 60, (bytes([192, 0, 2, last]),))

        outcome = await self.propose(members[0], add(1), candidates=(zone,))
        assert isinstance(outcome, Applied), outcome
        revision = outcome.revision
        await until(lambda: all(m.machine.snapshot().revision() == revision for m in members))
        leader = members[0].replica.status().leader
        odd = next(member for member in members if member.replica.node != leader)
        tables = odd.machine.writer._tables
        zone_id = odd.machine.snapshot().zone(parse_name("example.com.")).zone_id
        key = layout.compose_name_key(zone_id, owner)
        with tables.environment.begin(write=True) as transaction:
            row = transaction.get(key, db=tables.names)
            damaged = row.replace(bytes([192, 0, 2, 1]), bytes([192, 0, 2, 66]))
            assert row != damaged
            tables.verified(transaction).put(key, damaged, db=tables.names)
        odd.machine.writer._buffer = WriteBuffer(tables)  # The other one may know the row.
        assert not any(member.replica.status().alarms for member in members)
        outcome = await self.propose(members[1], add(2))
        assert isinstance(outcome, Applied), outcome
        # Only the leader compares with everybody, and an election may happen at any time.
        healthy = [member.replica for member in members if member is not odd]
        await until(lambda: odd.replica.status().alarms and any(r.status().alarms for r in healthy))
        for subject, text in odd.replica.status().alarms.items():
            assert f"node {subject.removeprefix('store of ')} differs" in text
        await self.put(odd, "still here")
        await self.all_have(members, "still here")
        subjects = {subject for replica in healthy for subject in replica.status().alarms}
        assert subjects == {f"store of {odd.replica.node}"}
