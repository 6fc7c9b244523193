"""Background task that creates the first cluster keys and renews them after a member is removed.

The replicated keyring row records the pending work, and a renewal is a single command, so a new
leader continues where the old one stopped. A new voters' key takes effect only after a majority of
the voters has stored it on disk, so it survives any failure that the cluster survives.
"""

import logging
from collections.abc import Callable, Mapping

from dns_node.cluster.members.key_exchange import KeyExchange
from dns_node.cluster.members.new_cluster_keys import fresh_keys
from dns_node.cluster.operations.keyring import (
    FreshKeys,
    Rewrite,
    key_for,
    open_keyring,
    renew_keyring,
    was_voter_removed,
)
from dns_node.service.changes.answer import Done
from dns_node.service.changes.replicated_store import ReplicatedStore
from dns_node.service.changes.request import Actor, Edits
from dns_node.store.rows import Keyring

LOST = (
    "CLUSTER KEY MISSING: no member can decrypt the cluster's secrets. Import the exported key: "
    "dns-node key import FILE"
)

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
    ):
        self._node, self._store = node, store
        self._exchange, self._is_leading = exchange, is_leading
        self._rewrites = rewrites
        self.alarm = ""
        self._last_logged = ""
        self._made: tuple[Keyring | None, FreshKeys] | None = None
        """The keyring being renewed and its new keys. Another member removal requires fresh
        keys."""

    async def step(self) -> bool:
        """Create, fetch or renew keys as needed; return whether this node has all the keys it
        needs."""
        with self._store.snapshot() as snapshot:
            keyring, member = snapshot.keyring(), snapshot.member(self._node)
            secrets = dict(snapshot.secrets())
        role = "" if member is None else member.role
        is_deciding = role == "voter" and self._is_leading()
        if keyring is None:
            return is_deciding and await self._renew(None, {})
        wanted = key_for(keyring, role)
        if wanted is None:
            return False
        if wanted not in self._exchange.keys:
            found = await self._exchange.fetch(wanted)
            if found is False and keyring.is_exported:
                self.alarm = LOST
            if found is False and is_deciding and not keyring.is_exported:
                # No member has the key and it was never exported, so it is lost for good.
                _log.error("no member has the cluster key, and it was never exported")
                return await self._renew(keyring, secrets)
            if not found:
                return False
        self.alarm = ""
        if keyring.members not in self._exchange.keys:
            opened = open_keyring(keyring, self._exchange.keys)
            assert opened is not None, "the voters' key is here"
            self._exchange.keep(opened[keyring.members])
        if keyring.stale and is_deciding:
            return await self._renew(keyring, secrets)
        return True

    async def _renew(self, keyring: Keyring | None, secrets: Mapping[str, str]) -> bool:
        has_key = keyring is not None and keyring.voters in self._exchange.keys
        is_new = keyring is None or not has_key or was_voter_removed(keyring)
        if self._made is None or self._made[0] != keyring or bool(self._made[1].voters) != is_new:
            self._made = keyring, fresh_keys(is_new)
        # Retry with the same keys: a change whose outcome is unknown may still be applied.
        fresh = self._made[1]
        change = renew_keyring(keyring, secrets, self._exchange.keys, fresh, self._rewrites)
        self._exchange.keep(*(key for key in (fresh.members, fresh.voters) if key is not None))
        if fresh.voters is not None and not await self._replicate_key(fresh.voters):
            self._log_once(
                "the cluster keys are renewed once a majority of the voters is connected"
            )
            return False
        answer = await self._store.change(Actor.of_node("keys", self._node), Edits((change,)))
        if isinstance(answer, Done):
            self._log_once("the cluster keys were renewed" if keyring else "")
            return True
        return False

    async def _replicate_key(self, key: bytes) -> bool:
        with self._store.snapshot() as snapshot:
            voters = sum(member.role == "voter" for member in snapshot.members())
        return (1 + await self._exchange.offer(key)) * 2 > voters

    def _log_once(self, text: str) -> None:
        if text and text != self._last_logged:
            _log.info("%s", text)
        self._last_logged = text
