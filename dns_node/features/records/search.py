"""A fast prefilter that tests stored rows against a search.

Formatting a record as text takes about fifty times as long as reading its row, so a search first
tests the raw octets and formats only the rows that may match. The prefilter can give false
positives, but never false negatives.
"""

import fnmatch
import re
from base64 import b64encode
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import lru_cache
from itertools import compress, count, islice
from typing import Final

from dns_node.cluster.operations.note_keys import parse_key
from dns_node.dns.zone.differences import HIDDEN
from dns_node.dns.zone.node_row import parse_rdatas, sole_type_mark, type_mark
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.records.networks import parse_network, row_pattern
from dns_node.store.layout import compose_zone_key, parse_zone, parse_zone_key
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import NOTE_PREFIX
from dns_node.wire import rrtypes
from dns_node.wire.names import ParseError
from dns_node.wire.rdata import parse_type, rdata_text, type_text
from dns_node.wire.rrset import WireName

_DataTest = Callable[[bytes], object]
_Row = tuple[bytes, bytes]
_Zone = tuple[WireName, ZoneHeader]

_FIRST_ROWS: Final = 64
_BATCH_ROWS: Final = 256
_FIRST_ZONES: Final = 8
"""Number of zones that a search reads without a filter, because they often fill its first page."""
_NOTES_PER_ZONE: Final = 64
"""Number of notes that can be scanned in the time that it takes to read a small zone."""
_GROUP_NAMES: Final = 1000
"""Zones are scanned in groups with about this many names."""
_SCANNED_NAMES_MAX: Final = 5000
"""A larger zone is read without a scan, because reading it takes hardly longer."""
_NAMES_AND_STRINGS: Final = (
    rrtypes.NS, rrtypes.CNAME, rrtypes.PTR, rrtypes.DNAME, rrtypes.ALIAS, rrtypes.TXT, rrtypes.SPF,
)  # fmt: skip
_NUMBERS_BEFORE_NAME: Final = {rrtypes.MX: 1, rrtypes.SRV: 3}
"""Number of 16-bit integers that precede the name in the rdata, by type."""
_HEXADECIMAL: Final = (rrtypes.DS, rrtypes.CDS, rrtypes.TLSA, rrtypes.SMIMEA, rrtypes.SSHFP)
_DECIMALS: Final = tuple(map(str, range(256)))
_A_LABEL_IN_KEY: Final = re.compile(rb"xn--([^\0]+)")
_A_LABEL_IN_DATA: Final = re.compile(rb"([\5-\77])xn--")
_has_a_label: Final = re.compile(b"xn--").search
_END_OF_ESCAPE: Final = re.compile(r"\d{1,3}(?![\d.])")


class RowFilter:
    """Prefilters stored rows. The words of *search* may occur anywhere, *name* must occur in the
    owner name, *content* must occur in the data, and the row must have records of *rrtype*."""

    def __init__(
        self, search: str = "", name: str = "", content: str = "", rrtype: int | None = None
    ):
        self._name = _Word(name) if name else None
        self._words = [(_Word(word), is_type(word)) for word in search.split()]
        self._content = [_Word(word) for word in content.split()]
        self.rrtype = rrtype
        self.words: Sequence[str] = search.lower().split()
        """The words of the search in lower case."""
        self.is_selective = bool(name or self._words or self._content or rrtype is not None)
        self.looks_at_data = bool(self._words or self._content)
        # JSON has escapes for quotes and backslashes.
        parts = [max(re.split(r'["\\]', word), key=len) for word in self.words]
        self.is_in_note = re.compile("|".join(map(re.escape, ['"disabled"', *parts]))).search
        """Tests whether the JSON of a note, in lower case, has a word or disabled records."""

    def scan(self, rows: Iterator[_Row]) -> Iterator[tuple[list[_Row], dict[bytes, bytes]]]:
        """Yield the (owner key, row) pairs *rows* in batches, each with those of its rows that
        `may_match`. The batches grow, because some callers need only the first rows."""
        words = [word for word, is_only_type in self._words if not is_only_type] + self._content
        size = _FIRST_ROWS if words else 1
        while batch := list(islice(rows, size)):
            left = batch
            for word in words:
                left = left and word.narrow(left)
            if self.is_selective:
                left = [each for each in left if self.may_match(*each)]
            yield batch, dict(left)
            size = min(2 * size, _BATCH_ROWS)

    def may_match(self, key: bytes, row: bytes) -> bool:
        """Return False if no RRset in the *row* with the owner key *key* matches."""
        if self._name is not None and not self._name.is_in_key(key):
            return False
        for word, is_only_type in self._words:
            if is_only_type:
                if not _has_type(row, word.rrtype):
                    return False
            elif not word.is_in_key(key) and not word.is_in_row(row):
                return False
        for word in self._content:
            if not word.is_in_row(row):
                return False
        return self.rrtype is None or _has_type(row, self.rrtype)


