"""`views`: groups of clients that get their own answers."""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from dns_node.config.block_lists import (
    allow_list,
    allowed_name,
    block_list,
    blocked_name,
    service_id,
    whole_domain,
)
from dns_node.config.countries import country
from dns_node.config.device_rules import DeviceRules
from dns_node.config.devices_section import device_reference
from dns_node.config.network_ranges import plain_span
from dns_node.config.recursion import RecursionSection, RouteSection, route_list
from dns_node.config.schedules import Period, instant, schedule
from dns_node.config.temporary_rules import TemporaryRule, temporary_rules_setting, turned_on
from dns_node.config.typed_values import (
    Networks,
    ParseContext,
    Shape,
    boolean,
    choice,
    client_network,
    list_of,
    optional,
    plain_name,
    setting,
    shown_json,
)
from dns_node.config.upstream import Upstream, domain_name, upstream

VIEW_NAME = "[a-z0-9_][a-z0-9_-]{0,62}"
"""Pattern for valid view names. The state machine checks it too, so changing it requires a new
store schema."""
NESTING_SINCE = 19
CLIENT_KEYS = ("networks", "devices", "countries", "continents", "keys")
"""The keys that select the clients of a view."""


def _matching(pattern: str, expected: str) -> Shape:
    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if isinstance(value, str) and re.fullmatch(pattern, value):
            return value
        return reading.refuse(path, f"expected {expected}, found {shown_json(value)}.")

    return Shape(expected, read)


def _outer_view() -> Shape:
    inner = _matching(VIEW_NAME, "the name of a view, or false")

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if value is None or value is False:
            return None
        return inner.read(value, path, reading)

    return Shape(inner.expected, read, is_text=True)


def _zone_name() -> Shape:
    inner = plain_name(domain_name(), "Each private zone needs an entry of its own.")

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if value in ("any", "all"):
            reading.warn(path, f'"{value}" is taken as a name.', "List the zones by their names.")
        return inner.read(value, path, reading)

    return Shape(inner.expected, read)


def _view_network() -> Shape:
    inner = client_network()

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        # Networks that begin with a zero may need a warning.
        is_plain = isinstance(value, str) and value[:1] != "0" and plain_span(value)
        return value if is_plain else inner.read(value, path, reading)

    return Shape(inner.expected, read)


