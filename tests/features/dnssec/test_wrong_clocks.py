"""A wrong clock does no lasting harm to signatures and rollovers."""

from contextlib import closing

import pytest

from dns_node.cluster.replication.cluster_time import Clocks
from dns_node.features.dnssec.validity_watch import ValidityCheck
from dns_node.features.members.clocks import SET_BACK, MemberClocks
from dns_node.wire.names import parse_name
from tests.driver.signatures import find_faults
from tests.service.background import run_tasks
from tests.service.signed_node import DAY_S, HOUR_S, SignedNode

ZONE = "z.example"
YEAR_S = 365 * DAY_S


class ClockedNode(SignedNode):
    """A node whose clock, and that of a partner if it has one, are wrong by `errors_s`."""

    def __init__(self, folder, monkeypatch):
        super().__init__(folder, monkeypatch)
        self.errors_s = {"0": 0}
        self.restart()
        self.replica.progress.read_time = self._read_time
        self.replica.progress.now_ms = lambda: self._read_time().ms

    def restart(self):
        """Forget all that is not in the store."""
        self.replica.progress.clocks = Clocks("0", self.seconds, lambda: self._clock_ms("0"))
        self.replica.progress.clocks.start_from(self.machine.changed_at_ms())
        self.restart_tasks()

    def _clock_ms(self, node):
        return (self.now_s + self.errors_s[node]) * 1000

    def _read_time(self):
        for node in self.errors_s.keys() - {"0"}:
            self.replica.progress.clocks.hear(node, self._clock_ms(node))
        return self.replica.progress.clocks.read(dict.fromkeys(self.errors_s, "voter"))

    def set_error(self, error_s, node="0"):
        """Make a clock wrong, or right, and let a minute pass."""
        self.errors_s[node] = error_s
        self.wait(60)

    def is_valid(self, error_s=0):
        """Return whether a validator whose clock has *error_s* accepts the whole zone."""
        return not any(find_faults(parse_name(ZONE), self.nodes(ZONE), self.now_s + error_s))

    def keys(self):
        """Return the zone's DNSKEY records."""
        return set(self.rdatas(ZONE, "DNSKEY"))


@pytest.fixture
def node(tmp_path, monkeypatch):
    """A node with a zone that has a KSK and a ZSK, and has long been signed."""
    with closing(ClockedNode(tmp_path, monkeypatch)) as made:
        made.do(f"ADD: www.{ZONE} {DAY_S} A 192.0.2.1", f"DNSSEC {ZONE} on separate")
        made.wait(2 * DAY_S)
        yield made


@pytest.mark.parametrize("is_restarted", [False, True])
@pytest.mark.parametrize("error_s", [2 * HOUR_S, 30 * DAY_S, YEAR_S, 40 * YEAR_S])
def test_a_zone_validates_a_minute_after_a_fast_clock_is_corrected(node, error_s, is_restarted):
    node.set_error(error_s)
    node.do(f"ADD: new.{ZONE} 60 A 192.0.2.2")
    assert not node.is_valid()
    node.errors_s["0"] = 0
    if is_restarted:
        node.restart()
    node.wait(60)
    assert node.is_valid()


@pytest.mark.parametrize("is_restarted", [False, True])
def test_a_zone_stays_valid_while_the_only_clock_says_1970(node, is_restarted):
    node.errors_s["0"] = -node.now_s
    if is_restarted:
        node.restart()
    node.wait(60)
    node.do(f"ADD: new.{ZONE} 60 A 192.0.2.2")
    assert node.is_valid()


def test_a_clock_that_stays_behind_raises_an_alarm_and_breaks_no_signature(node):
    node.replica.progress.members, node.replica.is_open = {"0": "voter"}, False
    clocks = MemberClocks(node, node.replica, node.features.get(ValidityCheck))
    node.set_error(-70 * DAY_S)
    for is_lasting in (False, True):
        node.wait(6 * DAY_S)
        run_tasks(node, ValidityCheck, clocks)
        assert node.is_valid() and node.alarms.is_on(SET_BACK) == is_lasting
    node.set_error(0)
    run_tasks(node, clocks)
    assert not node.alarms.texts()


