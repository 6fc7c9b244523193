"""The bridge of a host, with its published ports."""

import subprocess
from collections.abc import Iterable

GATEWAY = "172.17.0.1"
ADDRESSES = [f"172.17.0.{number}" for number in range(2, 255)]
SETUP = f"""
ip link add docker0 address 02:42:00:00:00:01 up type bridge
ip address add {GATEWAY}/16 dev docker0
sysctl -q net.ipv4.ip_forward=1 net.ipv4.conf.docker0.route_localnet=1
"""
"""Shell commands that give a host its bridge."""

# As behind Docker's proxy, clients on the host and on the bridge appear to be the gateway.
_RULES = """
table ip docker
delete table ip docker
table ip docker {
    chain published { %s }
    chain incoming { type nat hook prerouting priority -100; fib daddr type local jump published; }
    chain own { type nat hook output priority -100; fib daddr type local jump published; }
    chain outgoing {
        type nat hook postrouting priority 100
        oifname docker0 ip saddr { 127.0.0.0/8, 172.17.0.0/16 } ct status dnat masquerade
        oifname eth0 ip saddr 172.17.0.0/16 masquerade
    }
}
"""


def connection_script(container_id: str, address: str, host_pid: int) -> str:
    """Return shell commands that connect their new network namespace to the host's bridge."""
    port = f"v{container_id}"
    octet = int(address.rpartition(".")[2])
    on_host = f"nsenter --target {host_pid} --net"
    return f"""
        {on_host} ip link delete {port} 2>/dev/null || :
        ip link add eth0 address 02:42:ac:11:00:{octet:02x} type veth peer {port} netns {host_pid}
        {on_host} ip link set {port} up master docker0
        {on_host} bridge link set dev {port} hairpin on
        ip link set lo up
        ip link set eth0 up
        ip address add {address}/16 dev eth0
        ip route add default via {GATEWAY}
        sysctl -q net.ipv4.ip_unprivileged_port_start=0
    """


def publish(ports: Iterable[tuple[str, str]]) -> None:
    """Forward exactly *ports*: pairs of a container's address and a value of the option -p."""
    rules = "".join(_forwarding_rule(address, option) for address, option in ports)
    subprocess.run(["nft", "-f", "-"], input=_RULES % rules, text=True, check=True)


def _forwarding_rule(address: str, option: str) -> str:
    ports, _, protocol = option.partition("/")
    *host, outer, inner = ports.split(":")
    condition = "" if host in ([], ["0.0.0.0"]) else f"ip daddr {host[0]}"
    return f"{condition} {protocol or 'tcp'} dport {outer} dnat to {address}:{inner};"
