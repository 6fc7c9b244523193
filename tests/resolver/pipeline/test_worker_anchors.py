"""The workers of a node share the keys that they learn, and forget those that are withdrawn."""

import msgspec
import pytest

from dns_node.resolver.pipeline.worker_anchors import WorkerAnchors
from dns_node.resolver.question import Security
from dns_node.resolver.validator.anchor_file import PATH
from dns_node.resolver.validator.anchors import DAY_S, KeyState, Row
from dns_node.wire.rrtypes import DNSKEY
from tests.resolver.flushing import flush
from tests.resolver.signed_zone import SignedZone
from tests.resolver.signing import NOW_S, key
from tests.resolver.validator.test_anchors import NEW, OLD, THIRD, ZONE, trusted
from tests.resolver.validator.world import World

OLD_REVOKED = key(13, "anchor old", 385)
PENDING, VALID, MISSING, REVOKED, _ = KeyState


class Worker:
    """A worker in the data directory *folder*, with the *configured* keys."""

    def __init__(self, folder, *configured):
        self.errors = []
        self.anchors = WorkerAnchors(folder, lambda what, error: self.errors.append(error))
        records = tuple((ZONE, DNSKEY, each.dnskey.to_wire()) for each in configured)
        self.world = World(SignedZone("example."), trust_anchors=records)
        self.anchors.add(self.world.validator)

    def see(self, day, *keys):
        """Validate an answer on *day*, when the zone publishes *keys* and signs with them all."""
        self.world.now_s = NOW_S + day * DAY_S
        self.world.zones = [SignedZone("example.", ksks=keys, expiration_s=NOW_S + 999 * DAY_S)]
        flush(self.world.invalidations)
        security = self.world.security("example.")
        self.anchors.sync()
        return security

    def learn(self, *keys):
        self.see(0, *keys)
        self.see(30, *keys)
        return self

    def trusts(self, *keys):
        self.anchors.sync()
        return trusted(self.world.validator.anchors) == {each.tag for each in keys}


def save_as_older_release(folder, worker, *states):
    rows = [Row(ZONE, k.dnskey.to_wire(), state, NOW_S + day * DAY_S) for k, state, day in states]
    (folder / PATH).parent.mkdir(exist_ok=True)
    (folder / f"{PATH}-{worker}").write_bytes(msgspec.json.encode(rows))


def test_running_and_later_workers_share_a_key_and_its_hold_down_time(tmp_path):
    idle = Worker(tmp_path, OLD)
    for day in (0, 29, 30):
        assert idle.trusts(OLD)
        Worker(tmp_path, OLD).see(day, OLD, NEW)
    assert idle.trusts(OLD, NEW)
    assert Worker(tmp_path, OLD).see(31, NEW) is Security.SECURE


def test_a_pending_key_that_one_worker_misses_starts_over_in_all(tmp_path):
    first = Worker(tmp_path, OLD)
    first.see(0, OLD, NEW)
    Worker(tmp_path, OLD).see(10, OLD)
    first.anchors.sync()
    first.see(31, OLD, NEW)
    assert first.trusts(OLD)


def test_a_worker_that_is_behind_does_not_bring_back_a_revoked_key(tmp_path):
    behind = Worker(tmp_path, OLD).learn(OLD, NEW)
    Worker(tmp_path, OLD).see(32, OLD_REVOKED, NEW)
    behind.see(31, NEW)
    assert behind.trusts(NEW) and Worker(tmp_path, OLD).trusts(NEW)


def test_a_replaced_key_takes_its_descendants_with_it_until_it_is_put_back(tmp_path):
    Worker(tmp_path, OLD, THIRD).learn(OLD, NEW)
    replaced = Worker(tmp_path, THIRD)
    assert replaced.see(31, OLD, NEW) is Security.BOGUS
    assert replaced.see(32, THIRD) is Security.SECURE
    assert Worker(tmp_path, OLD).trusts(OLD, NEW)


