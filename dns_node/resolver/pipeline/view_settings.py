"""The resolver settings of each view, and which views may share a cache."""

from collections.abc import Collection
from dataclasses import fields, replace
from typing import Final

import msgspec

from dns_node.config.recursion import RecursionSection
from dns_node.config.views_section import ViewSection
from dns_node.dns.answer.views import Views
from dns_node.resolver.settings import ResolverSettings
from dns_node.wire.rrset import WireName


class CachePartition(msgspec.Struct, frozen=True):
    """Identifies the local zone data that a resolver sees: our zones with the overlay of the view
    *records_of* ('' for none), and without the zones at *hidden*.

    Delegations and name server addresses in that data determine which servers are queried. So
    resolvers in different partitions may get different answers for any name, and must not share a
    cache.
    """

    records_of: str = ""
    hidden: tuple[WireName, ...] = ()

    @property
    def octets(self) -> bytes:
        """A unique encoding of the partition; empty for the default partition."""
        return b"" if self == DEFAULT_PARTITION else msgspec.msgpack.encode(self)


DEFAULT_PARTITION: Final = CachePartition()
_OTHER_KEYS: Final = (
    "name", "networks", "countries", "continents", "keys", "devices", "zones", "recursion",
    "routes", "upstreams", "within",
)  # fmt: skip
"""The keys of a view that are not blocking rules."""


def partition_of(views: Views, view_name: str, with_records: Collection[str]) -> CachePartition:
    """Return the key that identifies which of our zone data the view *view_name* sees; only views
    with equal keys may share a cache. *with_records* names the views that have their own
    records."""
    records_of = view_name if view_name in with_records else ""
    return CachePartition(records_of, tuple(sorted(views.hidden_from(view_name) & views.reserved)))


def cache_identity(
    settings: ResolverSettings,
    default: ResolverSettings,
    partition: CachePartition = DEFAULT_PARTITION,
) -> bytes:
    """Return the identity of the cache for *settings* and *partition*. It omits the routes and the
    negative trust anchors of the *default* settings, because a change of these invalidates only
    their subtrees."""
    own_routes = None if settings.routes == default.routes else settings.routes
    common = msgspec.structs.replace(settings, routes=(), negative_anchors=())
    return msgspec.json.encode((common, own_routes)) + partition.octets


def own_rules(view: ViewSection | None) -> object:
    """Return the settings of *view* that affect its policy beyond `section_for`. Views with equal
    values and equal sections give the same replies."""
    view = view or ViewSection("")
    # A reply names the zone that blocked it, and zones of blocked names are named after their view.
    has_names = view.blocked_names or any(period.blocked_names for period in view.schedule)
    keys = (each.name for each in fields(view) if each.name not in _OTHER_KEYS)
    return view.name if has_names else "", *(getattr(view, key) for key in keys)


def section_for(section: RecursionSection, view: ViewSection) -> RecursionSection:
    """Return *section* with the routes and upstreams of *view* in place of its own."""
    if view.routes is not None:
        section = replace(section, routes=view.routes)
    if view.upstreams is not None:
        forwarding = "parallel" if section.mode == "parallel" else "forwarding"
        mode = forwarding if view.upstreams else "recursive"
        section = replace(section, mode=mode, upstreams=view.upstreams, reserve_upstreams=())
    return section
