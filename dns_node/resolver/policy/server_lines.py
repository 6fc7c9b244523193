"""Parses block list lines in hosts file and plain domain syntax, and in the configuration syntax of
dnsmasq, Unbound, BIND, SmartDNS and proxies such as Clash."""

import re
from typing import Final

from dns_node.resolver.policy.filter_options import keys_of_expression
from dns_node.resolver.policy.list_rules import (
    BLOCK,
    EXEMPT,
    OTHER_ADDRESS,
    UNKNOWN,
    Found,
    LeftOut,
    is_sink_address,
    key_of_address,
    keys_of,
)
from dns_node.resolver.policy.rpz_rules import RuleKey

_STANDARD_HOSTS: Final = frozenset(
    {"localhost", "localhost.localdomain", "local", "broadcasthost", "0.0.0.0", "ip6-localhost",
     "ip6-loopback", "ip6-localnet", "ip6-mcastprefix", "ip6-allnodes", "ip6-allrouters",
     "ip6-allhosts"}
)  # fmt: skip
"""Standard hosts file entries, which are never treated as names to block."""
_NAME: Final = re.compile(r"[\w*.-]+")
_DNSMASQ: Final = re.compile(r"([a-z0-9-]+)=(?:/(.+)/([^/]*)|.*)")
_UNBOUND: Final = re.compile(r"([a-z0-9-]+):(?:\s+(.*))?")
_ZONE: Final = re.compile(r"[\"']?([^\s\"']+)[\"']?\s+[\"']?([a-z_]+)[\"']?")
_DATA: Final = re.compile(r"[\"']?([^\s\"']+)\s+(?:\d+\s+)?(?:IN\s+)?(\w+)\s+([^\"']+)[\"']?", re.I)
_BLOCKING: Final = frozenset(
    {"static", "refuse", "deny", "redirect", "always_refuse", "always_nxdomain", "always_nodata",
     "always_deny", "always_null", "inform_deny", "inform_redirect"}
)  # fmt: skip
_RESOLVING: Final = frozenset(
    {"transparent", "typetransparent", "always_transparent", "inform", "nodefault"}
)
_BIND: Final = re.compile(r'zone\s+"([^"]+)"\s*(?:in\s*)?\{.*\btype\s+(?:master|primary)\s*;.*\};?')
_SMARTDNS: Final = re.compile(r"address\s+/([^/]+)/(\S+)")
_NAME_END: Final = re.compile(r"\*([\w-][\w.-]*)", re.ASCII)
_PROXY: Final = re.compile(
    r"(?:-\s+)?['\"]?(?:domain|host)(-suffix)?\s*,\s*([\w.-]+)\s*(?:,\s*([\w-]+)[\w,-]*)?['\"]?"
)
_YAML_ITEM: Final = re.compile(r"-\s+(['\"]?)(\+?\.)?([\w-]+\.[\w.-]+)\1")
_PREFIXED: Final = re.compile(r"(domain:|full:|[+-]\.|=)([\w-]+\.[\w.-]+)(?::@\w+)?")


def read_server_line(line: str) -> list[Found] | None:
    """Parse a line of a server's or proxy's configuration into rules. Return None if *line* is in
    no such syntax. Raises LeftOut if it must be skipped."""
    line = line.lower()
    if match := _DNSMASQ.fullmatch(line):
        return _dnsmasq(match[1], match[2], match[3])
    if match := _UNBOUND.fullmatch(line):
        return _unbound(match[1], match[2] or "")
    if match := _BIND.fullmatch(line):
        return [Found(keys_of(match[1], has_below=True))]
    if match := _SMARTDNS.fullmatch(line):
        return _smartdns(match[1], match[2])
    return _read_proxy_line(line)


