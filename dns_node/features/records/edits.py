"""Converts the edits in an API request to the operations of a store command."""

from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

import msgspec
from msgspec.structs import replace

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.comments import PutComments
from dns_node.cluster.operations.conditions import (
    KeyIs,
    OverlayHas,
    Precondition,
    RRsetIs,
    SettingIs,
    ZoneIs,
    ZoneSerialIs,
)
from dns_node.cluster.operations.derived_marks import shown_comment
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.note_keys import record_key
from dns_node.cluster.operations.note_values import RecordNote, disabled_in, lines_of, parse_note
from dns_node.cluster.operations.overlays import Hide, InView
from dns_node.cluster.operations.record_notes import disabled_records, disabled_texts
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.operations.zones import DropZone
from dns_node.config.cluster_settings import LARGE, large_text_max, parse_setting
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import find_setting
from dns_node.diagnostics.errors import InputError, Problem, first_problems
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.differences import HIDDEN, hidden_types
from dns_node.dns.zone.record_line import quote_caa_value
from dns_node.dns.zone.record_mistakes import check_data, check_owner
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.service.actions import messages
from dns_node.service.actions.arguments import refuse_address
from dns_node.service.actions.errors import ActionError, items_of
from dns_node.service.actions.messages import ProblemItem
from dns_node.service.actions.settings_draft import stored_value
from dns_node.service.known_views import check_view, find_sections
from dns_node.service.reading import find_holder
from dns_node.service.requests.rights import PROBLEMS_MAX
from dns_node.service.slices import Slices, is_long, run_step
from dns_node.store.item_edits import WITH_IDS, ItemEdit
from dns_node.store.rows import VALUE_OCTETS_MAX, StoreSnapshot
from dns_node.wire.names import ROOT, ParseError, ancestors, spell_name
from dns_node.wire.rdata import parse_type, rdata_text, spell_rdata
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import ANY, SOA
from dns_node.wire.soa import SOA_OCTETS_MIN, with_serial
from dns_node.wire.spelling import fold_rdata


