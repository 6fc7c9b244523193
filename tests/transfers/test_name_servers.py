"""How the addresses of the servers in NS records are found."""

from types import SimpleNamespace

from dns_node.config.private_zones import Privacy
from dns_node.dns.answer.visibility import ZoneVisibility
from dns_node.features.transfers.processes.notifier import NameServerAddresses
from dns_node.wire.names import parse_name
from tests.worlds import WORLD


def test_a_private_name_is_left_to_the_node_and_not_to_the_system_resolver():
    no_zones = SimpleNamespace(enclosing_zone=lambda _: None, zone=lambda _: None)
    visibility = ZoneVisibility().hiding(Privacy(frozenset({parse_name("corp.test")})))
    name, found, asked = parse_name("ns.corp.test"), [], []
    servers = NameServerAddresses(found.append, WORLD)
    servers.unresolved.add_listener(asked.append)
    for _ in range(2):
        assert servers.find(no_zones, visibility, name) == ()
    assert asked == ["ns.corp.test."]
    servers.take(name, ("192.0.2.1",))
    assert found == [name] and servers.find(no_zones, visibility, name) == ("192.0.2.1",)
