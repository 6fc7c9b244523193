"""Explains failures that come from running as a systemd service: its state and its sandbox."""

import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from dns_node.diagnostics.errors import DnsNodeError
from dns_node.diagnostics.printable import printable
from dns_node.diagnostics.sd_notify import notify

UNIT: Final = "dns-node.service"
STATE_DIRECTORY: Final = "/var/lib/dns-node/"
START_FAILED: Final = "cannot start: "
"""The beginning of the status text that a node leaves with systemd when it fails to start."""

_HIDDEN: Final = ("/home", "/root", "/run/user", "/tmp", "/var/tmp")
_TIMEOUT_S: Final = 5.0


def why_unreachable() -> str:
    """Return why this user can't reach the node of the service; '' if that is unknown, or if this
    machine has no such service."""
    unit = _read_unit()
    if unit.get("LoadState") != "loaded":
        return ""
    status, state = unit.get("StatusText", ""), unit.get("ActiveState")
    if status.startswith(START_FAILED):
        return f"the service dns-node {status} Afterwards, run: sudo systemctl restart dns-node"
    if os.path.isdir(STATE_DIRECTORY) and not os.access(STATE_DIRECTORY, os.X_OK):
        return "only root may use the service dns-node. Run this command again with sudo."
    if state == "inactive":
        return "the service dns-node is stopped. Start it with: sudo systemctl start dns-node"
    if state == "failed":
        return "the service dns-node has failed; journalctl -u dns-node shows why."
    return "the service dns-node is still starting. Try again in a few seconds."


def _read_unit() -> dict[str, str]:
    if not os.path.isdir("/run/systemd/system"):
        return {}
    command = ["systemctl", "show", "--property=LoadState,ActiveState,StatusText", UNIT]
    try:
        shown = subprocess.run(command, capture_output=True, timeout=_TIMEOUT_S).stdout
    except OSError, subprocess.TimeoutExpired:
        return {}
    return dict(line.partition("=")[::2] for line in shown.decode(errors="replace").splitlines())


def describe_file_error(error: Exception) -> str:
    """Return why a file can't be read, with the remedy if the service's sandbox hides the file."""
    reason = getattr(error, "strerror", None) or str(error)
    is_service = "STATE_DIRECTORY" in os.environ  # systemd sets it for the units in deploy/.
    if is_service and isinstance(error, PermissionError | FileNotFoundError):
        for folder in _HIDDEN:
            if str(error.filename).startswith(f"{folder}/"):
                remedy = "move the file to a directory such as /etc/dns-node"
                return f"{reason} (systemd hides {folder} from the service; {remedy})"
    return reason


@contextmanager
def reporting_failed_start() -> Iterator[None]:
    """Show a DnsNodeError that leaves the block in ``systemctl status``."""
    try:
        yield
    except DnsNodeError as error:
        notify(f"STATUS={START_FAILED}{printable(str(error).splitlines()[0])}")
        raise
