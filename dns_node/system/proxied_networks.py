"""Finds the addresses from which a container's engine passes on clients, and keeps them out of
access lists.

Behind a published port, a client on the Internet can appear as:

- the gateway of the container's network: Docker's proxy, and rootless Docker;
- the container itself: rootless Podman;
- another address in that network: Swarm's ingress, and proxies in other containers;
- the gateway of the engine's virtual machine: Docker Desktop, and Podman's machine.
"""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from ipaddress import ip_network
from typing import Any, Final

from dns_node.config.image import image_name, is_in_docker, is_published_locally
from dns_node.config.network_ranges import CONNECTED
from dns_node.config.views_section import ViewSection
from dns_node.system.lan import ConnectedNetwork, read_connected_networks

LINK_LOCAL: Final = "fe80::/64"
ENGINE_KINDS: Final = ("veth", "netkit")
"""The kinds of interfaces that connect a container to a network of its engine."""
_CONTAINER_KINDS: Final = (*ENGINE_KINDS, "tun", "macvlan", "ipvlan")
_SLIRP: Final = ("tun", "tap0")
"""The kind and name of slirp4netns's interface. pasta copies the host's name and networks, and
keeps the addresses of clients."""
_MACHINE_GATEWAYS: Final = ("192.168.65.1/32", "192.168.127.1/32")


def engine_networks(connected: Sequence[ConnectedNetwork]) -> list[ConnectedNetwork]:
    """Return the *connected* networks that link this container to its engine. There are none on
    the host's network, or outside the image."""
    if not image_name() or any(each.kind not in _CONTAINER_KINDS for each in connected):
        return []
    return [
        each
        for each in connected
        if each.network != LINK_LOCAL
        and (each.kind in ENGINE_KINDS or (each.kind, each.interface) == _SLIRP)
    ]


def proxied_networks(connected: Sequence[ConnectedNetwork]) -> tuple[str, ...]:
    """Return the networks of the engine, followed by the single addresses that its proxies use.
    There are none in Kubernetes, where the type of the Service decides who can reach a pod."""
    own = engine_networks(connected) if is_in_docker() else []
    if not own:
        return ()
    gateways = (str(next(iter(ip_network(each.network).hosts()))) for each in own)
    addresses = (*gateways, *(each.address for each in own if each.address))
    found = (*(each.network for each in own), *(str(ip_network(each)) for each in addresses))
    return tuple(dict.fromkeys((*found, *_MACHINE_GATEWAYS)))


def read_proxied_networks() -> tuple[str, ...]:
    """Return this machine's `proxied_networks`; none if a sandbox hides them."""
    with suppress(OSError):
        if is_in_docker():
            return proxied_networks(read_connected_networks())
    return ()


def recursion_clients(
    items: Sequence[str], connected: Sequence[ConnectedNetwork]
) -> tuple[str, ...]:
    """Return the networks that the *items* of `access.recursion` admit on a machine with the
    *connected* networks.

    The `proxied_networks` are cut out of `connected` and of all wider networks. So a proxy is
    admitted only by its own address, or by an item that admits everybody.
    """
    proxied = _open_proxies(connected)
    if CONNECTED in items:
        more = (each.network for each in connected if each.network not in proxied)
        items = (*(each for each in items if each != CONNECTED), "127.0.0.0/8", "::1", *more)
    return _without(items, proxied)


def views_without_proxies(
    views: tuple[ViewSection, ...], connected: Sequence[ConnectedNetwork]
) -> tuple[ViewSection, ...]:
    """Return the *views* with the `proxied_networks` cut out of their wider networks, so that
    hidden clients get neither their private zones nor their recursion."""
    if not (proxied := _open_proxies(connected)):
        return views
    return tuple(replace(view, networks=_without(view.networks, proxied)) for view in views)


def _open_proxies(connected: Sequence[ConnectedNetwork]) -> tuple[str, ...]:
    return () if is_published_locally() else proxied_networks(connected)


def _without(items: Sequence[str], proxied: Sequence[str]) -> tuple[str, ...]:
    holes = [ip_network(each) for each in proxied]
    return tuple(dict.fromkeys(part for item in items for part in _cut(item, holes)))


def _cut(item: str, holes: Sequence[Any]) -> list[str]:
    if not holes or item == "any" or item.endswith("/0"):
        return [item]
    whole: Any = ip_network(item, strict=False)
    parts = [whole]
    for hole in holes:
        if hole.version == whole.version and hole != whole and hole.subnet_of(whole):
            around = [each for each in parts if hole.subnet_of(each)]
            parts = [each for each in parts if not each.overlaps(hole)]
            parts += [rest for each in around for rest in each.address_exclude(hole)]
    return [item] if parts == [whole] else list(map(str, parts))
