"""Shapes: the types of configuration values, each with its parser.

A `Shape` validates and converts one JSON value. If the value is invalid, the shape records a
problem in the `ParseContext` and returns UNREADABLE, so that one run of ``dns-node check`` shows
all problems. A value that an earlier release accepted, but that has no effect, gets a warning
instead (see `ineffective`).
"""

import dataclasses
import ipaddress
import json
import os
import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import Annotated, Any, Final
from urllib.parse import urlsplit

from msgspec import structs

from dns_node.config import spellings
from dns_node.config.address import is_host, lacks_interface, parse_address
from dns_node.config.durations import UNITS_MS, parse_duration
from dns_node.config.stored_json import fingerprints
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.messages import Hint
from dns_node.diagnostics.utf8 import describe_invalid_utf8

Networks = Annotated[tuple[str, ...], "Networks"]
"""Networks as strings; the native core parses them into its own `Networks` type."""

UNREADABLE: Any = sentinel("UNREADABLE")
"""Sentinel for an invalid value whose problem has already been recorded."""

IGNORED: Any = sentinel("IGNORED")
"""Sentinel for an item that `list_of` drops; its warning has already been recorded."""

REQUIRED: Any = sentinel("REQUIRED")
"""Marks a key that has no default."""

PROBLEMS_MAX: Final = 20
"""A list is not read any further once its items have this many problems."""
_PROBLEM_CHARACTERS_MAX: Final = 1000


@dataclasses.dataclass(slots=True)
class ParseContext:
    """The state of parsing one configuration: *base_dir* for relative paths, and the problems and
    warnings found so far. Releases before the store *schema* can't follow all the values so far."""

    base_dir: str
    problems: list[Problem] = dataclasses.field(default_factory=list)
    warnings: list[Problem] = dataclasses.field(default_factory=list)
    schema: int = 1
    stored_forms: dict[str, int | str] = dataclasses.field(default_factory=dict)
    """The durations found so far, by JSON path, in their canonical form."""

    def require_schema(self, schema: int) -> None:
        """Record a value that releases before the store *schema* would ignore. It can only be set
        for the whole cluster once all members have been upgraded."""
        self.schema = max(self.schema, schema)

    def refuse(self, path: str, what: str, hint: str | Hint = "") -> Any:
        """Note a problem at the JSON path *path*; return UNREADABLE."""
        self.problems.append(Problem(path, what, hint))
        return UNREADABLE

    def warn(self, path: str, what: str, hint: str | Hint) -> None:
        """Record that the value at *path* does not have the intended effect. *what* quotes the
        value and gives the reason; *hint* suggests a correction. The parser still returns a value,
        which must not grant more access than it did in earlier releases."""
        self.warnings.append(Problem(path, what, hint))


@dataclasses.dataclass(frozen=True, slots=True)
class Shape:
    """The type and parser of a configuration value.

    *expected* completes the error message "expected …". *read* converts (value, path, reading) to
    the setting's value, or to UNREADABLE. With *is_literal*, `optional` does not warn that words
    such as "none" may be meant as null. With *is_text*, the value or each of its items is a string,
    so `read_loosely` keeps digits as they were typed.
    """

    expected: str
    read: Callable[[Any, str, ParseContext], Any]
    is_list: bool = False
    choices: tuple[str, ...] = ()
    is_literal: bool = False
    is_text: bool = False


def setting(
    shape: Shape, default: Any = REQUIRED, *, needs_restart: bool = False, since: int = 1,
    document: str = "",
) -> Any:  # fmt: skip
    """Declare one key of a section: its parser, and its default as it would appear in JSON. A
    reload changes the value, unless it *needs_restart*. The docstring below the field is the key's
    documentation; a key that can't have one gives it as *document*.

    The default also applies when the section's dataclass is constructed directly. *since* is the
    first store schema whose releases all know the key (see `ParseContext.require_schema`).
    """
    about = {
        "shape": shape, "default": default, "is_live": not needs_restart, "since": since,
        "document": document,
    }  # fmt: skip
    if default is REQUIRED:
        return dataclasses.field(metadata=about)
    return dataclasses.field(
        default_factory=lambda: shape.read(default, "", ParseContext("/")), metadata=about
    )


