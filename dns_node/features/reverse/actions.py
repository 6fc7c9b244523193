"""The actions that turn reverse records on and off for a zone, and show their state."""

from ipaddress import ip_address
from typing import Final

from msgspec import Struct

from dns_node.cluster.operations.conditions import ZoneIs
from dns_node.cluster.operations.effects import Effects
from dns_node.cluster.operations.needs import plain
from dns_node.config.reverse_records import read_followed_zones
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.printable import counted
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.node_row import owner_key
from dns_node.features.reverse.marks import NewMark, write_marks
from dns_node.features.reverse.obstacles import Obstacle
from dns_node.features.reverse.plan import Plan
from dns_node.features.reverse.switches import SETTING, put_switch, switches_are
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed, ChangeOptions
from dns_node.service.actions.results import options_of
from dns_node.service.actions.versions import check_version, version_of
from dns_node.service.reports.answer import Answer
from dns_node.service.requests.request import Edits
from dns_node.service.requests.resources import Resource
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

MISSING_MAX: Final = 1000


class ReverseSource(Struct):
    """A *zone* whose addresses get PTR records: those in *networks*, or all if there are none."""

    zone: str
    networks: list[str]


class ReverseSources(Struct):
    """All zones whose addresses get PTR records."""

    zones: list[ReverseSource]


class MissingReverseRecord(Struct):
    """An *address* of *name* whose PTR record does not point back. *code* is the reason for
    programs, and *reason* for people."""

    name: str
    address: str
    code: str
    reason: str


class ReverseState(Struct):
    """Whether the addresses of a zone get PTR records, and in which *networks* (none: in all).
    *matching* address records have a PTR record that points back, and *missing* ones don't.
    *first_missing* lists up to 1,000 of those. *adoptable* of the matching PTR records were set by
    hand, and follow their address only after a change with *adopt*. *version* is that of
    *enabled* and *networks*, for `If-Match`."""

    enabled: bool
    networks: list[str]
    matching: int
    missing: int
    first_missing: list[MissingReverseRecord]
    adoptable: int = 0
    version: str = ""


class ReverseChange(Struct, forbid_unknown_fields=True):
    """Turns reverse records on or off. If there are *networks*, only their addresses get PTR
    records. Turning them off removes the PTR records, unless *keep* makes them ordinary ones.
    With *adopt*, existing PTR records that match an address follow it from now on."""

    enabled: bool
    networks: list[str] = []
    keep: bool = False
    adopt: bool = False


@action("GET /v1/reverse-records", ReverseSources, right=Need("read"))
async def list_reverse_sources(call: Call) -> ReverseSources:
    """List the zones whose addresses get PTR records."""
    zones = read_followed_zones(call.api.store.shared_snapshot().setting(SETTING))
    return ReverseSources([
        ReverseSource(name_text(apex), list(map(str, networks))) for apex, networks in zones.items()
    ])  # fmt: skip


def _right_to_read(call: Call) -> list[Need]:
    return [Need("read", plain(call.name("zone")))]


@action("GET /v1/zones/{zone}/reverse-records", ReverseState, right=_right_to_read)
async def show_reverse_records(call: Call) -> ReverseState:
    """Return whether the addresses of a zone get PTR records, and which of them have none."""
    apex, settings, keys = call.name("zone"), call.api.settings, call.api.store.keys()
    _require_zone(call.api.store.shared_snapshot(), apex)

    def describe(snapshot: LmdbSnapshot) -> ReverseState:
        state = _describe(Plan(snapshot, Effects(), settings, keys), apex)
        state.version = _version(snapshot, apex)
        return state

    return await call.api.store.plan(call.actor.name, describe)


def _version(snapshot: LmdbSnapshot, apex: WireName) -> str:
    networks = read_followed_zones(snapshot.setting(SETTING)).get(apex)
    return version_of(None if networks is None else list(map(str, networks)))