@dataclass(frozen=True, slots=True)
class ViewSection:
    """One of `views`: a group of clients, with its private zones and resolver settings."""

    name: str = setting(_matching(VIEW_NAME, 'a name like "office", in lower case'))
    """The name of the view."""
    networks: Networks = setting(list_of(_view_network()), [])
    """The networks of the view's clients."""
    countries: tuple[str, ...] = setting(list_of(country()), [])
    """Clients in these countries belong to the view."""
    continents: tuple[str, ...] = setting(
        list_of(choice("AF", "AN", "AS", "EU", "NA", "OC", "SA")), []
    )
    """Clients on these continents belong to the view."""
    keys: tuple[str, ...] = setting(list_of(domain_name()), [])
    """Requests that are signed with one of these TSIG keys belong to the view, wherever they come
    from."""
    devices: tuple[str, ...] = setting(list_of(device_reference()), [])
    """These devices belong to the view, whatever their network. Write names from `devices`, ids,
    MAC addresses or IP addresses."""
    within: str | None = setting(_outer_view(), None)
    """The view whose records, private zones, upstreams and rules this view inherits. For a new
    view, the default is the view that had its clients; false prevents that. A configuration file
    can't have this key."""
    zones: tuple[str, ...] = setting(list_of(_zone_name()), [])
    """Private zones that exist for this view. They stay private until `ZONE publish`."""
    recursion: bool | None = setting(optional(boolean()), None)
    """Whether the view's clients may use the resolver. By default, `access.recursion` decides."""
    block_lists: tuple[str, ...] | None = setting(optional(list_of(block_list())), None)
    """The view's block lists. By default, `recursion.policy.block_lists` applies."""
    extra_block_lists: tuple[str, ...] = setting(list_of(block_list()), [])
    """Block lists in addition to the view's `block_lists`, or to those of the cluster."""
    allowed_names: tuple[str, ...] = setting(list_of(allowed_name()), [])
    """Names that are never blocked in this view, in addition to
    `recursion.policy.allowed_names`."""
    allow_lists: tuple[str, ...] = setting(list_of(allow_list()), [])
    """Lists of names that are never blocked in this view, in addition to
    `recursion.policy.allow_lists`."""
    blocked_names: tuple[str, ...] = setting(list_of(blocked_name()), [])
    """Names that are blocked in this view. The view's allowed and blocked names take precedence
    over those of the cluster."""
    blocked_services: tuple[str, ...] = setting(list_of(service_id()), [])
    """Services that are blocked in this view, in addition to those of the cluster."""
    exempt_services: tuple[str, ...] = setting(list_of(service_id()), [])
    """Services in `recursion.policy.blocked_services` that are not blocked in this view."""
    disabled_lists: tuple[str, ...] = setting(list_of(block_list()), [])
    """Block lists and allow lists that are switched off in this view."""
    schedule: tuple[Period, ...] = setting(schedule(), [])
    """Periods of the week with more blocking."""
    temporary_rules: tuple[TemporaryRule, ...] = temporary_rules_setting()
    paused_until: str | None = setting(optional(instant()), None)
    """Until this time, block lists, blocked names and the schedule block nothing in this view."""
    pause_keeps_own_rules: bool = setting(boolean(), True)
    """Whether the pause leaves the rules of single devices in force."""
    bedtime_lifted_until: str | None = setting(optional(instant()), None)
    """Until this time, the periods with `block_all` block nothing."""
    safe_search: bool | None = setting(optional(boolean()), None)
    """Whether the view's clients get safe search. By default, `recursion.policy.safe_search`
    decides."""
    safe_search_youtube: bool | None = setting(optional(boolean()), None)
    """Whether the view's safe search includes YouTube's restricted mode. By default, the cluster's
    setting applies."""
    filter_aaaa: bool | None = setting(optional(boolean()), None)
    """Whether AAAA records are removed from all resolved answers. By default, the cluster's setting
    applies. If this is false, the view also ignores the cluster's `filter_aaaa_names`."""
    filter_aaaa_names: tuple[str, ...] = setting(list_of(whole_domain()), [])
    """Further domains whose AAAA records are removed."""
    routes: tuple[RouteSection, ...] | None = setting(optional(route_list()), None)
    """The view's routes. By default, `recursion.routes` applies."""
    upstreams: tuple[Upstream, ...] | None = setting(optional(list_of(upstream())), None)
    """The resolvers to which the view's questions are forwarded. With an empty list, questions are
    resolved from the root. By default, the settings under `recursion` apply."""

    @property
    def resolver_keys(self) -> list[str]:
        """The names of the keys that this view sets and that have an effect only if its clients may
        use recursion."""
        keys = (
            "block_lists", "allowed_names", "allow_lists", "routes", "upstreams",
            "extra_block_lists", "blocked_names", "schedule", "safe_search", "blocked_services",
            "filter_aaaa", "filter_aaaa_names", "temporary_rules",
        )  # fmt: skip
        return [key for key in keys if getattr(self, key)]

    @property
    def path(self) -> str:
        """The place of the view in the settings, for messages."""
        return f"views.{self.name}"

    @property
    def block_lists_by_key(self) -> dict[str, tuple[str, ...]]:
        """The block lists that the view itself names, by the key that names them."""
        return {
            "block_lists": self.block_lists or (),
            "extra_block_lists": self.extra_block_lists,
            "schedule": tuple(entry for period in self.schedule for entry in period.block_lists),
            "temporary_rules": turned_on(self.temporary_rules, "block_list"),
        }


Group = ViewSection | DeviceRules
"""The blocking rules of some clients, which add to those in `recursion.policy`."""


def is_resolving(clients: Networks, views: Iterable[ViewSection]) -> bool:
    """Return whether recursion is enabled for anybody: for *clients*, or for one of *views*."""
    return bool(clients) or any(view.recursion for view in views)


def all_block_lists(recursion: RecursionSection, groups: Iterable[Group]) -> list[str]:
    """Return the block lists of *recursion* and of all *groups*, each once."""
    own = (
        entry for each in groups for lists in each.block_lists_by_key.values() for entry in lists
    )
    temporary = turned_on(recursion.policy.temporary_rules, "block_list")
    return list(dict.fromkeys((*recursion.policy.block_lists, *temporary, *own)))


def all_services(recursion: RecursionSection, groups: Iterable[Group]) -> list[str]:
    """Return the ids of the services that *recursion* or any of *groups* blocks at any time."""
    found = set(recursion.policy.blocked_services)
    found.update(turned_on(recursion.policy.temporary_rules, "service"))
    for group in groups:
        found.update(turned_on(group.temporary_rules, "service"))
        found.update(group.blocked_services, *(each.blocked_services for each in group.schedule))
    return sorted(found)
