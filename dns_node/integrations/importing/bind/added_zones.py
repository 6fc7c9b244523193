"""Reads the zones that ``rndc addzone`` has added, from each view's ``.nzd`` or ``.nzf`` file."""

import os
from collections.abc import Sequence
from dataclasses import replace
from hashlib import sha256
from itertools import product

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.utf8 import decode_text_file
from dns_node.integrations.importing.bind.named_syntax import Statement, parse_statements
from dns_node.integrations.importing.model.configuration import ReadOctets, read_apex
from dns_node.integrations.importing.model.lmdb_rows import read_rows
from dns_node.system.memory_file import create_memory_file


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
                texts[path] = decode_text_file(text, path)
                break
    if not texts:
        raise InputError([Problem(folders[0], f"the view {view} has no .nzd or .nzf file here.")])
    found = (one for path, text in texts.items() for one in parse_statements(path, text))
    return [one for one in found if one.name == "zone"]


def _database_text(path: str, octets: bytes) -> bytes:
    """Return the ``zone`` statements in the ``.nzd`` file at *path*; raises InputError."""
    try:
        with open(create_memory_file("nzd"), "wb") as file:
            file.write(octets)
            file.flush()
            rows = read_rows(f"/proc/self/fd/{file.fileno()}")
    except OSError, ValueError:
        what = "it is damaged, or from a machine with another architecture."
        hint = "Replace it with a .nzf file from named-nzd2nzf."
        raise InputError([Problem(path, what, hint)]) from None
    return b"".join(b'zone "%s" %s;\n' % row for row in rows)
