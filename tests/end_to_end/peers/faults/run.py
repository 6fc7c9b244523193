"""Takes resolvers through faults, many at a time, and records their timelines.

Kinds that don't disturb each other form a group, which shares an Internet and its resolvers.
Each group runs in a process and a network namespace of its own.
"""

import asyncio
import contextlib
import itertools
import math
import multiprocessing
import os
import sys
import threading
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor, as_completed
from pathlib import Path

import dns.asyncquery
import dns.exception
import dns.message

from tests.end_to_end.hierarchy.namespace import Namespace
from tests.end_to_end.peers import resolvers
from tests.end_to_end.peers.clients import POLL_S, ask, ask_until
from tests.end_to_end.peers.faults.fault import Probe, Setup
from tests.end_to_end.peers.faults.kinds import FAULTS
from tests.end_to_end.peers.faults.scene import Scene
from tests.end_to_end.peers.faults.timeline import (
    GAP_AFTER_S,
    GAP_DURING_S,
    STREAK,
    Check,
    Sample,
    Timeline,
)
from tests.end_to_end.peers.internet import LINES, Internet
from tests.end_to_end.peers.network import Network, add_routes, remove_routes
from tests.end_to_end.peers.resolvers import BIND, NODE, Resolver
from tests.end_to_end.peers.run import START_MAX_S, run_in_namespace
from tests.end_to_end.peers.sites import Site

NEEDS = ("root", "netns", "ipv6", "dnsmasq")
JOBS = 10
"""The default number of groups that run at once."""
STARTS_AT_ONCE_MAX = 2
KINDS_PER_GROUP_MAX = 12
STAGGER_PER_RESOLVER_S = 2.9
"""The faults of a group begin one after another, to spread the load on its servers."""

Timelines = dict[Resolver, Timeline]


def run(
    kinds: Sequence[str], peers: Sequence[Resolver], workers: int, seed: int = 0, jobs: int = JOBS
) -> Iterator[tuple[str, Timelines]]:
    """Yield each of *kinds* when it has finished, with the timelines of the node and of *peers*."""
    kinds = sorted(kinds, key=lambda kind: -FAULTS[kind].duration_s)
    shared = [kind for kind in kinds if not FAULTS[kind].needs_own_resolvers]
    count = math.ceil(len(shared) / KINDS_PER_GROUP_MAX)
    groups = [shared[first::count] for first in range(count)]
    groups += [[kind] for kind in kinds if kind not in shared]
    context = multiprocessing.get_context("forkserver")
    context.set_forkserver_preload([__name__])
    pool = ProcessPoolExecutor(jobs, context, max_tasks_per_child=1)
    with context.Manager() as manager:
        starts = manager.Semaphore(STARTS_AT_ONCE_MAX)
        cancel = manager.Event()
        futures = [
            pool.submit(_run_group, each, peers, workers, seed, starts, cancel) for each in groups
        ]
        try:
            for future in as_completed(futures):
                yield from future.result().items()
        finally:
            cancel.set()
            pool.shutdown(cancel_futures=True)


def _run_group(
    kinds: list[str],
    peers: Sequence[Resolver],
    workers: int,
    seed: int,
    starts: threading.Semaphore,
    cancel: threading.Event,
) -> dict[str, Timelines]:
    def build(site: Site) -> None:
        scenes.append(Scene(FAULTS[site.kind], site))

    async def work(namespace: Namespace, folder: Path, stop: threading.Event) -> list[Timelines]:
        threading.Thread(target=_relay, args=(cancel, stop), daemon=True).start()
        group = _Group(internet, scenes, peers, namespace, folder, stop)
        async with contextlib.AsyncExitStack() as stack:
            await group.start(stack, workers)
            starting.close()
            return await group.play()

    if FAULTS[kinds[0]].setup is Setup.TLS:
        peers = [peer for peer in peers if peer != BIND]  # BIND 9.18 can't forward over TLS.
    # Linux divides the processors among sessions. In one session, all groups together would get
    # only the share of a single node, and their servers would fall behind on a busy machine.
    os.setsid()
    scenes: list[Scene] = []
    with contextlib.ExitStack() as starting:
        # Many nodes that start at once would slow down the groups that are being measured.
        starting.enter_context(starts)
        if cancel.is_set():
            return {}
        internet = Internet(seed, kinds, build, LINES[0])
        return dict(zip(kinds, run_in_namespace(internet, work), strict=True))


def _relay(cancel: threading.Event, stop: threading.Event) -> None:
    with contextlib.suppress(EOFError, OSError):  # The main process has died.
        cancel.wait()
    stop.set()


