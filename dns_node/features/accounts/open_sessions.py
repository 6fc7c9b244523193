"""The open sessions of accounts: those in the store, and what only this node knows about them.

A node that can't write still lets people log in and out, and saves that when it can. It also keeps
the last use of each session in memory, and saves it at most once in `USE_SAVED_S`.
"""

from collections.abc import Collection, Iterable
from contextlib import suppress
from typing import Final, NamedTuple

from msgspec.structs import replace

from dns_node.cluster.operations.secrets import SESSIONS_MAX
from dns_node.features.accounts.accounts import change_account
from dns_node.service.access.rules import DAY_S
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Answer, Done
from dns_node.service.requests.request import NO_OPTIONS, Actor, Options
from dns_node.service.scheduler import never, task
from dns_node.store.rows import AccountRow, LoginSession

SESSION_S: Final = 12 * 3600
LONG_SESSION_S: Final = 180 * DAY_S
SKEW_S: Final = 3600
"""A session that seems to begin later than this was opened under a wrong clock, and is invalid."""
USE_SAVED_S: Final = 3600
REMEMBERED_MAX: Final = 1000
"""Maximum number of unsaved sessions in memory, and of last uses."""

AccountVersion = tuple[str, str]
"""An account's identity and password hash; a change in either invalidates logins in progress."""


def version_of(row: AccountRow) -> AccountVersion:
    """Return the version of the account *row*."""
    return row.identity, row.password


class StaleAccountError(Exception):
    """The account has changed since it was read."""


def began_ms(session: LoginSession) -> int:
    """Return the Unix time at which *session* began."""
    return session.began_ms or session.until_ms - SESSION_S * 1000


def _is_current(session: LoginSession, now_ms: int) -> bool:
    return began_ms(session) - SKEW_S * 1000 <= now_ms < session.until_ms


class _Unsaved(NamedTuple):
    """A session that has begun or ended only on this node. If it has ended, its expiry is 0."""

    account: str
    version: AccountVersion
    session: LoginSession


class OpenSessions:
    """Finds, lists and ends sessions. Use it on the reactor thread only."""

    def __init__(self, api: NodeApi):
        self._store = api.store
        self._unsaved: dict[str, _Unsaved] = {}
        self._uses: dict[str, tuple[int, str]] = {}
        """The time and the address of the last use. Both tables are keyed by the session's hash."""
        self._used_accounts: set[str] = set()
        """The accounts with a session whose saved use is outdated."""

    def find(self, row: AccountRow, hashed: str) -> LoginSession | None:
        """Return the open session of the account *row* whose secret has the hash *hashed*."""
        found = next((each for each in row.sessions if each.cookie_hash == hashed), None)
        if (unsaved := self._unsaved.get(hashed)) and unsaved.version == version_of(row):
            found = unsaved.session
        return found if found and _is_current(found, self._store.now_ms()) else None

    def of_account(self, name: str, row: AccountRow) -> list[LoginSession]:
        """Return the open sessions of the account *name*, with the last uses at this node."""
        hashes = [each.cookie_hash for each in row.sessions]
        hashes += (hashed for hashed, each in self._unsaved.items() if each.account == name)
        sessions = filter(None, (self.find(row, hashed) for hashed in dict.fromkeys(hashes)))
        return list(map(self._with_last_use, sessions))

    def _with_last_use(self, session: LoginSession) -> LoginSession:
        used_ms, address = self._uses.get(session.cookie_hash, (0, ""))
        is_later = used_ms >= max(session.used_ms, 1)
        return replace(session, used_ms=used_ms, address=address) if is_later else session

    def note_use(self, name: str, session: LoginSession, address: str) -> None:
        """Record that a client at *address* uses *session* of the account *name* now."""
        now_ms = self._store.now_ms()
        self._uses.pop(session.cookie_hash, None)
        self._uses[session.cookie_hash] = now_ms, address
        if len(self._uses) > REMEMBERED_MAX:
            del self._uses[next(iter(self._uses))]
        if session.used_ms and now_ms - session.used_ms >= USE_SAVED_S * 1000:
            self._used_accounts.add(name)

    def keep_here(self, name: str, version: AccountVersion, session: LoginSession) -> None:
        """Let *session* count on this node until it can be saved."""
        self._unsaved[session.cookie_hash] = _Unsaved(name, version, session)
        if len(self._unsaved) > REMEMBERED_MAX:
            del self._unsaved[next(iter(self._unsaved))]

    def to_store(
        self, others: Iterable[LoginSession], *new: LoginSession
    ) -> tuple[LoginSession, ...]:
        """Return the sessions *new*, and as many *others* as an account can have. Those that would
        expire first are left out, so that short logins don't displace a long one."""
        return (*sorted(others, key=lambda each: each.until_ms), *new)[-SESSIONS_MAX:]

    async def end(
        self, actor: Actor, name: str, row: AccountRow, hashes: Collection[str],
        options: Options = NO_OPTIONS,
    ) -> Answer:  # fmt: skip
        """End the sessions *hashes* of the account *name*. Unless the answer is `Done`, they have
        ended only on this node so far. Raises StaleAccountError if the account is gone."""
        for hashed in () if options.is_dry_run else hashes:
            self.keep_here(name, version_of(row), LoginSession(hashed, 0))
        return await self._save(actor, name, options)

    async def _save(self, actor: Actor, name: str, options: Options = NO_OPTIONS) -> Answer:
        saved = {hashed: each for hashed, each in self._unsaved.items() if each.account == name}

        def edit(row: AccountRow | None) -> AccountRow:
            if row is None:
                self._forget(saved)
                raise StaleAccountError
            return replace(row, sessions=self.to_store(self.of_account(name, row)))

        answer = await change_account(self._store, actor, name, edit, options=options)
        if isinstance(answer, Done) and not options.is_dry_run:
            self._forget(saved)
        return answer

    def _forget(self, saved: dict[str, _Unsaved]) -> None:
        self._unsaved = {key: each for key, each in self._unsaved.items() if saved.get(key) != each}

    @task("sessions", interval_s=30, has_work=never)
    async def save_all(self) -> None:
        """Save what only this node knows. Without a majority, the next run tries again."""
        names = self._used_accounts | {each.account for each in self._unsaved.values()}
        self._used_accounts = set()
        for name in sorted(names):
            with suppress(StaleAccountError):
                if not isinstance(await self._save(Actor("http", name), name), Done):
                    return
