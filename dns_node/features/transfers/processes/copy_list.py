"""The messages between the node and the process that transfers secondary zones."""

import base64
from collections.abc import Iterable, Sequence

import msgspec

from dns_node.diagnostics.messages import Hint
from dns_node.features.transfers.secondary_entries import EntriesInFile
from dns_node.transfers.secondary_zone_state import StalePage
from dns_node.wire.key_names import key_text
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.tsig import TsigKey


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
    *told* is as in `Alarms.remembered`."""

    keys: list[list[str]]
    is_leading: bool = msgspec.field(name="leading")
    in_file: EntriesInFile
    records: int
    octets: int
    sources: tuple[tuple[str, ...], ...]
    told: dict[str, str] = {}


class Awaited(msgspec.Struct, frozen=True, tag_field="do", tag="await"):
    """Members of catalogs that have not been transferred yet: their future *owners* in the stored
    form, by name. An empty owner means that the zone is no longer awaited."""

    owners: dict[str, str]


class Retransfer(msgspec.Struct, frozen=True, tag_field="do", tag="check"):
    """Asks for a full transfer of *zone*, whose result is reported under the id *number*."""

    zone: str
    number: int = msgspec.field(name="asked")


class StaleZones(msgspec.Struct, frozen=True, tag_field="do", tag="hear"):
    """A report of the leader or, if this node leads, of another node."""

    page: StalePage


class Taken(msgspec.Struct, frozen=True, tag_field="do", tag="taken"):
    """Tells the transfer process the result of committing the zone that it sent as request
    *number*. *why* is an error message, which is empty on success."""

    number: int
    why: Hint


RefreshCommand = Follow | Awaited | Retransfer | StaleZones | Taken


class Transferred(msgspec.Struct, frozen=True):
    """Asks the node to commit the handover file at *path*, and to reply with `Taken`."""

    number: int = msgspec.field(name="take")
    path: str


class ZoneAlarm(msgspec.Struct, frozen=True):
    """The alarm about *zone*, or without one, that which the *items* zones of *group* share."""

    zone: str
    group: str
    text: Hint
    items: int


class RefreshStatus(msgspec.Struct, frozen=True):
    """The transfer process's status message to the node. It has the *alarms*, the *backlogs*
    by primaries, the *counts* for STATUS, and the *page* for other nodes. It is sent only when all
    zones are known.

    *is_informed* says that the process knows how old its zones are, or has asked. A leader that
    *needs_ages* has failing zones whose age it can only assume. *unsaved* says why the states can't
    be written, and *expired* describes the zones that are no longer served."""

    alarms: list[ZoneAlarm]
    backlogs: dict[str, Hint] = {}
    counts: dict[str, int] = {}
    page: StalePage | None = None
    is_informed: bool = False
    needs_ages: bool = False
    unsaved: str = ""
    expired: str = ""


class CheckEnded(msgspec.Struct, frozen=True):
    """Tells the node that the transfer it requested as *number* (`Retransfer`) has ended. *why*
    is an error message, or '' on success."""

    number: int = msgspec.field(name="ended")
    why: str


CopyReport = Transferred | RefreshStatus | CheckEnded