def _read_proxy_line(line: str) -> list[Found] | None:
    if match := _PROXY.fullmatch(line):
        if match[3] and not match[3].startswith(("reject", "block", "adblock", "advertis")):
            raise LeftOut("the line routes a domain instead of blocking it")
        return [Found(keys_of(match[2], has_below=bool(match[1])))]
    if match := _YAML_ITEM.fullmatch(line):
        return [Found(keys_of(match[3], has_name=match[2] != ".", has_below=bool(match[2])))]
    if match := _PREFIXED.fullmatch(line):
        return [Found(keys_of(match[2], has_below=match[1] in ("domain:", "+.")))]
    return None


def _dnsmasq(option: str, names: str | None, value: str) -> list[Found]:
    if option not in ("address", "server", "local") or names is None:
        raise LeftOut(f"the option {option[:40]} blocks no names")
    if option != "address" and value not in ("", "#"):
        raise LeftOut("the line forwards a domain instead of blocking it")
    if option == "address" and value not in ("", "#") and not is_sink_address(value):
        raise LeftOut(OTHER_ADDRESS)
    is_exception = option != "address" and value == "#"  # It lifts a broader rule.
    action = EXEMPT if is_exception else BLOCK
    return [Found(_keys_of_domain(name), action) for name in names.split("/")]


def _smartdns(domain: str, value: str) -> list[Found]:
    if value not in ("#", "-") and not all(map(is_sink_address, value.split(","))):
        raise LeftOut(OTHER_ADDRESS)
    if domain.startswith("-."):
        keys = keys_of(domain.removeprefix("-."))
    else:
        keys = _keys_of_domain(domain.removeprefix("+.").removeprefix("*-."))
    return [Found(keys, EXEMPT if value == "-" else BLOCK)]


def _keys_of_domain(text: str) -> tuple[RuleKey, ...]:
    """Return the keys for a domain of dnsmasq or SmartDNS. A leading ``*`` stands for any text,
    even for a part of a label."""
    if not text:
        raise LeftOut("a list can't have a rule for all names without a dot")
    if text in ("#", "."):
        return keys_of("*")
    if end := _NAME_END.fullmatch(text.rstrip(".")):
        return keys_of_expression(end[1].replace(".", r"\.") + "$")
    return keys_of(text.strip("."), has_below=True)


def _unbound(option: str, value: str) -> list[Found]:
    if option in ("server", "payload") and not value:
        return []
    if option == "local-zone" and (zone := _ZONE.fullmatch(value)):
        if zone[2] in _BLOCKING:
            return [Found(keys_of(zone[1], has_below=True))]
        if zone[2] in _RESOLVING:
            return [Found(keys_of(zone[1], has_below=True), EXEMPT)]
    if option == "local-data" and (data := _DATA.fullmatch(value)):
        if data[2].upper() in ("A", "AAAA") and is_sink_address(data[3].strip()):
            return [Found(keys_of(data[1]))]
        raise LeftOut("the line gives the name records instead of blocking it")
    raise LeftOut(f"the option {option[:40]} blocks no names")


def read_plain_line(line: str, *, has_below: bool) -> list[Found]:
    """Parse a line that holds a bare name, a bare address, or a hosts file entry. With *has_below*,
    a bare name also blocks its subdomains. Raises LeftOut if the line must be skipped."""
    first, *names = line.split()
    is_blocked = is_sink_address(first)
    if names and is_blocked is None:
        raise LeftOut(UNKNOWN)
    if not names and (address := key_of_address(first)):
        return [Found((address,))]
    names = [name for name in names or [first] if name.lower() not in _STANDARD_HOSTS]
    if names and is_blocked is False:
        raise LeftOut(OTHER_ADDRESS)
    found = []
    for name in names:
        if not _NAME.fullmatch(name):
            raise LeftOut(UNKNOWN)
        plain = name.removeprefix("*").removeprefix(".") or "."
        is_all = plain != name or (has_below and is_blocked is None)
        found.append(Found(keys_of(plain, has_below=is_all)))
    return found
