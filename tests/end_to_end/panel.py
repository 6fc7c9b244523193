"""A DirectAdmin server as the nodes see it: what it sends, and how it answers."""

import base64
import http.client
import itertools
import threading
from contextlib import suppress
from urllib.parse import urlencode

from tests.end_to_end.http_client import fetch

ADMIN = "/CMD_API_DNS_ADMIN"


def zone_text(domain: str, serial: int = 2026122101, address: str = "192.0.2.1") -> str:
    """Return the zone of *domain* as DirectAdmin writes it."""
    return f"""$TTL 14400
@       IN      SOA     ns1.hoster.test.      hostmaster.{domain}. (
                                                {serial}
                                                14400
                                                3600
                                                1209600
                                                86400 )

{domain}.\t14400\tIN\tNS\tns1.hoster.test.
{domain}.\t14400\tIN\tNS\tns2.hoster.test.

{domain}.\t14400\tIN\tA\t{address}
ftp\t14400\tIN\tA\t{address}
mail\t14400\tIN\tA\t{address}
www\t14400\tIN\tA\t{address}

{domain}.\t14400\tIN\tMX\t10 mail.{domain}.

{domain}.\t14400\tIN\tTXT\t"v=spf1 a mx ip4:{address} ~all"
x._domainkey\t14400\tIN\tTXT\t( "v=DKIM1; k=rsa; p=MIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8AMIIBCgKC"
\t\t\t\t\t"AQEAu1SU1LfVLPHCozMxH2Mo4lgOEePzNm0tRgeLezV6ffAt0gunVTLw7onLRnrq" )
"""


class Panel:
    """Sends what the server *hostname* sends, with the account *name* and its *token*."""

    def __init__(self, name: str, token: str, hostname: str = "da1.hoster.test"):
        self.hostname = hostname
        credentials = base64.b64encode(f"{name}:{token}".encode()).decode()
        self._headers = {
            "Authorization": f"Basic {credentials}",
            "User-Agent": "DirectAdmin/1.695",
        }

    def send(
        self, port: int, method: str, target: str, body: bytes | str = b"", **more: str
    ) -> tuple[int, str]:
        """Return status and body of the reply to any request; *more* are further headers."""
        status, reply = fetch(port, target, method, body, self._headers | more)
        return status, reply.decode()

    def ask(self, port: int, method: str = "POST", **fields: str) -> str:
        """Return the reply to CMD_API_DNS_ADMIN with *fields* in the address."""
        return self.send(port, method, f"{ADMIN}?{urlencode(fields)}")[1]

    def push(self, port: int, domain: str, text: str | None = None, user: str = "alice") -> str:
        """Return the reply to a changed zone."""
        fields = {
            "action": "rawsave", "domain": domain, "hostname": self.hostname, "username": user,
        }  # fmt: skip
        body = zone_text(domain) if text is None else text
        return self.send(port, "POST", f"{ADMIN}?{urlencode(fields)}", body)[1]

    def delete(self, port: int, *domains: str) -> str:
        """Return the reply to a request that deletes *domains*."""
        selected = {f"select{n}": domain for n, domain in enumerate(domains)}
        return self.ask(port, action="delete", hostname=self.hostname, **selected)


def send_zones(
    panel: Panel, ports: list[int], above: str, first: int, done: dict[str, str],
    stop: threading.Event,
) -> None:  # fmt: skip
    """Send one zone below *above* after the other, each twice, until a node has acknowledged it;
    *done* gets its address."""
    for number in itertools.count(first, 4):
        domain = f"d{number}.{above}"
        for serial, address in ((2026122101, "192.0.2.1"), (2026122102, "192.0.2.2")):
            for port in itertools.islice(itertools.cycle(ports), number % 3, None):
                if stop.is_set():
                    return
                with suppress(OSError, http.client.HTTPException):
                    if panel.push(port, domain, zone_text(domain, serial, address)) == "error=0":
                        break
        done[domain] = address
