"""ROLL-COOKIES and ROTATE-KEY, which replace secrets of the cluster."""

from typing import Final

from dns_node.features.serving.actions import CookieActions
from dns_node.features.serving.key_rotation import KeyRotation
from dns_node.service.actions.grammar import form
from dns_node.service.actions.options import DRY_RUN
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.requests.request import FORCE

ROLL_COOKIES: Final = Verb(
    "ROLL-COOKIES",
    "renew the secret for DNS cookies",
    "The new secret is used after ten minutes; the old one stays valid until its last cookie "
    "expires. With now, the old one expires at once, for example after a leak: clients get new "
    "cookies.",
    rank=230,
    topic=Topic.ACCESS,
)
ROTATE_KEY: Final = Verb(
    "ROTATE-KEY",
    "replace the cluster key, and encrypt all secrets again",
    "Run it on a voter, and export the new key afterwards. It also replaces the secret for DNS "
    "cookies, and revokes all join tokens. Zone keys, TSIG keys and passwords stay the same: if "
    "the cluster key has leaked, replace them next. If no member has the key any more, force "
    "deletes the secrets that it encrypted.",
    rank=235,
    topic=Topic.ACCESS,
)


@form(
    ROLL_COOKIES,
    "[now]",
    "replace the secret, in stages or at once",
    example="ROLL-COOKIES now",
    writes=(DRY_RUN, "reason"),
)
def roll_cookies(now: bool = False) -> Invocation:
    return Invocation(CookieActions.roll_cookies, body=now)


@form(
    ROTATE_KEY,
    "",
    "replace the cluster key",
    example="ROTATE-KEY",
    writes=(DRY_RUN, "reason", "operation", FORCE),
)
def rotate_key() -> Invocation:
    return Invocation(KeyRotation.rotate_key)
