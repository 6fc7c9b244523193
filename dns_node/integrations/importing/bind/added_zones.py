"""Reads the zones that ``rndc addzone`` has added, from each view's ``.nzd`` or ``.nzf`` file.

A ``.nzd`` file is an LMDB database. It is parsed here because the LMDB library trusts the pages of
a file: a damaged upload could crash the process.
"""

import os
import struct
from collections.abc import Iterator, Sequence
from dataclasses import replace
from hashlib import sha256
from itertools import product
from typing import Final

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.integrations.importing.bind.named_syntax import Statement, parse_statements
from dns_node.integrations.importing.model.configuration import ReadOctets, read_apex

_META: Final = struct.Struct("<16xII16xI44x32xQQ8xQ")
"""A meta page: magic number, version, page size, entry count, root page and transaction id."""
_PAGE: Final = struct.Struct("<10xHH2x")
"""A page header: flags, and the offset at which the list of node offsets ends."""
_NODE: Final = struct.Struct("<IHH")
"""A node header: size of the value (in a branch, the child page), flags, and size of the key."""
_MAGIC, _VERSION = 0xBEEFC0DE, 1
_BRANCH_PAGE, _OVERFLOW_NODE = 1, 1


def with_added_zones(
    statements: Sequence[Statement], directory: str, read: ReadOctets, left: list[Problem]
) -> tuple[Statement, ...]:
    """Return *statements* with a ``zone`` statement for each zone added at run time. *directory* is
    BIND's working directory. Files that are missing or damaged are reported in *left*."""
    general = [item for one in statements if one.name == "options" for item in one.items]

    def extended(view: str, items: Sequence[Statement]) -> tuple[Statement, ...]:
        options = {one.name: one for one in (*general, *items)}
        switch = options.get("allow-new-zones")
        if switch is None or switch.is_off:
            return tuple(items)
        folders = [directory]
        if stated := options.get("new-zones-directory"):
            folders.insert(0, os.path.join(directory, stated.value))
        try:
            zones = {read_apex(one.value, one.where): one for one in _zones(view, folders, read)}
        except InputError as error:
            what = f"zones from rndc addzone, if any, are not imported: {error.problems[0]}"
            left.append(Problem(switch.where, what))
            return tuple(items)
        configured = (
            one
            for one in items
            if one.name != "zone" or read_apex(one.value, one.where) not in zones
        )
        return (*configured, *zones.values())

    if not any(one.name == "view" for one in statements):
        return extended("_default", statements)
    return tuple(
        replace(one, blocks=(extended(one.value, one.items),)) if one.name == "view" else one
        for one in statements
    )


def _zones(view: str, folders: Sequence[str], read: ReadOctets) -> list[Statement]:
    """Return the zones added to *view*; raises InputError unless it has a readable file."""
    # BIND uses a digest if the view's name has capitals or slashes; older releases always do.
    digest = sha256(view.encode(errors="surrogateescape")).hexdigest()
    texts = {}
    for suffix in ("nzd", "nzf"):
        for folder, stem in product(folders, (digest, digest[:16], os.path.basename(view))):
            path = os.path.join(folder, f"{stem}.{suffix}")
            if (octets := read(path)) is not None:
                text = _database_text(path, octets) if suffix == "nzd" else octets
                texts[path] = text.decode("utf-8-sig", errors="surrogateescape")
                break
    if not texts:
        raise InputError([Problem(folders[0], f"the view {view} has no .nzd or .nzf file here.")])
    found = (one for path, text in texts.items() for one in parse_statements(path, text))
    return [one for one in found if one.name == "zone"]


def _database_text(path: str, octets: bytes) -> bytes:
    """Return the ``zone`` statements in the ``.nzd`` file at *path*; raises InputError."""
    text = bytearray()
    try:
        for name, options in _entries(octets):
            text += b'zone "%s" %s;\n' % (name, options)
            if len(text) > 2 * len(octets):
                raise ValueError("overlapping entries")
    except (ValueError, OverflowError, struct.error):
        what = "it is damaged, or not from a 64-bit little-endian machine."
        hint = "Replace it with a .nzf file from named-nzd2nzf."
        raise InputError([Problem(path, what, hint)]) from None
    return bytes(text)


def _entries(octets: bytes) -> Iterator[tuple[bytes, bytes]]:
    """Yield the keys and values of an LMDB file, as of its last transaction."""
    magic, version, page_octets, *_ = _META.unpack_from(octets)
    if (magic, version) != (_MAGIC, _VERSION):
        raise ValueError("unknown format")
    metas = (_META.unpack_from(octets, offset) for offset in (0, page_octets))
    *_, remaining, root, _ = max(metas, key=lambda meta: meta[-1])
    pages = [root] if remaining else []
    seen = set(pages)
    while pages:
        page = pages.pop() * page_octets
        page_flags, end = _PAGE.unpack_from(octets, page)
        for (offset,) in struct.iter_unpack("<H", octets[page + _PAGE.size : page + end]):
            if not page_flags & _BRANCH_PAGE:
                remaining -= 1
                yield _entry(octets, page + offset, page_octets)
                continue
            child, _, _ = _NODE.unpack_from(octets, page + offset)
            if child in seen:
                raise ValueError("pages form a loop")
            seen.add(child)
            pages.append(child)
    if remaining:
        raise ValueError("wrong number of entries")


def _entry(octets: bytes, offset: int, page_octets: int) -> tuple[bytes, bytes]:
    value_octets, flags, key_octets = _NODE.unpack_from(octets, offset)
    (key,) = struct.unpack_from(f"{key_octets}s", octets, offset + _NODE.size)
    offset += _NODE.size + key_octets
    if flags & _OVERFLOW_NODE:
        (page,) = struct.unpack_from("<Q", octets, offset)
        offset = page * page_octets + _PAGE.size
    (value,) = struct.unpack_from(f"{value_octets}s", octets, offset)
    return key, value
