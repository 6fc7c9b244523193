"""`openid`: the identity provider through which people log in, and the rights of its groups."""

from dataclasses import dataclass
from ipaddress import ip_address
from typing import Any
from urllib.parse import urlsplit

from dns_node.config.section import section_shape
from dns_node.config.typed_values import (
    UNREADABLE,
    Reading,
    Shape,
    by_name,
    list_of,
    optional,
    password,
    setting,
    text,
    web_address,
)


def is_on_this_machine(url: str) -> bool:
    """Return whether the host of *url* is localhost or a loopback address."""
    try:
        host = urlsplit(url).hostname or ""
        return host == "localhost" or ip_address(host).is_loopback
    except ValueError:
        return False


def _issuer() -> Shape:
    def read(value: Any, path: str, reading: Reading) -> Any:
        url = web_address().read(value, path, reading)
        if url is UNREADABLE:
            return url
        if not url.startswith("https://") and not is_on_this_machine(url):
            what = "must begin with https://, unless the provider runs on the node's machine."
            return reading.refuse(path, what)
        if "?" in url or "#" in url or "/.well-known/" in url:
            return reading.refuse(path, "must end before /.well-known, ? and #.")
        return url

    return Shape('a URL such as "https://id.example.com/realms/staff"', read)


@dataclass(frozen=True, slots=True)
class Provider:
    """`openid.provider`."""

    issuer: str = setting(_issuer(), "The provider's address, as it calls itself.", is_live=True)
    client_id: str = setting(
        text("a client id"), "The name of this cluster at the provider.", is_live=True
    )
    password: str | None = setting(
        optional(password()),
        "The client secret. The cluster keeps it encrypted, and never shows it again.",
        None,
        is_live=True,
    )
    label: str | None = setting(
        optional(text("a name", size_max=60)),
        "What the login page calls the provider; null: its host name.",
        None,
        is_live=True,
    )
    scopes: tuple[str, ...] = setting(
        list_of(text("a scope")),
        "The scopes to ask for besides `openid`. Some providers need `groups` too.",
        ["profile"],
        is_live=True,
    )
    name_claim: str = setting(
        text("the name of a claim"),
        "The claim that gives a person's account its name.",
        "preferred_username",
        is_live=True,
    )
    groups_claim: str = setting(
        text("the name of a claim"),
        "The claim with a person's groups. Dots lead into objects: `realm_access.roles`.",
        "groups",
        is_live=True,
    )

    def __str__(self) -> str:
        """Without the password: logs show this."""
        return f"{self.client_id} at {self.issuer}"


@dataclass(frozen=True, slots=True)
class OpenIdSection:
    """`openid`: logins with OpenID Connect."""

    provider: Provider | None = setting(
        optional(section_shape(Provider)),
        "The identity provider through which people log in with OpenID Connect; null: none.",
        None,
        is_live=True,
    )
    groups: dict[str, tuple[str, ...]] = setting(
        by_name(list_of(text("a role or a rule", size_max=1000), may_be_single=True, least=1)),
        "The roles or rules of each group of the provider, as `ACCOUNT` takes them. At each login, "
        "a person gets those of all their groups. People in none of these groups are refused.",
        {},
        is_live=True,
    )