@pytest.mark.parametrize("error_s", [-30 * DAY_S, YEAR_S])
def test_signatures_are_valid_by_both_of_two_clocks_until_these_agree(node, error_s):
    node.set_error(error_s, "1")
    node.do(f"ADD: new.{ZONE} 60 A 192.0.2.2")
    assert node.is_valid() and node.is_valid(error_s)
    node.set_error(0, "1")
    assert node.is_valid() and not node.is_valid(YEAR_S)


def test_no_key_is_withdrawn_while_two_clocks_disagree(node):
    node.do(f"DNSSEC {ZONE} roll zsk")
    node.wait(2 * DAY_S)
    both = node.keys()
    node.set_error(DAY_S, "1")
    node.wait(2 * DAY_S)
    assert node.keys() == both and node.say(f"DNSSEC {ZONE} step").exit_status == 1
    node.set_error(0, "1")
    assert node.keys() < both


def test_a_new_zone_says_what_waits_for_the_clocks(node):
    node.set_error(DAY_S, "1")
    node.do("ADD: www.new.example 60 A 192.0.2.1", "DNSSEC new.example on")
    step = node.do("DNSSEC new.example")[2]
    assert "DS" in step and "clocks" in step


def test_a_jump_of_the_clock_does_not_shorten_a_wait(node):
    before = node.keys()
    node.do(f"DNSSEC {ZONE} roll zsk")
    node.set_error(YEAR_S)
    node.wait(DAY_S - HOUR_S)
    assert node.keys() == before
    node.wait(2 * HOUR_S)
    assert node.keys() > before


def test_a_rollover_that_a_fast_clock_began_does_not_wait_for_the_false_date(node):
    node.do(f"DNSSEC {ZONE} lifetime 90d zsk")
    before = node.keys()
    node.set_error(YEAR_S)
    assert node.state(ZONE).step
    node.set_error(0)
    (scheduled,) = node.state(ZONE).schedule
    assert scheduled.next_ms <= (node.now_s + 90 * DAY_S) * 1000
    for wait_s in (DAY_S, HOUR_S, HOUR_S):
        node.wait(wait_s + 600)
    assert not node.state(ZONE).step and len(node.keys() - before) == 1


def test_the_first_ds_record_does_not_wait_for_a_false_date(node):
    node.set_error(YEAR_S)
    node.do("ADD: www.new.example 60 A 192.0.2.1", "DNSSEC new.example on")
    node.set_error(0)
    assert node.state("new.example").is_early
    node.wait(2 * HOUR_S)
    assert node.rdatas("new.example", "CDS")


def test_a_change_that_another_node_signed_with_a_wrong_time_is_repaired(node):
    read_time = node.replica.progress.read_time
    node.replica.progress.read_time = lambda: read_time().at((node.now_s + DAY_S) * 1000)
    node.do(f"ADD: new.{ZONE} 60 A 192.0.2.2")
    node.replica.progress.read_time = read_time
    run_tasks(node, ValidityCheck)
    assert not node.is_valid() and node.alarms.is_on(f"signatures {ZONE}.")
    node.wait(5)
    run_tasks(node, ValidityCheck)
    assert node.is_valid() and not node.alarms.texts()


def test_a_jump_of_the_clock_does_not_make_a_lowered_ttl_run_out(node):
    node.do(f"REPLACE: www.{ZONE} 60 A 192.0.2.1")
    node.set_error(30 * DAY_S)
    node.do(f"DNSSEC {ZONE} roll zsk")
    before = node.keys()
    node.wait(DAY_S - HOUR_S)
    assert node.keys() == before
