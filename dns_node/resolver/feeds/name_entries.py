"""The entries of `allowed_names` and `blocked_names`, and which of them decides for a name."""

from collections.abc import Iterable
from functools import lru_cache
from math import inf
from typing import Final, NamedTuple

from dns_node.config.block_lists import LIFT_OWN_RULES, keeps_own_rules, parse_allowed_name
from dns_node.config.list_changes import ListIndex
from dns_node.config.schedules import compose_instant
from dns_node.wire.names import ancestors, is_wildcard, parent
from dns_node.wire.rrset import WireName


class Entry(NamedTuple):
    """An entry for *name*, which the user wrote as *label*. It ends at the Unix time *until_s*."""

    name: WireName
    label: str
    until_s: float = inf
    keeps_own_rules: bool = True

    def __str__(self) -> str:
        words = [self.label]
        if self.until_s != inf:
            words += ("until", compose_instant(self.until_s))
        if not self.keeps_own_rules:
            words.append(LIFT_OWN_RULES)
        return " ".join(words)


@lru_cache(maxsize=1 << 16)
def parse_entry(text: str) -> Entry:
    """Return the entry that is stored as *text*. An invalid one matches only itself."""
    try:
        name, until_s = parse_allowed_name(text)
    except ValueError:
        return Entry(text.encode(errors="replace"), text)
    return Entry(name, text.split()[0], until_s, keeps_own_rules(text))


def current_entries(texts: Iterable[str], now_s: float) -> list[Entry]:
    """Return the entries in *texts* that have not ended at the Unix time *now_s*."""
    return [entry for entry in map(parse_entry, texts) if entry.until_s > now_s]


_TEMPORARY: Final = None


def _keys(text: str) -> Iterable[WireName | None]:
    entry = parse_entry(text)
    return (entry.name,) if entry.until_s == inf else (entry.name, _TEMPORARY)


_index: Final = ListIndex(_keys)


def texts_for(texts: tuple[str, ...], names: Iterable[WireName]) -> list[str]:
    """Return the entries in *texts* that are for exactly one of *names*."""
    index = _index(texts)
    return [text for name in names for text in index.get(name, ())]


def current_texts(texts: tuple[str, ...], now_s: float) -> tuple[str, ...]:
    """Return *texts* without the entries that have ended at the Unix time *now_s*."""
    temporary = _index(texts).get(_TEMPORARY, ())
    ended = {text for text in temporary if parse_entry(text).until_s <= now_s}
    return tuple([text for text in texts if text not in ended]) if ended else texts


def expiries_s(texts: tuple[str, ...]) -> frozenset[float]:
    """Return the Unix times at which the temporary entries in *texts* end."""
    return frozenset(parse_entry(text).until_s for text in _index(texts).get(_TEMPORARY, ()))


def deciding_entries(blocked: Iterable[Entry], allowed: Iterable[Entry]) -> dict[WireName, bool]:
    """Return whether the current entries of one layer block each of their names.

    The entry that ends first decides, so that a temporary rule lies on top of a permanent one. If
    two end together, the exception decides.
    """
    entries = [(each.until_s, True, each.name) for each in blocked]
    entries += [(each.until_s, False, each.name) for each in allowed]
    return {name: is_blocked for _, is_blocked, name in sorted(entries, reverse=True)}


def without_wildcard(name: WireName) -> WireName:
    """Return *name* without a leading ``*`` label."""
    return parent(name) if is_wildcard(name) else name


def covering_names(name: WireName) -> list[WireName]:
    """Return the names of all entries that would cover *name*, the closest first."""
    own, *above = ancestors(name)
    return [own, *(each for domain in above for each in (b"\1*" + domain, domain))]


def overlap(one: WireName, other: WireName) -> bool:
    """Return whether the entries for two names cover any name in common."""
    return one in covering_names(other) or other in covering_names(one)
