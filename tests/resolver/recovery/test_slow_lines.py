"""A slow line is no outage, and sends no client past its upstream."""

import pytest

from dns_node.features.resolver.alarms import cannot_resolve
from dns_node.resolver.question import Server
from tests.resolver.recovery.network import ROOT, addresses, forwarding, recursive

pytestmark = pytest.mark.usefixtures("both_paths")

UPSTREAM = "192.0.2.1"
BYPASSES = {
    "reserve": {"reserve_upstreams": (Server(ROOT),)},
    "fallback": {"falls_back": True, "hints": ((b"\1a\0", ROOT),)},
}


def with_bypass(bypass, **options):
    network = forwarding([UPSTREAM], [ROOT], **BYPASSES[bypass], **options)
    network.stream(4)
    return network


def bypassing_names(network):
    return {str(each.name) for each in network.take_queries(ROOT)} - {"."}


@pytest.mark.parametrize("line_s", [0.65, 1.3, 2.5])
def test_timeouts_follow_the_line_up_and_down(line_s):
    network = recursive(servers := addresses(13), addresses(3, "198.41.0"))
    network.stream(15)
    network.servers.line_s = line_s
    for _ in range(5):
        network.begin(1)
        assert not network.resolver.outage.is_on(network.now_s)
    network.wait(6)
    network.take_queries()
    assert network.stream(20) == "+" * 20
    assert len(network.take_queries(*servers)) < 2 * 20, "one each, and some probes"
    network.servers.line_s = 0.0
    network.stream(1)
    network.do("zone new. at 192.0.3.1,192.0.3.2,192.0.3.3\n  * A 192.0.2.80")
    network.do("server 192.0.3.* first 2: silent")
    network.do("client> a.new. A\nclient< NOERROR within=0.5\n  ...")


@pytest.mark.parametrize("make", [recursive, forwarding])
@pytest.mark.parametrize("line_s", [0.65, 1.3, 2.0])
def test_a_node_starts_on_a_slow_line(line_s, make):
    network = make(addresses(4))
    network.servers.line_s = line_s
    assert network.stream(12, every_s=2).endswith("+" * 5)
    assert all(
        each.cost.seconds <= 6 for each in network.exchanges if each.outcome and each.outcome.rcode
    )


@pytest.mark.parametrize("bypass", BYPASSES)
@pytest.mark.parametrize("line_s", [0.65, 1.3, 2.0])
def test_a_slow_line_sends_nobody_past_the_upstream(bypass, line_s):
    network = with_bypass(bypass, workers=2)
    network.do(f"server {UPSTREAM} for *.slow.example.: slow 1 zone")
    network.servers.line_s = line_s
    assert network.stream(8, "host{}.slow.example.").endswith("++++")
    assert network.stream(8) == "+" * 8
    assert not bypassing_names(network)


@pytest.mark.parametrize("bypass", BYPASSES)
@pytest.mark.parametrize(("line_s", "failures_max"), [(0.0, 0), (0.65, 0), (1.3, 3)])
def test_a_dead_upstream_is_bypassed_on_any_line_until_it_is_back(bypass, line_s, failures_max):
    network = with_bypass(bypass)
    network.servers.line_s = line_s
    network.stream(10)
    network.do(f"server {UPSTREAM}: silent")
    assert "-" not in network.stream(20, every_s=4)[failures_max:]
    network.do(f"heal {UPSTREAM}")
    network.stream(12)
    network.take_queries()
    assert network.stream(3) == "+++" and not bypassing_names(network)


@pytest.mark.parametrize("bypass", BYPASSES)
@pytest.mark.parametrize("line_s", [0.65, 1.3])
def test_the_handshakes_of_an_encrypted_upstream_get_their_time(bypass, line_s):
    network = with_bypass(bypass, upstreams=(Server(UPSTREAM, 853),))
    network.servers.line_s, network.servers.stream_round_trips = line_s, 4
    network.begin(1, every_s=2 * line_s)
    network.servers.stream_round_trips = 1
    network.wait(10)
    assert network.stream(2) == "++" and not bypassing_names(network)


def test_an_idle_node_can_resolve_if_only_the_reserve_returns_after_an_outage():
    network = with_bypass("reserve")

    def is_failing():
        return cannot_resolve([each.report(network.now_s) for each in network.resolver.server_sets])

    network.do(f"server {UPSTREAM}: silent")
    network.servers.line_s = None
    assert network.stream(12) == "-" * 12 and is_failing()
    network.servers.line_s = 0.0
    network.wait(10)
    assert not is_failing() and network.stream(1) == "+"


@pytest.mark.parametrize("questions", [3, 5, 8, 20, 43, 47])
def test_the_reserve_gets_no_questions_after_an_outage_of_the_line(questions):
    network = with_bypass("reserve")
    network.servers.line_s = None
    network.begin(questions, every_s=0.5)
    network.servers.line_s = 0.0
    assert network.stream(20, every_s=0.5).endswith("+" * 6)
    assert not bypassing_names(network)
