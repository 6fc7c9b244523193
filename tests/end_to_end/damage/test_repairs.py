"""What clients and operators see while a node's store is damaged."""

import pytest

from dns_node.store.damaged_files import kept_versions
from dns_node.store.retention import REPLACED
from tests.end_to_end.damage.harms import PAGE_OCTETS, overwrite, replace_octets
from tests.end_to_end.damage.trials import DEADLINE_S, PLAIN, SIGNED, Trials
from tests.end_to_end.waiting import eventually

pytestmark = [pytest.mark.simulated, pytest.mark.long]

NAME = f"host77.{PLAIN}"
GOOD, BAD = bytes([203, 0, 113, 77]), bytes([203, 0, 113, 79])


@pytest.fixture
def begin(tmp_path):
    made = []

    def begin(size):
        made.append(Trials(tmp_path, size))
        return made[0].begin()

    yield begin
    made[0].cluster.stop()


def wait_for_alarm(trials, n):
    eventually(lambda: "storage" in trials.alarms(n), DEADLINE_S, "the alarm", ignore=(OSError,))


def wait_for_repair(trials, n):
    eventually(lambda: trials.is_sound(n), DEADLINE_S, "the repair", 0.5)
    for each in trials.cluster.processes:
        trials.check_answers(each)
    assert kept_versions(trials.cluster.data_dir(n), REPLACED)


def test_a_damaged_zone_fails_only_while_another_voter_has_a_sound_copy(begin):
    trials = begin(2)
    cluster = trials.cluster
    cluster.wait_equal()
    for n in 0, 1:
        trials.stop(n)
    replace_octets(trials.store_of(0) / "data.mdb", GOOD, BAD)
    (obstacle := cluster.data_dir(0) / "snapshot-in").touch()  # No copy can be received.
    cluster.start(0, zones=[])
    wait_for_alarm(trials, 0)
    assert cluster.values(0, f"host1.{PLAIN}")

    cluster.restart(1)
    cluster.wait_rcode(0, NAME, "SERVFAIL", DEADLINE_S)
    assert cluster.values(0, f"host1.{SIGNED}")
    eventually(lambda: "storage of 0" in trials.alarms(1), DEADLINE_S)

    obstacle.unlink()
    wait_for_repair(trials, 0)


def test_a_store_that_can_not_be_opened_is_replaced_and_the_node_keeps_its_vote(begin):
    trials = begin(2)
    trials.cluster.wait_equal()
    trials.stop(1)
    overwrite(trials.store_of(1) / "data.mdb", 0, bytes(PAGE_OCTETS))
    trials.cluster.start(1, zones=[])
    wait_for_repair(trials, 1)
    eventually(lambda: trials.add(0, "later"), DEADLINE_S, "a change, which needs both voters")


def test_a_lone_node_refuses_only_the_changes_that_need_the_damage_until_that_ends(begin):
    trials = begin(1)
    cluster, file = trials.cluster, trials.store_of(0) / "data.mdb"
    unique, flipped = bytes([198, 51, 100, 77]), bytes([198, 51, 100, 79])
    cluster.done(0, f"ADD: www.{PLAIN} A 198.51.100.77")
    trials.stop(0)
    replace_octets(file, unique, flipped)
    cluster.restart(0)
    wait_for_alarm(trials, 0)
    assert cluster.say(0, f"ADD: www.{PLAIN} TXT text").status == 1
    assert trials.add(0, "other")
    trials.check_answers(0)

    replace_octets(file, flipped, unique)
    eventually(lambda: trials.is_sound(0), DEADLINE_S, "the end of the alarm", 0.5)
    cluster.done(0, f"ADD: www.{PLAIN} TXT text")
