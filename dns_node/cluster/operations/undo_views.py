"""Gives the data that a zone had at an earlier revision to its views under their present names."""

from collections.abc import Iterable, Iterator, Mapping

from msgspec.structs import replace

from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.note_keys import PREFIX, split_variant
from dns_node.config.cluster_settings import VIEWS
from dns_node.dns.zone.pool import with_renamed_views
from dns_node.dns.zone.pool_choices import POOL, POOLS
from dns_node.store.history import OverlayDiff, parse_history
from dns_node.store.item_edits import renames
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import compose_u64
from dns_node.wire.rrset import Node, WireName

Overlays = Mapping[str, Mapping[WireName, Node]]
"""The records that users have entered for the views and the pools of a zone, by overlay."""


def find_later_names(snapshot: LmdbSnapshot, revision: int) -> dict[str, str]:
    """Return the present names of the views that were renamed after *revision*, by their names at
    that revision."""
    names: dict[str, str] = {}
    for _, value in snapshot.rows_of("history", compose_u64(revision + 1)):
        if VIEWS.encode() in value and (new := renames(parse_history(value).item_edits(VIEWS))):
            first = {old: name for old, name in new.items() if old not in names.values()}
            names = first | {old: new.get(name, name) for old, name in names.items()}
    return {old: name for old, name in names.items() if old != name}


def rename_overlays(overlays: Overlays, names: Mapping[str, str]) -> Overlays:
    """Return *overlays* with the new *names* of views, also in the members of pools."""
    renamed = {name: each for name, each in overlays.items() if name not in names}
    renamed |= {names[name]: each for name, each in overlays.items() if name in names}
    if names and (pools := overlays.get(POOLS)):
        renamed[POOLS] = {
            owner: {POOL: with_renamed_views(node[POOL], names)} for owner, node in pools.items()
        }
    return renamed


def rename_changes(overlay: OverlayDiff, names: Mapping[str, str]) -> OverlayDiff:
    """Return the changes of an *overlay* as if the views had had their new *names*."""
    if overlay.name != POOLS:
        return replace(overlay, name=names.get(overlay.name, overlay.name))
    edited = (
        replace(
            each,
            before=each.before and with_renamed_views(each.before, names),
            after=each.after and with_renamed_views(each.after, names),
        )
        for each in overlay.edited
    )
    return replace(overlay, edited=tuple(edited))


def rename_notes(
    edits: Iterable[PutKey | DeleteKey], names: Mapping[str, str]
) -> Iterator[PutKey | DeleteKey]:
    """Yield *edits*, which restore notes, so that they write under the new *names* of views."""
    by_key: dict[str, PutKey | DeleteKey] = {}
    for edit in edits:
        variant, space, rest = edit.key.removeprefix(PREFIX).partition(" ")
        zone, view = split_variant(variant)
        if isinstance(edit, PutKey) and edit.key.startswith(PREFIX) and view in names:
            key = f"{PREFIX}{zone}.{names[view]}{space}{rest}"
            by_key[key] = PutKey(key, edit.value)
        else:
            by_key.setdefault(edit.key, edit)
    yield from by_key.values()
