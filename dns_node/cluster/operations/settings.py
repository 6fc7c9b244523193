"""The operations that change cluster settings, and the zone limits that settings define."""

from collections.abc import Iterable, Iterator
from functools import lru_cache
from typing import Final, Protocol

import msgspec

from dns_node.cluster.operations.draft import Draft
from dns_node.cluster.operations.needs import DENIALS_SINCE, AuthorizationContext, Need, is_denial
from dns_node.cluster.operations.operation import ITEM_OCTETS, SLOW, LogOperation
from dns_node.cluster.operations.well_formed import is_id
from dns_node.config.cluster_settings import (
    LARGE,
    LARGE_OCTETS_MAX,
    RECORDS_PER_TYPE,
    SETTINGS,
    TYPES_PER_NAME,
    VIEWS,
    is_large,
    large_octets_max,
    parse_setting,
    read_setting,
)
from dns_node.config.private_zones import PRIVACY_SINCE, PRIVATE_PREFIX
from dns_node.config.route_names import SETS_SINCE
from dns_node.config.secondary_list import SECONDARIES
from dns_node.config.stored_views import Nesting, view_nesting
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.stored_messages import Note
from dns_node.dns.zone.check import ZoneLimits
from dns_node.store.domain_sets import SET_ROW_PREFIX
from dns_node.store.entry_changes import excerpt, row_diffs
from dns_node.store.entry_lists import (
    LATER_LISTS,
    LISTS,
    MARK,
    OWNER_OCTETS_MAX,
    ROWS_SINCE,
    has_position,
    is_by_zone,
    is_row,
    is_well_formed,
    setting_of,
)
from dns_node.store.history import KeyDiff
from dns_node.store.item_edits import IDS_SINCE, WITH_IDS, ItemEdit, complete_edits, read_id
from dns_node.store.rows import VALUE_OCTETS_MAX, StoreSnapshot
from dns_node.store.setting_entries import (
    ACCESS_PREFIX,
    ENTRIES_SINCE,
    ENTRY_PREFIX,
    LIST_NAME,
    access_apex,
    access_name,
    name_of_entry,
    with_entry,
)
from dns_node.wire.names import ParseError, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import PTR

SHARED_OCTETS_MAX = 32 * 1024
"""Maximum total size of all settings except the `LARGE` ones."""
VIEWS_SINCE: Final = 3
"""The first schema that allows the `views` setting.  Older releases would serve private zones to
all clients."""
EARLY_ACCESS_SINCE: Final = 11
"""The first schema in which a secondary zone can have an access list before its first transfer."""
_EDITED_BY_ROW_SINCE: Final = {LIST_NAME: IDS_SINCE, **LATER_LISTS}
FLUSH: Final = "resolver.flush "
ANCHOR: Final = "resolver.nta "
UPDATE_LISTS: Final = "resolver.update-lists"
ORDERS: Final = (FLUSH, ANCHOR, UPDATE_LISTS)
"""Name prefixes of the settings rows that carry instructions for the resolvers
(`features.resolver.order_rows`)."""


class HasSettings(Protocol):
    """A source of cluster settings: a snapshot or a draft."""

    def setting(self, name: str) -> str | None:
        """Return the value of a cluster setting as JSON, None when it has its default."""
        ...


