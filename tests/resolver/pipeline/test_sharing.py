"""When a worker asks the shared cache, and when it leaves its questions to the native core."""

import random
import socket
from contextlib import closing

import msgspec
import pytest
from twisted.internet.task import Clock

from dns_node.config.shared_cache_section import SharedCacheSection
from dns_node.diagnostics.metrics import INDEX, Counters
from dns_node.native_module import find_module
from dns_node.resolver.cache.shared_cache_messages import SOCKET, Availability, compose_message
from dns_node.resolver.iterator.resolver import Resolver
from dns_node.resolver.pipeline.sharing import Sharing, counting_link
from dns_node.resolver.settings import ResolverSettings
from tests.integrations.shared_cache.cache_process import section_of

QUESTIONS = INDEX["recursion_questions"]


class Worker:
    """The share of one worker whose cache process says that Redis answers."""

    def __init__(self, directory, native):
        self.now_s, self.counters = 1000.0, Counters()
        self.resolver = Resolver(ResolverSettings(), random.getrandbits, native=native)
        self._listening = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self._listening.bind(str(directory / SOCKET))
        self._listening.listen()
        reactor = Clock()
        reactor.addReader = reactor.removeReader = lambda _: None
        self.sharing = Sharing(counting_link(reactor, directory, self.counters), self.counters)
        self.use("127.0.0.1:6379")
        self.second(0)
        self._process, _ = self._listening.accept()
        self._process.send(compose_message(Availability(True)))
        self.sharing.link.doRead()

    def use(self, *servers):
        """Have it share a cache in one of the Redis *servers*, or none."""
        section = msgspec.convert(section_of(servers=list(servers)), SharedCacheSection)
        self.sharing.apply(section)

    def second(self, questions):
        """Let a second with so many questions pass; return whether the others are asked now."""
        self.counters.add(QUESTIONS, questions)
        self.now_s += 1.0
        self.sharing.look(self.now_s, [self.resolver])
        return self.resolver.has_others

    def close(self):
        """Close the sockets."""
        self.use()
        self.second(0)
        self._process.close()
        self._listening.close()


@pytest.mark.needs("native")
def test_a_busy_worker_leaves_its_questions_to_the_core_until_half_as_many_come(tmp_path):
    with closing(Worker(tmp_path, find_module())) as worker:
        assert worker.second(0) and worker.second(500)
        assert not worker.second(501)
        assert not worker.second(251), "it does not go to and fro"
        assert worker.second(250)


def test_without_the_core_a_busy_worker_still_asks_the_others(tmp_path):
    with closing(Worker(tmp_path, None)) as worker:
        assert worker.second(5000)
