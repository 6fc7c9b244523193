"""Resolves the ``--as-of`` option to a revision."""

import re
from datetime import UTC, datetime

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rewind import check_history_covers, revision_at


def wanted_revision(snapshot: LmdbSnapshot, as_of: str | None) -> int:
    """Return the revision for *as_of*, which is a revision, a time, or None for the latest. Raises
    InputError if that revision is not available."""
    if as_of is None:
        return snapshot.revision()
    moment = parse_moment(as_of, "--as-of")
    revision = moment if isinstance(moment, int) else revision_at(snapshot, unix_ms(moment))
    check_history_covers(snapshot, revision)
    return revision


def parse_moment(text: str, where: str) -> int | datetime:
    """Parse *text* as a revision or a time. Raises InputError if it is neither; *where* names the
    source of *text* in the error message."""
    text = text.strip(" \"'").removesuffix(" UTC")  # As HISTORY shows it.
    if re.fullmatch(r"[0-9]{1,18}", text):
        return int(text)
    try:
        at = datetime.fromisoformat(text)
    except ValueError:
        what = f'"{text}" is neither a revision nor a time.'
        hint = "Write a time as 2026-11-21T04:30:00Z; the default time zone is UTC."
        raise InputError([Problem(where, what, hint)]) from None
    return at if at.tzinfo else at.replace(tzinfo=UTC)


def unix_ms(at: datetime) -> int:
    """Return *at* as Unix time in milliseconds."""
    return int(at.timestamp() * 1000)