class EditReader:
    """Parses edits, and collects every problem together with its location in the request."""

    def __init__(self, default_ttl_s: int, reactor: Any):
        self._default_ttl_s, self._reactor = default_ttl_s, reactor
        self.problems: list[ProblemItem] = []
        self.notes: list[Message] = []
        """Warnings about suspicious records, for the reply."""
        self.disabled: dict[int, tuple[bytes, ...]] = {}
        """Maps the index of each edit that lists disabled records to their case-preserving
        rdata."""
        self.pools: dict[int, tuple[WireName, dict[str, str]]] = {}
        """Maps the index of each edit of a pool to the pool's name and its new addresses. The
        operation at that index is an empty placeholder."""

    async def operations(self, edits: Sequence[messages.Edit]) -> tuple[Operation, ...]:
        """Return the operations for *edits*. Raises ActionError listing all problems found so
        far."""
        found, slices = [], Slices(self._reactor)
        for n, edit in enumerate(edits):
            if n:
                await slices.rest()
            made = await run_step(
                partial(self._numbered, edit, n), self._reactor, is_slow=is_long(edit)
            )
            if made is not None:
                found.append(made)
            if len(self.problems) >= PROBLEMS_MAX:
                break
        if self.problems:
            raise ActionError(Code.INVALID, *first_problems(self.problems, PROBLEMS_MAX))
        return tuple(found)

    def _numbered(self, edit: messages.Edit, n: int) -> Operation | None:
        """Return the operation for the *edit* with the index *n*, and note its disabled records."""
        if isinstance(edit, messages.ReplaceMembers):
            if owner := self.name(edit.name, f"/changes/{n}/name"):
                self.pools[n] = owner, edit.addresses
            return PutComments(())
        made = self._placed(edit, f"/changes/{n}")
        if made is not None and isinstance(edit, messages.Replace) and edit.disabled is not None:
            where = f"/changes/{n}/disabled"
            self.disabled[n] = self._data(parse_type(edit.type), edit.disabled, where)
        return made

    async def operation(self, edit: messages.Edit) -> Operation:
        """Return the operation for a single *edit*. Raises ActionError listing all problems."""
        made = await run_step(
            partial(self._placed, edit, "/0"), self._reactor, is_slow=is_long(edit)
        )
        if made is None or self.problems:
            raise ActionError(Code.INVALID, *first_problems(self.problems, PROBLEMS_MAX))
        return made

    def _placed(self, edit: messages.Edit, at: str) -> Operation | None:
        """Convert the API *edit* to a store operation on the zone and view that it names."""
        made = self._operation(edit, at)
        zone = getattr(edit, "zone", None)
        if zone is not None and isinstance(made, Add | Remove | Replace | Hide | PutComments):
            made = replace(made, zone=self.name(zone, f"{at}/zone"))
        if (name := getattr(edit, "view", None)) and isinstance(made, Add | Remove | Replace):
            return InView(name, made)
        return made

    def _operation(self, edit: messages.Edit, at: str) -> Operation | None:
        match edit:
            case messages.Add(name, rrtype, records, ttl_s):
                found = self._checked(name, rrtype, records, at)
                return found and Add.of(*found[:2], ttl_s, found[2], self._default_ttl_s)
            case messages.Replace(records=[], disabled=None):
                hint = "Use remove to delete all records, or state those that are disabled."
                self.problems.append(ProblemItem("There are no records.", f"{at}/records", hint))
                return None
            case messages.Replace(name, rrtype, records, ttl_s):
                found = self._checked(name, rrtype, records, at)
                return found and Replace.of(*found[:2], ttl_s, found[2], self._default_ttl_s)
            case messages.Remove(name, rrtype, records):
                found = self._rrset(name, rrtype, records or [], at)
                return found and Remove(*found[:2], found[2] or None)
            case messages.Hide(name, view_name, rrtype):
                found = self._rrset(name, rrtype, [], at)
                return found and Hide(view_name, *found[:2])
            case messages.Comment(name, rrtype, text):
                found = self._rrset(name, rrtype, [], at)
                return found and PutComments(((*found[:2], text),))
            case messages.ReplaceMembers():
                raise AssertionError("pools are edited only in a list of edits")
            case messages.Drop(zone):
                apex = self.name(zone, f"{at}/zone")
                return None if apex is None else DropZone(apex)
            case messages.SetKey(key, value):
                return PutKey(key, value)
            case messages.DeleteKey(key):
                return DeleteKey(key)
            case messages.SetSetting(name, value, renamed):
                return self._read(lambda name: _setting(name, value, renamed), name, at)

    def _rrset(
        self, name: str, rrtype: str, records: Sequence[str], at: str
    ) -> tuple[WireName, int, tuple[bytes, ...]] | None:
        """Parse a request's RRset into canonical (owner, type, rdatas). Record any problems, and
        return None if the name or type is invalid."""
        if (found := self._written(name, rrtype, records, at)) is None:
            return None
        owner, number, rdatas = found
        return owner.lower(), number, tuple(fold_rdata(number, rdata) for rdata in rdatas)

    def _written(
        self, name: str, rrtype: str, records: Sequence[str], at: str
    ) -> tuple[bytes, int, tuple[bytes, ...]] | None:
        """Parse a request's RRset into (owner, type, rdatas), preserving letter case. Record any
        problems, and return None if the name or type is invalid."""
        owner = self._read(_spell_name, name, f"{at}/name")
        number = self._read(parse_type, rrtype, f"{at}/type")
        if owner is None or number is None:
            return None
        return owner, number, self._data(number, records, f"{at}/records")

    def _checked(
        self, name: str, rrtype: str, records: Sequence[str], at: str
    ) -> tuple[bytes, int, tuple[bytes, ...]] | None:
        """Like `_written`, for records to publish: also look for likely mistakes."""
        found = self._written(name, rrtype, records, at)
        if found is None or len(found[2]) < len(records):
            return found

        def warn(text: str) -> None:
            if len(self.notes) < PROBLEMS_MAX:
                what = f"{name} {rrtype}: {text}"
                self.notes.append(Message.warning("doubtful_record", "{what:public}", what=what))

        self._read(partial(check_owner, warn=warn), name, f"{at}/name")
        for n, text in enumerate(records):
            if len(self.problems) < PROBLEMS_MAX:
                self._read(partial(check_data, found[1], warn=warn), text, f"{at}/records/{n}")
        return found

    def _data(self, rrtype: int, records: Sequence[str], at: str) -> tuple[bytes, ...]:
        """Return the case-preserving rdata of the valid *records*, and record problems for the
        rest."""
        if len(records) > messages.RECORDS_MAX:
            what = f"There are more than {messages.RECORDS_MAX} records."
            self.problems.append(ProblemItem(what, at))
            return ()
        rdatas, spell = [], partial(spell_rdata, rrtype)
        for n, text in enumerate(records):
            if (rdata := self._read(spell, quote_caa_value(rrtype, text), f"{at}/{n}")) is not None:
                rdatas.append(rdata)
            elif len(self.problems) >= PROBLEMS_MAX:
                break
        return tuple(rdatas)

    def name(self, text: str, at: str) -> WireName | None:
        """Parse *text* as a domain name. If it is invalid, record a problem at the JSON pointer
        *at* and return None."""
        spelled = self._read(_spell_name, text, at)
        return spelled and spelled.lower()

    def _read[T](self, read: Callable[[str], T], text: str, at: str) -> T | None:
        try:
            return read(text)
        except ParseError as error:
            self.problems.append(ProblemItem(f"{error}.", at))
        except InputError as error:
            self.problems += items_of(error.problems, at)
        return None

    async def conditions(
        self,
        snapshot: StoreSnapshot,
        settings: Settings,
        wanted: Sequence[messages.SerialIs | messages.RecordsAre | messages.SettingIs],
        check: Callable[[WireName | None, WireName, int], None],
    ) -> tuple[Precondition, ...]:
        """Return the preconditions of a change.

        Raises ActionError, quoting the current records, if a precondition does not hold in
        *snapshot*. *check* must raise ActionError if the client may not see those records.
        """
        found: list[Precondition] = []
        unmet: list[ProblemItem] = []
        slices = Slices(self._reactor)
        for n, condition in enumerate(wanted):
            await slices.rest()
            if len(self.problems) >= PROBLEMS_MAX:
                break
            at = f"/preconditions/{n}"
            if isinstance(condition, messages.SerialIs):
                apex = self.name(condition.zone, f"{at}/zone")
                if apex is not None:
                    check(apex, apex, SOA)
                    found.append(ZoneSerialIs(apex, condition.serial))
                continue
            if isinstance(condition, messages.SettingIs):
                setting = self._read(find_setting, condition.name, f"{at}/name")
                if setting is None:
                    continue
                if stored_value(snapshot, settings, setting.name) == condition.value:
                    found.append(SettingIs(setting.name, snapshot.setting(setting.name)))
                else:
                    what = f"The setting {setting.name} has changed in the meantime."
                    unmet.append(ProblemItem(what, at))
                continue
            found += await self._records_condition(snapshot, settings, condition, check, at, unmet)
        if self.problems:
            raise ActionError(Code.INVALID, *first_problems(self.problems, PROBLEMS_MAX))
        if unmet:
            raise ActionError(Code.CONFLICT, *unmet)
        return tuple(dict.fromkeys(found))

    async def _records_condition(
        self, snapshot: StoreSnapshot, settings: Settings, condition: messages.RecordsAre,
        check: Callable[[WireName | None, WireName, int], None], at: str, unmet: list[ProblemItem],
    ) -> list[Precondition]:  # fmt: skip
        """Convert a request's *condition* on one RRset to store preconditions. If it does not hold
        in *snapshot*, add the reason to *unmet*."""
        found: list[Precondition] = []
        is_slow = is_long(condition)
        read = partial(self._rrset, condition.name, condition.type, condition.records, at)
        asked = await run_step(read, self._reactor, is_slow=is_slow)
        named = None if condition.zone is None else self.name(condition.zone, f"{at}/zone")
        if asked is None:
            return []
        apex, rrset = _current(snapshot, *asked[:2], named, condition.view)
        check(apex, *asked[:2])
        if condition.view is not None:
            header = None if apex is None else snapshot.zone(apex)
            is_known = partial(check_view, find_sections(snapshot, settings), header=header)
            self._read(is_known, condition.view, f"{at}/view")
        key = apex and record_key(apex, *asked[:2], condition.view or "")
        stored_note = snapshot.value(key) if key else None
        if key and _depends_on_note(condition, rrset):
            found.append(KeyIs(key, stored_note))
        is_hidden = False
        if condition.hidden is not None and apex is not None and condition.view is not None:
            hiding = _current(snapshot, asked[0], HIDDEN, apex, condition.view)[1]
            found.append(OverlayHas(apex, condition.view, asked[0], HIDDEN, hiding))
            is_hidden = rrset is None and _is_hidden(hiding, asked[1], stored_note)
        if condition.hidden not in (None, is_hidden):
            how = "is hidden" if is_hidden else "is not hidden"
            unmet.append(ProblemItem(f"{condition.name} {condition.type} {how}.", at))
        compare = partial(self._compare, condition, *asked[1:], rrset, key or "", stored_note, at)
        if difference := await run_step(compare, self._reactor, is_slow=is_slow):
            unmet.append(ProblemItem(f"{condition.name} {condition.type} {difference}.", at))
        elif apex is not None and condition.view is not None:
            found.append(OverlayHas(apex, condition.view, asked[0], asked[1], rrset))
        elif apex is None or (rrset is None and named is None):
            found += absence_of(snapshot, *asked[:2])
        else:
            found.append(RRsetIs(apex, asked[0], asked[1], rrset))
        return found

    def _compare(
        self, wanted: messages.RecordsAre, rrtype: int, rdatas: Sequence[bytes],
        rrset: RRset | None, key: str, stored_note: str | None, at: str,
    ) -> str | None:  # fmt: skip
        """Check *rrset* and its stored comment and disabled records against the precondition
        *wanted*, whose records are *rdatas*. Return the first difference as a phrase such as "has
        the TTL 300", or None if the precondition holds."""
        if _comparable(rrtype, rrset.rdatas if rrset else ()) != _comparable(rrtype, rdatas):
            return f"is {records_of(rrset) or 'nothing'}"
        note, disabled = RecordNote(), []
        if _depends_on_note(wanted, rrset):
            note = parse_note(stored_note, RecordNote)
            disabled = disabled_records(note, rrtype, rrset)
        if wanted.disabled is not None:
            spelled = self._data(rrtype, wanted.disabled, f"{at}/disabled")
            if {fold_rdata(rrtype, each) for each in spelled} != {each.rdata for each in disabled}:
                texts = disabled_texts(note, rrtype, rrset)
                return f"has the disabled records {texts}" if texts else "has no disabled records"
        ttl_s = rrset.ttl_s if rrset else note.ttl_s if disabled else None
        if wanted.ttl not in (None, ttl_s):
            return "has no records, and so no TTL" if ttl_s is None else f"has the TTL {ttl_s}"
        if wanted.comment is not None:
            # Lists show no comments in views, and none that have outlived their records.
            has_comment = ttl_s is not None and not wanted.view
            comment = shown_comment(key, stored_note) if has_comment else ""
            if lines_of(wanted.comment) != lines_of(comment):
                return f'has the comment "{comment[:200]}"' if comment else "has no comment"
        return None