def select_zones(
    snapshot: LmdbSnapshot,
    wanted: RowFilter,
    may_read: Callable[[WireName], bool],
    after: WireName | None = None,
) -> Iterator[_Zone | None]:
    """Yield the readable zones following *after* in which *wanted* may match, in canonical order,
    and None now and then, so that the caller can pause.

    Reading a small zone takes much longer than scanning its rows. But a zone can be ruled out only
    after all notes have been scanned. So zones are read one by one while that scan advances at the
    same pace, and a search that ends early does not pay for all notes.
    """
    notes, noted = snapshot.values(NOTE_PREFIX), set[bytes]()
    zones = snapshot.rows_of("zones", compose_zone_key(after) + b"\0" if after else b"")
    for number, (key, value) in enumerate(zones, 1):
        apex = parse_zone_key(key)
        yield (apex, parse_zone(value)) if may_read(apex) else None
        if wanted.is_selective and number >= _FIRST_ZONES:
            some = list(islice(notes, _NOTES_PER_ZONE))
            subjects = (parse_key(note[0]) for note in some if _may_match_note(wanted, *note))
            noted.update(compose_zone_key(subject[0]) for subject in subjects if subject)
            if len(some) < _NOTES_PER_ZONE:
                break
    for group in _groups(zones):
        unscanned = {
            key
            for key, header in group.items()
            if key in noted or header.overlays or header.names > _SCANNED_NAMES_MAX
        }
        scanned = [header for key, header in group.items() if key not in unscanned]
        ids = set[int]()
        for _, matching in wanted.scan(snapshot.rows_of_zones(scanned)):
            ids.update(int.from_bytes(key[:4]) for key in matching)
            yield None
        for key, header in group.items():
            if key in unscanned or header.zone_id in ids:
                apex = parse_zone_key(key)
                yield (apex, header) if may_read(apex) else None


def _groups(zones: Iterable[_Row]) -> Iterator[dict[bytes, ZoneHeader]]:
    """Yield the headers of the stored *zones* by their keys, in groups to scan together."""
    group: dict[bytes, ZoneHeader] = {}
    names = 0
    for key, value in zones:
        group[key] = header = parse_zone(value)
        names += header.names
        if names >= _GROUP_NAMES:
            yield group
            group, names = {}, 0
    yield group


def _may_match_note(wanted: RowFilter, key: str, value: str) -> object:
    if ".." in key or '"derived"' in value:  # The key of a view, or a generated comment.
        return True
    return key.count(" ") == 3 and wanted.is_in_note(f"{key} {value}".lower())


@lru_cache(maxsize=64)
def is_type(word: str) -> bool:
    """Return whether *word* is the name of a record type, written in capitals."""
    try:
        return type_text(parse_type(word)) == word
    except ParseError:
        return False


def _has_type(row: bytes, rrtype: int | None) -> bool:
    for found, _ in parse_rdatas(row):  # noqa: SIM110  # A loop is twice as fast.
        if found in (rrtype, HIDDEN):
            return True
    return False


