"""The list of secondary zones, and the messages between the node and the process that transfers
them."""

import base64
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Final

import msgspec

from dns_node.diagnostics.messages import Hint
from dns_node.dns.zone.owner import Secondary, parse_owner
from dns_node.features.transfers.processes.incoming import ConfiguredSecondaryZone
from dns_node.store.private_files import make_directory, new_file
from dns_node.transfers.client import Primary, TransferLimits
from dns_node.transports.source_addresses import Sources
from dns_node.wire.key_names import key_text
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.tsig import TsigKey

FILE: Final = "zones.json"


class ListedSecondaryZone(msgspec.Struct, frozen=True, array_like=True):
    """One secondary zone to transfer. *origin* is the serialized `Secondary` that records where the
    zone is configured (see `owner`). *primaries* are (address, port, certificate), and *key* is the
    name of the TSIG key, or '' for none."""

    zone: str
    origin: str
    primaries: tuple[tuple[str, int, str | None], ...]
    key: str = ""

    @property
    def owner(self) -> Secondary:
        """The decoded *origin*, which says whether the settings or a catalog list this zone."""
        owner = parse_owner(self.origin)
        assert isinstance(owner, Secondary), self.origin
        return owner


class SecondaryZoneList(msgspec.Struct, frozen=True):
    """All secondary zones, and the per-zone size limits in *records* and *octets*. *sources* are
    the local addresses from which to contact the primaries (see `Sources.addresses`)."""

    zones: tuple[ListedSecondaryZone, ...]
    records: int
    octets: int
    sources: tuple[tuple[str, ...], ...] = ()


def write_list(directory: Path, copies: SecondaryZoneList) -> None:
    """Atomically write the list of secondary zones to a file in *directory*. Raises OSError."""
    make_directory(directory)
    fresh = directory / f"{FILE}.new"
    with new_file(fresh) as file:
        file.write(msgspec.json.encode(copies))
    fresh.replace(directory / FILE)


def read_list(
    directory: Path, keys: Mapping[str, TsigKey]
) -> tuple[list[tuple[ConfiguredSecondaryZone, tuple[Primary, ...]]], TransferLimits]:
    """Return the zones, each with its primaries, and the transfer limits.  A zone whose TSIG key is
    not in *keys* gets no primaries, because this node can't query them.  Raises OSError and
    ValueError."""
    found = msgspec.json.decode((directory / FILE).read_bytes(), type=SecondaryZoneList)
    sources = Sources(*found.sources)
    wanted = [
        (
            ConfiguredSecondaryZone(parse_name(one.zone), one.owner, keys.get(one.key)),
            tuple(
                Primary(*each, sources) for each in one.primaries if not one.key or one.key in keys
            ),
        )
        for one in found.zones
    ]
    return wanted, TransferLimits(records=found.records, size_octets=found.octets)


def plain_keys(keys: Iterable[TsigKey]) -> list[list[str]]:
    """Encode *keys* for a control message, as [name, algorithm, base64 secret]."""
    return [
        [name_text(key.name), name_text(key.algorithm), base64.b64encode(key.secret).decode()]
        for key in keys
    ]


def parse_keys(plain: Iterable[Sequence[str]]) -> dict[str, TsigKey]:
    """Decode the output of `plain_keys`, and return the TSIG keys by account name."""
    keys = (
        TsigKey(parse_name(name), parse_name(algorithm), base64.b64decode(secret))
        for name, algorithm, secret in plain
    )
    return {key_text(key.name): key for key in keys}


class Follow(msgspec.Struct, frozen=True, tag_field="do", tag="follow"):
    """Tells the transfer process to reread the list of secondary zones, to use the TSIG *keys* (see
    `plain_keys`), and whether this node is the leader."""

    keys: list[list[str]]
    is_leading: bool = msgspec.field(name="leading")


class CheckZone(msgspec.Struct, frozen=True, tag_field="do", tag="check"):
    """Tells the transfer process to refresh *zone* now, trying the primary at *address* first. A
    nonzero request id *number* forces a full transfer, whose result is reported under that id."""

    zone: str
    address: str = msgspec.field(name="from")
    number: int = msgspec.field(name="asked")


class StaleZones(msgspec.Struct, frozen=True, tag_field="do", tag="hear"):
    """The zones that the leader could not check, with the time since their last successful
    check."""

    ages_s: dict[str, float] = msgspec.field(name="stale")


class Taken(msgspec.Struct, frozen=True, tag_field="do", tag="taken"):
    """Tells the transfer process the result of committing the zone that it sent as request
    *number*. *why* is an error message, which is empty on success."""

    number: int
    why: Hint


RefreshCommand = Follow | CheckZone | StaleZones | Taken


class Transferred(msgspec.Struct, frozen=True):
    """Asks the node to commit the handover file at *path*, and to reply with `Taken`."""

    number: int = msgspec.field(name="take")
    path: str


class RefreshStatus(msgspec.Struct, frozen=True):
    """The transfer process's status message to the node: the *alarms* by zone name, and the *stale*
    zones (as in `StaleZones`), or None if they are unknown."""

    alarms: dict[str, Hint]
    stale: dict[str, float] | None


class CheckEnded(msgspec.Struct, frozen=True):
    """Tells the node that the zone transfer it requested as *number* (`CheckZone`) has ended. *why*
    is an error message, or '' on success."""

    number: int = msgspec.field(name="ended")
    why: str


CopyReport = Transferred | RefreshStatus | CheckEnded
