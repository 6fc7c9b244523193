"""The messages between the node and the process that talks to the shared cache."""

import msgspec


class ClusterState(msgspec.Struct, frozen=True):
    """Sent by the node whenever a value changes: the *key* that authenticates entries (hexadecimal,
    or ''), the offset of the cluster's clock from this machine's, and the time of the last
    flush."""

    key: str
    ahead_ms: int
    flushed_ms: int


class CacheReport(msgspec.Struct, frozen=True):
    """The helper process's status message to the node: why it can't use Redis, or '' if it can."""

    problem: str
