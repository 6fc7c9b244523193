"""Checks that concern several keys of a configuration."""

import pwd
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from dns_node.config.address import Address
from dns_node.config.nodes import NodeEntry, member_role
from dns_node.config.schema import Settings
from dns_node.config.trust_anchors import advise_anchors
from dns_node.diagnostics.errors import Problem
from dns_node.wire.transport import ENCRYPTED

_QUIC_KEYS: Final = [each.port_key for each in ENCRYPTED if each.is_quic]


def check_consistency(settings: Settings) -> tuple[list[Problem], list[str]]:
    """Return every contradiction in *settings*, and advice on settings that work but may
    surprise."""
    problems = [
        *_check_query_locs(settings),
        *_check_quic_locs(settings),
        *_check_kv_locs(settings),
        *_check_ports(settings),
        *_check_directories(settings),
        *_check_user(settings),
        *_check_views(settings),
    ]
    return problems, list(_advise(settings))


def _check_views(settings: Settings) -> Iterator[Problem]:
    for number, view in enumerate(settings.views):
        if view.within:
            what = "only the cluster's views can lie within each other, as all nodes share records."
            hint = "Remove views from the file, and set them with SETTINGS views."
            yield Problem(f"views.{number}.within", what, hint)


def _check_query_locs(settings: Settings) -> Iterator[Problem]:
    for node_id, entry in settings.nodes.items():
        if bool(entry.query_loc) == (entry.role == "witness"):
            what = "a witness does not serve DNS." if entry.query_loc else "has no address."
            hint = "Leave it out." if entry.query_loc else 'For example "192.0.2.1:53".'
            yield Problem(f"nodes.{node_id}.query_loc", what, hint)
        for key in (each.port_key for each in ENCRYPTED):
            if getattr(entry, key) and entry.role == "witness":
                what = "a witness does not serve DNS."
                yield Problem(f"nodes.{node_id}.{key}", what, "Leave it out.")


def _check_quic_locs(settings: Settings) -> Iterator[Problem]:
    for node_id, entry in settings.nodes.items():
        for key in _QUIC_KEYS:
            if any(address.port == 53 for address in getattr(entry, key)):
                yield Problem(
                    f"nodes.{node_id}.{key}",
                    "QUIC must not use port 53 (RFC 9250 section 4.1.1).",
                    "The usual ports are 853 for quic_loc and 443 for http3_loc.",
                )


def _check_kv_locs(settings: Settings) -> Iterator[Problem]:
    for node_id, entry in settings.nodes.items():
        reachable = [address for address in entry.kv_loc if not address.is_loopback]
        if reachable and settings.access.kv is None:
            yield Problem(
                f"nodes.{node_id}.kv_loc",
                f"{reachable[0]} can be reached from other machines, and the kv protocol asks for "
                "no password.",
                "Use a loopback address, or list in access.kv the networks that may use it.",
            )


def _listeners(entry: NodeEntry) -> list[tuple[str, Address]]:
    found = [("raft_loc", entry.raft_loc)]
    if entry.raft_listen is not None:
        found = [("raft_listen", entry.raft_listen)]
    encrypted = [each.port_key for each in ENCRYPTED]
    for key in ("query_loc", *encrypted, "kv_loc", "http_loc", "directadmin_loc", "metrics_loc"):
        found += [(f"{key} {address}", address) for address in getattr(entry, key)]
    return found


def _check_ports(settings: Settings) -> Iterator[Problem]:
    """Yield a problem for each pair of listeners that need the same port.

    Addresses of two nodes conflict only if their Raft addresses show that both nodes run on one
    machine. Several machines may list the same floating or anycast address.
    """
    listeners = [
        (node_id, entry, key, address)
        for node_id, entry in settings.nodes.items()
        for key, address in _listeners(entry)
    ]
    for index, (node_id, entry, key, address) in enumerate(listeners):
        for other_id, other_entry, other_key, other in listeners[:index]:
            is_shared = _protocols(key) & _protocols(other_key)
            if is_shared and _share_machine(entry, other_entry) and _collide(address, other):
                yield Problem(
                    f"nodes.{node_id}.{key.split()[0]}",
                    f"{address} is taken by nodes.{other_id}.{other_key.split()[0]} ({other}).",
                    "Give one of them another port.",
                )


