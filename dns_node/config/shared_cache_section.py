"""`recursion.shared_cache`: the Redis in which workers share what they have resolved."""

from collections.abc import Iterator
from dataclasses import dataclass

from dns_node.config.address import Address
from dns_node.config.typed_values import (
    address,
    boolean,
    choice,
    file_path,
    list_of,
    optional,
    setting,
    text,
    whole,
)
from dns_node.diagnostics.errors import Problem


@dataclass(frozen=True, slots=True)
class SharedCacheSection:
    """`recursion.shared_cache`: the Redis in which workers share what they have resolved.

    This section can't be set cluster-wide: each site has its own Redis, and a cluster-wide change
    must not be able to make a node send its password to another server.
    """

    servers: tuple[Address, ...] = setting(
        list_of(address(is_wildcard_allowed=False, may_be_name=True)), []
    )
    """The address of the Redis server. With Sentinel or Redis Cluster, list some of the Sentinels
    or Redis nodes. An empty list turns the shared cache off."""
    kind: str = setting(choice("single", "sentinel", "cluster"), "single")
    """What `servers` are: one Redis server, Sentinels, or nodes of a Redis Cluster."""
    service: str = setting(text("a name"), "mymaster")
    """The name under which the Sentinels watch Redis."""
    username: str | None = setting(optional(text("a user name")), None)
    """The Redis user, if not the default one."""
    password_file: str | None = setting(optional(file_path("a file")), None)
    """The file whose first line is the password for Redis. It is read at each connection."""
    sentinel_password_file: str | None = setting(optional(file_path("a file")), None)
    """The file with the password for the Sentinels."""
    tls: bool = setting(boolean(), False)
    """Whether to connect with TLS and check the certificates, those of Sentinels too."""
    ca_file: str | None = setting(optional(file_path("a PEM file")), None)
    """The authorities that may sign the servers' certificates, if not the system's."""
    wait_ms: int = setting(whole(1, 100, "milliseconds"), 5)
    """How long a query waits for the shared cache at most, before other servers are asked."""

    def find_ineffective(self) -> Iterator[Problem]:
        """Yield the keys that have no effect because of other keys."""
        if self.kind == "single" and len(self.servers) > 1:
            what = f"only {self.servers[0]} is used, because the kind is single."
            yield Problem(
                "servers", what, 'Set kind to "sentinel" or "cluster", or list one server.'
            )
        if self.ca_file and not self.tls:
            what = "is not used: the connections to Redis are not encrypted."
            yield Problem("ca_file", what, "Set tls to true.")
        if self.kind != "sentinel" and (self.sentinel_password_file or self.service != "mymaster"):
            key = "sentinel_password_file" if self.sentinel_password_file else "service"
            what = f"is not used, because the kind is {self.kind}."
            yield Problem(key, what, 'Set kind to "sentinel", or remove the key.')
