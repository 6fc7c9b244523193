"""Kerberos principals in rules: the patterns that match them, and the DNS name of a machine."""

import re
from typing import Final

from dns_node.config.patterns import matches

OWN_NAME: Final = "self"
"""In the names of a rule for principals, this stands for the name of the machine that asks."""
OWN_NAMES: Final = (OWN_NAME, f"*.{OWN_NAME}")
OWN_POINTERS: Final = "self-ptr"
"""This stands for the PTR records of the machine's addresses."""
COMPUTER_NAME_MAX: Final = 15
"""Windows cuts a host name to this length for the name of the computer account."""

_LABEL: Final = "[a-z0-9][a-z0-9_-]*"
_HOST_NAME: Final = re.compile(rf"{_LABEL}(\.{_LABEL})*", re.ASCII | re.IGNORECASE)


def is_principal(text: str) -> bool:
    """Return whether *text* is ``NAME@REALM``, without escapes or control characters."""
    name, _, realm = text.partition("@")
    return bool(name and realm) and "@" not in realm and "\\" not in text and text.isprintable()


def check_pattern(pattern: str) -> None:
    """Raise ValueError unless *pattern* is a principal whose name may contain ``*``."""
    if not is_principal(pattern):
        raise ValueError(f"expected NAME@REALM, such as host/*@EXAMPLE.COM, not {pattern[:60]}")
    if "*" in realm_of(pattern):
        raise ValueError(f"the realm of {pattern[:60]} can't contain *; list each realm")


def realm_of(principal: str) -> str:
    """Return the realm of *principal*, or of a pattern."""
    return principal.rpartition("@")[2]


def is_matched(pattern: str, principal: str, *, is_denial: bool) -> bool:
    """Return whether *pattern* matches *principal*.

    Kerberos distinguishes letter case, but Active Directory issues tickets for any spelling of a
    name. So a denial ignores case, and a permission does not.
    """
    if is_denial:
        return matches(pattern.casefold(), principal.casefold())
    if "$@" in pattern and principal.count("$") != pattern.count("$"):
        return False  # The name of a computer account has no other dollar sign.
    return matches(pattern, principal)


def is_machine(principal: str) -> bool:
    """Return whether *principal* has the form ``host/NAME@REALM`` or ``NAME$@REALM``."""
    return principal.lower().startswith("host/") or "$@" in principal


def own_name(principal: str) -> str | None:
    """Return the DNS name of the machine *principal* in lower case, or None if it has none.

    That is NAME for ``host/NAME@REALM``, and NAME.REALM for ``NAME$@REALM``. Only host names count:
    in Active Directory, users can often create computer accounts, and must not get a wildcard or
    the name of a service that way.
    """
    name, _, realm = principal.partition("@")
    if name.startswith("host/"):
        found = name.removeprefix("host/")
    elif name.endswith("$") and "." not in name:
        found = f"{name[:-1]}.{realm}"
    else:
        return None
    return found.lower() if _HOST_NAME.fullmatch(found) else None


def is_long_name_of(principal: str, name: str) -> bool:
    """Return whether *name* is too long for a computer account, and would be cut to *principal*."""
    label, _, domain = name.partition(".")
    if "$@" not in principal or len(label) <= COMPUTER_NAME_MAX or not _HOST_NAME.fullmatch(name):
        return False
    return own_name(principal) == f"{label[:COMPUTER_NAME_MAX]}.{domain}"
