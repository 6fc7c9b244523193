"""Learnt trust anchors reach other members and backups through the store."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from dns_node.cluster.replication.leader_calls import NotServedError
from dns_node.features.resolver.learnt_keys import LearntKeys
from dns_node.resolver.from_config import read
from dns_node.resolver.question import Security
from dns_node.resolver.validator.anchors import DAY_S
from dns_node.store.rewind import rewind
from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.resolver.pipeline.test_worker_anchors import (
    OLD_REVOKED,
    REVOKED,
    VALID,
    Worker,
    save_as_older_release,
)
from tests.resolver.signing import NOW_S
from tests.resolver.validator.test_anchors import NEW, OLD, THIRD
from tests.service.background import run_tasks


class Cluster(FakeNode):
    """Members with a data directory each and one store. *day* is the cluster time."""

    def __init__(self, folder):
        super().__init__(folder)
        self.folder, self.day = folder, 0
        self.replica.progress.now_ms = lambda: int(NOW_S + self.day * DAY_S) * 1000

    def start(self, name, *configured):
        """Let the member *name* exchange keys with the store, and return a worker of it."""
        file, folder = self.folder / "anchors", self.folder / name
        file.write_text("".join(f"example. DNSKEY {each.dnskey}\n" for each in configured))
        settings = replace(self.settings, recursion=read({"trust_anchors": str(file)}))
        launch = SimpleNamespace(node=replace(self.launch.node, data_dir=str(folder)))
        clock = SimpleNamespace(time=lambda: self.store.now_ms() / 1000)
        api = SimpleNamespace(store=self.store, settings=settings, launch=launch, clock=clock)
        run_tasks(self, LearntKeys(api))
        assert not self.alarms.texts()
        return Worker(folder, *configured)

    def see(self, day, *keys, configured=(OLD,)):
        self.day = day
        self.start("first", *configured).see(day, *keys)
        self.start("first", *configured)

    def roll(self):
        self.see(0, OLD, NEW)
        self.see(30, OLD, NEW)
        self.see(40, OLD_REVOKED, NEW)

    def revision(self):
        return self.store.shared_snapshot().revision()


@pytest.fixture
def cluster(tmp_path):
    made = Cluster(tmp_path)
    yield made
    made.close()


def test_new_and_absent_members_get_the_keys_that_descend_from_their_anchors(cluster):
    cluster.start("absent", OLD).see(0, OLD, NEW)
    cluster.roll()
    assert cluster.start("absent", OLD).trusts(NEW)
    assert cluster.start("new", OLD).trusts(NEW)
    assert cluster.start("other", THIRD).trusts(THIRD)


def test_a_new_member_continues_the_hold_down_time(cluster):
    cluster.see(0, OLD, NEW)
    worker = cluster.start("new", OLD)
    assert worker.trusts(OLD)
    worker.see(30, OLD, NEW)
    assert worker.trusts(OLD, NEW)


def test_configured_keys_alone_cause_no_change(cluster):
    before = cluster.revision()
    cluster.see(0, OLD)
    assert cluster.revision() == before


def test_the_file_of_one_member_makes_no_other_trust_a_key(cluster):
    cluster.see(0, THIRD, NEW, configured=(OLD, THIRD))
    cluster.see(30, OLD, THIRD, NEW, configured=(OLD, THIRD))
    assert cluster.start("new", OLD).trusts(OLD)
    cluster.see(40, OLD_REVOKED, THIRD, configured=(OLD, THIRD))
    assert cluster.start("new", OLD).see(41, OLD, THIRD, NEW) is Security.BOGUS


@pytest.mark.parametrize("day", [0, 30], ids=["clock ran ahead", "clock was behind"])
def test_a_wrong_clock_does_not_shorten_the_hold_down_time_of_others(cluster, day):
    cluster.day = day
    assert cluster.start("first", OLD).learn(OLD, NEW).trusts(OLD, NEW)
    cluster.see(day, OLD, NEW)
    assert cluster.start("new", OLD).trusts(OLD)
    cluster.see(day + 1, OLD)
    cluster.see(day + 31, OLD)
    assert cluster.start("new", OLD).trusts(OLD)


def test_the_store_does_not_bring_back_a_key_that_was_removed_from_the_file(cluster):
    cluster.see(0, OLD, NEW)
    cluster.see(30, OLD, NEW)
    cluster.start("first", OLD, NEW)
    assert cluster.start("first", OLD).trusts(OLD)


def test_keys_of_an_older_release_are_shared_as_soon_as_there_is_a_quorum(cluster):
    (cluster.folder / "first").mkdir()
    save_as_older_release(cluster.folder / "first", 3, (OLD, REVOKED, -5), (NEW, VALID, -9))
    cluster.replica.access.outage = NotServedError("no leader")
    assert cluster.start("first", OLD).trusts(NEW)
    cluster.replica.access.outage = None
    cluster.start("first", OLD)
    assert cluster.start("new", OLD).trusts(NEW)


def test_neither_undo_nor_an_earlier_state_brings_back_a_revoked_key(cluster):
    before = cluster.revision()
    cluster.roll()
    assert ask(session_at(cluster), f"UNDO {cluster.revision()}").exit_status != 0
    with cluster.machine.writer.begin() as transaction:
        rewind(transaction, before)
    assert cluster.start("new", OLD).trusts(NEW)
