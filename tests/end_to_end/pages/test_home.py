"""From the configuration of the Debian package to a blocked ad on a DHCP client."""

import re

import pytest

from tests.end_to_end.pages.machine import NEEDS
from tests.end_to_end.pages.reader import Reader

pytestmark = [pytest.mark.long, pytest.mark.needs(*NEEDS, "dhclient", "dig", "dnsmasq", "ipv6")]

PACKAGE = """
systemctl stop dns-node
rm -r /var/lib/dns-node/node-0
cp $CHECKOUT/deploy/debian/dns-config.json $DNS_NODE_CONFIG
ip netns add pc
ip link add eth0 type veth peer name wire netns pc
ip address add 192.168.1.2/24 dev eth0
ip link set eth0 up
ip -n pc link set wire up
systemctl start dns-node
"""
ON_LEASE = """#!/bin/sh
[ $reason = BOUND ] || exit 0
ip address add $new_ip_address/$new_subnet_mask dev wire
echo $new_ip_address $new_routers $new_domain_name_servers >/root/reader/lease
"""
DHCP = """
mkdir -p /var/lib/misc
dnsmasq --conf-file=/etc/dnsmasq.d/dhcp.conf --no-ping
echo 'send host-name "laptop";' >pc.conf
chmod +x on-lease
touch pc.leases
ip netns exec pc dhclient -1 -cf pc.conf -lf $PWD/pc.leases -pf $PWD/pc.pid -sf $PWD/on-lease wire
"""


def test_a_client_of_dnsmasq_has_a_name_and_gets_no_ads() -> None:
    with Reader("guides/dhcp.md") as reader:
        reader.do(PACKAGE)
        for line in "ctl SETUP ads query-log force; ctl SETUP", "ctl SETUP page":
            reader.do("\n".join(re.findall(r"^  (.*sudo .*)", reader.do(line), re.MULTILINE)))
        assert "https://192.168.1.2:" in reader.do("ctl LOGIN")
        reader.do("echo ads.example.net >/etc/ads; ctl SETUP ads list=file:///etc/ads")

        reader.save(reader.find("dhcp-range").text, "/etc/dnsmasq.d/dhcp.conf")
        reader.save(ON_LEASE, "/root/reader/on-lease")
        reader.do(DHCP)
        reader.follow(reader.find("ctl ROUTE add lan"))
        address, router, server = reader.do("cat lease").split()
        assert router == "192.168.1.1"
        dig = f"ip netns exec pc dig @{server}"
        reader.do(f"soon sh -c '{dig} +short laptop.lan | grep -x {address}'")
        reader.do(f"soon sh -c '{dig} +short laptop | grep -x {address}'")
        reader.do(f"soon sh -c '{dig} nobody | grep NXDOMAIN'")
        reader.do(f"soon sh -c '{dig} +short -x {address} | grep -x laptop.lan.'")
        reader.do(f"soon sh -c '{dig} ads.example.net | grep NXDOMAIN'")
