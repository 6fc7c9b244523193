"""Master files (RFC 1035 section 5) with ``$ORIGIN``, ``$TTL``, ``$INCLUDE`` and ``$GENERATE``.

dnspython's own zone reader stops at the first bad line.  This one continues, record by record, and
reports all of them; dnspython still reads the data of each record.
"""

import os
import re
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.suggestions import nearest
from dns_node.diagnostics.utf8 import escape_octets
from dns_node.dns.zone.check import DEFAULT_LIMITS, ZoneLimits
from dns_node.dns.zone.chunks import clear_in_steps
from dns_node.dns.zone.contents import (
    ZERO_OCTET,
    Inherited,
    LuaRecord,
    Problems,
    ZoneBuilder,
    ZoneContents,
    find_invalid_utf8,
    read_text,
)
from dns_node.dns.zone.final_dots import complete_names, complete_owner, has_names_without_dots
from dns_node.dns.zone.leniency import (
    WRITTEN_TTL_S_MAX,
    normalize_ttl,
    read_rdata,
    straighten_strings,
    unquote_owner,
    vendor_type,
    without_age,
)
from dns_node.dns.zone.logical_lines import LineParseError
from dns_node.dns.zone.packed_builder import PackedBuilder
from dns_node.dns.zone.reading_limits import ReadBudget, TooLongError
from dns_node.dns.zone.record_line import parse_fields, parse_ttl, split_field
from dns_node.dns.zone.zone_name import ZoneNaming
from dns_node.wire.names import ROOT, ParseError, name_text, parse_name, reverse_name, spell_name
from dns_node.wire.plain_record import plain_rdata, split_plain
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import NS, PTR, SOA

if TYPE_CHECKING:
    from dns_node._native import ZoneRecords


INCLUDE_DEPTH_MAX = 8
INCLUDES_MAX = 10_000
_NIBBLES = re.compile(r"(?:[0-9a-f]\.)+ip6\.arpa\.", re.IGNORECASE)
_DIRECTIVES = ("$ORIGIN", "$TTL", "$INCLUDE", "$GENERATE")
GENERATED_MAX = 65_536
"""Maximum number of records that all ``$GENERATE`` directives of one file may produce."""

GENERATED_CHARACTERS_MAX = GENERATED_MAX * 128
"""Maximum total length of the generated text.  Without this limit, a 6 kB file could keep the node
busy for an hour."""

_RANGE = re.compile(r"(\d{1,10})-(\d{1,10})(?:/(\d{1,10}))?", re.ASCII)
_COUNTER = re.compile(r"\\.|\$\$|\$\{([^}]{0,40})\}|\$")
_MODIFIER = re.compile(r"([+-]?\d{1,10})(?:,(\d{1,3})(?:,([doxXnN]))?)?", re.ASCII)
_WIDTH_MAX = 127


def generated_lines(
    text: str, left: int = GENERATED_MAX, characters_left: int = GENERATED_CHARACTERS_MAX
) -> Iterator[str]:
    """Yield a record line for each number of the range in *text* (the part after ``$GENERATE``).

    In owner and data, ``$`` stands for the number, and ``${offset,width,base}`` for the number plus
    offset, zero-padded to width, in base d, o, x, X, n or N (nibbles); ``$$`` and ``\\$`` are a
    dollar sign.  Raises ParseError when *text* is malformed, or would generate more than *left*
    records or *characters_left*.
    """
    fields = text.split(None, 1)
    match = _RANGE.fullmatch(fields[0]) if len(fields) == 2 else None
    if match is None:
        raise ParseError("$GENERATE looks like: $GENERATE 1-254 host-$ A 192.0.2.$")
    start, stop, step = int(match[1]), int(match[2]), int(match[3] or 1)
    if stop < start or step < 1:
        raise ParseError(f"$GENERATE {fields[0]}: the range must ascend in steps of 1 or more")
    count = (stop - start) // step + 1
    if count > left:
        raise ParseError(
            f"$GENERATE {fields[0]} makes {count} records; {left} are left for this file"
        )
    # Larger numbers don't make shorter lines.
    length = count * len(substitute(fields[1], stop))
    if length > characters_left:
        raise ParseError(
            f"$GENERATE {fields[0]} makes {length} characters; {characters_left} are left for this"
            " file. Write the records out, or use several files."
        )
    for number in range(start, stop + 1, step):
        yield substitute(fields[1], number)


