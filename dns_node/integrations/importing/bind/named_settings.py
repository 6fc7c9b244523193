"""Converts the settings in BIND's ``named.conf``: listen addresses and recursion."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

from dns_node.integrations.importing.bind.match_lists import MatchLists
from dns_node.integrations.importing.bind.named_syntax import Statement
from dns_node.integrations.importing.model.clients import LOOPBACK, Addresses
from dns_node.integrations.importing.model.configuration import OtherServer, ProblemReporter
from dns_node.integrations.importing.model.differences import Gap

_LISTEN_OPTIONS: Final = {"listen-on": "0.0.0.0/0", "listen-on-v6": "::/0"}
_PORTS: Final = {
    "query_loc": ("port", "53"),
    "tls_loc": ("tls-port", "853"),
    "https_loc": ("https-port", "443"),
}
"""For each kind of listener, the option that sets its default port, and that option's default."""
_PRIMARIES: Final = ("primaries", "masters", "server-addresses")


@dataclass(frozen=True, slots=True)
class NamedSettings:
    """Converts the global *options* into dns-node settings. *servers* expands a list of server
    addresses, and *leave* records what can't be imported, with its location."""

    options: tuple[Statement, ...]
    lists: MatchLists
    servers: Callable[[Statement | None], Iterator[OtherServer]]
    leave: ProblemReporter

    def read(self, zones: Iterable[Statement]) -> dict[str, Any]:
        """Return the equivalent dns-node settings; forward and stub zones among *zones* become
        routes."""
        options = {one.name: one for one in self.options}
        found: dict[str, Any] = {}
        if options.keys() & {*_LISTEN_OPTIONS, "port"}:
            found["query_loc"] = []
            listeners = dict.fromkeys(self._listeners(options))
            for setting, place in listeners:
                wildcard = f"{'[::]' if '[' in place else '0.0.0.0'}:{place.rpartition(':')[2]}"
                if place == wildcard or (setting, wildcard) not in listeners:
                    found.setdefault(setting, []).append(place)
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
        if "dnssec-validation" in options and options["dnssec-validation"].is_off:
            yield "validation", False
        if "validate-except" in options:
            names = [one.words[0] for one in options["validate-except"].items if one.words]
            yield "negative_trust_anchors", names

    # ---- addresses

    def _listeners(self, options: Mapping[str, Statement]) -> Iterator[tuple[str, str]]:
        """Yield the setting and the address of each listener."""
        ports = {
            setting: options[name].value if name in options else default
            for setting, (name, default) in _PORTS.items()
        }
        for name, everywhere in _LISTEN_OPTIONS.items():
            wildcard = "[::]" if ":" in everywhere else "0.0.0.0"
            if name not in options:
                yield "query_loc", f"{wildcard}:{ports['query_loc']}"
            for one in self.options:
                if one.name != name or not (setting := self._setting_of(one)):
                    continue
                port = one.word_after("port") or ports[setting]
                listed = self.lists.allowed(one.items)
                is_all = Addresses.of(everywhere) <= listed
                hosts = None if is_all else self._hosts(one, listed, is_ipv6=":" in everywhere)
                if hosts is None:
                    yield setting, f"{wildcard}:{port}"
                for host in hosts or ():
                    yield setting, f"[{host}]:{port}" if ":" in host else f"{host}:{port}"

    def _setting_of(self, listener: Statement) -> str | None:
        """Return the setting for the transport of *listener*, or None after reporting it."""
        has_tls = listener.word_after("tls").lower() not in ("", "none")
        has_http = bool(listener.word_after("http"))
        if listener.word_after("proxy") or (has_http and not has_tls):
            what = "a listener for proxies is not imported. See access.proxy and http.proxies."
            self.leave(listener.where, f"{listener.name}: {what}")
            return None
        if has_http:
            return "https_loc"
        return "tls_loc" if has_tls else "query_loc"

    def _hosts(self, option: Statement, listed: Addresses, *, is_ipv6: bool) -> list[str] | None:
        """Return the addresses on which BIND listens, which are the *listed* ones that its machine
        has. Return None, after reporting it, if they are unknown."""
        listed -= Addresses.of("fe80::/10")  # These need an interface name.
        own = [each.partition("/")[0] for each in self.lists.interfaces or ()] + ["127.0.0.1"]
        hosts, unknown = [], []
        for network in self.lists.spell(listed, option.items):
            if (":" in network) != is_ipv6:
                continue
            inside = [each for each in own if Addresses.of(each) <= Addresses.of(network)]
            hosts += inside if "/" in network else [network]
            if "/" in network and not inside:
                unknown.append(network)
        if not unknown:
            return hosts
        what = f"{option.name}: the old server's addresses in {', '.join(unknown[:3])} are unknown."
        if any(host in own and not Addresses.of(host) <= LOOPBACK for host in hosts):
            return [host for host in hosts if host in own]  # This is the old server's machine.
        self.leave(
            option.where,
            f"{what} The suggested settings listen on all addresses instead.",
            gap=Gap.ADMITS_MORE,
        )
        return None

    def _routes(self, zones: Iterable[Statement]) -> Iterator[dict[str, Any]]:
        for zone in zones:
            own = {one.name: one for one in zone.items}
            kind = own["type"].value.lower() if "type" in own else ""
            self._note_forwarding(zone, own, kind)
            if self._is_exempt(own, kind):
                yield {"suffix": zone.value, "kind": "recursive"}
            if kind not in ("forward", "stub", "static-stub"):
                continue
            names = ("forwarders",) if kind == "forward" else _PRIMARIES
            servers = (server for name in names for server in self.servers(own.get(name)))
            if addresses := _addresses(servers):
                route = {"suffix": zone.value, "servers": addresses}
                yield route if kind == "forward" else {**route, "kind": "stub"}

    def _note_forwarding(self, zone: Statement, own: Mapping[str, Statement], kind: str) -> None:
        """Report the forwarding options of *zone* that a route can't express."""
        stated = own.get("forwarders", zone)
        if "forwarders" in own and stated.items:
            if kind != "forward":
                self.leave(stated.where, "forwarders is imported only for zones of type forward.")
            elif "forward" in own and own["forward"].value.lower() == "first":
                what = "forward first is not imported: only the forwarders of this zone are asked."
                self.leave(own["forward"].where, what)

    def _is_exempt(self, own: Mapping[str, Statement], kind: str) -> bool:
        """Return whether the options *own* of a zone exempt it from the general forwarders."""
        if "forwarders" in own:
            is_empty = not own["forwarders"].items and "stub" not in kind
        else:
            is_empty = kind == "forward"
        return is_empty and any(one.name == "forwarders" and one.items for one in self.options)


def _addresses(servers: Iterable[OtherServer]) -> list[str]:
    return [server.with_port for server in servers]
