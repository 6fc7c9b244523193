"""Hides a PTR record from the views from which its name is hidden.

The view's note on the record has the mark of derived records, so what a user has hidden stays so.
"""

from collections.abc import Collection, Iterator
from typing import NamedTuple

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.derived_marks import source_in, with_source
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.note_keys import record_key
from dns_node.cluster.operations.overlays import Hide, InView
from dns_node.cluster.operations.records import Remove
from dns_node.dns.zone.differences import hidden_types
from dns_node.features.reverse.places import Contents, Place
from dns_node.features.reverse.store_after import StoreAfter
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import ANY, CNAME, PTR


class Hiding(NamedTuple):
    """The *operations* that hide the PTR record at *place* from one view or, unless *is_hidden*,
    show it again."""

    place: Place
    is_hidden: bool
    operations: tuple[Operation, ...]


def plan_hiding(
    store: StoreAfter, place: Place, now: Contents, name: WireName | None, views: Collection[str]
) -> Iterator[Hiding]:
    """Yield the changes after which the record at *place*, which is to follow *name*, is hidden
    from exactly these *views*."""
    header = store.zone(place.apex)
    overlays = store.overlays(place.apex, header) if header else {}
    if not (views or overlays):
        return
    for view in sorted({*views, *overlays}):
        if (key := record_key(place.apex, place.owner, PTR, view)) is None:
            continue
        own = store.node(overlays[view], place.owner) if view in overlays else {}
        note, hidden = store.value(key), hidden_types(own)
        marked = source_in(key, note)
        if view in views and not (PTR in own or CNAME in own or ANY in hidden):
            if PTR not in hidden:
                hide = Hide(view, place.owner, PTR, place.apex)
                yield Hiding(place, True, (hide, _mark(key, note, name)))
            elif marked not in (None, name):
                yield Hiding(place, True, (_mark(key, note, name),))
        elif marked:
            # A record that has become an ordinary one must not reveal its name.
            is_released = marked in now.names and marked != now.marked
            show = InView(view, Remove(place.owner, PTR, zone=place.apex))
            edits = (show,) if PTR in hidden and PTR not in own and not is_released else ()
            yield Hiding(place, False, (*edits, _mark(key, note, None)))


def _mark(key: str, note: str | None, name: WireName | None) -> Operation:
    value = with_source(key, note, name)
    return DeleteKey(key) if value is None else PutKey(key, value)
