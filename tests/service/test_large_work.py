"""Long work of several actors is done in turns."""

import threading

from twisted.internet import reactor
from twisted.internet.defer import Deferred, gatherResults
from twisted.internet.task import deferLater
from twisted.trial.unittest import TestCase

from dns_node.diagnostics.errors import StoreError
from dns_node.service.changes.large_work import WAITING_MAX, FairSemaphore, LargeWork


class LargeWorkTest(TestCase):
    """One piece of each actor at a time, in other threads."""

    timeout = 30

    def test_whoever_has_much_work_delays_others_by_one_piece(self):
        async def story() -> None:
            turns, done, gate = FairSemaphore(1), [], Deferred()

            async def work(actor: str) -> None:
                async with turns.take(actor):
                    await gate
                    done.append(actor)

            actors = ("busy", "busy", "busy", "anna")
            asked = [Deferred.fromCoroutine(work(actor)) for actor in actors]
            gate.callback(None)
            await gatherResults(asked)
            assert done == ["busy", "anna", "busy", "busy"]

        return Deferred.fromCoroutine(story())

    def test_short_work_of_one_actor_does_not_wait_for_long_work_of_another(self):
        async def story() -> None:
            await deferLater(reactor, 0)
            large_work, gate = LargeWork(reactor), threading.Event()
            long = Deferred.fromCoroutine(large_work.run("busy", lambda: gate.wait(10)))
            await large_work.run("anna", lambda: None)
            assert not long.called
            gate.set()
            await long

        return Deferred.fromCoroutine(story())

    def test_no_actor_has_more_waiting_than_the_limit(self):
        async def story() -> None:
            await deferLater(reactor, 0)
            large_work, gate = LargeWork(reactor), threading.Event()
            asked = [
                Deferred.fromCoroutine(large_work.run("busy", lambda: gate.wait(10)))
                for _ in range(WAITING_MAX + 2)
            ]
            await self.assertFailure(asked.pop(), StoreError)
            gate.set()
            await gatherResults(asked)

        return Deferred.fromCoroutine(story())
