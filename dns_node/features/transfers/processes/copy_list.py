"""The list of secondary zones, and the messages between the node and the process that transfers
them."""

import base64
from collections.abc import Iterable, Sequence

import msgspec

from dns_node.diagnostics.messages import Hint
from dns_node.dns.zone.owner import Secondary, parse_owner
from dns_node.transfers.secondary_zone_state import StalePage
from dns_node.wire.key_names import key_text
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.tsig import TsigKey


class ListedSecondaryZone(msgspec.Struct, frozen=True, array_like=True):
    """One secondary zone to transfer. *origin* is the serialized `Secondary` that records where the
    zone is configured (see `owner`). *primaries* are (address, port, certificate), and *key* is the
    name of the TSIG key, or '' for none."""

    origin: str
    primaries: tuple[tuple[str, int, str | None], ...]
    key: str = ""

    @property
    def owner(self) -> Secondary:
        """The decoded *origin*, which says whether the settings or a catalog list this zone."""
        owner = parse_owner(self.origin)
        assert isinstance(owner, Secondary), self.origin
        return owner


compose_listed = msgspec.msgpack.Encoder().encode
parse_listed = msgspec.msgpack.Decoder(ListedSecondaryZone).decode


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
    """Configures the transfer process with the TSIG *keys* (see `plain_keys`), the size limits of a
    zone, and the local addresses from which to contact primaries (see `Sources.addresses`).
    *is_listed* says whether the node has compared the whole list of zones since its start."""

    keys: list[list[str]]
    is_leading: bool = msgspec.field(name="leading")
    is_listed: bool
    records: int
    octets: int
    sources: tuple[tuple[str, ...], ...]


class Retransfer(msgspec.Struct, frozen=True, tag_field="do", tag="check"):
    """Asks for a full transfer of *zone*, whose result is reported under the id *number*."""

    zone: str
    number: int = msgspec.field(name="asked")


class StaleZones(msgspec.Struct, frozen=True, tag_field="do", tag="hear"):
    """A report of the leader."""

    page: StalePage


class Taken(msgspec.Struct, frozen=True, tag_field="do", tag="taken"):
    """Tells the transfer process the result of committing the zone that it sent as request
    *number*. *why* is an error message, which is empty on success."""

    number: int
    why: Hint


RefreshCommand = Follow | Retransfer | StaleZones | Taken


class Transferred(msgspec.Struct, frozen=True):
    """Asks the node to commit the handover file at *path*, and to reply with `Taken`."""

    number: int = msgspec.field(name="take")
    path: str


class RefreshStatus(msgspec.Struct, frozen=True):
    """The transfer process's status message to the node: the *alarms* by zone name, the *backlogs*
    by primary, the *counts* for STATUS, and the *page* for other nodes, if there is one."""

    alarms: dict[str, Hint]
    backlogs: dict[str, Hint] = {}
    counts: dict[str, int] = {}
    page: StalePage | None = None


class CheckEnded(msgspec.Struct, frozen=True):
    """Tells the node that the transfer it requested as *number* (`Retransfer`) has ended. *why*
    is an error message, or '' on success."""

    number: int = msgspec.field(name="ended")
    why: str


CopyReport = Transferred | RefreshStatus | CheckEnded