def _refused(
    value: Any, shape_text: str, path: str, reading: ParseContext, why: str = "", *, hint: str = ""
) -> Any:
    because = f": {why}" if why else ""
    what = f"expected {shape_text}, found {shown_json(value)}{because}."
    return reading.refuse(path, what, hint)


def first_problems(problems: Sequence[Problem]) -> list[Problem]:
    """Return the first *problems* of a setting, shortened, so that a reply stays small."""
    shown = [
        structs.replace(each, where=_cut(each.where), what=_cut(each.what), hint=_cut(each.hint))
        for each in problems[:PROBLEMS_MAX]
    ]
    if len(problems) > PROBLEMS_MAX:
        shown.append(Problem("", f"Only the first {PROBLEMS_MAX} problems are shown."))
    return shown


def _cut(text: object) -> object:
    is_long = isinstance(text, str) and len(text) > _PROBLEM_CHARACTERS_MAX
    return f"{str(text)[:_PROBLEM_CHARACTERS_MAX]}..." if is_long else text


def shown_json(value: Any) -> str:
    """Return *value* as JSON would show it, shortened for an error line."""
    if value is None or isinstance(value, bool):
        return {None: "null", True: "true", False: "false"}[value]
    if isinstance(value, Mapping):
        return "an object"
    if isinstance(value, list):
        return "a list"
    text = f'"{value}"' if isinstance(value, str) else str(value)
    return text if len(text) <= 60 else text[:57] + "..."


def refuse_invalid_utf8(value: Any, path: str, reading: ParseContext) -> bool:
    """Record a problem for each string in the JSON *value*, including keys, that is not valid
    UTF-8. Return whether there was any."""
    found = len(reading.problems)
    waiting = [(path, value)]  # Iterative: JSON nesting may exceed the recursion limit.
    while waiting:
        here, part = waiting.pop()
        inside = f"{here}." if here else ""
        if isinstance(part, str) and (why := describe_invalid_utf8(part)):
            reading.refuse(here, f"{why}.")
        elif isinstance(part, list):
            waiting += [(f"{inside}{number}", each) for number, each in enumerate(part)]
        elif isinstance(part, dict):
            waiting += [(f"{inside}{name}", name) for name in part]
            waiting += [(f"{inside}{name}", each) for name, each in part.items()]
    return len(reading.problems) > found


def whole(least: int, most: int, unit: str = "") -> Shape:
    """Return the parser for an integer from *least* to *most*, inclusive. If *unit* is a unit of
    time, it also reads a duration such as ``1h30m``."""
    expected = f"a whole number{' of ' + unit if unit else ''} from {least} to {most}"

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if isinstance(value, str) and unit in UNITS_MS:
            count = parse_duration(value, unit)
            if count is not None and least <= count <= most:
                reading.stored_forms[path] = count
                return count
        if isinstance(value, bool) or not isinstance(value, int) or not least <= value <= most:
            hint = spellings.number_hint(value, unit) if isinstance(value, str) else ""
            return _refused(value, expected, path, reading, hint=hint)
        return value

    return Shape(expected, read)


def boolean() -> Shape:
    """Return the parser for a JSON boolean."""

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if isinstance(value, bool):
            return value
        truth = spellings.parse_boolean_word(value) if value is not None else None
        hint = "" if truth is None else f"Write {shown_json(truth)}, without quotes."
        return _refused(value, "true or false", path, reading, hint=hint)

    return Shape("true or false", read, is_literal=True)


def choice(*words: str) -> Shape:
    """Return a parser that accepts only the strings in *words*."""
    expected = "one of " + ", ".join(f'"{word}"' for word in words)

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if value in words:
            return value
        hint = "" if value is None else spellings.choice_hint(value, words)
        return _refused(value, expected, path, reading, hint=hint)

    return Shape(expected, read, choices=words)


def text(expected: str = "a string", *, size_max: int = 255) -> Shape:
    """Return the parser for a string of 1 to *size_max* octets without control characters."""

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if value is not None and not isinstance(value, str | list | Mapping):
            return _refused(value, expected, path, reading, "this value needs quotes")
        if not isinstance(value, str) or not value or not value.isprintable():
            return _refused(value, expected, path, reading)
        if len(value.encode()) > size_max:
            return _refused(value, expected, path, reading, f"longer than {size_max} octets")
        return value

    return Shape(expected, read, is_text=True)


