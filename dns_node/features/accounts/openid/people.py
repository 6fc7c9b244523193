"""Map the provider's claims about a user to an account name and access rules."""

import re
import unicodedata
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from hashlib import sha256
from typing import Any, Final

from dns_node.cluster.operations.needs import is_denial
from dns_node.config.openid_section import Provider
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.service.access.rules import expand_role, find_bad_rules
from dns_node.store.rows import OF_PROVIDER

NAME_CHARACTERS_MAX: Final = 63


_PROTOCOL_CLAIMS: Final = frozenset((
    "iss", "aud", "azp", "exp", "iat", "nbf", "jti", "nonce", "at_hash", "c_hash", "auth_time",
    "sid", "acr", "amr", "typ",
))  # fmt: skip
"""Claims that describe the token rather than the user."""

_TOO_MANY_GROUPS: Final = (
    "The identity provider left out the groups, as Entra ID does when a person has too many (group "
    "overage). Ask an administrator to have it send only the groups that are assigned to the "
    "application, or to use app roles with the groups_claim roles."
)
_UNVERIFIED: Final = (
    "Rights depend on the mail address here, and the identity provider has not verified it. Verify "
    "it there, or ask an administrator."
)


@dataclass(frozen=True, slots=True)
class Person:
    """A user authenticated by the provider.

    *identity* is derived from the issuer and subject, the only claims that are never reassigned
    (OpenID Connect Core section 5.7).  *name* is a valid account name, or '' if the claims have
    none.  *groups* is None if the provider sent none; *why_no_groups* then has the reason, if
    known.  *claim_names* lists the claims that were received, for error messages.
    """

    identity: str
    name: str
    groups: tuple[str, ...] | None
    why_no_groups: str | None
    claim_names: str

    @property
    def is_complete(self) -> bool:
        """Whether name and groups are settled, so that the userinfo endpoint need not be
        queried."""
        return bool(self.name) and (self.groups is not None or self.why_no_groups is not None)


def find_claim(claims: Any, path: str) -> Any:
    """Return the claim named *path* or, failing that, the nested claim at that dotted path; None if
    absent.  The names along the path may themselves contain dots."""
    if not isinstance(claims, Mapping):
        return None
    if path in claims:
        return claims[path]
    inner = (
        find_claim(value, path[len(name) + 1 :])
        for name, value in claims.items()
        if path.startswith(f"{name}.")
    )
    return next((found for found in inner if found is not None), None)


def read_person(provider: Provider, issuer: str, *sources: Mapping[str, Any]) -> Person:
    """Build a `Person` from verified claims.  *sources* are the ID token's claims and, optionally,
    the userinfo response; the first source that has a claim wins."""

    def find(path: str) -> Any:
        found = (find_claim(source, path) for source in sources)
        return next((each for each in found if each not in (None, "")), None)

    subject = f"{issuer} {find('sub')}".encode(errors="backslashreplace")
    name, claim = find(provider.name_claim), provider.groups_claim
    groups, why = _read_groups(find(claim)), None
    if claim == "email" and find("email_verified") in (False, "false"):
        groups, why = None, _UNVERIFIED
    elif groups is None and find(claim) is not None:
        why = f"The claim {claim} is not a list of names. Ask an administrator to check it."
    elif groups is None and (find(f"_claim_names.{claim}") or find(f"has{claim}")):
        why = _TOO_MANY_GROUPS
    names = sorted({each for source in sources for each in source} - _PROTOCOL_CLAIMS)
    return Person(
        OF_PROVIDER + sha256(subject).hexdigest()[:32],
        account_name(name) if isinstance(name, str) else "",
        groups,
        why,
        ascii(", ".join(names)[:300]),
    )


def _read_groups(value: Any) -> tuple[str, ...] | None:
    """Return the group names in the claim *value*, or None if its format is unknown. A string is
    never split, because a name may contain commas and spaces. Zitadel sends roles as object
    keys."""
    if isinstance(value, str):
        return (value,)
    if isinstance(value, Mapping) and all(isinstance(each, Mapping) for each in value.values()):
        return tuple(value)
    if not isinstance(value, list):
        return None
    names = tuple(each for each in value if isinstance(each, str))
    return names if names or not value else None


def explain_no_rights(provider: Provider, person: Person, known_groups: Iterable[str]) -> str:
    """Return why *person* is in none of the *known_groups*, and what to do."""
    claim = provider.groups_claim
    if person.why_no_groups is not None:
        return person.why_no_groups
    if person.groups is None:
        scope = "" if "groups" in provider.scopes else ", or to add the scope groups"
        return (
            f"The identity provider sent no claim {claim}, only {person.claim_names}. Ask an "
            f"administrator to put you in a group, to check groups_claim{scope}."
        )
    if not person.groups:
        return f"The claim {claim} is empty. Ask an administrator to put you in a group."
    told = f"The identity provider names the groups {', '.join(person.groups)[:200]!a}."
    known = set(map(_short_name, known_groups))
    if similar := next((each for each in person.groups if _short_name(each) in known), None):
        return f"{told} Ask an administrator: openid.groups must have {similar[:200]!a} exactly."
    if len(person.groups) == 1 and known & set(re.findall(r"[\w.-]+", person.groups[0].casefold())):
        return f"{told} That counts as one name; several groups have to come as a JSON list."
    return f"{told} Ask an administrator to add one to openid.groups."


def _short_name(group: str) -> str:
    """Return the group name in lower case, without a leading path or Windows domain."""
    return re.split(r"[/\\]", group)[-1].strip().casefold()


def account_name(text: str) -> str:
    """Normalize *text* to a valid account name (a domain name); '' if no usable characters
    remain."""
    letters = unicodedata.normalize("NFKD", text.casefold().replace("@", "-at-"))
    plain = re.sub(r"[^a-z0-9._-]+", "-", letters.encode("ascii", "ignore").decode())
    return re.sub(r"\.+", ".", plain)[:NAME_CHARACTERS_MAX].strip(".-")


def rules_of(groups: Iterable[str], roles: Mapping[str, Sequence[str]]) -> tuple[str, ...]:
    """Return the access rules granted to a member of *groups*, without duplicates. *roles* is the
    setting `openid.groups`, which maps each group to its roles or rules. Invalid entries (see
    `find_bad_roles`) grant nothing. Groups with a denial come first, sorted by name."""
    own = set(groups)
    rules = {
        group: [rule for text in texts for rule in _expand(text)]
        for group, texts in roles.items()
        if group in own
    }
    denying = sorted(group for group in rules if any(map(is_denial, rules[group])))
    return tuple(dict.fromkeys(rule for group in (*denying, *rules) for rule in rules[group]))


def _expand(text: str) -> list[str]:
    """Expand one role or rule from the setting `openid.groups` into access rules. Invalid *text*
    gives no rules, or ``deny all`` if it contains a denial."""
    if _find_problems(text, ""):
        return ["deny all"] if any(map(is_denial, text.split(";"))) else []
    return [" ".join(rule.split()) for rule in expand_role(text)]


def find_bad_roles(roles: Mapping[str, Sequence[str]]) -> list[Problem]:
    """Return a problem for each invalid role or rule in *roles*, the value of the setting
    `openid.groups`."""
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
        return [Problem(where, each.what, each.hint) for each in error.problems]
