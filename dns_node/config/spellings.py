"""Recognizes values in the syntax of other DNS servers, and builds hints with the equivalent in our
syntax."""

import ipaddress
import re
from collections.abc import Sequence
from contextlib import suppress
from typing import Final

from dns_node.config.durations import UNITS_MS, parse_duration
from dns_node.diagnostics.utf8 import escape_non_ascii
from dns_node.wire.names import name_text, parse_name, reverse_name, split_instance

_Network = ipaddress.IPv4Network | ipaddress.IPv6Network

_NETWORKS_SHOWN_MAX: Final = 8
_TEXT_MAX: Final = 1024
_PRIVATE: Final = '"10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7"'
_LOOPBACK: Final = 'Write "127.0.0.0/8" and "::1".'
_NETWORK_WORDS: Final = {
    "none": "For nobody, write an empty list: [].",
    "localhost": _LOOPBACK,
    "loopback": _LOOPBACK,
    "localnets": 'List the networks of this machine, such as "192.168.1.0/24".',
    **dict.fromkeys(("local", "lan", "private"), f"The private networks are {_PRIVATE}."),
    **dict.fromkeys(("any", "all", "*", "0/0", "everybody"), 'Write "any".'),
}
_HOST_WORDS: Final = {"": "0.0.0.0", "*": "0.0.0.0", "any": "0.0.0.0", "localhost": "127.0.0.1"}
_YES: Final = ("true", "yes", "on", "1", "enable", "enabled")
_NO: Final = ("false", "no", "off", "0", "disable", "disabled", "none", "never")
_TIME_WORDS: Final = {"hourly": "1h", "daily": "1d", "weekly": "1w"}
_SIZE_UNITS: Final = {"octets": 1, "KiB": 1 << 10, "MiB": 1 << 20}
_DECORATED_NAME: Final = re.compile(
    r"(?:@@)?\|{0,2}(?:[a-z]+://|\[?/)?(?:\*?\.|~)?(?P<name>[^\s|^$*/\[\]:,!@~]+)"
    r"(?:\^\|?|\|)?(?:\$.*|[:/].*)?"
)
_UNUSUAL_IN_NAME: Final = re.compile(
    r"[|^$*\[\]:,!@~?#=+{}<>'`]|\A[./]|/\Z|\.[a-z]+/", re.IGNORECASE
)


def network_hint(text: str) -> str:
    """Return a hint for correcting the invalid network *text*; '' if the intent is not
    recognized."""
    text = text[:_TEXT_MAX].strip().strip("{};").strip().lower()
    if text in _NETWORK_WORDS:
        return _NETWORK_WORDS[text]
    if text.startswith("!"):
        return "A list can't exclude addresses: list only the networks that belong to it."
    if networks := _intended_networks(text):
        if len(networks) > _NETWORKS_SHOWN_MAX:
            return "Write the range as networks."
        return f"Write {_quoted(networks)}."
    if re.search(r"[\s,;]", text):
        return "Write one network per item, with commas between the items."
    return ""


def _intended_networks(text: str) -> list[_Network]:
    """Return the networks for a range, ``10/8``, ``10.1.*``, or a network with host bits."""
    with suppress(ValueError, TypeError):
        if "-" in text:
            first, last = (part.strip() for part in text.split("-"))
            if last.isdigit():
                last = f"{first.rpartition('.')[0]}.{last}"
            ends = ipaddress.ip_address(first), ipaddress.ip_address(last)
            return list(ipaddress.summarize_address_range(*ends))
        address, _, prefix = re.sub(r"\s+(?:(?:net)?mask\s+)?(?=255\.)", "/", text).partition("/")
        address = address.strip("[]")
        if ":" not in address:
            octets = re.sub(r"(?:\.\*)+$|\.$", "", address).split(".")
            if len(octets) == 1 and address.isdigit() and not prefix:
                return []
            address = ".".join([*octets, *["0"] * (4 - len(octets))])
            prefix = prefix or str(8 * len(octets))
        return [ipaddress.ip_network(f"{address}/{prefix or 128}", strict=False)]
    return []


def unmatched_network_hint(text: str) -> str:
    """Return a hint if the network *text* is valid but can never match a client; otherwise ''."""
    if not text.startswith(("0", ":")):
        return ""  # Parsing is slow, and a view may have thousands of networks.
    network = ipaddress.ip_network(text, strict=False)
    first = network.network_address
    if first.is_unspecified and network.num_addresses == 1:
        return f'For all clients, write "any" or "{first}/0".'
    if isinstance(first, ipaddress.IPv6Address) and first.ipv4_mapped and network.prefixlen >= 96:
        return f'Write "{first.ipv4_mapped}/{network.prefixlen - 96}".'
    return ""


def name_hint(text: str, *, needs_dot: bool = False) -> str:
    """Return a hint if *text*, which should be a domain name, is a pattern, a filter rule, a URL,
    an address or a network; otherwise ''. With *needs_dot*, the hint never has a bare word."""
    if len(text) > _TEXT_MAX:
        return ""
    if reverse := reverse_name(text):
        return f'For the reverse name of this address, write "{reverse}".'
    if "/" in text and (networks := _intended_networks(text)):
        zones = reverse_zones(networks[0])
        more = " and so on" if len(zones) > _NETWORKS_SHOWN_MAX else ""
        shown = _quoted(zones[:_NETWORKS_SHOWN_MAX])
        return f"For the reverse names of this network, write {shown}{more}."
    # An escaped character is meant literally.
    if text == "." or not _UNUSUAL_IN_NAME.search(re.sub(r"\\.", "x", text)):
        return ""
    if match := _DECORATED_NAME.fullmatch(text):
        name = with_dot(match["name"]) if needs_dot else match["name"]
        return f'Write "{name}".'
    return 'Write one plain name, such as "corp.example".'