def password() -> Shape:
    """Return the parser for a password. Error messages don't quote it, because other people may see
    them."""
    expected = "a password of up to 255 printable characters"

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if isinstance(value, str) and len(value) <= 255 and value.isprintable():
            return value
        return reading.refuse(path, f"expected {expected}.")

    return Shape(expected, read, is_literal=True)


_STORED_DURATION = re.compile("[1-9][0-9]{0,3}[mhdw]")
"""The canonical form of a `duration`."""


def duration() -> Shape:
    """Return the parser for a duration of whole minutes, which it returns as text with one unit."""
    expected = 'a time such as "30m", "12h", "1d" or "2w"'

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if stored := _stored_duration(str(value)):
            reading.stored_forms[path] = stored
            return stored
        hint = "It must come to a whole number of minutes, hours, days or weeks, from 1 to 9999."
        if meant := _stored_duration(spellings.guess_duration(str(value))):
            hint = f'Write "{meant}".'
        return _refused(value, expected, path, reading, hint=hint)

    return Shape(expected, read)


def _stored_duration(text: str) -> str:
    """Return the duration *text* in the form of `_STORED_DURATION`, or '' if it has none."""
    converted = (f"{count}{unit}" for unit in "wdhm" if (count := parse_duration(text, unit)))
    return next(filter(_STORED_DURATION.fullmatch, (text, *converted)), "")


def duration_s(text: str) -> int:
    """Convert a validated duration, such as ``12h``, to seconds."""
    seconds = parse_duration(text)
    assert seconds is not None
    return seconds


def host(expected: str = "a host name or an IP address", *, may_be_path: bool = False) -> Shape:
    """Return the parser for a host name or an IP address. With *may_be_path*, the path of a Unix
    socket is also accepted."""

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if not isinstance(value, str) or not value.isprintable():
            return _refused(value, expected, path, reading)
        if is_host(value) or (may_be_path and value.startswith("/") and len(value) <= 107):
            return value
        return _refused(value, expected, path, reading, hint=_host_hint(value))

    return Shape(expected, read)


def _host_hint(text: str) -> str:
    with suppress(ValueError):
        meant = spellings.ascii_pattern(
            urlsplit(text if "//" in text else f"//{text}").hostname or ""
        )
        if is_host(meant):
            return f'Write the host as "{meant}".'
    return ""


def web_address(*, may_have_login: bool = False) -> Shape:
    """Return the parser for an HTTP or HTTPS URL. With *may_have_login*, it may have a user name
    and a password."""
    expected = 'a URL such as "https://www.example.com/path"'

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if not isinstance(value, str) or not re.fullmatch(r"[!-~]{1,2000}", value):
            is_unicode = isinstance(value, str) and not value.isascii()
            hint = "Write a Unicode host as its xn-- name, and percent-encode other characters."
            return _refused(value, expected, path, reading, hint=hint if is_unicode else "")
        try:
            parts = urlsplit(value)
            is_web = parts.scheme in ("http", "https")
            is_good = is_web and is_host(parts.hostname or "") and parts.port != 0
        except ValueError as error:
            return _refused(value, expected, path, reading, str(error))
        if not is_good:
            return _refused(value, expected, path, reading)
        if "@" in parts.netloc and not may_have_login:
            return _refused(value, expected, path, reading, "it can't have a user name")
        return value

    return Shape(expected, read)


def for_node(template: str, node_id: str) -> str:
    """Return the value of a setting with *node_id* in place of `{id}`."""
    return template.replace("{id}", node_id)


def file_path(expected: str = "a path", *, is_per_node: bool = False) -> Shape:
    """Return the parser for a path; a relative path is resolved against the directory of the
    configuration file."""
    if is_per_node:
        expected += "; {id} in it is the node's id"

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if not isinstance(value, str) or not value or "\0" in value:
            return _refused(value, expected, path, reading)
        if hint := spellings.path_hint(value):
            reading.warn(path, f"{shown_json(value)} is taken as a literal path.", hint)
        return os.path.normpath(os.path.join(reading.base_dir, value))

    return Shape(expected, read)


