"""Posts one message to the webhook, and interprets the reply."""

import re
from contextlib import suppress
from typing import Any, Final, NamedTuple
from urllib.parse import urlsplit

from dns_node.config.list_passwords import HIDDEN, find_mark
from dns_node.diagnostics.errors import StoreError
from dns_node.diagnostics.printable import printable
from dns_node.features.alarms.receivers import Notice, compose, is_discord, receiver_of
from dns_node.service.node import NodeApi
from dns_node.service.own_lookups import fallback_resolver
from dns_node.service.requests.sealed_settings import UrlSecrets
lazy from dns_node.transports.http.client import (
    FetchError,
    describe_proxy,
    fetch_in_thread,
    parse_retry_after,
)

SETTING: Final = "alarms.webhook"
ANSWER_S: Final = 10.0
_DATE_S_MAX: Final = 2**33
QUOTED_MAX: Final = 200
"""Maximum number of characters quoted from a reply."""


class Outcome(NamedTuple):
    """The HTTP *status* (0 without a reply), a *text* without secrets, and the requested pause. A
    webhook that *is_gone* must not be called again."""

    status: int
    text: str
    wait_s: float = 0.0
    is_gone: bool = False

    @property
    def is_accepted(self) -> bool:
        """Whether the receiver has taken the message."""
        return 200 <= self.status < 300

    @property
    def is_rejected(self) -> bool:
        """Whether the message has certainly not been taken. After other failures it may have."""
        return 300 <= self.status < 500

    @property
    def is_refused(self) -> bool:
        """Whether the receiver would answer the same if it got the message again soon."""
        return self.is_rejected and self.status not in (407, 408, 425, 429)


class Delivery:
    """Sends this node's messages over HTTP."""

    def __init__(self, reactor: Any, api: NodeApi):
        self._reactor, self._api = reactor, api
        self._cluster, self._stored = "", dict[str, tuple[str | None, str | None]]()
        """The cluster's id, and by URL its keys and its password, as last read from the store."""
        self._skews_ms: dict[str, int] = {}
        """By URL, how far the receiver's clock was ahead in its last reply."""

    async def post(self, url: str, notice: Notice) -> Outcome:
        """Send *notice* to *url*, through the proxy if there is one."""
        api = self._api
        with suppress(StoreError), api.store.snapshot() as snapshot:  # The alarm may be about it.
            self._cluster = snapshot.cluster_uuid()
            found = UrlSecrets(snapshot, api.store.keys(), api.settings, SETTING)
            self._stored = {url: (found.with_keys(url), found.password_of(url))}
        whole, password = self._stored.get(url, (None, None))
        if find_mark(url := whole or url):
            return Outcome(0, "this node can't read the key in the webhook's URL.")
        parts, route = urlsplit(url), describe_proxy(url)
        password = password if parts.password == HIDDEN else parts.password
        now_ms = api.clock.time_ns() // 1_000_000
        media_type, body = compose(
            receiver_of(url), notice, api.node_id, self._cluster, now_ms, self._skews_ms.get(url)
        )
        try:
            reply = await fetch_in_thread(
                self._reactor,
                parts._replace(netloc=parts.netloc.rpartition("@")[2], fragment="").geturl(),
                {"Content-Type": media_type},
                body,
                world=api.world,
                timeout_s=ANSWER_S,
                total_s=ANSWER_S,
                size_octets_max=4 * QUOTED_MAX,
                uses_proxy=True,
                login=None if parts.username is None else f"{parts.username}:{password or ''}",
                fallback=fallback_resolver(self._reactor, api),
            )
        except FetchError as error:
            why = str(error).rstrip(".")
            return Outcome(0, f"{parts.hostname} can't be reached{route}: {why}.")
        said = " ".join(reply.body.decode(errors="replace").split())
        # Servers quote the request, and all of the URL but its host may be secret.
        secrets = f"{parts.username or ''} {password or ''} {parts.path} {parts.query}"
        for word in sorted(re.findall(r"[^\s/&=]{4,}", secrets), key=len, reverse=True):
            said = said.replace(word, HIDDEN)
        quote = f" ({printable(said[:QUOTED_MAX])})" if said else ""
        text = f"{parts.hostname} answers{route} with status {reply.status}{quote}."
        now_s = api.clock.time()
        date_s = parse_retry_after(reply.headers.get("Date", ""), 0.0)
        if 0 < date_s < _DATE_S_MAX:
            self._skews_ms = {url: int((date_s - now_s) * 1000)}
        wait_s = parse_retry_after(reply.headers.get("Retry-After", ""), date_s or now_s)
        if reply.status in (401, 404) and is_discord(url):  # Discord bans clients that go on.
            text += " No more alarms are sent there until a test succeeds."
            return Outcome(reply.status, text, is_gone=True)
        return Outcome(reply.status, text, wait_s)
