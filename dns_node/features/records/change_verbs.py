"""The verbs that change records: ADD, REMOVE, REPLACE, HIDE and COMMENT."""

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import partial
from typing import Annotated, Final

from msgspec import structs

from dns_node.cluster.operations.comments import PutComments
from dns_node.cluster.operations.overlays import Hide, InView
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.cluster.operations.wording import rrset_name, rrset_text
from dns_node.config.shared_settings import effective_value
from dns_node.diagnostics.errors import InputError, StoreError
from dns_node.diagnostics.messages import warning_line
from dns_node.dns.zone.record_line import ParsedRecord
from dns_node.features.records.record_verbs import Show, find_shown, note_local_name
from dns_node.features.records.typed_record import (
    NewRecord,
    OldRecord,
    read_record,
    read_whole_record,
)
from dns_node.features.schedule.scheduling import submit_timed
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.arguments import (
    Name,
    PresentType,
    View,
    Zone,
    find_similar_zone,
    read_text,
    read_type,
    types_at,
)
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.grammar import Kind, Remainder, form
from dns_node.service.actions.options import ADDING, NAMES, TIMES, ZONE, bad_line
from dns_node.service.actions.replies import Detail, VerbReply, reply_to
from dns_node.service.actions.results import Change, options_of
from dns_node.service.actions.tokens import Word
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.reports.answer import Answer, Done
from dns_node.service.reports.consequences import find_other_delegation
from dns_node.service.requests.request import FORCE
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import name_text, parse_name, reverse_name
from dns_node.wire.private_domains import LAN_ZONES
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import ANY, NS

_ADDING: Final = (*ADDING, *TIMES)
_REMOVING: Final = (*NAMES, FORCE, *TIMES)
_BLOCKED: Final = "recursion.policy.blocked_names"
_VIEW_OPTION: Final = re.compile(r"view=\S*|--view(=\S*)?", re.IGNORECASE)

_RECORD_HELP: Final = (
    "Write whole names, also in the data; the final dot is optional. The data is written as in a "
    "zone file. Put text in double quotes."
)
_ZONE_HELP: Final = (
    "With zone=ZONE before the name, exactly that zone changes. Use it for a delegation or its "
    "glue if the zone below is here too."
)
_VIEW_HELP: Final = (
    "With view=NAME, the view's own records change. They take the place of the base zone's "
    "records of that type at that name."
)

ADD: Final = Verb(
    "ADD:",
    "add one record",
    f"{_RECORD_HELP}\n\n"
    "A TTL applies to all records of that type at the name. Without one, the record takes their "
    "TTL, or else the default. Adding a record that exists changes nothing.\n\n"
    "If no zone encloses the name, one is made at the registrable domain (for reverse names, at "
    "the /24 or /64). If that domain resolves already, the zone would hide its other names: add "
    f"name-only to hold just this name, or force.\n\n{_ZONE_HELP}\n\n{_VIEW_HELP}",
    rank=10,
    topic=Topic.RECORDS,
    is_collected=True,
    has_data=True,
)
REMOVE: Final = Verb(
    "REMOVE:",
    "remove records",
    "The type ANY means every type. Removing a record that does not exist changes nothing. A zone "
    "that ADD made vanishes with its last record, unless an update or zone= has named it.\n\n"
    f"{_ZONE_HELP}\n\n"
    "With view=NAME, the view's own records are removed; without data, so is a HIDE.",
    rank=20,
    topic=Topic.RECORDS,
    is_collected=True,
    has_data=True,
)
REPLACE: Final = Verb(
    "REPLACE:",
    "replace all records of one type at a name",
    "For several records, REPLACE the first and ADD the others in one transaction.\n\n"
    f"{_RECORD_HELP}\n\n{_ZONE_HELP}\n\n{_VIEW_HELP}",
    rank=30,
    topic=Topic.RECORDS,
    is_collected=True,
    has_data=True,
)
HIDE: Final = Verb(
    "HIDE",
    "hide records from a view",
    "The view has none of these records, whatever the base zone has now or later. "
    "REMOVE: NAME TYPE view=NAME ends that; for a whole name, the type is ANY.",
    rank=40,
    topic=Topic.RECORDS,
    is_collected=True,
)
COMMENT: Final = Verb(
    "COMMENT",
    "set or remove the comment on records",
    "SHOW and EXPORT print the comment; DNS clients never see it. It is deleted with its records. "
    "Quote the text if it begins or ends like an option.",
    rank=50,
    topic=Topic.RECORDS,
    is_collected=True,
)


