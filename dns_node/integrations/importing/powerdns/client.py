"""A client for the HTTP API of PowerDNS, and the types of its replies."""

from dataclasses import dataclass, field
from typing import Final
from urllib.parse import urlsplit

import msgspec
from msgspec import Struct

from dns_node.diagnostics.decoding_errors import describe_decoding_error
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.system.world import World
from dns_node.transports.http.client import FetchError, fetch

ANSWER_S: Final = 60.0
SIZE_OCTETS_MAX: Final = 1 << 30


class Setting(Struct, frozen=True):
    """An entry of ``/config``, which lists defaults too."""

    name: str
    value: str = ""


class ListedZone(Struct, frozen=True):
    """An entry of ``/zones``. *edited_serial* is the serial that clients see, after SOA-EDIT."""

    id: str
    name: str
    kind: str = ""
    dnssec: bool = False
    masters: tuple[str, ...] = ()
    edited_serial: int = 0
    account: str = ""
    catalog: str = ""


class Metadata(Struct, frozen=True):
    """The values of one *kind* of zone metadata."""

    kind: str
    metadata: tuple[str, ...]


class Entry(Struct, frozen=True):
    """A record or a comment."""

    content: str
    disabled: bool = False
    account: str = ""
    modified_at: int = 0


class ListedRRset(Struct, frozen=True):
    """An RRset with its comments and its disabled records."""

    name: str
    type: str
    ttl: int = 0
    records: tuple[Entry, ...] = ()
    comments: tuple[Entry, ...] = ()


class ZoneDetails(Struct, frozen=True):
    """The reply to ``/zones/ID``."""

    rrsets: tuple[ListedRRset, ...] = ()
    edited_serial: int = 0


class ListedKey(Struct, frozen=True):
    """An entry of ``/tsigkeys``."""

    id: str


class Key(Struct, frozen=True):
    """A TSIG key with its secret."""

    name: str
    algorithm: str
    key: str


class Network(Struct, frozen=True):
    """A *network* whose clients belong to *view*."""

    network: str
    view: str


class Networks(Struct, frozen=True):
    """The reply to ``/networks``."""

    networks: tuple[Network, ...]


class Views(Struct, frozen=True):
    """The reply to ``/views``."""

    views: tuple[str, ...]


class View(Struct, frozen=True):
    """The zone variants of a view."""

    zones: tuple[str, ...]


class StatusError(InputError):
    """PowerDNS has answered with the HTTP error *status*."""

    def __init__(self, status: int, problem: Problem):
        super().__init__([problem])
        self.status = status


@dataclass(frozen=True, slots=True)
class PowerDns:
    """The API at *url*, for example http://127.0.0.1:8081, with its *key*."""

    url: str
    key: str = field(repr=False)
    world: World

    def get(self, path: str, accepts: str = "application/json") -> bytes:
        """Return the response body for *path*, relative to the API's server URL. Raises InputError
        if the request fails."""
        place = urlsplit(self.url)
        scheme = "https" if place.scheme == "https" else "http"
        url = f"{scheme}://{place.netloc.rpartition('@')[2]}/api/v1/servers/localhost{path}"
        headers = {"X-API-Key": self.key, "Accept": accepts}
        try:
            reply = fetch(
                url, headers, timeout_s=ANSWER_S, size_octets_max=SIZE_OCTETS_MAX, world=self.world
            )
        except FetchError as error:
            raise InputError([Problem(self.url, f"PowerDNS does not answer: {error}.")]) from None
        if reply.status == 401:
            hint = "Give the value of api-key; on the command line, in a file with --key."
            raise InputError([Problem(self.url, "PowerDNS refuses the key.", hint)])
        if reply.status != 200:
            what = f"PowerDNS answers {path} with {reply.status} {reply.reason}."
            raise StatusError(reply.status, Problem(self.url, what))
        return reply.body

    def read[Reply](self, path: str, shape: type[Reply], missing: Reply | None = None) -> Reply:
        """Return the JSON at *path* as a value of type *shape*. If *missing* is given, it is the
        result for the status 404. Raises InputError for other failures and unexpected JSON."""
        try:
            # The database may hold text in another encoding, which PowerDNS passes on.
            return msgspec.json.decode(self.get(path).decode(errors="replace"), type=shape)
        except StatusError as error:
            if error.status != 404 or missing is None:
                raise
            return missing
        except (msgspec.DecodeError, RecursionError) as error:
            why = describe_decoding_error(error, "the reply")
            what = f"this is not the API of PowerDNS: unexpected reply to {path}: {why}."
            hint = "Check webserver-address and webserver-port in pdns.conf."
            raise InputError([Problem(self.url, what, hint)]) from None
