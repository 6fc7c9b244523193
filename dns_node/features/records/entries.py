"""Read-only requests that parse typed or pasted input and return how the node interprets it.

Errors in the input are reported in a successful reply, together with the parts that were valid.
"""

from collections.abc import Callable, Iterable
from functools import partial
from typing import Annotated, Any, Final, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from dns_node.cluster.operations.needs import Need, plain
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.entered_names import (
    Context,
    Warn,
    read_owner,
    read_ttl,
    read_zone_name,
    trim,
)
from dns_node.dns.zone.entered_values import FIELDS, FieldParseError, read_fields, read_value
from dns_node.dns.zone.file_zone import find_file_zone, has_remarks
from dns_node.dns.zone.pasted_records import read_pasted
from dns_node.dns.zone.reading_limits import FileLimits, ReadBudget, TooLongError
from dns_node.dns.zone.replacement import replace_value
from dns_node.features.records.display import RecordValue, describe_value
from dns_node.features.records.entry_lookup import EntryLookup, ReverseRecord
from dns_node.features.transfers.awaited_zones import awaited_message
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import RECORDS_MAX, RecordSet, ViewName
from dns_node.service.actions.rights import in_some_zone, to_edit_in_zone
from dns_node.service.slices import Slices
from dns_node.system.threads import run_in_pool
from dns_node.system.world import Clock
from dns_node.wire.display import display_name
from dns_node.wire.names import ROOT, ParseError, name_text, parse_name, spell_name
from dns_node.wire.rdata import (
    check_data_type,
    parse_type,
    rdata_text,
    spell_master_rdata,
    type_text,
)
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, A

CHARACTERS_MAX: Final = 1_000_000
LIMITS: Final = FileLimits(records=20_000, processor_s=10)
NOTES_MAX: Final = 100
_TOO_MUCH: Final = (
    f"One request can have {LIMITS.records} records and {CHARACTERS_MAX} characters.",
    "Send it in parts, or import it as a zone file.",
)

Short = Annotated[str, Meta(max_length=2000)]
FieldName = Literal["name", "type", "ttl", "value"]


class EntryNote(Struct):
    """A problem or a warning about a pasted *line* (counted from 1) or a form *field*. If the field
    holds several records, *index* selects the record, and *part* one component of its data (both
    counted from 0)."""

    detail: str
    line: int | UnsetType = UNSET
    field: FieldName | UnsetType = UNSET
    index: int | UnsetType = UNSET
    part: int | UnsetType = UNSET


class EnteredValue(Struct, forbid_unknown_fields=True):
    """One record's data in one of three forms: free *text*, the *fields* of its type, or *data*
    previously returned by the node, which is passed through unchanged."""

    text: str | UnsetType = UNSET
    fields: Annotated[list[str], Meta(max_length=10)] | UnsetType = UNSET
    data: str | UnsetType = UNSET


class EnteredSet(Struct, forbid_unknown_fields=True):
    """The contents of a form for the records of one type at one name."""

    name: Short
    type: Short
    values: Annotated[list[EnteredValue], Meta(max_length=RECORDS_MAX)]
    ttl: Short | UnsetType = UNSET
    view: ViewName | None = None


class ReadSet(Struct):
    """The result of parsing a form for one RRset. Invalid items and empty values are null.

    *default_ttl* applies if the TTL is left empty. *existing* is the RRset currently stored at this
    name and type. *reverse* gives the name and zone for the PTR record of each address.
    """

    name: str | None
    display_name: str | None
    type: str | None
    ttl: int | None
    default_ttl: int
    values: list[RecordValue | None]
    existing: RecordSet | None
    reverse: list[ReverseRecord]
    problems: list[EntryNote]
    warnings: list[EntryNote]


class PastedLines(Struct, forbid_unknown_fields=True):
    """Lines of a zone file, or rows of a table with tabs, commas or semicolons between cells."""

    text: str
    view: ViewName | None = None


class PastedSet(Struct):
    """The pasted records of one type at one name, starting at *line*. *ttl* is null if none was
    given; *default_ttl* and *existing* are as in `ReadSet`."""

    name: str
    display_name: str
    type: str
    ttl: int | None
    default_ttl: int
    values: list[RecordValue]
    comment: str
    line: int
    existing: RecordSet | None


class ReadLines(Struct):
    """The records in the valid lines, and the *problems* of the other lines. *rest* is the text
    that remains to be corrected once these records are added."""

    rrsets: list[PastedSet]
    problems: list[EntryNote]
    warnings: list[EntryNote]
    rest: str


