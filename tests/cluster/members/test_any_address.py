import random

from twisted.internet.address import IPv4Address

from dns_node.cluster.members.any_address import ShufflingResolver

ADDRESSES = [IPv4Address("TCP", f"192.0.2.{number}", 4321) for number in range(1, 4)]


class Known:
    """Resolves every name to `ADDRESSES`, in this order."""

    def resolveHostName(self, receiver, *arguments):
        receiver.resolutionBegan(self)
        for address in ADDRESSES:
            receiver.addressResolved(address)
        receiver.resolutionComplete()


class Receiver:
    def __init__(self):
        self.found, self.steps = [], []

    def resolutionBegan(self, resolution):
        self.steps.append("began")

    def addressResolved(self, address):
        self.found.append(address)

    def resolutionComplete(self):
        self.steps.append("complete")


def test_each_address_of_a_name_is_the_first_at_times():
    resolver, first = ShufflingResolver(Known(), random.Random(1)), set()
    for _ in range(50):
        receiver = Receiver()
        resolver.resolveHostName(receiver, "peers.example", 4321)
        assert receiver.steps == ["began", "complete"]
        assert sorted(receiver.found, key=lambda address: address.host) == ADDRESSES
        first.add(receiver.found[0].host)
    assert len(first) == 3
