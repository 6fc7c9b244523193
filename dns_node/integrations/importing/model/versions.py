"""Merges the variants that a zone has in another nameserver's views into one zone."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from dns_node.integrations.importing.model.clients import EVERYBODY, Addresses, Clients
from dns_node.integrations.importing.model.configuration import (
    ConfiguredZone,
    Grant,
    ProblemReporter,
    Version,
)
from dns_node.wire.key_names import canonical_key_name


def join_versions(versions: Sequence[Version], leave: ProblemReporter) -> ConfiguredZone:
    """Return one zone with all *versions* and the union of their grants. The zone is private unless
    the first version applies to all clients in no view. *leave* records problems."""
    first = versions[0]
    is_private = bool(first.view) or first.among is not None
    kept = [each for each in versions if each.zone.primaries == first.zone.primaries]
    for lost in (each for each in versions if each not in kept):
        effect = "goes without it" if is_private else "gets the public version"
        what = f"a secondary zone can't differ between views, so the view {lost.view} {effect}."
        leave(lost.zone.where, what, first.zone.apex)
    return replace(
        first.zone,
        grants=tuple(dict.fromkeys(grant for each in kept for grant in each.zone.grants)),
        notified=tuple(dict.fromkeys(server for each in kept for server in each.zone.notified)),
        versions=tuple(kept if is_private else kept[1:]),
        is_private=is_private,
    )


def within(zone: ConfiguredZone, clients: Clients) -> ConfiguredZone:
    """Return a view's *zone* with its grants restricted to the view's *clients*. Otherwise, other
    clients would gain these rights on the base zone."""
    grants = (found for grant in zone.grants for found in _narrowed(grant, clients))
    return replace(zone, grants=tuple(grants))


def _narrowed(grant: Grant, clients: Clients) -> Iterator[Grant]:
    stated = Addresses.of(*grant.networks) if grant.networks else EVERYBODY
    if stated <= clients.addresses or canonical_key_name(grant.key) in clients.keys:
        yield grant
        return
    if inside := stated & clients.addresses:
        yield replace(grant, networks=tuple(inside.networks()))
    if not grant.key:
        yield from (replace(grant, key=key) for key in clients.keys)
