"""The tables of the documents that are made from the code: keys, settings, verbs.

They stand between markers (see `generated_files`).
"""

import dataclasses
import json
import re
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, get_args, get_origin

from dns_node.config.cluster_settings import QUIET, SETTINGS
from dns_node.config.key_documents import document_of
from dns_node.config.nodes import NodeEntry
from dns_node.config.reverse_records import REVERSE_RECORDS, FollowedZone
from dns_node.config.schedules import PERIOD_KEYS, Period
from dns_node.config.schema import General
from dns_node.config.shared_settings import ALL
from dns_node.config.typed_values import REQUIRED
from dns_node.integrations.powerdns import support
from dns_node.interfaces.console.verb_table import verb_table
from dns_node.processes.node.features import FEATURES
from dns_node.service.access.rules import VERBS as RIGHTS
from dns_node.service.actions.grammar import Form
from dns_node.service.actions.verb import Topic

Field = dataclasses.Field[Any]

ITEM_NAMES = {
    "nodes.ID.zone_files": "file",
    "zone_files": "file",
    "views": "view",
    "views.N.schedule": "period",
    "views.N.routes": "route",
    "devices": "device",
    "device_rules": "device",
    "device_rules.N.schedule": "period",
    "local_names": "record",
    "recursion.routes": "route",
    "recursion.policy.zones": "zone",
    "backends.servers": "backend",
    "transfers.secondaries": "zone",
    "directadmin.servers": "server",
}
"""What the heading of a list's table calls one item."""

ECHO_WORDS_MAX = 2
"""A section's description that is this short only repeats the heading, and is left out."""

ABBREVIATIONS = {
    r"a whole number (?:of [\w ]+ )?from (\d+) to (\d+)": r"\1..\2",
    r"a list; each item is ": "list: ",
    r'an address like "127\S+ or "\[::1\]:10053" or "node\S+"': "`HOST:PORT`",
    r'an address like "127\S+ or "\[::1\]:10053"': "`IP:PORT`",
    r'"any", an address or a network like "[^"]+"': "`NETWORK`",
    r'a time such as "30m".*"2w"': "`DURATION`",
    r"; \{id\} in it is the node's id": ", with `{id}`",
    r'a server like "192.0.2.1", "tls.*/path"': "an IP address or a URL",
    r"^true or false": "boolean",
    r'a web address like "[^"]+"|a URL such as "https://www.example.com/path"': "a URL",
    r'a name like "ads.example" or "[^"]+"': "`NAME [until TIME]`",
    r'a time like "2027[^"]+"': "`TIME`",
    r'a URL, or a zone like "blocked.rpz"': "a URL or policy zone",
    r'a domain name, or a network like "[^"]+"': "a domain or network",
    r'(?<=IP address) like "[^"]+"( or "[^"]+")?': "",
    r'id of a service like "youtube"': "service",
    r"name, (?:an )?id,? .*MAC address .*of a device$": "device",
    r'a server like "192.0.2.1" or "\[2001[^"]+"': "`IP` or `IP:PORT`",
    r'a time zone like "[^"]+"': "time zone",
    r", or a list of them": " or list",
    r"an object like \{.*\}": "an object",
    r"(^|[:,] | or )(?:an?|the|one of) ": r"\1",
}
"""Shorter forms of what error messages say is expected. The text above the tables explains them."""


def keys() -> Iterator[str]:
    """Yield the lines of the keys of the configuration: one table for each kind of object."""
    described: dict[type, str] = {}
    yield from _section("`nodes`", "", "nodes.ID.", NodeEntry, described)
    yield from _section("Top level", "", "", General, described)


def _section(
    title: str, text: str, path: str, section: type, described: dict[type, str]
) -> Iterator[str]:
    """Yield the table of *section*, then the tables of the objects in it.

    *described* has the path at which each kind of object got its table. A later object of that
    kind only lists its keys.
    """
    fields = _fields(section)
    rows = [
        _key(path + name, section, field)
        for name, field in fields.items()
        if not _is_section(field)
    ]
    yield from (f"### {title}", "")
    if len(text.split()) > ECHO_WORDS_MAX:
        yield from (text, "")
    if (first := described.setdefault(section, path)) == path:
        yield from table(("key", "meaning", "value", "default"), rows)
    else:
        yield f"These keys work as in `{first.removesuffix('.N.')}`:"
        yield ""
        yield from (f"- {row[0]}" for row in rows)
    yield ""
    for name, field in fields.items():
        inner, is_list = _object_in(field.type)
        here = path + name
        if inner and is_list:
            title = f"`{here}`: one {ITEM_NAMES.get(here, 'item')}"
            yield from _section(title, "", f"{here}.N.", inner, described)
        elif inner:
            text = document_of(section, field) if _is_section(field) else ""
            yield from _section(f"`{here}`", text, f"{here}.", inner, described)


def _fields(section: type) -> Mapping[str, Field]:
    if section is Period:
        return PERIOD_KEYS
    return {field.name: field for field in dataclasses.fields(section)}


