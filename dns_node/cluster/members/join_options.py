"""Options and environment variables for joining: the cluster address, the token and the node id.

`DNS_NODE_JOIN` may contain both the address of a member and the token, as `HOST:PORT/TOKEN`;
`DNS_NODE_JOIN_FILE` may name a file with the same text. An edge needs no other configuration: a
node that joins without an id becomes an edge and generates its own id.
"""

import os
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from random import Random
from typing import Final

from dns_node.config.image import image_name
from dns_node.config.launch import UNNAMED, Arguments, JoinOptions, Launch, prepare
from dns_node.config.secret_input import SecretSpec, find_secret, read_secret
from dns_node.diagnostics.errors import InputError, Problem
lazy from dns_node.cluster.members.edge_names import is_site, make_edge_name
lazy from dns_node.cluster.members.identity import find_node, has_joined, open_identity

TOKEN: Final = SecretSpec("join token", "--token-file", "DNS_NODE_JOIN_TOKEN")
JOIN: Final = SecretSpec("address of a cluster", "--join", "DNS_NODE_JOIN")
ROLE: Final = "DNS_NODE_ROLE"
SITE: Final = "DNS_NODE_SITE"
"""Environment variable for the location of an edge, which becomes part of its generated id."""


def find_join() -> JoinOptions | None:
    """Return the cluster address and join token from the environment, or None if they are not set.
    Raises InputError if the value is malformed or the file that holds it can't be read."""
    text = find_secret(JOIN, None)
    member, _, token = (text or "").partition("/")
    return JoinOptions(member, token) if member else None


def with_name(arguments: Arguments, rng: Random) -> Arguments:
    """Return *arguments* with the node id filled in.

    A node that joins without an id becomes an edge; its id is generated once and kept in its data
    directory. Raises InputError if `DNS_NODE_SITE` or the configuration is invalid, or the data
    directory can't be read.
    """
    if arguments.node_id is not None or not arguments.join:
        return arguments
    if _joins_as_node_0(arguments):
        return replace(arguments, node_id="0")
    site = os.environ.get(SITE, "")
    if site and not is_site(site):
        raise InputError([Problem(SITE, f"{site!r} is not 1 to 14 of a-z, 0-9 and -.")])
    environment: Mapping[str, str] = {ROLE: "edge", **arguments.environment}
    arguments = replace(arguments, node_id=UNNAMED, environment=environment)
    data_dir = prepare(arguments).node.data_dir
    name = find_node(Path(data_dir)) or make_edge_name(rng.randbytes, site)
    return replace(arguments, node_id=name, data_dir=data_dir)


def _joins_as_node_0(arguments: Arguments) -> bool:
    """Return whether a joining node without an id has the image's default id. It does if node 0
    has an address for other nodes, or has joined before."""
    if not image_name() or "DNS_NODE_ID" in os.environ:
        return False
    try:
        node = prepare(replace(arguments, node_id="0", join="")).node
    except InputError:
        return False
    path = Path(node.data_dir)
    has_joined = find_node(path) == "0" and not open_identity(path).has_begun_alone
    return has_joined or not node.raft_loc.is_loopback


def check_alone(launch: Launch) -> Launch:
    """Check that *launch* does not start a member of a larger cluster as a single-node cluster, and
    return it unchanged.

    Raises InputError if it does, because the node would listen at addresses that the other members
    don't know.
    """
    arguments = launch.arguments
    if arguments.data_dir is None or arguments.config is not None or launch.join is not None:
        return launch
    path = Path(launch.node.data_dir)
    identity = open_identity(path) if (path / "node.json").exists() else None
    if identity is None or identity.has_begun_alone:
        return launch
    what = "is the data directory of a node that has joined a cluster."
    hint = "Add --join HOST:PORT and its addresses, as when it joined (without a token)."
    raise InputError([Problem(str(path), what, hint)])


def for_ctl(arguments: Arguments) -> Arguments:
    """Return *arguments* for the control client. If they name no node and the environment
    configures a join, select the edge on this machine."""
    if arguments.node_id is not None or not _is_in_environment(JOIN):
        return arguments
    return replace(arguments, node_id="0" if _joins_as_node_0(arguments) else UNNAMED)


def with_token(launch: Launch, file: str | None, given: str = "") -> Launch:
    """Return *launch* with the join token filled in.

    The token comes from *file*, from `DNS_NODE_JOIN_TOKEN`, from *given* (the token part of
    `HOST:PORT/TOKEN`), or from a prompt. A node that has already joined needs no token, but an edge
    that the cluster has removed uses *given* to rejoin. Raises InputError when there is a token but
    no cluster address.
    """
    is_given = file is not None or _is_in_environment(TOKEN)
    if launch.join is None and not is_given:
        return launch
    if launch.join is not None and given and not is_given:
        return replace(launch, join=replace(launch.join, token=given))
    if has_joined(Path(launch.node.data_dir)):
        return launch
    if launch.join is None:
        where = TOKEN.option if file is not None else TOKEN.variable
        what = "there is a join token, but no cluster to join."
        raise InputError([Problem(where, what, "Add --join HOST:PORT, or leave out the token.")])
    return replace(launch, join=replace(launch.join, token=read_secret(TOKEN, file)))


def _is_in_environment(wanted: SecretSpec) -> bool:
    """Return whether an environment variable holds the secret *wanted*, or names a file that
    does."""
    return any(os.environ.get(f"{wanted.variable}{end}") for end in ("", "_FILE"))
