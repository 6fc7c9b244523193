"""Keeps the copy of the cluster-wide settings in the data directory current."""

import zlib
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from dns_node.config.cached_settings import (
    CHANGES_NAME,
    FILE_NAME,
    compose_cached_settings,
    compose_change,
    parse_cached_settings,
)
from dns_node.config.cluster_settings import VALUE_CHARACTERS_MAX
from dns_node.config.devices_section import HASH_PREFIX
from dns_node.config.list_passwords import HIDDEN
from dns_node.config.secondary_list import SECONDARIES
from dns_node.config.setting_secrets import may_have_secrets
from dns_node.store import write_behind
from dns_node.system.world import World

SMALL_OCTETS_MAX: Final = 4096
"""A copy of this size is as cheap to rewrite as to extend."""


class CacheWriter:
    """Writes the files of `config.cached_settings` in *data_dir*."""

    def __init__(self, data_dir: str, world: World):
        self._directory, self._world = Path(data_dir), world
        self._saved: Mapping[str, str] = {}
        self._checksum = 0
        self._room_octets = 0

    def save(self, shared: Mapping[str, str]) -> None:
        """Save the values in *shared* (JSON by name). Raises OSError."""
        if len(shared.get(SECONDARIES, "")) > VALUE_CHARACTERS_MAX:
            # The supervisor reads the copy, and all processes would inherit the list.
            shared = {name: text for name, text in shared.items() if name != SECONDARIES}
        line = compose_change(self._checksum, self._saved, shared)
        room_octets = self._room_octets - len(line)
        self._room_octets = 0  # After a failure, the next call writes a new copy.
        if room_octets > 0 and _count_hidden(shared) <= _count_hidden(self._saved):
            write_behind.append(self._directory / CHANGES_NAME, line, self._world)
            self._saved = shared
            self._room_octets = room_octets
            return
        copy = compose_cached_settings(shared)
        write_behind.replace(self._directory / FILE_NAME, copy, self._world)
        (self._directory / CHANGES_NAME).unlink(missing_ok=True)
        self._saved = parse_cached_settings(copy)
        self._checksum = zlib.crc32(copy)
        self._room_octets = len(copy) - SMALL_OCTETS_MAX


def _count_hidden(shared: Mapping[str, str]) -> int:
    """Return the number of hidden secrets. When it rises, the old copy may have one in clear."""
    texts = (text for name, text in shared.items() if may_have_secrets(name))
    return sum(text.count(HIDDEN) + text.count(HASH_PREFIX) for text in texts)
