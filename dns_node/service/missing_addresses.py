"""Finds the DNS addresses at which a node listens although its machine does not have them now."""

from dns_node.config.address import Address
from dns_node.config.nodes import NodeSettings
from dns_node.system.local_addresses import is_local_address


def missing_addresses(node: NodeSettings) -> list[Address]:
    """Return the addresses for plain and encrypted DNS that the machine of *node* lacks."""
    encrypted = (place for places in node.encrypted.values() for place in places)
    return [place for place in dict.fromkeys([*node.query_loc, *encrypted]) if _is_missing(place)]


def is_unreachable(node: NodeSettings) -> bool:
    """Return whether other machines are meant to query *node*, but its machine has none of the
    addresses for that."""
    public = [place for place in node.query_loc if not place.is_loopback]
    return bool(public) and all(map(_is_missing, public))


def _is_missing(place: Address) -> bool:
    return not (place.is_wildcard or place.is_loopback or is_local_address(place.host))
