"""A door's ports: inherited, opened here, or tried again."""

import socket

from twisted.internet import reactor
from twisted.internet.defer import ensureDeferred
from twisted.internet.protocol import Factory
from twisted.internet.task import Clock
from twisted.trial.unittest import TestCase

from dns_node.interfaces.listening import RETRY_S, Ports
from tests.end_to_end.ports import free_ports


class Later(Clock):
    """Listens with the real reactor; its time is the test's."""

    listenTCP = staticmethod(reactor.listenTCP)
    adoptStreamPort = staticmethod(reactor.adoptStreamPort)


class PortsTest(TestCase):
    """`Ports`."""

    async def test_a_port_that_somebody_holds_is_tried_again(self) -> None:
        clock = Later()
        with socket.create_server(("127.0.0.1", *free_ports(1))) as squatter:
            place = squatter.getsockname()
            ports = Ports(clock, "kv", [("127.0.0.1", 0), place])
            assert len(ports.start(Factory())) == 1
            assert str(place[1]) in ports.problem
            clock.advance(RETRY_S)
            assert ports.problem
        clock.advance(RETRY_S)
        assert not ports.problem and not clock.getDelayedCalls()
        socket.create_connection(place, 5.0).close()
        await ports.stop()

    async def test_an_inherited_socket_is_used_and_stays_open(self) -> None:
        with socket.socket() as inherited:
            inherited.bind(("127.0.0.1", 0))
            inherited.listen(1)
            inherited.setblocking(False)
            host, port = inherited.getsockname()
            given = {"address": host, "port": port, "fd": inherited.fileno()}
            listeners = [{"door": "http", **given, "fd": -1}, {"door": "kv", **given}]
            ports = Ports(Later(), "kv", [(host, port)], listeners)
            assert ports.start(Factory()) == [port] and not ports.problem
            await ports.stop()
            socket.create_connection((host, port), 5.0).close()

    def test_a_door_that_is_not_open_can_be_stopped(self) -> None:
        clock = Later()
        with socket.socket() as squatter:
            squatter.bind(("127.0.0.1", 0))
            squatter.listen(1)
            ports = Ports(clock, "kv", [squatter.getsockname()])
            ports.start(Factory())
            self.successResultOf(ensureDeferred(ports.stop()))
        assert not clock.getDelayedCalls()
