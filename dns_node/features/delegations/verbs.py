"""The verb DELEGATE."""

from collections.abc import Iterator
from typing import Final

from dns_node.diagnostics.messages import warning_line
from dns_node.diagnostics.printable import counted
from dns_node.features.delegations import actions
from dns_node.service.actions.arguments import Zone
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.grammar import form
from dns_node.service.actions.options import NAMES
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.requests.request import FORCE
from dns_node.wire.names import name_text

DELEGATE: Final = Verb(
    "DELEGATE",
    "delegate a zone from the zone above it",
    "Delegating creates the zone unless it exists, adds its NS records and glue to the zone above "
    "it, and moves the records that it hides there into it. A new zone below a signed one is "
    "signed too. UNDO reverses all of that. From then on, the DS record follows the zone's keys, "
    "and removing the zone removes the delegation.\n\n"
    "Repeat the command after a change of the zone's name servers. It needs force to replace a "
    "delegation to other servers.",
    rank=155,
    topic=Topic.ZONES,
)
_OPTIONS: Final = (*NAMES, FORCE)


@form(
    DELEGATE,
    "ZONE",
    "delegate a zone, and maintain its DS record",
    example="DELEGATE lab.example.com",
    writes=_OPTIONS,
)
def delegate(zone: Zone) -> Invocation:
    order = actions.DelegationOrder(managed=True)
    return Invocation(actions.order_delegation, {"zone": name_text(zone)}, body=order)


@form(
    DELEGATE,
    "ZONE status",
    "show the delegation",
    example="DELEGATE lab.example.com status",
    also=("ZONE show",),
)
def show_delegation(zone: Zone) -> Invocation:
    return Invocation(actions.show_delegation, {"zone": name_text(zone)}, render=_render)


@form(
    DELEGATE,
    "ZONE manual",
    "stop maintaining the delegation; no record changes",
    example="DELEGATE lab.example.com manual",
    writes=_OPTIONS,
)
def release(zone: Zone) -> Invocation:
    order = actions.DelegationOrder(managed=False)
    return Invocation(actions.order_delegation, {"zone": name_text(zone)}, body=order)


def _render(found: actions.Delegation, call: Call) -> Iterator[str]:
    name = call.path["zone"]
    if found.parent is None:
        yield f"no zone above {name} is here"
        return
    if not found.name_servers:
        yield f"{found.parent} does not delegate {name}"
    elif found.managed:
        yield f"{found.parent} delegates {name} The DS record follows the zone's keys."
    else:
        yield f"{found.parent} delegates {name} The delegation is changed by hand."
    yield from (f"{name} IN NS {server}" for server in found.name_servers)
    yield from (f"{name} IN DS {ds}" for ds in found.ds)
    if found.managed and found.name_servers and not found.ds:
        yield f"There is no DS record now. DNSSEC {name} shows whether one is due, and when."
    if found.hidden:
        yield f"{found.parent} has {counted(found.hidden, 'record set')} that a zone {name} hides"
    if problem := found.fault or found.obstacle:
        yield warning_line(problem)