def address(*, is_wildcard_allowed: bool, may_be_name: bool = False) -> Shape:
    """Return the parser for an address in the form ``host:port``. The host is an IP address (IPv6
    in brackets) or, with *may_be_name*, also a host name."""
    expected = 'an address like "127.0.0.1:10053" or "[::1]:10053"'
    if may_be_name:
        expected += ' or "node-0.example.com:4321"'

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        try:
            if not isinstance(value, str):
                raise ValueError("")
            found = parse_address(value, may_be_name=may_be_name)
        except ValueError as error:
            hint = spellings.address_hint(str(value))
            return _refused(value, expected, path, reading, str(error), hint=hint)
        if found.is_wildcard and not is_wildcard_allowed:
            return _refused(value, expected, path, reading, "a wildcard address is unreachable")
        if lacks_interface(found.host):
            hint = f'Write it like "[{found.host}%eth0]:{found.port}".'
            reading.warn(path, f"{shown_json(value)} is link-local, but names no interface.", hint)
        return found

    return Shape(expected, read)


def network() -> Shape:
    """Return the parser for an address, a CIDR network or ``any``, which gives the canonical
    text."""
    expected = '"any", an address or a network like "192.0.2.0/24"'

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if value == "any":
            return value
        try:
            if not isinstance(value, str):
                raise ValueError("")
            if "%" in value:
                raise ValueError("it can't name an interface")
            return str(ipaddress.ip_network(value))
        except ValueError as error:
            if isinstance(value, str) and (hint := spellings.network_hint(value)):
                return reading.refuse(path, f"{shown_json(value)} is not a network.", hint)
            return _refused(value, expected, path, reading, str(error))

    return Shape(expected, read)


def client_network() -> Shape:
    """Return the parser for a `network` that is matched against client addresses. Warns if it can
    never match."""
    inner = network()

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        found = inner.read(value, path, reading)
        if found not in (UNREADABLE, "any") and (hint := spellings.unmatched_network_hint(found)):
            reading.warn(path, f"{shown_json(value)} matches no client.", hint)
        return found

    return Shape(inner.expected, read)


def plain_name(inner: Shape, advice: str = "") -> Shape:
    """Wrap the domain name parser *inner* to warn if the value is written as a pattern, a filter
    rule, a URL, an address or a network, since it would then match nothing. *advice* is added to
    the hint."""

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        hint = spellings.name_hint(value) if isinstance(value, str) else ""
        if not hint:
            return inner.read(value, path, reading)
        what, hint = f"{shown_json(value)} is not a plain domain name", f"{hint} {advice}".strip()
        found = inner.read(value, path, ParseContext(reading.base_dir))
        if found is UNREADABLE:
            return reading.refuse(path, f"{what}.", hint)
        reading.warn(path, f"{what}, so it matches nothing.", hint)
        return found

    return Shape(inner.expected, read)


def name_pattern() -> Shape:
    """Return the parser for a pattern of domain names in which ``*`` stands for any characters;
    Unicode labels are read as A-labels."""
    inner = text('a pattern like "*.example.com"')

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if inner.read(value, path, reading) is UNREADABLE:
            return UNREADABLE
        if hint := spellings.pattern_hint(value):
            reading.warn(path, f"{shown_json(value)} matches no name.", hint)
            return value
        return spellings.ascii_pattern(value)

    return Shape(inner.expected, read)


