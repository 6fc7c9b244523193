"""APPROVE: lets one removal pass that an alarm reports as held."""

from typing import Annotated, Final

from dns_node.cluster.operations.needs import Need
from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.grammar import Kind, form
from dns_node.service.actions.messages import Changed, ChangeOptions
from dns_node.service.actions.options import NAMES
from dns_node.service.actions.results import options_of
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.held_removals import HeldRemoval
from dns_node.service.reports.answer import Answer
from dns_node.service.requests.request import Edits


@action("POST /v1/held-removals/{id}/approve", Changed, right=Need("settings"), query=ChangeOptions)
async def approve_removal(call: Call[ChangeOptions]) -> Answer:
    """Allow one removal by a catalog, DirectAdmin or ExternalDNS. Its alarm has the id."""
    source, _, size = call.path["id"].rpartition(":")
    held = HeldRemoval(source, int(size) if size.isdecimal() and len(size) < 10 else 0)
    if not any(held.remedy.console in text for text in call.api.alarms.texts()):
        what = "No alarm names a held removal with this id. Its size may have changed."
        raise ActionError.of(Code.NOT_FOUND, what)
    edits = Edits((held.approval(call.api.store.now_ms()),))
    return await call.api.store.change(call.actor, edits, options_of(call, call.query))


APPROVE: Final = Verb(
    "APPROVE",
    "allow a mass removal that an alarm reports as held",
    "A catalog, DirectAdmin or ExternalDNS may not remove more than limits.mass_delete_percent at "
    "once. The alarm has the id of the removal. Other held removals stay held.",
    rank=165,
    topic=Topic.ZONES,
)


@form(APPROVE, "ID", "allow this removal", example="APPROVE catalog:zones.example:4", writes=NAMES)
def approve(id: Annotated[str, Kind("ID")]) -> Invocation:
    return Invocation(approve_removal, {"id": id}, subject=id)
