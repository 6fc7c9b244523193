"""Merges the views and device rules of an import into the existing entries. No I/O."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any, Final

from dns_node.integrations.importing.model.clients import Addresses
from dns_node.wire.names import name_text, parse_name

Entry = dict[str, Any]
Listing = dict[str, set[str]]
"""Maps the absolute name of each private zone to the views that list it."""

NOBODY: Final[Entry] = {"name": "_nobody", "networks": ["100::1/128"]}
"""A placeholder view for private zones that no client may query. Its address is in the discard
prefix (RFC 6666), so it matches nobody."""
_RULE_LISTS: Final = frozenset((
    "extra_block_lists", "allow_lists", "disabled_lists", "allowed_names", "blocked_services",
    "exempt_services", "schedule", "devices",
))  # fmt: skip
"""The keys of views and devices that are merged item by item."""


def find_listing(entries: Iterable[Entry]) -> Listing:
    """Return the private zones in *entries*, each with the views that list it."""
    listing: Listing = {}
    for entry in entries:
        for zone in entry.get("zones", ()):
            views = listing.setdefault(name_text(parse_name(zone)), set())
            views |= {entry["name"]} - {NOBODY["name"]}
    return listing


def find_conflicting_views(
    present: Sequence[Entry], last: Collection[str], wanted: Sequence[Entry]
) -> list[str]:
    """Return the names of the *wanted* views that conflict with a *present* view: one with the same
    name but different clients, which the *last* import did not create."""
    clients = {entry["name"]: _clients_of(entry) for entry in present if entry["name"] not in last}
    return [
        entry["name"]
        for entry in wanted
        if clients.get(entry["name"], _clients_of(entry)) != _clients_of(entry)
    ]


def find_overlaps(entries: Sequence[Entry], wanted: Collection[str]) -> dict[str, list[str]]:
    """Return, for each imported view named in *wanted*, the other views in *entries* that it
    overlaps with. Two views overlap if a network of the later one never matches, at least partly
    because of the earlier one. Views without an overlap are omitted."""
    found: dict[str, list[str]] = {}
    taken, earlier = Addresses(), dict[str, Addresses]()
    for entry in entries:
        name, texts = entry["name"], entry.get("networks", ())
        networks = [Addresses.of(*_spelled_out(text)) for text in texts]
        lost = [each for each in networks if each <= taken]
        for other, addresses in earlier.items():
            if (name in wanted) != (other in wanted) and any(each & addresses for each in lost):
                ours, theirs = (name, other) if name in wanted else (other, name)
                found.setdefault(ours, []).append(theirs)
        earlier[name] = Addresses.of(*(each for text in texts for each in _spelled_out(text)))
        taken |= earlier[name]
    return found


def _clients_of(entry: Entry) -> tuple[object, ...]:
    networks = [each for text in entry.get("networks", ()) for each in _spelled_out(text)]
    keys = {parse_name(key) for key in entry.get("keys", ())}
    return (
        Addresses.of(*networks),
        keys,
        *({*entry.get(k, ())} for k in ("countries", "continents")),
    )


def _spelled_out(network: str) -> tuple[str, ...]:
    return ("0.0.0.0/0", "::/0") if network == "any" else (network,)


def merge_entries(
    present: Sequence[Entry], last: Mapping[str, Entry], wanted: Sequence[Entry], *, is_exact: bool
) -> list[Entry]:
    """Three-way merge: apply the changes between the *last* import and the *wanted* entries to the
    *present* entries. With *is_exact*, changes made to these views in the cluster are discarded."""
    known = {entry["name"]: entry for entry in present}
    fresh = {}
    for entry in wanted:
        name = entry["name"]
        before, here = last.get(name, {}), known.get(name)
        if here is None or is_exact:
            fresh[name] = entry
            continue
        fresh[name] = _merge_keys(here, before, entry)
    staying = [name for name in known if name in fresh or name not in last]
    if [name for name in staying if name in fresh] != list(fresh):
        at = next((n for n, name in enumerate(staying) if name in fresh), len(staying))
        staying = [*staying[:at], *fresh, *(name for name in staying[at:] if name not in fresh)]
    return [fresh.get(name) or known[name] for name in staying]


def merge_device_rules(
    present: Sequence[Entry], last: Sequence[Entry], wanted: Sequence[Entry], *, is_exact: bool
) -> list[Entry]:
    """Like `merge_entries`, for the setting `device_rules`."""
    merged, before, after = (
        {entry["device"].lower(): entry for entry in entries} for entries in (present, last, wanted)
    )
    for name, entry in (before | after).items():
        empty = {"device": entry["device"]}
        new = after.get(name, empty)
        if not is_exact:
            new = _merge_keys(merged.get(name, empty), before.get(name, empty), new)
        merged[name] = new
    return [entry for entry in merged.values() if entry.keys() != {"device"}]


def _merge_keys(present: Entry, last: Entry, wanted: Entry) -> Entry:
    """Return *present* with the changes between *last* and *wanted*."""
    merged = dict(present)
    for key in last | wanted:
        value = wanted.get(key)
        if value == last.get(key):
            continue
        if key in _RULE_LISTS:
            here, old, new = (entry.get(key, []) for entry in (present, last, wanted))
            imported = [each for each in new if each in here or each not in old]
            added = [each for each in here if each not in old and each not in new]
            value = imported + added or None
        if value is None:
            merged.pop(key, None)
        else:
            merged[key] = value
    return merged


def with_listing(entries: Sequence[Entry], listing: Listing) -> list[Entry]:
    """Return *entries* with each view's private zones set as in *listing*. A zone whose views no
    longer exist is assigned to the placeholder view `NOBODY`, so that it stays private."""
    entries = [entry for entry in entries if entry["name"] != NOBODY["name"]]
    names = {entry["name"] for entry in entries}
    listing = {zone: views & names or {NOBODY["name"]} for zone, views in listing.items()}
    if any(NOBODY["name"] in views for views in listing.values()):
        entries.insert(0, NOBODY)
    found = []
    for entry in entries:
        zones = sorted(zone for zone, views in listing.items() if entry["name"] in views)
        rest = {key: value for key, value in entry.items() if key != "zones"}
        found.append(rest | {"zones": zones} if zones else rest)
    return found
