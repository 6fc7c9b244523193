"""Commands that take the way of small changes: a call to the leader, and its sequencer."""

from twisted.internet.defer import Deferred, ensureDeferred

from dns_node.cluster.operations.command import (
    Command,
    NotTaken,
    Unknown,
    compose_command,
    compose_outcome,
    parse_command,
    parse_outcome,
)
from dns_node.cluster.replication.leader_calls import NotServedError
from dns_node.cluster.replication.proposer import DEADLINE_S, answer_of
from dns_node.cluster.replication.replica import Replica

METHOD = "command"
COMMAND_OCTETS_MAX = 64 * 1024


def serve(replica: Replica):
    """Let *replica* answer `submit` while it leads."""

    async def decide(node, octets):
        command = parse_command(octets)
        deciding = replica.access.sequencer.decide(
            node, command.actor, len(octets), lambda view: command, DEADLINE_S
        )
        return compose_outcome(await deciding)

    replica.access.calls.register(METHOD, decide)


def submit(replica: Replica, command: Command) -> Deferred:
    """As `Replica.propose`, which gets the large commands."""
    if len(octets := compose_command(command)) > COMMAND_OCTETS_MAX:
        return replica.propose(command)

    async def call():
        try:
            found = await replica.access.calls.call(METHOD, octets, DEADLINE_S, has_effect=True)
        except NotServedError as error:
            if error.may_have_effect:
                return Unknown(command.operation_id, error.why)
            return NotTaken((error.why,))
        return answer_of(parse_outcome(found), command.operation_id)

    return ensureDeferred(call())
