"""Validation of zone data, for single nodes and for whole zones.

`check_node` runs for every node that a command changes when the command is applied.  `check_zone`
adds the rules that concern the whole zone.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from dns_node.config.cluster_settings import RECORDS_PER_TYPE, TYPES_PER_NAME
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.stored_messages import Reason, parse_stored
from dns_node.wire.names import ROOT, ancestors, is_subdomain, labels, name_text, parent
from dns_node.wire.rdata import is_meta_type, type_text
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import (
    AAAA,
    CDNSKEY,
    CDS,
    CNAME,
    DNAME,
    DNSKEY,
    KEY,
    MX,
    NS,
    NSEC,
    NSEC3,
    NSEC3PARAM,
    NXT,
    PTR,
    RRSIG,
    SIG,
    SOA,
    SRV,
    TXT,
    A,
)

RRSET_OCTETS_MAX = 65_535 - 12 - 255 - 4 - 11
"""An RRset must fit into one message, after header, question and OPT (RFC 1035 section 4.2.2)."""
_RECORD_OCTETS = 12  # a compressed owner, type, class, TTL, rdata length
RRSET_RECORDS_MAX = RRSET_OCTETS_MAX // _RECORD_OCTETS
NODE_OCTETS_MAX = 256 * 1024
"""Maximum total size of the records at one name.  Each change to the name reads and rewrites all of
them, on every cluster member."""

ITERATIONS_MAX = 2500
"""Maximum number of NSEC3 iterations.  RFC 5155 section 10.3 never allowed more, and every negative
answer computes several iterated hashes."""
ITERATIONS_VALIDATED = 50
"""Resolvers may treat a zone with more iterations as unsigned (RFC 9276 section 3.2), and many
do."""

ALLOWED_WITH_CNAME = frozenset((CNAME, SIG, KEY, NXT, NSEC))
_PLAIN = frozenset((A, AAAA, PTR, TXT, NSEC, NSEC3, DNSKEY, CDS, CDNSKEY))
"""Types that have no type-specific validation rules."""
_HOST_OFFSETS = {CNAME: 0, NS: 0, MX: 2, SRV: 6}
_SINGLE = {SOA: "RFC 2181 section 6.1", CNAME: "RFC 2181 section 10.1", DNAME: "RFC 6672 section 2"}


@dataclass(frozen=True, slots=True)
class ZoneLimits:
    """The cluster settings for the maximum number of records per RRset and of types per name. With
    *is_lenient*, a file may have the mistakes that other servers accept (`ZoneFinding`)."""

    records_per_type: int = RECORDS_PER_TYPE.default
    types_per_name: int = TYPES_PER_NAME.default
    is_lenient: bool = False


DEFAULT_LIMITS = ZoneLimits()


@dataclass(frozen=True, slots=True)
class ZoneFinding:
    """One rule violation at *owner*, caused by its RRset of type *rrtype*.

    - *is_warning*: it does not prevent the zone from loading.
    - *is_cname_clash*: a CNAME coexists with other data.  The legacy format loads this with a
      warning.
    - *is_outside*: the owner is outside the zone.  A file may contain such records, but a zone may
      not.
    - *is_over_limit*: there are more records or types than `ZoneLimits` allows.
    - *is_oversized*: the records at the name exceed `NODE_OCTETS_MAX`.
    - *is_root_server*: the record is ``NS .``.  Secondary zones keep it if the store's schema
      version is 3 or later, because RPZ feeds contain it.
    - *is_servable*: other secondary servers accept this mistake and the answers are unambiguous, so
      a secondary zone or a zone of DirectAdmin keeps the data.
    """

    owner: WireName
    rrtype: int
    text: str
    is_warning: bool = False
    is_cname_clash: bool = False
    is_outside: bool = False
    is_over_limit: bool = False
    is_oversized: bool = False
    is_root_server: bool = False
    is_servable: bool = False

    @property
    def message(self) -> Message:
        """The finding as a value. Its *text* is the line that an outcome stores."""
        return parse_stored(self.text)


def node_octets(node: Node) -> int:
    """Return how many octets the records of *node* have, each with its fixed fields."""
    octets = 0
    for rrset in node.values():
        for rdata in rrset.rdatas + rrset.signatures:
            octets += _RECORD_OCTETS + len(rdata)
    return octets


def check_node(
    owner: WireName, node: Node, is_apex: bool, limits: ZoneLimits = DEFAULT_LIMITS
) -> list[ZoneFinding]:
    """Return a finding for each rule that *node* breaks; none when it may be stored."""
    if _is_obviously_valid(node, is_apex, limits):
        return []
    found = [f for rrset in node.values() for f in _rrset_findings(owner, rrset, is_apex, limits)]
    shown = name_text(owner)
    if len(node) > limits.types_per_name:
        text = Reason.TOO_MANY_TYPES.line(
            shown, len(node), limits.types_per_name, TYPES_PER_NAME.name
        )
        found.append(ZoneFinding(owner, max(node), text, is_over_limit=True))
    if len(node) * RRSET_OCTETS_MAX > NODE_OCTETS_MAX < (octets := node_octets(node)):
        text = f"{shown}: the records of all types take {octets} octets; at most {NODE_OCTETS_MAX}"
        text += " are allowed at one name. Spread them over several names."
        found.append(ZoneFinding(owner, max(node), text, is_oversized=True))
    if CNAME in node and not ALLOWED_WITH_CNAME.issuperset(node):
        other = min(rrtype for rrtype in node if rrtype not in ALLOWED_WITH_CNAME)
        text = Reason.CNAME_CONFLICT.line(shown, _article(other), type_text(other))
        found.append(ZoneFinding(owner, CNAME, text, is_cname_clash=True))
    if DNAME in node and NS in node and not is_apex:
        text = Reason.DNAME_WITH_NS.line(shown)
        found.append(ZoneFinding(owner, DNAME, text, is_servable=True))
    return found


def _is_obviously_valid(node: Node, is_apex: bool, limits: ZoneLimits) -> bool:
    """Fast path: return True if *node* certainly breaks no rule, as is true of nearly all nodes."""
    if len(node) > limits.types_per_name or node_octets(node) > RRSET_OCTETS_MAX:
        return False
    for rrtype, rrset in node.items():
        count = len(rrset.rdatas)
        if count > limits.records_per_type:
            return False
        if rrtype in _PLAIN or (rrtype == SOA and is_apex and count == 1):
            continue
        is_free = rrtype in (NS, MX) or (rrtype == CNAME and count == len(node) == 1)
        if not is_free or any(host[1:2].isdigit() for host in host_targets(rrset)):
            return False
        if rrtype == NS and ROOT in rrset.rdatas:
            return False
    return True


def _rrset_findings(
    owner: WireName, rrset: RRset, is_apex: bool, limits: ZoneLimits
) -> Iterator[ZoneFinding]:
    rrtype, count = rrset.rrtype, len(rrset.rdatas)
    where = f"{name_text(owner)} {type_text(rrtype)}"
    if is_meta_type(rrtype) or rrtype == RRSIG:
        yield ZoneFinding(owner, rrtype, f"{where}: this type can't be stored")
    if rrtype == SOA and not is_apex:
        yield ZoneFinding(owner, rrtype, f"{where}: a SOA may only be at the zone's apex")
    if count > 1 and rrtype in _SINGLE:
        text = f"{where}: {count} records; one is allowed ({_SINGLE[rrtype]})"
        yield ZoneFinding(owner, rrtype, text)
    elif count > limits.records_per_type:
        text = f"{where}: {count} records; at most {limits.records_per_type} are allowed"
        text += f". To allow more, raise the cluster setting {RECORDS_PER_TYPE.name}."
        yield ZoneFinding(owner, rrtype, text, is_over_limit=True)
    octets = node_octets({rrtype: rrset})
    if octets > RRSET_OCTETS_MAX:
        text = f"{where}: the records take {octets} octets; a message holds {RRSET_OCTETS_MAX}"
        yield ZoneFinding(owner, rrtype, text)
    if rrtype == NSEC3PARAM:
        yield from _iteration_findings(owner, rrset)
    for target in host_targets(rrset):
        if _is_address(target):
            text = f"{where}: {name_text(target)[:-1]} is an address; a host name is required here"
            yield ZoneFinding(owner, rrtype, f"{text} (RFC 1035 section 3.3).", is_servable=True)
        elif target == ROOT and rrtype == NS:
            text = f"{where}: the root is not a server; name a host"
            yield ZoneFinding(owner, rrtype, text, is_root_server=True, is_servable=True)


def _iteration_findings(owner: WireName, rrset: RRset) -> Iterator[ZoneFinding]:
    iterations = max(int.from_bytes(rdata[2:4], "big") for rdata in rrset.rdatas)
    if iterations > ITERATIONS_VALIDATED:
        is_allowed = iterations <= ITERATIONS_MAX
        why = (
            "many resolvers treat the zone as unsigned"
            if is_allowed
            else f"at most {ITERATIONS_MAX} are allowed (RFC 5155 section 10.3)"
        )
        text = f"{name_text(owner)} NSEC3PARAM: {iterations} additional iterations; {why}."
        hint = "Sign it with none (RFC 9276)."
        yield ZoneFinding(owner, NSEC3PARAM, f"{text} {hint}", is_warning=is_allowed)


def host_targets(rrset: RRset) -> list[WireName]:
    """Return the host names that the records of *rrset* point to (CNAME, NS, MX, SRV)."""
    skip = _HOST_OFFSETS.get(rrset.rrtype)
    return [] if skip is None else [rdata[skip:] for rdata in rrset.rdatas]


def _is_address(name: WireName) -> bool:
    parts = labels(name)
    return len(parts) == 4 and all(part.isdigit() and int(part) < 256 for part in parts)


def _article(rrtype: int) -> str:
    text = type_text(rrtype)
    # "an" before types that are spelled out (an MX, an NS), "a" before those read as words (a SRV,
    # a LOC).
    return "an" if text[0] in "AEHMNRSX" and text not in ("SRV", "SOA") else "a"


def check_zone(
    origin: WireName,
    nodes: Mapping[WireName, Node],
    limits: ZoneLimits = DEFAULT_LIMITS,
    suspects: Sequence[WireName] | None = None,
) -> Iterator[ZoneFinding]:
    """Yield the errors and warnings for the whole zone at *origin*.

    Errors: no SOA or several, owners outside the zone, names below a DNAME (RFC 6672 section 2.4),
    and everything that `check_node` finds.  Warnings: no NS at the apex, hosts of NS, MX and SRV
    without an address in the zone (RFC 1912 section 2.8) or with a CNAME (RFC 2181 section 10.3),
    data hidden below a delegation, a signed zone without its signatures.

    If *suspects* is given, only these owners are checked individually; the caller knows that all
    other owners are valid.
    """
    apex = nodes.get(origin, {})
    if SOA not in apex:
        text = Reason.NO_SOA.line(name_text(origin))
        yield ZoneFinding(origin, SOA, text)
    if NS not in apex:
        text = f"{name_text(origin)} has no NS record at its apex; nothing can be delegated to it"
        yield ZoneFinding(origin, NS, f"{text} (RFC 1034 section 4.2.1).", is_warning=True)
    if DNSKEY in apex and SOA in apex and not apex[SOA].signatures:
        yield from _unsigned_findings(origin, nodes)
    may_hide = suspects is not None or any(
        DNAME in node or (NS in node and owner != origin) for owner, node in nodes.items()
    )
    for owner in nodes if suspects is None else suspects:
        node = nodes[owner]
        if not is_subdomain(owner, origin):
            text = f"{name_text(owner)} is outside the zone {name_text(origin)}"
            yield ZoneFinding(owner, min(node), text, is_outside=True)
            continue
        yield from check_node(owner, node, owner == origin, limits)
        yield from _pointer_findings(origin, nodes, owner, node)
        # NSEC3 records alone don't make their owner names exist, so a DNAME at the apex hides none
        # of them.
        if may_hide and owner != origin and not {NSEC3}.issuperset(node):
            yield from _hidden_findings(origin, nodes, owner, node)


def _unsigned_findings(origin: WireName, nodes: Mapping[WireName, Node]) -> Iterator[ZoneFinding]:
    """Yield a warning if a zone with an unsigned SOA still has NSEC or NSEC3 records."""
    if any(NSEC in node or NSEC3 in node for node in nodes.values()):
        text = (
            f"{name_text(origin)} has DNSKEY and NSEC or NSEC3 records but no RRSIG for its SOA:"
            " validating resolvers will refuse the zone if its parent has a DS record."
            " Load the file that the signer wrote."
        )
        yield ZoneFinding(origin, DNSKEY, text, is_warning=True)


def _pointer_findings(
    origin: WireName, nodes: Mapping[WireName, Node], owner: WireName, node: Node
) -> Iterator[ZoneFinding]:
    for rrtype in (NS, MX, SRV):
        for target in host_targets(node[rrtype]) if rrtype in node else ():
            there = nodes.get(target, {})
            what = f"{name_text(owner)} {type_text(rrtype)}: {name_text(target)}"
            if CNAME in there:
                text = f"{what} is a CNAME; name the host itself (RFC 2181 section 10.3)."
                yield ZoneFinding(owner, rrtype, text, is_warning=True)
            elif not _has_address(origin, target, nodes):
                # Below another zone cut, the address is the child zone's concern, unless it is
                # glue.
                is_glue = rrtype == NS and owner != origin
                inside = is_subdomain(target, owner) if is_glue else (
                    is_subdomain(target, origin) and not _below_cut(origin, target, nodes)
                )  # fmt: skip
                if inside and target != ROOT:
                    is_long = len(labels(target)) > len(labels(origin)) + 1
                    dot = ", or the final dot that the name lacks" * is_long
                    text = f"{what} has no address in this zone; add an A or AAAA record{dot}."
                    yield ZoneFinding(owner, rrtype, text, is_warning=True)


def _has_address(origin: WireName, name: WireName, nodes: Mapping[WireName, Node]) -> bool:
    """Return whether *name* has an address in the zone, if need be from a wildcard."""
    names = [name]
    if name not in nodes and name != origin and is_subdomain(name, origin):
        names = [b"\1*" + above for above in ancestors(parent(name))]
    return any(A in node or AAAA in node for node in (nodes.get(each, {}) for each in names))


def _below_cut(origin: WireName, name: WireName, nodes: Mapping[WireName, Node]) -> bool:
    for above in ancestors(name):
        if above == origin:
            return False
        if NS in nodes.get(above, {}):
            return True
    return False


def _hidden_findings(
    origin: WireName, nodes: Mapping[WireName, Node], owner: WireName, node: Node
) -> Iterator[ZoneFinding]:
    for above in ancestors(parent(owner)):
        there = nodes.get(above, {})
        if DNAME in there:
            text = Reason.BELOW_DNAME.line(name_text(owner), name_text(above))
            yield ZoneFinding(owner, min(node), text, is_servable=True)
        if above == origin:
            return
        if NS in there and not {A, AAAA}.issuperset(node):
            text = (
                f"{name_text(owner)} lies below the delegation {name_text(above)}: only its"
                " addresses are ever sent, as glue."
            )
            yield ZoneFinding(owner, min(node), text, is_warning=True)
            return
