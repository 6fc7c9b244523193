"""The `directadmin` section: the DirectAdmin servers that send zones to the cluster.

The cluster regularly reads each server's list of domains, and removes the zones whose domain is
gone.
"""

from dataclasses import dataclass

from dns_node.config.section import section_shape
from dns_node.config.typed_values import (
    boolean,
    host,
    list_of,
    optional,
    password,
    setting,
    text,
    web_address,
    whole,
)


@dataclass(frozen=True, slots=True)
class DirectAdminServer:
    """One of `directadmin.servers`: a DirectAdmin server and the credentials for its API."""

    hostname: str = setting(host("a host name"))
    """The server's own host name."""
    account: str = setting(text("the name of an account"))
    """The account with which the server sends its zones."""
    url: str = setting(web_address())
    """The server's URL, such as `https://da1.example.net:2222`."""
    username: str = setting(text("a user name"))
    """An administrator on the server."""
    password: str | None = setting(optional(password()), None)
    """The password. The cluster keeps it encrypted, and never shows it again."""
    verify_certificate: bool = setting(boolean(), True)
    """Whether the server's certificate must be valid for its name."""

    def __str__(self) -> str:
        """Describe the server for logs, without the password."""
        return f"{self.hostname} (account {self.account}, {self.username} at {self.url})"


@dataclass(frozen=True, slots=True)
class DirectAdminSection:
    """`directadmin`: DirectAdmin servers that send their zones."""

    servers: tuple[DirectAdminServer, ...] = setting(list_of(section_shape(DirectAdminServer)), [])
    """Servers whose lists of domains are checked. Zones whose domain is gone are removed, within
    `limits.mass_delete_percent`."""
    look_every_s: int = setting(whole(1, 604_800, "seconds"), 3600)
    """How often the servers are checked. A zone is removed after two checks without its domain; the
    very first check only reports."""
    has_owner_check: bool = setting(boolean(), True)
    """Tell a server that creates a subdomain which user owns the parent domain (DirectAdmin 1.59
    and later), not only that it exists."""
