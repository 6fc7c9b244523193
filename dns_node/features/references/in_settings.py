"""References in settings other than rules: transfers, backends, views and the query log."""

from collections.abc import Callable, Iterable, Iterator
from typing import Any, Final

from dns_node.cluster.operations.needs import plain
from dns_node.cluster.operations.settings import changed_settings
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.device_rules import DEVICE_RULES
from dns_node.config.devices_section import CLIENT_LISTS
from dns_node.config.local_names import LOCAL_NAMES, with_renamed_views
from dns_node.config.patterns import matches
from dns_node.config.secondary_servers import SecondaryServer, parse_secondary
from dns_node.config.shared_settings import read_shared
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.stored_messages import Note
from dns_node.dns.answer.visibility import PUBLIC, effective_visibility
from dns_node.features.references.changed_names import ChangedNames, NameKind, Renames, ZoneMove
from dns_node.features.references.draft import READ_SETTINGS, ReferenceDraft
from dns_node.service.known_views import find_visibility

_NOTIFY: Final = "transfers.notify"
_BACKENDS: Final = "backends.servers"


def _server(entry: str) -> SecondaryServer:
    server = parse_secondary(entry)
    assert server is not None, "a parsed setting has only valid entries"
    return server


_REFERENCES: Final[tuple[tuple[NameKind, str, Callable[[Any], Iterable[str]]], ...]] = (
    (NameKind.ZONE, VIEWS, lambda view: (*view.zones, *view.allow_lists)),
    (NameKind.ZONE, VIEWS, lambda view: sum(view.block_lists_by_key.values(), ())),
    (NameKind.ZONE, DEVICE_RULES, lambda rules: sum(rules.block_lists_by_key.values(), ())),
    (NameKind.ZONE, "recursion.policy.block_lists", lambda entry: [entry]),
    (NameKind.ZONE, "recursion.policy.allow_lists", lambda entry: [entry]),
    (NameKind.ZONE, _NOTIFY, lambda entry: [_server(entry).zones]),
    (NameKind.ZONE, _BACKENDS, lambda backend: backend.zones),
    (NameKind.ACCOUNT, VIEWS, lambda view: view.keys),
    (NameKind.ACCOUNT, _NOTIFY, lambda entry: [_server(entry).key]),
    (NameKind.ACCOUNT, "transfers.secondaries", lambda zone: [zone.key or ""]),
    (NameKind.ACCOUNT, "directadmin.servers", lambda server: [server.account]),
    (NameKind.DEVICE, VIEWS, lambda view: view.devices),
    (NameKind.DEVICE, DEVICE_RULES, lambda rules: [rules.device]),
    *((NameKind.DEVICE, name, lambda entry: [entry]) for name in CLIENT_LISTS),
)
"""Each row has a kind of name, a setting that is a list, and the names in one of its items."""


def follow_in_settings(draft: ReferenceDraft, changed: ChangedNames) -> None:
    """Make settings follow splits and renames, and report those that name something deleted."""
    for move in changed.moves:
        if move.is_split:
            _follow_in_notify(draft, move)
            _report_backends(draft, move)
    if any(changed.gone[NameKind.DEVICE].values()):
        _rename_devices(draft, changed.gone[NameKind.DEVICE])
    if any(changed.gone[NameKind.VIEW].values()):
        _follow_in_local_names(draft, changed.gone[NameKind.VIEW])
    for kind, setting, names_in in _REFERENCES:
        items = draft.value(setting) if changed.gone[kind] else ()
        for name in (name for item in items for name in names_in(item)):
            if changed.gone[kind].keys() & {name.lower(), name.lower().removesuffix(".")}:
                # An entry for a deleted zone does no harm, and is needed if the zone is restored.
                report = draft.tell if kind is NameKind.ZONE else draft.warn
                report(READ_SETTINGS, Note.STILL_NAMED.line(setting, kind.value, name))


def _follow_in_notify(draft: ReferenceDraft, move: ZoneMove) -> None:
    servers = {entry: _server(entry) for entry in draft.value(_NOTIFY)}
    told = {
        (each.address, each.port, each.key) for each in servers.values() if each.has(move.child)
    }
    added = [
        " ".join((*entry.split()[:-1], move.child))
        for entry, each in servers.items()
        if each.has(plain(move.source)) and (each.address, each.port, each.key) not in told
    ]
    if not added:
        return
    subject = f"the servers in {_NOTIFY} for {plain(move.source)}"
    may_follow = move.is_inherited and "*" not in move.child
    if may_follow and draft.put_setting(_NOTIFY, [*servers, *added]):
        draft.tell(READ_SETTINGS, f"{subject} are now also notified of {move.child}")
    else:
        draft.warn(READ_SETTINGS, f"{subject} are not notified of the new zone {move.child}")


def _report_backends(draft: ReferenceDraft, move: ZoneMove) -> None:
    for backend in draft.value(_BACKENDS):
        has_parent, has_child = (
            any(matches(each, zone) for each in backend.zones)
            for zone in (plain(move.source), move.child)
        )
        if has_parent and not has_child:
            what = f"the backend {backend.name} does not get the new zone {move.child}."
            draft.break_reference(READ_SETTINGS, f"{what} Add it to its entry in {_BACKENDS}.")


def _follow_in_local_names(draft: ReferenceDraft, renames: Renames) -> None:
    stored = read_shared(LOCAL_NAMES, draft.change.snapshot.setting(LOCAL_NAMES))
    before = draft.value(LOCAL_NAMES)
    left = {each.view for each in stored} & {each.view for each in before}
    for name in sorted(left.intersection(filter(None, renames.values())) - renames.keys()):
        what = f"the view gets the local names that a removed view {name} has left."
        draft.break_reference(READ_SETTINGS, f"{what} Remove them, or choose another name.")
    if (after := with_renamed_views(before, renames)) != before:
        draft.put_setting(LOCAL_NAMES, [each.as_json() for each in after])


def _rename_devices(draft: ReferenceDraft, renames: Renames) -> None:
    def rename(items: list[str]) -> list[str]:
        return list(dict.fromkeys(renames.get(each.strip().lower()) or each for each in items))

    for name in CLIENT_LISTS:
        clients = draft.json_value(name)
        if rename(clients) != clients:
            draft.put_setting(name, rename(clients))
    views = draft.json_value(VIEWS)
    after = [v | {"devices": rename(v["devices"])} if v.get("devices") else v for v in views]
    if after != views:
        draft.put_setting(VIEWS, after)


def find_exposed_records(draft: ReferenceDraft, changed: ChangedNames) -> Iterator[Problem]:
    """Yield a problem for each move of records into a zone that more clients can see."""
    before = find_visibility(draft.change.snapshot, draft.change.settings)
    snapshot, written = draft.change.snapshot, changed_settings(draft.change.edits.operations)
    after = effective_visibility(snapshot, draft.change.settings, written)
    for move in changed.moves:
        target = after.audience_source(snapshot, move.target)
        if move.has_records and any(
            after.is_visible(target, name) and not before.is_visible(move.source, name)
            for name in (PUBLIC, *after.views_listing(target))
        ):
            what = (
                f"the private records of {move.child} would move into a zone that others can see."
            )
            yield Problem("", what, "First list both zones in the same views.")