def warn_of_mistyped_zone(call: Call, answer: Done, owner: WireName) -> Iterator[str]:
    """Yield a warning if adding a record at *owner* has created such a zone, or a note if the
    new zone looks like the name of one machine in a local network."""
    # The creation of a zone always leaves a note.
    if not (answer.has_changed and answer.notes and call.read_filter().may_read_all):
        return
    with suppress(StoreError), call.api.store.snapshot() as snapshot:
        row = snapshot.history(answer.revision)
        for zone in row.zones if row else ():
            if zone.zone_id_before:
                continue
            name = name_text(owner).removesuffix(".")
            if meant := _find_meant(snapshot, zone.apex, owner):
                yield warning_line(
                    f"the zone {name_text(zone.apex)} is new. If you meant {meant}, write UNDO "
                    f"{answer.revision}"
                )
            elif zone.apex == owner and name.partition(".")[2] in LAN_ZONES:
                yield (
                    f"note: {name} is now a zone of its own. A machine in your network needs no "
                    f"zone and no name server: write UNDO {answer.revision}, then LOCAL add {name} "
                    "ADDRESS"
                )


def _find_meant(snapshot: StoreSnapshot, apex: WireName, owner: WireName) -> str:
    reverse = reverse_name(name_text(owner).removesuffix(".in-addr.arpa."))
    if reverse is None:
        similar = find_similar_zone(snapshot, name_text(apex).removesuffix("."))
        return similar if similar and parse_name(similar) != apex else ""
    found = snapshot.enclosing_zone(parse_name(reverse))
    return reverse if found and found[0] != apex else ""


@action(right=Access.BY_CHANGE)
async def change_records(call: Call[object, Change]) -> Answer:
    """Submit the change requested by one console command."""
    return await submit_timed(call, (call.body.edit,))


@form(
    ADD,
    "RECORD",
    "add a record to those that the name has",
    example=(
        "ADD: www.example.com A 192.0.2.1",
        "ADD: example.com 1h MX 10 mail.example.com",
        'ADD: example.com TXT "v=spf1 mx -all"',
    ),
    writes=_ADDING,
)
def add_record(record: NewRecord, *, view: View = "", zone: Zone | None = None) -> Invocation:
    new, rdata, warnings = read_whole_record(record, "ADD")
    edit = Add.of(new.written_owner, new.rrtype, new.ttl_s, (rdata,))
    return _change_record("ADD", edit.in_zone(zone), view, new, warnings)


@form(
    REMOVE,
    "RECORD",
    "remove one record; without data, all records of the type",
    example=("REMOVE: www.example.com A 192.0.2.1", "REMOVE: www.example.com ANY"),
    writes=_REMOVING,
)
def remove_records(record: OldRecord, *, view: View = "", zone: Zone | None = None) -> Invocation:
    old = read_record(record, "REMOVE: {name} ANY (for all types), or one type such as A")
    edit = Remove(old.owner, old.rrtype, None if old.rdata is None else (old.rdata,), zone)
    return _change_record("REMOVE", edit, view, old)


@form(
    REPLACE,
    "RECORD",
    "make this the only record of its type at the name",
    example="REPLACE: www.example.com A 192.0.2.2",
    writes=_ADDING,
)
def replace_record(record: NewRecord, *, view: View = "", zone: Zone | None = None) -> Invocation:
    new, rdata, warnings = read_whole_record(record, "REPLACE")
    edit = Replace.of(new.written_owner, new.rrtype, new.ttl_s, (rdata,))
    return _change_record("REPLACE", edit.in_zone(zone), view, new, warnings)


def _change_record(
    verb_name: str,
    edit: Add | Remove | Replace,
    view_name: str,
    record: ParsedRecord,
    warnings: tuple[str, ...] = (),
) -> Invocation:
    name = name_text(record.owner if isinstance(edit, Remove) else record.written_owner)
    change = Change(InView(view_name, edit) if view_name else edit, name, _legacy(name, record))
    render = partial(_render_change, verb_name)
    return Invocation(change_records, body=change, render=render, warnings=warnings)


def _legacy(name: str, record: ParsedRecord) -> str:
    if record.written_rdata is None:
        return rrset_name(record.owner, record.rrtype)
    text = rrset_text(RRset(record.rrtype, record.ttl_s or 0, (record.written_rdata,)))
    if record.ttl_s is None:
        text = text.partition(" ")[2]
    return f"{name} {text}"


