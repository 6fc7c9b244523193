"""Guards against new zones that would shadow other people's domains.

A zone at the root or at a public suffix answers for every domain below it. Any other new zone hides
the existing names of its domain from clients of the resolver. Both checks can be overridden with
force.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum
from itertools import islice
from typing import Final

from dns_node.cluster.operations.command import Command, Operation
from dns_node.cluster.operations.operation import NewZone
from dns_node.cluster.operations.records import Add, Replace, find_additions
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.apex import candidate_apex, describe_public_domain
from dns_node.dns.zone.owner import Secondary, owner_of
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.service.reports.answer import OverrideHint, Refused
from dns_node.service.requests.mass_removal import HINT
from dns_node.service.requests.name_servers import EXAMPLE_DOMAINS
from dns_node.service.requests.request import FORCE, NAME_ONLY
from dns_node.wire.names import ancestors, is_wildcard, name_text, parse_name
from dns_node.wire.rdata import rdata_text, type_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import ALIAS, CNAME

NAMED_MAX: Final = 20
"""Maximum number of explicitly created zones per change that are checked for shadowing."""

_EXEMPT_DOMAINS: Final = EXAMPLE_DOMAINS | {parse_name("rpz.")}
"""Domains that may be shadowed without a warning. The example domains exist, but nobody depends on
them (RFC 2606 section 3). Block lists are stored below `rpz.`, which only appears to exist behind
an upstream that answers for every name."""


class Existence(Enum):
    """The result of looking up a domain: it is a zone apex, or some other existing name."""

    ZONE = "zone"
    NAME = "name"


Known = Mapping[WireName, Existence]
"""The domains known to resolve. A missing domain does not resolve, or its status is unknown."""


@dataclass(frozen=True, slots=True)
class NewZones:
    """The zones that a change creates and that may hide existing names.

    *added* are the zones created automatically for names outside any zone: each apex maps to the
    first operation that needs it. *named* are the zones that the change creates explicitly.
    """

    added: Mapping[WireName, Add | Replace]
    named: tuple[WireName, ...]


def find_claim(snapshot: ZoneSnapshot, operations: Sequence[Operation]) -> Problem | None:
    """Return a problem if *operations* create a zone at the root or at a public suffix, which is
    only allowed with ``force``. Secondary zones listed in the settings are exempt; members of a
    catalog zone are not."""
    for zone in find_named(operations):
        owner = owner_of(zone)
        if isinstance(owner, Secondary) and owner.catalog is None:
            continue
        kind = describe_public_domain(zone.apex)
        if not kind or snapshot.zone(zone.apex) is not None:
            continue
        name = name_text(zone.apex)
        what = (
            f"the SOA record of the new zone is at {name}, {kind}: this cluster would say that all "
            "other names there don't exist."
        )
        if isinstance(owner, Secondary):
            return Problem("", what, f"If that is meant, list {name} in transfers.secondaries.")
        return Problem("", what, HINT)
    return None


def find_named(operations: Iterable[Operation]) -> Iterator[NewZone]:
    """Yield the zones that *operations* explicitly create unless they already exist."""
    return filter(None, (each.find_new_zone() for each in operations))


def may_make_zones(command: Command) -> bool:
    """Return whether *command* may create zones; most commands don't."""
    return bool(command.candidates) or any(find_named(command.operations))


def find_new_zones(
    snapshot: ZoneSnapshot, operations: Sequence[Operation], *, is_name_only: bool
) -> NewZones:
    """Return the zones that *operations* would create, to be checked for shadowing. Explicitly
    created zones are omitted if there are more than `NAMED_MAX`, as in a bulk import."""
    added: dict[WireName, Add | Replace] = {}
    for each in find_additions(operations):
        if snapshot.enclosing_zone(each.owner) is None:
            apex = each.owner if is_name_only else candidate_apex(each.owner)
            if _EXEMPT_DOMAINS.isdisjoint(ancestors(apex)):
                added.setdefault(apex, each)
    named = (
        zone.apex
        for zone in find_named(operations)
        if snapshot.zone(zone.apex) is None and _EXEMPT_DOMAINS.isdisjoint(ancestors(zone.apex))
    )
    some = tuple(islice(named, NAMED_MAX + 1))
    return NewZones(added, some if len(some) <= NAMED_MAX else ())


def refuse_hiding(new: NewZones, known: Known, operations: Sequence[Operation]) -> Refused | None:
    """Return a refusal if the automatically created zones in *new* would hide *known* domains,
    otherwise None. A zone whose apex is the added name itself is refused only if that name is
    already the apex of a zone elsewhere."""
    hidden = {
        apex: change
        for apex, change in new.added.items()
        if known.get(apex) is Existence.ZONE or (apex in known and apex != change.owner)
    }
    if not hidden:
        return None
    problems = tuple(Problem("", _why(apex)) for apex in hidden)
    apex, change = next(iter(hidden.items()))
    is_alone = len(operations) == 1
    ways = []
    if not any(each == one.owner or is_wildcard(one.owner) for each, one in hidden.items()):
        effect = "hold only this name" if is_alone else "hold only these names"
        ways.append(OverrideHint(NAME_ONLY, effect, _line(change, NAME_ONLY) if is_alone else ""))
    what = name_text(apex).removesuffix(".") if len(hidden) == 1 else "these domains"
    effect = f"take over all of {what}"
    ways.append(OverrideHint(FORCE, effect, _line(change, FORCE) if is_alone else ""))
    return Refused(Code.NEEDS_FORCE, problems, ways=tuple(ways))


def _why(apex: WireName) -> Message:
    name = name_text(apex)
    return Message.error(
        "domain_exists",
        "{zone:public} resolves at present. A zone for it here would hide its other names from the "
        "clients of the resolver",
        Hint(
            "; LOCAL add gives them a name without a zone.",
            page=". For a single name, add a local name instead.",
        ),
        zone=name,
    )


def _line(change: Add | Replace, option: str) -> str:
    """Return the console command for *change* with *option*, or '' if it needs several lines."""
    if len(change.rdatas) != 1:
        return ""
    rrtype = change.rrtype
    if rrtype == CNAME and option == NAME_ONLY:
        rrtype = ALIAS  # A CNAME is not allowed at a zone apex (RFC 1034 section 3.6.2).
    verb = "ADD" if isinstance(change, Add) else "REPLACE"
    ttl = "" if change.ttl_s is None else f"{change.ttl_s} "
    name, data = name_text(change.owner).removesuffix("."), rdata_text(rrtype, change.rdatas[0])
    return f"{verb}: {name} {ttl}{type_text(rrtype)} {data} {option}"
