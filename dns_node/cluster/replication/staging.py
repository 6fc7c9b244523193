"""Commands larger than a log entry: the encoded command is stored in slices, and a final command
runs it."""

import hashlib
from collections.abc import Callable

from twisted.internet.defer import Deferred, DeferredSemaphore, gatherResults

from dns_node.cluster.operations.command import (
    Command,
    Forgotten,
    NotTaken,
    ProposalOutcome,
    Rejected,
    Unknown,
    derived_id,
)
from dns_node.cluster.operations.staging import SLICE_OCTETS, RunStaged, StageRows, StageSlice

SLICES_IN_FLIGHT = 4


def is_slice(command: Command) -> bool:
    """Return whether *command* uploads a part of a large command or zone."""
    return bool(command.operations) and isinstance(command.operations[0], StageSlice | StageRows)


def slice_command(command: Command, octets: bytes) -> tuple[list[Command], Command]:
    """Split *command*, whose encoding is *octets*. Return the commands that stage its slices, and
    the command that runs it.

    Their operation ids are derived from that of *command*, so a retry stages the same slices and
    runs the command only once.
    """
    stage = command.operation_id
    slices = [octets[start : start + SLICE_OCTETS] for start in range(0, len(octets), SLICE_OCTETS)]
    staging = [
        _beside(command, number, StageSlice(stage, number, piece))
        for number, piece in enumerate(slices)
    ]
    digest = hashlib.sha256(octets).digest()
    return staging, _beside(command, -1, RunStaged(stage, len(slices), digest))


def _beside(command: Command, number: int, operation: StageSlice | RunStaged) -> Command:
    seed = b"stage" + command.operation_id + number.to_bytes(4, "big", signed=True)
    return Command(
        operation_id=derived_id(command.operation_id, hashlib.sha256(seed).digest()),
        proposed_at_ms=command.proposed_at_ms,
        interface=command.interface,
        actor=command.actor,
        operations=(operation,),
        reason=command.reason,
        node=command.node,
    )


async def propose_staged(
    command: Command, octets: bytes, propose: Callable[[Command], Deferred[ProposalOutcome]]
) -> ProposalOutcome:
    """Stage *command*, whose encoding is *octets*, then run it and return its outcome.

    If the outcome of any slice is unknown, the result is NotTaken: the change certainly was not
    made, because only the final command applies it.
    """
    staging, run = slice_command(command, octets)
    semaphore = DeferredSemaphore(SLICES_IN_FLIGHT)
    answers = await gatherResults([semaphore.run(propose, piece) for piece in staging])
    for answer in answers:
        if isinstance(answer, Forgotten):
            return Forgotten(command.operation_id, answer.why)
        if isinstance(answer, Unknown):
            return NotTaken(
                ("NOT LEADER YET: the change could not be staged. It was not made; try again.",)
            )
        if isinstance(answer, Rejected):
            return answer
    answer = await propose(run)
    if isinstance(answer, Unknown):
        return Unknown(command.operation_id, answer.why)
    return answer
