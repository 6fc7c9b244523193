"""From what a provider says about a person to the name and the rules of an account.  Pure."""

import re
import unicodedata
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from hashlib import sha256
from typing import Any, Final

from dns_node.control.access.rules import expand_role, find_bad_rules
from dns_node.diagnostics.errors import InputError, Problem

NAME_CHARACTERS_MAX: Final = 63
OF_PROVIDER: Final = "openid "
"""How the identities of accounts begin whose owners log in through the identity provider."""


@dataclass(frozen=True, slots=True)
class Person:
    """Somebody whom the provider knows.  *identity* stands for issuer and subject, which alone
    never pass to another person (OpenID Connect Core section 5.7).  *name* fits an account; '' if
    there is none.  *groups* is None if the provider did not tell them."""

    identity: str
    name: str
    groups: tuple[str, ...] | None


def find_claim(claims: Mapping[str, Any], path: str) -> Any:
    """Return the claim called *path*, or else the one to which its dots lead; None if absent."""
    if path in claims:
        return claims[path]
    found: Any = claims
    for part in path.split("."):
        found = found.get(part) if isinstance(found, Mapping) else None
    return found


def read_person(claims: Mapping[str, Any], name_claim: str, groups_claim: str) -> Person:
    """Return whom the checked *claims* describe."""
    subject = f"{claims['iss']} {claims['sub']}".encode(errors="backslashreplace")
    name, groups = find_claim(claims, name_claim), find_claim(claims, groups_claim)
    if isinstance(groups, str):
        groups = [groups]
    return Person(
        OF_PROVIDER + sha256(subject).hexdigest()[:32],
        account_name(name) if isinstance(name, str) else "",
        tuple(g for g in groups if isinstance(g, str)) if isinstance(groups, list) else None,
    )


def account_name(text: str) -> str:
    """Return *text* as the name of an account, which is a domain name; '' if nothing is left."""
    letters = unicodedata.normalize("NFKD", text.casefold().replace("@", "-at-"))
    plain = re.sub(r"[^a-z0-9._-]+", "-", letters.encode("ascii", "ignore").decode())
    return re.sub(r"\.+", ".", plain)[:NAME_CHARACTERS_MAX].strip(".-")


def rules_of(groups: Iterable[str], roles: Mapping[str, Sequence[str]]) -> tuple[str, ...]:
    """Return the rules of all *groups*, each once; *roles* is the setting `openid.groups`.  Entries
    that `find_bad_roles` reports allow nothing."""
    own = set(groups)
    texts = [text for group in roles if group in own for text in roles[group]]
    good = (text for text in texts if not _find_problems(text, ""))
    return tuple(dict.fromkeys(" ".join(r.split()) for text in good for r in expand_role(text)))


def find_bad_roles(roles: Mapping[str, Sequence[str]]) -> list[Problem]:
    """Return what is wrong with the setting `openid.groups`."""
    return [
        problem
        for group, texts in roles.items()
        for text in texts
        for problem in _find_problems(text, f"openid.groups.{group}")
    ]


def _find_problems(text: str, where: str) -> list[Problem]:
    try:
        return find_bad_rules(expand_role(text), where)
    except InputError as error:
        return [Problem(where, each.what, each.cure) for each in error.problems]