def test_a_key_stays_while_one_of_its_signers_is_configured(tmp_path):
    Worker(tmp_path, OLD, THIRD).learn(OLD, THIRD, NEW)
    assert Worker(tmp_path, THIRD).trusts(THIRD, NEW)
    assert Worker(tmp_path, OLD).trusts(OLD, NEW)


def test_one_signer_must_vouch_for_a_key_throughout_the_hold_down_time(tmp_path):
    worker = Worker(tmp_path, OLD, THIRD)
    worker.see(0, OLD, NEW)
    worker.see(30, THIRD, NEW)
    assert worker.trusts(OLD, THIRD)


def test_a_removed_key_is_not_learnt_again(tmp_path):
    Worker(tmp_path, OLD, NEW).see(0, OLD, NEW)
    assert Worker(tmp_path, NEW).learn(OLD, NEW).trusts(NEW)


def test_a_stale_or_extended_configuration_keeps_the_keys_of_two_rollovers(tmp_path):
    worker = Worker(tmp_path, OLD).learn(OLD, NEW)
    worker.see(31, OLD_REVOKED, NEW, THIRD)
    worker.see(61, NEW, THIRD)
    for configured in ([OLD], [OLD, NEW], [NEW]):
        assert Worker(tmp_path, *configured).trusts(NEW, THIRD)


def test_withdrawing_the_successor_of_a_revoked_key_does_not_turn_validation_off(tmp_path):
    Worker(tmp_path, OLD, NEW).see(0, OLD_REVOKED, NEW)
    assert Worker(tmp_path, OLD).see(1, OLD, NEW) is Security.BOGUS


def test_a_running_worker_repairs_a_damaged_file(tmp_path):
    worker = Worker(tmp_path, OLD).learn(OLD, NEW)
    (tmp_path / PATH).write_bytes((tmp_path / PATH).read_bytes().replace(b"valid", b"revoked"))
    assert worker.trusts(OLD, NEW) and Worker(tmp_path, OLD).trusts(OLD, NEW)


def test_keys_that_could_not_be_saved_are_used_and_saved_later(tmp_path):
    (obstacle := tmp_path / f"{PATH}.new").mkdir(parents=True)
    worker = Worker(tmp_path, OLD).learn(OLD, NEW)
    assert worker.trusts(OLD, NEW) and len(worker.errors) == 1
    obstacle.rmdir()
    worker.anchors.sync()
    assert Worker(tmp_path, OLD).trusts(OLD, NEW)


def test_the_files_of_older_workers_are_merged_even_if_one_is_damaged(tmp_path):
    save_as_older_release(tmp_path, 1, (OLD, VALID, 0), (NEW, PENDING, 1))
    save_as_older_release(tmp_path, 2, (OLD, REVOKED, 50), (NEW, VALID, 31), (THIRD, PENDING, 60))
    save_as_older_release(tmp_path, 3, (OLD, VALID, 0))
    (tmp_path / f"{PATH}-0").write_bytes(b"[{")
    worker = Worker(tmp_path, OLD)
    assert worker.trusts(NEW)
    worker.see(90, NEW, THIRD)
    assert worker.trusts(NEW, THIRD)


@pytest.mark.parametrize(
    ("states", "kept"),
    [
        ([(OLD, VALID, 0), (NEW, VALID, 30)], [NEW]),
        ([(OLD, MISSING, 40), (NEW, VALID, 30)], [NEW]),
        ([(NEW, VALID, 0), (THIRD, VALID, 30)], []),
        ([(NEW, MISSING, 40), (OLD, VALID, 40)], []),
        ([(OLD, MISSING, 40), (NEW, VALID, 40)], []),
        ([(OLD, VALID, 0), (NEW, VALID, 0), (THIRD, VALID, 30)], []),
    ],
)
def test_older_state_keeps_only_keys_that_a_configured_key_can_explain(tmp_path, states, kept):
    save_as_older_release(tmp_path, 0, *states)
    assert Worker(tmp_path, OLD).trusts(OLD, *kept)