class PutSetting(LogOperation, frozen=True, tag="setting"):
    """Set the cluster setting *name* to *value*, which is JSON (None: its default). *edits*
    says what this does to the items of a list; None if the caller only knows the whole list."""

    name: str
    value: str | None
    edits: tuple[ItemEdit, ...] | None = None

    is_repeatable = True

    def validation_error(self) -> str:
        most = large_octets_max(self.name) if self.name in LARGE else VALUE_OCTETS_MAX
        is_right = is_id(self.name) and len((self.value or "").encode()) <= most
        return (
            ""
            if is_right and _are_well_formed(self.name, self.edits)
            else "name or value is too long"
        )

    def needed_schema(self) -> int:
        if self.name.startswith(SET_ROW_PREFIX):
            return SETS_SINCE
        if self.name.startswith(PRIVATE_PREFIX):
            return PRIVACY_SINCE
        if self.name.startswith((ENTRY_PREFIX, ACCESS_PREFIX)):
            return ENTRIES_SINCE
        if self.name in LARGE and len((self.value or "").encode()) > LARGE_OCTETS_MAX:
            return max(ROWS_SINCE, LARGE[self.name])
        if self.name == VIEWS and self.value is not None:
            return VIEWS_SINCE
        if self.name in LARGE and len((self.value or "").encode()) > VALUE_OCTETS_MAX:
            return LARGE[self.name]
        if self.name in ("transfers.rules", "openid.groups") and _has_denial(self.value or "[]"):
            return DENIALS_SINCE
        return SETTINGS[self.name].since if self.name in SETTINGS else self.since

    def execute(self, draft: Draft) -> None:
        """Store the setting.  Only settings that apply itself reads are validated here.  The
        proposer has validated the others, and each release decides which values it can use."""
        name, value = self.name, self.value
        if is_row(name) or (name in LISTS and name + MARK in draft.settings):
            draft.refuse(f"{name} can't be written as a whole setting in this change")
            return
        if name in SETTINGS and value is not None:
            try:
                value = parse_setting(SETTINGS[name], value)
            except InputError as error:
                draft.refuse(" ".join(str(error).split("\n")))
                return
        elif name.startswith(ENTRY_PREFIX):
            if value is not None and (why := _check_entry(draft, name, value)):
                draft.refuse(why)
                return
        elif name.startswith(ACCESS_PREFIX):
            if value is not None and not _may_have_access_list(draft, access_apex(name)):
                draft.refuse(f"there is no zone {name.removeprefix(ACCESS_PREFIX)} yet")
                return
        elif (
            value is not None
            and not name.startswith((SET_ROW_PREFIX, PRIVATE_PREFIX))
            and not is_large(name, draft.snapshot.meta().schema)
            and _shared_octets(draft, name) + len(value) > SHARED_OCTETS_MAX
        ):
            draft.refuse(
                f"all settings of the cluster together would exceed {SHARED_OCTETS_MAX} octets; "
                "every process gets them at its start"
            )
            return
        now = draft.setting(name)
        before = draft.settings[name][0] if name in draft.settings else now
        draft.settings[name] = before, value
        if self.edits is not None:
            draft.item_edits[name] = self.edits
        if now == value:
            draft.note(Note.SETTING_EXISTS.line(name))

    def preparation_octets(
        self, snapshot: StoreSnapshot, *, is_evaluated: bool, is_forced: bool
    ) -> int:
        return SLOW if self.name in LARGE or self.name.startswith(SET_ROW_PREFIX) else ITEM_OCTETS

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        yield Need("resolver" if self.name.startswith(ORDERS) else "settings")
        if self.name.startswith(("openid.", ACCESS_PREFIX)):
            yield Need("accounts")  # These settings grant rights.
        if self.name.startswith(LIST_NAME):
            # It lets other accounts cause PTR records in any reverse zone, even in a future one.
            yield Need("update", rrtype=PTR)


