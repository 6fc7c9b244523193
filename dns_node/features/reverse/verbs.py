"""The verb REVERSE."""

from collections.abc import Iterable, Iterator, Sequence
from typing import Annotated, Final

from dns_node.diagnostics.printable import counted
from dns_node.features.reverse import actions
from dns_node.features.reverse.remarks import describe_adoptable
from dns_node.service.actions.arguments import read_name, zone_names
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.grammar import Kind, form
from dns_node.service.actions.options import NAMES, bad_line
from dns_node.service.actions.tables import table
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.wire.names import reverse_name


def _read_zone(text: str) -> str:
    if name := reverse_name(text):
        hint = f"To look it up, write WHY {text}; to give it a name, write ADD: {name} PTR NAME"
        raise bad_line(f"{text} is an address, but REVERSE takes a zone like example.com.", hint)
    if reverse_name(text.partition("/")[0]):
        hint = f"To keep PTR records for a zone's addresses in it: REVERSE ZONE on {text[:50]}"
        raise bad_line(f"{text[:50]} is a network, not a zone.", hint)
    read_name(text)
    return text


ForwardZone = Annotated[str, Kind("ZONE", _read_zone, zone_names)]
Network = Annotated[str, Kind("NETWORK", str.lower)]

REVERSE: Final = Verb(
    "REVERSE",
    "keep PTR records for the addresses of a zone",
    "ZONE is the zone that has the A and AAAA records. PTR records go only into reverse zones that "
    "exist here. PTR records that were set by hand stay, but with adopt, those that match an "
    "address follow it from then on.",
    rank=122,
    topic=Topic.ZONES,
)


@form(
    REVERSE,
    "list",
    "list the zones whose addresses get PTR records",
    example="REVERSE list",
    also=("", "ls"),
)
def list_zones() -> Invocation:
    return Invocation(actions.list_reverse_sources, render=_list)


@form(
    REVERSE,
    "show ZONE",
    "show which addresses have no PTR record, and why",
    example="REVERSE show example.com",
    also=("ZONE",),
)
def show_zone(zone: ForwardZone) -> Invocation:
    return Invocation(actions.show_reverse_records, {"zone": zone}, render=_show)


@form(
    REVERSE,
    "ZONE on [NETWORK...] [adopt]",
    "keep PTR records for all addresses, or those in the networks",
    example="REVERSE example.com on 192.0.2.0/24",
    also=("on|add ZONE [NETWORK...] [adopt]",),
    writes=NAMES,
)
def turn_on(zone: ForwardZone, network: Sequence[Network] = (), adopt: bool = False) -> Invocation:
    change = actions.ReverseChange(True, " ".join(network).replace(",", " ").split(), adopt=adopt)
    return Invocation(actions.put_reverse_records, {"zone": zone}, body=change)


@form(
    REVERSE,
    "ZONE off [keep]",
    "remove these PTR records, or keep them as ordinary ones",
    example="REVERSE example.com off",
    also=("off|remove ZONE [keep]",),
    writes=NAMES,
)
def turn_off(zone: ForwardZone, keep: bool = False) -> Invocation:
    change = actions.ReverseChange(False, keep=keep)
    return Invocation(actions.put_reverse_records, {"zone": zone}, body=change)


def _list(found: actions.ReverseSources, call: Call) -> Iterable[str]:
    if not found.zones:
        return ["no zone has reverse records; turn them on with REVERSE ZONE on"]
    rows = [(each.zone, " ".join(each.networks) or "all") for each in found.zones]
    return table(("ZONE", "NETWORKS"), rows)


def _show(found: actions.ReverseState, call: Call) -> Iterator[str]:
    if not found.enabled:
        yield f"off; turn reverse records on with REVERSE {call.path['zone']} on"
        return
    where = f" for {' '.join(found.networks)}" if found.networks else ""
    total = counted(found.matching + found.missing, "address record")
    yield f"on{where}: a PTR record points back to {found.matching:,} of {total}"
    if found.adoptable:
        yield describe_adoptable(found.adoptable, call.path["zone"], found.networks)
    if rows := [(each.name, each.address, each.reason) for each in found.first_missing]:
        yield from table(("NAME", "ADDRESS", "WHY NOT"), rows)
    if found.missing > len(rows):
        yield f"and {found.missing - len(rows):,} more"
