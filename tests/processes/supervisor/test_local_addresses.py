"""A machine tells its own addresses from its neighbours', even if it may bind to any address."""

import subprocess
import sys

import pytest

NETWORK = """
ip link set lo up
ip link add near type veth peer name far
ip link set near up
ip link set far up
ip address add 192.0.2.1/24 dev near
ip address add 192.0.2.2/24 dev near
ip address add 2001:db8::1/64 dev near nodad
echo 1 > /proc/sys/net/ipv4/ip_nonlocal_bind
echo 1 > /proc/sys/net/ipv6/ip_nonlocal_bind
exec "$@"
"""
PROGRAM = """
import sys
from dns_node.system.local_addresses import is_local_address
print(*filter(is_local_address, sys.argv[1:]))
"""


@pytest.mark.needs("root", "netns", "ipv6")
def test_ip_nonlocal_bind_does_not_make_other_addresses_local():
    own = ["127.0.0.5", "192.0.2.1", "192.0.2.2", "::1", "2001:db8::1", "::ffff:192.0.2.2"]
    others = ["192.0.2.9", "198.51.100.1", "2001:db8::9"]
    command = ["unshare", "--net", "sh", "-ec", NETWORK, "-", sys.executable, "-c", PROGRAM]
    assert subprocess.check_output([*command, *own, *others], text=True).split() == own
