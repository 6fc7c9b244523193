"""The catalogue of zones and server behaviour. Importing a module registers its kinds."""

from tests.end_to_end.peers.kinds import (  # noqa: F401
    altered,
    changes,
    contents,
    delegations,
    mixtures,
    odd_records,
    odd_transport,
    rejections,
    signers,
)
from tests.end_to_end.peers.kinds.registry import KINDS, matching

__all__ = ["KINDS", "matching"]
