"""Copies the trust anchors that a node has learnt (RFC 5011) into the store, and back.

They are kept in a hidden setting, which reaches backups and other members. A member adopts only the
keys that descend from its own configured anchors. The store has a hold-down time of its own,
measured in cluster time, so that a member's wrong clock can't shorten it for the others.
"""

from collections.abc import Collection
from contextlib import suppress
from pathlib import Path
from typing import Final

import msgspec
from msgspec.structs import replace

from dns_node.cluster.operations.conditions import SettingIs
from dns_node.cluster.operations.settings import PutSetting, changed_settings
from dns_node.diagnostics.errors import InputError, Problem, StoreError
from dns_node.resolver.from_config import trust_anchors
from dns_node.resolver.validator.anchor_file import AnchorFile, merge
from dns_node.resolver.validator.anchors import (
    ADD_HOLD_DOWN_S,
    ROOT_ANCHORS,
    Anchors,
    KeyState,
    Row,
)
from dns_node.service.changes.validation import PendingChange, Stage, guard
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Refused
from dns_node.service.requests.request import Actor, Edits
from dns_node.service.scheduler import task
from dns_node.store.rewind import LEARNT_KEYS

INTERFACE: Final = "anchors"

PENDING_MAX: Final = 4
"""Maximum number of pending keys per zone in the store, where they take room from the settings."""
PENDING_S_MAX: Final = 3 * ADD_HOLD_DOWN_S
"""A pending key that no member has accepted after this time is removed from the store."""
CLOCK_ERROR_S_MAX: Final = 3600
"""A member whose clock is further from cluster time publishes nothing."""


class LearntKeys:
    """Exchanges keys between this node's file of trust anchors and the store."""

    def __init__(self, api: NodeApi):
        self._api = api
        self._file = AnchorFile(Path(api.launch.node.data_dir))

    @property
    def rows(self) -> frozenset[Row]:
        """The state of this node's trust anchors."""
        return self._file.rows

    @on(NodeEvent.STORE_OPENED)
    @on(NodeEvent.CAUGHT_UP)
    def prepare(self) -> None:
        """Adopt the stored keys before the workers answer queries."""
        with suppress(OSError, StoreError):  # The task reports these.
            self._adopt()

    @task("saving trust anchors", interval_s=1.0, has_work=lambda self: self._file.needs_sync())
    async def exchange(self) -> None:
        """Adopt the stored keys, and store the keys that this node has learnt."""
        anchors = self._adopt()
        learnt = [row for row in anchors.rows_in_force() if row.signers or row.is_revoked]
        if learnt:
            signers = {digest for row in learnt for digest in row.signers}
            await self._publish({*learnt, *(row for row in self.rows if row.digest in signers)})

    def _adopt(self) -> Anchors:
        anchors = Anchors(trust_anchors(self._api.settings.recursion) or ROOT_ANCHORS)
        self._file.sync(anchors)
        anchors.load(self.rows)
        with self._api.store.snapshot() as snapshot:
            anchors.adopt(_parse(snapshot.setting(LEARNT_KEYS)))
        self._file.rows = merge(self.rows, anchors.rows(), self.rows)
        self._file.sync(anchors)
        return anchors

    async def _publish(self, rows: Collection[Row]) -> None:
        store, node = self._api.store, self._api.launch.node.id
        with store.snapshot() as snapshot:
            text = snapshot.setting(LEARNT_KEYS)
            writers = [each.node for each in snapshot.members() if each.role != "edge"]
        now = store.signing_time()
        error_s = abs(self._api.clock.time() - now.s)
        if node not in writers or now.is_disputed or error_s > CLOCK_ERROR_S_MAX:
            return
        stored = _parse(text)
        wanted = _with_rows(stored, rows, now.s, is_alone=writers == [node])
        if wanted == stored:
            return
        put = PutSetting(LEARNT_KEYS, msgspec.json.encode(wanted).decode())
        edits = Edits((put,), (SettingIs(LEARNT_KEYS, text),))
        answer = await store.change(Actor.of_node(INTERFACE, node), edits)
        if not isinstance(answer, Refused) or answer.is_temporary:
            return  # A lost quorum has its own alarm.
        # Another member may just have stored the same keys.
        if await store.is_current() and store.shared_snapshot().setting(LEARNT_KEYS) == text:
            raise InputError(answer.problems)


@guard(Stage.NOT_SMALL)
def refuse_undo(change: PendingChange) -> None:
    """Refuse to undo a change of the learnt keys, which could bring back a revoked key."""
    is_changed = LEARNT_KEYS in changed_settings(change.edits.operations)
    if is_changed and change.actor.interface != INTERFACE:
        hint = "To choose the trusted keys, use the file recursion.trust_anchors."
        raise InputError([Problem("", "an update of the trust anchors can't be undone.", hint)])


def _parse(text: str | None) -> frozenset[Row]:
    try:
        return msgspec.json.decode(text or "[]", type=frozenset[Row])
    except msgspec.MsgspecError:
        return frozenset()  # An unverified backup may contain anything.


def _with_rows(
    stored: Collection[Row], rows: Collection[Row], now_s: int, *, is_alone: bool
) -> frozenset[Row]:
    """Return the *stored* rows with the news from a member's *rows*. A key that members have learnt
    through different signers has several rows. *is_alone*: the member's clock is cluster time."""
    result = set(stored)
    for row in rows:
        same = {
            each for each in result if each.digest == row.digest and each.signers >= row.signers
        }
        if any(each.is_revoked or (each.is_accepted and not row.is_revoked) for each in same):
            continue
        has_waited = any(now_s - each.since_s >= ADD_HOLD_DOWN_S for each in same)
        is_exempt = is_alone or row.is_revoked or row.is_imported or not row.signers
        if (is_exempt and not row.is_pending) or (has_waited and row.state is KeyState.VALID):
            result -= {each for each in same if each.signers == row.signers}
            result.add(row)
        elif not same and row.state is not KeyState.MISSING:
            pending = sum(each.is_pending and each.zone == row.zone for each in result)
            if pending < PENDING_MAX:
                result.add(replace(row, state=KeyState.ADD_PENDING, since_s=now_s))
    return frozenset(
        row for row in result if not row.is_pending or abs(now_s - row.since_s) < PENDING_S_MAX
    )
