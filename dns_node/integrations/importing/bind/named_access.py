"""Converts the access control in ``named.conf``, address match lists and ``update-policy``, into
grants."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Final

from dns_node.diagnostics.errors import Problem
from dns_node.integrations.importing.bind.named_syntax import Statement
from dns_node.integrations.importing.model.configuration import Grant, read_network

ANY: Final = ("0.0.0.0/0", "::/0")
LOCAL: Final = ("127.0.0.0/8", "::1")
_LISTS_DEPTH_MAX: Final = 16


@dataclass(slots=True)
class MatchList:
    """The networks and keys in an address match list. *problem* says why the list can't be
    imported, and is '' if it can."""

    networks: list[str] = field(default_factory=list)
    keys: list[str] = field(default_factory=list)
    problem: str = ""
    read: set[str] = field(default_factory=set)
    """The names of the ``acl`` statements already expanded, so that each is expanded only once."""

    @property
    def has_all(self) -> bool:
        """Whether the list matches every client."""
        return ANY[0] in self.networks

    def grants(self, verb: str) -> Iterator[Grant]:
        """Yield grants that allow these clients the operation *verb*; none if the list can't be
        imported."""
        if self.problem:
            return
        if self.networks:
            yield Grant(verb, () if self.has_all else tuple(dict.fromkeys(self.networks)))
        yield from (Grant(verb, key=key) for key in dict.fromkeys(self.keys))


def read_match_list(
    items: tuple[Statement, ...], lists: Mapping[str, tuple[Statement, ...]]
) -> MatchList:
    """Return the clients in *items*; *lists* are the ``acl`` statements by name."""
    found = MatchList()
    _add(items, lists, found, _LISTS_DEPTH_MAX)
    return found


def _add(
    items: tuple[Statement, ...],
    lists: Mapping[str, tuple[Statement, ...]],
    found: MatchList,
    depth_left: int,
) -> None:
    """Add the networks and keys of the address match list *items* to *found*. The first match
    decides, so elements after ``any`` or ``none`` are ignored."""
    for item in items:
        word = item.name
        if word.startswith("!"):
            found.problem = "it has exceptions (!), which rules can't express"
        elif word == "key" and item.value:
            found.keys.append(item.value)
        elif not word and item.blocks:
            _add(item.items, lists, found, depth_left)
        elif word == "any":
            found.networks += ANY
            return
        elif word == "none":
            return
        elif word == "localhost":
            found.networks += LOCAL
        elif word in lists and depth_left:
            if word not in found.read:
                found.read.add(word)
                _add(lists[word], lists, found, depth_left - 1)
        elif network := read_network(word):
            found.networks.append(network)
        else:
            found.problem = f"{word or 'an element'} is not an address, network or known acl"
            if word == "localnets":
                found.problem = "localnets is a different list on each machine; name the networks"


def read_update_policy(
    policy: Statement, zone: str, left: list[Problem]
) -> Iterator[Grant]:  # fmt: skip
    """Yield the grants in an ``update-policy`` statement of *zone* (named without the final dot).
    Rules that can't be imported are appended to *left*."""
    if policy.value.lower() == "local":
        what = "update-policy local: allow updates over the console, or with a key."
        left.append(Problem(policy.where, what))
    rules = [tuple(word.rstrip(".") or "." for word in rule.words) for rule in policy.items]
    if any(rule[0].lower() == "deny" for rule in rules if rule):
        # Importing the other rules without the deny rule could allow too much.
        left.append(Problem(policy.where, "update-policy: rules can't express deny."))
        return
    for rule, words in zip(policy.items, rules, strict=True):
        names = _names_of(words, zone)
        if names is None:
            what = f"update-policy: {' '.join(rule.words)} has no counterpart among rules."
            left.append(Problem(rule.where, what))
            continue
        types = tuple(word.partition("(")[0].upper() for word in words[3 + _has_name(words) :])
        yield Grant("update", key=words[1], names=names, types=() if "ANY" in types else types)


def _has_name(words: tuple[str, ...]) -> bool:
    return words[2].lower() != "zonesub"


def _names_of(words: tuple[str, ...], zone: str) -> tuple[str, ...] | None:
    """Return the names that a rule ``grant key type [name] [types]`` allows: () for the whole zone,
    or None if our rules can't express it."""
    if len(words) < 3 or words[0].lower() != "grant" or "*" in words[1]:
        return None
    key, name = words[1], words[3] if len(words) > 3 else ""
    match words[2].lower():
        case "zonesub":
            return ()
        case "name" if name:
            return (name,)
        case "subdomain" if name:
            return () if name == zone else (name, f"*.{name}")
        case "wildcard" if name.startswith("*."):
            return (name,)
        case "self":
            return (key,)
        case "selfsub":
            return (key, f"*.{key}")
        case "selfwild":
            return (f"*.{key}",)
    return None
