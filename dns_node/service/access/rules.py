"""The permission rules of accounts, in one language for all interfaces.

    allow update on example.com names _acme-challenge.* types TXT from 10.0.0.0/8 until 2027-01-31

``allow`` or ``deny`` is followed by one or more verbs (`VERBS`, or ``all``). The other clauses are
optional and restrict the rule: by zone, name, record type, client network, last valid day (UTC)
and, with ``through``, interface. ``*`` in a zone or name matches any characters. A rule that
allows only ``pause`` can also be restricted to ``devices``, whose names are percent-encoded.

The first rule that matches decides, and without one the request is refused. ``allow`` matches if it
covers all that is needed, and ``deny`` if it may cover any part of it.

A rule with ``principals`` is for clients that sign updates with Kerberos, and not for those that
authenticate as the account. It has no effect until `rules_for_principal` has resolved it.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from functools import lru_cache
from urllib.parse import unquote

from dns_node.cluster.operations.needs import EXCEPTIONS, PAUSE, PRINCIPALS_CLAUSE, Need, is_denial
from dns_node.config.patterns import matches
from dns_node.config.spellings import ascii_pattern, network_hint
from dns_node.config.times import parse_day
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.answer.access import Networks
from dns_node.service.access.principals import (
    OWN_NAME,
    OWN_NAMES,
    OWN_POINTERS,
    check_pattern,
    is_machine,
    is_matched,
    own_name,
)
from dns_node.wire.names import ParseError, name_text, parse_name
from dns_node.wire.rdata import parse_type
from dns_node.wire.rrtypes import ANY, PTR

VERBS = {
    "read": "see zones, records, keys, the history, the settings and the state of the cluster",
    "update": "change the records of existing zones, except for SOA and NS at the apex",
    "apex": "change SOA and NS at the apex",
    "create": "create zones; clients that use the node as a resolver then get your answers for "
    "these names, not the public ones",
    "drop": "delete zones",
    "checks": "give pools checks and members to check; the nodes then connect to any address and "
    "port that the account names, and show it the result",
    "transfer": "copy whole zones to another server (AXFR, IXFR)",
    "notify": "announce that a zone has changed on its primary server",
    "keys": "change the key-value store; `names` are keys",
    "resolver": "read and empty the resolver's caches; with `read`, see the queries of clients",
    "settings": "change the settings of the cluster",
    EXCEPTIONS: "allow a site or give extra time, and undo that; pause blocking; see the devices, "
    "their next bedtimes, and recently blocked names. `settings` also allows these changes",
    PAUSE: "pause and resume the rules for all clients, for everybody or for one device; see the "
    "names and the pauses of the devices. `exceptions` and `settings` also allow pauses",
    "members": "add and remove nodes; whoever runs a node can change everything",
    "accounts": "create and delete accounts, and thereby grant any right, even to itself",
    "plain-http": "use the interface for DirectAdmin without HTTPS; anyone on the network path can "
    "then read the token. `all` does not include this",
}
"""The verbs of a rule, each with a description of the permission that it grants."""

PLAIN_HTTP = "plain-http"
NO_RIGHT = "allow notify on invalid"
"""The rule of an account that may do nothing; every account needs a rule."""

DAY_S = 86_400

TRANSFER_OVER_TLS = "xot"
INTERFACES = ("http", "directadmin", "dns", TRANSFER_OVER_TLS)
"""The interfaces that accounts can use. ``dns`` includes `TRANSFER_OVER_TLS`."""

_PARTS = ("on", "names", "types", "from", "until", "through")
_LAST_DAY = re.compile(
    rf"(?<=\suntil\s).{{1,80}}?(?=\s(?:{'|'.join(_PARTS)}|principals|devices)\s|$)", re.IGNORECASE
)
_DEVICES = "devices"
_WIDER_RIGHTS = {
    EXCEPTIONS: ("read", "resolver", "settings"),
    PAUSE: ("read", "resolver", "settings", EXCEPTIONS),
}
"""These rights are parts of wider ones, and must not bypass their denial."""
_PRINCIPAL_VERBS = ("update", "apex")
_EXAMPLE = "For example: allow read, update on example.com"


@dataclass(frozen=True, slots=True)
class Rule:
    """A rule parsed from *text*. Empty *zones*, *names*, *types* or *interfaces* (a subset of
    `INTERFACES`) mean no restriction. *until_ms* is Unix time. *principals* are patterns. *grantor*
    is the account from which a principal has the rule. *has_own_name* says that ``self`` was among
    the names before the rule was resolved for a machine. *devices* are names in lower case."""

    verbs: frozenset[str]
    zones: tuple[str, ...] = ()
    names: tuple[str, ...] = ()
    types: tuple[int, ...] = ()
    networks: Networks | None = None
    until_ms: int | None = None
    interfaces: tuple[str, ...] = ()
    text: str = field(default="", compare=False)
    is_denial: bool = False
    principals: tuple[str, ...] = ()
    grantor: str = ""
    has_own_name: bool = False
    devices: tuple[str, ...] = ()

    @property
    def has_own_pointers(self) -> bool:
        """Whether the rule also covers the PTR records that point to the machine."""
        is_named = bool(self.grantor) and OWN_POINTERS in map(str.lower, self.names)
        return is_named and PTR in (self.types or (PTR,))

    def allows(self, need: Need, address: str, now_ms: int, interface: str = "") -> bool:
        """Return whether this rule grants the permission *need* at *now_ms* to a client at
        *address* ('' for a local client) using *interface*."""
        if self.is_denial or not self._is_in_force(now_ms, interface):
            return False
        is_in_all = "all" in self.verbs and need.verb != PLAIN_HTTP
        is_included = is_in_all or (need.verb == PAUSE and EXCEPTIONS in self.verbs)
        if not is_included and need.verb not in self.verbs:
            return False
        if self.devices and (need.device or "").lower() not in self.devices:
            return False
        if self.networks is not None and not (address and self.networks.lists(address)):
            return False
        if self.types and need.rrtype not in self.types:
            return False
        if not self.zones and not self.names:
            return True
        names = self.names if need.is_key else tuple(map(plain_pattern, self.names))
        if need.is_key:
            return _is_listed(self.zones, need.zone) and _is_listed(names, need.name)
        return _covers(self.zones, need.zone) and _covers(names, need.name)

    def denies(self, need: Need, address: str, now_ms: int, interface: str = "") -> bool:
        """Return whether this rule denies any part of *need*; the arguments are those of `allows`.
        A client without an address counts as being in every network."""
        if not self.is_denial or not self._is_in_force(now_ms, interface):
            return False
        implied = _WIDER_RIGHTS.get(need.verb, ())
        if need.verb != "all" and self.verbs.isdisjoint(("all", need.verb, *implied)):
            return False
        if self.networks is not None and address and not self.networks.lists(address):
            return False
        if self.types and ANY not in self.types and need.rrtype not in (None, ANY, *self.types):
            return False
        if need.zone is not None and not _is_listed(self.zones, need.zone):
            return False
        names = self.names if need.is_key else tuple(map(plain_pattern, self.names))
        return need.name is None or _is_listed(names, need.name)

    def may_match_in(self, zone: str | None) -> bool:
        """Return False if none of the rule's names can lie in *zone*."""
        if not self.names or zone is None or zone == ".":
            return True
        if self.has_own_pointers and zone.endswith(".arpa"):
            return True
        ends = (plain_pattern(name).rpartition("*") for name in self.names)
        return any(
            f".{end}".endswith(f".{zone}") or (star and zone.endswith(end)) for _, star, end in ends
        )

    def _is_in_force(self, now_ms: int, interface: str) -> bool:
        if self.principals:
            return False
        is_included = interface == TRANSFER_OVER_TLS and "dns" in self.interfaces
        if self.interfaces and interface not in self.interfaces and not is_included:
            return False
        return self.until_ms is None or now_ms < self.until_ms


