"""The names of DHCP clients, by the servers that the manual sets up."""

import os
import sys
from collections.abc import Callable

import pytest

from tests.end_to_end.pages.dhcp import LAN, client_records, start_dhcpd, start_kea, start_updaters
from tests.end_to_end.pages.machine import NEEDS, ROOT
from tests.end_to_end.pages.reader import Reader
from tests.end_to_end.waiting import eventually

pytestmark = [pytest.mark.long, pytest.mark.needs(*NEEDS, "dhclient", "dig")]


def come_and_go(start_server: Callable[[Reader], None]) -> None:
    """Let a client come and go; its records must do the same."""
    with Reader("guides/updates.md") as reader:
        reader.follow(reader.find("$ ctl ACCOUNT add dhcp"))
        reader.do(LAN)
        start_server(reader)
        eventually(lambda: reader.attempt("client -1 wire")[0] == 0, 60, "a lease")
        found = ["A", "DHCID", "pc20.example.com."]
        eventually(lambda: client_records(reader) == found, 20, "the records to come")
        reader.do("ip -n pc address add 192.0.2.100/24 dev wire; client -r wire")
        eventually(lambda: client_records(reader) == [], 20, "the records to go")


@pytest.mark.needs("kea-dhcp-ddns", "kea-dhcp4")
def test_kea_registers_a_client_and_removes_it() -> None:
    come_and_go(start_kea)


@pytest.mark.needs("dhcpd")
def test_dhcpd_registers_a_client_and_removes_it() -> None:
    come_and_go(start_dhcpd)


@pytest.mark.soak
@pytest.mark.needs("kea-dhcp-ddns", "named")
def test_leases_that_come_and_go_leave_the_same_records_as_in_bind() -> None:
    with Reader("guides/updates.md") as reader:
        reader.follow(reader.find("$ ctl ACCOUNT add dhcp"))
        start_updaters(reader)
        seconds = os.environ.get("LEASES_SECONDS", "20")
        command = f"{sys.executable} -P -m tests.end_to_end.pages.leases {seconds}"
        reader.do(f"PYTHONPATH={ROOT} {command} 53001 192.0.2.1 53002 192.0.2.53")
