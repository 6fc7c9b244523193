"""Expands the lists of remote servers in ``named.conf``, with their ports and TSIG keys."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from ipaddress import ip_address, ip_network
from typing import Final

from dns_node.integrations.importing.bind.named_syntax import Statement
from dns_node.integrations.importing.model.configuration import (
    OtherServer,
    ProblemReporter,
    read_network,
    read_server,
)

_LISTS: Final = ("primaries", "masters", "remote-servers", "parental-agents")
_DEPTH_MAX: Final = 8
_TLS: Final = (
    "tls is not imported. Set tls in the entry of transfers.secondaries, or add #NAME to the "
    "address of a forwarder."
)


class RemoteServers:
    """Resolves a view's lists of primaries and NOTIFY targets to addresses, ports and keys."""

    def __init__(
        self, statements: Sequence[Statement], options: Sequence[Statement], leave: ProblemReporter
    ):
        self._lists = {one.value.lower(): one for one in statements if one.name in _LISTS}
        self._options = {one.name: one.value for one in options}
        self._leave = leave
        # A view with server statements of its own ignores all global ones.
        own = [one for one in options if one.name == "server"]
        self._keys = {
            ip_network(network): _key_of(one)
            for one in own or statements
            if one.name == "server" and (network := read_network(one.value))
        }

    def expand(self, servers: Statement | None) -> Iterator[OtherServer]:
        """Yield the servers in a list such as ``primaries port 53 { 192.0.2.1 key k; others; }``.
        A server without a key gets that of the most specific ``server`` statement."""
        for server in self._expand(servers, {}, set(), _DEPTH_MAX) if servers else ():
            networks = [each for each in self._keys if ip_address(server.host) in each]
            if networks and not server.key:
                closest = max(networks, key=lambda network: network.prefixlen)
                server = replace(server, key=self._keys[closest])
            yield server

    def _expand(
        self, servers: Statement, outer: Mapping[str, str], seen: set[str], depth_left: int
    ) -> Iterator[OtherServer]:
        if servers.word_after("source") or servers.word_after("source-v6"):
            what = "source is not imported: a node uses its source_addresses for all servers."
            self._leave(servers.where, what)
        for item in (one for one in servers.items if one.words):
            own = dict(zip(map(str.lower, item.words[1::2]), item.words[2::2], strict=False))
            shared = {
                word: value for word in ("port", "tls") if (value := servers.word_after(word))
            }
            stated = {**outer, **shared, **own}
            port = self._options.get("port", "")
            if stated.get("tls", "none").lower() != "none":
                port = self._options.get("tls-port", "853")
                self._leave(item.where, _TLS)
            if server := read_server(item.name, stated.get("port", port), stated.get("key", "")):
                yield server
            elif item.name not in self._lists or not depth_left:
                self._leave(item.where, f"{item.words[0]} is neither an address nor a known list.")
            elif item.name not in seen:
                seen.add(item.name)
                yield from self._expand(self._lists[item.name], stated, seen, depth_left - 1)


def _key_of(server: Statement) -> str:
    """Return the key in a ``server`` statement, or ''. The braces around it are optional."""
    for one in server.items:
        if one.name == "keys":
            return next((key.words[0] for key in one.items if key.words), one.value)
    return ""
