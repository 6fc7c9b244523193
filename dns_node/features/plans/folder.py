"""Reads a folder of zone files: the zones and views as they are meant to be."""

import os
import re
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.apex import template
from dns_node.dns.zone.check import DEFAULT_LIMITS, ZoneLimits, check_zone
from dns_node.dns.zone.comment_lines import read_comments
from dns_node.dns.zone.contents import ZoneContents, read_text
from dns_node.dns.zone.differences import HIDDEN
from dns_node.dns.zone.file_formats import read_zone_file
from dns_node.dns.zone.master_file import read_master_file
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.dns.zone.reading_limits import ReadBudget
from dns_node.dns.zone.record_template import ZoneTemplate
from dns_node.dns.zone.table_file import TableDefaults
from dns_node.features.plans.view_files import read_view_file
from dns_node.native_module import find_module
from dns_node.resolver.validator.whole_zone import verify_zone
from dns_node.system.zone_folders import view_of
from dns_node.wire.names import ParseError, is_subdomain, name_text, parse_name
from dns_node.wire.rdata import parse_type, type_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import ANY

PROBLEMS_MAX: Final = 200
"""Reading stops after the file with which the folder has this many errors."""

_IGNORE: Final = re.compile(r"^;[ \t]*dns-node:[ \t]*(.*)$", re.IGNORECASE | re.MULTILINE)
_IGNORE_USAGE: Final = "Write ; dns-node: ignore NAME [TYPE]"


class Ignored(NamedTuple):
    """A line ``; dns-node: ignore NAME [TYPE]``. The name ``*.NAME`` covers all names below."""

    name: WireName
    rrtype: int

    def covers(self, owner: WireName, rrtype: int) -> bool:
        """Return whether the line is about the records of *rrtype* at *owner*."""
        above = self.name.removeprefix(b"\1*")
        is_below = above not in (self.name, owner) and is_subdomain(owner, above)
        return self.rrtype in (ANY, rrtype) and (is_below or owner == self.name)


def ignore_line(owner: WireName, rrtype: int) -> str:
    """Return the line that makes a file ignore the records of *rrtype* at *owner*."""
    kind = "" if rrtype == HIDDEN else f" {type_text(rrtype)}"
    return f"; dns-node: ignore {name_text(owner)}{kind}"


class ZoneFile(NamedTuple):
    """The *contents* of the file at *path*. Its *ignored* records may stay without being in it."""

    path: str
    contents: ZoneContents
    ignored: tuple[Ignored, ...] = ()


Folder = dict[WireName, dict[str, ZoneFile]]
"""The files of a folder, by apex and then by view; '' stands for the base zone."""


@dataclass(frozen=True, slots=True)
class FolderReader:
    """Reads files in the folder *root*, all within one *allowance*. *tables* and *make_template*
    supply what a table lacks."""

    root: str
    allowance: ReadBudget = field(default_factory=ReadBudget)
    limits: ZoneLimits = DEFAULT_LIMITS
    tables: TableDefaults = field(default_factory=TableDefaults)
    make_template: Callable[[WireName], ZoneTemplate] = template

    def read(self, paths: Iterable[str]) -> Folder:
        """Return the zones in the files at the relative *paths*. Raises InputError with their
        errors."""
        folder, problems = Folder(), list[Problem]()
        for path in paths:
            if len(problems) >= PROBLEMS_MAX:
                problems.append(Problem("", "there may be more: the other files were not read."))
                break
            try:
                files = self._read_file(os.path.join(self.root, path), view_of(path))
            except InputError as error:
                problems += error.problems
                continue
            for file in files:
                apex = file.contents.origin
                first = folder.setdefault(apex, {}).setdefault(view_of(path), file)
                if first is not file:
                    problems.append(
                        Problem(file.path, f"{first.path} holds {name_text(apex)} too.")
                    )
        if not problems:
            problems += _find_missing(folder)
        if problems:
            raise InputError(problems)
        return folder

    def _read_file(self, path: str, view_name: str) -> list[ZoneFile]:
        text, root = read_text(path, self.allowance), self.root or "/"
        if view_name:
            zones = [read_view_file(path, text, root, self.limits, self.allowance)]
        else:
            zones = self._read_zones(path, text, root)
        return [ZoneFile(path, zone, _read_ignored(path, text, zone.origin)) for zone in zones]

    def _read_zones(self, path: str, text: str, root: str) -> list[ZoneContents]:
        native = find_module()
        try:
            zones = read_zone_file(
                path, None, root, limits=self.limits, make_template=self.make_template,
                allowance=self.allowance, text=text, may_be_legacy=False, tables=self.tables,
                records=None if native is None else native.ZoneRecords(),
            )  # fmt: skip
        except InputError:
            if (excused := self._read_with_stored_mistakes(path, text, root)) is None:
                raise
            zones = [excused]
        for zone in zones:
            verify_zone(zone.origin, zone.nodes, path)
        if len(zones) == 1:
            zones[0].comments |= read_comments(text, zones[0].origin)
        return zones

    def _read_with_stored_mistakes(self, path: str, text: str, root: str) -> ZoneContents | None:
        """Return the zone in a file whose only errors are at names that are stored just like that.
        A legacy file may have put a CNAME beside other data, and its export has to be readable."""
        try:
            zone = read_master_file(
                path, text, zone_dir=root, is_evaluated=False, allowance=self.allowance
            )
        except InputError:
            return None
        findings = check_zone(zone.origin, zone.nodes, self.limits)
        wrong = {each.owner for each in findings if not each.is_warning}
        stored = {owner: without_signing(self.tables.node(zone.origin, owner)) for owner in wrong}
        is_stored = all(node and node == zone.nodes.get(owner) for owner, node in stored.items())
        return zone if wrong and is_stored else None


def _find_missing(folder: Folder) -> Iterable[Problem]:
    if not folder:
        hint = "Their names end in .zone, .db, .csv or .tsv, or begin with db."
        yield Problem("", "the folder has no zone files.", hint)
    for apex, files in folder.items():
        for file in () if "" in files else files.values():
            yield Problem(
                file.path, f"the folder has no file for the zone {name_text(apex)} itself."
            )


def _read_ignored(path: str, text: str, apex: WireName) -> tuple[Ignored, ...]:
    found = []
    for line in _IGNORE.finditer(text):
        try:
            match line[1].split():
                case [word, name, *kind] if word.lower() == "ignore" and len(kind) <= 1:
                    rrtype = parse_type(kind[0]) if kind else ANY
                    found.append(Ignored(parse_name(name, apex), rrtype))
                case _:
                    raise ParseError("this line is not understood")
        except ParseError as error:
            number = text.count("\n", 0, line.start()) + 1
            raise InputError([Problem(f"{path}:{number}", f"{error}.", _IGNORE_USAGE)]) from None
    return tuple(found)
