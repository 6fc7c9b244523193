"""Restrict the changes that a non-voting member may propose on behalf of its users.

The member that receives a change authenticates the actor; `Command.node` names that member, and the
leader accepts the command only from it.  The restrictions are checked during apply, so all nodes
decide alike.
"""

from typing import Final

from dns_node.cluster.operations.command import Command
from dns_node.cluster.operations.effects import Effects, ZoneChange
from dns_node.cluster.operations.needs import secret_name
from dns_node.diagnostics.stored_messages import Reason
from dns_node.dns.zone.signed import is_signed
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import name_text

_WITHOUT_VOTE: Final = ("edge", "leaving")
"""Roles that are restricted: they have no vote, or are giving it up.  ``learner`` is not listed,
because a leader's row may still have that role just after its promotion."""


def find_missing_right(snapshot: StoreSnapshot, command: Command) -> str:
    """Return why the member that proposed *command* is not allowed to, or '' if it is allowed."""
    if not command.node or not snapshot.meta().cluster_uuid:
        return ""
    member = snapshot.member(command.node)
    if member is None:
        return f"node {command.node} is no longer a member of the cluster"
    if member.role not in _WITHOUT_VOTE:
        return ""
    if all(each.may_come_from(command.node) for each in command.operations):
        return ""
    return Reason.NOT_A_VOTER.line(
        command.node, "an edge" if member.role == "edge" else "leaving", _voters(snapshot)
    )


def find_signed_change(snapshot: StoreSnapshot, command: Command, effects: Effects) -> str:
    """Return why the member that proposed *command* may not cause these *effects*, or '' if it may.

    Non-voting members must not write to a zone that this cluster signs or is about to sign. A voter
    automatically signs everything in such a zone when signatures expire, so it would also sign
    their records. This holds even if they supply their own signatures, or if ``force`` has removed
    the zone's signatures.
    """
    member = snapshot.member(command.node) if command.node and effects.zones else None
    if member is None or member.role not in _WITHOUT_VOTE:
        return ""
    name = next((name_text(o.apex) for o in effects.zones if _is_for_signer(snapshot, o)), None)
    if name is None:
        return ""
    return Reason.SIGNED_BY_VOTERS.line(name, _voters(snapshot))


def _is_for_signer(snapshot: StoreSnapshot, change: ZoneChange) -> bool:
    """Return whether the zone will be signed by a voter after *change*."""
    name = secret_name(change.apex)
    if change.header is None or snapshot.secret(name) is None:
        return False
    before = snapshot.zone(change.apex)
    if (
        before is None
        or before.zone_id != change.header.zone_id
        or snapshot.value(name) is not None
    ):
        return True
    # A zone keeps its keys when signing is turned off, so check for signatures too.
    now = None if change.rows is None else change.rows.changed.get(change.apex)
    return is_signed(now) or is_signed(snapshot.node(before.zone_id, change.apex))


def _voters(snapshot: StoreSnapshot) -> str:
    return ", ".join(each.node for each in snapshot.members() if each.role == "voter")
