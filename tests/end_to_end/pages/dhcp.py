"""DHCP servers, set up as the manual says, and a client on the same network."""

import json

from tests.end_to_end.pages.reader import Reader

LAN = """
ip link add lan type veth peer name wire
ip link set lan up
ip address add 192.0.2.1/24 dev lan
ip netns add pc
ip link set wire netns pc
ip -n pc link set wire up
mkdir -p /run/kea /var/lib/kea /var/lib/dhcp
touch leases pc.leases
export KEA_LOCKFILE_DIR=/run/kea KEA_PIDFILE_DIR=/run/kea
echo 'send host-name "pc20";' >pc.conf
files="-cf pc.conf -lf $PWD/pc.leases -pf $PWD/pc.pid -sf /bin/true"
alias client='ip netns exec pc dhclient $files'
"""
KEA = {
    "interfaces-config": {"interfaces": ["lan"]},
    "lease-database": {"type": "memfile", "persist": False},
    "subnet4": [{"subnet": "192.0.2.0/24", "pools": [{"pool": "192.0.2.100 - 192.0.2.199"}]}],
}
DHCPD = """ping-check false;
subnet 192.0.2.0 netmask 255.255.255.0 { range 192.0.2.100 192.0.2.199; }
"""
"""The machine itself has all addresses, so a ping would find them taken."""
BIND = """
options {
    directory "/root/reader/bind"; listen-on { 192.0.2.53; }; listen-on-v6 { none; };
    pid-file none; recursion no; allow-transfer { any; }; notify no; dnssec-validation no;
};
controls { };
include "/root/reader/bind/key";
zone "example.com" {
    type primary; file "forward"; update-policy { grant dhcp zonesub A AAAA DHCID; };
};
zone "2.0.192.in-addr.arpa" {
    type primary; file "reverse"; update-policy { grant dhcp zonesub PTR DHCID; };
};
"""
ZONE = "$TTL 300\n@ SOA ns.example.net. h 1 3600 600 86400 300\n@ NS ns.example.net.\n"


def start_updaters(reader: Reader) -> None:
    """Start Kea's updater for the node, and one for a BIND at 192.0.2.53 with the same rules."""
    text = reader.find('  "DhcpDdns"').text
    reader.save(text, "/etc/kea/kea-dhcp-ddns.conf")
    text = text.replace("53001", "53002").replace("192.0.2.1", "192.0.2.53")
    reader.save(text, "/etc/kea/bind.conf")
    reader.save(BIND, "/root/reader/bind/named.conf")
    reader.save(account_key(reader), "/root/reader/bind/key")
    for name in ("forward", "reverse"):
        reader.save(ZONE, f"/root/reader/bind/{name}")
    rule = "allow transfer from 192.0.2.0/24"
    reader.do(f"""
        ctl SETTINGS transfers.rules '["{rule}"]'
        ip address add 192.0.2.53/32 dev lo
        mkdir -p /run/kea /run/other
        export KEA_LOCKFILE_DIR=none
        named -g -c bind/named.conf >named.log 2>&1 &
        KEA_PIDFILE_DIR=/run/kea kea-dhcp-ddns -c /etc/kea/kea-dhcp-ddns.conf >d2.log 2>&1 &
        KEA_PIDFILE_DIR=/run/other kea-dhcp-ddns -c /etc/kea/bind.conf >d2-bind.log 2>&1 &
    """)


def account_key(reader: Reader) -> str:
    """Return the clause with the key of the DHCP servers."""
    lines = reader.find("$ ctl ACCOUNT add dhcp").text.splitlines()
    return next(line for line in lines if line.startswith("key "))


def start_kea(reader: Reader) -> None:
    """Start Kea's two servers."""
    reader.save(reader.find('  "DhcpDdns"').text, "/etc/kea/kea-dhcp-ddns.conf")
    more = json.loads("{" + reader.find('"dhcp-ddns"').text + "}")
    reader.save(json.dumps({"Dhcp4": KEA | more}), "/etc/kea/kea-dhcp4.conf")
    reader.do("""
        kea-dhcp-ddns -c /etc/kea/kea-dhcp-ddns.conf >d2.log 2>&1 &
        kea-dhcp4 -c /etc/kea/kea-dhcp4.conf >kea.log 2>&1 &
    """)


def start_dhcpd(reader: Reader) -> None:
    """Start the server of ISC."""
    text = f"{account_key(reader)}\n{reader.find('ddns-update-style').text}\n{DHCPD}"
    reader.save(text, "/etc/dhcp/dhcpd.conf")
    reader.do("dhcpd -f -cf /etc/dhcp/dhcpd.conf -lf $PWD/leases -pf $PWD/pid lan 2>dhcpd.log &")


def client_records(reader: Reader) -> list[str]:
    """Return the types of records at the client's name, and the name of its address."""
    return reader.do("""
        for type in A DHCID; do dig pc20.example.com $type +short | sed "s/.*/$type/"; done
        for n in $(seq 100 199); do echo "-x 192.0.2.$n"; done | dig -f - +short
    """).split()
