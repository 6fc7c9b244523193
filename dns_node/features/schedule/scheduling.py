"""Turns a change that has a time to begin or to end into a pending change.

The change is tried as a dry run. Its effect is then stored as the old and the new records of
each record set.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from datetime import datetime
from functools import partial
from typing import Any, Final, cast

from msgspec import structs

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.comments import PutComments
from dns_node.cluster.operations.conditions import KeyIs
from dns_node.cluster.operations.draft import Draft
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.note_keys import parse_key, record_key, split_variant
from dns_node.cluster.operations.overlays import Hide, InView, PutInOverlay, with_default_ttl
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.config.times import EXAMPLES, is_recurring, parse_time
from dns_node.diagnostics.errors import StoreError
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.differences import HIDDEN
from dns_node.dns.zone.nsec_chain import OF_SIGNER
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.features.schedule.pending import (
    STATES,
    Author,
    Contents,
    Pending,
    Place,
    SetChange,
    compose,
    find_view_ids,
    list_pending,
    parse_pending,
    put_contents,
    put_pending,
    read_contents,
    time_text,
)
from dns_node.features.schedule.steps import (
    LOW_TTL_S,
    Steps,
    describe_place,
    entered,
    has_records,
    lead_ms,
    lowered,
    may_edit,
    stored_node,
    write,
)
from dns_node.service.actions.cname_hints import with_cname_hints
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed, TimedOptions
from dns_node.service.actions.results import (
    SCHEDULED,
    changed,
    make,
    options_of,
    submit_typed,
)
from dns_node.service.actions.times import local_now
from dns_node.service.changes.locked_changes import not_made
from dns_node.service.changes.preparation import ChangeContext
from dns_node.service.reports.answer import Answer, Done
from dns_node.service.requests.compose import suggest_zones
from dns_node.service.requests.request import Actor, Edits, Options
from dns_node.service.requests.resources import find_resources
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import NS, SOA
from dns_node.wire.soa import negative_ttl_s

SETS_MAX: Final = 4500
"""Maximum number of record sets and notes in one change, which leaves room for its keys."""
CHANGE_OCTETS_MAX: Final = 2 << 20
ACCOUNT_LIMITS: Final = 500, 4 << 20
"""Maximum number and total size of the pending changes of one account."""
CLUSTER_LIMITS: Final = 2000, 16 << 20
AHEAD_DAYS_MAX: Final = 730
_LATE_MS_MAX: Final = 60_000
"""A time to begin that has passed this recently means "now"."""


async def submit_timed(call: Call, operations: tuple[Operation, ...]) -> Answer:
    """Like `submit_typed`, but the console line may have a time to begin or to end."""
    if not options_of(call).is_timed:
        return await submit_typed(call, operations)
    if refusal := await call.api.store.refuse_if_behind():
        return refusal
    ttl_s = call.default_ttl_s()
    edits = Edits(tuple(with_default_ttl(each, ttl_s) for each in operations))
    return await schedule_edits(call, edits, options_of(call))


async def make_timed(call: Call, edits: Edits, wanted: TimedOptions) -> Changed:
    """Like `make`, but the request may have a time to begin or to end."""
    if not (options := options_of(call, wanted)).is_timed:
        return await make(call, edits, wanted)
    return changed(await schedule_edits(call, edits, options))


async def schedule_sets(
    call: Call, sets: Sequence[SetChange], options: Options, comments: Iterable[PutComments] = ()
) -> Answer:
    """Schedule the changes of up to `SETS_MAX` record *sets* in existing zones, and *comments*, as
    one change, for the times in *options*. It is refused unless each set has its old records now.

    The record sets are canonical and unsigned. Raises ActionError as `schedule_edits` does.
    """
    _check_count(len(sets))
    ordered = sorted(sets, key=lambda each: each.rrtype == HIDDEN)
    operations = tuple(write(each, each.new, names_zone=True) for each in ordered)
    conditions = tuple(has_records(each.place, each.old) for each in sets)
    return await schedule_edits(call, Edits((*operations, *comments), conditions), options)


async def schedule_edits(call: Call, edits: Edits, options: Options) -> Answer:
    """Schedule *edits* of records for the times in *options*; their preconditions must hold now.

    A note in the answer has the id of the pending change. Raises ActionError if a time is invalid,
    a limit is reached, or the edits can't be scheduled.
    """
    store, actor = call.api.store, call.actor
    _check_count(len(edits.operations))
    if not all(map(_is_about_records, edits.operations)):
        what = "Only changes of records can have a time to begin or to end."
        raise ActionError.of(Code.INVALID, what, "Change zones, keys and settings separately.")
    try:
        await store.verify_reads(actor)
    except StoreError as error:
        return not_made(error)
    remarks: list[Any] = []

    async def plan() -> Edits | Answer:
        period = _read_period(call, options)
        trial_options = structs.replace(options, is_dry_run=True, operation=None)
        trial = await store.change(actor, edits, trial_options)
        if not isinstance(trial, Done):
            return trial
        planner = partial(_plan, actor, edits, options, store.change_context(), period)
        pending, planned = await store.plan(actor.name, planner)
        if options.is_dry_run:
            note = Message.note(
                "would_schedule", "it would be made {period:public}", period=pending.period
            )
            return trial.with_notes(note, *planned.notes)
        remarks[:] = trial.consequences if pending.begin_ms > period[2] else ()
        return planned

    resources = await store.plan(actor.name, lambda snapshot: find_resources(snapshot, edits))
    answer = await store.change_as_planned(actor, resources, plan, options)
    if not isinstance(answer, Done) or options.is_dry_run:
        return with_cname_hints(call.api, edits, answer)
    # A repeated request gets only the outcome of the first, so the id is read from the history.
    notes = await store.plan(actor.name, partial(_announce, answer.revision))
    consequences = answer.consequences or tuple(remarks)
    return structs.replace(answer, notes=(*notes, *answer.notes), consequences=consequences)


def _check_count(count: int) -> None:
    if count > SETS_MAX:
        what = f"A scheduled change can have {SETS_MAX:,} record sets at most."
        raise ActionError.of(Code.INVALID, what, "Schedule several changes.")


def _is_about_records(operation: Operation) -> bool:
    if isinstance(operation, PutKey | DeleteKey):
        return _place_of_note(operation.key) is not None
    if isinstance(operation, PutInOverlay):
        return operation.overlay != POOLS
    if isinstance(operation, Add | Remove | Replace):
        return operation.rrtype not in OF_SIGNER
    return isinstance(operation, InView | Hide | PutComments)


def _place_of_note(key: str) -> Place | None:
    apex, owner, rrtype = parse_key(key) or (None, None, None)
    if apex is None or owner is None or rrtype is None:
        return None
    return apex, split_variant(key.split(" ")[1])[1], owner, rrtype


def _read_time(text: str, now: datetime, *, is_end: bool = False) -> int:
    try:
        at = parse_time(text, now, is_future=True, is_end=is_end)
    except ValueError as error:
        raise ActionError.of(Code.INVALID, f"{error}.", EXAMPLES) from None
    return round(at.timestamp() * 1000)


def _read_period(call: Call, options: Options) -> tuple[int, int | None, int]:
    """Return the begin, the end and the present time. Raises ActionError."""
    now_ms, now = call.api.store.now_ms(), local_now(call)
    begin_ms = now_ms if options.at is None else _read_time(options.at, now)
    end_ms = None
    if options.until is not None:
        # "at saturday 22:00 until 02:00" ends in that night, but "until in 3d" counts from now.
        begin = datetime.fromtimestamp(begin_ms / 1000, now.tzinfo)
        end_ms = _read_time(options.until, now, is_end=True)
        if end_ms <= begin_ms and is_recurring(options.until):
            end_ms = _read_time(options.until, begin, is_end=True)
    if options.duration_s is not None:
        end_ms = max(begin_ms, now_ms) + 1000 * options.duration_s
    if options.duration_s is not None and options.until is not None:
        what = "A change has either a duration or a time to end."
    elif begin_ms < now_ms - _LATE_MS_MAX:
        what = f"The time to begin has passed: it is {time_text(now_ms)} now."
    elif end_ms is not None and end_ms <= max(begin_ms, now_ms):
        what = f"The change would end before it begins, at {time_text(max(begin_ms, now_ms))}."
    elif (end_ms or begin_ms) > now_ms + AHEAD_DAYS_MAX * 86_400_000:
        what = f"A change can be scheduled {AHEAD_DAYS_MAX} days ahead at most."
    else:
        return max(begin_ms, now_ms), end_ms, now_ms
    raise ActionError.of(Code.INVALID, what)


def _plan(
    actor: Actor,
    edits: Edits,
    options: Options,
    context: ChangeContext,
    period: tuple[int, int | None, int],
    snapshot: LmdbSnapshot,
) -> tuple[Pending, Edits]:
    """Return the new pending change, and the edits that store it. If its first step is due, they
    take that too. Raises ActionError."""
    begin_ms, end_ms, now_ms = period
    view_ids = find_view_ids(snapshot, context.settings)
    contents = _find_contents(snapshot, actor, edits.operations, options, context, view_ids)
    sets, text = contents.sets, compose(contents)
    if not sets:
        what = "The records are as requested already, so there is nothing to schedule."
        hint = Hint("To let existing records expire, write REMOVE: with at=TIME.")
        raise ActionError.of(Code.CONFLICT, what, hint)
    _check_count(len(sets) + sum(any(each.notes) for each in sets))
    if (actor.rules and not actor.account) or not may_edit(snapshot, actor, sets, now_ms):
        raise ActionError.of(Code.FORBIDDEN, "The account may not change all affected records.")
    pending = Pending(
        context.rng.randbytes(4).hex(),
        Author(actor.interface, actor.name, actor.address, actor.account),
        snapshot.revision(),
        begin_ms,
        end_ms,
        (lead_ms((e, e.old) for e in sets), lead_ms((e, e.new) for e in sets)),
        len(text),
        options.reason,
        options.is_forced,
        options.is_name_only,
    )
    others = list_pending(snapshot)
    _check_limits(actor, pending, others)
    _check_overlaps(snapshot, pending, contents, others, view_ids, now_ms)
    planned = Edits(
        tuple(put_pending(snapshot, pending.id, pending)), (KeyIs(STATES + pending.id, None),)
    )
    if pending.due_ms <= now_ms:
        planned = Steps(snapshot, pending, contents, view_ids).advance(now_ms)
    parts = put_contents(pending.id, text) if begin_ms > now_ms or end_ms else ()
    return pending, replace(
        planned,
        operations=(*planned.operations, *parts),
        preconditions=(*edits.preconditions, *planned.preconditions),
        notes=tuple(_note_caches(snapshot, pending, sets, now_ms)),
    )


class _EnteredSnapshot:
    """Shows only the `entered` records of *snapshot*."""

    def __init__(self, snapshot: StoreSnapshot):
        self._snapshot = snapshot

    def __getattr__(self, name: str) -> Any:
        return getattr(self._snapshot, name)

    def node(self, zone_id: int, owner: WireName) -> Node | None:
        """Return the RRsets at *owner*."""
        return entered(self._snapshot.node(zone_id, owner)) or None


def _find_contents(
    snapshot: LmdbSnapshot,
    actor: Actor,
    operations: tuple[Operation, ...],
    options: Options,
    context: ChangeContext,
    view_ids: dict[str, str],
) -> Contents:
    """Return what *operations* would do, without the records that would be derived from that."""
    templates, _ = suggest_zones(
        snapshot, operations, context.settings, context.host, is_name_only=options.is_name_only
    )
    draft = Draft(
        cast(StoreSnapshot, _EnteredSnapshot(snapshot)), interface=actor.interface,
        candidates=templates, is_forced=False, has_several=False, actor=actor.name,
        proposed_at_ms=context.now.ms,
    )  # fmt: skip
    for operation in operations:
        operation.execute(draft)
    inner = (each.edit if isinstance(each, InView) else each for each in operations)
    rewritten = {getattr(each, "owner", None) for each in inner if not isinstance(each, Add)}
    notes = {_place_of_note(key): pair for key, pair in draft.keys.items() if pair[0] != pair[1]}
    sets = {each.place: each for each in _changed_sets(snapshot, draft, rewritten)}
    for place in filter(None, notes):
        rrset = entered(stored_node(snapshot, place)).get(place[3])
        known = sets.get(place) or SetChange(*place, rrset, rrset)
        sets[place] = structs.replace(known, notes=notes[place])
    new_zones = tuple(each.apex for each in draft.zones.values() if each.created_from)
    views = {view for _, view, _, _ in sets if view}
    sets_apex = any(a == o and a in new_zones and t in (SOA, NS) for a, _, o, t in sets)
    if draft.problems or sets_apex or not views <= view_ids.keys():
        what = "The change can be scheduled only when its zones and views exist."
        raise ActionError.of(Code.CONFLICT, what)
    return Contents(tuple(sets.values()), {view: view_ids[view] for view in views}, new_zones)


def _changed_sets(
    snapshot: LmdbSnapshot, draft: Draft, rewritten: set[WireName | None]
) -> Iterator[SetChange]:
    """Yield the record sets that differ in *draft*. Only names that are not *rewritten* can have
    mere additions."""
    for apex, zone in draft.zones.items():
        template = zone.created_from
        for view, nodes in (("", zone.nodes), *zone.overlay_nodes.items()):
            for owner, node in nodes.items():
                before, after = (
                    entered(stored_node(snapshot, (apex, view, owner, 0))),
                    entered(node),
                )
                if template and owner == apex and not view:
                    before = entered({SOA: template.soa, NS: template.ns})
                for rrtype in sorted({*before, *after}):
                    if (old := before.get(rrtype)) == (new := after.get(rrtype)):
                        continue
                    key = record_key(apex, owner, rrtype, view)
                    note = snapshot.value(key) if key and new is None else None
                    has_more = new is not None and {*(old.rdatas if old else ())} < {*new.rdatas}
                    is_addition = has_more and owner not in rewritten and rrtype != HIDDEN
                    yield SetChange(apex, view, owner, rrtype, old, new, (note, note), is_addition)


def _check_limits(actor: Actor, pending: Pending, others: Sequence[Pending]) -> None:
    if pending.size_octets > CHANGE_OCTETS_MAX:
        what = f"A scheduled change can take {CHANGE_OCTETS_MAX >> 20} MiB at most."
        raise ActionError.of(Code.INVALID, what, "Schedule several changes.")
    own = [each for each in others if actor.account and each.author.is_same(actor)]
    for who, counted, (count_max, octets_max) in (
        ("An account", own, ACCOUNT_LIMITS),
        ("The cluster", others, CLUSTER_LIMITS),
    ):
        size_octets = sum(each.size_octets for each in (*counted, pending))
        if len(counted) >= count_max or size_octets > octets_max:
            what = (
                f"{who} can have {count_max:,} pending changes with {octets_max >> 20} MiB at most."
            )
            raise ActionError.of(Code.CONFLICT, what, "Cancel some, or wait for them to finish.")


def _check_overlaps(
    snapshot: LmdbSnapshot,
    pending: Pending,
    contents: Contents,
    others: Sequence[Pending],
    view_ids: dict[str, str],
    now_ms: int,
) -> None:
    """Raise ActionError if the change and another would make each other fail."""

    def ends_before(first: Pending, second: Pending) -> bool:
        return first.end_ms is not None and first.end_ms < second.due_ms

    ours = {each.place: each for each in contents.sets}
    for other in others:
        is_untouched = not other.has_begun and not other.is_lowered
        is_apart = is_untouched and (ends_before(other, pending) or ends_before(pending, other))
        if other.problem or is_apart:
            continue
        are_active = other.has_begun and pending.begin_ms <= now_ms
        for theirs in read_contents(snapshot, other.id, view_ids).sets:
            own = ours.get(theirs.place)
            if own and not (are_active and own.is_addition and theirs.is_addition):
                what = f"{describe_place(own)} is part of the scheduled change {other.id}."
                hint = Hint(
                    f"Wait until that is over, or write SCHEDULE cancel {other.id}",
                    page="Wait until that is over, or cancel it.",
                )
                raise ActionError.of(Code.CONFLICT, what, hint)


def _note_caches(
    snapshot: LmdbSnapshot, pending: Pending, sets: Sequence[SetChange], now_ms: int
) -> Iterator[Message]:
    """Yield a note if resolvers may keep the earlier answers for longer than the low TTL."""
    if pending.begin_ms <= now_ms:
        return
    replaced = {each.place[:3] for each in sets if each.old and each.new is None}
    until_ms = 0
    for each in sets:
        if each.old and lowered(each, each.old) != each.old:
            until_ms = max(until_ms, now_ms + 1000 * each.old.ttl_s)
        elif each.old is None and each.new and each.place[:3] not in replaced:
            # Caches hold the records that a view inherits, or else that there are none.
            base = stored_node(snapshot, (each.apex, "", each.owner, 0)).get(each.rrtype)
            soa = stored_node(snapshot, (each.apex, "", each.apex, 0)).get(SOA)
            ttl_s = base.ttl_s if base else negative_ttl_s(soa) if soa else 0
            until_ms = max(until_ms, pending.begin_ms + 1000 * ttl_s)
    if until_ms > pending.begin_ms + 1000 * LOW_TTL_S:
        text = "resolvers may keep the earlier answers until {time:public}"
        yield Message.note("cached_answers", text, time=time_text(until_ms))


def _announce(revision: int, snapshot: LmdbSnapshot) -> list[Message]:
    """Return the note about the change that *revision* has scheduled."""
    row = snapshot.history(revision)
    found = filter(
        None, (parse_pending(each.key, each.after) for each in (row.keys if row else ()))
    )
    return [
        Message.note(
            SCHEDULED,
            "scheduled as {id:word}, {period:public}",
            Hint(f"; SCHEDULE cancel {each.id} cancels it"),
            id=each.id,
            period=each.period,
        )
        for each in found
    ]
