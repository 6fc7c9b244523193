"""Random keys for the cluster."""

import os

from dns_node.cluster.operations.keyring import FreshKeys
from dns_node.cluster.operations.sealing import KEY_SIZE_OCTETS, NONCE_SIZE_OCTETS


def fresh_keys(has_new_voters_key: bool) -> FreshKeys:
    """Generate the keys for a renewal of the cluster keys: a new key for all members and, if
    *has_new_voters_key* is true, a new key for the voters."""
    voters = os.urandom(KEY_SIZE_OCTETS) if has_new_voters_key else None
    return FreshKeys(os.urandom(KEY_SIZE_OCTETS), voters, lambda: os.urandom(NONCE_SIZE_OCTETS))
