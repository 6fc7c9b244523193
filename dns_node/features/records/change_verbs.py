"""The verbs that change records: ADD, REMOVE, REPLACE, HIDE, COMMENT and DROP."""

import re
from contextlib import suppress
from functools import partial

from dns_node.cluster.operations.comments import PutComments
from dns_node.cluster.operations.overlays import Hide, InView
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.cluster.operations.wording import rrset_name, rrset_text
from dns_node.cluster.operations.zones import DropZone
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.zone.record_line import ParsedRecord
from dns_node.features.records.typed_record import read_record, read_whole_record
from dns_node.features.views.actions import ClearQuery, delete_differences
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.options import (
    ADDING,
    NAMES,
    VIEW,
    ZONE,
    bad_line,
    refuse_mistyped_view,
    split_scope,
)
from dns_node.service.actions.replies import VerbReply, reply_to
from dns_node.service.actions.results import (
    Change,
    options_of,
    submit_change,
)
from dns_node.service.actions.verb import Invocation, Verb, verb
from dns_node.service.actions.words import (
    read_name,
    read_scope,
    read_type,
    read_words,
)
from dns_node.service.changes.answer import Answer, Done
from dns_node.service.changes.consequences import find_other_delegation
from dns_node.service.changes.request import (
    FORCE,
)
from dns_node.wire.names import name_text
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import ANY, NS

HIDE_USAGE = "HIDE name [type] view=NAME"
COMMENT_USAGE = "COMMENT name type [text]"

_RECORD_HELP = """The data is written as in a master file, or as in zfX.txt files:
  MX 10 mail.example.com.     MX ["mail.example.com.", 10]     TXT "any text"
Names are absolute, with or without the final dot."""
_ZONE_HELP = """With zone=NAME before the name, exactly that zone changes: use it for a delegation
or its glue if the zone below is here too."""
_VIEW_HELP = """With view=NAME, the view's own records change. They take the place of those
that the base zone has of that type at that name."""


@action(right=Access.BY_CHANGE)
async def change_records(call: Call) -> Answer:
    """Submit the change requested by one console command."""
    return await submit_change(call)