def _is_hidden(hiding: RRset | None, rrtype: int, stored_note: str | None) -> bool:
    """Return whether a view counts as hiding the base zone's records of *rrtype* at a name where it
    has none of its own. *hiding* lists the types that the view hides there.

    Disabling all of a view's records of a type also hides that type, but the result is then False.
    """
    hidden = hidden_types({HIDDEN: hiding} if hiding else {})
    return bool(hidden & {rrtype, ANY}) and not disabled_in(stored_note)


def _depends_on_note(wanted: messages.RecordsAre, rrset: RRset | None) -> bool:
    """Return whether a precondition on *rrset* is also about its comment or disabled records."""
    has_ttl_in_note = wanted.ttl is not None and rrset is None
    return has_ttl_in_note or wanted.comment is not None or wanted.disabled is not None


def _comparable(rrtype: int, rdatas: Sequence[bytes]) -> set[bytes]:
    """Return *rdatas* as a set, with the serial of a SOA zeroed because every change increments
    it."""
    if rrtype == SOA and len(rdatas) == 1 and len(rdatas[0]) >= SOA_OCTETS_MIN:
        return set(with_serial(RRset(SOA, 0, tuple(rdatas)), 0).rdatas)
    return set(rdatas)


def _spell_name(text: str) -> bytes:
    refuse_address(text)
    return spell_name(text)


