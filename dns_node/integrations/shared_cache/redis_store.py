"""Key-value access to Redis, as a single server, through Sentinels, or as a Redis Cluster."""

import asyncio
from collections import defaultdict
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any, Final

from redis.asyncio import Redis, RedisCluster
from redis.asyncio.cluster import ClusterNode
from redis.asyncio.retry import Retry
from redis.asyncio.sentinel import Sentinel
from redis.backoff import NoBackoff
from redis.credentials import CredentialProvider
from redis.exceptions import RedisClusterException, RedisError

from dns_node.config.secret_input import first_line
from dns_node.config.shared_cache_section import SharedCacheSection
from dns_node.diagnostics.errors import InputError
from dns_node.resolver.cache.shared_cache_messages import ENTRY_OCTETS_MAX
from dns_node.transports.client_tls import redis_options

TIMEOUT_S: Final = 2.0
"""Timeout for connecting and for each reply. Workers stop waiting much earlier; see `process`."""

VALUE_OCTETS_MAX: Final = ENTRY_OCTETS_MAX + 64
"""Maximum number of octets read per key: an entry with its keyed hash and header. Reads are limited
because other Redis clients could store up to 512 MiB under a key."""

REST_S: Final = 1.0
"""Time for which a failed Redis Cluster node is skipped; its keys count as misses meanwhile."""

FAILURES: Final = (RedisError, RedisClusterException, OSError)
"""The errors that `RedisStore` raises."""


class PasswordFile(CredentialProvider):
    """Reads the password at each connection, so that it can be changed at any time."""

    def __init__(self, username: str | None, path: str | None):
        self._username, self._path = username, path

    def get_credentials(self) -> tuple[str] | tuple[str, str]:
        """Return the password, with the user's name before it if there is one; raises OSError."""
        password = ""
        if self._path is not None:
            try:
                password = first_line(Path(self._path).read_bytes(), str(self._path)).strip()
            except InputError as error:
                raise OSError(str(error)) from None
        return (password,) if self._username is None else (self._username, password)

    async def get_credentials_async(self) -> tuple[str] | tuple[str, str]:
        """Async version of `get_credentials`."""
        return self.get_credentials()


class RedisStore:
    """A client for the Redis configured in *section*. It connects on first use, and reconnects as
    needed."""

    def __init__(self, section: SharedCacheSection):
        self._is_cluster = section.kind == "cluster"
        self._client: Any = _connect(section)
        self._lost: dict[str, tuple[float, Exception]] = {}
        """For each failed Redis Cluster node, the time until which it is skipped, and the error."""

    async def read(self, keys: Sequence[bytes]) -> Sequence[bytes | None]:
        """Return the value of each key, truncated to `VALUE_OCTETS_MAX`, or None for a miss. Raises
        one of FAILURES."""
        if self._is_cluster:
            return await self._read_cluster(keys)
        return await self._read_together(keys)

    async def _read_together(self, keys: Sequence[bytes]) -> list[bytes | None]:
        pipeline = self._pipeline()
        for key in keys:
            pipeline.getrange(key, 0, VALUE_OCTETS_MAX - 1)
        found = await pipeline.execute(raise_on_error=False)
        if found and all(isinstance(one, Exception) for one in found):
            raise found[0]
        # Some keys may fail while their hash slots are migrating.
        return [None if isinstance(one, Exception) else one or None for one in found]

    async def _read_cluster(self, keys: Sequence[bytes]) -> list[bytes | None]:
        """Query each Redis Cluster node separately, because a pipeline across nodes fails as a
        whole if one node is down. Raises only if all nodes are down."""
        await self._client.initialize()
        parts: dict[str, list[bytes]] = defaultdict(list)
        for key in keys:
            parts[self._client.get_node_from_key(key).name].append(key)
        found: dict[bytes, bytes | None] = {}
        loop = asyncio.get_running_loop()

        async def ask(node: str, part: list[bytes]) -> None:
            if node in self._lost and loop.time() < self._lost[node][0]:
                return
            try:
                found.update(zip(part, await self._read_together(part), strict=True))
                self._lost.pop(node, None)
            except FAILURES as error:
                self._lost[node] = loop.time() + REST_S, error

        await asyncio.gather(*(ask(node, part) for node, part in parts.items()))
        if all(node.name in self._lost for node in self._client.get_primaries()):
            raise next(why for _, why in self._lost.values())
        return [found.get(key) for key in keys]

    async def write(self, values: Iterable[tuple[bytes, bytes, int]]) -> None:
        """Store each (key, value, lifetime in ms) of *values*. Raises one of `FAILURES` if Redis
        fails."""
        pipeline = self._pipeline()
        for key, value, left_ms in values:
            pipeline.set(key, value, px=left_ms)
        for reply in await pipeline.execute(raise_on_error=False):
            if isinstance(reply, Exception):
                raise reply

    def _pipeline(self) -> Any:
        client = self._client
        return client.pipeline() if self._is_cluster else client.pipeline(transaction=False)


def _connect(section: SharedCacheSection) -> Redis | RedisCluster:
    places = [(server.host, server.port) for server in section.servers]
    common: dict[str, Any] = {
        "socket_timeout": TIMEOUT_S, "socket_connect_timeout": TIMEOUT_S,
        "retry": Retry(NoBackoff(), 0),
    }  # fmt: skip
    if section.tls:
        common |= redis_options(section.ca_file)
    own = {**common, **_credentials(section.username, section.password_file)}
    if section.kind == "cluster":
        nodes = [ClusterNode(host, port) for host, port in places]
        return RedisCluster(startup_nodes=nodes, require_full_coverage=False, **own)
    if section.kind == "sentinel":
        theirs = {**common, **_credentials(None, section.sentinel_password_file)}
        return Sentinel(places, sentinel_kwargs=theirs, **own).master_for(section.service)
    host, port = places[0]
    return Redis(host=host, port=port, **own)


def _credentials(username: str | None, path: str | None) -> dict[str, Any]:
    if username is None and path is None:
        return {}
    return {"credential_provider": PasswordFile(username, path)}
