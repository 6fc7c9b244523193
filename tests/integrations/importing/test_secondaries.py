"""How the copying of secondary zones goes on after an import."""

import json

import pytest

from dns_node.cluster.operations.settings import SHARED_OCTETS_MAX
from dns_node.integrations.importing.model.configuration import ConfiguredZone, OtherServer
from dns_node.integrations.importing.secondaries import list_secondaries, with_others
from dns_node.transfers.catalog import read_members
from dns_node.wire.names import parse_name


def copies(count, *primaries):
    names = (parse_name(f"customer-{n}.of-{primaries[0]}.example.com.") for n in range(count))
    servers = tuple(OtherServer(host, 53, "Axfr.") for host in primaries)
    return [ConfiguredZone(name, "", primaries=servers) for name in names]


def test_a_few_zones_have_an_entry_each():
    entries, catalogs = list_secondaries(copies(2, "192.0.2.1", "2001:db8::1"))
    assert not catalogs and len(entries) == 2
    assert entries[0]["primaries"] == ["192.0.2.1:53", "[2001:db8::1]:53"]
    assert entries[0]["key"] == "axfr"


@pytest.mark.long
def test_thousands_of_zones_are_listed_in_a_zone_for_each_primary():
    few, many, more = copies(3, "192.0.2.1"), copies(5000, "192.0.2.2"), copies(60, "192.0.2.3")
    entries, catalogs = list_secondaries([*few, *many, *more])
    assert len(json.dumps(entries)) < SHARED_OCTETS_MAX / 10
    found = [set(read_members(one.origin, one.nodes.items())) for one in catalogs]
    assert found == [{zone.apex for zone in zones} for zones in (many, more)]
    assert list_secondaries(many)[0] == entries[3:4]  # the same at the next import


def test_entries_for_other_zones_stay():
    entries, _ = list_secondaries(copies(1, "192.0.2.1"))
    old = {"zone": "other.example", "primaries": ["192.0.2.9"]}
    assert with_others([old, entries[0]], entries) == [old, *entries]
