"""WHY: how the answer to a question comes about, step by step."""

import time
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any, Final

import dns.message
import dns.rcode

from dns_node.dns.answer.respond import Client, Recurse, Reply
from dns_node.dns.wire.codes import RD
from dns_node.dns.wire.names import name_text, parse_name
from dns_node.dns.wire.rdata import rdata_text, type_text
from dns_node.resolver.policy.decision import Answered, Decision, PolicyRequest, Resolve
from dns_node.resolver.policy.policy import PolicyCheck
from dns_node.resolver.question import Outcome, OwnedRRset, Question, Security
from dns_node.resolver.resolution import Resolution
from dns_node.resolver.service.pipeline import Pipeline
from dns_node.resolver.service.shared_questions import SharedQuestion

if TYPE_CHECKING:
    from dns_node.resolver.service.worker_resolver import Resolving

LINES_MAX: Final = 300
LINE_OCTETS_MAX: Final = 180

CLIENT: Final = Client("127.0.0.1", 53)
"""On whose behalf it is asked: policy may depend on the client."""


def explain(
    pipeline: Pipeline,
    resolving: "Resolving",
    message: dict[str, Any],
    answer: Callable[[dict[str, Any]], None],
) -> None:
    """Resolve what *message* names (name, type, is_fresh) and tell how; *answer* gets the lines."""
    qname, qtype = parse_name(str(message["name"])), int(message["type"])
    lines = list(_local(pipeline, qname, qtype))
    ours = _respond(pipeline, qname, qtype)
    if not isinstance(ours, Recurse):
        answer({"lines": [_short(line) for line in (*lines, *_own_lines(ours))][:LINES_MAX]})
        return
    if ours.name != qname:
        lines.append(f"our own zones lead on to {name_text(ours.name)}")
    question = Question(ours.name, qtype)
    ruling = pipeline.policy.check(PolicyRequest(question, CLIENT))
    telling = _Telling(pipeline, question, ruling, lines, bool(message.get("is_fresh")), answer)
    telling.follow(ruling.begin())


def _respond(pipeline: Pipeline, qname: bytes, qtype: int) -> Reply | Recurse:
    """Return what our zones answer, or leave to be resolved."""
    question = qname + qtype.to_bytes(2, "big") + b"\0\1"
    octets = b"\0\0" + RD.to_bytes(2, "big") + b"\0\1\0\0\0\0\0\0" + question
    found = pipeline.zones.respond(octets, CLIENT, time.time())
    assert isinstance(found, Reply | Recurse), "a plain query gets nothing else"
    return found


def _own_lines(ours: Reply) -> Iterator[str]:
    """Tell what our zones answer, or why there is nothing in the answer."""
    reply = dns.message.from_wire(ours.octets)
    rcode = reply.rcode()
    why = ""
    if rcode == dns.rcode.NXDOMAIN:
        why = ", there is no such name"
    elif rcode == dns.rcode.NOERROR and not reply.answer:
        why = ", the name has no records of this type"
    yield f"answer: {dns.rcode.to_text(rcode)}{why}"
    for rrset in reply.answer:
        yield from (f"  {line}" for line in rrset.to_text().splitlines())


def _local(pipeline: Pipeline, qname: bytes, qtype: int) -> Iterator[str]:
    zone, route = pipeline.zones.enclosing(qname)
    yield f"question {name_text(qname)} {type_text(qtype)}"
    if zone is None:
        yield "no zone of this cluster contains it"
    else:
        yield f"zone {name_text(zone)} of this cluster contains it"
    if route is not None:
        yield f"the route for {name_text(route)} is more specific, and applies"


class _Telling:
    """An explanation in progress: resolves the policy's questions and notes each step."""

    def __init__(
        self,
        pipeline: Pipeline,
        question: Question,
        ruling: PolicyCheck,
        lines: list[str],
        is_fresh: bool,
        answer: Callable[[dict[str, Any]], None],
    ):
        self._pipeline = pipeline
        self._question = question
        self._ruling = ruling
        self._lines = lines
        self._is_fresh = is_fresh
        self._answer = answer

    def follow(self, step: Resolve | Decision) -> None:
        """Do what policy wants next."""
        if not isinstance(step, Resolve):
            self._lines += _verdict_lines(step)
            if isinstance(step, Answered) and step.outcome.rcode == dns.rcode.SERVFAIL:
                resolver = self._pipeline.resolver
                route = name_text(resolver.delegations.route(self._question)).removesuffix(".")
                lost = [one for one in resolver.server_sets.find_lost() if one.route == route]
                self._lines += [f"cause: {one}" for one in lost]
            self._answer({"lines": [_short(line) for line in self._lines[:LINES_MAX]]})
            return
        resolution: Resolution | None = None

        def take(outcome: Outcome, _shared: SharedQuestion) -> None:
            assert resolution is not None
            self._lines += [f"{one.at_s * 1000:8.1f} ms  {one.text}" for one in resolution.steps]
            self._lines += _spent_lines(resolution)
            self.follow(self._ruling.take(outcome))

        questions = self._pipeline.questions
        shared = questions.open(step.question, False, take, is_shared=False)
        resolution = self._pipeline.resolution(
            shared, step.question, wants_steps=True, is_refresh=self._is_fresh
        )
        questions.begin(shared, resolution)


def _spent_lines(resolution: Resolution) -> Iterator[str]:
    spent, limits = resolution.budget.spent, resolution.budget.limits
    yield (
        f"cost: {spent.queries} of {limits.queries_max} queries, {spent.octets} of "
        f"{limits.octets_max} octets, {spent.checks} of {limits.checks_max} signature checks, "
        f"{spent.restarts} of {limits.restarts_max} restarts, {spent.hashes} hashes"
    )


def _verdict_lines(verdict: Decision) -> Iterator[str]:
    if not isinstance(verdict, Answered):
        what = type(verdict).__name__.lower()
        yield f"policy: rule {verdict.rule}: {what}"
        return
    outcome = verdict.outcome
    if verdict.rule:
        yield f"policy: rule {verdict.rule}"
    rcode = dns.rcode.to_text(dns.rcode.Rcode.make(outcome.rcode))
    security = Security(outcome.security).name.lower()
    stale = ", stale" if outcome.is_stale else ""
    yield f"answer: {rcode}, {security}{stale}, cached for {outcome.ttl_s} s"
    for error in outcome.errors:
        yield f"extended error {error.code}{': ' * bool(error.text)}{error.text}"
    for held in (*outcome.answer, *outcome.authority):
        yield from _record_lines(held)


def _record_lines(held: OwnedRRset) -> Iterator[str]:
    head = f"  {name_text(held.owner)} {held.rrset.ttl_s} {type_text(held.rrset.rrtype)} "
    signed = f"  ({len(held.rrset.signatures)} RRSIG)" if held.rrset.signatures else ""
    for rdata in held.rrset.written_rdatas:
        try:
            text = rdata_text(held.rrset.rrtype, rdata)
        except Exception:  # what a server sent need not be in form
            text = rdata.hex()
        yield f"{head}{text}{signed}"


def _short(line: str) -> str:
    return line if len(line) <= LINE_OCTETS_MAX else line[: LINE_OCTETS_MAX - 1] + "…"
