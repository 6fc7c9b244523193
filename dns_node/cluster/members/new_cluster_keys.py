"""Random keys and the UUID of the cluster."""

from random import Random
from uuid import UUID

from dns_node.cluster.operations.keyring import FreshKeys
from dns_node.cluster.operations.sealing import KEY_SIZE_OCTETS, NONCE_SIZE_OCTETS


def fresh_keys(rng: Random, has_new_voters_key: bool) -> FreshKeys:
    """Generate the keys for a renewal of the cluster keys: a new key for all members and, if
    *has_new_voters_key* is true, a new key for the voters."""
    voters = rng.randbytes(KEY_SIZE_OCTETS) if has_new_voters_key else None
    return FreshKeys(
        rng.randbytes(KEY_SIZE_OCTETS), voters, lambda: rng.randbytes(NONCE_SIZE_OCTETS)
    )


def new_cluster_uuid(rng: Random) -> str:
    """Return the UUID for a new cluster."""
    return str(UUID(bytes=rng.randbytes(16), version=4))