def find_tcp_listener(entry: NodeEntry, addresses: Sequence[Address]) -> str:
    """Return the key of the TCP listener in *entry* that conflicts with one of *addresses*; '' if
    there is no conflict."""
    for key, own in _listeners(entry):
        if "tcp" in _protocols(key) and any(_collide(own, each) for each in addresses):
            return key.split()[0]
    return ""


def _protocols(listener: str) -> set[str]:
    key = listener.split()[0]
    if key == "query_loc":
        return {"udp", "tcp"}
    return {"udp"} if key in _QUIC_KEYS else {"tcp"}


def _share_machine(one: NodeEntry, other: NodeEntry) -> bool:
    places = one.raft_loc, other.raft_loc
    return places[0].host == places[1].host or all(place.is_loopback for place in places)


def _collide(one: Address, other: Address) -> bool:
    if one.port != other.port or one.is_ipv6 != other.is_ipv6:
        return False
    return one.host == other.host or one.is_wildcard or other.is_wildcard


def _check_directories(settings: Settings) -> Iterator[Problem]:
    taken: dict[str, str] = {}
    for node_id in settings.nodes:
        data_dir = settings.node(node_id).data_dir
        if data_dir in taken:
            yield Problem(
                f"nodes.{node_id}.data_dir",
                f"{data_dir} is the data directory of node {taken[data_dir]} too.",
                'Write "{id}" into data_dir, or give each node its own.',
            )
        taken[data_dir] = node_id


def _check_user(settings: Settings) -> Iterator[Problem]:
    if settings.user is None:
        return
    try:
        pwd.getpwnam(settings.user)
    except KeyError:
        yield Problem(
            "user", f'there is no user "{settings.user}" here.', "Create it, or remove the key."
        )


def _advise(settings: Settings) -> Iterator[str]:
    yield from advise_anchors(settings.recursion)
    roles = {node_id: member_role(entry.role) for node_id, entry in settings.nodes.items()}
    voters = [node_id for node_id, role in roles.items() if role == "voter"]
    if settings.nodes and not voters:
        yield "nodes: none of them is a voter, so they can join a cluster but not form one."
    advice = advise_voters(voters)
    if advice:
        yield f"nodes: {advice}"


def advise_sites(sites: Mapping[str, Sequence[str]], voters: Sequence[str]) -> str:
    """Return a warning about the first site whose loss would leave the *voters* without a majority;
    '' if there is no such site. *sites* maps each site to its node ids."""
    for site, nodes in sites.items():
        rest = [node for node in voters if node not in nodes]
        if len(rest) * 2 <= len(voters) and len(rest) < len(voters):
            return (
                f"{len(voters) - len(rest)} of {len(voters)} voters are at the site {site}. If it "
                "is lost, no change can be made until it is back (DNS is still answered). No site "
                "should have half of the voters: run a witness at a third one."
            )
    return ""


def advise_voters(voters: Sequence[str]) -> str:
    """Return a warning about fault tolerance if the number of *voters* is even; otherwise ''."""
    if len(voters) == 2:
        return (
            f"2 voters ({' and '.join(voters)}) tolerate no failure: if either is lost no change "
            "can be made (DNS is still answered), and a majority can't form again without "
            "it. Add a third voter or a witness. If you sign no zones, you can also make one of "
            "them a learner."
        )
    if len(voters) and len(voters) % 2 == 0:
        failures = len(voters) // 2 - 1
        return (
            f"{len(voters)} voters tolerate {failures} failure{'s' * (failures > 1)}, as "
            f"{len(voters) - 1} do, but need a larger majority. An odd number is better: add a "
            "voter, or make one of them a learner or an edge."
        )
    return ""