@verb(
    Verb(
        "ADD: name [ttl] TYPE data",
        "add one record",
        "Without a TTL the record takes that of its RRset, else the default; with one, the whole\n"
        "RRset gets it (RFC 2181 section 5.2). Adding a record that exists changes nothing.\n"
        "If no zone encloses the name, one is made at the registrable domain (for reverse names\n"
        "at the /24 or /64), with SOA and NS from the configuration. If that domain resolves\n"
        "already, the zone would hide its other names: add name-only to hold this one, or force.\n"
        f"{_RECORD_HELP}\n{_ZONE_HELP}\n{_VIEW_HELP}",
        rank=10,
        is_write=True,
        is_collected=True,
        options=ADDING,
        scope=(VIEW, ZONE),
        has_data=True,
        places="name type",
    )
)
def read_add(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of ADD: ``[view=name] [zone=name] name [ttl] TYPE rdata``."""
    view_name, zone, text = read_scope(text)
    refuse_mistyped_view(text)
    record, rdata = read_whole_record(text, "ADD")
    edit = Add.of(record.written_owner, record.rrtype, record.ttl_s, (rdata,), default_ttl_s)
    return _change_record("ADD", edit.in_zone(zone), view_name, record.written_owner, record)


@verb(
    Verb(
        "REMOVE: name TYPE [data]",
        "remove one record, or a whole RRset",
        "Without data all records of that type are removed; TYPE ANY means every type.\n"
        "Removing a record that does not exist changes nothing. A zone that ADD made vanishes\n"
        f"with its last record, unless an update or zone= has named it.\n{_ZONE_HELP}\n"
        "With view=NAME, the view's own records are removed; without data, so is a HIDE.",
        rank=20,
        is_write=True,
        is_collected=True,
        options=(*NAMES, FORCE),
        scope=(VIEW, ZONE),
        has_data=True,
        places="name type-there",
    )
)
def read_remove(text: str, default_ttl_s: int) -> Invocation:
    """Parse REMOVE's arguments, ``[view=name] [zone=name] name TYPE [rdata]``, ignoring a TTL."""
    view_name, zone, text = read_scope(text)
    record = read_record(text, "REMOVE: {name} A (or ANY, for all types)")
    rdatas = None if record.rdata is None else (record.rdata,)
    if record.rrtype == ANY and rdatas is not None:
        raise bad_line("ANY stands for every type and takes no data.")
    edit = Remove(record.owner, record.rrtype, rdatas, zone)
    return _change_record("REMOVE", edit, view_name, record.owner, record)


@verb(
    Verb(
        "REPLACE: name [ttl] TYPE data",
        "replace an RRset with this record",
        "For several records: REPLACE the first and ADD the others in one transaction.\n"
        f"{_RECORD_HELP}\n{_ZONE_HELP}\n{_VIEW_HELP}",
        rank=30,
        is_write=True,
        is_collected=True,
        options=ADDING,
        scope=(VIEW, ZONE),
        has_data=True,
        places="name type",
    )
)
def read_replace(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of REPLACE: ``[view=name] [zone=name] name [ttl] TYPE rdata``."""
    view_name, zone, text = read_scope(text)
    refuse_mistyped_view(text)
    record, rdata = read_whole_record(text, "REPLACE")
    edit = Replace.of(record.written_owner, record.rrtype, record.ttl_s, (rdata,), default_ttl_s)
    return _change_record("REPLACE", edit.in_zone(zone), view_name, record.written_owner, record)


def _change_record(
    verb_name: str, edit: Add | Remove | Replace, view_name: str, owner: bytes, record: ParsedRecord
) -> Invocation:
    name = name_text(owner)
    change = Change(InView(view_name, edit) if view_name else edit, name, _legacy(name, record))
    return Invocation(change_records, body=change, render=partial(_render_change, verb_name))


def _legacy(name: str, record: ParsedRecord) -> str:
    if record.written_rdata is None:
        return rrset_name(record.owner, record.rrtype)
    text = rrset_text(RRset(record.rrtype, record.ttl_s or 0, (record.written_rdata,)))
    if record.ttl_s is None:
        text = text.partition(" ")[2]
    return f"{name} {text}"


def _render_change(verb_name: str, answer: Answer, call: Call) -> VerbReply:
    options = options_of(call)
    reply = reply_to(answer, call.body.subject, options)
    if not isinstance(answer, Done) or options.is_dry_run:
        return reply
    return VerbReply((*_remind_of_parent(verb_name, call), *reply.lines), reply.exit_status)


def _remind_of_parent(verb_name: str, call: Call) -> tuple[str, ...]:
    """Return a warning if, after *call*, a zone's NS records differ from its parent's
    delegation."""
    change: Change = call.body
    edit, store = change.edit, call.api.store
    if not isinstance(edit, Add | Remove | Replace) or edit.rrtype != NS or edit.zone:
        return ()
    above = None
    # The change is already committed, so a read error here must not fail the command.
    with suppress(StoreError), store.snapshot() as snapshot:
        above = find_other_delegation(snapshot, edit.owner)
    if above is None or not call.actor.zone_reader(store.now_ms())(above):
        return ()
    return (
        f"warning: the delegation in {name_text(above)} has other name servers. To change it too, "
        f"write {verb_name}: zone={name_text(above)} {change.legacy}",
    )


@verb(
    Verb(
        HIDE_USAGE,
        "hide a name, or its records of one type, from a view",
        "The view has none of these records, whatever the base zone has now or later.\n"
        "REMOVE: name TYPE view=NAME ends that; for a whole name, the TYPE is ANY.",
        rank=40,
        is_write=True,
        is_collected=True,
        options=(*NAMES, FORCE),
        scope=(VIEW, ZONE),
        places="name type-there",
    )
)
def read_hide(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of HIDE: ``view=name [zone=name] name [type]``."""
    view_name, zone, text = read_scope(text)
    name, *kind = read_words(text, 1, 2, HIDE_USAGE)
    if not view_name:
        raise bad_line("HIDE needs a view.", f"Usage: {HIDE_USAGE}.")
    owner = read_name(name)
    edit = Hide(view_name, owner, read_type(kind[0]) if kind else ANY, zone)
    return Invocation(change_records, body=Change(edit, name_text(owner)))


@verb(
    Verb(
        COMMENT_USAGE,
        "set or remove the comment on records",
        "Without a text, the comment is removed. SHOW and EXPORT print it; DNS clients never\n"
        "see it. It is deleted with its records. Quote the text if it ends like an option.",
        rank=50,
        is_write=True,
        is_collected=True,
        options=NAMES,
        scope=(VIEW, ZONE),
        places="name type-there",
    )
)
def read_comment(text: str, default_ttl_s: int) -> Invocation:
    """Parse COMMENT's arguments, ``[zone=name] name type [text]``. The text may be quoted."""
    view_name, zone, text = read_scope(text)
    if view_name:
        raise bad_line("only records of the base zone take comments.")
    words = text.split(None, 2)
    name, kind = read_words(" ".join(words[:2]), 2, 2, COMMENT_USAGE)
    owner, comment = read_name(name), "".join(words[2:]).strip()
    if re.fullmatch(r'"[^"]*"', comment):
        comment = comment[1:-1]
    edit = PutComments(((owner, read_type(kind), comment),), zone)
    return Invocation(change_records, body=Change(edit, name_text(owner)))


@verb(
    Verb(
        "DROP zone",
        "delete a whole zone",
        "UNDO of its revision brings it back. With view=NAME, the zone stays, and only the\n"
        "differences of that view are deleted; without a zone, those in all zones.",
        rank=150,
        is_write=True,
        is_collected=True,
        options=(*NAMES, FORCE),
        scope=(VIEW,),
        places="zone",
    )
)
def read_drop(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of DROP: ``zone``, or ``view=name [zone]``."""
    scope, text = split_scope(text, VIEW)
    words = read_words(text, 0 if scope else 1, 1, "DROP zone")
    if scope:
        query = ClearQuery(zone=name_text(read_name(words[0])) if words else None)
        return Invocation(
            delete_differences, {"view": scope[VIEW]}, query, subject=f"DROP view={scope[VIEW]}"
        )
    apex = read_name(words[0])
    return Invocation(change_records, body=Change(DropZone(apex), name_text(apex)))
