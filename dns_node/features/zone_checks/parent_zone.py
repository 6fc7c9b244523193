"""Finds the parent of a zone on the Internet, and reads its delegation: NS, glue and DS records."""

from dataclasses import dataclass, field
from functools import partial
from itertools import batched
from typing import Final

from dns_node.dns.zone.signed import is_signed
from dns_node.features.zone_checks.findings import UncheckedError, host_text
from dns_node.features.zone_checks.internet import Internet, NoReplyError, gather, ip_version
from dns_node.features.zone_checks.lookups import Lookups
from dns_node.resolver.upstreams.address_table import address_text
from dns_node.wire.codes import AA, NOERROR, NXDOMAIN
from dns_node.wire.messages import Record
from dns_node.wire.names import ROOT, ancestors
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, DS, NS, RRSIG, A

ASKED_AT_ONCE: Final = 3
SERVERS_MAX: Final = 9
"""The parent's servers are asked a few at a time, until one returns the delegation."""


@dataclass(frozen=True, slots=True)
class Delegation:
    """What the zone *parent* says about a child. *servers* is empty if it does not delegate the
    child, and None if its servers answer from the child zone, which hides the delegation.
    *is_here* means that the parent is a zone of this cluster."""

    parent: WireName
    servers: frozenset[WireName] | None = frozenset()
    glue: dict[WireName, set[str]] = field(default_factory=dict)
    ds: frozenset[bytes] = frozenset()
    is_signed: bool = False
    is_here: bool = False

    def leads_to(self, server: WireName) -> bool:
        """Return whether the parent sends resolvers to *server*, or may do so."""
        return self.servers is None or server in self.servers

    @property
    def place(self) -> str:
        """Where the user changes the delegation, for use in a sentence."""
        zone = host_text(self.parent)
        return f"in the zone {zone}" if self.is_here else f"at the registrar or operator of {zone}"


async def find_delegation(apex: WireName, lookups: Lookups, internet: Internet) -> Delegation:
    """Return the delegation of the zone at *apex*. Raises UncheckedError."""
    if apex == ROOT:
        raise UncheckedError("the root zone has no parent", "Nothing needs to be done.")
    parent, servers = ROOT, (await internet.resolve(ROOT, NS, validates=False)).answer
    names = servers[0].rrset.rdatas if servers else ()
    for name in list(ancestors(apex))[-2:0:-1]:
        found = await lookups.step(name, NS, validates=False)
        if not found.exists:  # Nor does anything below it (RFC 8020).
            return Delegation(parent, is_here=await lookups.is_served_here(parent))
        if found.rdatas:
            parent, names = name, found.rdatas
    if await lookups.is_served_here(parent):
        return _read_own(parent, apex, lookups)
    lookups.allow(names)
    shuffled = internet.world.rng.sample(names, min(len(names), SERVERS_MAX))
    ask = partial(_ask_server, parent, apex, lookups, internet)
    hint = "Check again later, or on another node."
    problem = UncheckedError(f"no server of {host_text(parent)} answers this node", hint)
    hiding = []
    for batch in batched(shuffled, ASKED_AT_ONCE):
        results = await gather(map(ask, batch))
        problem = next((each for each in results if isinstance(each, UncheckedError)), problem)
        replies = [each for each in results if isinstance(each, Delegation)]
        if showing := [each for each in replies if each.servers is not None]:
            return _join(showing)
        hiding += replies
    if not hiding:
        raise problem
    return _join(hiding)


def _read_own(parent: WireName, apex: WireName, lookups: Lookups) -> Delegation:
    """Read the delegation from the store, because our servers would answer from the child zone."""
    cut = lookups.node_at(parent, apex)
    servers = frozenset(cut[NS].rdatas if NS in cut else ())
    glue = {}
    for name in servers:
        node = lookups.node_at(parent, name)
        rdatas = [rdata for each in (A, AAAA) if each in node for rdata in node[each].rdatas]
        glue[name] = set(map(address_text, rdatas))
    ds = frozenset(cut[DS].rdatas if DS in cut else ())
    return Delegation(parent, servers, glue, ds, is_signed(lookups.node_at(parent, parent)), True)


async def _ask_server(
    parent: WireName, apex: WireName, lookups: Lookups, internet: Internet, server: WireName
) -> Delegation | UncheckedError | None:
    """Return the delegation according to *server*, why it was not asked, or None if it fails. One
    address of each IP version is asked, which also shows whether this node can use both."""

    async def ask(address: str) -> Delegation | UncheckedError | None:
        try:
            return await _ask_address(parent, apex, internet, address)
        except NoReplyError:
            return None
        except UncheckedError as error:
            return error

    try:
        addresses, _ = await lookups.addresses(server)
    except UncheckedError as error:
        return error
    results = await gather(map(ask, {ip_version(each): each for each in addresses}.values()))
    replies = (each for each in results if isinstance(each, Delegation))
    return next(replies, results[0] if results else None)


async def _ask_address(
    parent: WireName, apex: WireName, internet: Internet, address: str
) -> Delegation | None:
    ds_reply = await internet.ask(address, apex, DS)
    if not ds_reply.flags & AA or ds_reply.rcode not in (NOERROR, NXDOMAIN):
        return None
    reply = await internet.ask(address, apex, NS)
    servers: frozenset[WireName] | None
    if reply.flags & AA and reply.rcode in (NOERROR, NXDOMAIN):
        servers = None if rdatas_in(reply.answer, apex, NS) else frozenset()
    elif not (servers := frozenset(rdatas_in(reply.authority, apex, NS))):
        return None
    glue: dict[WireName, set[str]] = {}
    for record in reply.additional:
        if record.rrtype in (A, AAAA) and record.owner in (servers or ()):
            glue.setdefault(record.owner, set()).add(address_text(record.rdata))
    has_signatures = any(each.rrtype == RRSIG for each in ds_reply.answer + ds_reply.authority)
    ds = frozenset(rdatas_in(ds_reply.answer, apex, DS))
    return Delegation(parent, servers, glue, ds, has_signatures)


def _join(replies: list[Delegation]) -> Delegation:
    """Return the first of *replies* with the glue of all. Raises UncheckedError if they differ."""
    first = replies[0]
    for other in replies[1:]:
        if (other.servers, other.ds) != (first.servers, first.ds):
            reason = f"the servers of {host_text(first.parent)} disagree about it"
            raise UncheckedError(reason, "If it was just changed, check again in a few minutes.")
        for name, addresses in other.glue.items():
            first.glue.setdefault(name, set()).update(addresses)
    return first


def rdatas_in(section: tuple[Record, ...], owner: WireName, rrtype: int) -> tuple[bytes, ...]:
    """Return the sorted data of the records in *section* with *owner* and *rrtype*."""
    found = {each.rdata for each in section if (each.owner, each.rrtype) == (owner, rrtype)}
    return tuple(sorted(found))
