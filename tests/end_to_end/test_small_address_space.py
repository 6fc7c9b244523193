"""A node under a limit of address space starts, and keeps answering while its store grows."""

import socket
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.end_to_end.conftest import ClusterOf
from tests.end_to_end.ports import free_ports

LIMIT_OCTETS = 2 << 30
FIRST_MAP_OCTETS = 64 << 20
"""The size with which maps begin under that limit."""
VALUE = "v" * 60_000


@pytest.mark.long
def test_a_node_takes_changes_and_answers_while_it_outgrows_its_map(cluster_of: ClusterOf) -> None:
    (port,) = free_ports(1)
    cluster = cluster_of(
        nodes=1,
        settings={"kv": {"size_max_mib": 256}},
        node_settings={0: {"kv_loc": f"127.0.0.1:{port}"}},
    )
    cluster.wrapper = ["prlimit", f"--as={LIMIT_OCTETS}"]
    cluster.variables[0] = {"MALLOC_ARENA_MAX": "2"}  # Each arena reserves 64 MiB.
    cluster.start_all()

    def request(line: str) -> str:
        with socket.create_connection(("127.0.0.1", port), 30) as connection:
            connection.sendall(f"{line}\n".encode())
            return connection.makefile().read()

    def write_and_ask(number: int) -> None:
        assert request(f"kv set k{number} {VALUE}") == "SUCCESS"
        assert cluster.values(0, "example.com") == ["1.2.3.4"]

    with ThreadPoolExecutor(8) as clients:
        list(clients.map(write_and_ask, range(1200)))
    assert (cluster.data_dir(0) / "store/1/data.mdb").stat().st_size > FIRST_MAP_OCTETS
    cluster.done(0, "ADD:", "new.example.com", "A", "192.0.2.7")
    cluster.wait_answer(0, "new.example.com", "A", ["192.0.2.7"])
    assert request("kv get k0") == request("kv get k1199") == VALUE
