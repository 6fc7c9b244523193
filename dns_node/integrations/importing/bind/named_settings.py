"""Converts the settings in BIND's ``named.conf``: listen addresses and recursion."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

from dns_node.integrations.importing.bind.match_lists import MatchLists
from dns_node.integrations.importing.bind.named_syntax import Statement
from dns_node.integrations.importing.model.clients import Addresses
from dns_node.integrations.importing.model.configuration import OtherServer

_NO: Final = ("no", "false", "0")
_PRIMARIES: Final = ("primaries", "masters", "server-addresses")


@dataclass(frozen=True, slots=True)
class NamedSettings:
    """Converts the global *options* into dns-node settings. *servers* expands a list of server
    addresses, and *leave* records what can't be imported, with its location."""

    options: tuple[Statement, ...]
    lists: MatchLists
    servers: Callable[[Statement | None], Iterator[OtherServer]]
    leave: Callable[[str, str], None]

    def read(self, zones: Iterable[Statement]) -> dict[str, Any]:
        """Return the equivalent dns-node settings; forward and stub zones among *zones* become
        routes."""
        options = {one.name: one for one in self.options}
        found: dict[str, Any] = {}
        if "listen-on" in options or "listen-on-v6" in options:
            places = [
                *self._places("listen-on", "0.0.0.0/0"),
                *self._places("listen-on-v6", "::/0"),
            ]
            found["query_loc"] = places
        recursion = dict(self._recursion(options))
        if routes := list(self._routes(zones)):
            recursion["routes"] = routes
        return found | ({"recursion": recursion} if recursion else {})

    def _recursion(self, options: Mapping[str, Statement]) -> Iterator[tuple[str, Any]]:
        if upstreams := _addresses(self.servers(options.get("forwarders"))):
            yield "mode", "forwarding"
            yield "upstreams", upstreams
            is_only = "forward" in options and options["forward"].value.lower() == "only"
            yield "fallback", not is_only
        if "dnssec-validation" in options and options["dnssec-validation"].value.lower() in _NO:
            yield "validation", False
        if "validate-except" in options:
            names = [one.words[0] for one in options["validate-except"].items if one.words]
            yield "negative_trust_anchors", names

    # ---- addresses

    def _places(self, option: str, everywhere: str) -> Iterator[str]:
        """Yield the listen addresses in *option*, or the wildcard address if the option is
        absent."""
        options = [one for one in self.options if one.name == option]
        wildcard = "[::]" if ":" in everywhere else "0.0.0.0"
        if not options:
            yield f"{wildcard}:53"
        for one in options:
            port = one.word_after("port") or "53"
            listed = self.lists.allowed(one.items)
            if Addresses.of(everywhere) <= listed:
                yield f"{wildcard}:{port}"  # It includes all others.
            else:
                hosts = self._hosts(one, listed, is_ipv6=":" in everywhere)
                yield from (
                    f"[{host}]:{port}" if ":" in host else f"{host}:{port}" for host in hosts
                )

    def _hosts(self, option: Statement, listed: Addresses, *, is_ipv6: bool) -> Iterator[str]:
        link_local = Addresses.of("fe80::/10")  # These need an interface name.
        for network in self.lists.spell(listed - link_local, option.items):
            host = "127.0.0.1" if network == "127.0.0.0/8" else network
            if (":" in host) != is_ipv6:
                continue
            if "/" in host:
                what = f"{option.name}: {host} stands for addresses that only this machine knows."
                self.leave(option.where, what)
            else:
                yield host

    def _routes(self, zones: Iterable[Statement]) -> Iterator[dict[str, Any]]:
        for zone in zones:
            own = {one.name: one for one in zone.items}
            kind = own["type"].value.lower() if "type" in own else ""
            if kind not in ("forward", "stub", "static-stub"):
                continue
            names = ("forwarders",) if kind == "forward" else _PRIMARIES
            servers = (server for name in names for server in self.servers(own.get(name)))
            if addresses := _addresses(servers):
                route = {"suffix": zone.value, "servers": addresses}
                yield route if kind == "forward" else {**route, "kind": "stub"}


def _addresses(servers: Iterable[OtherServer]) -> list[str]:
    return [server.with_port for server in servers]
