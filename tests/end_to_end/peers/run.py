"""Runs one Internet: asks all resolvers the questions of all sites, and collects the results."""

import asyncio
import gc
import resource
import tempfile
import threading
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

import dns.name
from dns.rdatatype import SOA

from tests.end_to_end.hierarchy.namespace import Namespace
from tests.end_to_end.peers.clients import ask, ask_until
from tests.end_to_end.peers.comparison import Comparison
from tests.end_to_end.peers.internet import Internet
from tests.end_to_end.peers.network import Network, add_routes
from tests.end_to_end.peers.questions import NO_REPLY, Client, Question, Result
from tests.end_to_end.peers.resolvers import RESOLVERS, Resolver, running, running_validators
from tests.end_to_end.peers.sites import TOP_LEVEL_DOMAINS, Site, Step

START_MAX_S = 90
CHANGE_MAX_S = 20
SITES_AT_ONCE_MAX = 60
LAG_MAX_S = 0.01
_NOT_ASKED = replace(NO_REPLY, remark="no reply before, so not asked again")


@dataclass(frozen=True)
class Visit:
    """The results at one site, and the queries that its servers saw from each resolver."""

    site: Site
    comparisons: list[Comparison]
    log: dict[str, list[str]]


def run(seed: int, kinds: Iterable[str], workers: int) -> list[Visit]:
    """Return the results of new resolvers in the Internet of *seed*, which has only *kinds*."""
    internet = Internet(seed, kinds)
    return run_in_namespace(internet, partial(_visit_sites, internet, workers))


def run_in_namespace[Outcome](
    internet: Internet, work: Callable[[Namespace, Path, threading.Event], Awaitable[Outcome]]
) -> Outcome:
    """Return the outcome of *work*, which runs in a new namespace with the routes of *internet*.

    *work* gets the namespace, a temporary folder, and an event that tells it to stop early.
    """

    async def checked_work() -> Outcome:
        errors: list[dict] = []
        asyncio.get_running_loop().set_exception_handler(lambda _, error: errors.append(error))
        outcome = await work(namespace, Path(folder), stop)
        assert not errors, f"a generated server failed: {errors[0]}"
        return outcome

    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    stop = threading.Event()
    with Namespace() as namespace, tempfile.TemporaryDirectory() as folder:
        add_routes(namespace, internet.line)
        gc.disable()  # A full collection pauses the servers long enough to cause timeouts.
        try:
            return namespace.inside(lambda: asyncio.run(checked_work()))
        finally:
            stop.set()  # Ctrl-C does not reach the thread in the namespace.
            gc.enable()


async def _visit_sites(
    internet: Internet, workers: int, namespace: Namespace, folder: Path, stop: threading.Event
) -> list[Visit]:
    slots = asyncio.Semaphore(SITES_AT_ONCE_MAX)
    tasks = []
    async with Network(internet.backbone, internet.line).listening():
        with (
            running(namespace, internet, folder, workers) as node,
            running_validators(namespace, folder),
        ):
            await asyncio.to_thread(node.wait_ready, 0, START_MAX_S)
            await _check_resolvers(internet, folder)
            for site in internet.sites:
                await slots.acquire()
                await _wait_for_idle_loop()
                if stop.is_set():
                    return []
                tasks.append(asyncio.create_task(_Visitor(internet, site).visit()))
                tasks[-1].add_done_callback(lambda _: slots.release())
            visits = await asyncio.gather(*tasks)
            await _check_resolvers(internet, folder)
    return visits


async def _check_resolvers(internet: Internet, folder: Path) -> None:
    """Wait until all resolvers validate: peers that don't work would excuse any result."""

    async def check(resolver: Resolver, apex: str) -> None:
        for client in Client.DO, Client.VALIDATOR:
            question = Question(dns.name.from_text(apex), SOA, client)
            right = internet.right_answer(internet.backbone, question)
            result = await ask_until(resolver, question, "127.0.0.1", right, START_MAX_S)
            assert result == right and result.is_secure, (
                f"{resolver.name}, {question} {client.value}: {result}\n"
                + (folder / "log").read_text(errors="replace")[-3000:]
            )

    for apex in TOP_LEVEL_DOMAINS:
        await asyncio.gather(*(check(resolver, apex) for resolver in RESOLVERS))


async def _wait_for_idle_loop() -> None:
    """Wait until timers are punctual. A busy machine then runs fewer sites at once, instead of
    making the servers slow."""
    loop = asyncio.get_running_loop()
    punctual_count = 0
    while punctual_count < 8:
        due_s = loop.time() + LAG_MAX_S
        await asyncio.sleep(LAG_MAX_S)
        if loop.time() - due_s < LAG_MAX_S:
            punctual_count += 1
        else:
            punctual_count = max(0, punctual_count - 2)


class _Visitor:
    """Takes all resolvers through the steps of one site, each at its own pace."""

    def __init__(self, internet: Internet, site: Site):
        self._site = site
        self._network = Network(site, internet.line)
        self._source = site.client_address
        self._right = {
            question: internet.right_answer(site, question)
            for step in site.steps
            for question in step.questions
        }

    async def visit(self) -> Visit:
        """Serve the site, ask its questions, and return the results."""
        async with self._network.listening():
            results = await asyncio.gather(*map(self._ask_all, RESOLVERS))
        is_altered = self._site.is_altered or self._site.is_bogus
        comparisons = []
        for first, later_client in results[0]:
            question = replace(first, client=later_client or first.client)
            if is_altered and question.client.is_cd:
                continue  # This client accepts any data, and only serves to fill the cache.
            state = f"first asked {first.client.value}" if later_client else "cold"
            row = [each[first, later_client] for each in results]
            if row[0] is _NOT_ASKED:
                continue
            comparisons.append(
                Comparison(self._site.kind, question, state, is_altered, self._right[first], *row)
            )
        return Visit(self._site, comparisons, self._network.log)

    async def _ask_all(self, resolver: Resolver) -> dict[tuple[Question, Client | None], Result]:
        """Return the results by question and later client, which is None for the cold result."""
        cold: dict[Question, Result] = {}
        for step in self._site.steps:
            self._network.begin_step(resolver.name)
            if step.is_after_change:
                self._site.changed_for.add(resolver.name)
                cold.clear()  # The right answers are those after the change.
            asking = (self._ask_cold(resolver, step, at) for at in range(len(step.questions)))
            cold.update(zip(step.questions, await asyncio.gather(*asking), strict=True))
        results = {(question, None): result for question, result in cold.items()}

        async def ask_again(question: Question) -> None:
            result = cold[question]
            for client in Client.DO, Client.VALIDATOR:
                if (result is NO_REPLY or result is _NOT_ASKED) and not self._site.is_altered:
                    result = _NOT_ASKED  # Waiting again would triple the time of a run.
                else:
                    result = await self._ask(resolver, question, client)
                results[question, client] = result

        await asyncio.gather(*map(ask_again, cold))
        return results

    async def _ask_cold(self, resolver: Resolver, step: Step, position: int) -> Result:
        await asyncio.sleep(position * step.gap_s)
        question = step.questions[position]
        return await self._ask(resolver, question, question.client)

    async def _ask(self, resolver: Resolver, first: Question, client: Client) -> Result:
        question = replace(first, client=client)
        if resolver.name in self._site.changed_for:
            right = self._right[first]
            return await ask_until(resolver, question, self._source, right, CHANGE_MAX_S)
        return await ask(resolver, question, self._source)