def substitute(template: str, number: int) -> str:
    """Return *template* with *number* in place of each ``$`` form; raises ParseError."""

    def replace(match: re.Match[str]) -> str:
        found = match[0]
        if found[0] == "\\":
            return found
        if found == "$$":
            # Escape it, so that it is neither a counter nor a directive.
            return r"\$"
        return str(number) if match[1] is None else _modified(match[1], number)

    return _COUNTER.sub(replace, template)


def _modified(modifier: str, number: int) -> str:
    match = _MODIFIER.fullmatch(modifier)
    if match is None or int(match[2] or 0) > _WIDTH_MAX:
        raise ParseError(
            f"$GENERATE: ${{{modifier}}} must be ${{offset,width,base}}, like ${{0,3,d}}"
        )
    value, width, base = number + int(match[1]), int(match[2] or 0), match[3] or "d"
    if value < 0 and base != "d":
        value &= 0xFFFFFFFF  # as in BIND
    if base not in "nN":
        return format(value, base).zfill(width)
    # The width counts digits and dots, as in BIND.
    digits = format(value, "x" if base == "n" else "X").zfill((width + 1) // 2)
    return ".".join(reversed(digits)) + ("." if width and len(digits) * 2 == width else "")


def read_master_file(
    path: str,
    text: str,
    *,
    zone_dir: str | None = None,
    include_dir: str | None = None,
    place_included: Callable[[str], str] = os.fspath,
    origin: WireName | None = None,
    limits: ZoneLimits = DEFAULT_LIMITS,
    is_evaluated: bool = True,
    allowance: ReadBudget | None = None,
    records: ZoneRecords | None = None,
    was_loaded: Callable[[WireName], bool] = lambda zone: False,
    keeps_lua: bool = False,
) -> ZoneContents:
    """Return the zone in *text*; *path* is used in messages and for relative includes.

    The origin is the first of these that is available: *origin*, the first ``$ORIGIN``, an absolute
    SOA owner, or the zone that `zone_name` infers.  Without any, the file is rejected. *was_loaded*
    reports whether a zone was previously loaded from *path*.  The SOA's owner is the apex, and must
    equal *origin* if that is given.  Included files must be in or below *zone_dir* (None forbids
    includes).  Relative include paths start at *include_dir*, or else at the including file's
    directory.  *place_included* maps the resulting path to the place of the file.

    A record without a TTL gets the ``$TTL`` value (RFC 2308 section 4), else the last explicit TTL
    (RFC 1035 section 5.1), else the SOA's minimum.  The zone as a whole is validated too, unless
    *is_evaluated* is false.  Raises InputError with every bad line as ``file:line``, or with the
    line at which the file exceeded *allowance*.

    If *records*, an empty container of the native module, is given, that module parses the common
    kinds of lines; the result is the same.  LUA records are skipped with a warning, unless
    *keeps_lua* is true.
    """
    draft = ZoneBuilder() if records is None else PackedBuilder(records)
    folders, names = (zone_dir, include_dir), ZoneNaming(path, text, origin, was_loaded)
    allowance = allowance or ReadBudget()
    reader = MasterFileReader(draft, folders, names, allowance, keeps_lua, None, place_included)
    reader.read(path, text)
    contents = reader.finish(path, limits if is_evaluated else None)
    if is_evaluated and has_names_without_dots(contents.origin, contents.nodes):
        reader = MasterFileReader(
            ZoneBuilder(), folders, names, allowance, keeps_lua, contents, place_included
        )
        reader.read(path, text)
        contents = reader.finish(path, limits)
    return contents


class MasterFileReader:
    """Reads one file and its includes into a `ZoneBuilder`, and notes every bad line."""

    def __init__(
        self,
        draft: ZoneBuilder,
        include_dirs: tuple[str | None, str | None],
        names: ZoneNaming,
        allowance: ReadBudget,
        keeps_lua: bool,
        first_pass: ZoneContents | None = None,
        place_included: Callable[[str], str] = os.fspath,
    ) -> None:
        self.draft, self.problems = draft, Problems()
        self.zone_dir, self.include_dir = include_dirs
        self.place_included = place_included
        self.names, self.configured = names, names.given
        self.first_pass = first_pass
        """The zone from a first pass over the file, if that pass showed that its absolute names
        lack their final dots; otherwise None. The second pass uses it to add the dots."""
        self.state = Inherited(names.given)
        self.allowance = allowance
        self.generated_left = GENERATED_MAX
        self.characters_left = GENERATED_CHARACTERS_MAX
        self.stack: list[str] = []
        self.path = ""
        self.has_warned = False
        self.lua_records: list[LuaRecord] | None = [] if keeps_lua else None
        self.inferred_apex: WireName | None = None
        """The inferred apex, if the file's SOA record was written at the root by mistake. Later
        ``@`` owners then mean this apex."""

    def read(self, path: str, text: str) -> None:
        """Read *text* of the file at *path*; bad lines become problems."""
        outer = self.path
        self.path = path
        self.stack.append(path)
        base = self.draft.start_file(path)
        text, changed = straighten_strings(text)
        for number in changed:
            self.draft.warn(base + number, "typographic quotes count as straight ones.")
        if (found := find_invalid_utf8(text)) is not None:
            what = f"octet 0x{found[1]:02x} is not UTF-8; in records it is served unchanged."
            self.draft.warn(base + found[0], what)
        lines = self.draft.lines(text, base, self.state, self.allowance)
        for number, line in lines:
            if self.problems.are_too_many:
                break
            try:
                if isinstance(line, LineParseError):
                    self.allowance.take_record(line.characters)
                    raise line
                self.allowance.take_record(len(line))
                if "\0" in line:
                    raise ParseError(ZERO_OCTET)
                line = escape_octets(line)
                if line[0] == "$":
                    self.directive(line, base + number)
                else:
                    self.record(line, base + number)
            except ParseError as error:
                self.problems.add(self.draft.where(base + number), str(error))
            except TooLongError as error:
                where = self.draft.where(base + number)
                raise InputError([Problem(where, str(error))]) from None
        self.stack.pop()
        self.path = outer

    def record(self, line: str, place: int) -> None:
        """Read one record; raises ParseError."""
        state = self.state
        plain = split_plain(line) if state.origin is not None else None
        if plain is not None and state.origin is not None:
            owner_text, ttl_s, rrtype, data = plain
            rdata = plain_rdata(rrtype, data, state.origin)
        else:
            owner_text, rest = ("", line) if line[0] in " \t" else split_field(line)
            if not owner_text and line[0] not in " \t":
                raise ParseError(f"there is no owner name at the start of {line[:40]!r}")
            rest = self.note_once(place, *without_age(rest))
            if foreign := vendor_type(rest):
                self.find_origin(place)
                self.skip_vendor_record(owner_text, foreign, rest, place)
                return
            ttl_s, rrtype, data = parse_fields(rest, WRITTEN_TTL_S_MAX)
            if ttl_s is not None:
                ttl_s = self.note(place, *normalize_ttl(ttl_s))
            rdata = None
            self.find_origin(place)
        first_pass = self.first_pass
        if owner_text:
            if first_pass is not None:
                owner_text = self.note(
                    place,
                    *complete_owner(unquote_owner(owner_text), state.origin, first_pass.origin),
                )
            state.owner = self.find_owner(unquote_owner(owner_text), rrtype, place)
            if rrtype == PTR:
                self.warn_of_address(owner_text, state.owner, place)
        if state.owner is None:
            raise ParseError("the line starts with a blank, but there is no owner name before it")
        if first_pass is not None:
            completed = complete_names(
                rrtype, data, state.origin, first_pass.origin, first_pass.nodes
            )
            data = self.note(place, *completed)
            rdata = None
        if rdata is None:
            rdata = self.note(place, *read_rdata(rrtype, data, state.origin))
        if rrtype == SOA and self.draft.minimum_s is None:
            self.draft.minimum_s = int.from_bytes(rdata[-4:])
        if ttl_s is None:
            ttl_s = self.implied_ttl_s()
        else:
            state.last_ttl_s = ttl_s
        if rrtype == NS and rdata == ROOT:
            # Keep an NS record: without one, secondaries reject the zone, or a delegation is lost.
            self.draft.warn(place, 'the root is not a server; the name "invalid." is used instead.')
            rdata = parse_name("invalid.")  # It never resolves either (RFC 6761 section 6.4).
        self.add(state.owner, rrtype, ttl_s, rdata, place)

    def add(self, owner: bytes, rrtype: int, ttl_s: int, rdata: bytes, place: int) -> None:
        """Pass one parsed record to the builder."""
        self.draft.add(owner, rrtype, ttl_s, rdata, place)

    def skip_vendor_record(self, owner_text: str, kind: str, fields: str, place: int) -> None:
        """Skip a vendor-specific record of type *kind* with a warning, or collect it if it is a LUA
        record that the caller wants.  Following lines still inherit its owner.  *fields* is the
        line after the owner."""
        if owner_text:
            self.state.owner = spell_name(owner_text, self.state.origin)
        if kind != "LUA":
            self.draft.warn(
                place, f"{kind} records only work on Windows DNS; this one is left out."
            )
        elif self.lua_records is None or self.state.owner is None:
            what = "LUA records only work on PowerDNS; this one is left out."
            hint = "Use POOL and views instead; dns-node import creates them from PowerDNS."
            self.draft.warn(place, f"{what} {hint}")
        else:
            at = fields.upper().index(kind)
            stated = [word for word in fields[:at].split() if word[0].isdigit()]
            ttl_s = parse_ttl(stated[0]) if stated else self.implied_ttl_s()
            where, text = self.draft.where(place), fields[at + len(kind) :].strip()
            self.lua_records.append(LuaRecord(where, self.state.owner.lower(), ttl_s, text))

    def note_once[T](self, place: int, value: T, warning: str) -> T:
        """Return *value*, and record *warning* unless it is empty or this method has warned
        before."""
        if warning and not self.has_warned:
            self.has_warned = True
            self.draft.warn(place, f"{warning}  Later ones are left out too.")
        return value

    def note[T](self, place: int, value: T, warning: str) -> T:
        """Return *value*, and record *warning* unless it is empty."""
        if warning:
            self.draft.warn(place, warning)
        return value

    def find_origin(self, place: int) -> None:
        """Determine the origin if it is not yet known; raises InputError if nothing identifies the
        zone."""
        if self.state.origin is not None:
            return
        self.state.origin = self.names.find_origin(self.draft.where(place))

    def find_owner(self, text: str, rrtype: int, place: int) -> bytes:
        """Parse the owner name *text* of a record, preserving case; raises ParseError.  The owner
        of the first SOA may be corrected to the inferred apex."""
        origin = self.state.origin
        if origin == ROOT and text == "@" and self.inferred_apex is not None:
            return self.inferred_apex
        if text.partition(".")[0] == r"\052":
            what = r"\052 is the digit 4 in a zone file (RFC 1035 section 5.1)."
            self.draft.warn(place, f"{what} If it is a wildcard from Route 53, write * instead.")
        if text.endswith(".@"):
            self.draft.warn(place, f"the trailing @ in {text} stands for the origin.")
        if rrtype != SOA or origin is None or self.draft.soa_owners():
            return spell_name(text, origin)
        owner, warning = self.names.find_apex(text, origin.lower(), self.draft.where(place))
        spelled = spell_name(text, origin)
        if spelled == ROOT != owner:
            self.inferred_apex = owner
        return self.note(place, spelled if spelled.lower() == owner else owner, warning)

    def warn_of_address(self, owner_text: str, owner: bytes, place: int) -> None:
        """Warn of an IP address used as the *owner* of a PTR record."""
        if owner_text.count(".") < 3 and ":" not in owner_text:
            return
        if _NIBBLES.fullmatch(name_text(owner)):
            return
        reverse = reverse_name(owner_text)
        if reverse is not None and (self.state.origin or ROOT).lower() != parse_name(
            "in-addr.arpa"
        ):
            what = f"{owner_text} is an IP address, not a name, so the record's owner is"
            self.draft.warn(place, f"{what} {name_text(owner)}; write {reverse}. instead.")

    def implied_ttl_s(self) -> int:
        """Return the TTL for a record that states none."""
        state = self.state
        for ttl_s in (state.default_ttl_s, state.last_ttl_s, self.draft.minimum_s):
            if ttl_s is not None:
                return ttl_s
        raise ParseError(
            "the record has no TTL and none was stated before; write $TTL 3600 above it"
        )

    def directive(self, line: str, place: int) -> None:
        """Process one directive; raises ParseError."""
        word, rest = split_field(line)
        match word.upper():
            case "$ORIGIN":
                self.state.origin = self.name_of(word, rest)
            case "$TTL":
                ttl_s = parse_ttl(rest.strip(), WRITTEN_TTL_S_MAX)
                self.state.default_ttl_s = self.note(place, *normalize_ttl(ttl_s))
            case "$INCLUDE":
                self.include(rest)
            case "$GENERATE":
                self.generate(rest, place)
            case other:
                near = nearest(other, _DIRECTIVES, 0.6)
                known = f"did you mean {near}?" if near else f"known: {', '.join(_DIRECTIVES)}"
                raise ParseError(f"{word} is not a directive ({known})")

    def generate(self, rest: str, place: int) -> None:
        """Add the records of a ``$GENERATE`` line; raises ParseError.  Following lines without an
        owner inherit the owner from before the directive."""
        owner = self.state.owner
        for made in generated_lines(rest, self.generated_left, self.characters_left):
            self.generated_left -= 1
            self.characters_left -= len(made)
            self.allowance.take_record(len(made))
            self.record(made, place)
        self.state.owner = owner

    def name_of(self, word: str, text: str) -> bytes:
        """Return the single name after a directive; relative names need an origin."""
        fields = text.split()
        if len(fields) != 1:
            raise ParseError(f"{word} takes one domain name, such as {word} example.com.")
        if self.state.origin is None and not fields[0].endswith("."):
            return spell_name(fields[0])  # the first $ORIGIN may lack its dot
        return spell_name(fields[0], self.state.origin)

    def include(self, rest: str) -> None:
        """Read the file of an ``$INCLUDE file [origin]`` line; raises ParseError."""
        if rest.lstrip().startswith('"'):
            name, _, origin_text = rest.lstrip()[1:].partition('"')
        else:
            name, origin_text = split_field(rest)
        if not name:
            raise ParseError("$INCLUDE takes a file name and an optional origin")
        path = self.included_path(name)
        outer = self.state
        origin = self.name_of("$INCLUDE", origin_text) if origin_text.strip() else outer.origin
        try:
            text = read_text(path, self.allowance)
        except InputError as error:
            raise ParseError(f"$INCLUDE: {error}") from None
        # The origin, owner and TTLs of the including file stay as they are (RFC 1035 section 5.1).
        self.state = Inherited(origin, outer.owner, outer.default_ttl_s, outer.last_ttl_s)
        self.read(path, text)
        self.state = outer

    def included_path(self, name: str) -> str:
        """Return the path of an included file, which is relative to the including one."""
        if self.zone_dir is None:
            raise ParseError("$INCLUDE is not allowed here")
        path = os.path.join(self.include_dir or os.path.dirname(self.path), name)
        resolve = self.allowance.sent.resolve
        real, root = resolve(self.place_included(path)), resolve(self.zone_dir)
        if os.path.commonpath((real, root)) != root:
            raise ParseError(f"$INCLUDE {name} is outside the zone directory {self.zone_dir}")
        if real in map(resolve, self.stack):
            raise ParseError(f"$INCLUDE {name} is the file itself, or one that includes it")
        if len(self.draft.files) > INCLUDES_MAX:
            raise ParseError(f"$INCLUDE {name}: over {INCLUDES_MAX} files are included")
        if len(self.stack) > INCLUDE_DEPTH_MAX:
            raise ParseError(f"$INCLUDE {name}: includes are nested over {INCLUDE_DEPTH_MAX} deep")
        # Resolve links now, so that none can be redirected between this check and the reading.
        return real

    def finish(self, path: str, limits: ZoneLimits | None) -> ZoneContents:
        """Return the checked zone; raises InputError with all errors."""
        draft, problems = self.draft, self.problems
        apex = self.apex()
        if apex is None:
            if not problems.found:
                zone = name_text(self.configured or self.state.origin or parse_name("example.com"))
                what = "there is no SOA record; a zone file needs one (RFC 1035 section 5.2)."
                hint = f"Write {zone} 3600 SOA ns1.{zone} hostmaster.{zone} 1 7200 3600 1209600 300"
                hint += " into its first line, with your first name server, and add NS records."
                problems.add(f"{path}:1", f"{what} {hint}")
            problems.raise_if_any()
        assert apex is not None
        contents = ZoneContents(apex, draft.finish(), has_serial=True)
        if self.configured is not None and apex != self.configured:
            place = draft.place_of(apex, SOA) or 0
            what = f"the SOA is for {name_text(apex)}, not for {name_text(self.configured)}"
            problems.add(draft.where(place), what)
        if limits is not None:
            names = len(contents.nodes)
            draft.evaluate(contents, problems, is_legacy=False, limits=limits)
            if names > len(contents.nodes) == 1 and list(contents.nodes[apex]) == [SOA]:
                what = f"the SOA is for {name_text(apex)}, but no other record is in this zone."
                what += " Correct $ORIGIN or the owner of the SOA."
                problems.add(draft.where(draft.place_of(apex, SOA) or 0), what)
        problems.raise_if_any()
        contents.warnings[:0] = draft.warnings
        contents.lua_records = tuple(self.lua_records or ())
        clear_in_steps(draft.nodes)
        return contents

    def apex(self) -> WireName | None:
        """Return the owner of the first SOA, preferably the configured origin."""
        owners = self.draft.soa_owners()
        if self.configured in owners:
            return self.configured
        return owners[0] if owners else None
