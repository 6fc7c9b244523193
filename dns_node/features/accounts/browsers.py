"""Describes the browser that logs in, so that its user can recognize the login later."""

from typing import Final, NamedTuple

from dns_node.service.actions.endpoint import Call

# Browsers also name those that they descend from, so the first match counts.
_PROGRAMS: Final = {
    "Edg": "Edge", "OPR/": "Opera", "SamsungBrowser": "Samsung Internet", "Firefox": "Firefox",
    "FxiOS": "Firefox", "Chrom": "Chrome", "CriOS": "Chrome", "AppleWebKit": "Safari",
}  # fmt: skip
_SYSTEMS: Final = {
    "iPhone": "iPhone", "iPad": "iPad", "Android": "Android", "Windows": "Windows",
    "Macintosh": "Mac", "CrOS": "ChromeOS", "Linux": "Linux",
}  # fmt: skip


class Browser(NamedTuple):
    """A browser at *address*. *name* is like "Safari on iPhone", or '' if it is unknown. With
    *stays*, its user wants to stay logged in."""

    address: str
    name: str = ""
    stays: bool = False


def browser_of(call: Call, *, stays: bool = False) -> Browser:
    """Return the browser that has sent *call*. Its name contains no text from the request."""
    agent = call.headers.get("user-agent", "")
    parts = (
        next((name for mark, name in table.items() if mark in agent), "")
        for table in (_PROGRAMS, _SYSTEMS)
    )
    return Browser(call.actor.address, " on ".join(filter(None, parts)), stays)