def _setting(name: str, value: msgspec.Raw, renamed: dict[str, str] | None) -> PutSetting:
    setting, given = find_setting(name), bytes(value)
    most = large_text_max(setting.name) if setting.name in LARGE else VALUE_OCTETS_MAX
    if len(given) > most:
        raise InputError([Problem(name, f"the value has more than {most} octets.")])
    try:
        text = None if given == b"null" else parse_setting(setting, given.decode())
    except RecursionError:
        raise InputError([Problem(name, "the value is nested too deeply.")]) from None
    if renamed is None:
        return PutSetting(setting.name, text)
    if setting.name not in WITH_IDS:
        raise InputError([Problem(name, "only devices and views can be renamed.")])
    return PutSetting(
        setting.name, text, tuple(ItemEdit(setting.name, *each) for each in renamed.items())
    )


def _current(
    snapshot: ZoneSnapshot,
    owner: WireName,
    rrtype: int,
    apex: WireName | None,
    view_name: str | None,
) -> tuple[WireName | None, RRset | None]:
    """Return the zone apex and the current RRset. If *apex* is None, the zone that holds the name
    is used. With *view_name*, the RRset is that view's own."""
    if apex is None:
        apex, header = find_holder(snapshot, owner, rrtype) or (None, None)
    else:
        header = snapshot.zone(apex)
    rows = header.overlay(view_name) if header and view_name else header
    node = None if rows is None else snapshot.node(rows.zone_id, owner)
    return apex, (node or {}).get(rrtype)


def absence_of(
    snapshot: ZoneSnapshot, owner: WireName, rrtype: int, view_name: str | None = None
) -> tuple[Precondition, ...]:
    """Return preconditions asserting that *owner* has no records of *rrtype*; with *view_name*,
    that the view has none of its own."""
    found = find_holder(snapshot, owner, rrtype)
    if found is None:  # Somebody else may create a zone for it first, with these records.
        return tuple(
            ZoneIs(apex, None)
            for apex in ancestors(owner)
            if apex != ROOT or not snapshot.zone(ROOT)
        )
    if view_name is not None:
        return (OverlayHas(found[0], view_name, owner, rrtype, None),)
    return (RRsetIs(found[0], owner, rrtype, None),)


def records_of(rrset: RRset | None) -> list[str]:
    """Return the data of each record in *rrset* in zone file format."""
    return (
        [] if rrset is None else [rdata_text(rrset.rrtype, each) for each in rrset.written_rdatas]
    )
