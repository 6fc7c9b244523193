"""Finds the protection that is lost where the node's settings differ from the old server's."""

from collections.abc import Collection, Iterator, Mapping
from typing import Any, Final

from dns_node.config.network_ranges import CONNECTED
from dns_node.integrations.importing.model.clients import EVERYBODY, LOOPBACK, Addresses
from dns_node.integrations.importing.model.differences import Difference, Gap

_BLOCKING: Final = frozenset((
    "device_rules",
    "recursion.policy.block_lists",
    "recursion.policy.blocked_services",
    "recursion.policy.rebinding_protection",
    "recursion.policy.safe_search",
    "recursion.policy.safe_search_youtube",
    "recursion.policy.zones",
))  # fmt: skip


def gap_without(setting: str) -> Gap | None:
    """Return the gap that is left if *setting* does not get its imported value."""
    return Gap.BLOCKS_LESS if ".".join(setting.split(".")[:3]) in _BLOCKING else None


def addresses_of(networks: Collection[str]) -> Addresses:
    """Return the addresses in the value of an access list, without the connected networks."""
    return EVERYBODY if "any" in networks else Addresses.of(*set(networks) - {CONNECTED})


def check_clients(admitted: Addresses, before: Addresses) -> Iterator[Difference]:
    """Report the other machines that are *admitted* to the resolver, but were not *before*."""
    if surplus := (admitted - before - LOOPBACK).networks():
        what = f"it admits clients that the old server refuses, such as {', '.join(surplus[:3])}."
        yield Difference("access.recursion", what, gap=Gap.ADMITS_MORE, is_intended=True)


def check_suggestions(settings: Mapping[str, Any], admitted: Addresses) -> Iterator[Difference]:
    """Report the gaps that stay until the operator applies the suggested *settings*. The clients in
    *admitted* may use the resolver now."""
    if settings.get("recursion", {}).get("policy", {}).get("zones"):
        what = "the policy zones block nothing unless each node's configuration has this setting."
        yield Difference("recursion.policy.zones", what, "See below.", gap=Gap.BLOCKS_LESS)
    if (clients := settings.get("access", {}).get("recursion")) is not None:
        yield from check_clients(admitted, addresses_of(clients))
