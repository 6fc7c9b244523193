"""Says exactly what to change outside the cluster: in the node's configuration, and the router."""

import json
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from msgspec import Struct

from dns_node.config.address import Address
from dns_node.config.image import image_name
from dns_node.config.launch import Launch
from dns_node.config.setting_origin import config_path, find_override
from dns_node.config.shared_settings import find_setting
from dns_node.service.local_networks import Lan
from dns_node.service.node import NodeApi
from dns_node.system.proxied_networks import LINK_LOCAL

DNS_PORT: Final = 53
LAN_PAGE_PORT: Final = 8443
_LOCAL_PAGE: Final = Address("127.0.0.1", 8080)
_QUERY_VARIABLE, _HTTP_VARIABLE = "DNS_NODE_QUERY_LOC", "DNS_NODE_HTTP_LOC"


class Instruction(Struct, frozen=True):
    """A step for the user: a sentence, and perhaps *code* to copy."""

    text: str
    code: str = ""


def server_addresses(launch: Launch, lan: Lan) -> list[str]:
    """Return the addresses at which other machines reach the node on port 53."""
    found = []
    for place in launch.node.query_loc:
        if _is_reachable(place):
            own = [each for each in lan.addresses if (":" in each) == place.is_ipv6]
            found += own if place.is_wildcard else [place.host]
    return list(dict.fromkeys(found))


def _is_reachable(place: Address) -> bool:
    return place.port == DNS_PORT and not place.is_loopback


def listening_steps(api: NodeApi, lan: Lan) -> Iterator[Instruction]:
    """Yield the steps that make the node listen where devices can ask it, unless it does."""
    launch, node = api.launch, api.launch.node
    if any(map(_is_reachable, node.query_loc)):
        return
    now = list(map(str, node.query_loc))
    yield Instruction(
        f"Other devices can't use this node yet. It listens at {', '.join(now) or 'no address'}, "
        "but they need port 53 at an address in their network."
    )
    hosts = [] if api.store.host.is_container else lan.addresses
    wanted = list(map(str, _proposed_addresses(node.query_loc, hosts, lan)))
    has_variable = launch.arguments.environment.get(_QUERY_VARIABLE) or image_name()
    if launch.arguments.query_loc or not (has_variable or launch.arguments.config):
        options = " ".join(f"--query-loc '{each}'" for each in wanted)
        yield Instruction("Give dns-node these options, and no other --query-loc:", options)
    elif has_variable or _environment_file(launch):
        yield _set_variable(launch, _QUERY_VARIABLE, wanted)
    else:
        text = f'In {config_path(launch)}, replace "query_loc" of node "{node.id}" with this:'
        yield Instruction(text, f'"query_loc": {json.dumps(wanted)}')
    yield _restart(api) or Instruction(
        "Then restart the node. Port 53 needs root; this allows it for all users until the next "
        "boot:",
        "sudo sysctl net.ipv4.ip_unprivileged_port_start=53",
    )


def page_steps(api: NodeApi, lan: Lan) -> Iterator[Instruction]:
    """Yield the steps that let a browser on another machine reach the web page, unless it can.
    They open the page only at a private address."""
    launch, now = api.launch, api.launch.node.http_loc
    if not all(place.is_loopback for place in now):
        return
    if api.store.host.is_container and (lan.is_behind_host or not image_name()):
        yield _set_variable(launch, _HTTP_VARIABLE, [f"0.0.0.0:{_LOCAL_PAGE.port}"])
        yield Instruction(
            "Then create the container again, with the same volume. Publish the port at the "
            "host's address in your network:",
            f"-p ADDRESS:{_LOCAL_PAGE.port}:{_LOCAL_PAGE.port}",
        )
        return
    hosts = lan.physical_addresses[:1]
    local = now or (_LOCAL_PAGE,)
    if hosts or not now:
        wanted = [*(Address(host, LAN_PAGE_PORT) for host in hosts), *local]
        yield _set_variable(launch, _HTTP_VARIABLE, list(map(str, wanted)))
        yield _restart(api) or Instruction("Then restart the node.")
    if hosts:
        yield Instruction(f"If this machine has a firewall, open TCP port {LAN_PAGE_PORT} in it.")
    else:
        yield Instruction(
            "This machine is in no private network. To reach its page from your computer without "
            "opening it to the Internet, run this there:",
            f"ssh -N -L '{local[0]}:{local[0]}' USER@THIS-MACHINE",
        )