def _is_listed(patterns: tuple[str, ...], text: str | None) -> bool:
    if not patterns or text in patterns:
        return True
    return text is not None and any(matches(pattern, text) for pattern in patterns)


def _covers(patterns: tuple[str, ...], name: str | None) -> bool:
    """Return whether the domain *name* is listed. A dot within a label matches only such a dot, so
    ``*.a.example`` does not cover the sibling of a.example whose first label is "x.a"."""
    if name is None or "\\." not in name:
        return _is_listed(patterns, name)
    return _is_listed(tuple(map(_hide_inner_dots, patterns)), _hide_inner_dots(name))


def _hide_inner_dots(name: str) -> str:
    return re.sub(r"\\.", lambda escape: escape[0].replace(".", "\0"), name)


@lru_cache(maxsize=4096)
def parse_rule(text: str) -> Rule:
    """Parse the rule in *text*. Raises InputError with every problem."""
    parts, problems = split_clauses(text)
    fields = _Fields(parts)
    problems += fields.problems()
    if problems:
        raise InputError([Problem(text[:80], problem, _EXAMPLE) for problem in problems])
    return fields.rule(text)


def split_clauses(text: str) -> tuple[dict[str, list[str]], list[str]]:
    """Return the words of the rule *text* by clause, and the mistakes in its structure. Raises
    InputError if *text* is not a rule."""
    # No word of a rule has a space, so this one can't be mistaken for a zone or a name.
    first, *others = (each.replace(",", " ").split() for each in PRINCIPALS_CLAUSE.split(text))
    words = [*first, *(word for each in others for word in (" principals", *each))]
    if not words or words[0].lower() not in ("allow", "deny"):
        raise InputError([Problem(text[:80], "a rule begins with allow or deny.", _EXAMPLE)])
    part, problems = words[0].lower(), []
    parts: dict[str, list[str]] = {part: []}
    for word in words[1:]:
        # In other rules, this word can be a zone or a name.
        is_devices = word.lower() == _DEVICES and PAUSE in map(str.lower, parts[words[0].lower()])
        if word.lower() not in (*_PARTS, " principals") and not is_devices:
            parts[part].append(word)
            continue
        part = word.lower().strip()
        if part in parts:
            problems.append(f"{part} is given twice.")
        parts[part] = []
    problems += [f"expected a value after {part}." for part, found in parts.items() if not found]
    return parts, problems