class _Group:
    """Scenes that share their resolvers."""

    def __init__(
        self,
        internet: Internet,
        scenes: list[Scene],
        peers: Sequence[Resolver],
        namespace: Namespace,
        folder: Path,
        stop: threading.Event,
    ):
        self._internet = internet
        self._networks = {scene: Network(scene.site, internet.line) for scene in scenes}
        self._scenes = scenes
        self._peers = peers
        self._resolvers = (NODE, *peers)
        self._namespace = namespace
        self._folder = folder
        self._stop = stop
        self._lags_s = dict.fromkeys(scenes, 0.0)

    async def start(self, stack: contextlib.AsyncExitStack, workers: int) -> None:
        """Start the servers, routers and resolvers. They run until *stack* is closed."""
        internet, namespace, folder = self._internet, self._namespace, self._folder
        forwarding = self._scenes[0].add_upstreams(internet.backbone, folder)
        for network in Network(internet.backbone, internet.line), *self._networks.values():
            await stack.enter_async_context(network.listening())
        for scene in self._scenes:
            scene.install_fault(internet.backbone)
        if forwarding.has_router:
            for resolver in self._resolvers:
                router = resolvers.running_router(namespace, folder, resolver, forwarding.upstreams)
                stack.enter_context(router)
                await _fill_router_cache(resolver.router, self._scenes[0])
        for scene in self._scenes:
            scene.is_faulty = scene.fault.is_at_start
        node = stack.enter_context(
            resolvers.running(namespace, internet, folder, workers, self._peers, forwarding)
        )
        await asyncio.to_thread(node.wait_ready, 0, START_MAX_S)

    async def play(self) -> list[Timelines]:
        """Return the timelines of each scene."""
        tasks = []
        for scene in self._scenes:
            if self._stop.is_set():
                break
            tasks.append(asyncio.create_task(self._play(scene)))
            await asyncio.sleep(STAGGER_PER_RESOLVER_S * len(self._resolvers))
        return await asyncio.gather(*tasks)

    async def _play(self, scene: Scene) -> Timelines:
        readiness = await asyncio.gather(*(self._warm_up(scene, each) for each in self._resolvers))
        scene.is_faulty = True
        if scene.fault.removes_routes:
            remove_routes(self._namespace)
        during = await self._ask_steadily(scene, scene.during, GAP_DURING_S)
        # The end of the fault would rescue the questions that are still open, so they don't count.
        finished = {
            each: [task.result() for task in during[each] if task.done()] for each in during
        }
        if scene.fault.removes_routes:
            add_routes(self._namespace, self._internet.line)
        scene.is_faulty = False
        after = await self._ask_steadily(scene, scene.after, GAP_AFTER_S)
        return {
            resolver: Timeline(
                finished[resolver],
                await asyncio.gather(*after[resolver]),
                self._networks[scene].log[resolver.name],
                self._lags_s[scene],
            )
            for resolver in itertools.compress(self._resolvers, readiness)
        }

    async def _warm_up(self, scene: Scene, resolver: Resolver) -> bool:
        """Let *resolver* meet the healthy servers, and return whether it works. The node must."""
        if scene.fault.is_at_start:
            return True
        for check in scene.before:
            source = scene.site.client_address
            result = await ask_until(resolver, check.question, source, check.right, START_MAX_S)
            if not check.accepts(result):
                failure = f"{resolver.name}, {check.question} before the fault: {result}"
                assert resolver != NODE, failure
                log = (self._folder / "log").read_text(errors="replace")
                print(failure, log[-1000:], sep="\n", file=sys.stderr)
                return False
        return True

    async def _ask_steadily(
        self, scene: Scene, checks: list[Check], gap_s: float
    ) -> dict[Resolver, list[asyncio.Task[Sample]]]:
        """Ask a question every *gap_s* without waiting for replies, and return the tasks.

        After the fault, a resolver gets no more questions once it has recovered.
        """

        async def sample(resolver: Resolver, check: Check) -> Sample:
            asked_s = time.monotonic()
            result = await ask(resolver, check.question, scene.site.client_address)
            return Sample(check, result, asked_s - start_s, time.monotonic() - asked_s)

        start_s = time.monotonic()
        tasks: dict[Resolver, list[asyncio.Task[Sample]]] = {each: [] for each in self._resolvers}
        for number, check in enumerate(checks, 1):
            remaining = [each for each in tasks if scene.is_faulty or not _has_streak(tasks[each])]
            if not remaining or self._stop.is_set():
                break
            for resolver in remaining:
                tasks[resolver].append(asyncio.create_task(sample(resolver, check)))
            due_s = start_s + number * gap_s
            await asyncio.sleep(due_s - time.monotonic())
            self._lags_s[scene] = max(self._lags_s[scene], time.monotonic() - due_s)
        return tasks


def _has_streak(tasks: list[asyncio.Task[Sample]]) -> bool:
    return sum(task.done() and task.result().is_right for task in tasks[-STREAK:]) == STREAK


async def _fill_router_cache(router: str, scene: Scene) -> None:
    """Ask for some names as other devices would. dnsmasq caches them without signatures."""
    names = [each.question.name for each in scene.during if each.probe is Probe.NEW_NAME]
    async with asyncio.timeout(START_MAX_S):
        while names:
            with contextlib.suppress(OSError, dns.exception.Timeout):
                await dns.asyncquery.udp(dns.message.make_query(names[-1], "A"), router, POLL_S)
                names.pop()
