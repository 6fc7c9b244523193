"""The host name of a node's machine, and whether it is a container."""

import os
import socket
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from dns_node.config.image import image_name
from dns_node.system.proxied_networks import read_proxied_networks


@dataclass(frozen=True, slots=True)
class Host:
    """A machine's host *name*, fully qualified if possible. The name is empty for a container,
    whose host name means nothing to other machines. Its engine passes on clients from the
    *proxied_networks*."""

    name: str = ""
    is_container: bool = False
    proxied_networks: tuple[str, ...] = ()


def read_host() -> Host:
    """Return the `Host` for this machine. Does not use DNS, because the system's resolver could be
    this node, which is still starting."""
    if image_name():
        return Host(is_container=True, proxied_networks=read_proxied_networks())
    if os.environ.get("container"):  # noqa: SIM112 - Podman and systemd spell it so.
        return Host(is_container=True)
    hosts = ""
    with suppress(OSError):
        hosts = Path("/etc/hosts").read_text(errors="replace")
    return Host(find_full_name(socket.gethostname(), hosts))


def find_full_name(name: str, hosts: str) -> str:
    """Return the host *name*, qualified from the hosts file text *hosts* if it has no domain."""
    name = name.lower().removesuffix(".")
    if "." in name:
        return name
    words = (word for line in hosts.lower().splitlines() for word in line.split("#")[0].split()[1:])
    return next((word.removesuffix(".") for word in words if word.startswith(f"{name}.")), name)
