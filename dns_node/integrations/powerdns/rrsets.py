"""Parses the RRsets in a PowerDNS API request.

Every problem is reported in PowerDNS's own wording, because users know these messages and search
for them.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Final, Literal, cast

from dns_node.cluster.operations.note_values import COMMENTS_MAX, Comment
from dns_node.diagnostics.errors import first_problems
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.record_line import TTL_S_MAX
from dns_node.integrations.powerdns.support import refusals
from dns_node.service.access.read_filter import ReadFilter
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import RECORDS_MAX, ProblemItem
from dns_node.service.requests.rights import PROBLEMS_MAX
from dns_node.service.slices import Slices, is_long, run_step
from dns_node.wire.names import ParseError, is_subdomain, parse_name, spell_name
from dns_node.wire.plain_record import ADDRESSES
from dns_node.wire.rdata import (
    is_meta_type,
    parse_rdata,
    parse_type,
    rdata_text,
    spell_master_rdata,
)
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import SOA, SPF, TXT
from dns_node.wire.spelling import fold_rdata

ChangeType = Literal["REPLACE", "DELETE", "EXTEND", "PRUNE"]
CHANGE_TYPES: Final = ("REPLACE", "DELETE", "EXTEND", "PRUNE")
_ELSEWHERE: Final = b"\x07invalid\0"
"""A dummy origin for detecting relative names: rdata that contains one parses differently with this
origin."""
_BEFORE_COMMENT: Final = re.compile(r'(?:[^";\\]|\\.|"(?:[^"\\]|\\.)*+")*+(?=;)')
"""Matches record content up to the first semicolon that is neither quoted nor escaped."""


@dataclass(frozen=True, slots=True)
class RRsetEdit:
    """A requested change to the RRset of type *rrtype* at *owner*.

    *rdatas* are the records to serve (None: keep the current records); *disabled* are records that
    are stored but not served. *given* pairs a record's canonical text with the text in the request,
    where the two differ. If *comments* is None, the current comments are kept. *written_owner* and
    *written_rdatas* preserve the letter case of the request. *order* has the canonical rdatas of
    all records, disabled or not, as the request lists them.
    """

    owner: WireName
    rrtype: int
    change: ChangeType
    ttl_s: int = 0
    rdatas: tuple[bytes, ...] | None = None
    disabled: tuple[str, ...] = ()
    given: tuple[tuple[str, str], ...] = ()
    comments: tuple[Comment, ...] | None = None
    written_owner: bytes = b""
    written_rdatas: tuple[bytes, ...] = ()
    order: tuple[bytes, ...] = ()


def member[T](of: Any, name: str, kind: type[T] | tuple[type, ...], what: str) -> T:
    """Return the member *name* of the JSON object *of*. Raises ParseError if it is missing or not
    of type *kind*, which *what* names in the message."""
    found = of.get(name) if isinstance(of, dict) else None
    if not isinstance(found, kind):
        raise ParseError(f"Key '{name}' not present or not {what}")
    return cast(T, found)


def text_in(of: Any, name: str) -> str:
    """Return the member *name* of the JSON object *of*. Raises ParseError if it is missing or not a
    string."""
    return member(of, name, str, "a String")


def parse_canonical(text: str) -> WireName:
    """Parse the absolute domain name *text*. Raises ParseError if it is invalid or lacks the final
    dot."""
    if not text.endswith("."):
        raise ParseError(f"DNS Name '{text[:300]}' is not canonical")
    try:
        return parse_name(text)
    except ParseError as error:
        raise ParseError(f"Unable to parse DNS Name '{text[:300]}': {error}") from None


async def read_rrsets(
    reactor: Any, rrsets: Sequence[Any], apex: WireName, now_s: int, *, is_new: bool = False
) -> list[RRsetEdit]:
    """Parse the *rrsets* of a request for the zone at *apex*. Raises ActionError with all problems.
    With *is_new* (for a new zone), the RRsets need no `changetype`."""
    found: list[RRsetEdit] = []
    problems: list[str] = []
    known: set[tuple[WireName, int, str]] = set()
    slices = Slices(reactor)
    for rrset in rrsets:
        await slices.rest()
        reader = _Reader(rrset, apex, now_s)
        try:
            read = partial(reader.edit, "REPLACE" if is_new else _change_type(rrset))
            edit = await run_step(read, reactor, is_slow=is_long(rrset))
            key = edit.owner, edit.rrtype, edit.change
            if key in known:
                why = f"Duplicate {reader.where}"
                raise ParseError(why if is_new else f"{why} with changetype: {edit.change}")
            known.add(key)
            found.append(edit)
        except ParseError as error:
            reader.problems.append(str(error))
        problems += reader.problems
        if len(problems) >= PROBLEMS_MAX:
            break
    if problems:
        items = [ProblemItem(each) for each in problems]
        raise ActionError(Code.INVALID, *first_problems(items, PROBLEMS_MAX))
    return found


def keep_hidden_comments(edit: RRsetEdit, apex: WireName, shown: ReadFilter) -> RRsetEdit:
    """Return *edit* without its empty list of comments, if the client may only be sending back the
    list that it got in place of comments that it may not read."""
    is_sent_back = edit.comments == () and bool(edit.rdatas or edit.disabled)
    if is_sent_back and not shown.may_read(apex, edit.owner, edit.rrtype):
        return replace(edit, comments=None)
    return edit


def _change_type(rrset: Any) -> ChangeType:
    given = text_in(rrset, "changetype").upper()
    if given not in CHANGE_TYPES:
        raise ParseError("Changetype not understood")
    return cast(ChangeType, given)


def _integer(value: Any) -> int | None:
    """Return the integer in a JSON number or string, or None. As in PowerDNS, a fraction is cut
    off."""
    if isinstance(value, str):
        return int(value) if value.isascii() and value.isdigit() and len(value) < 11 else None
    return int(value) if type(value) in (int, float) and abs(value) < 1 << 63 else None


def _is_disabled(record: dict[str, Any]) -> bool:
    """Return whether *record* is disabled. Raises ParseError if the value is ambiguous."""
    text = str(record.get("disabled") or False).lower()
    if text not in ("true", "1", "false", "0"):
        raise ParseError("Key 'disabled' not present or not a Bool")
    return text in ("true", "1")


def _content(record: Any) -> str:
    """Return the content of *record* without a trailing zone file comment. Raises ParseError if a
    semicolon directly after the data would cut off more text, which is probably data too."""
    text = text_in(record, "content")
    data = _BEFORE_COMMENT.match(text) if ";" in text and "\n" not in text else None
    if data is None:
        return text
    if not data[0][-1:].isspace() and text[data.end() + 1 :].strip():
        hint = "Put the semicolon inside the quotes, or send separate records."
        raise ParseError(f"Record '{text[:300]}': trailing data was not parsed. {hint}")
    return data[0].rstrip()


class _Reader:
    """Parses one RRset, and collects the errors in its records in *problems*."""

    def __init__(self, rrset: Any, apex: WireName, now_s: int):
        self._rrset, self._apex, self._now_s = rrset, apex, now_s
        self.problems: list[str] = []
        self.where = "RRset"

    def edit(self, change: ChangeType) -> RRsetEdit:
        """Return the parsed edit. Raises ParseError if the RRset as a whole is invalid."""
        name, kind = text_in(self._rrset, "name"), text_in(self._rrset, "type").upper()
        owner = parse_canonical(name)
        self.where = f"RRset {name[:300]} IN {kind[:40]}"
        try:
            rrtype = parse_type(kind)
        except ParseError:
            raise ParseError(f"{self.where}: unknown type given") from None
        if is_meta_type(rrtype):
            raise ParseError(f"{self.where}: no zone can hold this type")
        if not is_subdomain(owner, self._apex):
            raise ParseError(f"{self.where}: Name is out of zone")
        self.problems += refusals("RRSet", self._rrset)
        if change == "DELETE":
            return RRsetEdit(owner, rrtype, change)
        records, comments = self._list("records"), self._list("comments")
        if records is None and comments is None:
            raise ParseError(f"No change for {self.where}")
        if change == "REPLACE" and records == [] and comments is None:
            comments = []  # Comments are deleted with their records.
        read_comments = None if comments is None else tuple(self._comments(comments))
        if records is None:
            return RRsetEdit(owner, rrtype, change, comments=read_comments)
        if records and change != "PRUNE" and name.startswith("@."):
            hint = "For the apex, use the name of the zone."
            raise ParseError(f"Name '{name[:300]}' contains unsupported characters. {hint}")
        ttl_s = 0 if change == "PRUNE" else self._ttl_s()
        return self._with_records(
            RRsetEdit(owner, rrtype, change, ttl_s, comments=read_comments), name, kind, records
        )

    def _list(self, name: str) -> list[Any] | None:
        found = self._rrset.get(name)
        return found if isinstance(found, list) else None

    def _ttl_s(self) -> int:
        found = _integer(self._rrset.get("ttl"))
        if found is None:
            raise ParseError("Key 'ttl' not an Integer or not present")
        if not 0 <= found <= TTL_S_MAX:
            raise ParseError(f"{self.where}: a TTL is a number from 0 to {TTL_S_MAX}")
        return found

    def _with_records(self, edit: RRsetEdit, name: str, kind: str, records: list[Any]) -> RRsetEdit:
        if len(records) > RECORDS_MAX:
            raise ParseError(f"{self.where}: there are more than {RECORDS_MAX} records")
        rdatas: dict[bytes, bytes] = {}
        disabled: dict[bytes, str] = {}
        given, order = [], []
        for record in records:
            if len(self.problems) >= PROBLEMS_MAX:
                break
            text = self._read(partial(_content, record))
            if text is None:
                continue
            where = f"Record {name[:300]}/{kind} '{text[:300]}'"
            spelled = self._read(partial(spell_content, edit.rrtype, text), where)
            if spelled is None:
                continue
            rdata = fold_rdata(edit.rrtype, spelled)
            own = rdata_text(edit.rrtype, rdata)
            order.append(rdata)
            if rdata in rdatas or rdata in disabled:
                what = f'Duplicate record in {self.where} with content "{text[:300]}"'
                self.problems.append(what)
            elif _is_disabled(record):
                disabled[rdata] = own if edit.rrtype in ADDRESSES else text
            else:
                rdatas[rdata] = spelled
                if own != text and edit.rrtype not in ADDRESSES and edit.rrtype != SOA:
                    given.append((own, text))
        return RRsetEdit(
            edit.owner, edit.rrtype, edit.change, edit.ttl_s, tuple(rdatas),
            tuple(disabled.values()), tuple(given), edit.comments, spell_name(name),
            tuple(rdatas.values()), tuple(order),
        )  # fmt: skip

    def _read[T](self, read: Callable[[], T], where: str = "") -> T | None:
        try:
            return read()
        except ParseError as error:
            self.problems.append(f"{where}: {error}" if where else str(error))
            return None

    def _comments(self, comments: list[Any]) -> Iterator[Comment]:
        if len(comments) > COMMENTS_MAX:
            raise ParseError(f"{self.where}: there are more than {COMMENTS_MAX} comments")
        for comment in comments:
            content, account = text_in(comment, "content"), text_in(comment, "account")
            at_s = _integer(comment.get("modified_at")) or 0
            yield Comment(account, content, at_s if 0 < at_s < 1 << 40 else self._now_s)


def spell_content(rrtype: int, text: str) -> bytes:
    """Parse the record content *text* to case-preserving rdata. Raises ParseError unless it follows
    the syntax of PowerDNS: names with their final dots, strings in quotes."""
    if "\n" in text or "\r" in text:
        raise ParseError("record content must not contain line breaks")
    if rrtype in ADDRESSES:
        return parse_rdata(rrtype, text)
    if rrtype in (TXT, SPF):
        if text.lstrip().startswith(('"', "\\#")):
            return parse_rdata(rrtype, text)
        raise ParseError(f"Not in expected format (parsed as '\"{text[:300]}\"')")
    rdata = spell_master_rdata(rrtype, text)
    if spell_master_rdata(rrtype, text, _ELSEWHERE) != rdata:
        raise ParseError(f"Not in expected format (parsed as '{rdata_text(rrtype, rdata)}')")
    return rdata