def with_dot(name: str) -> str:
    """Return *name*, with a final dot if it is a top-level domain."""
    return name if "." in name else f"{name}."


def reverse_zones(network: _Network) -> list[str]:
    """Return the names of the reverse zones that together cover *network*."""
    step = 8 if network.version == 4 else 4
    prefix = -(-network.prefixlen // step) * step
    host_labels = (network.max_prefixlen - prefix) // step
    return [
        part.network_address.reverse_pointer.split(".", host_labels)[-1]
        for part in network.subnets(new_prefix=prefix)
    ]


def pattern_hint(text: str) -> str:
    """Return a hint if the name pattern *text* can't match any name; otherwise ''. Only ``*`` is
    special in patterns."""
    if text.lower() in ("any", "all"):
        return 'For all names, write "*".'
    if text.startswith("!"):
        return "A pattern can't exclude names: list only the names to include."
    if re.fullmatch(r"\.[\w.-]+", text):
        return f'For the names below {text[1:]}, write "*{text}".'
    try:
        parse_name(ascii_pattern(text).replace("*", "x"))
    except ValueError as error:
        return name_hint(text.replace("*", "x")) or f"Correct it: {error}."
    return name_hint(text) if name_hint(text.replace("*", "x")) else ""


def ascii_pattern(pattern: str) -> str:
    """Return *pattern* in lower case, with its Unicode labels as A-labels (RFC 5890), which is how
    names are compared.  Raises ValueError if a label can't be converted."""
    if pattern.isascii():
        return pattern.lower()
    instance, rest = split_instance(pattern)
    if instance:
        return f"{name_text(parse_name(escape_non_ascii(instance)))}{ascii_pattern(rest)}"
    return ".".join(map(_ascii_label, re.split("[.\u3002\uff0e\uff61]", pattern)))


def _ascii_label(label: str) -> str:
    if label.isascii():
        return label.lower()
    if "*" in label:
        raise ValueError(f'* can\'t stand for a part of the Unicode label "{label}"')
    return name_text(parse_name(label)).removesuffix(".")


def number_hint(text: str, unit: str) -> str:
    """Return a hint that converts *text*, such as ``daily`` or ``512M``, to a whole number of
    *unit*; '' if that is not possible."""
    text = text.strip().lower()
    if re.fullmatch("[0-9]{1,18}", text):
        return f"Write {int(text)}, without quotes."
    if unit in UNITS_MS:
        count = parse_duration(guess_duration(text), unit)
        return f"Write {count}." if count else ""
    amount, size = _octets_in(text), _SIZE_UNITS.get(unit)
    return f"Write {amount // size}." if amount and size and amount % size == 0 else ""


def guess_duration(text: str) -> str:
    """Return the duration that other servers mean by ``daily`` or by a number, or ''."""
    return f"{text}s" if text.isdigit() else _TIME_WORDS.get(text.lower(), "")


def _octets_in(text: str) -> int:
    match = re.fullmatch(r"([0-9]{1,18}) ?([kmgt])(?:i?b)?", text)
    return int(match[1]) << 10 * ("kmgt".index(match[2]) + 1) if match else 0


def parse_boolean_word(value: object) -> bool | None:
    """Return the truth value that a word such as ``yes`` or ``off`` means; None for others."""
    word = str(value).strip().rstrip(";").lower()
    return True if word in _YES else False if word in _NO else None


def choice_hint(value: object, words: Sequence[str]) -> str:
    """Return a hint that names the one of *words* that *value* probably means; '' if there is no
    unique match."""
    text, truth = str(value).lower(), parse_boolean_word(value)
    meant = [word for word in words if word.lower() == text] or [
        word
        for word in words
        if (len(text) > 2 and word.startswith(text))
        or (truth is not None and parse_boolean_word(word) == truth)
    ]
    return f'Write "{meant[0]}".' if len(meant) == 1 else ""


def address_hint(text: str) -> str:
    """Return a hint that converts ``192.0.2.1@53``, ``*:53`` and similar forms to ``host:port``; ''
    for other text."""
    match = re.fullmatch(r"(.*?)(?:[@#]| port |:(?=[0-9]+$)|^)([0-9]{1,5})", text.strip())
    host, port = (match[1], match[2]) if match and not _is_address(text) else (text, "PORT")
    host = host.strip("[] ").lower()
    host = _HOST_WORDS.get(host, host)
    if not _is_address(host):
        return ""
    meant = f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
    is_valid = meant != text and (port == "PORT" or 0 < int(port) < 1 << 16)
    return f'Write "{meant}".' if is_valid else ""


def _is_address(text: str) -> bool:
    return reverse_name(text) is not None


def path_hint(text: str) -> str:
    """Return a hint if *text* is probably not meant as a literal path, such as ``~/x``, ``syslog``
    or a URL; otherwise ''."""
    if text.startswith("~") or re.search(r"\$\{?[A-Z]", text):
        return "Write the whole path: ~ and variables are not expanded."
    if text.lower() in ("-", "stdout", "stderr", "syslog", "journal", "yes", "on", "true"):
        return f'Write the path of a file; for one with this name, "./{text}".'
    if match := re.fullmatch(r"(?:unix|file):(?://)?(/.*)", text):
        return f'Write "{match[1]}".'
    if re.match(r"[a-z][a-z0-9+]*://|[\w.-]+@[\w.-]+:|[\w.:\[\]-]+[:@][0-9]+$", text):
        return "Write a path on this machine: no connection is made."
    return ""


def _quoted(items: list[str] | list[_Network]) -> str:
    return ", ".join(f'"{item}"' for item in items)
