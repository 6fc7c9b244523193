"""Listening for other nodes when `raft_loc` is the address of a NAT or a container's host."""

import errno

import pytest
from twisted.internet.error import CannotListenError
from twisted.internet.protocol import Factory
from twisted.internet.testing import MemoryReactor

from dns_node.cluster.members.link_sockets import listen
from dns_node.cluster.members.node_key import open_key
from tests.worlds import WORLD


class MachineWithoutAddresses(MemoryReactor):
    def listenTCP(self, port, factory, backlog=50, interface=""):
        if interface not in ("0.0.0.0", "::"):
            raise CannotListenError(interface, port, OSError(errno.EADDRNOTAVAIL, "not here"))
        return interface


def outcome(location, folder):
    results = []
    listen(MachineWithoutAddresses(), location, Factory(), open_key(folder, WORLD.rng)).addBoth(
        results.append
    )
    return results[0]


@pytest.mark.parametrize(("host", "wildcard"), [("192.0.2.1", "0.0.0.0"), ("[2001:db8::1]", "::")])
def test_the_image_listens_at_all_addresses(tmp_path, monkeypatch, host, wildcard):
    monkeypatch.setenv("DNS_NODE_IMAGE", "dns-node")
    assert outcome(f"{host}:4321", tmp_path) == wildcard


def test_other_installations_name_the_key_that_helps(tmp_path):
    assert "raft_listen" in outcome("192.0.2.1:4321", tmp_path).getErrorMessage()
