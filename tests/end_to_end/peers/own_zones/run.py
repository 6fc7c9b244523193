"""Runs one scene: starts the servers and the resolvers, and asks all of them the questions."""

import asyncio
import contextlib
import threading
from collections import Counter
from collections.abc import Sequence
from functools import partial
from pathlib import Path

import dns.asyncquery
import dns.exception
import dns.flags
import dns.message
import dns.name
from dns.rdatatype import SOA

from tests.end_to_end.hierarchy.namespace import Namespace
from tests.end_to_end.peers.clients import ask, ask_until
from tests.end_to_end.peers.network import Network
from tests.end_to_end.peers.own_zones.configuration import PRIMARY_PORT, additions, primary_command
from tests.end_to_end.peers.own_zones.rules import (
    ACCEPTED,
    ACCEPTS_FORGED,
    REFUSED,
    UNEXPLAINED,
    Comparison,
    evaluate,
)
from tests.end_to_end.peers.own_zones.scene import KINDS, OFFICE, Scene
from tests.end_to_end.peers.questions import FAILURE, Client, Question, Result
from tests.end_to_end.peers.resolvers import (
    BIND,
    NODE,
    UNBOUND,
    Forwarding,
    Resolver,
    running,
    running_programs,
)
from tests.end_to_end.peers.run import START_MAX_S, run_in_namespace
from tests.end_to_end.waiting import eventually

NEEDS = ("root", "netns", "ipv6", "unbound", "named")
RESOLVERS = (NODE, BIND, UNBOUND)


def compare(seed: int, kinds: Sequence[str] = KINDS) -> Counter[str]:
    """Print the differences for *seed* with their set-ups, and return counts by outcome."""
    scene = Scene(seed, kinds)
    counts: Counter[str] = Counter()
    described = []
    for each in run_in_namespace(scene.internet, partial(_ask_resolvers, scene)):
        counts["questions"] += 1
        counts[ACCEPTED] += each.is_forged(each.node)
        counts[REFUSED] += each.is_about_forgery and each.node == FAILURE
        if outcome := evaluate(each):
            counts[outcome] += 1
        if outcome in (ACCEPTS_FORGED, UNEXPLAINED):
            print(f"Seed {seed}: {outcome} {each}")
            if each.ask.setup not in described:
                described.append(each.ask.setup)
    for setup in described:
        own = f"own zone for {'all' if setup.is_for_all else 'the view'}" if setup.zone else ""
        print(f"Seed {seed}, {setup.kind}: {own}", setup.route, *setup.notes, sep="\n  ")
    print(f"Seed {seed}: workers: {scene.workers}, upstreams: {len(scene.upstreams)}", flush=True)
    return counts


async def _ask_resolvers(
    scene: Scene, namespace: Namespace, folder: Path, stop: threading.Event
) -> list[Comparison]:
    async def ask_all(resolver: Resolver) -> list[Result | None]:
        # Peers that don't validate would excuse any result.
        question = Question(dns.name.from_text("arpa."), SOA, Client.DO)
        right = scene.internet.right_answer(scene.internet.sites[0], question)
        result = await ask_until(resolver, question, OFFICE, right, START_MAX_S)
        assert result.is_secure, f"{resolver.name}: {result}\n{(folder / 'log').read_text()}"
        return [
            None
            if stop.is_set() or (resolver is UNBOUND and each.source != OFFICE)
            else await ask(resolver, each.question, each.source)
            for each in scene.asks
        ]

    for prefix, source in ("10.0.0.0/8", NODE.ipv4), ("fd00::/8", NODE.ipv6):
        namespace.run("ip", "route", "add", "local", prefix, "dev", "lo", "src", source)
    copies = [zone.apex for zone in scene.copies]
    own = [each.apex for each in scene.setups if each.zone]
    async with contextlib.AsyncExitStack() as stack:
        for site in scene.sites:
            await stack.enter_async_context(Network(site, scene.internet.line).listening())
        stack.enter_context(running_programs(namespace, folder, [primary_command(scene, folder)]))
        await _wait_for_zones(PRIMARY_PORT, copies)
        configuration = Forwarding(scene.upstreams), additions(scene, folder)
        node = stack.enter_context(
            running(namespace, scene.internet, folder, scene.workers, RESOLVERS[1:], *configuration)
        )
        await asyncio.to_thread(node.wait_ready, 0, START_MAX_S)
        await _wait_for_zones(NODE.port, own + [each for each in copies if each != dns.name.root])
        if dns.name.root in copies:  # No query shows this copy.
            await asyncio.to_thread(
                eventually, lambda: node.say(0, "EXPORT .").status == 0, START_MAX_S, "the root"
            )
        await _wait_for_zones(BIND.port, own)
        results = await asyncio.gather(*map(ask_all, RESOLVERS))
    rows = zip(scene.asks, *results, strict=True)
    return [Comparison(scene, *row) for row in rows if not row[0].question.client.is_cd]


async def _wait_for_zones(port: int, apexes: list[dns.name.Name]) -> None:
    """Wait until the server at *port* is authoritative for all *apexes*."""
    loop = asyncio.get_running_loop()
    end_s = loop.time() + START_MAX_S
    for apex in apexes:
        query = dns.message.make_query(apex, SOA, flags=0)
        while True:
            with contextlib.suppress(OSError, dns.exception.Timeout):
                reply = await dns.asyncquery.udp(query, "127.0.0.1", 0.2, port, OFFICE)
                if reply.flags & dns.flags.AA and reply.answer:
                    break
            assert loop.time() < end_s, f"the server at port {port} does not have the zone {apex}"
            await asyncio.sleep(0.05)