class _ItemReader:
    """Parses the items of lists with *shape*. It remembers the items of long lists, so that a
    change of one entry neither parses nor copies the others."""

    _LONG: Final = 16
    _ITEMS_MAX: Final = 1 << 16
    _ITEM_OCTETS_MAX: Final = 1024

    def __init__(self, shape: Shape):
        self._shape = shape
        self._known: dict[bytes, tuple[Any, int]] = {}
        """Each item about which the parser had nothing to report, with the schema that it needs."""

    def read(self, items: list[Any], path: str, reading: ParseContext) -> list[Any]:
        """Return the parsed *items* of the list at *path*."""
        keys = len(items) >= self._LONG and reading.base_dir == "/" and fingerprints(items)
        found: list[tuple[Any, int] | None]
        found = list(map(self._known.get, keys)) if keys else [None] * len(items)
        problems_max = len(reading.problems) + PROBLEMS_MAX
        is_unreadable = False
        for index in [index for index, known in enumerate(found) if known is None]:
            if is_unreadable and len(reading.problems) >= problems_max:
                return [reading.refuse(path, f"the items from {index} on were not checked.")]
            if keys:
                new = self._read_new(keys[index], items[index], f"{path}.{index}", reading)
            else:
                new = self._shape.read(items[index], f"{path}.{index}", reading), reading.schema
            found[index] = new
            is_unreadable |= new[0] is UNREADABLE
        reading.require_schema(max({each[1] for each in found if each}, default=1))
        return [each[0] for each in found if each]

    def _read_new(self, key: bytes, item: Any, path: str, reading: ParseContext) -> tuple[Any, int]:
        own = ParseContext("/")
        found = self._shape.read(item, path, own), own.schema
        if own.problems or own.warnings or own.stored_forms:
            reading.problems += own.problems
            reading.warnings += own.warnings
            reading.stored_forms |= own.stored_forms
        elif len(key) <= self._ITEM_OCTETS_MAX:
            if len(self._known) >= self._ITEMS_MAX:
                self._known.clear()
            self._known[key] = found
        return found


def list_of(item: Shape, *, may_be_single: bool = False, least: int = 0) -> Shape:
    """Return a parser that reads a list as a tuple, parsing each element with *item*. With
    *may_be_single*, a bare element counts as a list of one."""
    expected = f"a list; each item is {item.expected}"
    if may_be_single:
        expected = f"{item.expected}, or a list of them"
    items = _ItemReader(item)

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if may_be_single and not isinstance(value, list):
            found = [item.read(value, path, reading)]
        elif not isinstance(value, list) or len(value) < least:
            return _refused(value, expected, path, reading)
        else:
            found = items.read(value, path, reading)
        if [part for part in found if part is UNREADABLE]:
            return UNREADABLE
        if value in (["none"], ["None"], ["NONE"]):
            reading.warn(path, '"none" is taken as a name.', "For an empty list, write [].")
        return tuple([part for part in found if part is not IGNORED])

    return Shape(expected, read, is_list=True, is_text=item.is_text)


def by_name(item: Shape) -> Shape:
    """Return the parser for a JSON object with arbitrary keys, whose values *item* parses."""
    expected = f"an object; each value is {item.expected}"

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if not isinstance(value, Mapping):
            return _refused(value, expected, path, reading)
        found = {name: item.read(part, f"{path}.{name}", reading) for name, part in value.items()}
        return UNREADABLE if any(part is UNREADABLE for part in found.values()) else found

    return Shape(expected, read)


_OFF_WORDS = ("none", "off", "no", "never", "disabled", "false")


def optional(inner: Shape) -> Shape:
    """Extend the parser *inner* to accept null. Words that other servers use instead of null, such
    as ``none``, get a hint."""
    may_be_mistaken = not (inner.is_list or inner.choices or inner.is_literal)

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if value is None:
            return None
        if not may_be_mistaken or not isinstance(value, str) or value.lower() not in _OFF_WORDS:
            return inner.read(value, path, reading)
        found = inner.read(value, path, ParseContext(reading.base_dir))
        hint = "To switch it off, write null."
        if found is UNREADABLE:
            return _refused(value, f"{inner.expected}, or null", path, reading, hint=hint)
        reading.warn(path, f"{shown_json(value)} is taken literally.", hint)
        return found

    return Shape(f"{inner.expected}, or null", read, inner.is_list, is_text=inner.is_text)


def read_loosely(text: str, shape: Shape) -> Any:
    """Parse *text* as JSON if possible. Otherwise treat it as a string or, if *shape* is a list, as
    comma-separated items."""
    read_number = str if shape.is_text and not text.startswith("[") else None
    raw = _json_or(text, text, read_number)
    if not shape.is_list or isinstance(raw, list) or raw is None:
        return raw
    return _json_or(f"[{text}]", [item.strip() for item in text.split(",")], read_number)


def _json_or(text: str, otherwise: Any, read_number: Callable[[str], Any] | None) -> Any:
    try:
        return json.loads(text, parse_int=read_number, parse_float=read_number)
    except ValueError, RecursionError:
        return otherwise
