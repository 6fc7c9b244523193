"""The leader's background task that takes roaming ids and the keys of URLs out of the settings,
the pools and the history. They are there if an older release has stored them, or if an id was in
use before its device became roaming."""

import json
import re
from collections.abc import Iterable, Iterator, Sequence, Set
from contextlib import suppress
from functools import partial
from itertools import islice
from typing import Final

from msgspec.structs import replace

from dns_node.cluster.operations.conditions import OverlayHas, SettingIs
from dns_node.cluster.operations.expiry import ITEMS_MAX, Redact, Redacted
from dns_node.cluster.operations.overlays import PutInOverlay
from dns_node.cluster.operations.settings import PutSetting
from dns_node.config.devices_section import DEVICES, hash_id, is_hashed_id
from dns_node.config.list_passwords import hide_keys, hide_secrets, replace_urls
from dns_node.config.setting_secrets import hashed_ids, hide_in_setting, may_have_secrets
from dns_node.config.shared_settings import LIVE, read_shared
from dns_node.config.stored_views import texts_at
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.zone.pool_choices import POOL, POOLS
from dns_node.features.history.expiry import STEP_OCTETS, maintain
from dns_node.features.pools.state import PoolStates
from dns_node.features.pools.stored import StoredPool
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Done, Refused, refusal_text
from dns_node.service.requests.request import Actor, Edits
from dns_node.service.scheduler import task
from dns_node.store.entry_lists import setting_of
from dns_node.store.history import HistoryRow, KeyDiff, ZoneDiff, parse_history
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import compose_u64, parse_u64
from dns_node.wire.rrset import RRset

REASON: Final = "hide secrets"
ROWS_PER_STEP: Final = 2000

_OF_LISTS: Final = "list password of "
_LIST_IN_LINE: Final = re.compile(rf"(?<={_OF_LISTS})\S+")
_SIGNS: Final = b"://", b"device", b"views", b"_clients"
"""An encoded history row that has none of these has no secret."""


def _plan_for_settings(snapshot: LmdbSnapshot, hashes: Set[str]) -> Edits:
    """Return the edits that write the settings with secrets again, which hides the secrets."""
    stored = {name: snapshot.setting(name) for name in LIVE if may_have_secrets(name)}
    exposed = {n: t for n, t in stored.items() if t and hide_in_setting(n, t, hashes) != t}
    return Edits(
        tuple(PutSetting(name, text, ()) for name, text in exposed.items()),
        tuple(SettingIs(name, text) for name, text in exposed.items()),
        REASON,
    )


def _plan_for_pools(pools: Iterable[StoredPool]) -> Edits:
    """Like `_plan_for_settings`, for some of the *pools*."""
    exposed = [each for each in pools if _hide_in_pool(each.rrset) != each.rrset][:ITEMS_MAX]
    return Edits(
        tuple(PutInOverlay(p.apex, POOLS, ((p.owner, POOL, p.rrset),)) for p in exposed),
        tuple(OverlayHas(p.apex, POOLS, p.owner, POOL, p.rrset) for p in exposed),
        REASON,
    )


def _hide_in_pool(rrset: RRset | None) -> RRset | None:
    if rrset is None or rrset.rrtype != POOL:
        return rrset
    rdatas = (replace_urls(each.decode(), hide_keys).encode() for each in rrset.rdatas)
    return RRset(POOL, rrset.ttl_s, tuple(rdatas))


def _hide_in_zone(zone: ZoneDiff) -> ZoneDiff:
    overlays = []
    for overlay in zone.overlays:
        edited = (
            replace(each, before=_hide_in_pool(each.before), after=_hide_in_pool(each.after))
            for each in overlay.edited
        )
        overlays.append(replace(overlay, edited=tuple(edited)))
    return replace(zone, overlays=tuple(overlays))


def _redact(row: HistoryRow, hashes: Set[str]) -> Redacted | None:
    """Return the parts of *row* without URL keys and the ids with *hashes*; None if it has none."""

    def hide(diff: KeyDiff) -> KeyDiff:
        in_text = partial(hide_in_setting, setting_of(diff.key), hashes=hashes)
        before, after = (each and in_text(each) for each in (diff.before, diff.after))
        return KeyDiff(in_text(diff.key), before, after)

    is_own = (row.interface, row.reason) == ("upkeep", REASON)  # Both its sides mean the same.
    parts = (
        tuple(map(_hide_in_zone, row.zones)),
        () if is_own else tuple(map(hide, row.settings)),
        tuple(_LIST_IN_LINE.sub(lambda url: hide_secrets(url[0]), each) for each in row.others),
    )
    is_same = parts == (row.zones, row.settings, row.others)
    return None if is_same else Redacted(row.revision, *parts)


