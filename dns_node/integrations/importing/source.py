"""The `Source` of an import, and its construction from another nameserver's configuration files."""

import glob
import os
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Final

from dns_node.config.load import parse_document
from dns_node.config.other_programs import (
    BLOCKY,
    DIRECTDNSONLY,
    DNS_GO,
    KNOT,
    OLD_KNOT,
    SCLOUD_DNS,
    name_by_keys,
    name_by_text,
)
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.utf8 import decode_text_file
from dns_node.dns.zone.contents import ZoneContents, read_octets, read_text
from dns_node.dns.zone.file_kinds import detect_kind
from dns_node.dns.zone.master_file import read_master_file
from dns_node.integrations.importing.bind.named_conf import read_named_conf
from dns_node.integrations.importing.bind.zone_data import apply_journal, parse_raw_zone
from dns_node.integrations.importing.dns_go import read_dns_go
from dns_node.integrations.importing.knot.knot_conf import read_knot_conf
from dns_node.integrations.importing.model.configuration import ConfiguredZone, OtherConfiguration
from dns_node.integrations.importing.model.interfaces import list_interfaces
from dns_node.integrations.importing.nsd.nsd_conf import read_nsd_conf
from dns_node.integrations.importing.resolvers.other_resolver import OtherResolver
from dns_node.integrations.importing.resolvers.pi_hole import read_teleporter
from dns_node.integrations.importing.resolvers.reading import read_resolver
from dns_node.integrations.importing.resolvers.teleporter import is_archive
from dns_node.integrations.importing.scloud_dns import read_scloud_dns
from dns_node.native_module import find_module
from dns_node.wire.names import ParseError

_PATTERN: Final = re.compile(r"[*?\[]")
_COMMENTS: Final = re.compile(r"/\*.*?\*/|(?://|#)[^\n]*", re.DOTALL)
_KEYED: Final = re.compile(r"[\w-]+:(\s|$)")
_SERVER_DIR: Final = re.compile(r"/(bind|namedb?|nsd|knot)\d?(/|$)")
_DEBIAN_ZONE_DIR: Final = "/var/lib/bind"
_DOCUMENTS: Final = {DNS_GO: read_dns_go, SCLOUD_DNS: read_scloud_dns}
_HINTS: Final = {
    OLD_KNOT: "Convert it first, with knot1to2 of Knot DNS 2.",
    DIRECTDNSONLY: "Add --directdnsonly before its name.",
    BLOCKY: "It can't be imported. Add its lists with LIST add, and set recursion.upstreams.",
}
"""Hints for the configuration formats that are recognized but not imported, by program."""


@dataclass(frozen=True, slots=True)
class Source:
    """A source of zones to import: its *configuration*, and the function *read*, which returns the
    contents of a primary zone or raises InputError.

    The zones are loaded from temporary files in *folder*, a subdirectory of the node's data
    directory. The cluster remembers the contents last loaded from each path, and applies only what
    has changed since. So unsigned zone files and signed transfers must use different folders.
    """

    configuration: OtherConfiguration
    read: Callable[[ConfiguredZone], ZoneContents]
    folder: str = "import"
    has_unknown_view: bool = False
    """Whether the old server chooses which view's contents *read* returns."""
    files: Folder = field(default_factory=lambda: Folder())
    """The old server's files, which include its DNSSEC keys."""
    path: str = ""
    """The main configuration file among *files*, or '' if the source is not a configuration."""
    resolver: OtherResolver | None = None
    """The old server if it is a resolver. Its zones depend on the cluster, so *configuration* is
    empty until the import has planned them."""


@dataclass(frozen=True, slots=True)
class Folder:
    """Access to the old server's files, by the paths that the server uses. *root* is prepended to
    each path: it is a chroot directory or a copy of the files, or '' to read them in place."""

    root: str = ""

    def read(self, pattern: str) -> Sequence[tuple[str, str]]:
        """Return the path and the text of each file that *pattern* matches; raises InputError."""
        if not _PATTERN.search(pattern):
            return [(pattern, _read_configuration(self.place(pattern)))]
        return [(path, _read_configuration(self.place(path))) for path in self.glob(pattern)]

    def glob(self, pattern: str) -> list[str]:
        """Return the old server's paths of the files that *pattern* matches, sorted."""
        places = sorted(glob.glob(glob.escape(self.root) + pattern))
        return [place.removeprefix(self.root) for place in places]

    def read_octets(self, path: str) -> bytes | None:
        """Return the contents of the file at *path*, or None if there is none. Raises InputError
        if it can't be read."""
        place = self.place(path)
        try:
            os.lstat(place)
        except FileNotFoundError, ValueError:
            return None
        except OSError:
            pass  # The file may exist; reading it reports the reason.
        return read_octets(place)

    def place(self, path: str) -> str:
        """Return the actual path of the file that the old server knows as *path*."""
        return f"{self.root}{path}" if self.root else path

    def place_included(self, path: str) -> str:
        """Return the actual path of the file that ``$INCLUDE`` names. A relative name has already
        been joined to an actual directory."""
        return path if Path(path).is_relative_to(self.root or "/") else self.place(path)

    def configuration_dir(self, path: str) -> str:
        """Return the old server's directory of the main configuration file *path*."""
        return os.path.dirname(path)