class EnteredZone(Struct, forbid_unknown_fields=True):
    """Input that identifies a zone. *name* is a zone name, a URL or a network. If it is empty, the
    zone is inferred from the beginning of a zone *file* and its *file_name*."""

    name: Short | UnsetType = UNSET
    file: str | UnsetType = UNSET
    file_name: Short | UnsetType = UNSET


class ReadZone(Struct):
    """The zone identified from the input, and whether it *exists*. *has_remarks* is true if the
    file has comments that an import would discard."""

    name: str | None
    display_name: str | None
    exists: bool
    has_remarks: bool
    problems: list[EntryNote]
    warnings: list[EntryNote]


class StoredData(Struct, forbid_unknown_fields=True):
    """The data of *records* of one *type* in a *zone*, as the node returned them."""

    zone: Short
    type: Short
    records: list[str]


class Replacement(Struct, forbid_unknown_fields=True):
    """A search and replace in the record data of *rrsets*. *old* must equal a whole address, name
    or text, which is then replaced with *new*."""

    old: Annotated[str, Meta(min_length=1, max_length=10_000)]
    new: Annotated[str, Meta(min_length=1, max_length=10_000)]
    rrsets: Annotated[list[StoredData], Meta(max_length=int(LIMITS.records))]


class Replaced(Struct):
    """The *records* of each RRset after the replacement. An RRset with a problem is unchanged. The
    `index` of a problem or warning is the position of its RRset in the request."""

    records: list[list[str]]
    problems: list[EntryNote]
    warnings: list[EntryNote]


class PlainValue(Struct, forbid_unknown_fields=True):
    """One record's *type* and its *data* in zone file format."""

    type: Short
    data: str


class PlainTexts(Struct, forbid_unknown_fields=True):
    """Absolute names and record data whose display forms are wanted."""

    names: Annotated[list[Short], Meta(max_length=int(LIMITS.records))]
    values: list[PlainValue]


class DisplayTexts(Struct):
    """The display forms in the order of the request; invalid text is returned as it is."""

    names: list[str]
    values: list[RecordValue]


class _Notes:
    """Collects the problems and warnings of one request."""

    def __init__(self) -> None:
        self.problems: list[EntryNote] = []
        self.warnings: list[EntryNote] = []

    def warner(self, **place: Any) -> Warn:
        """Return a function that records a warning. The keywords *place* locate it in the input, as
        in `EntryNote`."""
        return lambda text: _add_note(self.warnings, text, **place)

    def attempt[T](self, read: Callable[[], T], **place: Any) -> T | None:
        """Call *read* and return its result. If it raises ParseError, record a problem and return
        None; the keywords *place* locate the problem in the input."""
        try:
            return read()
        except ParseError as error:
            part = error.part if isinstance(error, FieldParseError) else UNSET
            _add_note(self.problems, _sentence(str(error)), **place, part=part)
            return None


def _add_note(notes: list[EntryNote], text: str, **place: Any) -> None:
    if len(notes) < NOTES_MAX:
        notes.append(EntryNote(text, **place))
    elif len(notes) == NOTES_MAX:
        notes.append(EntryNote(f"There are more; only the first {NOTES_MAX} are shown."))


def _sentence(reason: str) -> str:
    """Return the reason of a ParseError as a sentence.  A name at its beginning keeps its case."""
    is_word = reason.partition(" ")[0].isalpha()
    return f"{reason[0].upper() + reason[1:] if is_word else reason}".removesuffix(".") + "."


def _check_size(texts: Iterable[str]) -> None:
    sizes = list(map(len, texts))
    if len(sizes) > LIMITS.records or sum(sizes) > CHARACTERS_MAX:
        raise ActionError.of(Code.TOO_LARGE, *_TOO_MUCH)


@action(
    "POST /v1/zones/{zone}/read/records",
    ReadSet,
    right=to_edit_in_zone,
    body=EnteredSet,
    is_search=True,
)
async def read_entered_set(call: Call[object, EnteredSet]) -> ReadSet:
    """Parse the name, type, values and TTL of a form, relative to this zone. Changes nothing."""
    apex, notes = call.name("zone"), _Notes()
    body = call.body
    _check_size(map(_text_of, body.values))
    owner, rrtype, rdatas, values = await run_in_pool(
        call.api.reactor, _read_set, body, apex, notes
    )
    with call.api.store.snapshot() as snapshot:
        places = EntryLookup(call, snapshot, apex, body.view or "")
        existing, default_ttl_s = None, call.api.settings.default_ttl_s
        if owner is not None and rrtype is not None:
            existing, default_ttl_s = places.find(owner.lower(), rrtype, notes.warner(field="name"))
        reverse, slices = [], Slices(call.api.reactor)
        for rdata in filter(None, rdatas) if rrtype in (A, AAAA) else ():
            await slices.rest()
            reverse.append(places.find_reverse(rdata))

    def read_ttl_s() -> int:
        ttl_s = read_ttl(body.ttl or "")
        return default_ttl_s if ttl_s is None else ttl_s

    return ReadSet(
        name=None if owner is None else name_text(owner),
        display_name=None if owner is None else display_name(owner),
        type=None if rrtype is None else type_text(rrtype),
        ttl=notes.attempt(read_ttl_s, field="ttl"),
        default_ttl=default_ttl_s,
        values=values,
        existing=existing,
        reverse=reverse,
        problems=notes.problems,
        warnings=notes.warnings,
    )


