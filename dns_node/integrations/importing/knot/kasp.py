"""Reads the DNSSEC keys of a zone from the KASP database and the PEM keystore of Knot DNS."""

import os
import re
import struct
from dataclasses import dataclass, field
from threading import Lock
from typing import Final

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.dnssec.signing import CSK, FLAGS, KSK, ZSK
from dns_node.dns.zone.contents import read_text
from dns_node.integrations.importing.model.key_store import (
    Denial,
    Lifetimes,
    NoKeysError,
    ServerFiles,
    StoredKeys,
    parse_private_key,
)
from dns_node.integrations.importing.model.lmdb_rows import read_rows
from dns_node.wire.rrset import WireName

_KEY_ROW: Final = b"\1"
_KEY: Final = struct.Struct("!Q10xBB9Q")
"""The size of the public key, the algorithm, flags and `_TIMES`. The public key follows."""
_TIMES: Final = (
    "created", "pre_active", "publish", "ready", "active", "retire_active", "retire",
    "post_active", "remove",
)  # fmt: skip
_IS_KSK: Final = 1
_IS_PUBLIC_ONLY: Final = 4
_UNITS_S: Final = {
    "": 1, "s": 1, "m": 60, "h": 3600, "d": 86_400, "w": 7 * 86_400, "M": 30 * 86_400,
    "y": 365 * 86_400,
}  # fmt: skip


@dataclass(slots=True, eq=False)
class KaspDatabase:
    """The database in *directory*, which is read once for all zones."""

    directory: str
    _zones: dict[WireName, dict[str, bytes]] | None = None
    _lock: Lock = field(default_factory=Lock)

    def keys_of(self, apex: WireName, files: ServerFiles) -> dict[str, bytes]:
        """Return the rows of a zone's keys by key ID; none if the database can't be read."""
        with self._lock:
            if self._zones is None:
                self._zones = _read_keys(files.place(os.path.join(self.directory, "data.mdb")))
            return self._zones.get(apex, {})


def _read_keys(path: str) -> dict[WireName, dict[str, bytes]]:
    try:
        rows = read_rows(path, "keys_db")
    except OSError, ValueError:
        return {}
    zones: dict[WireName, dict[str, bytes]] = {}
    for key, value in rows:
        name, root, key_id = key[1:-1].rpartition(b"\0")
        if key.startswith(_KEY_ROW) and key_id.isalnum() and len(value) > _KEY.size:
            zones.setdefault(name + root, {})[key_id.decode()] = value
    return zones


@dataclass(frozen=True, slots=True)
class KaspKeys:
    """The `KeyStore` of a zone. *keystore* is the directory of the PEM files, relative to the
    database, or None if the keys are in a PKCS #11 device."""

    database: KaspDatabase
    keystore: str | None
    denial: Denial
    lifetimes: Lifetimes = ()

    def read(self, apex: WireName, files: ServerFiles, now_s: int) -> StoredKeys:
        """Return the keys of the zone at *apex* as of *now_s*; raises InputError."""
        directory = self.database.directory
        if self.keystore is None:
            raise InputError([Problem("", "The keys are in a PKCS #11 device.")])
        active, published = [], set()
        for key_id, row in self.database.keys_of(apex, files).items():
            size_octets, algorithm, flags, *times = _KEY.unpack_from(row)
            past = {name for name, time_s in zip(_TIMES, times, strict=True) if 0 < time_s <= now_s}
            if past & {"post_active", "remove"} or not past & {"publish", "ready", "active"}:
                continue
            head = struct.pack("!HBB", FLAGS[KSK if flags & _IS_KSK else ZSK], 3, algorithm)
            published.add(head + row[_KEY.size : _KEY.size + size_octets])
            # A KSK signs the DNSKEY records while it waits for its DS record.
            has_begun = flags & _IS_KSK or "active" in past
            has_ended = "retire" in past
            if has_begun and not has_ended and not flags & _IS_PUBLIC_ONLY:
                path = os.path.join(directory, self.keystore, f"{key_id}.pem")
                active.append(parse_private_key(path, read_text(files.place(path))).pair)
        if not active:
            what = "the KASP database can't be read, or has no active key of the zone."
            raise (InputError if published else NoKeysError)([Problem(directory, what)])
        return StoredKeys(tuple(active), frozenset(published), self.denial, 0, self.lifetimes)


def parse_lifetimes(where: str, ksk: str, zsk: str) -> Lifetimes:
    """Parse the ``ksk-lifetime`` and ``zsk-lifetime`` of a policy; the former also applies to a
    CSK. Raises InputError with the location *where*."""

    def seconds(text: str) -> int:
        if not (found := re.fullmatch("([0-9]{1,10})([smhdwMy]?)", text)):
            raise InputError([Problem(where, f'"{text[:40]}" is not a key lifetime.')])
        return int(found[1]) * _UNITS_S[found[2]]

    return (CSK, seconds(ksk)), (KSK, seconds(ksk)), (ZSK, seconds(zsk))
