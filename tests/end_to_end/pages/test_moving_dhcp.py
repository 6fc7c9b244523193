"""From a Pi-hole that served DHCP to dnsmasq and two nodes, in separate network namespaces."""

import json
import re
from pathlib import Path

import pytest

from tests.end_to_end.pages.machine import NEEDS
from tests.end_to_end.pages.reader import Reader
from tests.integrations.importing.resolver_files import dhcp_teleporter

pytestmark = [pytest.mark.long, pytest.mark.needs(*NEEDS, "dhclient", "dig", "dnsmasq")]

NODES = "192.168.1.2", "192.168.1.3"
CONFIGURATION = {
    "data_dir": "/var/lib/dns-node/node-{id}",
    "nodes": {
        str(number): {"raft_loc": f"{host}:4321", "query_loc": f"{host}:53"}
        for number, host in enumerate(NODES)
    },
    "recursion": {"root_hints": "/etc/root.hints"},
}
HOME = """
ip link add eth0 type bridge
ip address add 192.168.1.2/24 dev eth0
ip link set eth0 up
for name in second nas laptop; do
    ip netns add $name
    ip link add to-$name type veth peer name wire netns $name
    ip link set to-$name master eth0 up
    ip -n $name link set lo up
    ip -n $name link set wire up
done
ip -n nas link set wire address 00:00:5e:00:53:02
ip -n second address add 192.168.1.3/24 dev wire
ip netns exec second dns-node -s -n 1 --workers 1 </dev/null >second.log 2>&1 &
systemctl start dns-node
mkdir -p /var/lib/misc /etc/dnsmasq.d
rm -f /var/lib/misc/dnsmasq.leases /etc/dnsmasq.d/dhcp.conf
"""
ON_LEASE = """#!/bin/sh
[ $reason = BOUND ] || exit 0
ip address add $new_ip_address/$new_subnet_mask dev wire
echo $new_ip_address $new_routers $new_domain_name $new_domain_name_servers >/root/reader/lease
"""
NAS = "00:00:5e:00:53:01,00:00:5e:00:53:02,192.168.1.10,nas,infinite"
LEASES = "4000000000 00:00:5e:00:53:09 192.168.1.150 phone *\n"


def take_lease(reader: Reader, client: str, name: str) -> list[str]:
    """Return the address, router, domain and DNS servers that *client* gets if it sends *name*."""
    files = f"-cf {client}.conf -lf $PWD/{client}.leases -pf $PWD/{client}.pid -sf $PWD/on-lease"
    return reader.do(f"""
        echo 'send host-name "{name}"; initial-delay 0;' >{client}.conf
        chmod +x on-lease
        touch {client}.leases
        ip netns exec {client} dhclient -1 {files} wire 2>dhclient.log
        cat lease
    """).split()


def check_names(reader: Reader, node: str, name: str, address: str) -> None:
    dig = f"ip netns exec laptop dig @{node} +short"
    for question, answer in (f"{name}.lan", address), (name, address):
        reader.do(f"soon sh -c '{dig} {question} | grep -x {answer}'")
    assert reader.do(f"{dig} -x {address}").split() == [f"{name}.lan."]


def test_dnsmasq_takes_over_and_both_nodes_resolve_its_clients(tmp_path: Path) -> None:
    first, second = tmp_path / "first.zip", tmp_path / "second.zip"
    first.write_bytes(dhcp_teleporter(NAS, leases=LEASES, dhcp_ipv6=True))
    second.write_bytes(dhcp_teleporter(clients={"192.168.1.10": "Storage"}, dhcp_active=False))
    with Reader("guides/dhcp.md") as reader:
        reader.do("systemctl stop dns-node; rm -r /var/lib/dns-node/node-0")
        reader.save(json.dumps(CONFIGURATION), "$DNS_NODE_CONFIG")
        reader.save(ON_LEASE, "/root/reader/on-lease")
        reader.do(HOME)
        reader.do("\n".join(re.findall(r"cp -i .*", reader.do(f"dns-node import {first}"))))
        # Debian's service adds --local-service.
        reader.do("dnsmasq --conf-file=/etc/dnsmasq.d/dhcp.conf --local-service --no-ping")

        # The second Pi-hole undoes nothing.
        assert "dnsmasq" not in reader.do(f"dns-node import {second}")
        assert "00:00:5e:00:53:02" in reader.do("ctl SETTINGS devices")

        assert take_lease(reader, "nas", "other") == ["192.168.1.10", "192.168.1.1", "lan", *NODES]
        address, *_ = take_lease(reader, "laptop", "laptop")
        for node in NODES:
            check_names(reader, node, "nas", "192.168.1.10")
            check_names(reader, node, "laptop", address)
            check_names(reader, node, "phone", "192.168.1.150")
            assert "NXDOMAIN" in reader.do(f"ip netns exec laptop dig @{node} nobody.lan")
        assert "NXDOMAIN" in reader.do(f"dig @{NODES[0]} -p 5335 www.example.com")

        reader.do("ip link set to-second nomaster; ip link set to-laptop down")
        dig = f"ip netns exec second dig @{NODES[1]} +short nas.lan"
        assert reader.do(dig).split() == ["192.168.1.10"]