class _Fields:
    """The words of a rule, grouped by clause."""

    def __init__(self, parts: dict[str, list[str]]):
        self._parts = parts
        self._verbs = parts["deny" if "deny" in parts else "allow"]

    def problems(self) -> Iterator[str]:
        """Yield a message for each invalid word."""
        for verb in self._verbs:
            if verb.lower() not in VERBS and verb.lower() != "all":
                yield f'"{verb[:40]}" is not a known verb; expected one of all, {", ".join(VERBS)}.'
        is_limited = "principals" in self._parts and "allow" in self._parts
        if is_limited and any(verb.lower() not in _PRINCIPAL_VERBS for verb in self._verbs):
            yield f"principals can be allowed only {' and '.join(_PRINCIPAL_VERBS)}."
        if _DEVICES in self._parts and ("deny" in self._parts or len(self._verbs) > 1):
            yield f"only a rule that allows {PAUSE}, and nothing else, can name devices."
        for read, part in (
            (parse_type, "types"),
            (_network, "from"),
            (_day_end_ms, "until"),
            (check_pattern, "principals"),
        ):
            for word in self._parts.get(part, ()):
                try:
                    read(word)
                except (ParseError, ValueError) as error:
                    yield f"{part}: {error}."
        for word in self._parts.get("through", ()):
            if word.lower() not in INTERFACES:
                yield f"through: {word[:40]} is not one of {', '.join(INTERFACES)}."
        if len(self._parts.get("until", ())) > 1:
            yield "until takes one whole day, such as 2027-01-31."

    def rule(self, text: str) -> Rule:
        """Return the `Rule`, whose source is *text*. Call this only if `problems` yields
        nothing."""
        parts = self._parts
        until = parts.get("until")
        return Rule(
            frozenset(verb.lower() for verb in self._verbs),
            tuple(map(plain_pattern, parts.get("on", ()))),
            tuple(parts.get("names", ())),
            tuple(map(parse_type, parts.get("types", ()))),
            Networks(parts["from"]) if "from" in parts else None,
            _day_end_ms(until[0]) if until else None,
            tuple(map(str.lower, parts.get("through", ()))),
            text,
            is_denial="deny" in parts,
            principals=tuple(parts.get("principals", ())),
            devices=tuple(unquote(word).lower() for word in parts.get(_DEVICES, ())),
        )


def device_word(name: str) -> str:
    """Return the *name* of a device as one word of a rule."""
    is_keyword = name.lower() in (*_PARTS, _DEVICES, "principals")
    return re.sub(
        "^." if is_keyword else r'[\s,;%"]',
        lambda found: "".join(f"%{octet:02X}" for octet in found[0].encode()),
        name,
    )


def with_renamed_devices(rule: Rule, renames: Mapping[str, str | None]) -> str | None:
    """Return the text of *rule* after *renames*, which has new names by old name in lower case, and
    None for a deleted device. Return None if none of the rule's devices is left."""
    if renames.keys().isdisjoint(rule.devices):
        return rule.text
    parts, _ = split_clauses(rule.text)
    names = (renames.get(name.lower(), name) for name in map(unquote, parts[_DEVICES]))
    parts[_DEVICES] = [device_word(name) for name in names if name]
    text = " ".join(f"{part} {', '.join(words)}" for part, words in parts.items())
    return text if parts[_DEVICES] else None


@lru_cache(maxsize=4096)
def plain_pattern(name: str) -> str:
    """Return a domain name or name pattern in normalized form: lower case, no final dot."""
    with suppress(ValueError):
        name = ascii_pattern(name) if "*" in name else name_text(parse_name(name))
    return name.lower().removesuffix(".") or "."


def _network(text: str) -> Networks:
    try:
        return Networks((text,))
    except ValueError:
        if hint := network_hint(text):
            raise ValueError(f"{text[:60]} is not a network. {hint.removesuffix('.')}") from None
        raise


