"""Reads batches of small zone files in the native module. Any file that it can't handle falls back
to the Python implementation."""

import os
from collections.abc import Sequence
from typing import Final

import msgspec

from dns_node.dns.zone.check import ZoneLimits
from dns_node.dns.zone.contents import ZoneContents
from dns_node.dns.zone.file_names import zones_by_file_name
from dns_node.dns.zone.hosters.dialects import detect_dialect
from dns_node.dns.zone.nodes import PackedNodes
from dns_node.dns.zone.reading_limits import FileLimits
from dns_node.dns.zone.zone_name import is_certain
from dns_node.features.zone_files.found_files import WaitingFile
from dns_node.native_module import find_module
from dns_node.wire.names import ParseError, parse_name

OCTETS_MAX: Final = 64 * 1024
RECORDS_MAX: Final = 10_000


class SmallFile(msgspec.Struct, frozen=True, gc=False):
    """The contents of a file that was read without warnings. *cause* hashes its origin and text."""

    cause: bytes
    contents: ZoneContents


def read_small_files(
    files: Sequence[WaitingFile], limits: FileLimits, zone_limits: ZoneLimits
) -> dict[str, SmallFile]:
    """Return the contents, by path, of each of *files* that the native module can read."""
    native = find_module()
    if native is None:
        return {}
    found = native.read_small_files(
        [_describe(file) for file in files],
        int(min(OCTETS_MAX, limits.octets)),
        int(min(RECORDS_MAX, limits.records)),
        zone_limits.records_per_type,
        zone_limits.types_per_name,
    )
    read = {}
    for file, parts in zip(files, found, strict=True):
        if parts is not None and _is_ordinary(file.path):
            cause, apex, digest, pairs, records = parts
            nodes = PackedNodes(records, digest, pairs)
            read[file.path] = SmallFile(cause, ZoneContents(apex, nodes, has_serial=True))
    return read


def _is_ordinary(path: str) -> bool:
    """Return whether it is safe to skip the comments of the file, as the native module does.
    Hosters put attributes of records there, and a lone CR ends a comment."""
    try:
        descriptor = os.open(path, os.O_RDONLY | os.O_NONBLOCK)
        try:
            text = os.read(descriptor, OCTETS_MAX).decode(errors="replace")
        finally:
            os.close(descriptor)
    except OSError:
        return False
    text = text.removeprefix("\ufeff").replace("\r\n", "\n")
    return "\r" not in text and detect_dialect(text) is None


def salt_of(origin: str | None) -> bytes:
    """Return the prefix for hashing a file's text, so that the hash covers the configured
    *origin*."""
    return f"{origin}\n".encode(errors="surrogateescape")


def _describe(file: WaitingFile) -> tuple[bytes, bytes | None, bytes | None, bytes]:
    """Return the native reader's input for *file*: its path, its configured origin, the zone
    implied by its name, and the salt for hashing its text."""
    origin = by_name = None
    try:
        if file.origin:
            origin = parse_name(file.origin)
        else:
            names = zones_by_file_name(file.path, has_ptr=False)
            by_name = parse_name(names[0]) if is_certain(names) else None
    except ParseError:
        return b"", None, None, b""  # The Python reader reports the error.
    return os.fsencode(file.path), origin, by_name, salt_of(file.origin)
