"""Parses the HTTP requests of DirectAdmin servers.

Parameters may be in the query string, in a form body, or in both; the body takes precedence. The
zone file is either the whole body or the parameter ``zone_file``.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final
from urllib.parse import parse_qsl, unquote

from dns_node.wire.names import ROOT, ParseError, name_text, parse_name
from dns_node.wire.rrset import WireName

LOGIN_TEST: Final = "CMD_API_LOGIN_TEST"
DNS_ADMIN: Final = "CMD_API_DNS_ADMIN"
FIELDS_MAX: Final = 20_000
FORM_OCTETS_MAX: Final = 4 << 20
"""Maximum size of a form body, because forms are slow to parse. Larger zones must be sent as the
raw body."""
_FORM = re.compile(rb"[A-Za-z]\w*=")
"""Matches the start of a form body. A zone file never matches: it begins with a directive, a
comment, or a name followed by white space."""
_SELECTED = re.compile(r"select\d+", re.ASCII)
_DOMAIN = re.compile(r"[a-z0-9._-]+")
_HOSTNAME = re.compile(r"[a-z0-9](?:[a-z0-9._-]{0,251}[a-z0-9])?", re.ASCII)
_USERNAME = re.compile(r"[A-Za-z0-9_][A-Za-z0-9._@-]{0,63}", re.ASCII)
_NO: Final = ("", "0", "no", "false", "off")


class PanelError(Exception):
    """A request that can't be carried out: the *status* of the reply, and *why*."""

    def __init__(self, status: int, why: str):
        super().__init__(why)
        self.status, self.why = status, why


@dataclass(frozen=True, slots=True)
class CheckLogin:
    """A request to verify the user name and password."""


@dataclass(frozen=True, slots=True)
class Probe:
    """A request without an action, which tests connectivity."""


@dataclass(frozen=True, slots=True)
class SaveZone:
    """A request to create or replace the zone at *apex* with the zone file *text*. The zone belongs
    to *username* on the server *hostname*."""

    apex: WireName
    hostname: str
    username: str
    text: bytes


@dataclass(frozen=True, slots=True)
class DeleteZones:
    """A request from the DirectAdmin server *hostname* to delete its zones at *apexes*."""

    apexes: tuple[WireName, ...]
    hostname: str


@dataclass(frozen=True, slots=True)
class Exists:
    """A request that asks whether a zone exists at *apex* or, with *has_parent*, at its parent
    name."""

    apex: WireName
    has_parent: bool


PanelRequest = CheckLogin | Probe | SaveZone | DeleteZones | Exists


def parse_request(method: str, target: str, body: bytes) -> PanelRequest:
    """Parse an HTTP request from a DirectAdmin server. Raises PanelError if it is malformed or
    unsupported."""
    path, _, query = target.partition("?")
    command = unquote(path).strip("/")
    if command not in (LOGIN_TEST, DNS_ADMIN):
        raise PanelError(404, f"there is no command {command[:80]}")
    if method not in ("GET", "POST"):
        raise PanelError(405, "Method not allowed")
    if command == LOGIN_TEST:
        return CheckLogin()
    form = body if _FORM.match(body) else b""
    if len(form) > FORM_OCTETS_MAX:
        raise PanelError(413, "the form is too large; send the zone as the body")
    found = {**_fields(query), **_fields(form.decode("latin-1").strip())}
    if not found.get("zone_file") and not form:
        found["zone_file"] = body.decode("latin-1")
    match found.get("action", ""):
        case "":
            return Probe()
        case "exists":
            is_wanted = found.get("check_for_parent_domain", "").lower() not in _NO
            return Exists(_domain(found.get("domain", "")), is_wanted)
        case "rawsave" | "delete" if method == "GET":
            raise PanelError(400, "changes have to be sent with POST")
        case "rawsave":
            return _save(found)
        case "delete":
            names = [found["domain"]] if found.get("domain") else []
            names += [value for key, value in found.items() if _SELECTED.fullmatch(key)]
            apexes = dict.fromkeys(map(_domain, names or [""]))
            return DeleteZones(tuple(apexes), _hostname(found))
        case action:
            raise PanelError(400, f"Unsupported action: {action[:80]}")


def _fields(text: str) -> dict[str, str]:
    """Parse the form parameters in *text*. They are decoded as latin-1, which preserves every
    octet."""
    try:
        pairs = parse_qsl(
            text, keep_blank_values=True, encoding="latin-1", max_num_fields=FIELDS_MAX
        )
    except ValueError:
        raise PanelError(400, "there are too many parameters") from None
    return dict(pairs)


def _save(found: Mapping[str, str]) -> SaveZone:
    apex, text = _domain(found.get("domain", "")), found.get("zone_file", "").encode("latin-1")
    if not text.strip():
        raise PanelError(400, "Missing zone file content")
    try:
        username = parse_username(found.get("username", ""))
    except ValueError as error:
        raise PanelError(400, str(error)) from None
    return SaveZone(apex, _hostname(found), username, text)


def _hostname(found: Mapping[str, str]) -> str:
    try:
        return parse_hostname(found.get("hostname", ""))
    except ValueError as error:
        raise PanelError(400, str(error)) from None


def _domain(text: str) -> WireName:
    """Parse the zone name *text*. Raises PanelError if it is not a domain name, for example if it
    is a path."""
    if not text.strip():
        raise PanelError(400, "Missing 'domain' parameter")
    try:
        name = parse_name(text.strip().encode("latin-1").decode())
    except (ParseError, UnicodeError) as error:
        raise PanelError(400, f"{error}") from None
    if name == ROOT or _DOMAIN.fullmatch(name_text(name)) is None:
        raise PanelError(400, f"{text[:80]!r} is not a domain")
    return name


def parse_hostname(text: str) -> str:
    """Return the host name in *text* in lower case ('' if it is empty). Raises ValueError if it is
    invalid."""
    name = text.strip().rstrip(".").lower()
    if name and _HOSTNAME.fullmatch(name) is None:
        raise ValueError(f"{text[:80]!r} is not a host name")
    return name


def parse_username(text: str) -> str:
    """Return the user name in *text*, which may be empty. Raises ValueError if it is invalid."""
    if text and _USERNAME.fullmatch(text) is None:
        raise ValueError(f"{text[:80]!r} is not a user name")
    return text