class _Word:
    """A case-insensitive search word. Its tests return a false value only if the word certainly
    does not occur in the record's text."""

    def __init__(self, word: str):
        self.rrtype = parse_type(word.upper()) if is_type(word.upper()) else None
        # Quotes appear only in the text form, not in the stored octets.
        text = max(word.lower().split('"'), key=len)
        labels = text.split(".")
        self.is_in_key: _DataTest = _anything
        self._is_in_octets: _DataTest = _anything
        self._address = _address_pattern(text)
        if "\\" in text or not any(labels):
            pass  # Words with escapes are not worth prefiltering.
        elif text.isascii():
            parts = [re.escape(label.encode()) for label in labels]
            self.is_in_key = re.compile(_key_pattern(parts)).search
            # In a wire-format name, a length octet replaces each dot.
            self._is_in_octets = re.compile(b".".join(parts), re.DOTALL).search
        else:
            unicode = _UnicodePart(max((each for each in labels if not each.isascii()), key=len))
            self.is_in_key, self._is_in_octets = unicode.is_in_key, unicode.is_in_data
        self._tests = _data_tests(text)
        if network := parse_network(word):
            self._address = row_pattern(network)
            self._tests |= dict.fromkeys((rrtypes.TXT, rrtypes.SPF), _anything)
        if self.rrtype is not None:
            self._tests[self.rrtype] = _anything
        self._skipped = frozenset(rrtype for rrtype, test in self._tests.items() if test is None)
        self._skipped_marks = frozenset(map(sole_type_mark, self._skipped))

    def narrow(self, batch: list[_Row]) -> list[_Row]:
        """Return *batch* without the rows that tests of all their octets at once can rule out."""
        keys, rows = zip(*batch, strict=True)
        octets, skipped = b"".join(rows), self._skipped_marks
        found = {at for at, mark in enumerate(map(type_mark, rows)) if mark not in skipped}
        if self.is_in_key(b"".join(keys)):
            found.update(compress(count(), map(self.is_in_key, keys)))
        if self._is_in_octets(octets.lower()):
            found.update(compress(count(), map(self._is_in_octets, map(bytes.lower, rows))))
        if self._address and self._address.search(octets):
            found.update(compress(count(), map(self._address.search, rows)))
        return [batch[at] for at in sorted(found)]

    def is_in_row(self, row: bytes) -> object:
        """Return a true value if the word may occur in the record types or data of the stored
        *row*."""
        if self._is_in_octets(row.lower()) or (self._address and self._address.search(row)):
            return True
        for rrtype, rdata in parse_rdatas(row, self._skipped):
            if (self._tests.get(rrtype) or _anything)(rdata):
                return True
        return False


def _anything(octets: bytes) -> bool:
    return True


def _address_pattern(word: str) -> re.Pattern[bytes] | None:
    """Return a pattern for the rows in which *word* may be a part of an address in dotted notation,
    or None if no such address can contain it."""
    if not re.fullmatch(r"[0-9]*(?:\.[0-9]*){0,3}", word):
        return None
    texts = f"*{word}*".split(".")
    octets = [bytes(map(int, fnmatch.filter(_DECIMALS, text))) for text in texts]
    if not all(octets):
        return None
    # A short pattern would match nearly every row, unless it must follow the length of the rdata.
    start = rb"\0(?:\x04|\x10\0{10}..).{0,%d}" % (4 - len(octets)) if len(octets) < 3 else b""
    return re.compile(start + b"".join(b"[%s]" % re.escape(each) for each in octets), re.DOTALL)


def _key_pattern(labels: Sequence[bytes]) -> bytes:
    """Return a regular expression for *labels* in an owner key, which stores labels in reverse
    order. The first item may match the end of a label, and the last item the beginning of one."""
    if len(labels) == 1:
        return labels[0]
    first, *whole, last = labels
    before = (last + rb"[^\0]*\0" if last else b"") + b"".join(x + rb"\0" for x in whole[::-1])
    return before + (rb"[^\0]*" if before else b"") + first + rb"\0"


class _UnicodePart:
    """Non-ASCII search text without dots. It can occur in A-labels or in UTF-8 strings."""

    def __init__(self, text: str):
        self._text = text
        cases = ({re.escape(c.encode()) for c in (each, each.upper())} for each in text)
        self._is_in_utf8 = re.compile(b"".join(b"(?:%s)" % b"|".join(c) for c in cases)).search
        self._basic = text.encode("ascii", "ignore")
        """The ASCII characters, which Punycode copies contiguously (RFC 3492 section 3.1)."""

    def is_in_key(self, key: bytes) -> bool:
        """Return whether the text may occur in the owner name stored as *key*."""
        if self._is_in_utf8(key):
            return True
        for label in _A_LABEL_IN_KEY.findall(key):  # noqa: SIM110  # A loop is twice as fast.
            if self._is_in_label(label):
                return True
        return False

    def is_in_data(self, row: bytes) -> bool:
        """Return whether the text may occur in a name or a string in the stored *row*."""
        if self._is_in_utf8(row):
            return True
        if not _has_a_label(row):
            return False
        labels = _A_LABEL_IN_DATA.finditer(row)
        return any(self._is_in_label(row[x.end() : x.end(1) + ord(x[1])]) for x in labels)

    def _is_in_label(self, punycode: bytes) -> bool:
        return self._basic in punycode and self._text in _decode(punycode)


