"""Decides who is responsible for a name, and which trust applies there.

Our own zones come first, unless a route or a delegation is closer. Local names come next. Among the
rest, the closest domain wins; a route wins a tie, and then a delegation. A copy of a public zone is
responsible for nothing: it only stands in for the servers of the original.

The answer path takes the first step by itself (`closest_zone`). The native core resolves no name
that an own zone encloses, so it only has to tell routes and special names from the public DNS.
"""

from collections.abc import Container
from enum import Enum, auto
from typing import Final

import msgspec

from dns_node.config.route_names import SHORT_NAMES_KEY
from dns_node.dns.answer.closest_zone import holding_name
from dns_node.resolver.own_zones import OwnData
from dns_node.resolver.question import Question
from dns_node.wire.names import ROOT, ancestors, parent
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import DNSKEY, DS, NS, SOA


class Source(Enum):
    """Where the answers for a name come from."""

    OWN_ZONE = auto()
    LOCAL_NAME = auto()
    ROUTE = auto()
    OWN_DELEGATION = auto()
    SPECIAL_NAME = auto()
    SHORT_NAMES_ROUTE = auto()
    PUBLIC = auto()


class Trust(msgspec.Struct, frozen=True):
    """The inputs to the validation of a name, other than the configured trust anchors.

    If one of our zones delegates the name, the chain of trust begins at that *cut*, with the zone's
    *ds* RRset; without one, the name is insecure. Each of the domains in *may_be_private* is
    insecure if the public DNS proves that it does not exist.
    """

    cut: WireName | None = None
    ds: RRset | None = None
    may_be_private: tuple[WireName, ...] = ()


PUBLIC_TRUST: Final = Trust()


class Responsible(msgspec.Struct, frozen=True):
    """The *source* that answers for the domain at *boundary*. Nothing that was learnt about names
    above *boundary* applies. *own* is what our zones have, and *route* the closest routed domain
    or the root, even if they are not responsible."""

    source: Source
    boundary: WireName
    own: OwnData | None
    route: WireName
    trust: Trust


_PUBLIC: Final = Responsible(Source.PUBLIC, ROOT, None, ROOT, PUBLIC_TRUST)


def find_responsible(
    question: Question,
    own: OwnData | None,
    routes: Container[WireName],
    *,
    recursive_routes: Container[WireName] = (),
    special: WireName | None = None,
    is_local_name: bool = False,
) -> Responsible:
    """Return who is responsible for *question*.

    *own* is what our zones have for it, and *special* is its special-use domain. *routes* has all
    routed domains; those in *recursive_routes* have no servers, so they can't be private.
    """
    if own is None and special is None and not routes and not is_local_name:
        return _PUBLIC
    qname, qtype = question.qname, question.qtype
    routed = [name for name in ancestors(qname) if name != ROOT and name in routes]
    route = next((name for name in routed if len(name) <= len(holding_name(qname, qtype))), ROOT)
    private = [name for name in routed if name not in recursive_routes]
    zone = None if own is None or own.is_copy else own
    cut, ds = (None, None) if zone is None else (zone.cut, zone.ds)
    source, boundary = Source.PUBLIC, ROOT
    if own is not None and own.is_copy and own.apex != ROOT:
        boundary = own.apex
        private.append(boundary)
    if zone is not None and cut is None and len(zone.apex) >= len(route):
        source, boundary = Source.OWN_ZONE, zone.apex
    elif is_local_name:
        source, boundary = Source.LOCAL_NAME, qname
    elif special is not None and all(len(special) > len(name) for name in (cut or b"", *routed)):
        source, boundary = Source.SPECIAL_NAME, special
    elif cut is not None and len(cut) > len(route):
        source, boundary = Source.OWN_DELEGATION, cut
    elif route != ROOT:
        source, boundary = Source.ROUTE, route
    elif _is_host_without_dot(question) and SHORT_NAMES_KEY in routes:
        source = Source.SHORT_NAMES_ROUTE
    return Responsible(source, boundary, own, route, Trust(cut, ds, tuple(private)))


def _is_host_without_dot(question: Question) -> bool:
    qname = question.qname
    return qname != ROOT and parent(qname) == ROOT and question.qtype not in (DNSKEY, DS, NS, SOA)