def _describe(plan: Plan, apex: WireName) -> ReverseState:
    if apex not in plan.hosts.zones:
        return ReverseState(False, [], 0, 0, [])
    plan.review([apex])
    pending = {(step.address, step.name) for step in plan.steps if step.name != step.now.followed}
    pairs = sorted(set(plan.hosts.search_zone(apex)), key=lambda p: (owner_key(p[1]), p[0]))
    missing = [
        (name, address, found)
        for address, name in pairs
        if (
            found := Obstacle.PENDING if (address, name) in pending else plan.explain(name, address)
        )
    ]
    first = [
        MissingReverseRecord(name_text(name), str(ip_address(address)), why.name.lower(), why.value)
        for name, address, why in missing[:MISSING_MAX]
    ]
    networks = list(map(str, plan.hosts.zones[apex]))
    adoptable = len(plan.adoptable_in(apex))
    return ReverseState(True, networks, len(pairs) - len(missing), len(missing), first, adoptable)


@action(
    "PUT /v1/zones/{zone}/reverse-records",
    Changed,
    right=Need("settings"),
    query=ChangeOptions,
    body=ReverseChange,
    is_versioned=True,
)
async def put_reverse_records(call: Call[ChangeOptions, ReverseChange]) -> Answer:
    """Turn reverse records on or off for a zone. The PTR records change in the same revision. This
    also needs the right to update PTR records in all zones."""
    apex, store, wanted = call.name("zone"), call.api.store, call.body
    if wanted.keep if wanted.enabled else wanted.networks or wanted.adopt:
        what = "networks and adopt are for turning reverse records on, keep for turning them off."
        raise ActionError.of(Code.INVALID, what)
    settings, keys = call.api.settings, store.keys()

    def edits(snapshot: LmdbSnapshot) -> Edits:
        if wanted.enabled or apex not in read_followed_zones(snapshot.setting(SETTING)):
            _require_zone(snapshot, apex)
        check_version(call.if_match, "The choice of reverse records", _version(snapshot, apex))
        put = put_switch(snapshot, apex, wanted.networks if wanted.enabled else None)
        effects = Effects(settings={put.name: put.value} if wanted.adopt else {})
        plan = Plan(snapshot, effects, settings, keys)
        marks = _adopt(plan, apex) if wanted.adopt else _release(plan, apex) if wanted.keep else []
        zones_read = (each for each in plan.store.preconditions() if isinstance(each, ZoneIs))
        return Edits(
            (put, *write_marks(marks)),
            (switches_are(snapshot), *zones_read),
            notes=(
                Message.note(
                    "adopted", "adopted {records:public}", records=counted(len(marks), "PTR record")
                ),
            )
            if wanted.adopt
            else (),
        )

    resources = Resource.setting(SETTING), Resource.zone(apex)
    return await store.change_as_planned(
        call.actor,
        resources,
        lambda: store.plan(call.actor.name, edits),
        options_of(call, call.query),
    )


def _adopt(plan: Plan, apex: WireName) -> list[NewMark]:
    """Return the marks for the ordinary PTR records that match addresses of the zone at *apex*."""
    plan.review([apex])
    steps = plan.adoptable_in(apex)
    return [NewMark(each.place.apex, each.place.owner, each.name) for each in steps]


def _release(plan: Plan, apex: WireName) -> list[NewMark]:
    """Return the marks that turn the PTR records for the zone at *apex* into ordinary ones."""
    found = ((place, plan.places.contents(place)) for place in plan.places.search_marked())
    return [
        NewMark(place.apex, place.owner, None)
        for place, now in found
        if now.followed and plan.hosts.zone_of(now.followed) == apex
    ]


def _require_zone(snapshot: LmdbSnapshot, apex: WireName) -> None:
    if snapshot.zone(apex) is None:
        raise ActionError.of(Code.NOT_FOUND, f"There is no zone {name_text(apex)}")
