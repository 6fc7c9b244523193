"""Converts the options of ``named.conf`` whose counterparts apply to a whole node, in all views."""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from ipaddress import ip_address
from typing import Any, Final

from dns_node.config.load import merged
from dns_node.integrations.importing.bind.named_syntax import NO, YES, Statement
from dns_node.integrations.importing.model.configuration import ProblemReporter

_UNITS_S: Final = {"w": 604_800, "d": 86_400, "h": 3600, "m": 60, "s": 1}
_DURATION: Final = re.compile(r"(\d+[wdhms])+|p(\d+[wd])*(t(\d+[hms])+)?")


def _seconds(text: str) -> int:
    """Parse a duration in seconds, with units as in a TTL, or in ISO 8601 format."""
    if not _DURATION.fullmatch(text := text.lower()):
        return int(text)
    return sum(int(number) * _UNITS_S[unit] for number, unit in re.findall(r"(\d+)(\w)", text))


def _boolean(text: str) -> bool:
    if text.lower() not in (*YES, *NO):
        raise ValueError(text)
    return text.lower() in YES


def _identity(text: str) -> str | None:
    if text.lower() == "hostname":
        raise ValueError(text)
    return None if text.lower() == "none" else text


def _keytab(text: str) -> str:
    if not (path := text.removeprefix("FILE:")).startswith("/"):
        raise ValueError(text)
    return path


COUNTERPARTS: Final[Mapping[str, tuple[str, Callable[[str], object]]]] = {
    "answer-cookie": ("cookies.enabled", _boolean),
    "max-cache-ttl": ("recursion.cache.ttl_max_s", _seconds),
    "max-ncache-ttl": ("recursion.cache.negative_ttl_max_s", _seconds),
    "max-stale-ttl": ("recursion.cache.stale_max_s", _seconds),
    "min-cache-ttl": ("recursion.cache.ttl_min_s", _seconds),
    "prefetch": ("recursion.cache.prefetch", lambda trigger_s: int(trigger_s) > 0),
    "qname-minimization": (
        "recursion.qname_minimisation",
        lambda mode: mode.lower() not in ("off", "disabled"),
    ),
    "send-cookie": ("recursion.cookies", _boolean),
    "server-id": ("identity.server_id", _identity),
    "servfail-ttl": ("recursion.cache.failure_ttl_s", _seconds),
    "synth-from-dnssec": ("recursion.aggressive_nsec", _boolean),
    "tcp-clients": ("limits.tcp_connections", int),
    "tcp-idle-timeout": ("limits.tcp_idle_s", lambda tenths: max(1, int(tenths) // 10)),
    "tkey-gssapi-keytab": ("kerberos.keytab", _keytab),
    "version": ("identity.version", _identity),
}
"""For each option, our setting and a function that converts the value or raises ValueError."""

SOURCES: Final = (
    "transfer-source", "transfer-source-v6", "notify-source", "notify-source-v6",
    "parental-source", "parental-source-v6",
)  # fmt: skip


def read_node_settings(statements: Sequence[Statement], leave: ProblemReporter) -> dict[str, Any]:
    """Return the settings for the global options in *statements*. *leave* records problems."""
    options = [item for one in statements if one.name == "options" for item in one.items]
    inner = list(_inner_options(statements))
    settings: dict[str, Any] = {}
    for option in (one for one in options if one.name in COUNTERPARTS):
        key, convert = COUNTERPARTS[option.name]
        try:
            value: Any = convert(option.value)
        except ValueError:
            leave(option.where, f"{option.name} {option.value} is not imported. Set {key}.")
            continue
        for part in reversed(key.split(".")):
            value = {part: value}
        settings = merged(settings, value)
    if sources := _source_addresses(options, inner, leave):
        settings["source_addresses"] = sources
    notifies_ns = all(_notifies_ns(one) for one in options if one.name == "notify")
    if not notifies_ns:
        settings["transfers"] = {"notify_ns": False}
    for one in inner:
        if one.name == "notify" and _notifies_ns(one) != notifies_ns:
            what = "transfers.notify_ns decides for all zones whether their NS hosts are notified."
            leave(one.where, f"notify {one.value}: {what}")
    return settings


def _notifies_ns(notify: Statement) -> bool:
    return not notify.is_off and notify.value.lower() != "explicit"


def _inner_options(statements: Sequence[Statement]) -> Iterator[Statement]:
    for one in statements:
        if one.name in ("view", "zone", "server"):
            yield from one.items
            yield from _inner_options(one.items)


def _source_addresses(
    options: Sequence[Statement], inner: Sequence[Statement], leave: ProblemReporter
) -> list[str]:
    """Return the first source address of each IP version in the global *options*. Other addresses,
    also in the *inner* options of views, zones and servers, are reported."""
    by_version: dict[int, str] = {}
    for one in (*options, *inner):
        if one.name not in SOURCES:
            continue
        if one.word_after("port") not in ("", "*", "0"):
            leave(one.where, f"{one.name}: the port is not imported; a node uses random ports.")
        wildcard = "::" if one.name.endswith("-v6") else "0.0.0.0"
        try:
            address = ip_address(wildcard if one.value == "*" else one.value)
        except ValueError:
            leave(one.where, f"{one.name} is not imported: {one.value} is not an IP address.")
            continue
        if one in options and not address.is_unspecified:
            by_version.setdefault(address.version, str(address))
        if by_version.get(address.version, wildcard) != str(address):
            what = "a node uses its source_addresses for all servers, which may refuse them."
            leave(one.where, f"{one.name} {one.value} is not imported: {what}")
    return list(by_version.values())
