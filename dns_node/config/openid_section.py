"""`openid`: the identity provider through which people log in, and the rights of its groups."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from ipaddress import ip_address
from typing import Any, Final
from urllib.parse import urlsplit

from dns_node.config.section import section_shape
from dns_node.config.typed_values import (
    UNREADABLE,
    ParseContext,
    Shape,
    by_name,
    list_of,
    optional,
    password,
    setting,
    text,
    web_address,
)
from dns_node.diagnostics.errors import Problem

_ENDPOINT: Final = re.compile(r"(/protocol/openid-connect(/.*)?|/authorize|/userinfo|/token)/?$")
_ANY_TENANT: Final = re.compile(r"//login\.microsoftonline\.com/(common|organizations|consumers)\b")
_EXPRESSION: Final = re.compile(r"^[$./]|[\[\]{}()*,|]")
"""Matches characters typical of JSONPath, JMESPath, JSON pointers, templates and lists, which other
programs accept as claim names."""


def is_on_this_machine(url: str) -> bool:
    """Return whether the host of *url* is localhost or a loopback address."""
    try:
        host = urlsplit(url).hostname or ""
        return host == "localhost" or ip_address(host).is_loopback
    except ValueError:
        return False


def _issuer() -> Shape:
    def read(value: Any, path: str, reading: ParseContext) -> Any:
        url = web_address().read(value, path, reading)
        if url is UNREADABLE:
            return url
        if not url.startswith("https://") and not is_on_this_machine(url):
            what = "must begin with https://, unless the provider runs on the node's machine."
            return reading.refuse(path, what)
        if "?" in url or "#" in url or "/.well-known/" in url:
            return reading.refuse(path, "must not contain /.well-known, ? or #.")
        if _ENDPOINT.search(url):
            hint = "Write the issuer, as in the provider's .well-known/openid-configuration."
            reading.warn(path, f'"{url}" is the address of an endpoint.', hint)
        elif _ANY_TENANT.search(url) or "{" in url:
            hint = "Write the id of your tenant or the name of your realm into the URL."
            reading.warn(path, f'"{url}" does not name one issuer.', hint)
        return url

    return Shape('a URL such as "https://id.example.com/realms/staff"', read)


def _exact(expected: str, mistake: re.Pattern[str] | None = None, hint: str = "") -> Shape:
    """Return the parser for a string that the provider compares exactly. Surrounding spaces, or a
    match of the pattern *mistake*, cause a warning."""
    inner = text(expected)

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        found = inner.read(value, path, reading)
        if found is not UNREADABLE and found != found.strip():
            reading.warn(path, f'"{found}" begins or ends with a space.', "Remove the space.")
        elif found is not UNREADABLE and mistake is not None and mistake.search(found):
            reading.warn(path, f'"{found}" is not {expected}.', hint)
        return found

    return Shape(expected, read)


def _claim() -> Shape:
    hint = 'Write one plain name, such as "email", or a path such as "realm_access.roles".'
    return _exact("the name of a claim", _EXPRESSION, hint)


def _groups() -> Shape:
    roles = by_name(list_of(text("a role or a rule", size_max=1000), may_be_single=True, least=1))

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        found = roles.read(value, path, reading)
        for name in () if found is UNREADABLE else found:
            if not name or name != name.strip() or re.search(r"\*|^\^", name):
                hint = "Write the exact name of each group; patterns are not supported."
                reading.warn(f"{path}.{name}", f'"{name}" matches no group.', hint)
        return found

    return Shape(roles.expected, read)


@dataclass(frozen=True, slots=True)
class Provider:
    """`openid.provider`: the OpenID Connect provider and this cluster's client credentials."""

    issuer: str = setting(_issuer())
    """The provider's issuer URL."""
    client_id: str = setting(_exact("a client id"))
    """The client id registered with the provider."""
    password: str | None = setting(optional(password()), None)
    """The client secret. The cluster keeps it encrypted, and never shows it again."""
    label: str | None = setting(optional(text("a name", size_max=60)), None)
    """The provider's name on the login page. The default is its host name."""
    scopes: tuple[str, ...] = setting(
        list_of(_exact("a scope", re.compile(r'[,;"]'), 'Write a list: ["profile", "groups"].')),
        ["profile"],
    )
    """The scopes to ask for besides `openid`. Some providers need `groups` too."""
    name_claim: str = setting(_claim(), "preferred_username")
    """The claim that gives a person's account its name."""
    groups_claim: str = setting(_claim(), "groups")
    """The claim with a person's groups. Use dots for nested claims: `realm_access.roles`."""

    def __str__(self) -> str:
        """Describe the provider for logs, without the client secret."""
        return f"{self.client_id} at {self.issuer}"


@dataclass(frozen=True, slots=True)
class OpenIdSection:
    """`openid`: logins with OpenID Connect."""

    provider: Provider | None = setting(optional(section_shape(Provider)), None)
    """The identity provider through which people log in with OpenID Connect."""
    groups: dict[str, tuple[str, ...]] = setting(_groups(), {})
    """The roles or rules of each group of the provider. People in none of these groups are
    refused."""

    def find_ineffective(self) -> Iterator[Problem]:
        """Yield a warning if a provider is set but no group has a role, so that nobody can log
        in."""
        if self.provider is not None and not self.groups:
            what = "is empty, so every login through the provider is refused."
            yield Problem("groups", what, 'Give a group a role: {"dns-admins": "administrator"}.')