def _text_of(value: EnteredValue) -> str:
    if [value.text, value.fields, value.data].count(UNSET) != 2:
        raise ActionError.of(Code.INVALID, "Each value needs exactly one of text, fields and data.")
    return value.text or value.data or "".join(value.fields or ())


def _read_set(
    body: EnteredSet, apex: WireName, notes: _Notes
) -> tuple[bytes | None, int | None, list[bytes | None], list[RecordValue | None]]:
    """Parse the form for one RRset into (owner, type, rdatas, display values), preserving letter
    case. Problems are recorded in *notes*."""
    context = Context(apex, apex, notes.warner(field="name"))
    owner = notes.attempt(partial(read_owner, body.name, context), field="name")
    rrtype = notes.attempt(partial(_read_type, body.type), field="type")
    rdatas: list[bytes | None] = []
    values: list[RecordValue | None] = []
    for index, entered in enumerate(body.values):
        rdata = value = None
        if rrtype is not None and entered.data is not UNSET:
            rdata, value = _read_stored(rrtype, entered.data)
        elif rrtype is not None and trim(_text_of(entered)):
            context = Context(apex, apex, notes.warner(field="value", index=index))
            if entered.fields is UNSET:
                read = partial(read_value, rrtype, entered.text or "", context)
            else:
                read = partial(read_fields, rrtype, entered.fields, context)
            rdata = notes.attempt(read, field="value", index=index)
            value = None if rdata is None else describe_value(rrtype, rdata)
        rdatas.append(rdata)
        values.append(value)
    return owner, rrtype, rdatas, values


def _read_type(text: str) -> int:
    rrtype = parse_type(trim(text))
    check_data_type(rrtype)
    return rrtype


def _read_stored(rrtype: int, data: str) -> tuple[bytes | None, RecordValue]:
    """Parse *data* into its rdata (None if invalid) and a RecordValue that keeps *data*
    verbatim."""
    try:
        rdata = spell_master_rdata(rrtype, data, signatures=True)
    except ParseError:
        return None, RecordValue(data, data, [data, *[""] * (len(FIELDS.get(rrtype, ())) - 1)])
    value = describe_value(rrtype, rdata)
    value.data = data
    return rdata, value


@action(
    "POST /v1/zones/{zone}/read/lines",
    ReadLines,
    right=to_edit_in_zone,
    body=PastedLines,
    is_search=True,
)
async def read_pasted_lines(call: Call[object, PastedLines]) -> ReadLines:
    """Return the records in pasted lines of a zone file or rows of a table.  Nothing changes."""
    apex, notes = call.name("zone"), _Notes()
    body = call.body
    if len(body.text) > CHARACTERS_MAX or body.text.count("\n") > 2 * LIMITS.records:
        raise ActionError.of(Code.TOO_LARGE, *_TOO_MUCH)
    try:
        pasted = await run_in_pool(
            call.api.reactor, lambda: read_pasted(body.text, apex, _allowance(call.api.clock))
        )
    except TooLongError:
        raise ActionError.of(Code.TOO_LARGE, *_TOO_MUCH) from None
    rrsets, slices = [], Slices(call.api.reactor)
    with call.api.store.snapshot() as snapshot:
        places = EntryLookup(call, snapshot, apex, body.view or "")
        for (owner, rrtype), each in pasted.rrsets.items():
            await slices.rest()
            warn = notes.warner(line=each.line)
            reason = pasted.foreign.find_reason(owner, places.is_hosted, warn)
            if reason := reason or places.find_inner_zone(owner, rrtype):
                pasted.problems += ((line, reason) for line in each.lines)
                continue
            existing, default_ttl_s = places.find(owner, rrtype, warn)
            values = []
            for rdata in each.rdatas.values():
                await slices.rest()
                values.append(describe_value(rrtype, rdata))
            rrsets.append(
                PastedSet(
                    name_text(each.owner), display_name(each.owner), type_text(rrtype), each.ttl_s,
                    default_ttl_s, values, each.comment, each.line, existing,
                )
            )  # fmt: skip
    refused = {line for line, _ in pasted.problems}
    for line, reason in sorted(pasted.problems):
        _add_note(notes.problems, _sentence(reason), line=line)
    for line, text in pasted.warnings:
        if line not in refused:
            _add_note(notes.warnings, text, line=line)
    notes.warnings.sort(key=lambda note: note.line or 0)
    return ReadLines(rrsets, notes.problems, notes.warnings, pasted.unfinished_text())


