"""When a worker asks the shared cache, and when it leaves its questions to the native core."""

import random
import socket
from types import SimpleNamespace

import msgspec
import pytest
from twisted.internet.task import Clock

from dns_node.config.shared_cache_section import SharedCacheSection
from dns_node.diagnostics.metrics import INDEX, Counters
from dns_node.resolver.cache.shared_cache_messages import SOCKET, Availability, compose_message
from dns_node.resolver.iterator.resolver import Resolver
from dns_node.resolver.pipeline.sharing import Sharing, counting_link
from dns_node.resolver.settings import ResolverSettings
from tests.integrations.shared_cache.cache_process import section_of

QUESTIONS = INDEX["recursion_questions"]


class Worker:
    """The share of one worker whose cache process says that Redis answers."""

    def __init__(self, directory):
        self.now_s, self.counters, self.forgotten = 1000.0, Counters(), 0
        self.resolver = Resolver(ResolverSettings(), random.random)
        self._listening = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self._listening.bind(str(directory / SOCKET))
        self._listening.listen()
        pipeline = SimpleNamespace(resolver=self.resolver)
        reactor = Clock()
        reactor.addReader = reactor.removeReader = lambda _: None
        self.sharing = Sharing(
            pipeline, counting_link(reactor, directory, self.counters), self.counters
        )
        self.use("127.0.0.1:6379")
        self.second(0)
        self._process, _ = self._listening.accept()
        self._process.send(compose_message(Availability(True)))
        self.sharing.link.doRead()

    def use(self, *servers):
        """Have it share a cache in one of the Redis *servers*, or none."""
        section = msgspec.convert(section_of(servers=list(servers)), SharedCacheSection)
        self.sharing.apply(section)

    def forget_cuts(self):
        """Count how often the core is told to ask nobody."""
        self.forgotten += 1

    def second(self, questions, *, has_core=True):
        """Let a second with so many questions pass; return whether the others are asked now."""
        self.counters.add(QUESTIONS, questions)
        self.now_s += 1.0
        self.sharing.look(self.now_s, self if has_core else None)
        return self.resolver.has_others

    def close(self):
        """Close the sockets."""
        self.use()
        self.second(0)
        self._process.close()
        self._listening.close()


@pytest.fixture
def worker(tmp_path):
    made = Worker(tmp_path)
    yield made
    made.close()


def test_a_busy_worker_leaves_its_questions_to_the_core_until_half_as_many_come(worker):
    assert worker.second(0) and worker.second(500)
    assert not worker.second(501)
    assert not worker.second(251), "it does not go to and fro"
    assert worker.forgotten == 1
    assert worker.second(250)
    assert worker.forgotten == 2, "the core can't ask the others, so it asks nobody"


def test_without_the_core_a_busy_worker_still_asks_the_others(worker):
    assert worker.second(5000, has_core=False)
