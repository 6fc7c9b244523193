"""Compact descriptions of the keys that a node sets by itself."""

import zlib
from typing import Annotated, NamedTuple

import msgspec

_SourceIndex = Annotated[int, msgspec.Meta(ge=0, le=3)]


class OwnKeys(msgspec.Struct, frozen=True, array_like=True):
    """The cluster-wide settings that a node overrides, in a form that fits into its hello.

    *file* is the path of its configuration file. Each of the *keys* has the checksum of its name,
    the index of its source (see `setting_origin`), and the checksum of its value.
    """

    file: str = ""
    keys: tuple[tuple[int, _SourceIndex, int], ...] = ()


class OverriddenKey(NamedTuple):
    """A *key* that the variable or option *place* sets, with checksums of the two values."""

    key: str
    place: str
    in_file: int
    in_force: int


def checksum(value: object) -> int:
    """Return a checksum of a key's name or parsed *value* that is the same in all processes."""
    return zlib.crc32(ascii(value).encode())
