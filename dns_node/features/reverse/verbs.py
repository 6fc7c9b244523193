"""The verb REVERSE."""

from collections.abc import Iterable, Iterator
from typing import Final

from dns_node.diagnostics.printable import counted
from dns_node.features.reverse import actions
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.options import NAMES, bad_line
from dns_node.service.actions.tables import table
from dns_node.service.actions.verb import Invocation, Verb, verb
from dns_node.service.actions.words import read_name

_FORMS: Final = """\
REVERSE                       list the zones whose addresses get PTR records
REVERSE ZONE                  show which of its addresses have none, and why
REVERSE ZONE on [NETWORK...]  keep PTR records for its addresses, or for those in the networks
REVERSE ZONE off [keep]       remove these PTR records; with keep, they become ordinary ones
PTR records go only into reverse zones that exist here. Those that somebody has set stay."""


@verb(Verb(
    "REVERSE [zone [on [network...] | off [keep]]]",
    "keep PTR records for the addresses of a zone", _FORMS,
    rank=122, is_write=True, options=NAMES, places="zone on|off",
))  # fmt: skip
def read_reverse(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of REVERSE. Raises InputError."""
    if not (words := text.split()):
        return Invocation(actions.list_reverse_sources, render=_list, read_only_form="REVERSE")
    read_name(words[0])
    path = {"zone": words[0]}
    match " ".join(words[1:]).lower().replace(",", " ").split():
        case []:
            show = actions.show_reverse_records
            return Invocation(show, path, render=_show, read_only_form="REVERSE zone")
        case ["on", *networks]:
            change = actions.ReverseChange(True, networks)
        case ["off"]:
            change = actions.ReverseChange(False)
        case ["off", "keep"]:
            change = actions.ReverseChange(False, keep=True)
        case _:
            raise bad_line("REVERSE has no such form.", "HELP REVERSE lists the forms.")
    return Invocation(actions.put_reverse_records, path, body=change)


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
    if rows := [(each.name, each.address, each.reason) for each in found.first_missing]:
        yield from table(("NAME", "ADDRESS", "WHY NOT"), rows)
    if found.missing > len(rows):
        yield f"and {found.missing - len(rows):,} more"
