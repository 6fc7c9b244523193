"""The messages between the node and the process that feeds a backend."""

import msgspec

from dns_node.config.backends_section import BackendSection
from dns_node.transfers.backend_state import BackendState


class Feed(msgspec.Struct, frozen=True):
    """The node's first message: the *backend* to feed, and its decrypted *password*.
    *internal_zones* is as in `list_internal_zones`."""

    backend: BackendSection
    password: str
    internal_zones: tuple[str, ...] = ()


class FeedReport(msgspec.Struct, frozen=True):
    """The feeder process's message to the node, which says how up to date its backend is."""

    state: BackendState
