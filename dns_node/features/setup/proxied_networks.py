"""Keeps users from opening the resolver to everybody behind a container engine's proxy."""

from collections.abc import Iterator
from ipaddress import ip_network
from typing import Final

from dns_node.config.cluster_settings import RECURSION
from dns_node.config.network_ranges import CONNECTED
from dns_node.config.shared_settings import effective_value
from dns_node.diagnostics.messages import Message
from dns_node.service.changes.validation import AcceptedChange, Occasion, warning
from dns_node.service.local_networks import is_within

PROXIED_ADVICE: Final = (
    "Don't allow this network: it is the container's own, and Docker's proxy gives its first "
    "address to the host and to every IPv6 client, even on the Internet. Let the host query its "
    "own LAN address, and allow other containers by their addresses. For IPv6 clients, run the "
    "container with --network host --user root"
)


@warning(Occasion.SETTINGS_CHANGED, order=10)
def warn_of_proxied_clients(change: AcceptedChange) -> Iterator[Message]:
    """Warn if *change* gives the resolver to the gateway of this container's own network."""
    rows = change.history.settings if change.history and change.host.proxied_networks else ()
    for row in (each for each in rows if each.key == RECURSION):
        before = effective_value(change.settings, RECURSION, row.before)
        after = effective_value(change.settings, RECURSION, change.snapshot.setting(RECURSION))
        added = set(after) - set(before) - {"any"}
        for network in change.host.proxied_networks:
            gateway = str(next(iter(ip_network(network).hosts())))
            if CONNECTED in added or is_within(gateway, added):
                yield Message.warning(
                    "proxied_clients",
                    "this allows {gateway:public}, the gateway of the container. Docker's proxy "
                    "gives that address to IPv6 clients, even to those on the Internet, unless "
                    "port 53 is published at an IPv4 address, such as -p 0.0.0.0:53:53/udp.",
                    gateway=gateway,
                )
