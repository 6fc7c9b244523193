"""Keeps the place of a secondary zone that has an entry, but has not been transferred yet."""

from dns_node.cluster.operations.command import Command
from dns_node.config.schema import Settings
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.owner import is_secondary
from dns_node.features.transfers.secondary_entries import entries_of
from dns_node.service.changes.domain_guard import find_named
from dns_node.service.changes.validation import PendingChange, command_guard
from dns_node.service.reports.answer import Refused
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName


def awaited_message(snapshot: LmdbSnapshot, settings: Settings, apex: WireName) -> Message | None:
    """Return the reason for a refusal if the zone at *apex* has an entry, but no records yet."""
    if snapshot.zone(apex) is None and entries_of(settings).source(snapshot, apex):
        text = "{zone:zone} is a secondary zone that has not been transferred yet."
        return Message.error("not_transferred", text, zone=name_text(apex))
    return None


@command_guard
def keep_awaited_zones(change: PendingChange, command: Command) -> Refused | None:
    """Refuse to create a zone of the cluster in the place of an awaited secondary zone."""
    apexes = [each.apex for each in command.candidates]
    apexes += (each.apex for each in find_named(command.operations) if not is_secondary(each))
    for apex in apexes:
        if what := awaited_message(change.snapshot, change.settings, apex):
            hint = "Change it on its primary, or delete it first."
            return Refused(Code.CONFLICT, (Problem("", what, hint),))
    return None