def _read_configuration(place: str) -> str:
    if os.path.isdir(place):
        hint = "Name the configuration in it, such as named.conf."
        raise InputError([Problem(place, "this is a directory.", hint)])
    return re.sub(r"\r\n?", "\n", decode_text_file(read_octets(place), place))


def open_configuration(
    path: str, root: str, view: str | None, *, needs_files: bool = True
) -> Source:
    """Return a source for the zones in another nameserver's configuration file at *path*. Raises
    InputError if the configuration can't be read or imported. Without *needs_files*, it also has
    the zones whose contents are in a database."""
    folder = Folder(os.path.abspath(root) if root else "")
    path = os.path.abspath(path).removeprefix(folder.root)
    return open_in_folder(folder, path, view, needs_files=needs_files)


def open_in_folder(
    folder: Folder, path: str, view: str | None, *, needs_files: bool = True
) -> Source:
    """Like `open_configuration`, for the file in *folder* that the old server knows as *path*."""
    if os.path.isfile(folder.place(path)) and is_archive(octets := folder.read_octets(path) or b""):
        return _open_resolver(read_teleporter(path, octets))
    (_, text), *_ = folder.read(path)
    if name_by_text(text) != BLOCKY and (resolver := read_resolver(path, text, folder.read)):
        return _open_resolver(resolver)
    if (kind := detect_kind(text)) and kind.command != "import" and not name_by_text(text):
        raise kind.refusal(path)
    found = _read_other(path, text, folder, view, needs_files)

    def read(zone: ConfiguredZone) -> ZoneContents:
        read_file = partial(_read_file, zone, folder, folder.configuration_dir(path))
        if zone.database:
            return zone.database.read(zone.apex, folder.place, read_file)
        return _with_journal(read_file(), zone, folder)

    return Source(found, read, files=folder, path=path)


def _open_resolver(resolver: OtherResolver) -> Source:
    def read(zone: ConfiguredZone) -> ZoneContents:
        native = find_module()
        records = None if native is None else native.ZoneRecords()
        return read_master_file(zone.file, zone.text, origin=zone.apex, records=records)

    return Source(OtherConfiguration(), read, resolver=resolver)


def _read_other(
    path: str, text: str, folder: Folder, view: str | None, needs_files: bool
) -> OtherConfiguration:
    program = name_by_text(text)
    is_keyed = _KEYED.match(_COMMENTS.sub("", text).strip()) is not None
    is_yaml = path.lower().endswith((".yaml", ".yml"))
    if text.lstrip().startswith("{") or (is_yaml and not program):
        document = parse_document(path, text)
        program = name_by_keys(document)
        if program in _DOCUMENTS:
            return _DOCUMENTS[program](document, path)
        if isinstance(document, Mapping) and "nodes" in document:
            what = "this is a configuration of dns-node."
            raise InputError([Problem(path, what, "Start a node with it: dns-node -n ID -c FILE.")])
    if program in _HINTS:
        what = f"this is the configuration of {program}."
        raise InputError([Problem(path, what, _HINTS[program])])
    if not is_keyed:
        interfaces = None if folder.root else list_interfaces()
        return read_named_conf(
            path, folder.read, view, interfaces, folder.read_octets, needs_files=needs_files
        )
    is_knot = program == KNOT or os.path.basename(path).startswith("knot")
    return (read_knot_conf if is_knot else read_nsd_conf)(path, folder.read)


def _read_file(zone: ConfiguredZone, folder: Folder, configuration_dir: str) -> ZoneContents:
    file = folder.place(zone.file)
    if zone.is_raw:
        return parse_raw_zone(file, read_octets(file), zone.apex)
    native = find_module()
    return read_master_file(
        file,
        zone.text or read_text(file),
        zone_dir="/",
        include_dir=folder.place(zone.include_dir) if zone.include_dir else None,
        place_included=partial(_place_included, zone, folder, configuration_dir),
        origin=zone.apex,
        records=None if native is None else native.ZoneRecords(),
        keeps_lua=True,
    )


def _place_included(zone: ConfiguredZone, folder: Folder, configuration_dir: str, path: str) -> str:
    """Return the real path of a file that *zone* includes. Raises ParseError if it is not allowed:
    a zone file may come from a customer, so it must not include just any file."""
    own = Path(folder.place(zone.file)).parent
    names = filter(None, (zone.include_dir, configuration_dir, _DEBIAN_ZONE_DIR))
    places = {name: folder.place(name) for name in names}
    allowed = [place for place in places.values() if own.is_relative_to(place)][:1]
    if allowed:
        # A directory such as /etc also has the files of other programs.
        allowed += (place for name, place in places.items() if _SERVER_DIR.search(name))
    else:
        allowed.append(str(own))
    real = os.path.realpath(folder.place_included(path))
    if not any(Path(real).is_relative_to(os.path.realpath(each)) for each in allowed):
        raise ParseError(
            f"$INCLUDE {path} is outside the zone directory {allowed[0]}; move the file there, or "
            "add --transfer to take the records from the running server"
        )
    return real


def _with_journal(contents: ZoneContents, zone: ConfiguredZone, folder: Folder) -> ZoneContents:
    if not zone.journal:
        return contents
    if octets := folder.read_octets(zone.journal):
        return apply_journal(zone.journal, octets, contents)
    if folder.root and any(one.verb == "update" and not one.is_denial for one in zone.grants):
        what = "if the old server has this journal, copy it too, or recent updates are missing."
        contents.warnings.append(Problem(str(zone.journal), what))
    return contents