def with_fixed_day(rule: str, now: datetime) -> str:
    """Return *rule* with a date in place of a day such as ``until friday``, which is read at the
    local time *now*. Anything else is left to `parse_rule`."""
    with suppress(ValueError):
        return _LAST_DAY.sub(lambda found: parse_day(found[0], now).isoformat(), rule, count=1)
    return rule


def _day_end_ms(text: str) -> int:
    """Return when the day *text* (yyyy-mm-dd) ends in UTC, as Unix time in ms. Raises ValueError if
    *text* is not a valid date."""
    day = datetime.strptime(text, "%Y-%m-%d").replace(tzinfo=UTC)
    return int(day.timestamp() + DAY_S) * 1000


@lru_cache(maxsize=1024)
def known_rules(texts: tuple[str, ...]) -> tuple[Rule, ...]:
    """Parse the rules in *texts*. A denial that this release can't parse denies everything; other
    such rules are skipped."""
    found = []
    for text in texts:
        try:
            found.append(parse_rule(text))
        except InputError:
            if is_denial(text):
                found.append(Rule(frozenset({"all"}), text=text, is_denial=True))
    return tuple(found)


def rules_for_principal(principal: str, account: str, rules: Iterable[Rule]) -> tuple[Rule, ...]:
    """Return those *rules* of *account* that apply to *principal*, with its own name in place of
    `OWN_NAME`. These are the rules that name it, and the denials that name no principals. The
    result is empty if none of them allows anything."""
    found, own = [], own_name(principal)
    for rule in rules:
        patterns = rule.principals or (("*",) if rule.is_denial else ())
        if not any(is_matched(each, principal, is_denial=rule.is_denial) for each in patterns):
            continue
        relative = [name.lower() for name in rule.names if name.lower() in OWN_NAMES]
        names = [name for name in rule.names if name.lower() not in OWN_NAMES]
        if own is not None:
            names += (name.removesuffix(OWN_NAME) + own for name in relative)
        elif relative and rule.is_denial and is_machine(principal):
            names = ["*"]  # It is not known which name is meant.
        if rule.is_denial and OWN_POINTERS in map(str.lower, names):
            names += ("*.in-addr.arpa", "*.ip6.arpa")  # Its addresses are not known here.
        if names or not rule.names:
            resolved = replace(rule, names=tuple(names), principals=(), grantor=account)
            found.append(replace(resolved, has_own_name=own is not None and OWN_NAME in relative))
    return () if all(rule.is_denial for rule in found) else tuple(found)


def find_bad_rules(texts: Iterable[str], where: str) -> list[Problem]:
    """Return the problems of the invalid rules in *texts*, which come from the setting *where*.
    Invalid rules allow nothing."""
    problems: list[Problem] = []
    for text in texts:
        try:
            if parse_rule(text).principals:
                hint = "Give the rule to an account."
                raise InputError([Problem(text[:80], "principals have no effect here.", hint)])
        except InputError as error:
            problems += (
                Problem(f"{where}: {one.where}", one.what, one.hint) for one in error.problems
            )
    return problems


TEMPLATES: dict[str, tuple[str, ...]] = {
    "administrator": ("allow all",),
    "operator": ("allow read, update, apex, create, drop, keys, resolver",),
    "viewer": ("allow read",),
    "parent": (f"allow {EXCEPTIONS}",),
    "pauser": (f"allow {PAUSE}",),
    "device-pauser": ("allow pause devices {device}",),
    "zone": ("allow read, update on {zone}",),
    "zone-viewer": ("allow read on {zone}",),
    # Only this interface keeps a server from changing other servers' zones.
    "directadmin": ("allow create, update, apex, drop through directadmin",),
    "certificates": ("allow update on {zone} names _acme-challenge.* types TXT",),
}
"""The rules of the predefined roles, by name. Some roles take a zone or a device."""


def role_parameter(role: str) -> str:
    """Return ``zone`` or ``device`` if *role* takes one, and otherwise ''."""
    found = re.search(r"{(\w+)}", TEMPLATES.get(role, ("",))[0])
    return found[1] if found else ""


def expand_role(text: str) -> tuple[str, ...]:
    """Return the rules for *text*, which is either a role from `TEMPLATES` with its parameter, or
    rules separated by semicolons. Raises InputError if the parameter is missing or unexpected."""
    word, _, value = text.strip().partition(" ")
    rules, parameter = TEMPLATES.get(word.lower()), role_parameter(word.lower())
    if rules is None:
        return tuple(rule.strip() for rule in text.split(";") if rule.strip())
    if bool(parameter) != bool(value.strip()):
        what = f"the role {word} takes {f'a {parameter}' if parameter else 'no zone or device'}."
        hint = "For example: viewer, zone example.com, or device-pauser Tablet"
        raise InputError([Problem("", what, hint)])
    device = device_word(value.strip("; "))  # The console puts semicolons around quoted words.
    return tuple(rule.format(zone=value.strip(), device=device) for rule in rules)
