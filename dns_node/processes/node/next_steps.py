"""Tells the person who starts a node what to do next."""

import os
from collections.abc import Iterable
from typing import Final

from dns_node.config.image import image_name
from dns_node.config.launch import Launch
from dns_node.config.setting_origin import config_path
from dns_node.features.setup.first_run import is_first_run
from dns_node.service.node import NodeApi
from dns_node.service.shell_commands import ctl_command, start_command
from dns_node.system.running_nodes import running_nodes

NO_ANSWERS_YET: Final = "This node answers no DNS queries while it waits."
NO_ZONE_FILE: Final = "No zone file was given (-z FILE), and none is needed."
IN_BACKGROUND: Final = "Closing this terminal stops the node. To keep it running, type: disown"


def start_hint(launch: Launch, missing: Iterable[str]) -> str:
    """Return how to start the first of the *missing* nodes that is configured and does not run on
    this machine; '' if there is none, or if systemd or a container engine starts the nodes."""
    nodes = launch.settings.nodes
    running = {each.id for each in running_nodes() if each.config == config_path(launch)}
    node = next((each for each in missing if each in nodes and each not in running), None)
    is_managed = launch.arguments.found_or_join or "NOTIFY_SOCKET" in os.environ or image_name()
    if node is None or is_managed:
        return ""
    address = nodes[node].raft_loc
    where = f"on {address.host}, with the paths of that machine"
    if address.is_loopback or address.host == launch.node.raft_loc.host:
        where = "in another terminal, in the same directory"
    return f"To start node {node}, run this {where}:\n    {start_command(launch, node)}"


def console_hint(api: NodeApi) -> str:
    """Return the last line of a start at the prompt. A cluster that is in use gets an example that
    changes nothing."""
    is_new = is_first_run(api) or not api.count_zones()
    if is_new and api.launch.node.role != "edge":
        return "Ready. Type SETUP, HELP, or for example ADD: www.example.com A 192.0.2.7"
    return "Ready. Type STATUS, HELP, or for example ZONE list"


def first_command(api: NodeApi) -> str:
    """Return the shell command to try after a start without a prompt."""
    return ctl_command(api.launch, "SETUP" if is_first_run(api) else "STATUS")
