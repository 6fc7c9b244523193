"""Removes the bulk and the secrets from old history rows, while the rows around them stay.

The leader decides what is old and large (`features.history.expiry`). A row that has lost something
says so in `HistoryRow.others`.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import ClassVar, Final

from msgspec import Struct
from msgspec.structs import replace

from dns_node.cluster.operations.comments import zone_of
from dns_node.cluster.operations.draft import Draft
from dns_node.cluster.operations.effects import Expiry, SourceChange
from dns_node.cluster.operations.operation import LogOperation
from dns_node.cluster.operations.well_formed import is_id
from dns_node.config.list_passwords import KEYS_SINCE
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.store.domain_sets import SET_ROW_PREFIX
from dns_node.store.entry_lists import is_row, parse_row_name, setting_of
from dns_node.store.garbage import discard_zone
from dns_node.store.history import (
    DETAILS_EXPIRED,
    SIGNATURES_EXPIRED,
    HistoryRow,
    KeyDiff,
    RRsetDiff,
    ZoneDiff,
)
from dns_node.store.key_history import is_key_change
from dns_node.store.layout import EXPIRY_SINCE
from dns_node.store.rows import parse_dead
from dns_node.store.transaction import WriteTransaction
from dns_node.wire.rrtypes import ZONEMD

ITEMS_MAX: Final = 500
"""Maximum length of each list in `Expire`."""


class Expire(LogOperation, frozen=True, tag="expire"):
    """Delete the renewed signatures of the revisions in *signatures*, the details and the withdrawn
    zones of those in *details*, and the outcomes of the log entries up to *outcomes_index*.

    Also empty the stored copies of the zone *files* whose zones are deleted. Their headers stay, so
    that a reload does not bring the zones back.
    """

    signatures: tuple[int, ...] = ()
    details: tuple[int, ...] = ()
    outcomes_index: int = 0
    files: tuple[SourceKey, ...] = ()

    since = EXPIRY_SINCE
    is_alone = True
    is_essential = True
    drops_rows: ClassVar[bool] = False

    def validation_error(self) -> str:
        if max(len(self.signatures), len(self.details), len(self.files)) > ITEMS_MAX:
            return "a list is too long"
        numbers = (*self.signatures, *self.details, self.outcomes_index)
        return "" if all(0 <= each < 1 << 63 for each in numbers) else "a number is out of range"

    def execute(self, draft: Draft) -> None:
        index = min(self.outcomes_index, draft.meta.applied_index)
        draft.effects.expiry = Expiry(self.signatures, self.details, index, self.drops_rows)
        for key in self.files:
            known = draft.snapshot.source(key)
            if known is not None and draft.snapshot.zone(key.origin) is None:
                draft.release_rows(known.zone_id)
                emptied = replace(known, zone_id=draft.new_zone_id())
                draft.effects.sources.append(SourceChange(key, emptied, {}))


class DropRenewals(Expire, frozen=True, tag="renewals"):
    """Like `Expire`, but also delete those rows in *signatures* of which nothing else is left."""

    since = 18
    drops_rows = True


class Redacted(Struct, frozen=True, array_like=True):
    """These fields of the history row of *revision*, without secrets."""

    revision: int
    zones: tuple[ZoneDiff, ...]
    settings: tuple[KeyDiff, ...]
    others: tuple[str, ...]


class Redact(LogOperation, frozen=True, tag="redact"):
    """Overwrite parts of history *rows*, and delete the *secrets* whose names reveal a key. A row
    that has expired meanwhile is skipped."""

    rows: tuple[Redacted, ...] = ()
    secrets: tuple[str, ...] = ()

    since = KEYS_SINCE
    is_alone = True

    def validation_error(self) -> str:
        is_right = all(0 <= each.revision < 1 << 63 for each in self.rows)
        return "" if is_right and all(map(is_id, self.secrets)) else "a row or a name is malformed"

    def execute(self, draft: Draft) -> None:
        for new in self.rows:
            row = draft.snapshot.history(new.revision)
            if row and not is_key_change(row) and len(row.others) == len(new.others):
                row = replace(row, zones=new.zones, settings=new.settings, others=new.others)
                draft.effects.redacted.append(row)
        draft.effects.secrets.update(dict.fromkeys(self.secrets))


def expire_history(transaction: WriteTransaction, expiry: Expiry) -> None:
    """Delete the parts of the history that *expiry* names."""
    for row in filter(None, map(transaction.history, expiry.signatures)):
        rest = _without_renewals(row)
        if expiry.drops_rows and row.revision < transaction.revision() and _is_empty(rest):
            transaction.drop_renewal(row.revision)
        else:
            transaction.replace_history(row, rest)
    withdrawn = {}
    for row in filter(None, map(transaction.history, sorted(expiry.details))):
        transaction.replace_history(row, _without_details(row))
        for zone in row.zones:
            if zone.zone_id_before not in (0, zone.zone_id_after):
                withdrawn[zone.apex] = row.revision
    # Earlier versions go too, or one of them would be restored as the zone's last contents.
    for key, value in list(transaction.rows_of("dead")) if withdrawn else ():
        dead = parse_dead(value)
        if dead.header is not None and dead.revision <= withdrawn.get(dead.apex, -1):
            discard_zone(transaction, int.from_bytes(key), dead.header, dead.revision)


def _without_renewals(row: HistoryRow) -> HistoryRow:
    def kept(diff: Sequence[RRsetDiff]) -> tuple[RRsetDiff, ...]:
        return tuple(each for each in diff if not each.is_renewal)

    zones = []
    for zone in row.zones:
        overlays = (replace(each, published=kept(each.published)) for each in zone.overlays)
        zones.append(replace(zone, diff=kept(zone.diff), overlays=tuple(overlays)))
    return replace(row, zones=tuple(zones), others=_with_line(row, SIGNATURES_EXPIRED))


def _is_empty(row: HistoryRow) -> bool:
    """Return whether *row*, without its renewals, changes only serials."""
    for zone in row.zones:
        in_overlays = any(each.edited or each.published for each in zone.overlays)
        is_digest_only = all(
            each.rrtype == ZONEMD and each.before and each.after for each in zone.diff
        )
        if not is_digest_only or in_overlays or zone.zone_id_before != zone.zone_id_after:
            return False
    return not row.keys and not row.settings and row.others == (SIGNATURES_EXPIRED,)


def _without_details(row: HistoryRow) -> HistoryRow:
    zones = []
    for zone in row.zones:
        overlays = (replace(each, edited=(), published=()) for each in zone.overlays)
        zones.append(replace(zone, diff=(), overlays=tuple(overlays)))
    # Other zones can still be rolled back past this revision, and then need their comments.
    dropped = {None, *(zone.apex for zone in zones)}
    return replace(
        row,
        zones=tuple(zones),
        keys=tuple(each for each in row.keys if zone_of(each) not in dropped),
        settings=tuple(_without_names(row.settings)),
        others=_with_line(row, DETAILS_EXPIRED),
    )


def _without_names(settings: Iterable[KeyDiff]) -> Iterator[KeyDiff]:
    """Leave out blocked, allowed and local names and the rows of domain sets, except for one that
    shows which setting changed. The rest stays, because UNDO of an earlier revision follows renamed
    views and devices."""
    seen = set()
    for diff in settings:
        setting = setting_of(diff.key)
        is_name = is_row(diff.key) and (parse_row_name(diff.key)[1] or setting).endswith("_names")
        if setting.startswith(SET_ROW_PREFIX):
            setting, is_name = SET_ROW_PREFIX, True
        if not is_name or setting not in seen:
            yield diff
        seen.add(setting)


def _with_line(row: HistoryRow, line: str) -> tuple[str, ...]:
    return row.others if line in row.others else (*row.others, line)
