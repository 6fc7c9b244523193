"""Reserve upstreams are asked while all upstreams fail, and only then."""

import pytest

from dns_node.features.resolver.alarms import RESERVE_IN_USE, cannot_resolve, find_problems
from dns_node.resolver.question import Server
from dns_node.resolver.upstreams.server_sets import FORGOTTEN_S, IDLE_EVERY_S
from tests.resolver.test_failure_causes import UPSTREAM, ZONES, Node, Player, parse

pytestmark = pytest.mark.usefixtures("both_paths")

SECOND, RESERVE = "192.0.2.11", "192.0.2.12"


class Forwarder(Node):
    def __init__(self, mode="forwarding"):
        Player.__init__(self, parse("reserve", "# Reserve.\n"))
        self._asked, servers = 0, f"{UPSTREAM},{SECOND},{RESERVE}"
        self.do(f"set mode {mode}\nset falls_back no\nupstream {UPSTREAM} {SECOND}")
        self.do(ZONES.format(servers, servers))
        self.settings["reserve_upstreams"] = (Server(RESERVE),)

    def reserve_queries(self):
        return self.ready().name_servers.of(Server(RESERVE)).asked


@pytest.mark.parametrize("mode", ["forwarding", "parallel"])
@pytest.mark.parametrize("rule", ["silent", "unreachable", "rcode REFUSED", "rcode SERVFAIL"])
@pytest.mark.long
def test_no_question_fails_on_the_way_to_the_reserve_and_back(mode, rule):
    node = Forwarder(mode)
    node.do(f"server {UPSTREAM}: {rule}")
    assert node.resolve_new(3) == {0} and not node.reserve_queries()
    node.do(f"server {SECOND}: {rule}")
    assert node.resolve_new(3) == {0}
    node.wait(FORGOTTEN_S + 2 * IDLE_EVERY_S)
    assert set(find_problems(node.reports())) == {RESERVE_IN_USE}
    assert not cannot_resolve(node.reports())
    node.do(f"heal {UPSTREAM}")
    node.wait(IDLE_EVERY_S + 1)
    before = node.reserve_queries()
    assert node.resolve_new(3) == {0} and node.reserve_queries() == before
    assert not node.alarms()


def test_the_node_cannot_resolve_if_the_reserve_fails_too():
    node = Forwarder()
    node.do("\n".join(f"server {each}: silent" for each in (UPSTREAM, SECOND, RESERVE)))
    assert node.resolve_new(4) == {2} and cannot_resolve(node.reports())
    assert any(UPSTREAM in text for text in find_problems(node.reports()).values())
    node.do(f"heal {RESERVE}")
    node.wait(4)
    assert node.resolve_new(1) == {0} and not cannot_resolve(node.reports())
