"""Background task that creates the first cluster keys and renews them after a member is removed.

The keyring row and the secrets themselves show the pending work, so a new leader continues where
the old one stopped.
"""

import logging
from collections.abc import Callable, Mapping
from random import Random

from dns_node.cluster.members.key_exchange import KeyExchange
from dns_node.cluster.operations.keyring import Rewrite, key_for, was_voter_removed
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.features.members.key_renewal import KeyRenewal
from dns_node.service.changes.replicated_store import ReplicatedStore
from dns_node.service.reports.answer import Done
from dns_node.service.requests.request import Actor, Edits
from dns_node.store.rows import Keyring

LOST = AlarmText.labelled(
    "CLUSTER KEY MISSING",
    "no member can decrypt the cluster's secrets, because the file cluster.keys is damaged or "
    "missing. Put a good copy into a voter's data directory, or import an export or a backup that "
    "has the key: dns-node key import FILE. If you have none, ROTATE-KEY force deletes the secrets "
    "and makes a new key.",
)
FETCHES_MAX = 10
"""Number of failed fetches after which the leader raises the alarm, although members are absent."""

_log = logging.getLogger("dns_node.keys")


class ClusterKeyManager:
    """Keeps the cluster keys of *node* in sync with the store and, on the leader, renews them.

    *is_leading()* returns whether this node is the leader. *rewrites* maps the names of secrets
    that must change in a renewal, because a removed member knows them, to functions that return
    their new values. *alarm* is the text that STATUS shows while no member can decrypt the secrets,
    otherwise ''.
    """

    def __init__(
        self,
        node: str,
        store: ReplicatedStore,
        exchange: KeyExchange,
        is_leading: Callable[[], bool],
        rewrites: Mapping[str, Rewrite],
        rng: Random,
    ):
        self._node, self._store = node, store
        self._exchange, self._is_leading = exchange, is_leading
        self.renewal = KeyRenewal(rng, store, exchange, rewrites)
        self._renewable = set(rewrites)
        self._failed_fetches = 0
        self.alarm = ""
        self._last_logged = ""

    async def step(self) -> bool:
        """Create, fetch or renew keys as needed; return whether this node has all the keys it
        needs."""
        with self._store.snapshot() as snapshot:
            keyring, member = snapshot.keyring(), snapshot.member(self._node)
        role = "" if member is None else member.role
        is_deciding = role == "voter" and self._is_leading()
        if keyring is None:
            return is_deciding and await self._renew(None)
        wanted = key_for(keyring, role)
        if wanted is None:
            return False
        if wanted not in self._exchange.keys:
            found = await self._exchange.fetch(wanted)
            if found is False and self._is_dispensable(keyring):
                if is_deciding:
                    _log.error("no member has the cluster key, and it was never exported")
                return is_deciding and await self._renew(keyring)
            if not found:
                self._failed_fetches += 1
                if found is False or (is_deciding and self._failed_fetches >= FETCHES_MAX):
                    self.alarm = LOST
                return False
            if not self._exchange.file.was_missing:
                _log.info("this node lacked the cluster key %s, and has it now", wanted)
        self.alarm, self._failed_fetches = "", 0
        await self._exchange.keep()
        if keyring.stale and is_deciding:
            return await self._renew(keyring)
        return True

    def _is_dispensable(self, keyring: Keyring) -> bool:
        """Return whether the missing key can't come back, and a new one would cost no secret."""
        if keyring.is_exported or not self._exchange.file.was_missing:
            return False
        with self._store.snapshot() as snapshot:
            return all(name in self._renewable for name, _ in snapshot.secrets())

    async def _renew(self, keyring: Keyring | None) -> bool:
        has_key = keyring is not None and keyring.voters in self._exchange.keys
        is_new = keyring is None or not has_key or was_voter_removed(keyring)
        prepared = await self.renewal.prepare(keyring, has_new_voters_key=is_new)
        if prepared is None:
            self._log_once(
                "the cluster keys are renewed once a majority of the voters is connected"
            )
            return False
        change, conditions = prepared
        edits = Edits((change,), conditions)
        answer = await self._store.change(Actor.of_node("keys", self._node), edits)
        if isinstance(answer, Done):
            self._log_once("the cluster keys were renewed" if keyring else "")
            return True
        return False

    def _log_once(self, text: str) -> None:
        if text and text != self._last_logged:
            _log.info("%s", text)
        self._last_logged = text
