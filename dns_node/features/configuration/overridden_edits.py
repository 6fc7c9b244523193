"""Finds edits of the configuration file that a variable or an option overrides.

Overriding the file is what variables are for, so a difference alone is no fault. The node therefore
records what the file had when each variable got its value, and compares the file with that.
"""

from contextlib import suppress
from pathlib import Path
from typing import Final

import msgspec

from dns_node.config.launch import Launch
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.json_checksum import add_checksum, strip_checksum
from dns_node.store.private_files import atomic_write

FILE_NAME: Final = "overridden-keys.json"
"""The file in the data directory with the checksums of `OverriddenKey`, by variable or option."""


def find_overridden_edits(launch: Launch) -> list[Problem]:
    """Return a problem for each overridden key that was edited in the file of *launch*."""
    return list(_compare(launch, _read_record(launch)).values())


def record_overridden(launch: Launch) -> None:
    """Record the overridden keys of *launch*, except for the edits that have no effect."""
    before = _read_record(launch)
    edited = _compare(launch, before)
    after = {
        each.place: before[each.place] if each.place in edited else (each.in_file, each.in_force)
        for each in launch.overridden
    }
    if after != before:
        path = Path(launch.node.data_dir, FILE_NAME)
        # A full disk has an alarm of its own.
        with suppress(OSError), atomic_write(path, sync="nothing") as file:
            file.write(add_checksum(msgspec.json.encode(after)))


def _compare(launch: Launch, record: dict[str, tuple[int, int]]) -> dict[str, Problem]:
    found = {}
    for key, place, in_file, in_force in launch.overridden:
        was_in_file, was_in_force = record.get(place, (in_file, in_force))
        if in_force == was_in_force and in_file not in (was_in_file, in_force):
            what = f"was changed in the file, but {place} overrides it on node {launch.node.id}."
            hint = f"Change or remove {place} and restart the node, or undo the edit."
            found[place] = Problem(key, what, hint)
    return found


def _read_record(launch: Launch) -> dict[str, tuple[int, int]]:
    try:
        octets = strip_checksum(Path(launch.node.data_dir, FILE_NAME).read_bytes())
        return msgspec.json.decode(octets, type=dict[str, tuple[int, int]])
    except OSError, ValueError, msgspec.DecodeError:
        return {}
