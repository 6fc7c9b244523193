"""Checks whether a domain resolves elsewhere, before a new zone of ours would shadow it."""

from collections.abc import Callable
from typing import Any

from dns_node.control.worker_requests import CheckExistence
from dns_node.dns.answer.client import Client
from dns_node.resolver.pipeline.own_queries import is_private_name
from dns_node.resolver.pipeline.pipeline import Pipeline
from dns_node.resolver.pipeline.shared_questions import SharedQuestion
from dns_node.resolver.policy.decision import Answered, Decision, PolicyRequest, Resolve
from dns_node.resolver.question import Outcome, Question
from dns_node.wire.codes import NOERROR
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import SOA
lazy from dns_node.resolver.pipeline.worker_resolver import Resolving

_CLIENT = Client("127.0.0.1", 53)
"""The client on whose behalf the check is made; policy may depend on the client."""


def check_existence(
    pipeline: Pipeline,
    resolving: Resolving,
    request: CheckExistence,
    answer: Callable[[dict[str, Any]], None],
) -> None:
    """Resolve `request.name` and call *answer* once with the result under the key ``found``.

    The result is ``zone`` for a zone apex, ``name`` for a name inside another zone, '' if the name
    does not exist, or None after `request.timeout_s`. Answers made up by policy and stale answers
    count as nonexistent, and so do names in private zones, which are not sent to other servers.
    """
    question = Question(parse_name(request.name), SOA)
    policy_check = pipeline.policy.check(PolicyRequest(question, _CLIENT))
    is_reported = False

    def report(found: str | None) -> None:
        nonlocal is_reported
        if not is_reported:
            is_reported = True
            answer({"found": found})

    def follow(step: Resolve | Decision) -> None:
        if not isinstance(step, Resolve):
            report(_describe(step, question))
            return
        shared = pipeline.questions.open(step.question, False, take)
        pipeline.questions.begin(shared, pipeline.resolution(shared, step.question))

    def take(outcome: Outcome, _: SharedQuestion) -> None:
        follow(policy_check.take(outcome))

    first = policy_check.begin()
    if isinstance(first, Resolve) and not is_private_name(resolving, question.qname):
        resolving.call_later(request.timeout_s, lambda: report(None))
        follow(first)
    else:
        report("")


def _describe(decision: Decision, question: Question) -> str:
    if not isinstance(decision, Answered) or decision.rule:
        return ""
    outcome = decision.outcome
    if outcome.rcode != NOERROR or outcome.is_stale:
        return ""
    has_soa = any(
        (held.owner, held.rrset.rrtype) == (question.qname, SOA) for held in outcome.answer
    )
    return "zone" if has_soa else "name"
