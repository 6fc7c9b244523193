"""The verb DELEGATE."""

from collections.abc import Iterator
from typing import Final

from dns_node.diagnostics.printable import counted
from dns_node.features.delegations import actions
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.options import NAMES, bad_line
from dns_node.service.actions.verb import Invocation, Verb, verb
from dns_node.service.actions.words import read_name, read_words
from dns_node.service.changes.request import FORCE
from dns_node.wire.names import name_text

USAGE: Final = "DELEGATE zone [status | manual]"
_DETAILS: Final = """\
Creates the zone unless it exists, adds its NS records and glue to the zone above it, and
moves the records that it hides there into it. UNDO reverses all of that. From then on, the
DS record follows the zone's keys, and DROP removes the delegation with the zone.
Repeat the command after a change of the zone's name servers. It needs force to replace a
delegation to other servers.
status shows the delegation. manual leaves it to you again, and changes no record."""


@verb(Verb(
    USAGE, "delegate a zone from the zone above it", _DETAILS,
    rank=155, is_write=True, options=(*NAMES, FORCE), places="zone status|manual",
))  # fmt: skip
def read_delegate(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of DELEGATE. Raises InputError."""
    name, *words = read_words(text, 1, 2, USAGE)
    path, form = {"zone": name_text(read_name(name))}, "".join(words).lower()
    if form == "status":
        return Invocation(
            actions.show_delegation, path, render=_render, read_only_form="DELEGATE zone status"
        )
    if form not in ("", "manual"):
        raise bad_line(f"usage: {USAGE}.")
    return Invocation(actions.order_delegation, path, body=actions.DelegationOrder(not form))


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
        yield f"warning: {problem}"