def _render_change(verb_name: str, answer: Answer, call: Call[object, Change]) -> VerbReply:
    options = options_of(call)
    if isinstance(answer, Done) and answer.notes:  # One line needs no numbers for its parts.
        notes = (note.replace(change=0) for note in answer.notes)
        answer = structs.replace(answer, notes=tuple(notes))
    reply = reply_to(answer, call.body.subject, options)
    if not isinstance(answer, Done) or options.is_dry_run or options.is_timed:
        return reply
    is_addition = answer.has_changed and answer.replaced is None and options.operation is None
    if is_addition and isinstance(call.body.edit, Replace):
        note = Detail("note: found no record of this type to replace; check the name")
        reply = VerbReply((*reply.lines[:-1], note, reply.lines[-1]))
    if answer.notes and isinstance(call.body.edit, Add | Replace):
        doubts = map(Detail, warn_of_mistyped_zone(call, answer, call.body.edit.owner))
        reply = VerbReply((*reply.lines[:-1], *doubts, reply.lines[-1]), reply.exit_status)
    if not answer.has_changed and isinstance(call.body.edit, Remove):
        reply = VerbReply(
            (*reply.lines[:-1], *_look_elsewhere(call, call.body.edit, answer), reply.lines[-1])
        )
    return VerbReply((*_remind_of_parent(verb_name, call, answer), *reply.lines), reply.exit_status)


def _look_elsewhere(call: Call[object, Change], edit: Remove, answer: Done) -> Iterator[Detail]:
    """Yield notes about what may have been meant by *edit*, which removed nothing."""
    if not call.read_filter().may_read_all:
        return
    name = name_text(edit.owner).removesuffix(".")
    rrtype = None if edit.rrtype == ANY else edit.rrtype
    with suppress(StoreError, InputError):
        snapshot = call.api.store.snapshot_at(answer.revision)
        blocked = effective_value(call.api.settings, _BLOCKED, snapshot.setting(_BLOCKED))
        if any(each.rstrip(".") == name for each in blocked):
            yield Detail(f"note: this name is blocked; BLOCK remove {name} ends that")
        yield from note_local_name(call, snapshot, edit.owner)
        zone = find_shown(snapshot, call.api.settings, Show(edit.owner, rrtype, zone=edit.zone))
        if zone is None and "." not in name:
            yield Detail(f"note: no zone holds {name}; write the whole name with its zone")
        for view in zone.find_differing(edit.owner, rrtype) if zone else ():
            yield Detail(f"note: the view {view} differs here; for its records, add view={view}")


def _remind_of_parent(verb_name: str, call: Call[object, Change], answer: Done) -> tuple[str, ...]:
    """Return a warning if, after *call*, a zone's NS records differ from its parent's
    delegation."""
    change = call.body
    edit, store = change.edit, call.api.store
    if not isinstance(edit, Add | Remove | Replace) or edit.rrtype != NS or edit.zone:
        return ()
    above = None
    # The change is already committed, so a read error here must not fail the command.
    with suppress(StoreError):
        above = find_other_delegation(store.snapshot_at(answer.revision), edit.owner)
    if above is None or not call.read_filter().may_read_zone(above):
        return ()
    return (
        warning_line(
            f"the delegation in {name_text(above)} has other name servers. To change it too, write "
            f"{verb_name}: zone={name_text(above)} {change.legacy}"
        ),
    )


@form(
    HIDE,
    "NAME [TYPE]",
    "hide a name, or its records of one type",
    example="HIDE www.example.com view=kids",
    writes=_REMOVING,
)
def hide_records(
    name: Name, type_: PresentType = ANY, *, view: View, zone: Zone | None = None
) -> Invocation:
    return Invocation(change_records, body=Change(Hide(view, name, type_, zone), name_text(name)))


def _read_commented_type(text: str) -> int:
    try:
        return read_type(text)
    except InputError:
        hint = "The type comes before the text, as in: COMMENT www.example.com A the shop"
        raise bad_line(f'"{text[:40]}" is not a record type.', hint) from None


def _read_comment(words: Sequence[Word]) -> str:
    if any(_VIEW_OPTION.fullmatch(word.raw) and not word.is_after_options for word in words[-2:]):
        hint = "If the view is part of the comment, put the comment in double quotes."
        raise bad_line("only records of the base zone take comments.", hint)
    return read_text(words)


CommentedType = Annotated[
    int, Kind("TYPE", _read_commented_type, lambda at: types_at(at.snapshot, at.values["name"]))
]
CommentText = Annotated[str, Remainder(_read_comment, is_free_text=True, data_keys=(ZONE,))]


@form(
    COMMENT,
    "NAME TYPE [TEXT]",
    "set the comment; without a text, delete it",
    example="COMMENT www.example.com A the shop",
    writes=NAMES,
)
def comment_on(
    name: Name, type_: CommentedType, text: CommentText = "", *, zone: Zone | None = None
) -> Invocation:
    edit = PutComments(((name, type_, text),), zone)
    return Invocation(change_records, body=Change(edit, name_text(name)))
