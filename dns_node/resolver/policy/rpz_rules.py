"""Response policy zones (draft-vixie-dnsop-dns-rpz): parses records into rules.

The owner name of a rule encodes its trigger, the records its action.  A trigger becomes a key: one
octet for the `Trigger`, then a name, or a prefix length and a network address.
"""

import ipaddress
import re
from collections.abc import Iterable, Iterator, Mapping
from enum import IntEnum
from functools import lru_cache
from hashlib import sha256
from typing import Final

import msgspec

from dns_node.resolver.policy.pattern_syntax import PatternError, translate
from dns_node.wire.names import (
    NAME_OCTETS_MAX,
    ROOT,
    ParseError,
    from_labels,
    is_subdomain,
    is_wildcard,
    labels,
    name_text,
    parse_name,
)
from dns_node.wire.rdata import is_meta_type, rdata_text, type_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import (
    CDNSKEY,
    CDS,
    CNAME,
    DNAME,
    DNSKEY,
    DS,
    NS,
    NSEC,
    NSEC3,
    NSEC3PARAM,
    RRSIG,
    SOA,
    TXT,
    ZONEMD,
)

_NOT_DATA: Final = frozenset((
    NS, SOA, DNAME, DS, RRSIG, NSEC, DNSKEY, NSEC3, NSEC3PARAM, CDS, CDNSKEY, ZONEMD,
))  # fmt: skip
"""Types that belong to the policy zone itself: delegation, DNAME, DNSSEC."""

REASONS_MAX: Final = 20
"""Maximum number of skipped rules per zone version that are reported with a reason. The rest are
only counted."""

RuleKey = bytes


class Trigger(IntEnum):
    """The RPZ trigger types, in order of precedence within a zone."""

    CLIENT_IP = 1
    QNAME = 2
    IP = 3
    NSDNAME = 4
    NSIP = 5
    PATTERN = 6
    """The query name matches a regular expression. This is a dns-node extension for ad blocker
    lists. PASSTHRU patterns take precedence over QNAME rules; other patterns come after them."""
    FILTER = 7
    """A line of an ad blocker's or Pi-hole's list that no other trigger can express, such as a rule
    for some clients or record types. This is a dns-node extension; the key holds the line."""

    @property
    def label(self) -> str:
        """The enum member's name for display: in lower case, with hyphens."""
        return self.name.lower().replace("_", "-")


_BY_LABEL: Final = {
    b"rpz-client-ip": Trigger.CLIENT_IP,
    b"rpz-ip": Trigger.IP,
    b"rpz-nsdname": Trigger.NSDNAME,
    b"rpz-nsip": Trigger.NSIP,
}
_QNAME: Final = bytes((Trigger.QNAME,))
_PATTERN: Final = b"\x0brpz-pattern\0"
_FILTER: Final = b"\x0arpz-filter\0"
_TEXTS: Final = {trigger: label.decode() for label, trigger in _BY_LABEL.items()}


class ActionKind(IntEnum):
    """The RPZ action types. DATA answers with the rule's local data."""

    NXDOMAIN = 1
    NODATA = 2
    PASSTHRU = 3
    DROP = 4
    TCP_ONLY = 5
    DATA = 6

    @property
    def label(self) -> str:
        """The enum member's name for display: in lower case, with hyphens."""
        return self.name.lower().replace("_", "-")


TARGETS: Final = {
    ROOT: ActionKind.NXDOMAIN,
    b"\x01*\0": ActionKind.NODATA,
    parse_name("rpz-passthru."): ActionKind.PASSTHRU,
    parse_name("rpz-drop."): ActionKind.DROP,
    parse_name("rpz-tcp-only."): ActionKind.TCP_ONLY,
}
_TARGET_TEXTS: Final = {kind: name_text(target) for target, kind in TARGETS.items()}