def _allowance(clock: Clock) -> ReadBudget:
    """Return a new budget that limits the parsing work of one request. It measures the CPU time of
    the current thread, so call this in the thread that parses."""
    return ReadBudget(LIMITS, clock.thread_time)


@action(
    "POST /v1/read/zone",
    ReadZone,
    right=in_some_zone("create", "update"),
    body=EnteredZone,
    is_search=True,
)
async def read_entered_zone(call: Call[object, EnteredZone]) -> ReadZone:
    """Determine the zone name from a name, a URL, a network or a zone file. Changes nothing."""
    body = call.body
    text, notes = body.file or "", _Notes()
    _check_size([text])

    def read() -> WireName:
        if trim(body.name or "") or not text:
            return read_zone_name(body.name or "", notes.warner(field="name"))
        return find_file_zone(body.file_name or "", text, _allowance(call.api.clock))

    apex = await run_in_pool(call.api.reactor, notes.attempt, read, field="name")
    exists = False
    if apex is not None and any(call.may(Need(verb, plain(apex))) for verb in ("read", "create")):
        with call.api.store.snapshot() as snapshot:
            exists = bool(snapshot.zone(apex) or awaited_message(snapshot, call.api.settings, apex))
    return ReadZone(
        name=None if apex is None else name_text(apex),
        display_name=None if apex is None else display_name(apex),
        exists=exists,
        has_remarks=has_remarks(text),
        problems=notes.problems,
        warnings=notes.warnings,
    )


@action(
    "POST /v1/read/replacement",
    Replaced,
    right=in_some_zone("update"),
    body=Replacement,
    is_search=True,
)
async def read_replacement(call: Call[object, Replacement]) -> Replaced:
    """Return record data with one value replaced by another.  Nothing changes."""
    body = call.body
    _check_size(data for rrset in body.rrsets for data in rrset.records)
    try:
        return await run_in_pool(call.api.reactor, _replace_all, body, call.api.clock)
    except TooLongError:
        raise ActionError.of(Code.TOO_LARGE, *_TOO_MUCH) from None


def _replace_all(body: Replacement, clock: Clock) -> Replaced:
    notes, allowance, records = _Notes(), _allowance(clock), []
    old, new = trim(body.old), trim(body.new)

    def replace(rrset: StoredData, warn: Warn) -> list[str]:
        zone, rrtype, found = parse_name(rrset.zone), parse_type(rrset.type), []
        for data in rrset.records:
            allowance.take_record(len(data) + len(new))
            before, _ = _read_stored(rrtype, data)
            after = before and replace_value(rrtype, before, old, new, Context(zone, zone, warn))
            found.append(data if after is None or after == before else rdata_text(rrtype, after))
        return list(dict.fromkeys(found))

    for index, rrset in enumerate(body.rrsets):
        found = notes.attempt(partial(replace, rrset, notes.warner(index=index)), index=index)
        records.append(rrset.records if found is None else found)
    return Replaced(records, notes.problems, notes.warnings)


@action(
    "POST /v1/read/display",
    DisplayTexts,
    right=in_some_zone("read", "update", "exceptions"),
    body=PlainTexts,
    is_search=True,
)
async def read_display(call: Call[object, PlainTexts]) -> DisplayTexts:
    """Return the Unicode forms of names and record data, and the fields of the data."""
    body = call.body
    _check_size([*body.names, *(value.data for value in body.values)])
    return await run_in_pool(call.api.reactor, _display_all, body)


def _display_all(body: PlainTexts) -> DisplayTexts:
    ignored, found = _Notes(), DisplayTexts([], [])
    for text in body.names:
        name = ignored.attempt(partial(spell_name, text, ROOT))
        found.names.append(text if name is None else display_name(name))
    for value in body.values:
        rrtype = ignored.attempt(partial(parse_type, value.type))
        found.values.append(_read_stored(rrtype or 0, value.data)[1])
    return found