def _is_section(field: Field) -> bool:
    """Return whether *field* only groups other keys, so that it gets a heading and no row."""
    return dataclasses.is_dataclass(field.type) and field.metadata["default"] == {}


def _object_in(declared: Any) -> tuple[type | None, bool]:
    """Return the dataclass with keys in the type *declared*, and whether it is a list's item."""
    if isinstance(declared, type) and dataclasses.is_dataclass(declared):
        return declared if any(
            each.metadata for each in _fields(declared).values()
        ) else None, False
    for part in get_args(declared):
        inner, is_list = _object_in(part)
        if inner:
            return inner, is_list or get_origin(declared) is tuple
    return None, False


def _key(name: str, section: type, field: Field) -> tuple[str, str, str, str]:
    about = field.metadata
    default = _default(about["default"])
    is_shared = any(f"{name}.".startswith(f"{each}.") for each in ALL)
    change = "" if is_shared else " (reload)" if about["is_live"] else " (restart)"
    value = _abbreviated(about["shape"].expected)
    if about["default"] is None:
        value = value.removesuffix(", or null")
    return f"`{name}`{change}", document_of(section, field), value, default


def _default(value: object) -> str:
    if value is REQUIRED:
        return "required"
    return "" if value is None else f"`{json.dumps(value)}`"


def _abbreviated(expected: str) -> str:
    for pattern, short in ABBREVIATIONS.items():
        expected = re.sub(pattern, short, expected)
    return expected


def settings() -> Iterator[str]:
    """Yield the lines of the table of the settings that can't be in a file."""
    rows = [
        (
            f"`{it.name}`",
            it.describe(),
            _abbreviated(it.shape.expected),
            _default(it.default),
        )
        for it in (*SETTINGS.values(), QUIET, REVERSE_RECORDS)
    ]
    for name, field in _fields(FollowedZone).items():
        rows.append(_key(f"{REVERSE_RECORDS.name}.N.{name}", FollowedZone, field))
    yield from table(("setting", "meaning", "value", "default"), rows)


def verbs() -> Iterator[str]:
    """Yield the lines of the table of the console's verbs."""
    declared = verb_table(FEATURES)
    for number, topic in enumerate(Topic):
        rows = (
            (f"`{verb.spelling}`", verb.summary, _keywords(declared.forms[name]))
            for name, verb in declared.verbs.items()
            if verb.topic is topic
        )
        yield from [""] * bool(number)
        yield from (f"### {topic.value}", "")
        yield from table(("verb", "purpose", "subcommands"), rows)


def _keywords(forms: Iterable[Form]) -> str:
    """Return the first keyword of each documented form, without repetitions."""
    found = (re.search(r" ([a-z][\w-]*)(?= |$)", form.usage) for form in forms if form.summary)
    return ", ".join(dict.fromkeys(f"`{match[1]}`" for match in found if match))


def rights() -> Iterator[str]:
    """Yield the lines of the table of what rules can allow."""
    rows = ((f"`{verb}`", text) for verb, text in RIGHTS.items())
    yield from table(("right", "allows an account to"), rows)


def powerdns_api() -> Iterator[str]:
    """Yield the lines of the table of the PowerDNS API's requests and fields."""
    rows: list[tuple[str, ...]] = []
    for section, listed in support.TABLE.items():
        alike: dict[tuple[str, str], list[str]] = {}
        for row in listed:
            unless = " unless " * bool(row.equivalent) + " or ".join(row.equivalent)
            # A refusal states its reason itself.
            difference = "" if row.support is support.REFUSED else row.difference
            alike.setdefault((row.support.value + unless, difference), []).extend(row.names)
        for number, (cells, names) in enumerate(alike.items()):
            rows.append(("" if number else section, ", ".join(f"`{it}`" for it in names), *cells))
    yield from table(("part", "names", "treatment", "difference"), rows)


def table(head: tuple[str, ...], rows: Iterable[tuple[str, ...]]) -> Iterator[str]:
    """Yield the lines of a table in Markdown."""
    yield "| " + " | ".join(head) + " |"
    yield "|" + "---|" * len(head)
    for row in rows:
        yield "| " + " | ".join(cell.replace("|", "\\|") for cell in row) + " |"


TABLES = {
    "reference/configuration.md": {"keys": keys, "settings": settings},
    "reference/console.md": {"verbs": verbs},
    "reference/access.md": {"rights": rights},
    "reference/powerdns-compatibility.md": {"support": powerdns_api},
}


def with_tables(name: str, document: str) -> str:
    """Return *document*, the text of docs/*name*, with its tables made from the code."""
    for marker, compose in TABLES[name].items():
        begin, end = f"<!-- generated: {marker} -->", "<!-- end -->"
        pattern = re.compile(f"{re.escape(begin)}\n.*?{re.escape(end)}", re.DOTALL)
        lines = "\n".join(compose()).strip()
        document, count = pattern.subn(lambda _: f"{begin}\n\n{lines}\n\n{end}", document)  # noqa: B023
        assert count == 1, f"docs/{name} has {count} places for {marker}"
    return document
