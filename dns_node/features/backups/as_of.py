"""Reads the moments of the history that UNDO, ``--as-of`` and earlier versions of zones take."""

import re
from datetime import UTC, datetime

from dns_node.config.times import EXAMPLES, is_iso_time, parse_time
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.logs import find_time_zone
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rewind import check_history_covers, revision_at
from dns_node.system.machine_time_zone import machine_time_zone


def fix_moment(as_of: str, now_s: float) -> str:
    """Return the option *as_of* in a form that depends neither on the present Unix time *now_s* nor
    on this machine's time zone. Raises InputError."""
    now = datetime.fromtimestamp(now_s, find_time_zone(machine_time_zone()) or UTC)
    return str(parse_moment(as_of, "--as-of", now))


def wanted_revision(snapshot: LmdbSnapshot, as_of: str | None) -> int:
    """Return the revision for *as_of*, a result of `fix_moment`, or None for the latest. Raises
    InputError if that revision is not available."""
    if as_of is None:
        return snapshot.revision()
    if as_of.isdigit():
        revision = int(as_of)
    else:
        revision = revision_at(snapshot, unix_ms(datetime.fromisoformat(as_of)))
    check_history_covers(snapshot, revision)
    return revision


def parse_moment(text: str, where: str, now: datetime) -> int | datetime:
    """Parse *text* as a revision, or as a time at or before the local time *now*. Raises InputError
    if it is neither; *where* names the source of *text* in the error message.

    A time as in ISO 8601 is in UTC unless it has an offset, because HISTORY shows it so.
    """
    if re.fullmatch(r"[0-9]{1,18}", number := text.strip(" \"'")):
        return int(number)
    try:
        return parse_time(text, now.astimezone(UTC) if is_iso_time(text) else now)
    except ValueError as error:
        raise InputError([Problem(where, f"{error}.", f"{EXAMPLES} Or name a revision.")]) from None


def unix_ms(at: datetime) -> int:
    """Return *at* as Unix time in milliseconds."""
    return int(at.timestamp() * 1000)