def _hashes_in(row: HistoryRow) -> Iterator[str]:
    """Yield the hashes of the ids that were roaming before or after the change in *row*."""
    diffs = (each for each in row.settings if setting_of(each.key) == DEVICES)
    for text in (side for diff in diffs for side in (diff.before, diff.after) if side):
        with suppress(ValueError):
            value = json.loads(text)
            for device in value if isinstance(value, list) else [value]:
                if isinstance(device, dict) and device.get("roaming"):
                    ids = map(str.lower, texts_at(device, "ids"))
                    yield from (each if is_hashed_id(each) else hash_id(each) for each in ids)


class Redactor:
    """Looks for secrets in the settings, the pools and the history. It reads each history row once,
    and all rows again after it has learnt of another roaming id."""

    def __init__(self, api: NodeApi, states: PoolStates):
        self._api, self._states = api, states
        self._hashes: set[str] = set()
        self._examined = 0
        """The last revision that was examined."""
        self._known_at_start = 0
        """The number of `_hashes` when the first revision was examined."""
        self._last_change = -1
        self._pools: Sequence[StoredPool] = ()

    @task("hiding secrets", interval_s=1.0, has_work=lambda _: False, is_leader_only=True)
    async def hide(self) -> bool:
        """Hide one batch of secrets, and return whether there may be more."""
        store = self._api.store
        with store.snapshot() as snapshot:
            last_change = snapshot.last_change()
        if (pools := self._states.pools) is not self._pools:
            has_written = await self._write(_plan_for_pools(pools))
            self._pools = pools
            if has_written:
                return True
        if last_change == self._last_change:
            return False
        if await self._write(await store.plan("upkeep", self._plan_hiding)):
            return True
        operation, reached = await store.plan("upkeep", self._plan_redaction)
        if (operation.rows or operation.secrets) and not await maintain(self._api, operation):
            return False
        if reached > self._examined:
            self._examined = reached
        elif self._known_at_start < len(self._hashes):
            self._examined, self._known_at_start = 0, len(self._hashes)
        else:
            self._last_change = last_change
        return self._last_change != last_change

    async def _write(self, edits: Edits) -> bool:
        """Make the *edits*, and return whether they may have changed something."""
        if not edits.operations:
            return False
        answer = await self._api.store.change(Actor.of_node("upkeep", self._api.node_id), edits)
        if isinstance(answer, Refused):
            raise StoreError(refusal_text(answer))
        return not isinstance(answer, Done) or answer.has_changed

    def _plan_hiding(self, snapshot: LmdbSnapshot) -> Edits:
        devices = *read_shared(DEVICES, snapshot.setting(DEVICES)), *self._api.settings.devices
        self._hashes |= (hashes := hashed_ids(devices))
        return _plan_for_settings(snapshot, hashes)

    def _plan_redaction(self, snapshot: LmdbSnapshot) -> tuple[Redact, int]:
        """Return the next operation, and the last revision that it covers."""
        rows, octets, reached = list[Redacted](), 0, self._examined
        start = compose_u64(reached + 1)
        for key, value in islice(snapshot.rows_of("history", start), ROWS_PER_STEP):
            reached, octets = parse_u64(key), octets + len(value)
            if any(sign in value for sign in _SIGNS):
                row = parse_history(value)
                self._hashes.update(_hashes_in(row))
                rows += filter(None, [_redact(row, self._hashes)])
            if octets > STEP_OCTETS or len(rows) == ITEMS_MAX:
                break
        # The settings now use other names for the passwords of URLs that have keys too.
        urls = (name.removeprefix(_OF_LISTS) for name, _ in snapshot.secrets(_OF_LISTS))
        secrets = [_OF_LISTS + url for url in urls if hide_secrets(url) != url]
        return Redact(tuple(rows), tuple(secrets)), reached
