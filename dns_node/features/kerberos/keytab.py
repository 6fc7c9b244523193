"""Lists the keys in a keytab file, which GSS-API can't do. The secrets are skipped."""

import io
import os
import stat
from collections.abc import Iterator
from typing import Final

from msgspec import Struct

from dns_node.diagnostics.printable import printable

SIZE_OCTETS_MAX: Final = 1 << 20
_VERSION: Final = b"\5\2"


class KerberosError(Exception):
    """Kerberos can't be used, or has rejected a token. The text says why, without a full stop."""


class ServiceKey(Struct, frozen=True, order=True):
    """A service principal in a keytab, with the version number of its key (kvno)."""

    principal: str
    version: int


def read_keytab(path: str) -> list[ServiceKey]:
    """Return the keys in the keytab at *path*. Raises KerberosError unless there is one for DNS."""
    try:
        if not stat.S_ISREG(os.stat(path).st_mode):
            raise KerberosError("it is not a file")
        with open(path, "rb") as file:
            octets = file.read(SIZE_OCTETS_MAX + 1)
    except OSError as error:
        raise KerberosError(f"it can't be read: {error.strerror}") from None
    if len(octets) > SIZE_OCTETS_MAX or not octets.startswith(_VERSION):
        raise KerberosError("it is not a keytab")
    keys = sorted(set(_parse_entries(io.BytesIO(octets[len(_VERSION) :]))))
    if not any(key.principal.upper().startswith("DNS/") for key in keys):
        other = f", only for others such as {keys[0].principal}" if keys else ""
        raise KerberosError(f"it has no key for a service DNS/NAME@REALM{other}")
    return keys


def _parse_entries(file: io.BytesIO) -> Iterator[ServiceKey]:
    while size_octets := int.from_bytes(file.read(4), "big", signed=True):
        entry = io.BytesIO(_read(file, abs(size_octets)))
        if size_octets < 0:
            continue  # The entry was deleted.
        count = int.from_bytes(_read(entry, 2), "big")
        realm, *parts = [_read_string(entry).decode(errors="replace") for _ in range(count + 1)]
        short_version = _read(entry, 11)[8]  # It is between the time and the type of the key.
        _read_string(entry)
        version = int.from_bytes(entry.read(4), "big") or short_version
        yield ServiceKey(printable(f"{'/'.join(parts)}@{realm}"), version)


def _read_string(file: io.BytesIO) -> bytes:
    return _read(file, int.from_bytes(_read(file, 2), "big"))


def _read(file: io.BytesIO, size_octets: int) -> bytes:
    if len(octets := file.read(size_octets)) < size_octets:
        raise KerberosError("it is damaged or cut short")
    return octets
