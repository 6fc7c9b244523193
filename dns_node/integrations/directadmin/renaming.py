"""ZONE hand-over: gives the zones of a renamed DirectAdmin server to its new host name."""

from itertools import batched
from typing import Annotated

from dns_node.cluster.operations.conditions import ZoneIsFrom
from dns_node.cluster.operations.zone_files import hand_over
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.owner import Panel, describe_owner
from dns_node.features.accounts.verbs import Account
from dns_node.features.zone_files.zone_verbs import ZONE
from dns_node.integrations.directadmin.comparison import find_owned
from dns_node.integrations.directadmin.requests import parse_hostname
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.grammar import Kind, form
from dns_node.service.actions.options import bad_line
from dns_node.service.actions.results import options_of
from dns_node.service.actions.verb import Invocation
from dns_node.service.changes.preparation import EDITS_MAX
from dns_node.service.reports.answer import Answer, Done, Refused
from dns_node.service.requests.request import Edits


def _read_host(text: str) -> str:
    try:
        return parse_hostname("" if text == "-" else text)
    except ValueError as error:
        raise bad_line(f"{error}.") from None


Host = Annotated[str, Kind("HOST", _read_host)]


@form(
    ZONE,
    "hand-over ACCOUNT OLD NEW",
    "give the zones of a DirectAdmin server to its new host name",
    example="ZONE hand-over da1 old.example.net new.example.net",
    writes=("wait", "dry-run", "reason"),
)
def rename_server(account: Account, old: Host, new: Host) -> Invocation:
    return Invocation(hand_over_zones, body=(Panel(account, old), new), subject=old)


@action(right=Need("all"))
async def hand_over_zones(call: Call[object, tuple[Panel, str]]) -> Answer:
    """Give all zones of a server to another host name of the same account."""
    (old, hostname), store = call.body, call.api.store
    zones = [(apex, owner) async for apex, _, owner in find_owned(call.api, old)]
    answer: Answer = Refused.because(Code.NOT_FOUND, f"no zone belongs to {describe_owner(old)}.")
    for batch in batched(zones, EDITS_MAX):
        edits = Edits(
            tuple(hand_over(apex, Panel(old.account, hostname, e.username)) for apex, e in batch),
            tuple(ZoneIsFrom.of(apex, old) for apex, _ in batch),
        )
        answer = await store.change(call.actor, edits, options_of(call))
        if not isinstance(answer, Done):
            break
    return answer
