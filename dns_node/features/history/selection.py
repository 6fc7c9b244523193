"""The parameters with which requests select changes from the history."""

from contextlib import suppress
from typing import Annotated, Any

from msgspec import Meta, Struct

from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.backups.as_of import unix_ms
from dns_node.features.history.search import HistoryFilter
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Number
from dns_node.service.actions.paging import read_parameter
from dns_node.service.actions.times import read_period
from dns_node.wire.account_names import account_name
from dns_node.wire.names import ParseError, parse_name


class Selection(Struct, forbid_unknown_fields=True, kw_only=True):
    """Filters for changes. *zone* selects the changes to one zone, and *name* those to the records
    at one name. Only the matching part of each change is described.

    *entry* selects the changes to the local, blocked or allowed name, service, list, device or view
    that is called so. Without *zone* and *name*, it also selects the records at that name.

    *since* and *until* are times, such as `2027-01-31T18:00:00Z`, `yesterday` or `2h ago`, and both
    are included. *account* is the author. *revision* selects one change, and *before* those older
    than that revision. If *automatic* is false, DNS UPDATE and the node's own changes for pools,
    signing and ALIAS records are omitted.
    """

    zone: str | None = None
    name: str | None = None
    entry: Annotated[str, Meta(max_length=1000)] | None = None
    since: str | None = None
    until: str | None = None
    account: Annotated[str, Meta(max_length=1000)] | None = None
    revision: Number | None = None
    before: Number | None = None
    automatic: bool = True


def read_selection(
    call: Call[Any, Any], given: Selection, *, may_be_name: bool = False
) -> HistoryFilter:
    """Return the filter that *given* describes. Raises ActionError."""
    apex = read_parameter("zone", parse_name, given.zone or None)
    name = read_parameter("name", parse_name, given.name or None)
    if given.entry and not (apex or name):
        with suppress(ParseError):
            name = parse_name(given.entry)
    since, until = read_period(call, given.since, given.until)
    if since and until and until < since:
        raise ActionError.of(Code.INVALID, "The period ends before it begins.")
    account = (given.account or "").strip()
    ends = (given.before, None if given.revision is None else given.revision + 1)
    return HistoryFilter(
        apex, name, given.automatic, may_be_name, given.entry,
        since_ms=unix_ms(since) if since else None,
        # HISTORY shows whole seconds, and a time that is copied from it includes its change.
        until_ms=unix_ms(until) + (0 if until.microsecond else 999) if until else None,
        actors=frozenset((account.lower(), account_name(account)) if account else ()),
        first=0 if given.revision is None else max(given.revision, 1),
        before=min((each for each in ends if each is not None), default=None),
    )  # fmt: skip
