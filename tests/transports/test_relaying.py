"""Who may wait for the process that answers transfers and updates."""

from dns_node.dns.answer.client import Client
from dns_node.transports.relaying import FORGEABLE_MAX, PER_NETWORK_MAX, WAITING_MAX, Relaying
from dns_node.wire.transport import TCP, UDP


class Link:
    """Answers nothing until a test calls what is in *ends*."""

    def __init__(self):
        self.ends = []

    def begin(self, client, octets, take, finish, reply):
        self.ends.append(finish)
        return self


def relaying():
    return Relaying(Link())


def admitted(relaying, clients):
    """Return how many of *clients* may wait."""
    answers = [relaying.begin(each, b"", bytes, bool) for each in clients]
    return len([each for each in answers if each is not None])


def flood(transport, networks):
    return [Client(f"192.0.{n % networks}.{n % 250}", 53, transport) for n in range(1000)]


def test_a_flood_from_forged_addresses_leaves_places_for_clients_over_tcp():
    waiting = relaying()
    assert admitted(waiting, flood(UDP, 250)) == FORGEABLE_MAX
    assert admitted(waiting, flood(TCP, 250)) == WAITING_MAX - FORGEABLE_MAX


def test_a_flood_that_seems_to_come_from_one_network_does_not_lock_it_out():
    waiting = relaying()
    admitted(waiting, flood(UDP, 1))
    assert admitted(waiting, flood(TCP, 1)) == PER_NETWORK_MAX - FORGEABLE_MAX > 0


def test_one_network_leaves_places_for_others_and_gets_its_own_back():
    waiting = relaying()
    assert admitted(waiting, flood(TCP, 1)) == PER_NETWORK_MAX
    assert admitted(waiting, [Client("198.51.100.1", 53, TCP)]) == 1
    for end in waiting.link.ends:
        end(True)
    assert admitted(waiting, flood(TCP, 1)) == PER_NETWORK_MAX
