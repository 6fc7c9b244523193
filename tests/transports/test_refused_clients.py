"""A worker remembers refused clients that may be local, in bounded memory."""

from dns_node.transports.refused_clients import CLIENTS_MAX, RefusedClients

REFUSED, REFUSED_WITHOUT_RD, ANSWERED = b"id\x81\x05", b"id\x80\x05", b"id\x81\x80"


def test_only_refused_recursive_queries_from_possibly_local_addresses_are_taken_once():
    clients = RefusedClients()
    clients.note(REFUSED, "::ffff:172.31.0.1")
    clients.note(REFUSED, "172.32.0.1")
    clients.note(REFUSED_WITHOUT_RD, "10.0.0.1")
    clients.note(ANSWERED, "10.0.0.2")
    assert (clients.take(), clients.take()) == (["172.31.0.1"], [])


def test_clients_from_the_internet_leave_room_for_private_ones():
    clients = RefusedClients()
    for prefix in ("2001:db8::", "fd00::"):
        for number in range(1, 100):
            clients.note(REFUSED, f"{prefix}{number}")
    found = clients.take()
    assert len(found) == CLIENTS_MAX and "fd00::1" in found
