"""Finds settings that have no effect because their clients are refused or never recognized."""

from collections.abc import Iterator, Sequence
from typing import Final

from dns_node.config.devices_section import (
    IGNORED_CLIENTS,
    UNCOUNTED_CLIENTS,
    Devices,
    DeviceSection,
    is_network,
    parse_id,
    parse_mac,
)
from dns_node.config.network_ranges import CONNECTED, spans_of
from dns_node.config.views_section import ViewSection
from dns_node.config.worker_settings import Access, Logging
from dns_node.diagnostics.errors import NeedsForce, Problem
from dns_node.diagnostics.messages import Hint
from dns_node.diagnostics.suggestions import did_you_mean

QUERY: Final = "access.query"


def find_refused_networks(access: Access) -> list[str]:
    """Return the networks of `access.recursion` that `access.query` refuses, except defaults."""
    if "any" in access.query:
        return []
    defaults = (*Access().recursion, *(access.recursion_default or ()))
    return [n for n in access.recursion if n not in defaults and not _overlap((n,), access.query)]


def find_unserved_clients(access: Access, views: Sequence[ViewSection]) -> Iterator[Problem]:
    """Yield the networks of `access.recursion` and the keys of *views* that apply to no client."""
    for network in find_refused_networks(access):
        what = f"{network} gets no answers, because access.query does not include it."
        yield Problem("access.recursion", what, "Add it to access.query.")
    for view in views:
        if not view.resolver_keys or view.recursion:
            continue
        has_only_networks = not (view.countries or view.continents or view.keys or view.devices)
        if view.recursion is False or (
            has_only_networks and not _overlap(view.networks, access.recursion)
        ):
            key = view.resolver_keys[0]
            what = f"no names are resolved for the view {view.name}, so {key} has no effect."
            hint = f"Remove it, or set views.{view.name}.recursion to true."
            yield Problem(f"views.{view.name}.{key}", what, hint)


def find_unmatched_devices(
    access: Access, sections: Sequence[DeviceSection], views: Sequence[ViewSection]
) -> Iterator[Problem]:
    """Yield the items of the *views*' `devices` that never match, or only with a restriction."""
    devices = Devices(sections)
    assigned = devices.assign((view.name, view.devices) for view in views)
    admits_lan = access.routers or set(access.recursion) - set(Access().recursion)
    for view in views:
        here = f"views.{view.name}.devices"
        for item in view.devices:
            identifiers = devices.identifiers_of(item)
            if not identifiers:
                near = did_you_mean(item, (each.name for each in sections))
                hint = near or "Add it to the setting devices. Write an id in lower case."
                yield (NeedsForce if near else Problem)(here, f"there is no device {item}.", hint)
            elif (first := assigned[identifiers[0]]) != view.name:
                what = f"{item} belongs to the view {first} already."
                yield Problem(here, what, "Remove it from one of them.")
            elif view.zones and not admits_lan and all(map(parse_mac, identifiers)):
                what = (
                    f"the MAC address of {item} opens private zones only at addresses that may use "
                    "the resolver."
                )
                yield Problem(here, what, "Add its network to access.recursion.")
            elif view.zones and any(map(parse_id, identifiers)):
                what = (
                    f"an id never opens private zones, so the id of {item} counts only at "
                    "addresses that see the zones of this view anyway."
                )
                yield Problem(here, what, "Elsewhere, use a view without zones and without within.")


def find_unknown_ignored_clients(
    logging: Logging, sections: Sequence[DeviceSection], views: Sequence[ViewSection]
) -> Iterator[Problem]:
    """Yield the ignored and uncounted clients that are names or ids of no device."""
    devices = Devices(sections)
    in_views = {item for view in views for item in view.devices if item == parse_id(item)}
    items = [(IGNORED_CLIENTS, item) for item in logging.ignored_clients]
    items += [(UNCOUNTED_CLIENTS, item) for item in logging.uncounted_clients]
    for key, item in items:
        if not (is_network(item) or parse_mac(item) or devices.named(item) or item in in_views):
            near = did_you_mean(item, (each.name for each in sections))
            yield (NeedsForce if near else Problem)(
                key,
                f"there is no device {item}, so no queries are left out for it.",
                near
                or Hint(
                    "Give the device this name with DEVICE add, or list its address.",
                    page="Give the device this name, or list its address.",
                ),
            )


def _overlap(networks: Sequence[str], others: Sequence[str]) -> bool:
    """Return whether any of *networks* may overlap any of *others*."""
    if networks and others and CONNECTED in (*networks, *others):
        return True
    spans = sorted(
        (*span, is_other)
        for is_other, texts in enumerate((networks, others))
        for text in texts
        for span in spans_of(text)
    )
    ends: dict[tuple[int, int], int] = {}
    for size, first, end, is_other in spans:
        if first < ends.get((size, 1 - is_other), 0):
            return True
        ends[size, is_other] = max(end, ends.get((size, is_other), 0))
    return False
