"""Sets the DNSSEC keys of a zone's former owner aside, and brings them back with that zone."""

from collections.abc import Iterable, Mapping
from random import Random
from typing import Any, cast

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.needs import secret_name
from dns_node.cluster.operations.note_keys import AWAITED, signing_key
from dns_node.cluster.operations.sealing import unseal
from dns_node.cluster.operations.tenures import (
    PutTenure,
    former_secret,
    is_deleted,
    read_tenures,
)
from dns_node.service.requests.sealed_settings import seal_for_voters
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

Secrets = tuple[tuple[str, str | None], ...]


def has_former_keys(snapshot: LmdbSnapshot, apex: WireName) -> bool:
    """Return whether the stored keys for *apex* are those of a deleted zone."""
    is_left = is_deleted(snapshot, apex) and snapshot.value(signing_key(apex)) != AWAITED
    return is_left and snapshot.secret(secret_name(apex)) is not None


def exchange_keys(
    snapshot: LmdbSnapshot,
    apex: WireName,
    tenure: int | None,
    keys: Mapping[str, bytes],
    rng: Random,
) -> Secrets:
    """Return the secrets to write so that the zone at *apex* has the keys of *tenure*, or none if
    that is None. Keys that were made in advance for the next zone stay. Raises InputError if this
    node lacks the cluster key."""
    name, current = secret_name(apex), read_tenures(snapshot, apex).current
    found: dict[str, str | None] = {}

    def move(source: str, target: str) -> None:
        if sealed := snapshot.secret(source):
            found.setdefault(source, None)
            plain = unseal(sealed, source, keys)
            # Sealing fails on an edge. Keys that even a voter can't read are lost anyway.
            moved = seal_for_voters(snapshot, name_text(apex), target, plain or b"", keys, rng)
            if plain is not None:
                found[target] = moved

    if tenure != current and (snapshot.zone(apex) or has_former_keys(snapshot, apex)):
        move(name, former_secret(apex, current))
    if tenure is not None:
        move(former_secret(apex, tenure), name)
    return tuple(found.items())


class _WithSecrets:
    """A snapshot in which some *secrets* have other values."""

    def __init__(self, snapshot: LmdbSnapshot, secrets: Mapping[str, str | None]):
        self._snapshot, self._secrets = snapshot, secrets

    def __getattr__(self, name: str) -> Any:
        return getattr(self._snapshot, name)

    def secret(self, name: str) -> str | None:
        """Return the encrypted secret *name*."""
        return self._secrets[name] if name in self._secrets else self._snapshot.secret(name)


def with_exchanged_keys(snapshot: LmdbSnapshot, operations: Iterable[Operation]) -> LmdbSnapshot:
    """Return *snapshot* with the keys that the zones have after *operations* hand them over."""
    puts = (each for each in operations if isinstance(each, PutTenure) and each.tenure is not None)
    secrets = {name: sealed for each in puts for name, sealed in each.secrets}
    return cast(LmdbSnapshot, _WithSecrets(snapshot, secrets)) if secrets else snapshot