class PutEntries(LogOperation, frozen=True, tag="entries"):
    """Write the *rows* of the list setting *name* (see `store.entry_lists`).

    It replaces a `PutSetting` after that has been authorized and validated, and needs a
    precondition on the version of the list.
    """

    name: str
    rows: tuple[tuple[str, str | None], ...]
    edits: tuple[ItemEdit, ...] = ()

    since = ROWS_SINCE
    is_repeatable = True

    def validation_error(self) -> str:
        is_right = all(is_well_formed(self.name, row_name) for row_name, _ in self.rows)
        is_right = is_right and _are_well_formed(self.name, self.edits)
        return "" if is_right and self.name in LISTS else "a name is malformed"

    def needed_schema(self) -> int:
        return _EDITED_BY_ROW_SINCE.get(self.name, ROWS_SINCE)

    def execute(self, draft: Draft) -> None:
        name, rows = self.name, dict(self.rows)
        entries = draft.snapshot.entry_list(name)
        if name in draft.settings or name + MARK in draft.settings:
            draft.refuse(f"the change writes {name} twice")
        elif is_by_zone(name, draft.meta.schema) and any(map(has_position, rows)):
            draft.refuse(f"the change of {name} was prepared before the upgrade; try again")
        elif len(entries.with_rows(rows).text or "") > large_octets_max(name):
            draft.refuse(f"{name} would take more than {large_octets_max(name) >> 20} MiB")
        elif not rows:
            draft.note(Note.SETTING_EXISTS.line(name))
        draft.item_edits[name] = self.edits
        draft.settings[name + MARK] = None, None  # This only marks the list as written.
        draft.settings |= {each.key: (each.before, each.after) for each in row_diffs(entries, rows)}

    def count_items(self) -> int:
        return 1 + len(self.rows)

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        yield Need("settings")


def _are_well_formed(name: str, edits: Iterable[ItemEdit] | None) -> bool:
    return all(
        each.setting == name
        and max(len(each.before.encode()), len(each.after.encode())) <= OWNER_OCTETS_MAX
        for each in (edits or () if name in WITH_IDS else ())
    )


def is_edited_by_row(name: str, schema: int) -> bool:
    """Return whether the log and the history hold single rows of the setting *name*."""
    return name in LISTS and schema >= _EDITED_BY_ROW_SINCE.get(name, ROWS_SINCE)


def with_ids(draft: Draft) -> Iterator[ItemEdit]:
    """Yield the command's edits of devices and views, each with the id of its item."""
    for setting in WITH_IDS:
        for each in draft.item_edits.get(setting, ()):
            known = read_id(draft.setting, setting, each.before)[0] if each.before else each.id
            yield ItemEdit(
                setting, each.before, each.after, known or f"{draft.revision} {each.after}"
            )


def find_item_edits(
    settings: HasSettings, operations: Iterable[LogOperation], name: str
) -> tuple[ItemEdit, ...]:
    """Return how *operations* add, rename and remove the items of the setting *name*."""
    puts = [each for each in operations if isinstance(each, PutSetting) and each.name == name]
    stated = next((each.edits for each in reversed(puts) if each.edits is not None), None)
    return complete_edits(name, settings.setting(name), puts[-1].value, stated) if puts else ()


def pending_nesting(draft: Draft) -> Nesting:
    """Return the outer views of each view, after the command's own change of the views."""
    rows = {name: row for name, (_, row) in draft.settings.items() if name.startswith(VIEWS + MARK)}
    if rows.pop(VIEWS + MARK, "") is None:
        return view_nesting(draft.snapshot.entry_list(VIEWS).with_rows(rows).text)
    return view_nesting(draft.setting(VIEWS))


def as_history(draft: Draft, diffs: Iterable[KeyDiff]) -> Iterator[KeyDiff]:
    """Yield *diffs* as the history keeps them: of a list, only the changed rows."""
    for diff in diffs:
        if is_edited_by_row(diff.key, draft.meta.schema):
            entries = draft.snapshot.entry_list(diff.key)
            yield from row_diffs(entries, entries.rows_for(diff.after, draft.meta.schema))
        else:
            yield diff


def changed_settings(operations: Iterable[LogOperation]) -> dict[str, str | None]:
    """Return the values of the settings that *operations* change, by their names."""
    return {each.name: each.value for each in operations if isinstance(each, PutSetting)}


