"""Merges imported local names into those that the cluster has. No I/O."""

from collections.abc import Iterable, Sequence
from typing import Final

from dns_node.integrations.importing.resolvers.local_names import Entry
from dns_node.integrations.importing.resolvers.other_resolver import is_address
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import WireName

_EXCLUSIVE: Final = frozenset(("CNAME", "PASS", "NXDOMAIN"))

ByType = dict[str, list[Entry]]


def by_name(entries: Iterable[Entry], view: str | None = None) -> dict[WireName, ByType]:
    """Return the *entries* of *view*, or those for all clients, by name and type."""
    found: dict[WireName, ByType] = {}
    for entry in entries:
        if entry.get("view") == view:
            value = entry.get("value") or ""
            implied = "CNAME" if not is_address(value) else "AAAA" if ":" in value else "A"
            types = found.setdefault(parse_name(entry["name"]), {})
            types.setdefault((entry.get("type") or implied).upper(), []).append(entry)
    return found


def merge_names(
    present: list[Entry], last: Sequence[Entry], wanted: Sequence[Entry], *, is_replacing: bool
) -> tuple[list[Entry], list[WireName]]:
    """Apply the changes between the *last* import and the *wanted* entries to the *present* ones.
    Return the result, and the names that keep conflicting records."""
    conflicts = []
    for view in dict.fromkeys(entry.get("view") for entry in (*last, *wanted)):
        present, names = _merge_view(view, present, last, wanted, is_replacing)
        conflicts += names
    return present, conflicts


def _merge_view(
    view: str | None,
    present: list[Entry],
    last: Sequence[Entry],
    wanted: Sequence[Entry],
    is_replacing: bool,
) -> tuple[list[Entry], list[WireName]]:
    merged, before, after = (by_name(each, view) for each in (present, last, wanted))
    conflicts = []
    for name in before | after:
        here, old, new = merged.setdefault(name, {}), before.get(name, {}), after.get(name, {})
        for kind in [k for k in old if k not in new and _values(here, k) == _values(old, k)]:
            del here[kind]
        for kind in (k for k in new if is_replacing or new[k] != old.get(k)):
            clashing = [k for k in here if k != kind and _EXCLUSIVE & {k, kind}]
            is_edited = _values(here, kind) not in (set(), _values(old, kind), _values(new, kind))
            if (clashing or is_edited) and not is_replacing:
                conflicts.append(name)
                continue
            for other in clashing:
                del here[other]
            here[kind] = new[kind]
    if {name: types for name, types in merged.items() if types} == by_name(present, view):
        return present, conflicts
    entries = [entry for types in merged.values() for each in types.values() for entry in each]
    return [*entries, *(entry for entry in present if entry.get("view") != view)], conflicts


def _values(types: ByType, kind: str) -> set[str]:
    return {(entry.get("value") or "").removesuffix(".") for entry in types.get(kind, ())}
