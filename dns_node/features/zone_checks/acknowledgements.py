"""Acknowledged findings, which count neither for a check's verdict nor for alarms.

Each is a note of its zone (`note_keys`), so it is replicated, needs the right to update the zone,
can be undone, and is deleted with the zone.
"""

import msgspec

from dns_node.cluster.operations.conditions import ZoneIs
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.needs import Need, plain
from dns_node.cluster.operations.note_keys import acknowledgement_key
from dns_node.cluster.operations.note_values import parse_note
from dns_node.diagnostics.messages import Hint
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.zone_checks.findings import Acknowledgement, Finding, host_text
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed, ChangeOptions
from dns_node.service.actions.results import options_of, submit
from dns_node.service.actions.rights import to_read_zone
from dns_node.service.reports.answer import Answer
from dns_node.service.requests.request import Edits
from dns_node.store.rows import KEY_OCTETS_MAX, StoreSnapshot
from dns_node.wire.rrset import WireName


class Acknowledgements(msgspec.Struct):
    """The acknowledged findings of a zone, including those that no longer occur."""

    acknowledged: list[Acknowledgement]


def require_zone(snapshot: StoreSnapshot, apex: WireName) -> ZoneHeader:
    """Return the header of the zone at *apex*; raises ActionError if there is no such zone."""
    if (header := snapshot.zone(apex)) is None:
        what = f"There is no zone {host_text(apex)}."
        raise ActionError.of(Code.NOT_FOUND, what, Hint("ZONE list shows the zones."))
    return header


def read_acknowledged(snapshot: StoreSnapshot, apex: WireName) -> dict[str, Acknowledgement]:
    """Return the acknowledgements of the zone at *apex*, by the ids of their findings."""
    prefix = acknowledgement_key(apex)
    rows = snapshot.values(prefix) if len(prefix) <= KEY_OCTETS_MAX else ()
    return {key.removeprefix(prefix): parse_note(value, Acknowledgement) for key, value in rows}


def to_acknowledge(call: Call) -> list[Need]:
    """Require the rights to read and to update the whole zone in the path."""
    return [*to_read_zone(call), Need("update", plain(call.name("zone")))]


async def store_acknowledgement(call: Call[ChangeOptions], found: Finding) -> Answer:
    """Acknowledge the finding *found* in the zone of *call*. Raises ActionError."""
    apex, store, note = call.name("zone"), call.api.store, options_of(call, call.query).reason
    with store.snapshot() as snapshot:
        exists = ZoneIs(apex, require_zone(snapshot, apex).zone_id)
        entry = read_acknowledged(snapshot, apex).get(found.id)
    if entry is None or note not in ("", entry.note):
        entry = Acknowledgement(found.id, found.text, call.actor.name, store.now_ms(), note)
    put = PutKey(acknowledgement_key(apex, found.id), msgspec.json.encode(entry).decode())
    return await submit(call, Edits((put,), (exists,), reason="finding acknowledged"))


@action("GET /v1/zones/{zone}/check/acknowledged", Acknowledgements, right=to_read_zone)
async def list_acknowledged(call: Call) -> Acknowledgements:
    """List the acknowledged findings of the zone."""
    with call.api.store.snapshot() as snapshot:
        require_zone(snapshot, apex := call.name("zone"))
        return Acknowledgements([*read_acknowledged(snapshot, apex).values()])


@action(
    "DELETE /v1/zones/{zone}/check/acknowledged/{id}",
    Changed,
    right=to_acknowledge,
    query=ChangeOptions,
)
async def unacknowledge_finding(call: Call[ChangeOptions]) -> Answer:
    """Let an acknowledged finding count again."""
    apex, store = call.name("zone"), call.api.store
    delete = DeleteKey(acknowledgement_key(apex, call.path["id"]))
    await store.catch_up()
    with store.snapshot() as snapshot:
        if call.path["id"] not in read_acknowledged(snapshot, apex):
            what = f"No finding with this id is acknowledged in {host_text(apex)}."
            raise ActionError.of(Code.NOT_FOUND, what)
    return await submit(call, Edits((delete,), reason="acknowledgement withdrawn"))
