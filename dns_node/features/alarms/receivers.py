"""Composes the requests that the receivers of alarms expect. No I/O."""

import json
import re
from datetime import UTC, datetime
from typing import Any, Final, NamedTuple
from urllib.parse import urlsplit

from dns_node.diagnostics.printable import printable
from dns_node.service.alarms import RECHECK_S

_SIGNS: Final = {
    "slack": r"/services/T\w*/B\w*/|/api/(v\d+/)?webhooks/\d+/[\w-]+/slack\b",
    "discord": r"/api/(v\d+/)?webhooks/\d+/[\w-]+/?\?",
    "gotify": r"/message/?\?(.*&)?token=",
    "alertmanager": r"/api/v[12]/alerts/?\?",
    "ntfy": r"\Antfy\.[^/]+/[\w-]+\?(?!(.*&)?(template|tpl)=)",  # A template reads our JSON.
    "json": "",
}
"""For each kind of receiver, a pattern for ``HOST/PATH?QUERY``. The first match decides."""
_DISCORD_NO_PREVIEWS: Final = 4
_DISCORD_MARKUP: Final = re.compile(r"(?P<url>https?://[\w.:/?=&%@+#-]+)|[\\*_~`|<\[]")
"""Discord shows a URL as it is, so a backslash would become part of it."""


class Notice(NamedTuple):
    """The news, at *at_ms*, that an alarm which began at *since_ms* is firing or resolved."""

    subject: str
    state: str
    text: str
    at_ms: int
    since_ms: int


def receiver_of(url: str) -> str:
    """Return the kind of receiver that the fragment of *url* names, or else that the rest shows."""
    parts = urlsplit(url)
    if parts.fragment.lower() in _SIGNS:
        return parts.fragment.lower()
    place = f"{parts.hostname}{parts.path}?{parts.query}"
    return next(kind for kind, sign in _SIGNS.items() if re.search(sign, place))


def is_discord(url: str) -> bool:
    """Return whether *url* is a webhook of Discord, in whichever format."""
    return bool(re.search(r"/api/(v\d+/)?webhooks/\d+/", url)) or receiver_of(url) == "discord"


def compose(
    receiver: str, notice: Notice, node: str, cluster: str, now_ms: int, skew_ms: int | None = None
) -> tuple[str, bytes]:
    """Return the media type and the body that tell *receiver* the *notice* of *node*. The
    receiver's clock is *skew_ms* ahead of the node's, if that is known."""
    subject, state, text, at_ms, since_ms = notice
    is_firing = state == "firing"
    # Texts quote other servers, and many chats take these for mentions and links.
    text = re.sub(
        r"@(?=(all|channel|everyone|here)\b)|\](?=\()", "\\g<0>\N{ZERO WIDTH SPACE}", text
    )
    line = printable(f"{'ALARM' if is_firing else 'RESOLVED'} on node {node}: {text}")
    body: Any = {"node": node, "subject": subject, "state": state, "text": text, "at_ms": at_ms}
    match receiver:
        case "slack":
            line = line.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")
            body |= {"text": _cut(line, 4000), "mrkdwn": False, "unfurl_links": False}
        case "discord":
            line = _DISCORD_MARKUP.sub(lambda found: found["url"] or f"\\{found[0]}", line)
            body = {"content": _cut(line, 2000), "allowed_mentions": {"parse": []}}
            body["flags"] = _DISCORD_NO_PREVIEWS
        case "gotify":
            body = {"message": _cut(line, 4000), "priority": 8 if is_firing else 4}
        case "ntfy":  # A message of 4,096 octets would become an attachment.
            return "text/plain; charset=utf-8", _cut(line, 4000).encode()
        case "alertmanager":
            labels = {"alertname": "DnsNodeAlarm", "cluster_id": cluster, "node": node}
            alert: dict[str, object] = {
                "labels": labels | {"subject": subject},
                "annotations": {"summary": text},
            }
            # By a wrong clock, an alert would arrive expired, or be refused. Times are optional.
            if not is_firing or skew_ms is not None:
                end_ms = now_ms + RECHECK_S * 1000 if is_firing else min(at_ms, now_ms)
                alert["startsAt"] = _time_text(min(since_ms, at_ms, now_ms) + (skew_ms or 0))
                alert["endsAt"] = _time_text(end_ms + (skew_ms or 0))
            body = [alert]
    return "application/json", json.dumps(body).encode()


def _cut(text: str, octets_max: int) -> str:
    octets = text.encode(errors="replace")
    if len(octets) > octets_max:
        return octets[: octets_max - 3].decode(errors="ignore") + "…"
    return octets.decode()


def _time_text(at_ms: float) -> str:
    return datetime.fromtimestamp(at_ms / 1000, UTC).isoformat(timespec="milliseconds")
