"""The values of the settings that name lists, services, and blocked or allowed names."""

import re
from collections.abc import Iterable
from contextlib import suppress
from datetime import UTC, datetime
from typing import Any, Final

from dns_node.config.list_passwords import (
    has_password,
    hide_keys,
    hide_password,
    hide_secrets,
)
from dns_node.config.spellings import name_hint, with_dot
from dns_node.config.typed_values import (
    UNREADABLE,
    ParseContext,
    Shape,
    plain_name,
    shown_json,
    web_address,
)
from dns_node.config.upstream import domain_name
from dns_node.diagnostics.messages import Hint
from dns_node.wire.names import NAME_OCTETS_MAX, ParseError, name_text, parse_name, reverse_name
from dns_node.wire.rrset import WireName

NARROW_SINCE: Final = 20
"""The first store schema whose releases all keep the rules of higher layers by default."""
LIFT_OWN_RULES: Final = "lift-own-rules"
"""The last word of an exception that also lifts the rules of higher layers."""
KEEP_OWN_RULES: Final = "keep-own-rules"
"""A last word that states the default. Stored exceptions may end with it."""

_ZONE: Final = re.compile(r"(?:[a-z0-9_-]{1,63}\.)+[a-z0-9_-]{1,63}\.?", re.IGNORECASE)
_NAME_IN_LINE: Final = re.compile(
    r"""(?:(?:address|server|local)=/    # dnsmasq
        | local-zone:\s*"                # Unbound
        | (?:[0-9.]{7,15}|::1?)\s+       # a hosts file
        | \(\\\.\|\^\) | \(\^\|\\\.\)    # Pi-hole's expression for a name and all below it
        )(?P<name>(?:[\w-]|\\?\.)+)(?:[/"$\s].*)?""",
    re.VERBOSE,
)
_EXPRESSION: Final = re.compile(r"\A(?:@@)?/.*/\Z|\A\^|\$\Z|\\\.|\.[*+]|[(\[]")
_FILE_URL: Final = re.compile(r"file://(?:localhost)?/(?!.*(?:[?#]|%00))[!-~]{1,2000}")
_LOGIN: Final = re.compile(r"(?<=://)[!-~]*@")
_TO_UPLOAD: Final = Hint(
    "Write file:///PATH for a file on every node, or upload the file on the web page or with "
    "PUT /v1/block-lists/NAME.",
    page="Write file:///PATH for a file on every node, or upload the file.",
)


def block_list() -> Shape:
    """Return the parser for the URL of a block list, or the name of one of the cluster's policy
    zones."""
    expected = 'a web address like "https://lists.example/hosts.txt", or a zone like "blocked.rpz"'

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if isinstance(value, str) and len(value) < NAME_OCTETS_MAX and _ZONE.fullmatch(value):
            if reverse_name(value):
                hint = _to_block(".".join(["32", *reversed(value.split(".")), "rpz-ip"]))
                reading.warn(path, f"{shown_json(value)} is an address, not a list.", hint)
            return value.lower()
        return _read_url(value, path, reading, expected, _block_list_hint(str(value)))

    return Shape(expected, read)


def allow_list() -> Shape:
    """Return the parser for the URL of a list of names that are never blocked."""
    expected = 'a web address like "https://lists.example/allowed.txt"'

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        hint = Hint(
            "Write an http, https or file URL. Single names go into allowed_names.",
            page="Write an http, https or file URL. Add single domains to the allowed names.",
        )
        return _read_url(value, path, reading, expected, hint)

    return Shape(expected, read)


def services_source() -> Shape:
    """Return the parser for the URL of the definitions of services."""
    expected = 'a web address like "https://lists.example/services.json"'

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if isinstance(value, str) and has_password(value):
            return reading.refuse(path, "this address can't have a password.")
        return _read_url(value, path, reading, expected, "Write an http, https or file URL.")

    return Shape(expected, read)


def service_id() -> Shape:
    """Return the parser for the id of a service, which is converted to lower case."""
    expected = 'the id of a service like "youtube"'

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if isinstance(value, str) and re.fullmatch(r"[A-Za-z0-9_-]{1,63}", value):
            return value.lower()
        hint = Hint("SERVICE catalog lists the ids.")
        return reading.refuse(path, f"expected {expected}, found {shown_json(value)}.", hint)

    return Shape(expected, read)


def whole_domain() -> Shape:
    """Return the parser for a name that includes all names below it."""
    return plain_name(domain_name(), "It includes all names below it.")


def _read_url(value: Any, path: str, reading: ParseContext, expected: str, hint: str | Hint) -> Any:
    """Return the URL *value* of a list with its password and keys hidden, or refuse it."""
    if isinstance(value, str):
        if _FILE_URL.fullmatch(value):
            return value
        hidden = hide_password(value)
        bare = re.sub(r"//[^/]*@", "//", hidden, count=1) if has_password(value) else value
        if web_address().read(bare, path, ParseContext("/")) is not UNREADABLE:
            return hide_keys(hidden)
        if _LOGIN.search(value):
            value = _LOGIN.sub("***@", hidden)
            hint = "Write a login as USER:PASSWORD@, with special characters percent-encoded."
        value = hide_keys(value)
    return reading.refuse(path, f"expected {expected}, found {shown_json(value)}.", hint)


