"""The definitions of services such as YouTube, in the format of AdGuard's ``services.json``.

Each node keeps the last definitions that it has downloaded. Each blocked service is a policy zone.
"""

from pathlib import Path
from typing import Final

import msgspec

from dns_node.diagnostics.decoding_errors import describe_decoding_error
from dns_node.resolver.feeds.policy_tables import definitions_path
from dns_node.wire.rrset import WireName

DEFAULT_URL: Final = "https://adguardteam.github.io/HostlistsRegistry/assets/services.json"
SERVICE_SUFFIX: Final = "blocked-service."


class Service(msgspec.Struct, frozen=True):
    """A service, and the *rules* that block it, which are lines of a block list."""

    id: str
    rules: list[str]
    name: str = ""


class _Definitions(msgspec.Struct):
    blocked_services: list[Service]


def service_zone_name(service_id: str) -> str:
    """Return the name of the policy zone that blocks a service."""
    return f"{service_id}.{SERVICE_SUFFIX}"


def parse_services(octets: bytes) -> dict[str, Service]:
    """Return the services that the JSON *octets* define, by id. Raises ValueError."""
    try:
        services = msgspec.json.decode(octets, type=_Definitions).blocked_services
    except (msgspec.MsgspecError, RecursionError) as error:
        why = describe_decoding_error(error, "the file")
        raise ValueError(f"it is not in the format of services.json ({why})") from None
    if not services:
        raise ValueError("it defines no services")
    return {each.id.lower(): each for each in services}


def stored_services(directory: Path, apex: WireName) -> dict[str, Service]:
    """Return the services last downloaded from the source *apex*; none before the first time."""
    try:
        return parse_services(definitions_path(directory, apex).read_bytes())
    except OSError, ValueError:
        return {}
