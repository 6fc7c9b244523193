"""API actions that export the history whole, as CSV or JSON."""

import codecs
import json
from collections.abc import AsyncIterator, Iterator
from datetime import UTC, datetime
from functools import cache, partial
from itertools import chain
from tempfile import SpooledTemporaryFile
from typing import Any, Final, Literal

from msgspec import Struct
from msgspec.structs import astuple

from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.history.export_rows import (
    ChangedValue,
    Kind,
    other_values,
    serial_value,
    whole_zone_values,
    zone_values,
)
from dns_node.features.history.search import (
    AUTOMATIC_INTERFACES,
    HistoryFilter,
    Step,
    search_history,
)
from dns_node.features.history.selection import Selection, read_selection
from dns_node.features.history.whole_zones import WholeZones
from dns_node.features.history.wording import is_slow_to_describe
from dns_node.features.history.zone_history import SMALL_OCTETS, send_file
from dns_node.features.statistics.spreadsheet import compose_csv
from dns_node.service.access.read_filter import ReadFilter
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.endpoint import Call, Text, WithHeaders
from dns_node.service.actions.errors import ActionError
from dns_node.service.slices import Slices, run_step
from dns_node.store.history import parse_outline
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import compose_u64
from dns_node.wire.account_names import display_name

Format = Literal["csv", "json"]
FILE_OCTETS_MAX: Final = 2 << 30
_ROWS_AT_ONCE: Final = 100
_TYPES: Final = {"csv": "text/csv; charset=utf-8", "json": "application/json"}


class ExportedChange(Struct):
    """One value that the change *revision* has added (*old* is null), removed (*new* is null) or
    altered. *time* is in UTC, and *account* is the author.

    *kind* is `record`, `disabled` (a disabled record), `comment`, `hidden` (in a view), `pool`,
    `zone` (with its serials), `key`, `setting` or `event`. A row of the kind `expired` says in its
    *description* what the history has lost; it has no revision if whole revisions are gone."""

    revision: int | None
    time: str | None
    account: str | None
    interface: str | None
    node: str | None
    automatic: bool | None
    note: str | None
    kind: Kind
    zone: str | None
    view: str | None
    name: str | None
    type: str | None
    old: str | None
    new: str | None
    old_ttl: int | None
    new_ttl: int | None
    description: str | None


class ExportedHistory(Struct):
    """All selected changes that the account may see, newest first."""

    changes: list[ExportedChange]


_COLUMNS: Final = ExportedChange.__struct_fields__


@action(
    "GET /v1/history/csv",
    Text,
    right=Access.FILTERED,
    query=Selection,
    content="text/csv",
    is_search=True,
)
async def export_csv(call: Call[Selection]) -> WithHeaders:
    """Export the history as CSV, with the columns of `/v1/history/json`."""
    return await _download(call, "csv")


@action(
    "GET /v1/history/json", ExportedHistory, right=Access.FILTERED, query=Selection, is_search=True
)
async def export_json(call: Call[Selection]) -> WithHeaders:
    """Export the history, with the old and the new value of everything that has changed."""
    return await _download(call, "json")


async def _download(call: Call[Selection], kind: Format) -> WithHeaders:
    wanted = read_selection(call, call.query)
    # Spool to a file, so that a slow client does not keep the snapshot open.
    file = SpooledTemporaryFile(SMALL_OCTETS)  # noqa: SIM115 (it is closed when it was sent)
    try:
        file.write(codecs.BOM_UTF8 if kind == "csv" else b"")
        async for part in compose_export(call, wanted, kind):
            file.write(part)
            if file.tell() > FILE_OCTETS_MAX:
                what = f"The export would have more than {FILE_OCTETS_MAX >> 30} GiB."
                raise ActionError.of(Code.TOO_LARGE, what, "Divide it with since and until.")
    except BaseException:
        file.close()
        raise
    disposition = ("Content-Disposition", f'attachment; filename="history.{kind}"')
    return WithHeaders(send_file(file, _TYPES[kind]), (disposition,))


