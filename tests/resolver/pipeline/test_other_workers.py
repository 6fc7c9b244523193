"""The workers of a node are one resolver."""

import pytest

from dns_node.processes.supervisor.slots import note_running
from tests.resolver.pipeline import test_views
from tests.resolver.pipeline.clients import addresses, ask, outlive, replies_of, send_many, until
from tests.resolver.pipeline.test_control_requests import run
from tests.resolver.pipeline.upstream import Upstream, stub
from tests.transports.worker_process import WorkerProcess, fill, workers_of_node

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("both_paths")]

OLD, NEW = ["192.0.2.1"], ["192.0.2.2"]
PATIENT = {"limits": {"discard_ms": 60_000}}


@pytest.fixture
def server():
    with Upstream() as made:
        yield made


def answers(workers):
    return [addresses(ask(worker, "web.example.")) for worker in workers]


def begin_everywhere(workers):
    """Send one question to each worker in turn, and return the sockets of the clients."""
    sockets = []
    for worker in workers:
        sockets += send_many(worker, ["web.example."])
        until(lambda worker=worker: worker.count()["upstream_queries"], "it waits for the server")
    return sockets


def test_workers_share_a_query_and_then_its_answer(own_zones, server):
    with workers_of_node(own_zones, 4, **stub(server, **PATIENT)) as workers:
        server.holds = True
        sockets = begin_everywhere(workers[:3])
        server.holds = False
        assert list(map(addresses, replies_of(sockets))) == [OLD] * 3
        assert answers(workers) == [OLD] * 4
        assert len(server.asked) == 1
        assert sum(run(worker, "cache", what="show")["rrsets"] for worker in workers) == 1


def test_a_query_is_sent_again_if_its_worker_is_killed(own_zones, server):
    with workers_of_node(own_zones, 3, **stub(server, **PATIENT)) as workers:
        server.holds = True
        lost, *sockets = begin_everywhere(workers)
        workers[0].child.kill()
        workers[0].child.wait()
        lost.close()
        server.holds = False
        assert list(map(addresses, replies_of(sockets))) == [OLD] * 2


def test_a_failure_is_cached_for_all(own_zones, server):
    server.rcode = 2
    with workers_of_node(own_zones, 2, **stub(server, cache={"failure_ttl_s": 300})) as workers:
        assert [ask(worker, "web.example.").rcode() for worker in workers] == [2, 2]
        assert workers[1].count()["upstream_queries"] == 0


def test_every_kind_of_flush_reaches_the_shared_entries(own_zones, server):
    flushes = (
        {"what": "all"},
        {"what": "subtree", "name": "example."},
        {"what": "name", "name": "web.example."},
        {"what": "type", "type": 1},
    )
    with workers_of_node(own_zones, 2, **stub(server)) as workers:
        answers(workers)
        for number, flush in enumerate(flushes, 2):
            server.address = f"192.0.2.{number}"
            for worker in workers:
                run(worker, "flush", **flush)
                answers(workers)  # A worker that has not flushed yet must not spread its copy.
            assert answers(workers) == [[server.address]] * 2


def test_views_stay_apart(own_zones, server):
    with (
        Upstream() as own,
        workers_of_node(own_zones, 2, **test_views.with_lab(server, own)) as workers,
    ):
        [own.address] = NEW
        for worker in workers:
            assert addresses(test_views.ask(worker, test_views.LAB)) == NEW
        assert answers(workers[::-1]) == [OLD] * 2
        assert len(own.asked) == len(server.asked) == 1


def test_a_use_in_another_worker_counts_for_prefetch(own_zones, server):
    server.ttl_s = 10
    with workers_of_node(own_zones, 2, **stub(server, cache={"prefetch_percent": 90})) as workers:
        outlive(ask(workers[0], "web.example."), but_s=8.5)
        assert answers(workers[1:]) == [OLD]
        until(lambda: len(server.asked) > 1, "it is refreshed")


@pytest.mark.parametrize("count", [1, 3])
def test_the_cache_outlives_a_restart_with_another_number_of_workers(tmp_path, server, count):
    fill(tmp_path)
    settings = stub(server, cache={"persistent": True})
    with workers_of_node(tmp_path, 2, **settings) as workers:
        answers(workers[1:])
        assert [worker.terminate() for worker in workers] == [0, 0]
    [server.address] = NEW
    with workers_of_node(tmp_path, count, **settings) as workers:
        assert answers(workers[::-1]) == [OLD] * count


def test_a_restarted_worker_has_the_cache_of_the_others_but_nothing_flushed(tmp_path, server):
    fill(tmp_path)
    settings = stub(server, cache={"persistent": True})
    with workers_of_node(tmp_path, 2, **settings) as (first, second):
        answers([first])
        run(first, "cache", what="dump")
        run(first, "flush", what="all")
        ask(second, "ftp.example.")
        [server.address] = NEW
        first.child.kill()
        first.child.wait()
        shared = {"block_fd": first.block_fd, "memory_fd": first.memory_fd}
        with WorkerProcess(tmp_path, **shared, **settings) as restarted:
            assert addresses(ask(restarted, "ftp.example.")) == OLD
            assert answers([restarted, second]) == [NEW] * 2


@pytest.mark.parametrize("is_persistent", [True, False])
def test_the_workers_of_an_upgrade_get_the_cache_while_the_old_ones_run(
    tmp_path, server, is_persistent
):
    fill(tmp_path)
    settings = stub(server, cache={"persistent": is_persistent})
    with workers_of_node(tmp_path, 2, **settings) as old:
        answers(old[1:])
        for worker in old:
            worker.send({"do": "save"})
        assert any(tmp_path.glob("resolver/cache-*")) == is_persistent
        [server.address] = NEW
        with workers_of_node(tmp_path, 2, **settings) as new:
            assert answers(new) == [OLD if is_persistent else NEW] * 2


def test_the_cache_follows_when_a_node_goes_down_to_one_worker_and_up_again(own_zones, server):
    def scale(worker, count):
        def size():
            ask(worker, "www.ours.")
            return run(worker, "cache", what="show")["rrset octets"]

        before = size()  # A worker's own entries are larger than the shared ones.
        note_running(worker.block_fd, count)
        until(lambda: size() != before, "the cache has moved")

    with workers_of_node(own_zones, 2, **stub(server)) as (first, second):
        ask(second, "ftp.example.")
        answers([second])
        second.terminate()
        [server.address] = NEW
        scale(first, 1)
        assert answers([first]) == [OLD]
        run(first, "flush", what="name", name="web.example.")
        scale(first, 2)
        assert answers([first]) == [NEW]
        assert addresses(ask(first, "ftp.example.")) == OLD
