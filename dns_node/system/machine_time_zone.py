"""Finds the IANA name of the machine's time zone, which other machines understand too."""

import os

from dns_node.diagnostics.logs import find_time_zone


def machine_time_zone() -> str:
    """Return the name of the time zone that `TZ` or the link /etc/localtime names, or else UTC."""
    source = os.environ.get("TZ", "/etc/localtime").removeprefix(":")
    name = os.path.realpath(source).rpartition("zoneinfo/")[2] if source[:1] == "/" else source
    return name if find_time_zone(name) and not name.endswith("UTC") else "UTC"
