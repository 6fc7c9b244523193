"""Runs the background tasks of an in-process node without waiting for their intervals."""

from types import MethodType

from twisted.internet.defer import ensureDeferred
from twisted.internet.task import Clock
from twisted.python.failure import Failure

from dns_node.features.dnssec.renewal import SignatureRenewer
from dns_node.features.dnssec.rollovers import RolloverSteps
from dns_node.features.dnssec.step_findings import StepFindings
from dns_node.features.dnssec.validity_watch import ValidityCheck
from dns_node.features.transfers.secondary_serials import SecondarySerials
from dns_node.service.features import Feature, declarations
from dns_node.service.scheduler import Task, TaskRunner

ROUNDS_MAX = 1000


def runners_of(node, *parts, is_leading=True) -> list[TaskRunner]:
    """Return runners for the tasks of *parts*: instances, or classes of the node's features."""
    built = [node.features.get(part) if isinstance(part, type) else part for part in parts]
    return [
        TaskRunner(declared, MethodType(function, part), Clock(), node.alarms, lambda: is_leading)
        for part in built
        for declared, function, _ in declarations([Feature("", (type(part),))], Task)
    ]


def signer_tasks(node, seconds=lambda: 1000.0):
    """Return the parts that renew signatures and take key steps, as a new leader has them."""
    part = node.features.get
    renewer = SignatureRenewer(seconds, node, part(ValidityCheck))
    return renewer, RolloverSteps(
        seconds, node, renewer, part(SecondarySerials), part(StepFindings)
    )


async def come_to_rest(node, *parts, is_leading=True) -> None:
    """Run the tasks of *parts* until none has work left and the store no longer changes. As on a
    real node, a task that fails raises its alarm."""
    runners = runners_of(node, *parts, is_leading=is_leading)
    for _ in range(ROUNDS_MAX):
        before = _revision(node)
        remaining = [await runner.run_once() for runner in runners]
        if not any(remaining) and _revision(node) == before:
            return
    raise AssertionError("The background tasks never come to rest.")


def run_tasks(node, *parts, is_leading=True) -> None:
    """Like `come_to_rest`, for tests that have no reactor."""
    results = []
    ensureDeferred(come_to_rest(node, *parts, is_leading=is_leading)).addBoth(results.append)
    assert results, "A task waits for a reactor; await come_to_rest instead."
    if isinstance(results[0], Failure):
        results[0].raiseException()


def _revision(node) -> int:
    if not hasattr(node, "store"):
        return 0
    with node.store.snapshot() as snapshot:
        return snapshot.revision()
