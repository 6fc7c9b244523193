"""References are tested on a node whose zone has a record below the name of a future child."""

from tests.features.delegations.conftest import node

__all__ = ["node"]
