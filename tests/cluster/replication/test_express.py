"""A follower's express entries on a real disk, with real threads."""

import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from queue import SimpleQueue

import msgspec
import pytest

from dns_node.cluster.operations.codec import MEMBERSHIP_TYPE, CodecError
from dns_node.cluster.replication.executor import SynchronousExecutor, ThreadExecutor
from dns_node.cluster.replication.express import TAKEN_MAX, ExpressReceiver, parse_receipt
from dns_node.cluster.replication.journal import Journal
from dns_node.cluster.replication.write_ahead import BLOCK_OCTETS, FILE_OCTETS
from tests.cluster.replication.manual_executor import ManualExecutor

LAP_RECORDS = FILE_OCTETS // BLOCK_OCTETS


def entry(index, term=1):
    return b"\x00%d of %d" % (index, term), index, term


class Follower:
    """Has entry 1, and follows the leader of `term`; `turn` is a turn of its reactor."""

    def __init__(self, path, executor):
        self.path, self.term, self._calls = path, 1, SimpleQueue()
        self.journal = Journal(path, executor, lambda *call: self._calls.put(call))
        self.express = ExpressReceiver(self.journal, lambda: ("leader", self.term))
        self.journal.add(*entry(1))
        if isinstance(executor, ManualExecutor):
            executor.run()
        self.await_disk()

    def turn(self):
        with self.express:
            while not self._calls.empty():
                self._call()

    def await_disk(self):
        with self.express:
            while not self.journal.is_durable:
                self._call()

    def _call(self):
        function, *arguments = self._calls.get(timeout=30)
        function(*arguments)

    def offer(self, index, term=1):
        """Return whether the follower confirms this entry."""
        frame = msgspec.msgpack.encode(entry(index, term))
        return parse_receipt(self.express.answer("leader", frame)).index == index

    def find_after_kill(self, copy):
        """Return the entries that a start finds in a *copy* of the files as they are now."""
        copy.mkdir()
        with self.journal.disk_lock:
            for file in self.path.iterdir():
                (copy / file.name).write_bytes(file.read_bytes())
        journal = Journal(copy, SynchronousExecutor(), lambda *_: None)
        try:
            return journal[:]
        finally:
            journal.close()


@pytest.fixture
def new_follower(tmp_path):
    made = []

    def make(executor):
        made.append(Follower(tmp_path / "journal", executor))
        return made[-1]

    yield make
    for follower in made:
        follower.journal.close()


def test_express_entries_are_found_again_after_a_lap_of_the_write_ahead_file(
    new_follower, tmp_path
):
    follower = new_follower(executor := ManualExecutor())
    last_index = LAP_RECORDS + 20
    for index in range(2, last_index + 1):
        assert follower.offer(index)
        if index % 90 == 0:
            follower.turn()
    expected = list(map(entry, range(1, last_index + 1)))
    assert follower.find_after_kill(tmp_path / "before") == expected
    follower.turn()
    executor.run()
    assert follower.journal[:] == follower.find_after_kill(tmp_path / "after") == expected


def test_a_new_leader_replaces_express_entries(new_follower, tmp_path):
    follower = new_follower(executor := ManualExecutor())
    assert all(map(follower.offer, (2, 3, 4, 5)))
    with follower.express:
        follower.term = 2
        follower.journal.deleteEntriesFrom(2)
        follower.journal.add(*entry(3, 2))
    assert not follower.offer(6) and not follower.offer(4, 2)  # The disk has the old end.
    executor.run()
    follower.turn()
    assert not follower.offer(5, 2) and follower.offer(4, 2)
    expected = [entry(1), entry(2), entry(3, 2), entry(4, 2)]
    assert follower.find_after_kill(tmp_path / "copy") == expected


def test_an_entry_that_waits_for_the_disk_is_not_written_after_a_new_leaders(
    new_follower, tmp_path
):
    follower = new_follower(executor := ManualExecutor())
    journal, lock = follower.journal, follower.journal.disk_lock
    assert follower.offer(2)

    @contextmanager
    def after_the_journals_thread():
        journal.disk_lock = lock
        with follower.express:
            follower.term = 2
            journal.deleteEntriesFrom(1)
            journal.add(*entry(2, 2))
        executor.run()
        with lock:
            yield

    journal.disk_lock = after_the_journals_thread()
    assert not follower.offer(3)
    assert follower.find_after_kill(tmp_path / "copy") == [entry(1), entry(2, 2)]


def test_only_so_many_entries_wait_for_a_reactor_that_hangs(new_follower):
    follower = new_follower(ManualExecutor())
    assert all(map(follower.offer, range(2, TAKEN_MAX + 2)))
    assert not follower.offer(TAKEN_MAX + 2)
    follower.turn()
    assert follower.offer(TAKEN_MAX + 2)


@pytest.mark.parametrize(
    "value",
    [None, (b"\0", 2), (b"\0", -2, 1), (7, 2, 1), (b"", 2, 1), (bytes([MEMBERSHIP_TYPE]), 2, 1)],
)
def test_a_malformed_entry_or_a_change_of_the_voters_is_an_error(new_follower, value):
    follower = new_follower(ManualExecutor())
    with pytest.raises(CodecError):
        follower.express.answer("leader", msgspec.msgpack.encode(value))
    assert follower.journal.written_index == 1 and follower.offer(2)


def test_e3_nothing_is_taken_while_the_reactor_works_on_the_log(new_follower):
    follower = new_follower(ManualExecutor())
    with ThreadPoolExecutor(1) as thread:
        with follower.express:
            assert not thread.submit(follower.offer, 2).result()
        assert thread.submit(follower.offer, 2).result()


def test_three_threads_leave_one_log_while_leaders_replace_its_end(new_follower, tmp_path):
    follower = new_follower(ThreadExecutor("journal"))
    journal, confirmed, is_over = follower.journal, SimpleQueue(), threading.Event()

    def offer_all():
        while not is_over.is_set():
            index, term = journal.written_index + 1, follower.term
            if follower.offer(index, term):
                confirmed.put((index, term))

    with ThreadPoolExecutor(1) as thread:
        offering = thread.submit(offer_all)
        try:
            for term in range(1, 30):
                while (last := confirmed.get(timeout=30))[1] != term:
                    pass
                with follower.express:
                    assert journal.term_at(last[0]) == term
                    follower.term = term + 1
                    journal.deleteEntriesFrom(len(journal) - 1)
                    journal.add(*entry(journal.last_index + 1, term + 1))
                follower.await_disk()
        finally:
            is_over.set()
        offering.result()
    follower.await_disk()
    assert follower.find_after_kill(tmp_path / "copy") == journal[:]
    assert all(each == entry(*each[1:]) for each in journal[:]) and not journal.violation
