"""Alarms about refusals that no person reads, because the change came from a program.

Each refusal is a key of the key-value store. Its alarm therefore survives restarts and shows on
every node, and any node can end it. So can an operator, by removing the key.
"""

from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from typing import Final
from urllib.parse import quote

import msgspec
from msgspec.structs import replace
from twisted.internet.defer import DeferredLock

from dns_node.cluster.operations.conditions import ZoneIs
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.note_keys import REFUSALS
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import DnsNodeError, StoreError
from dns_node.diagnostics.printable import printable
from dns_node.service.alarms import AlarmKind, Place, Subject, alarm_check
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Done, refusal_text
from dns_node.service.requests.request import Actor, Edits
from dns_node.service.scheduler import task

REFUSED: Final = AlarmKind(
    "refused",
    place=Place("zones"),
    ended="the refusal of {} is resolved or was dismissed",
    group="more refusals",
)

STORED_MAX: Final = 10_000
"""Beyond this number of keys, all further refusals of an account share one key."""
ALARMS_MAX: Final = 20
ACCOUNT_ALARMS_MAX: Final = 5
SAVED_AT_ONCE: Final = 500
TEXT_MAX: Final = 1200
QUIET_ROUNDS: Final = 2
"""A refusal ends when its sender has begun this many rounds without repeating the change."""


class Refusal(msgspec.Struct, frozen=True):
    """A stored refusal. *text* has the name, the reason and the remedy, and *console* has further
    advice that only works on the console. *revision* is that of the first refusal."""

    account: str
    text: str
    console: str
    revision: int = 0
    quiet_rounds: int = 0


def refusal_key(program: str, account: str, item: str = "") -> str:
    """Return the key for the refusal of *item*, such as a zone, which *program* has sent."""
    return REFUSALS + quote(f"{program}/{account}/{item}", "/@", errors="replace")[:450]


class RefusedChanges:
    """Stores the refusals that interfaces report, and raises their alarms."""

    def __init__(self, api: NodeApi):
        self._api = api
        self._unsaved: dict[str, tuple[Refusal | None, ZoneIs | None]] = {}
        self._saving = DeferredLock()
        self._repeated: set[str] = set()
        """The keys that this node has noted since it last counted a round of their sender."""
        self._stored: dict[str, Refusal] = {}
        self._others: set[str] = set()
        self._read_revision = -1

    def note(
        self, key: str, account: str, text: str, console: str = "", only_if: ZoneIs | None = None
    ) -> None:
        """Report a refusal to an authenticated *account*; see `Refusal`. It is discarded if
        *only_if* no longer holds when it is saved, because another node has taken the change."""
        if key not in self._stored and len(self._stored) + len(self._unsaved) >= STORED_MAX:
            key = refusal_key("others", account)
            text = f"Too many changes of {account} were refused to track them. The latest: {text}"
        self._unsaved[key] = Refusal(account, printable(text)[:TEXT_MAX], console), only_if
        if key in self._stored:
            self._repeated.add(key)

    def end(self, key: str) -> None:
        """Report that the change at *key* was made, or is no longer wanted."""
        if key in self._unsaved or self._api.store.shared_snapshot().value(key) is not None:
            self._unsaved[key] = None, None

    def count_round(self, prefix: str) -> None:
        """Report that the sender of the keys with *prefix* has begun a round, in which it repeats
        all changes that it still wants."""
        for key, refusal in self._read(prefix):
            if key not in self._repeated:
                rounds = refusal.quiet_rounds + 1
                counting = replace(refusal, quiet_rounds=rounds) if rounds < QUIET_ROUNDS else None
                self._unsaved.setdefault(key, (counting, None))
            self._repeated.discard(key)

    async def try_to_save(self) -> None:
        """Save the reports now, if that is possible. Otherwise the background task does it."""
        if self._unsaved:
            with suppress(DnsNodeError):
                await self.save()

    @task("saving refusals", interval_s=1.0, has_work=lambda self: self._unsaved)
    async def save(self) -> bool:
        """Save a batch of reports, and return whether more are waiting."""
        store = self._api.store
        async with self._saving:
            if not self._unsaved:
                return False
            await store.catch_up()
            batch = list(self._unsaved.items())[:SAVED_AT_ONCE]
            if edits := tuple(filter(None, (self._edit(key, *report) for key, report in batch))):
                actor = Actor.of_node("alarms", self._api.node_id)
                answer = await store.change(actor, Edits(edits, reason="refused changes"))
                if not isinstance(answer, Done):
                    raise StoreError(refusal_text(answer))
            for key, report in batch:
                if self._unsaved[key] is report:
                    del self._unsaved[key]
        return bool(self._unsaved)

    def _edit(
        self, key: str, refusal: Refusal | None, only_if: ZoneIs | None
    ) -> PutKey | DeleteKey | None:
        snapshot = self._api.store.shared_snapshot()
        before = _parse(snapshot.value(key))
        if refusal is None:
            return DeleteKey(key) if before else None
        refusal = replace(refusal, revision=before.revision if before else snapshot.revision())
        if refusal == before or (only_if and only_if.rejection_reason(snapshot)):
            return None
        return PutKey(key, msgspec.json.encode(refusal).decode())

    def _read(self, prefix: str) -> Iterator[tuple[str, Refusal]]:
        for key, value in self._api.store.shared_snapshot().values(prefix):
            if refusal := _parse(value):
                yield key, refusal

    def _refresh(self) -> None:
        """Read the refusals, oldest first, and end those of deleted accounts."""
        snapshot = self._api.store.shared_snapshot()
        if snapshot.last_change() == self._read_revision:
            return
        self._stored = dict(sorted(self._read(REFUSALS), key=lambda item: item[1].revision))
        self._read_revision = snapshot.last_change()
        self._repeated &= self._stored.keys()
        for key, refusal in self._stored.items():
            if snapshot.account(refusal.account) is None:
                self.end(key)

    @alarm_check()
    def problems(self) -> dict[Subject, str]:
        """Return an alarm for each of the oldest refusals, and one for all others. A refusal never
        moves between the two, which would look like its end or like a new one."""
        with suppress(StoreError):
            self._refresh()
        alarms: dict[Subject, str] = {}
        by_account: Counter[str] = Counter()
        others: dict[str, Refusal] = {}
        for key, refusal in self._stored.items():
            is_full = len(alarms) >= ALARMS_MAX or by_account[refusal.account] >= ACCOUNT_ALARMS_MAX
            if is_full or key in self._others:
                others[key] = refusal
            else:
                by_account[refusal.account] += 1
                alarms[REFUSED.about(key.removeprefix(REFUSALS))] = _describe(key, refusal)
        self._others = set(others)
        if others:
            count = f"Refusals without an alarm of their own: {len(others)}. The newest: "
            alarms[REFUSED.about_group()] = AlarmText.of(count, _describe(*others.popitem()))
        return alarms


def _describe(key: str, refusal: Refusal) -> AlarmText:
    advice = f"{refusal.console} To dismiss this alarm: KV remove {key}"
    return AlarmText.with_hints(refusal.text, console=advice.lstrip())


def _parse(value: str | None) -> Refusal | None:
    """Return the refusal in *value*; None if there is none, or a user has stored something else."""
    try:
        return msgspec.json.decode(value or "", type=Refusal)
    except msgspec.DecodeError:
        return None
