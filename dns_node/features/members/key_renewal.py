"""Replaces the cluster keys, after a member's removal or on request.

New keys never enter the log in a form that an earlier key opens. The new voters' key goes directly
to the other voters, and takes effect only after a majority of them has stored it on disk, so it
survives any failure that the cluster survives. One command then switches to the new keys and
encrypts the secrets again. Only the DNSSEC keys, which can be very many, follow in batches, and
only if the voters' key is new. Until then, the earlier keys in the keyring open them.
"""

from collections.abc import Mapping
from itertools import islice
from random import Random
from typing import Final

from dns_node.cluster.members.key_exchange import KeyExchange
from dns_node.cluster.members.new_cluster_keys import fresh_keys
from dns_node.cluster.operations.conditions import Precondition, SecretsAre, renewed_at_once
from dns_node.cluster.operations.keyring import FreshKeys, Rewrite, open_keyring, renew_keyring
from dns_node.cluster.operations.needs import SIGNING
from dns_node.cluster.operations.sealing import NONCE_SIZE_OCTETS, seal, sealing_key_id, unseal
from dns_node.cluster.operations.secrets import PutKeyring, Reseal, is_in_force
from dns_node.diagnostics.errors import StoreError
from dns_node.service.changes.replicated_store import ReplicatedStore
from dns_node.service.reports.answer import Done, refusal_text
from dns_node.service.requests.request import Actor, Edits
from dns_node.store.rows import Keyring

RESEALED_AT_ONCE: Final = 200
_ZONE_KEYS: Final = b"s" + SIGNING.encode()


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
        self._resealed: tuple[str, bytes | None] = "", None
        """The id of a voters' key, and the row from which secrets may still have earlier keys."""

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
            secrets = list(renewed_at_once(snapshot))
        kept = keyring.voters if keyring and fresh.voters is None else ""
        exposed = {name: sealed for name, sealed in secrets if sealing_key_id(sealed) != kept}
        change = renew_keyring(keyring, exposed, self._exchange.keys, fresh, self._rewrites)
        return change, (SecretsAre.of(secrets),)

    async def reseal(self, actor: Actor) -> int:
        """Encrypt the next DNSSEC keys with the voters' key, if they have an earlier one. Return
        how many were examined, 0 at the end. Raises StoreError."""
        with self._store.snapshot() as snapshot:
            keyring, keys = snapshot.keyring(), self._exchange.keys
            if keyring is None or (opened := open_keyring(keyring, keys)) is None:
                raise StoreError("this node does not have the cluster key yet")
            start = self._resealed[1] if self._resealed[0] == keyring.voters else _ZONE_KEYS
            if start is None:
                return 0
            rows = list(islice(snapshot.rows_of("secrets", start, _ZONE_KEYS), RESEALED_AT_ONCE))
        secrets, known = [], keys | opened
        for name, sealed in ((key[1:].decode(), value.decode()) for key, value in rows):
            if not is_in_force(keyring, sealed):
                plain, nonce = unseal(sealed, name, known), self._rng.randbytes(NONCE_SIZE_OCTETS)
                anew = None if plain is None else seal(plain, name, keys[keyring.voters], nonce)
                secrets.append((name, anew))
        if secrets:
            edits = Edits((Reseal(keyring.voters, tuple(secrets)),))
            if not isinstance(answer := await self._store.change(actor, edits), Done):
                raise StoreError(refusal_text(answer))
        self._resealed = keyring.voters, rows[-1][0] + b"\0" if rows else None
        return len(rows)

    async def _replicate_key(self, key: bytes) -> bool:
        with self._store.snapshot() as snapshot:
            voters = sum(member.role == "voter" for member in snapshot.members())
        return (1 + await self._exchange.offer(key)) * 2 > voters
