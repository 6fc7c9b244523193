"""Decides whether a container resolves names for private addresses by default.

A proxy or load balancer can give a private address to any client, so the image admits only
loopback. There are two exceptions: a container that only its host can reach, and a data directory
from a release before 2.0, whose image admitted the private networks.
"""

import json
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Final

from dns_node.config.cluster_settings import RECURSION
from dns_node.config.image import is_in_docker, is_published_locally
from dns_node.config.network_ranges import PRIVATE
from dns_node.config.schema import Settings
from dns_node.diagnostics.json_checksum import strip_checksum

_SHIPPED: Final = ("127.0.0.0/8", "::1/128")
"""The value of `access.recursion_default` in the files of the image and of Compose."""
_VARIABLE: Final = "DNS_NODE_ACCESS_RECURSION_DEFAULT"


def with_private_clients(
    settings: Settings, data_dir: str, environment: Mapping[str, str]
) -> Settings:
    """Return *settings*, with the private networks in the image's default if an exception applies.
    A default that the user has chosen stays as it is."""
    if settings.access.recursion_default != _SHIPPED or not is_in_docker():
        return settings
    is_chosen = _VARIABLE in environment or f"{_VARIABLE}_FILE" in environment
    if not (is_published_locally() or (not is_chosen and predates_release_2(data_dir))):
        return settings
    access = replace(settings.access, recursion_default=(*_SHIPPED, *PRIVATE))
    if RECURSION not in settings.given:
        access = replace(access, recursion=(*_SHIPPED, *PRIVATE))
    return replace(settings, access=access)


def predates_release_2(data_dir: str) -> bool:
    """Return whether ``node.json`` shows that a release before 2.0 has created *data_dir*."""
    try:
        identity = json.loads(strip_checksum(Path(data_dir, "node.json").read_bytes()))
    except OSError, ValueError:
        return False
    return isinstance(identity, dict) and "format" in identity and not identity.get("is_since_2")
