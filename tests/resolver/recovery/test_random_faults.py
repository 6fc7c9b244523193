"""After any sequence of faults, names resolve again within 15 seconds."""

import random

import pytest

from dns_node.resolver.question import Server
from tests.resolver.recovery import test_downgrades, test_partial_faults
from tests.resolver.recovery.network import ROOT, addresses, forwarding, recursive

pytestmark = pytest.mark.usefixtures("both_paths")

FAULTS = [
    *test_partial_faults.FAULTS.values(),
    *test_downgrades.FAULTS,
    *test_downgrades.FIRST_FAULTS,
    "server {0}: unreachable",
    "server {0}: slow 2 zone",
    "heal {0}",
]
SEEDS = [*range(12), *(pytest.param(seed, marks=pytest.mark.soak) for seed in range(12, 300))]


def random_network(rng):
    """Return a network, and the addresses of all its servers."""
    servers = addresses(rng.choice((1, 2, 6)), rng.choice(("192.0.2", "10.0.0")))
    reserve, workers = rng.choice(("192.0.3.1", "10.0.1.1")), rng.choice((1, 3))
    if rng.random() < 0.3:
        return recursive(servers, workers=workers), [*servers, ROOT]
    network = forwarding(
        servers,
        [ROOT, reserve],
        rng.choice(("forwarding", "parallel")),
        workers=workers,
        reserve_upstreams=rng.choice(((), (Server(reserve),))),
        falls_back=rng.random() < 0.4,
        hints=((b"\1a\0", ROOT),),
    )
    return network, [*servers, ROOT, reserve]


@pytest.mark.parametrize("seed", SEEDS)
def test_faults_end(seed):
    rng = random.Random(seed)
    network, servers = random_network(rng)
    for _ in range(4):
        fault, share = rng.choice(FAULTS), rng.choice((0.5, 0.8, 1.0))
        network.do("\n".join(fault.format(each) for each in servers if rng.random() < share))
        network.servers.line_s = rng.choice((0.0, 0.0, 0.7, 2.0, None))
        network.begin(rng.randrange(1, 8), every_s=rng.choice((0.25, 1, 6)))
    network.do("\n".join(f"heal {each}" for each in servers))
    network.servers.line_s = 0.0
    network.begin(7, "same.example.", every_s=2)
    network.wait(1)
    assert network.stream(3, "same.example.") + network.stream(3) == "++++++"
    assert not any(each.is_replaced for one in network.workers for each in one.server_sets)
    network.settle(30)
    assert not any(each.in_flight for one in network.workers for each in one.name_servers)
