"""Builds the form-encoded replies that DirectAdmin servers expect."""

from typing import Final
from urllib.parse import urlencode

from dns_node.dns.zone.owner import Owner, Panel, owner_of
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.wire.names import parent
from dns_node.wire.rrset import WireName

TEXT_CHARACTERS_MAX: Final = 500
_ELSEWHERE: Final = "dns-node"
"""The host name reported for zones that did not come from a DirectAdmin server."""


def compose(**fields: object) -> bytes:
    """Return *fields* as a form-encoded reply body."""
    return urlencode(fields).encode()


LOGIN_OK: Final = compose(error=0, text="Login OK")
PROBE_OK: Final = compose(error=0, text="OK")
DONE: Final = compose(error=0)


def refusal(why: str) -> bytes:
    """Return the reply to a request that was not carried out."""
    text = " ".join(why.split())[:TEXT_CHARACTERS_MAX]
    return compose(error=1, text=text, details=text)


def existence(
    snapshot: ZoneSnapshot, apex: WireName, *, has_parent: bool, has_owner: bool
) -> bytes:
    """Return the reply that reports whether a zone exists at *apex*. With *has_parent*, also check
    the parent name; with *has_owner*, report the host and the user that own the parent zone."""
    zone = snapshot.zone(apex)
    if zone is not None:
        where, _ = _host_and_user(owner_of(zone))
        return compose(error=0, exists=1, details=f"Domain exists on {where}")
    above = snapshot.zone(parent(apex)) if has_parent else None
    if above is None:
        return compose(error=0, exists=0)
    where, username = _host_and_user(owner_of(above))
    if has_owner:
        return compose(error=0, exists=3, hostname=where, username=username)
    return compose(error=0, exists=2, details=f"Parent Domain exists on {where}")


def _host_and_user(owner: Owner) -> tuple[str, str]:
    match owner:
        case Panel(_, hostname, username):
            return hostname or _ELSEWHERE, username
    return _ELSEWHERE, ""
