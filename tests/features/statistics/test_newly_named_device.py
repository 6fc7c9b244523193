"""Queries from before a device was named by its MAC address count as its own."""

from dataclasses import replace
from itertools import count

from dns_node.config.devices_section import Devices
from dns_node.features.devices.seen_addresses import SeenAddresses
from dns_node.features.statistics.history import Report, Top
from dns_node.features.statistics.summary import summarize
from dns_node.system.lan import Neighbour
from tests.dns.answer.test_devices import read
from tests.features.statistics.test_query_log import ROW

ADDRESS, MAC, OTHER_MAC = ROW["client"], "00:00:5e:00:53:01", "00:00:5e:00:53:02"
DEVICES = read(
    "devices", [{"name": "Tablet", "macs": [MAC]}, {"name": "TV", "addresses": ["10.0.0.2"]}]
)


def test_an_address_stays_with_a_device_until_another_host_has_it():
    table = [Neighbour(ADDRESS, 1, MAC, False), Neighbour("10.0.0.2", 1, MAC, False)]
    seen = SeenAddresses(count(step=60).__next__, table.copy)
    assert seen.macs_of(Devices(DEVICES)) == {ADDRESS: MAC}
    table.clear()
    assert seen.macs_of(Devices(DEVICES)) == {ADDRESS: MAC}
    table.append(Neighbour(ADDRESS, 1, OTHER_MAC, False))
    assert seen.macs_of(Devices(DEVICES)) == {}


def test_the_top_clients_have_the_device_once():
    report = Report(steps={}, top=Top(clients={ADDRESS: 5, MAC: 2}), since_s=None, has_names=True)
    [entry] = summarize("1h", 7200, {"0": report}, DEVICES, {ADDRESS: MAC}).top.clients
    assert (entry.key, entry.queries) == (MAC, 7)


def test_its_queries_include_those_without_a_mac_address(node, client):
    node.launch = replace(node.launch, settings=replace(node.settings, devices=DEVICES))
    node.features.get(SeenAddresses).macs_of = lambda devices: {ADDRESS: MAC}
    node.workers.replies = {0: {"queries": [ROW, ROW | {"mac": MAC}, ROW | {"mac": OTHER_MAC}]}}
    found = client.ask("GET", "/v1/queries?client=Tablet")[1]["queries"]
    assert set(node.workers.asked[0]["identifiers"]) == {ADDRESS, MAC}
    assert [(each["device"], each["mac"]) for each in found] == [("Tablet", None), ("Tablet", MAC)]
