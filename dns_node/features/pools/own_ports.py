"""Detects health checks that would connect to one of the cluster's own ports."""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import suppress

from dns_node.config.address import Address, parse_address
from dns_node.config.nodes import NodeSettings
from dns_node.config.schema import Settings
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.messages import Message
from dns_node.features.pools.votes import Report
from dns_node.store.rows import Member
from dns_node.system.local_addresses import is_local_address


def places_of(node: NodeSettings) -> tuple[Address, ...]:
    """Return every address at which *node* listens."""
    others = (*node.encrypted.values(), *node.listeners.values())
    return node.raft_loc, node.raft_listen, *node.query_loc, *(a for each in others for a in each)


def listens_at(places: Iterable[Address], target: Address, is_its: Callable[[str], bool]) -> bool:
    """Return whether a node with the listen addresses *places* listens at *target*.

    *is_its* says whether an IP address belongs to that node's machine.  A wildcard or host name in
    *places* is assumed to cover all of the machine's addresses.
    """
    return any(
        place.host == target.host
        or (place.is_wildcard or place.is_name)
        and (target.is_loopback or is_its(target.host))
        for place in places
        if place.port == target.port
    )


def find_known_owners(
    targets: Iterable[str], settings: Settings, members: Iterable[Member]
) -> dict[str, str]:
    """Map each of *targets* that is a cluster port to its node, according to the configuration and
    the *members* table.  The result may be incomplete: only each member itself knows all its ports
    and addresses."""
    known = [
        (node, places, {place.host for place in places})
        for node, places in _known_places(settings, members)
    ]
    ports = {place.port for _, places, _ in known for place in places}
    return {
        str(target): node
        for target in map(parse_address, targets)
        if target.port in ports
        for node, places, hosts in known
        if listens_at(places, target, hosts.__contains__)
    }


def settle_owners(
    targets: Collection[str], before: Mapping[str, str], reports: Mapping[str, Report | str]
) -> dict[str, str]:
    """Return the health check *targets* that are the cluster's own ports, each mapped to the node
    that reported listening there. A node that did not report keeps its entries from *before*."""
    wanted = set(targets)
    kept = {at: n for at, n in before.items() if at in wanted and isinstance(reports.get(n), str)}
    told = ((node, each.own) for node, each in reports.items() if isinstance(each, Report))
    return kept | {at: node for node, own in told for at in own if at in wanted}


def _known_places(
    settings: Settings, members: Iterable[Member]
) -> Iterator[tuple[str, tuple[Address, ...]]]:
    yield from ((node, places_of(settings.node(node))) for node in settings.nodes)
    for member in members:
        with suppress(ValueError):
            yield member.node, (parse_address(member.raft_loc, may_be_name=True),)


def find_own(node: NodeSettings, targets: Iterable[str]) -> tuple[str, ...]:
    """Return the health check *targets* (address and port) at which this node itself listens."""
    places, found = places_of(node), []
    for target in targets:
        with suppress(ValueError):
            if listens_at(places, parse_address(target), is_local_address):
                found.append(target)
    return tuple(found)


def own_port_problem(target: str, node: str) -> Problem:
    """Return the problem that the *target* of a health check is a port of the member *node*."""
    fallback = "checks never go to the cluster itself."
    return Problem(target, Message.private(f"{describe_owned(node)}.", fallback))


def describe_owned(node: str) -> str:
    """Return the error message for a health check aimed at a port of the cluster node *node*."""
    return f"that is a port of node {node}, and checks never go to the cluster itself"
