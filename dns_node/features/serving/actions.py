"""The action that renews the secret for DNS cookies."""

from dns_node.features.serving.protection import Protection
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.options import bad_line
from dns_node.service.actions.verb import Invocation, Verb
from dns_node.service.actions.words import read_words
from dns_node.service.changes.answer import Answer


def _read_roll_cookies(text: str, default_ttl_s: int) -> Invocation:
    words = read_words(text, 0, 1, "ROLL-COOKIES [now]")
    if words and words[0].lower() != "now":
        raise bad_line("usage: ROLL-COOKIES [now].")
    return Invocation(body=bool(words))


_ROLL_COOKIES = Verb(
    "ROLL-COOKIES [now]", "renew the secret for DNS cookies",
    "The new secret is used after ten minutes; the old one stays valid until its last cookie\n"
    "expires. With now the old one expires at once, for example after a leak: clients get new\n"
    "cookies.",
    rank=230, read=_read_roll_cookies, is_write=True, places="now",
)  # fmt: skip


class CookieActions:
    """Renews the secret for DNS cookies on request."""

    def __init__(self, protection: Protection):
        self._protection = protection

    @action(right=Need("all"), verb=_ROLL_COOKIES)
    async def roll_cookies(self, call: Call) -> Answer:
        """Roll over the cluster's cookie secret. The request body is a boolean: if true, the old
        secret expires at once."""
        return await self._protection.roll_cookies(call.body)
