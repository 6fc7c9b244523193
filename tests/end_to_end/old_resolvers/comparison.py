"""Asks an old resolver and a node that has imported it the same questions."""

import json
from collections import Counter
from collections.abc import Iterable
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass, field
from http.client import HTTPConnection
from itertools import product
from pathlib import Path

import dns.message
import dns.rrset

from tests.end_to_end.hierarchy.namespace import Namespace
from tests.end_to_end.old_resolvers.configurations import (
    MARKER,
    PREFIXES,
    SERVICES,
    Configuration,
    Surroundings,
    generate_adguard_home,
    generate_dnsmasq,
)
from tests.end_to_end.old_resolvers.home import (
    Home,
    OldResolver,
    ask,
    define_services,
    serve_folder,
)
from tests.end_to_end.old_resolvers.tolerated import BLOCKED, Difference, find_reason, is_local
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.resolver.pipeline.upstream import Upstream

GENERATORS = {"dnsmasq": generate_dnsmasq, "adguard-home": generate_adguard_home}
_TARGET = {"A": "198.51.100.1", "AAAA": "fd00:1::1"}
"""The addresses to which aliases lead, so that the answer shows whether one was followed."""


@dataclass
class Result:
    """The number of *questions*, the *tolerated* differences by reason, and all others."""

    questions: int = 0
    tolerated: Counter[str] = field(default_factory=Counter)
    faults: list[str] = field(default_factory=list)


class _Internet(Upstream):
    """Has records of all compared types at every name. They contain the server's *number*."""

    def __init__(self, number: int):
        super().__init__()
        self._data = {
            "A": f"192.0.2.{number}", "AAAA": f"2001:db8::{number}", "TXT": f"public{number}",
            "MX": f"{number} public.example.",
        }  # fmt: skip

    def reply_to(self, query: dns.message.Message, is_tcp: bool = False) -> dns.message.Message:
        reply = dns.message.make_response(query, recursion_available=True)
        question = query.question[0]
        known = _TARGET if question.name.to_text().lower() == "target.example." else self._data
        if data := known.get(question.rdtype.name):
            reply.answer.append(dns.rrset.from_text(question.name, 60, "IN", question.rdtype, data))
        return reply


def compare(program: str, seeds: Iterable[int], folder: Path, settling_s: float = 40) -> Result:
    """Compare *program* with one node, in a network namespace. Each seed's configuration is
    imported over the one before it, and has *settling_s* to take effect."""

    def run() -> Result:
        with ExitStack() as stack:
            comparison = _Comparison(stack, folder, settling_s)
            for seed in seeds:
                comparison.run(program, seed)
            return comparison.result

    with Namespace() as space:
        return space.inside(run)


class _Comparison:
    def __init__(self, stack: ExitStack, folder: Path, settling_s: float):
        self._folder = folder
        self._settling_s = settling_s
        upstream = stack.enter_context(_Internet(1))
        router = stack.enter_context(_Internet(2))
        url = stack.enter_context(serve_folder(folder))
        self._around = Surroundings(upstream.port, router.port, free_ports(1)[0], url)
        self._home = Home(folder / "node", upstream)
        stack.callback(self._home.cluster.stop)
        self._home.cluster.start_all(zones=False)
        define_services(self._home, folder, url, SERVICES)
        self.result = Result()

    def run(self, program: str, seed: int) -> None:
        made = GENERATORS[program](seed, self._around)
        old = OldResolver(self._folder / str(seed), made.file, made.text, awaited=MARKER)
        for name, text in made.files.items():
            path = old.folder / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
            (self._folder / path.name).write_text(text)
        old.start()
        try:
            # AdGuard Home has rewritten its file by now, with all of its defaults.
            report = self._home.take(made.file, old.file.read_text(), "--force", "--server", "old")
            self._home.cluster.done(0, "FLUSH", "all")
            self._wait_for_marker(old.port, is_blocked=True)
            self._wait_for_marker(self._home.port, is_blocked=True)
            self._compare(seed, made, old, report, is_paused=False)
            self._home.cluster.done(0, "BLOCKING", "pause", "for", "1h", "lift-own-rules")
            self._wait_for_marker(self._home.port, is_blocked=False)
            if program == "adguard-home":
                self._pause_adguard_home()
                self._wait_for_marker(old.port, is_blocked=False)
            self._compare(seed, made, old, report, is_paused=True)
            self._home.cluster.done(0, "BLOCKING", "resume")
        finally:
            old.stop()

    def _wait_for_marker(self, port: int, *, is_blocked: bool) -> None:
        eventually(lambda: (ask(port, MARKER) in BLOCKED) == is_blocked, 40, MARKER)

    def _pause_adguard_home(self) -> None:
        body = json.dumps({"enabled": False, "duration": 3_600_000})
        with closing(HTTPConnection("127.0.0.1", self._around.api, timeout=30)) as api:
            api.request("POST", "/control/protection", body, {"Content-Type": "application/json"})
            assert api.getresponse().status == 200

    def _compare(
        self, seed: int, made: Configuration, old: OldResolver, report: str, *, is_paused: bool
    ) -> None:
        questions = product(made.sites, (*PREFIXES, "x.", "x.b.a."), made.types, made.clients)
        expected = {
            (site, prefix + site, rrtype, client): ask(old.port, prefix + site, rrtype, client)
            for site, prefix, rrtype, client in questions
        }
        differences: list[Difference] = []

        def agrees() -> bool:
            differences.clear()
            answers = {each: ask(self._home.port, *each[1:]) for each in expected}
            for question, there in expected.items():
                site, name, _, client = question
                if (here := answers[question]) != there:
                    is_host = any(is_local(answers[site, name, t, client]) for t in ("A", "AAAA"))
                    differences.append(
                        Difference(made, report, is_paused, *question, there, here, is_host)
                    )
            return all(map(find_reason, differences))

        with suppress(AssertionError):  # Lists and services are loaded in the background.
            eventually(agrees, self._settling_s)
        self.result.questions += len(expected)
        for each in differences:
            if reason := find_reason(each):
                self.result.tolerated[reason] += 1
            else:
                self.result.faults.append(f"seed {seed}: {each}")
