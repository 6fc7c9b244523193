"""The alarms about zones that were signed elsewhere, and the cost of the check."""

import pytest

from dns_node.dns.zone.snapshot import Tally, ZoneHeader
from dns_node.features.dnssec.validity_watch import ValidityWatch
from dns_node.service.alarm_groups import OWN_MAX
from dns_node.service.alarms import Alarms
from dns_node.store.history import HistoryRow, ZoneDiff
from dns_node.store.writer import StoreWriter
from dns_node.wire.rrtypes import A
from tests.resolver.signed_zone import SignedZone, UnsignedZone
from tests.resolver.signing import DAY_S, NOW_S
from tests.work import count_calls
from tests.worlds import WORLD

NOW = int(NOW_S)


class Place:
    """A store, and who watches it."""

    def __init__(self, directory):
        self.writer = StoreWriter(directory)
        self.alarms = Alarms(WORLD.clock)
        self.watch = ValidityWatch(self.alarms, WORLD.clock.thread_time)
        self.looks = 0

    def put(self, zone, number=1):
        with self.writer.begin() as transaction:
            tally = transaction.put_rows(number, Tally(), zone.nodes)
            numbers = (tally.names, tally.records, tally.cuts, tally.dnames, tally.wildcards)
            header = ZoneHeader(number, 1, 0, "primary", 60, *numbers, tally.digest, "")
            transaction.put_zone(zone.zone_name, header)
            revision, change = transaction.revision() + 1, ZoneDiff(zone.zone_name, 1, 1, 0, number)
            transaction.put_history(HistoryRow(revision, 1000, "", "", "", (change,)))
            transaction.put_revision(revision, 1000)

    def look(self, now_s=NOW):
        """Look until a round has ended; return the alarms."""
        while True:
            self.looks += 1
            self.watch.look(self.writer.reader(), now_s, {})
            if not self.watch.is_reading:
                return self.alarms.texts()


@pytest.fixture
def place(tmp_path):
    made = Place(tmp_path)
    yield made
    made.writer.close()


def zone(apex="example.", days=7, **more):
    return SignedZone(apex, "www A 192.0.2.1", expiration_s=NOW_S + days * DAY_S, **more)


def test_signatures_that_end_within_three_days_raise_an_alarm_until_the_zone_is_signed_again(place):
    place.put(UnsignedZone("plain.example."), 9)
    place.put(zone(days=2))
    (text,) = place.look()
    assert "signatures of example. end on 2027-01-17 at 08:00 UTC" in text
    place.put(zone(days=20), 2)
    assert place.look() == []


def test_an_alarm_begins_when_the_time_comes_and_says_when_it_is_past(place):
    place.put(zone(days=7))
    assert place.look() == []
    assert place.look(NOW + 4 * DAY_S - 3600) == []
    assert len(place.look(NOW + 4 * DAY_S + 3600)) == 1
    (text,) = place.look(NOW + 8 * DAY_S)
    assert "signatures of example. ended on 2027-01-22 at 08:00 UTC" in text


def test_one_old_signature_deep_in_a_zone_is_enough(place):
    late, soon = zone(days=20), zone(days=1)
    owner = b"\3www" + late.zone_name
    late.nodes[owner] = soon.nodes[owner]
    place.put(late)
    assert len(place.look()) == 1


def test_signatures_that_are_not_valid_yet_raise_an_alarm(place):
    place.put(zone(days=30))
    assert len(place.look(NOW - 400 * DAY_S)) == 1
    assert place.look() == []


def test_a_clock_that_goes_back_before_the_signatures_raises_an_alarm(place):
    place.put(zone(days=30))
    assert place.look() == []
    assert len(place.look(NOW - 400 * DAY_S)) == 1
    assert place.look() == []


def test_records_that_no_published_key_has_signed_raise_an_alarm(place):
    signed = zone(days=20)
    www = signed.nodes[b"\3www" + signed.zone_name]
    (signature,) = www[A].signatures
    www[A] = www[A].with_signatures((signature[:16] + bytes(2) + signature[18:],))
    place.put(signed)
    assert len(place.look()) == 1


def test_many_zones_are_looked_through_in_small_steps_and_told_in_few_alarms(place):
    for number in range(1, 51):
        place.put(zone(f"z{number}.", days=1), number)
    texts = place.look()
    assert len(texts) <= OWN_MAX + 1 and f"{51 - len(texts)} zones" in texts[0]
    assert place.looks > 2
    # What was read once is known: after a change, only the changed zone is read.
    place.put(UnsignedZone("plain.example."), 99)
    place.looks = 0
    assert place.look() == texts and place.looks == 1


def test_an_idle_node_does_the_same_work_with_any_number_of_zones(place):
    def idle_calls(numbers):
        for number in numbers:
            place.put(zone(f"z{number}.", days=20), number)
        place.look()
        return count_calls(lambda: place.look(NOW + DAY_S))

    assert idle_calls([1]) == idle_calls(range(2, 30))
