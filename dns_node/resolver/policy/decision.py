"""The input and output types of a policy check."""

import msgspec

from dns_node.dns.answer.client import Client
from dns_node.resolver.own_zones import OwnZones, no_zones
from dns_node.resolver.policy.rpz_rules import ActionKind
from dns_node.resolver.question import Outcome, Question, Security
from dns_node.wire.codes import SERVFAIL
from dns_node.wire.edns_codes import BOGUS_CODES
from dns_node.wire.rrset import WireName

Match = tuple[WireName, ActionKind]
"""The policy zone and the action of a rule that matched."""


class PolicyRequest(msgspec.Struct, frozen=True, gc=False):
    """The input of a policy check: a question, the client, and the query's DO and CD flags.
    *client* is None when a cached answer is being refreshed. Policy zones are skipped if
    *is_exempt* is set. The check adds to *matches* the rules that it follows or watches.
    *own_zones* looks names up in the zones that the client sees.
    *is_alias* says that the client has asked for an alias of the name, in our own zones."""

    question: Question
    client: Client | None = None
    is_do: bool = False
    is_cd: bool = False
    is_exempt: bool = False
    matches: list[Match] = []
    own_zones: OwnZones = no_zones
    is_alias: bool = False


class Resolve(msgspec.Struct, frozen=True, gc=False):
    """A request from a policy check to its caller: resolve *question*, and pass back the
    outcome."""

    question: Question


class Answered(msgspec.Struct, frozen=True, gc=False):
    """The decision to answer the client with *outcome*.

    *is_shared*: the outcome does not depend on the client and may be cached. *rule* names the
    policy rule that applied, '' for none. *is_rewritten* is true if that rule replaced the answer,
    and false if it let the answer pass.
    """

    outcome: Outcome
    is_shared: bool = True
    rule: str = ""
    is_rewritten: bool = False


class Dropped(msgspec.Struct, frozen=True, gc=False):
    """The decision to drop the query, because of *rule* in the policy zone *zone*."""

    rule: str
    zone: WireName


class Truncated(msgspec.Struct, frozen=True, gc=False):
    """The decision to send an empty reply with TC because of *rule*, so that the client retries
    over TCP. The reply is never cached."""

    rule: str


Decision = Answered | Dropped | Truncated


class ZoneServers(msgspec.Struct, frozen=True, gc=False):
    """The known servers of one zone: their names, their addresses, and the names without a known
    address."""

    zone: WireName
    names: frozenset[WireName]
    addresses: frozenset[bytes]
    without_address: tuple[WireName, ...] = ()


def is_bogus(outcome: Outcome) -> bool:
    """Return whether validation failed."""
    return outcome.security is Security.BOGUS or (
        outcome.rcode == SERVFAIL and any(error.code in BOGUS_CODES for error in outcome.errors)
    )
