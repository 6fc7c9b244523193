"""Checks the Host header to prevent DNS rebinding.

A malicious web page can make its own name resolve to a loopback address. A browser on this machine
would then let the page read whatever the node serves without a token.
"""

import ipaddress
import socket
from urllib.parse import urlsplit

from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.actions.errors import ActionError


def check_host(header: str) -> None:
    """Raise ActionError unless the Host *header* is empty, an IP address, localhost or the name of
    this machine."""
    try:
        name = (urlsplit(f"//{header}").hostname or "").removesuffix(".")
    except ValueError:
        raise ActionError.of(Code.MALFORMED, "The Host header is malformed.") from None
    own = socket.gethostname().lower()
    if name in ("", "localhost", own, own.partition(".")[0]):
        return
    try:
        ipaddress.ip_address(name)
    except ValueError:
        what = f'Requests to a loopback address can\'t use the host name "{name[:255]}".'
        hint = "Use the address or localhost. If a proxy sent this, list it in http.proxies."
        raise ActionError.of(Code.MISDIRECTED, what, hint) from None
