"""Asks a DirectAdmin server for its domains."""

import base64
import ssl
from typing import Any, Final
from urllib.parse import urlencode

from dns_node.config.directadmin_section import DirectAdminServer
from dns_node.integrations.directadmin.domain_list import ListError, read_page, take_page
from dns_node.system.threads import run_in_pool
from dns_node.system.world import World
from dns_node.transports.http.client import FetchError, Response, fetch_in_thread
from dns_node.wire.rrset import WireName

ANSWER_S: Final = 60.0
PAGE_ROWS: Final = 1000
PAGE_OCTETS_MAX: Final = 4 << 20
_REDIRECTS: Final = (301, 302, 303, 307, 308)
_LIST: Final = "CMD_DNS_ADMIN"


class PanelClient:
    """HTTP client that logs in to the DirectAdmin *server* with *password*."""

    def __init__(self, reactor: Any, server: DirectAdminServer, password: str, *, world: World):
        self._world = world
        self._reactor, self._server, self._password = reactor, server, password
        credentials = f"{server.username}:{password}".encode()
        self._access = ("Authorization", f"Basic {base64.b64encode(credentials).decode()}")

    async def list_domains(self) -> frozenset[WireName]:
        """Return all domains of the server. Raises ListError if the complete list can't be
        retrieved."""
        found: set[WireName] = set()
        number, pages = 1, 1
        while number <= pages:
            target = f"{_LIST}?{urlencode({'json': 'yes', 'page': number, 'ipp': PAGE_ROWS})}"
            response = await self._ask(target)
            if response.status in _REDIRECTS and self._access[0] != "Cookie":
                await self._log_in(target)
                continue
            # Parse in a thread: a large page must not block the leader's reactor.
            page = await run_in_pool(self._reactor, read_page, response.status, response.body)
            take_page(found, page)
            number, pages = number + 1, page.pages
        return frozenset(found)

    async def _log_in(self, target: str) -> None:
        """Start a cookie session, for servers that don't accept basic authentication."""
        form = {
            "username": self._server.username, "password": self._password, "referer": f"/{target}",
        }  # fmt: skip
        response = await self._ask("CMD_LOGIN", urlencode(form).encode())
        cookies = response.headers.get_all("Set-Cookie")
        if not cookies:
            raise ListError("it does not accept the user name and the password")
        self._access = ("Cookie", "; ".join(cookie.partition(";")[0] for cookie in cookies))

    async def _ask(self, target: str, form: bytes | None = None) -> Response:
        headers = dict([self._access])
        if form:
            headers["Content-Type"] = "application/x-www-form-urlencoded"
        try:
            response = await fetch_in_thread(
                self._reactor, f"{self._server.url.rstrip('/')}/{target}", headers, form,
                timeout_s=ANSWER_S, total_s=2 * ANSWER_S, size_octets_max=PAGE_OCTETS_MAX,
                verifies_certificate=self._server.verify_certificate, world=self._world,
            )  # fmt: skip
        except FetchError as error:
            if isinstance(error.cause, ssl.SSLCertVerificationError):
                why = "its certificate is not valid; to accept it, set verify_certificate to false"
                raise ListError(why) from error
            raise ListError(f"it can't be reached: {error}") from error
        if response.is_cut:
            raise ListError("the connection ended before the list was complete")
        if len(response.body) > PAGE_OCTETS_MAX:
            raise ListError("its list is too large")
        return response
