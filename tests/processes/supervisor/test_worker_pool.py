"""No query goes to a socket without a worker."""

import io
import socket

import pytest

from dns_node.processes.supervisor.log import SupervisorLog
from dns_node.processes.supervisor.worker_pool import WorkerPool
from dns_node.system.sockets import bind_worker, resolve_ports
from tests.worlds import WORLD


@pytest.mark.parametrize("can_steer", [True, False])
def test_after_scaling_down_the_last_worker_gets_all_datagrams(can_steer):
    addresses = resolve_ports((("127.0.0.1", 0),))
    sockets = [bind_worker(addresses) for _ in range(4)]
    pool = WorkerPool(sockets, 2, SupervisorLog(io.StringIO(), "text"), lambda: can_steer)
    try:
        pool.use(1)
        for _ in range(30):
            with socket.socket(type=socket.SOCK_DGRAM) as client:
                client.sendto(b"?", addresses[0])
            assert WORLD.await_input([sockets[0].udp[0].socket.fileno()], 5.0)
            sockets[0].udp[0].socket.recv(1)
        pool.use(3)
        assert pool.running == (3 if can_steer else 1)
    finally:
        for slot in pool:
            slot.close()
