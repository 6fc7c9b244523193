"""Finds the block lists, exceptions and rules in a change that have no effect.

These checks depend on the store or on the current time, so the static validation in
`config.block_lists` can't make them.
"""

from collections.abc import Iterator

from dns_node.cluster.operations.overlays import Hide, InView
from dns_node.cluster.operations.records import Remove
from dns_node.config.block_lists import is_zone, parse_allowed_name
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import in_force
from dns_node.config.views_section import all_block_lists
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint, Message
from dns_node.features.blocking.device_views import DeviceLocator
from dns_node.service.changes.validation import (
    AcceptedChange,
    Occasion,
    PendingChange,
    Stage,
    guard,
    only_for,
    warning,
)
from dns_node.wire.names import name_text, parse_name


@warning(Occasion.SETTINGS_CHANGED, order=30)
def warn_of_ineffective_policy(change: AcceptedChange) -> Iterator[Message]:
    """Yield a warning for each block list that *change* adds although its zone does not exist, and
    for each exception that it adds although it has already expired. Also warn of rules that
    those of another device now hide."""
    snapshot, row, settings = change.snapshot, change.history, change.settings
    if row is None:
        return
    shared = dict(snapshot.settings())
    earlier = shared | {each.key: each.before for each in row.settings}
    before = in_force(settings, {name: text for name, text in earlier.items() if text is not None})
    after = in_force(settings, shared)
    is_same = (before.devices, before.device_rules) == (after.devices, after.device_rules)
    if len(after.device_rules) > 1 and not is_same:
        yield from _warn_of_hidden_rules(before, after)
    known = set(all_block_lists(before.recursion, before.groups))
    external = {parse_name(zone.name) for zone in after.recursion.policy.zones}
    for entry in all_block_lists(after.recursion, after.groups):
        if entry in known or not is_zone(entry):
            continue
        if (apex := parse_name(entry)) not in external and snapshot.zone(apex) is None:
            yield list_without_zone(entry)
    for entry in sorted(_allowed_names(after) - _allowed_names(before)):
        if parse_allowed_name(entry)[1] * 1000 <= row.at_ms:
            yield Message.warning(
                "exception_ended",
                'the exception "{entry:public}" has already ended. A time without an offset is '
                "UTC.",
                entry=entry,
            )


def list_without_zone(entry: str) -> Message:
    """Return the warning that the list *entry* names a zone that does not exist."""
    return Message.warning(
        "list_without_zone",
        "the list {entry:public} blocks nothing, because the cluster has no such zone.",
        Hint(
            f"To block the domain itself, write BLOCK add {entry} and LIST remove {entry}",
            page="To block the domain itself, add it to the blocked names instead.",
        ),
        entry=entry,
    )


def _warn_of_hidden_rules(before: Settings, after: Settings) -> Iterator[Message]:
    locator = DeviceLocator(after)
    hidden = locator.hidden_rules()
    known = DeviceLocator(before).hidden_rules() if hidden else {}
    for address, (rules, winner) in hidden.items():
        if address not in known or known[address][0] != rules:
            yield Message.warning(
                "rules_hidden",
                "the rules of {hidden} don't apply at {address}, because that client is {device} "
                "by its MAC address. If they are the same, give one device both addresses.",
                hidden=locator.name_of(rules.device),
                address=address,
                device=winner,
            )


@guard(Stage.EVERY_CHANGE, order=20)
@only_for(Hide, InView)
def check_view_rules(change: PendingChange) -> None:
    """Raise InputError if *change* adds or hides a rule of a block list in one view only. That
    would have no effect, because the resolver ignores per-view records in a policy zone."""
    edits = [
        each
        for each in change.edits.operations
        if isinstance(each, Hide)
        or (isinstance(each, InView) and not isinstance(each.edit, Remove))
    ]
    if not edits:
        return
    snapshot = change.snapshot
    settings = in_force(change.settings, dict(snapshot.settings()))
    entries = all_block_lists(settings.recursion, settings.groups)
    lists = {parse_name(entry) for entry in entries if is_zone(entry)}
    for edit in edits:
        if (zone := edit.find_edited_zone(snapshot, set())) and zone[0] in lists:
            what = f"{name_text(zone[0])} is a block list, which has the same rules in all views."
            hint = Hint(
                "Leave out the view, or use the view's own block_lists or allowed_names.",
                page="Change it for all clients, or give the view its own lists or allowed names.",
            )
            raise InputError([Problem("", what, hint)])


def _allowed_names(settings: Settings) -> set[str]:
    of_groups = (group.allowed_names for group in settings.groups)
    return set(settings.recursion.policy.allowed_names).union(*of_groups)
