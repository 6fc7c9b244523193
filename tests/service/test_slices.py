"""Long output and large changes let the reactor do its other work."""

import shutil
import tempfile
from pathlib import Path

from twisted.internet import reactor
from twisted.internet.defer import Deferred
from twisted.internet.task import deferLater
from twisted.trial.unittest import TestCase

from dns_node.cluster.operations.records import Replace
from dns_node.interfaces.console.conversation import Conversation
from dns_node.interfaces.console.session import Session
from dns_node.service import slices
from dns_node.service.reports.answer import Done
from dns_node.service.requests.request import Actor, Edits, Options
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import TXT
from tests.interfaces.fake_node import ME, FakeNode, features_of


class SlicesTest(TestCase):
    """Other calls of the reactor have their turn while a request is at work."""

    timeout = 30

    def new_node(self) -> FakeNode:
        folder = Path(tempfile.mkdtemp(prefix="dns-node-slices-"))
        self.addCleanup(shutil.rmtree, folder, True)
        node = FakeNode(folder, reactor=reactor)
        self.addCleanup(node.close)
        return node

    def test_the_reactor_runs_while_a_large_change_is_judged(self):
        async def story() -> None:
            await deferLater(reactor, 0)
            node = self.new_node()
            edits = Edits(tuple(
                Replace(parse_name(f"n{number}.example.com."), TXT, 60, (b"\1x",))
                for number in range(500)
            ))  # fmt: skip
            self.patch(slices, "SLICE_S", 0.0)
            for options in (Options(is_dry_run=True), Options()):
                turns: list[Options] = []
                reactor.callLater(0, turns.append, options)
                asked = Deferred.fromCoroutine(node.store.change(ME, edits, options))
                assert not asked.called
                assert isinstance(await asked, Done)
                assert turns == [options]

        return Deferred.fromCoroutine(story())

    def test_the_reactor_runs_while_a_long_reply_is_made(self):
        async def story() -> None:
            await deferLater(reactor, 0)  # It runs from here on.
            node = self.new_node()
            session = Session(Conversation(node, features_of(node), Actor("ctl")))
            for number in range(9):
                await session.handle(f"ADD: www.example.com A 192.0.2.{number}")
            self.patch(slices, "SLICE_S", 0.0)
            for line in ("SHOW example.com AXFR", "HISTORY"):
                turns: list[str] = []
                reactor.callLater(0, turns.append, line)
                asked = Deferred.fromCoroutine(session.handle(line))
                assert not asked.called
                assert (await asked).exit_status == 0
                assert turns == [line]

        return Deferred.fromCoroutine(story())