def _set_variable(launch: Launch, name: str, items: Sequence[str]) -> Instruction:
    assignment = f"{name}={','.join(items)}"
    if file := _environment_file(launch):
        # The file may lack its last line end.
        command = f"printf '\\n%s\\n' '{assignment}' | sudo tee -a {file}"
        return Instruction("Give the service these addresses:", command)
    return Instruction("Set this environment variable:", assignment)


def _proposed_addresses(now: Sequence[Address], hosts: Sequence[str], lan: Lan) -> list[Address]:
    """Return a `query_loc` that adds the first of *hosts* to *now*, or else has the IPv4 wildcard.
    With IPv6 it has that wildcard too, because prefixes and temporary addresses change."""
    wanted = [*now, Address(hosts[0], DNS_PORT)] if hosts else [Address("0.0.0.0", DNS_PORT)]
    if not any(":" in each.network and each.network != LINK_LOCAL for each in lan.connected):
        return wanted
    others = (each for each in wanted if not (each.is_ipv6 and each.port == DNS_PORT))
    return [*others, Address("::", DNS_PORT)]


def _restart(api: NodeApi) -> Instruction | None:
    """Return how to restart the node, or None if it was started by hand."""
    if api.store.host.is_container:
        return Instruction("Then create the container again, with the same volume.")
    if unit := _service_unit(api.launch):
        return Instruction("Then restart the node:", f"sudo systemctl restart {unit}")
    return None


def _environment_file(launch: Launch) -> str:
    """Return the EnvironmentFile of the shipped systemd unit that runs the node, or ''."""
    name, _, instance = ("" if image_name() else _service_unit(launch)).partition("@")
    if name != "dns-node":
        return ""
    return f"/etc/dns-node/node-{instance}.env" if instance else "/etc/dns-node/node.env"


def _service_unit(launch: Launch) -> str:
    """Return the systemd unit that runs the node, or ''."""
    with suppress(OSError):
        if found := re.search(r"/(dns-node[^/]*)\.service", Path("/proc/self/cgroup").read_text()):
            return found[1]
    return "dns-node" if config_path(launch).startswith("/etc/dns-node/") else ""


def router_steps(api: NodeApi, lan: Lan) -> Iterator[Instruction]:
    """Yield the steps that send the queries of a network to the node."""
    addresses = server_addresses(api.launch, lan) or lan.addresses[:1]
    which = "this" if addresses else "the address of this machine"
    if lan.is_behind_host or (api.store.host.is_container and not image_name()):
        addresses, which = [], "the address of the container's host"
        yield Instruction(
            "Publish port 53 at the host's address in your network, not at 127.0.0.1:",
            "-p ADDRESS:53:53/udp -p ADDRESS:53:53/tcp",
        )
    only = "as the only DNS server"
    if len(api.members()) > 1:
        only = "and the addresses of your other nodes as the only DNS servers"
    yield Instruction(
        f"In your router's DHCP or LAN settings, enter {which} {only}"
        + (":" if addresses else "."),
        "\n".join(addresses),
    )
    yield Instruction(
        "Reserve the address there, so that it never changes. If the router announces itself as "
        "a DNS server for IPv6, turn that off. Then reconnect a device to the network."
    )


def describe_override(launch: Launch, name: str, value: object, added: Sequence[str] = ()) -> str:
    """Return how to give the setting *name* the *value*, or the *added* items, if the node's own
    configuration overrides it; otherwise ''."""
    override = find_override(launch, find_setting(name))
    if override is None:
        return ""
    if override.origin == "file":
        where, then = f"in {override.place or 'the configuration file'}", "run dns-node ctl RELOAD"
    else:
        where = f"by {override.place}"
        then = "create the container again" if image_name() else "restart the node"
    edit = f"Add {json.dumps(added)[1:-1]}" if added else f"Set it to {json.dumps(value)}"
    return (
        f"{name} is set {where}, which takes precedence on node {launch.node.id}. {edit} there, "
        f"or remove the setting there; then {then}."
    )