def _to_block(owner: str) -> Hint:
    return Hint(
        "This setting names lists, not what they block. Add a rule to a zone with "
        f'"ADD: {owner}.blocked.rpz CNAME .", and write "blocked.rpz" here.',
        page="To block a single domain, add it to the blocked names.",
    )


def _block_list_hint(text: str) -> str | Hint:
    """Return a hint for correcting *text*, which is neither a URL nor a zone name."""
    if re.match(r"file:|[~.]{0,2}/.*[^/]\Z", text):
        return _TO_UPLOAD
    if "://" in text:
        return "Write an http or https address in ASCII, without spaces."
    if re.fullmatch(r"[\w.:-]+/\S*", text) and not text.startswith("."):
        return "Begin a web address with https://."
    if not text.isascii() and not name_hint(text):
        with suppress(ParseError):
            return f'Write the zone as "{name_text(parse_name(text))}".'
    return _to_block("NAME")


def is_zone(entry: str) -> bool:
    """Return whether an entry of `block_lists` is a zone of the cluster, not a web address."""
    return "://" not in entry


def is_same_list(one: str, other: str) -> bool:
    """Return whether two entries name the same zone, or the same URL with any password."""
    if is_zone(one):
        return one.lower().rstrip(".") == other.lower().rstrip(".")
    return hide_secrets(one) == hide_secrets(other)


def has_list(entries: Iterable[str], entry: str) -> bool:
    """Return whether one of *entries* names the same list as *entry*."""
    return any(is_same_list(entry, each) for each in entries)


def allowed_name() -> Shape:
    """Return the parser for a name that is exempt from blocking, optionally with an expiry time."""
    expected = 'a name like "ads.example" or "ads.example until 2027-01-31T18:00Z"'

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        text = value if isinstance(value, str) else ""
        hint = _allowed_name_hint(without_reach(text))
        try:
            parse_allowed_name(text)
        except ValueError as error:
            # The parser would advise escapes, which turn a pattern into a useless name.
            reason = "" if hint and "(" in text else f": {error}"
            why = f"expected {expected}, found {shown_json(value)}{reason}."
            return reading.refuse(path, why, hint)
        if hint:
            reading.warn(path, f"{shown_json(value)} is not a name, so it allows nothing.", hint)
        return value

    return Shape(expected, read)


def blocked_name() -> Shape:
    """Return the parser for a name that is blocked by hand, in the form of an allowed name."""
    inner = allowed_name()

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if isinstance(value, str) and without_reach(value) != value:
            return reading.refuse(path, f"only an allowed name can have {value.split()[-1]}.")
        trial = ParseContext(reading.base_dir, reading.problems)
        found = inner.read(value, path, trial)
        for warning in trial.warnings:
            found = reading.refuse(path, f"{shown_json(value)} is not a name.", str(warning.hint))
        return found

    return Shape(inner.expected, read)


def _allowed_name_hint(text: str) -> str:
    """Return a hint if *text* uses the rule syntax of another DNS filter; '' if it looks like a
    domain name."""
    text = re.split(r"\suntil\s", text.strip(), maxsplit=1, flags=re.IGNORECASE)[0].strip()
    if line := _NAME_IN_LINE.fullmatch(text):
        return 'Write "{}".'.format(with_dot(line["name"].replace("\\", "")))
    if reverse_name(text):
        return "Write the name that has this address."
    if _EXPRESSION.search(text):
        return "Write a plain name instead of a pattern; it includes all names below it."
    # "*" and "*.ads.example" work as in a policy zone.
    return "" if text == "*" else name_hint(text.removeprefix("*."), needs_dot=True)


def keeps_own_rules(entry: str) -> bool:
    """Return whether the *entry* of `allowed_names` leaves the rules of higher layers in force."""
    return not entry.endswith(f" {LIFT_OWN_RULES}")


def without_reach(entry: str) -> str:
    """Return the *entry* of `allowed_names` without its word about the rules of higher layers."""
    rest, _, last = entry.rpartition(" ")
    return rest if rest and last in (KEEP_OWN_RULES, LIFT_OWN_RULES) else entry


def parse_allowed_name(text: str) -> tuple[WireName, float]:
    """Parse ``NAME [until TIME] [lift-own-rules]`` into the name and its expiry (Unix time;
    infinity if there is none). Raises ValueError."""
    words = without_reach(text).split()
    if not words or len(words) not in (1, 3) or (len(words) == 3 and words[1].lower() != "until"):
        raise ValueError("the format is NAME, or NAME until TIME")
    try:
        name = parse_name(words[0])
    except ParseError as error:
        raise ValueError(str(error)) from None
    if len(words) == 1:
        return name, float("inf")
    at = datetime.fromisoformat(words[2])
    return name, (at if at.tzinfo else at.replace(tzinfo=UTC)).timestamp()
