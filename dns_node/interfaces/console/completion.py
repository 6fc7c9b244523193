"""Tab completion of console lines, for consoles and shells."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import chain, islice

from dns_node.diagnostics.errors import DnsNodeError
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.record_line import is_ttl
from dns_node.features.pools.pool_line import MEMBER_OPTIONS, ORDERS, POOL_OPTIONS
from dns_node.features.pools.stored import find_pool
from dns_node.interfaces.console.verb_table import VerbTable
from dns_node.service.actions.options import VIEW, ZONE
from dns_node.service.changes.request import FORCE, NAME_ONLY
from dns_node.service.known_views import find_sections
from dns_node.service.node import NodeApi
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ParseError, name_text, parse_name, reverse_name
from dns_node.wire.rdata import type_text
from dns_node.wire.rrtypes import TYPES

_WORDS = ("dry-run", FORCE, NAME_ONLY)
"""The options that take no value."""

CANDIDATES_MAX = 500
ROWS_MAX = 5000
"""Maximum number of zones, and of names, scanned per completion, so that the node is not
blocked."""

_TYPES = sorted(known.name for known in TYPES.values() if known.is_offered)


def complete(table: VerbTable, api: NodeApi, line: str, interface: str) -> list[str]:
    """Return the completions for the last word of *line*, which is empty after a space. Each
    completion ends with a space or with ``=``. Never raises."""
    before, _, word = line.replace("\t", " ").rpartition(" ")
    words = before.split()
    if not words:
        return _matching(word, table.names_at(interface))
    verb = table.verbs.get(words[0].rstrip(":").upper())
    kinds = verb.places.split() if verb else []
    heads = tuple(f"{name}=" for name in verb.scope) if verb else ()
    words = [part for part in words if not part.lower().startswith(heads)]
    # TTL and class are optional, and do not count as argument positions.
    words = words[:2] + [part for part in words[2:] if not is_ttl(part) and part.upper() != "IN"]
    kind = kinds[len(words) - 1] if len(words) <= len(kinds) else ""
    kind = "of-pool" if kinds == ["pool"] and len(words) > 1 else kind
    try:
        with api.store.snapshot() as snapshot:
            if word.lower().startswith(heads):
                return _matching(word, _scopes(snapshot, api, word))
            things = table.verbs if kind == "verb" else _candidates(snapshot, kind, words, word)
            found = _matching(word, things)
    except DnsNodeError:
        found = []
    if verb and word and not found:
        options = (name if name in _WORDS else f"{name}=" for name in verb.options)
        found = _matching(word, (*options, *heads, *verb.flags))
    return found


def _scopes(snapshot: StoreSnapshot, api: NodeApi, word: str) -> Iterable[str]:
    if word.lower().startswith(VIEW):
        return (f"{VIEW}={each.name}" for each in find_sections(snapshot, api.settings))
    return (f"{ZONE}={name}" for name in _zones(snapshot))


def _matching(word: str, candidates: Iterable[str]) -> list[str]:
    found = (one for one in candidates if one.lower().startswith(word.lower()))
    whole = (one if one.endswith("=") else f"{one} " for one in found)
    return list(dict.fromkeys(islice(whole, CANDIDATES_MAX)))


def _candidates(snapshot: StoreSnapshot, kind: str, words: list[str], word: str) -> Iterable[str]:
    match kind:
        case "" | "file":
            return ()
        case "member":
            return (member.node for member in snapshot.members())
        case "zone":
            return _zones(snapshot)
        case "name":
            # For an empty prefix, offer only zones: record names would crowd them out.
            return chain(_zones(snapshot), _names(snapshot) if word else ())
        case "pool":
            pools = _pools(snapshot)
            return chain(pools, _candidates(snapshot, "name", words, word) if word else ())
        case "of-pool":
            return _pool_words(snapshot, words)
        case "type":
            return _TYPES
        case "type-there":
            return _types_at(snapshot, words[-1]) or [*_TYPES, "ANY"]
    return kind.split("|")


def _zones(snapshot: StoreSnapshot) -> Iterator[str]:
    return (name_text(apex).removesuffix(".") for apex, _ in islice(snapshot.zones(), ROWS_MAX))


def _names(snapshot: StoreSnapshot) -> Iterator[str]:
    nodes = (snapshot.walk(header.zone_id) for _, header in snapshot.zones())
    names = chain.from_iterable(nodes)
    return (name_text(owner).removesuffix(".") for owner, _ in islice(names, ROWS_MAX))


def _pools(snapshot: StoreSnapshot) -> Iterator[str]:
    overlays = (header.overlay(POOLS) for _, header in islice(snapshot.zones(), ROWS_MAX))
    names = chain.from_iterable(snapshot.walk(overlay.zone_id) for overlay in overlays if overlay)
    return (name_text(owner).removesuffix(".") for owner, _ in islice(names, ROWS_MAX))


def _pool_words(snapshot: StoreSnapshot, words: list[str]) -> Iterator[str]:
    """Yield the completions for the words after the name of an address pool: subcommands, member
    addresses and option keys."""
    if len(words) == 2:
        yield from ORDERS
    with suppress(ParseError):
        stored = find_pool(snapshot, parse_name(words[1]))
        yield from (each.address for each in (stored.pool.members if stored else ()))
    if len(words) == 2 or words[2].lower() not in ORDERS[1:]:
        yield from (f"{key}=" for key in (*POOL_OPTIONS, *MEMBER_OPTIONS))


def _types_at(snapshot: StoreSnapshot, name: str) -> list[str]:
    try:
        owner = parse_name(reverse_name(name) or name)
    except ParseError:
        return []
    found = snapshot.enclosing_zone(owner)
    node = snapshot.node(found[1].zone_id, owner) if found else None
    return [type_text(rrtype) for rrtype in sorted(node or ())]
