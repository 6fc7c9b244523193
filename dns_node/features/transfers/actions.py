"""Requests about secondary zones, which are transferred from other nameservers."""

from typing import Final

from msgspec import Struct

from dns_node.cluster.operations.needs import plain
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.transfers.secondary_zones import SecondaryZones, describe_failure
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.arguments import Zone
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.grammar import form
from dns_node.service.actions.options import DRY_RUN
from dns_node.service.actions.replies import VerbReply, refused
from dns_node.service.actions.results import options_of
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.slices import in_slices
from dns_node.transfers.secondary_zone_state import CopyState
from dns_node.wire.names import name_text, parse_name


class CopyReport(Struct):
    """The state of a secondary zone, as seen by the responding node.

    *serial* is the local serial, or null before the first transfer. *primary_serial* is the serial
    received from the primary; it differs if the zone is signed here. *checked_ms* is when the zone
    was last known to be current (Unix time). *next_ms* is when this node checks next, or null if
    the leader does the checking. *primary* is the server contacted last, and *problem* says why
    that failed. *is_lower* is true if the primary's serial has gone backwards. If *is_expired*, the
    zone is not served.
    """

    zone: str
    serial: int | None
    primary_serial: int | None
    checked_ms: int
    next_ms: int | None
    primary: str
    problem: str
    is_lower: bool
    is_expired: bool


class CopyReports(Struct):
    """The secondary zones."""

    zones: list[CopyReport]


class Transferred(Struct):
    """The serial of a zone after it was transferred again."""

    zone: str
    serial: int | None


def _shown(state: CopyState, header: ZoneHeader | None) -> CopyReport:
    serial = None if header is None or state.serial is None else header.serial
    return CopyReport(
        state.name, serial, state.serial, state.good_ms, state.next_ms or None, state.primary,
        state.problem, state.is_lower, state.is_expired,
    )  # fmt: skip


def _right_to_retransfer(call: Call) -> list[Need]:
    return [Need(verb, plain(call.name("zone"))) for verb in ("apex", "update")]


def _render_retransfer(done: Transferred, call: Call) -> list[str]:
    line = f"OK {done.zone} serial {'none' if done.serial is None else done.serial}"
    if options_of(call).is_dry_run:
        line += " would be replaced by the primary's version (dry run: nothing was changed)"
    return [line]


def _explain_retransfer(error: Exception, call: Call) -> VerbReply | None:
    """Return the REFUSED reply for a failed RETRANSFER, or None for an unexpected *error*."""
    if not isinstance(error, ActionError):
        return None
    return refused(f"RETRANSFER {call.path['zone']}", error.problems[0].detail)


RETRANSFER: Final = Verb(
    "RETRANSFER",
    "copy a zone from its primary server again",
    "This works even if the primary's serial is lower than the local one. A dry run does not "
    "contact the primary.",
    rank=160,
    topic=Topic.ZONES,
)


@form(
    RETRANSFER,
    "ZONE",
    "transfer a secondary zone in full",
    example="RETRANSFER example.com",
    writes=(DRY_RUN,),
)
def retransfer_zone(zone: Zone) -> Invocation:
    return Invocation(
        SecondaryZoneActions.retransfer,
        {"zone": name_text(zone)},
        render=_render_retransfer,
        explain=_explain_retransfer,
    )


class SecondaryZoneActions:
    """Lists the secondary zones, and transfers one again on request."""

    def __init__(self, zones: SecondaryZones):
        self._zones = zones

    @action("GET /v1/copied-zones", CopyReports, right=Access.FILTERED)
    async def list_copies(self, call: Call) -> CopyReports:
        """List the secondary zones and the results of their last refresh checks."""
        reports, may_read_all = {}, call.may(Need("read"))
        with call.api.store.snapshot() as snapshot:
            async for state in in_slices(self._zones.states(), call.api.reactor):
                apex = parse_name(state.name)
                if may_read_all or call.may(Need("read", plain(apex))):
                    reports[state.name] = _shown(state, snapshot.zone(apex))
        return CopyReports([reports[name] for name in sorted(reports)])

    @action("POST /v1/copied-zones/{zone}/retransfer", Transferred, right=_right_to_retransfer)
    async def retransfer(self, call: Call) -> Transferred:
        """Transfer the whole zone again from its primary server, even if the primary's serial is
        lower."""
        apex = call.name("zone")
        if options_of(call).is_dry_run:
            if not self._zones.source(call.api.store.shared_snapshot(), apex):
                raise ActionError.of(Code.CONFLICT, f"{name_text(apex)} is not a secondary zone.")
        elif why := await self._zones.retransfer(apex):
            sentence = f"{why[0].upper()}{why[1:].removesuffix('.')}."
            raise ActionError.of(Code.CONFLICT, describe_failure(apex, sentence))
        with call.api.store.snapshot() as snapshot:
            zone = snapshot.zone(apex)
        return Transferred(name_text(apex), zone.serial if zone else None)