@lru_cache(maxsize=4096)
def _decode(punycode: bytes) -> str:
    try:
        return punycode.decode("punycode").lower()
    except UnicodeError:
        return ""


def _data_tests(word: str) -> dict[int, _DataTest | None]:
    """Return, by type, a test for the parts of a record's text that do not appear literally in its
    rdata, such as numbers, apart from those that `_address_pattern` covers. None means that *word*
    cannot occur there. Types without an entry may match any word."""
    is_number = word.isascii() and word.isdecimal()
    in_escape = (lambda rdata: not rdata.isascii()) if _END_OF_ESCAPE.match(word) else None
    tests: dict[int, _DataTest | None] = dict.fromkeys(_NAMES_AND_STRINGS, in_escape)
    tests[rrtypes.SOA] = tests[rrtypes.CAA] = _anything if is_number else in_escape
    for rrtype, numbers in _NUMBERS_BEFORE_NAME.items():
        tests[rrtype] = _numbers_test(word, numbers) if is_number else None
    tests |= dict.fromkeys((rrtypes.A, rrtypes.AAAA, *_HEXADECIMAL))
    if re.fullmatch(r"[0-9a-f]+|[0-9a-f.]*:[0-9a-f.:]*", word):
        # The text form omits zeros, and has dots only after a long run of zeros.
        groups = re.compile(re.sub(":+", "[0:]*", re.escape(word))).search
        zeros = bytes(10)
        tests[rrtypes.AAAA] = lambda rdata: rdata.startswith(zeros) or groups(rdata.hex(":", 2))
    if re.fullmatch(r"[0-9a-f]+", word):
        in_hex = _anything if is_number and len(word) <= 5 else lambda rdata: word in rdata.hex()
        tests |= dict.fromkeys(_HEXADECIMAL, in_hex)
    if not is_number:
        tests[rrtypes.DNSKEY] = lambda rdata: word in b64encode(rdata[4:]).decode().lower()
        tests[rrtypes.CDNSKEY] = tests[rrtypes.DNSKEY]
    if not re.fullmatch(r"[0-9a-f]+|-", word):
        tests[rrtypes.NSEC3PARAM] = None
    tests[rrtypes.NSEC] = tests[rrtypes.NSEC3] = None
    if re.fullmatch(r"[0-9a-z-]+", word):
        tests[rrtypes.NSEC] = lambda rdata: word in _type_list(rdata[rdata.find(0) + 1 :])
        tests[rrtypes.NSEC3] = _nsec3_test(word)
    return tests


def _numbers_test(word: str, numbers: int) -> _DataTest:
    starts = range(0, 2 * numbers, 2)
    return lambda rdata: any(word in str(int.from_bytes(rdata[at : at + 2])) for at in starts)


def _nsec3_test(word: str) -> _DataTest:
    """Return a function that tests whether *word* may occur in the text of NSEC3 rdata: in its
    parameters, its hash or its type list (RFC 5155 section 3.2)."""
    is_base32 = re.fullmatch(r"[0-9a-v]{1,64}", word)
    bits = f"{int(word, 32):0{5 * len(word)}b}" if is_base32 else "none"

    def test(rdata: bytes) -> bool:
        start = 6 + int.from_bytes(rdata[4:5])
        end = start + int.from_bytes(rdata[start - 1 : start])
        if word in _nsec3_frame(rdata[:start], rdata[end:]):
            return True
        return bits in bin(int.from_bytes(b"\1" + rdata[start:end]))

    return test


@lru_cache(maxsize=256)
def _type_list(bitmap: bytes) -> str:
    """Return the text of the type bitmap of an NSEC record, in lower case."""
    return rdata_text(rrtypes.NSEC, b"\0" + bitmap).lower()


@lru_cache(maxsize=256)
def _nsec3_frame(head: bytes, bitmap: bytes) -> str:
    """Return the lower-case text of NSEC3 rdata with a placeholder hash of zeros, for searching its
    parameters (*head*) and its type list (*bitmap*)."""
    return rdata_text(rrtypes.NSEC3, head + bytes(head[-1]) + bitmap).lower()
