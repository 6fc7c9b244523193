"""The zone that the name of a file suggests."""

import pytest

from dns_node.dns.zone.zone_clues import zones_by_file_name


@pytest.mark.parametrize(
    ("name", "zones"),
    [
        ("example.com", ["example.com."]),
        ("Example.COM.zone", ["example.com."]),
        ("example.com.dns", ["example.com."]),
        ("example.lan.hosts", ["example.lan."]),
        ("example.com.zone.signed", ["example.com."]),
        ("db.example.com", ["example.com."]),
        ("db.example.com.", ["example.com."]),
        ("lan.db", ["lan."]),
        ("db.10.23.45", ["45.23.10.in-addr.arpa."]),
        ("db.127", ["127.in-addr.arpa."]),
        ("db.192", []),
        ("45.23.10.in-addr.arpa.zone", ["45.23.10.in-addr.arpa."]),
        # More than one reading:
        ("10.23.45.zone", ["45.23.10.in-addr.arpa.", "10.23.45.in-addr.arpa."]),
        ("shop.zone", ["shop.", "shop.zone."]),
        ("db.example.com.zone", ["example.com.", "db.example.com."]),
        ("forward.example.com", ["example.com.", "forward.example.com."]),
        ("example.com.internal.db", ["example.com.", "example.com.internal."]),
        ("example.com.new", ["example.com.", "example.com.new."]),
        # No reading:
        ("example.com.bak", []),
        ("example.lan", []),
        ("records.txt", []),
        ("db.local", []),
        ("db.192.0.2.1", []),
        ("zone", []),
        ("a..b.zone", []),
    ],
)
def test_usual_names_tell_the_zone(name, zones):
    assert list(zones_by_file_name(f"/zones.d/{name}", has_ptr=True)) == zones


@pytest.mark.parametrize(("name", "count"), [("17", 0), ("10.23.45.zone", 0), ("db.127", 1)])
def test_a_bare_number_is_a_reverse_zone_only_with_ptr_records(name, count):
    assert len(zones_by_file_name(name, has_ptr=False)) == count
