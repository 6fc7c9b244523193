"""Replaces the cluster keys, after a member's removal or on request.

New keys never enter the log in a form that an earlier key opens. The new voters' key goes directly
to the other voters, and takes effect only after a majority of them has stored it on disk, so it
survives any failure that the cluster survives. One command then switches to the new keys and
encrypts every secret again, so a crash or a new leader never finds the work half done.
"""

from collections.abc import Mapping
from random import Random

from dns_node.cluster.members.key_exchange import KeyExchange
from dns_node.cluster.members.new_cluster_keys import fresh_keys
from dns_node.cluster.operations.conditions import Precondition, SecretsAre
from dns_node.cluster.operations.keyring import FreshKeys, Rewrite, renew_keyring
from dns_node.cluster.operations.secrets import PutKeyring
from dns_node.service.changes.replicated_store import ReplicatedStore
from dns_node.store.rows import Keyring


class KeyRenewal:
    """Makes new keys, hands them to the voters through *exchange*, and prepares the command that
    puts them in force.

    *rewrites* maps the names of secrets that get a new value in a renewal to functions that return
    that value.
    """

    def __init__(
        self,
        rng: Random,
        store: ReplicatedStore,
        exchange: KeyExchange,
        rewrites: Mapping[str, Rewrite],
    ):
        self._rng = rng
        self._store, self._exchange, self._rewrites = store, exchange, rewrites
        self._made: tuple[Keyring | None, FreshKeys] | None = None
        """The keyring being renewed and its new keys. Another member removal requires fresh
        keys."""

    async def prepare(
        self, keyring: Keyring | None, *, has_new_voters_key: bool
    ) -> tuple[PutKeyring, tuple[Precondition, ...]] | None:
        """Return the operation that replaces *keyring*, and its preconditions; None if too few
        voters could store the new key. Raises InputError if this node can't store it."""
        made = self._made
        if made is None or made[0] != keyring or bool(made[1].voters) != has_new_voters_key:
            made = self._made = keyring, fresh_keys(self._rng, has_new_voters_key)
        # Retry with the same keys: a change whose outcome is unknown may still be applied.
        fresh = made[1]
        await self._exchange.keep(*filter(None, (fresh.members, fresh.voters)))
        if fresh.voters is not None and not await self._replicate_key(fresh.voters):
            return None
        # Read the secrets last, because an absent voter delays the offers by seconds.
        with self._store.snapshot() as snapshot:
            secrets, schema = dict(snapshot.secrets()), snapshot.meta().schema
        change = renew_keyring(keyring, secrets, self._exchange.keys, fresh, self._rewrites)
        return change, (SecretsAre.of(secrets.items()),) if schema >= SecretsAre.since else ()

    async def _replicate_key(self, key: bytes) -> bool:
        with self._store.snapshot() as snapshot:
            voters = sum(member.role == "voter" for member in snapshot.members())
        return (1 + await self._exchange.offer(key)) * 2 > voters