async def compose_export(
    call: Call[Any, Any], wanted: HistoryFilter, kind: Format
) -> AsyncIterator[bytes]:
    """Yield the export in parts, which consist of whole lines."""
    yield compose_csv([_COLUMNS]) if kind == "csv" else b'{"changes": [\n'
    rows: list[tuple[object, ...]] = []
    async for row in _rows(call, wanted):
        if len(rows) == _ROWS_AT_ONCE:
            yield compose_csv(rows) if kind == "csv" else f"{_json_lines(rows)},\n".encode()
            rows.clear()
        rows.append(row)
    yield compose_csv(rows) if kind == "csv" else f"{_json_lines(rows)}\n]}}\n".encode()


def _json_lines(rows: list[tuple[object, ...]]) -> str:
    """The text is ASCII, because values may have characters that would control a terminal."""
    return ",\n".join(json.dumps(dict(zip(_COLUMNS, row, strict=True))) for row in rows)


async def _rows(call: Call[Any, Any], wanted: HistoryFilter) -> AsyncIterator[tuple[object, ...]]:
    """Yield the cells of each `ExportedChange`."""
    reactor, shown = call.api.reactor, call.read_filter()
    slices, may_read = Slices(reactor), cache(shown.may_read_in_zone)
    incomplete: dict[str, None] = {}
    with call.api.store.snapshot() as snapshot:
        contents = WholeZones(snapshot, lambda apex: wanted.apex in (None, apex) and may_read(apex))
        async for step in search_history(reactor, snapshot, wanted, shown):
            if (row := step.row) is None:
                continue
            others: list[ChangedValue] = []
            if part := step.part:
                describe = partial(others.extend, other_values(part))
                await run_step(describe, reactor, is_slow=is_slow_to_describe(part))
            at = datetime.fromtimestamp(row.at_ms / 1000, UTC).isoformat(timespec="milliseconds")
            head = (
                row.revision, at.replace("+00:00", "Z"), display_name(row.actor), row.interface,
                row.node, row.interface in AUTOMATIC_INTERFACES, part.reason if part else "",
            )  # fmt: skip
            for value in chain(_zone_values(step, contents, shown), others):
                await slices.rest()
                if value is not None and value.kind == "expired" and part is None:
                    # The revision may concern only other names, so its author stays unknown.
                    incomplete[f"Some changes of {value.zone} are not kept any more."] = None
                elif value is not None:
                    yield head + astuple(value)
        for text in (*incomplete, *_lost_revisions(snapshot, wanted)):
            cells = astuple(ChangedValue("expired", description=text))
            yield (None,) * (len(_COLUMNS) - len(cells)) + cells


def _zone_values(
    step: Step, contents: WholeZones, shown: ReadFilter
) -> Iterator[ChangedValue | None]:
    if step.whole_zones:
        yield from contents.rewind(step.revision)
    for zone in step.whole_zones:
        yield from whole_zone_values(zone, contents, shown)
    done = {zone.apex for zone in step.whole_zones}
    for zone in (each for each in (step.part.zones if step.part else ()) if each.apex not in done):
        has_values = False
        for value in zone_values(zone):
            has_values |= value is not None
            yield value
        if not has_values:
            yield serial_value(zone)


def _lost_revisions(snapshot: LmdbSnapshot, wanted: HistoryFilter) -> Iterator[str]:
    """Yield a sentence for each kind of deleted revision that *wanted* may have selected."""
    horizon = max(snapshot.meta().history_horizon, 1)
    for kept_from, is_lost, what in (
        (snapshot.key_history().kept_from, False, "Changes of the key-value store"),
        (snapshot.renewals_horizon(), False, "Renewals of signatures"),
        (horizon, horizon > 1, "The changes"),
    ):
        if not (is_lost or kept_from > horizon) or wanted.first >= kept_from:
            continue
        first = next(iter(snapshot.rows_of("history", compose_u64(kept_from))), None)
        if first is None or (wanted.since_ms or 0) <= parse_outline(first[1]).at_ms:
            yield f"{what} before revision {kept_from} are not kept any more."
