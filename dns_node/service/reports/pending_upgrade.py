"""Names the members that hold up a change that is refused with ``NOT YET``.

The refusal itself comes from deterministic code, which can't know who is connected. The node that
answers the client adds the members as a hint. The rule is that of `membership`: the leader raises
the schema once every member is connected to it and reads that schema.
"""

from collections.abc import Iterable, Sequence
from typing import Final

from msgspec import structs

from dns_node.cluster.replication.log_compaction import LIVE_S
from dns_node.cluster.replication.status import MemberProgress, ReplicaStatus
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.printable import first_few
from dns_node.diagnostics.stored_messages import Reason

NAMED_MAX: Final = 10
"""Maximum number of members in one list; a cluster may have hundreds of edges."""


def needed_schema_of(problem: Problem) -> int:
    """Return the schema that *problem* waits for; 0 if it is not a ``NOT YET``."""
    what = problem.what
    return (
        int(what.values["needed"])
        if isinstance(what, Message) and what.code == Reason.TOO_NEW.code
        else 0
    )


def name_members(
    problems: Iterable[Problem], schema: int, replica: ReplicaStatus
) -> tuple[Problem, ...]:
    """Return *problems* with a hint for each ``NOT YET``. *schema* is the cluster's current one."""
    return tuple(
        structs.replace(each, hint=Message.private(_describe_wait(needed, schema, replica)))
        if (needed := needed_schema_of(each))
        else each
        for each in problems
    )


def _describe_wait(needed: int, schema: int, replica: ReplicaStatus) -> str | Hint:
    if needed <= schema:
        return "The cluster has been upgraded since; try again."
    old, absent, unseen = [], [], []
    for member in replica.members:
        if member.is_connected and member.release is not None:
            if member.release.reads < needed:
                old.append(member)
        elif replica.leader != replica.node and member.silence_s <= LIVE_S:
            # The leader hears from it. Edges, for example, don't connect to each other.
            unseen.append(member)
        else:
            absent.append(member)
    sentences = []
    if old:
        sentences.append(f"Upgrade {_list(old)}.")
    if absent:
        sentences.append(f"Not connected, so start or remove: {_list(absent)}.")
    known = " ".join(sentences)
    if unseen:
        facts = f"{known} This node can't see {_list(unseen)}".lstrip()
        return Hint(f"{facts}; run MEMBER list on the leader.", page=f"{facts}; ask the leader.")
    ready = "All members are ready; try again in a moment"
    return known or Hint(f"{ready}, or run MEMBER list on the leader.", page=f"{ready}.")


def _list(members: Sequence[MemberProgress]) -> str:
    return first_few(list(map(_describe, members)), NAMED_MAX)


def _describe(member: MemberProgress) -> str:
    if (release := member.release) is None:
        return f"node {member.node} (version unknown)"
    seen = "" if member.is_connected else "last seen with "
    return f"node {member.node} ({seen}version {release.version}, reads schema {release.reads})"