def remove_access_lists(draft: Draft) -> None:
    """Delete the access lists of the zones that the command deletes, and of the secondary zones
    that it gives up before their first transfer."""
    apexes = [zone.apex for zone in draft.zones.values() if not zone.is_there]
    if (change := _change_of_secondaries(draft)) and draft.meta.schema >= EARLY_ACCESS_SINCE:
        before, after = _secondary_zones(change.before), _secondary_zones(change.after)
        apexes += sorted(before - after)
    for apex in apexes:
        name = access_name(apex)
        if draft.setting(name) is not None and not _may_have_access_list(draft, apex):
            draft.settings[name] = draft.snapshot.setting(name), None


def _may_have_access_list(draft: Draft, apex: WireName) -> bool:
    """Return whether the zone at *apex* exists, or awaits its first transfer."""
    zone = draft.zone_at(apex)
    if zone.is_there:
        return True
    if zone.published is not None or draft.meta.schema < EARLY_ACCESS_SINCE:
        return False
    if change := _change_of_secondaries(draft):
        if apex in _secondary_zones(change.after):
            return True
        if apex in _secondary_zones(change.before):
            return False
    return apex in _secondary_zones(draft.setting(SECONDARIES))


def _change_of_secondaries(draft: Draft) -> KeyDiff | None:
    """Return the entries of `transfers.secondaries` that the command writes, before and after."""
    diffs = [
        KeyDiff(name, *values)
        for name, values in draft.settings.items()
        if setting_of(name) == SECONDARIES
    ]
    if diffs and is_row(diffs[0].key):
        return excerpt(SECONDARIES, diffs)
    return diffs[0] if diffs else None


class _SecondaryEntry(msgspec.Struct):
    """The part of an entry of `transfers.secondaries` that every release reads in the same way."""

    zone: str


@lru_cache(maxsize=2)
def _secondary_zones(value: str | None) -> frozenset[WireName]:
    try:
        entries = msgspec.json.decode(value or "[]", type=list[_SecondaryEntry])
        return frozenset(parse_name(each.zone) for each in entries)
    except msgspec.DecodeError, ParseError:
        return frozenset()


def _check_entry(draft: Draft, name: str, entry: str) -> str:
    """Return why *entry* can't be stored as the entry *name* of its list, or ''."""
    if name_of_entry(entry.encode()) != name:
        return f"the value of {name} does not name that zone"
    if len(with_entry(draft.setting(LIST_NAME), name, entry) or "") > LARGE_OCTETS_MAX:
        return f"the setting {LIST_NAME} would take more than {LARGE_OCTETS_MAX >> 20} MiB"
    return ""


def _has_denial(value: str) -> bool:
    """Return whether a rule denies in the JSON *value*: a list of rules, or the rules by group."""
    try:
        found = msgspec.json.decode(value, type=str | list[str] | dict[str, str | list[str]])
    except msgspec.DecodeError:
        return False
    entries = found.values() if isinstance(found, dict) else [found]
    texts = (entry if isinstance(entry, str) else ";".join(entry) for entry in entries)
    return any(is_denial(rule) for text in texts for rule in text.split(";"))


def _shared_octets(draft: Draft, name: str) -> int:
    """Return the total size of all settings except *name* and the large ones, including pending
    changes."""
    schema = draft.snapshot.meta().schema
    stored = dict(draft.snapshot.settings()) | {
        key: new for key, (_, new) in draft.settings.items()
    }
    return sum(
        len(key) + len(value or "")
        for key, value in stored.items()
        if key != name
        and not is_large(setting_of(key), schema)
        and not key.startswith(PRIVATE_PREFIX)
    )


def zone_limits(settings: HasSettings) -> ZoneLimits:
    """Return the limits for zone data that follow from *settings*."""
    records, types = RECORDS_PER_TYPE.name, TYPES_PER_NAME.name
    return _limits(settings.setting(records), settings.setting(types))


@lru_cache(maxsize=16)
def _limits(records: str | None, types: str | None) -> ZoneLimits:
    return ZoneLimits(read_setting(RECORDS_PER_TYPE, records), read_setting(TYPES_PER_NAME, types))