class Action(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The action of an RPZ rule. *rrsets* are its local data, possibly a CNAME."""

    kind: ActionKind
    ttl_s: int
    rrsets: tuple[RRset, ...] = ()


class RuleError(ValueError):
    """A rule is invalid and can't be applied. The message gives the reason."""


class SkippedRules:
    """The skipped rules of a zone: their *count*, and *reasons*, one line for each of the first
    `REASONS_MAX`."""

    def __init__(self) -> None:
        self.count = 0
        self.reasons: list[str] = []

    def add(self, rule: str, why: str) -> None:
        """Record that *rule*, given as the text of its owner name, was skipped for the reason
        *why*."""
        self.count += 1
        if len(self.reasons) < REASONS_MAX:
            self.reasons.append(f"{rule}: {why}")

    @property
    def example(self) -> str:
        """The first skipped rule with its reason, or '' if none was skipped."""
        return self.reasons[0] if self.reasons else ""


def read_rules(
    apex: WireName, nodes: Iterable[tuple[WireName, Mapping[int, RRset]]], left_out: SkippedRules
) -> Iterator[tuple[RuleKey, Action]]:
    """Yield the rules of a policy zone; invalid ones are added to *left_out*."""
    blocking: Mapping[int, RRset] | None = None
    block = None
    for owner, node in nodes:
        if owner == apex:
            continue
        try:
            if not is_subdomain(owner, apex):
                name = name_text(owner)
                raise RuleError(
                    f"the name is outside the policy zone {name_text(apex)}; in a zone file, write "
                    f"it without the final dot ({name[:-1]})"
                )
            relative_name = owner[: -len(apex)] + ROOT
            if (
                block and node is blocking and b"rpz-" not in relative_name
            ):  # fast path for block lists
                yield _QNAME + relative_name, block
                continue
            if is_pattern_rule(relative_name):
                yield read_pattern(node)
                continue
            if is_filter_rule(relative_name):
                yield filter_rule(read_filter_line(node))
                continue
            key = read_trigger(relative_name)
            action = read_action(relative_name, node, apex)
        except RuleError as error:
            left_out.add(name_text(owner), str(error))
            continue
        if action is not None:
            if action.kind is ActionKind.NXDOMAIN:
                blocking, block = node, action
            yield key, action


def read_trigger(name: WireName) -> RuleKey:
    """Convert a rule's owner *name*, relative to the apex, to its lookup key: the trigger type and
    the name or network to match. Raises RuleError."""
    if b"rpz-" not in name:
        return _QNAME + name
    parts = labels(name)
    trigger = _BY_LABEL.get(parts[-1])
    if trigger is None:
        if parts[-1].startswith(b"rpz-"):
            raise RuleError(f"{parts[-1].decode('ascii', 'replace')} is not a trigger")
        return _QNAME + name
    rest = parts[:-1]
    if trigger is Trigger.NSDNAME:
        if not rest:
            raise RuleError("the name before rpz-nsdname is missing")
        return bytes((trigger,)) + from_labels(rest)
    network = _network(rest)
    return address_key(trigger, network.prefixlen, network.network_address.packed)


def is_pattern_rule(name: WireName) -> bool:
    """Return whether the owner *name*, relative to the apex, marks a regular expression rule
    (``rpz-pattern``)."""
    return name.endswith(_PATTERN)


def is_filter_rule(name: WireName) -> bool:
    """Return whether the owner *name*, relative to the apex, marks a filter (``rpz-filter``)."""
    return name.endswith(_FILTER)


def read_filter_line(node: Mapping[int, RRset]) -> str:
    """Return the line in the TXT record of a filter. Raises RuleError."""
    rrset = node.get(TXT)
    if rrset is None or len(rrset.rdatas) != 1:
        raise RuleError("a filter must have exactly one TXT record")
    return b"".join(_strings(rrset.rdatas[0])).decode(errors="replace")


def filter_rule(line: str) -> tuple[RuleKey, Action]:
    """Return the rule for the filter *line*. Its action is a placeholder: the line says what to
    do."""
    return bytes((Trigger.FILTER,)) + line.encode(), _nxdomain_action(0)


@lru_cache
def _nxdomain_action(ttl_s: int) -> Action:
    return Action(ActionKind.NXDOMAIN, ttl_s)


def read_pattern(node: Mapping[int, RRset]) -> tuple[RuleKey, Action]:
    """Parse a regular expression rule from its TXT record. Raises RuleError.

    ``TXT "EXPRESSION"`` has the action NXDOMAIN. A second string selects another action, as in
    ``TXT "EXPRESSION" "rpz-passthru"``.
    """
    rrset = node.get(TXT)
    if rrset is None or len(rrset.rdatas) != 1:
        raise RuleError("a pattern rule must have exactly one TXT record")
    text, *target = _strings(rrset.rdatas[0])
    try:
        kind = TARGETS.get(parse_name(target[0].decode()) if target else ROOT)
        if kind is None or len(target) > 1:
            raise RuleError("the pattern may only be followed by one action, such as rpz-passthru")
        translate(text.decode())
    except UnicodeDecodeError:
        raise RuleError("the pattern is not UTF-8") from None
    except (PatternError, ParseError) as error:
        raise RuleError(str(error)) from None
    return bytes((Trigger.PATTERN,)) + text, Action(kind, rrset.ttl_s)


def _strings(rdata: bytes) -> list[bytes]:
    found, at = [], 0
    while at < len(rdata):
        found.append(rdata[at + 1 : at + 1 + rdata[at]])
        at += rdata[at] + 1
    return found


def address_key(trigger: Trigger, prefix: int, network: bytes) -> RuleKey:
    """Return the lookup key of a *trigger* rule for *network* with the prefix length *prefix*."""
    return bytes((trigger, prefix)) + network


def _network(parts: tuple[bytes, ...]) -> ipaddress.IPv4Network | ipaddress.IPv6Network:
    """Return the network that ``24.0.2.0.192`` or ``48.zz.1.db8.2001`` encodes; raises
    RuleError."""
    try:
        words = [part.decode("ascii") for part in reversed(parts)]
        prefix = words.pop()
        if not prefix.isdigit() or prefix == "0":
            raise ValueError(f"{prefix!r} is not a prefix length")
        is_ipv4 = len(words) == 4 and "zz" not in words
        if is_ipv4:
            return ipaddress.IPv4Network(f"{'.'.join(words)}/{prefix}")
        if words.count("zz") > 1:
            raise ValueError("zz may occur only once")
        text = ":".join("" if word == "zz" else word for word in words)
        if words and words[0] == "zz":
            text = ":" + text
        if words and words[-1] == "zz":
            text += ":"
        return ipaddress.IPv6Network(f"{text}/{prefix}")
    except (ValueError, IndexError) as error:
        raise RuleError(f"not an address prefix: {error}") from None


def read_action(
    relative_name: WireName, node: Mapping[int, RRset], apex: WireName
) -> Action | None:
    """Return the RPZ action that the records in *node* encode, or None if they encode none.

    *relative_name* is the owner name of the rule, relative to *apex*. Raises RuleError if the
    records are not a valid action.
    """
    only = node.get(CNAME) if len(node) == 1 else None
    if only is not None and only.rdatas == (ROOT,):  # fast path for block lists
        return _nxdomain_action(only.ttl_s)
    rrsets = [
        RRset(rrtype, rrset.ttl_s, rrset.rdatas, spelled_rdatas=rrset.spelled_rdatas)
        for rrtype, rrset in sorted(node.items())
        if rrtype not in _NOT_DATA and not is_meta_type(rrtype)
    ]
    if not rrsets:
        if NS in node or DNAME in node:
            raise RuleError("NS and DNAME records are not an action")
        return None
    ttl_s = min(rrset.ttl_s for rrset in rrsets)
    if CNAME not in node:
        return Action(ActionKind.DATA, ttl_s, tuple(rrsets))
    if len(rrsets) > 1 or len(rrsets[0].rdatas) > 1:
        raise RuleError("a CNAME must stand alone")
    target = rrsets[0].rdatas[0]
    kind = TARGETS.get(target)
    if kind is None and target == relative_name:
        kind = ActionKind.PASSTHRU  # legacy form of rpz-passthru
    if kind is not None:
        return Action(kind, ttl_s)
    parts = labels(target)
    if parts[-1].startswith(b"rpz-"):
        raise RuleError(f"the CNAME to {name_text(target)} is not an action")
    if target.endswith(apex) and target[: -len(apex)] + ROOT in TARGETS and apex != ROOT:
        raise RuleError(f"the CNAME to {name_text(target)} lacks its final dot")
    return Action(ActionKind.DATA, ttl_s, tuple(rrsets))


def compose_rules(apex: WireName, rules: Iterable[tuple[RuleKey, Action]]) -> Iterator[str]:
    """Yield each rule as zone file lines for the policy zone *apex*; the inverse of `read_rules`.
    Rules whose owner name would be too long are omitted."""
    key_octets_max = NAME_OCTETS_MAX + 2 - len(apex)
    last, rest = None, ""
    for key, action in rules:
        if len(key) > key_octets_max and key[0] not in (Trigger.PATTERN, Trigger.FILTER):
            continue
        if action is not last:  # Block lists mostly repeat one action.
            last, rest = action, ""
            if action.kind in _TARGET_TEXTS and apex != ROOT:
                rest = _compose_rule(apex, _QNAME + ROOT, action)
        if rest and key[:1] == _QNAME and len(key) > 2:
            yield name_text(key[1:]) + rest
        else:
            yield _compose_rule(apex, key, action)


def _compose_rule(apex: WireName, key: RuleKey, action: Action) -> str:
    if key[0] == Trigger.QNAME:
        owner = name_text(key[1:-1] + apex)
    elif key[0] == Trigger.PATTERN:
        text = key[1:].decode().replace("\\", "\\\\").replace('"', '\\"')
        target = "" if action.kind is ActionKind.NXDOMAIN else f' "{_TARGET_TEXTS[action.kind]}"'
        digest = sha256(key).hexdigest()[:32]
        return f'{digest}.rpz-pattern.{name_text(apex)} {action.ttl_s} TXT "{text}"{target}\n'
    elif key[0] == Trigger.FILTER:
        parts = [key[at : at + 255] for at in range(1, len(key), 255)]
        text = rdata_text(TXT, b"".join(bytes((len(part),)) + part for part in parts))
        return f"{sha256(key).hexdigest()[:32]}.rpz-filter.{name_text(apex)} 300 TXT {text}\n"
    else:
        owner = rule_text(apex, key)
    if action.kind in _TARGET_TEXTS:
        return f"{owner} {action.ttl_s} CNAME {_TARGET_TEXTS[action.kind]}\n"
    return "".join(
        f"{owner} {action.ttl_s} {type_text(rrset.rrtype)} {rdata_text(rrset.rrtype, rdata)}\n"
        for rrset in action.rrsets
        for rdata in rrset.written_rdatas
    )


def rule_text(apex: WireName, key: RuleKey) -> str:
    """Return the name of the rule *key* for display: its owner name in the policy zone *apex*, or
    the regular expression of a pattern rule, or the line of a filter."""
    trigger = Trigger(key[0])
    zone = "" if apex == ROOT else name_text(apex)
    if trigger is Trigger.PATTERN:
        return f"/{key[1:].decode()}/ of {zone}"
    if trigger is Trigger.FILTER:
        return f"{key[1:].decode()} of {zone}"
    if trigger is Trigger.QNAME:
        return name_text(key[1:]) + zone
    if trigger is Trigger.NSDNAME:
        return f"{name_text(key[1:])}{_TEXTS[trigger]}.{zone}"
    address = ipaddress.ip_address(key[2:])
    if isinstance(address, ipaddress.IPv4Address):
        words = str(address).split(".")
    else:
        # Python writes the end of an IPv4-mapped address with dots, which a rule can't have.
        text = str(address) if address.ipv4_mapped is None else f"::ffff:{key[-4:].hex(':', 2)}"
        before, zeros, after = re.sub(r"\b0+\B", "", text).partition("::")
        words = [word for word in before.split(":") if word]
        words += ["zz"] * bool(zeros) + [word for word in after.split(":") if word]
    return f"{key[1]}.{'.'.join(reversed(words))}.{_TEXTS[trigger]}.{zone}"


def redirect(target: WireName, qname: WireName) -> WireName:
    """Return the target of an alias for *qname*: in a target like ``*.garden.``, *qname* replaces
    the asterisk.  Raises NameParseError when the result is too long."""
    if not is_wildcard(target):
        return target
    return from_labels((*labels(qname), *labels(target)[1:]))
