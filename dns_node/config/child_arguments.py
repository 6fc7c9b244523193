"""Serializes a node's startup configuration (`Launch`) for the supervisor's child processes."""

import ipaddress
from dataclasses import fields, replace
from typing import Any, Final

import msgspec

from dns_node.config.address import places
from dns_node.config.internal_zones import list_internal_zones
from dns_node.config.launch import Launch, with_secondaries
from dns_node.config.network_ranges import CONNECTED
from dns_node.config.worker_settings import WorkerSettings

LOOPBACK: Final = ipaddress.ip_address("127.0.0.1")
_DERIVED: Final = ("internal_zones", "http_proxies", "ports")
_SECTIONS: Final = [each.name for each in fields(WorkerSettings) if each.name not in _DERIVED]


def private_parts(launch: Launch) -> dict[str, bytes]:
    """Return the configuration for the start descriptions of a "worker" and the "node", as JSON.

    The node process gets the whole launch: somebody may have edited or broken the configuration
    file since it was read, and a node that restarts after a crash must not fail because of that.
    It takes the cluster's secondary zones from the store, because that list can be very long.
    """
    return {
        "worker": msgspec.json.encode({"settings": settings_for_workers(launch)}),
        "node": msgspec.json.encode({"arguments": {"launch": with_secondaries(launch, ())}}),
    }


def launch_from(arguments: dict[str, Any]) -> Launch:
    """Rebuild the `Launch` from the *arguments* in the node's start description."""
    return msgspec.convert(arguments["launch"], Launch)


def worker_settings(launch: Launch) -> dict[str, Any]:
    """Return the `WorkerSettings` as JSON values, to send to each worker at startup and after a
    reload."""
    plain: dict[str, Any] = msgspec.json.decode(msgspec.json.encode(settings_for_workers(launch)))
    return plain


def settings_for_workers(launch: Launch) -> WorkerSettings:
    """Return the part of *launch* that the workers need."""
    settings, node = launch.settings, launch.node
    sections = {name: getattr(settings, name) for name in _SECTIONS}
    named = settings.encrypted_dns if settings.encrypted_dns.certificate else settings.http
    sections["access"] = replace(settings.access, recursion=_recursion_clients(launch))
    sections["identity"] = replace(settings.identity, server_id=node.server_id)
    sections["encrypted_dns"] = replace(
        settings.encrypted_dns, certificate=named.certificate, key=named.key
    )
    ports = {name: places(found) for name, found in node.encrypted.items()}
    sections["internal_zones"] = list_internal_zones(settings)
    return WorkerSettings(**sections, http_proxies=settings.http.proxies, ports=ports)


def _recursion_clients(launch: Launch) -> tuple[str, ...]:
    """Return the networks that may use recursion. If they include 127.0.0.1, the node's own DNS
    addresses are added, because local programs send queries from these addresses too."""
    clients = launch.settings.access.recursion
    networks = (ipaddress.ip_network(text) for text in clients if text not in ("any", CONNECTED))
    if not any(LOOPBACK in network for network in networks):
        return clients
    hosts = (each.host.partition("%")[0] for each in launch.node.query_loc if not each.is_wildcard)
    own = (str(ipaddress.ip_network(host)) for host in hosts)
    return tuple(dict.fromkeys([*clients, *own]))
