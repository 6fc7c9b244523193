"""The copy of the cluster-wide settings with which a node starts, before its store is open.

A large copy is not rewritten for each change. The changed parts are appended to a second file,
until that is as large as the copy.
"""

import errno
import json
import zlib
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final

from dns_node.config.cluster_settings import CONFIRMED, RECURSION
from dns_node.config.list_changes import common_ends
from dns_node.diagnostics.json_checksum import add_checksum, strip_checksum

FILE_NAME: Final = "cluster-settings.json"
"""The file in the data directory with a JSON object of values by name."""
CHANGES_NAME: Final = "cluster-settings.changes"
"""The file with a line of JSON for each later change: the checksum of the copy, and for each
changed setting either null or the slice of its text to replace."""
WHILE_DAMAGED: Final = {"access.query": "[]", RECURSION: "[]" + CONFIRMED}
"""The values that stand in for a damaged copy. The defaults might admit clients that the cluster
refuses."""
_IS_CONFIRMED: Final = f"{RECURSION} is confirmed"
"""The key of the copy that stands for `CONFIRMED`, which a parsed value can't hold."""
_INDENTED_CHARACTERS_MAX: Final = 100_000


def read_cached_settings(data_dir: str) -> dict[str, str]:
    """Return the cluster-wide values cached in *data_dir* (JSON by name). The result is empty if
    the file is missing or not accessible, and `WHILE_DAMAGED` if it is damaged."""
    try:
        copy = Path(data_dir, FILE_NAME).read_bytes()
        shared = parse_cached_settings(copy)
        with suppress(FileNotFoundError):
            _apply_changes(shared, zlib.crc32(copy), Path(data_dir, CHANGES_NAME).read_bytes())
    except OSError as error:
        return dict(WHILE_DAMAGED) if error.errno == errno.EIO else {}
    except ValueError, TypeError, AttributeError:
        return dict(WHILE_DAMAGED)
    return shared


def _apply_changes(shared: dict[str, str], checksum: int, changes: bytes) -> None:
    if not changes or b"\0" in changes:
        raise ValueError("changes are lost")
    for line in changes.split(b"\n")[:-1]:  # A crash may cut the last line.
        base, slices = json.loads(strip_checksum(line))
        if base != checksum:
            break
        for name, replacement in slices.items():
            old = shared.pop(name, "")
            if replacement is not None:
                start, end, text = replacement
                shared[name] = old[:start] + text + old[end:]


def parse_cached_settings(copy: bytes) -> dict[str, str]:
    """Return the values in *copy*, the contents of `FILE_NAME`, as JSON by name."""
    values = json.loads(strip_checksum(copy))
    shared = {name: json.dumps(value, separators=(",", ":")) for name, value in values.items()}
    if shared.pop(_IS_CONFIRMED, None) and RECURSION in shared:
        shared[RECURSION] += CONFIRMED
    return shared


def compose_cached_settings(shared: Mapping[str, str]) -> bytes:
    """Serialize the cluster-wide values in *shared* for the cache file `FILE_NAME`."""
    values = {}
    for name, text in shared.items():
        try:
            values[name] = json.loads(text)
        except ValueError, RecursionError:
            continue
    if shared.get(RECURSION, "").endswith(CONFIRMED):
        values[_IS_CONFIRMED] = True
    # With indentation, `json` takes ten times as long.
    indent = 2 if sum(map(len, shared.values())) <= _INDENTED_CHARACTERS_MAX else None
    return add_checksum(json.dumps(values, indent=indent).encode() + b"\n")


def compose_change(checksum: int, before: Mapping[str, str], after: Mapping[str, str]) -> bytes:
    """Return the line of `CHANGES_NAME` that turns the values *before* into *after*. *checksum* is
    the CRC-32 of the copy."""
    slices: dict[str, object] = dict.fromkeys(before.keys() - after.keys())
    for name, new in after.items():
        if (old := before.get(name, "")) != new:
            head, tail = common_ends(old, new)
            slices[name] = head, len(old) - tail, new[head : len(new) - tail]
    return add_checksum(json.dumps([checksum, slices]).encode()) + b"\n"
