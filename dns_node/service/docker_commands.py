"""Builds the `docker` commands that a node in the container image suggests."""

from shlex import quote
from typing import Final

from dns_node.config.address import Address
from dns_node.config.image import VOLUME, image_name

CONTAINER: Final = "CONTAINER"
"""Placeholder for the name of the container, which the node cannot know."""
EXEC: Final = f"docker exec -it {CONTAINER} dns-node"

_DNS_PORTS: Final = "-p 0.0.0.0:53:53/udp -p 0.0.0.0:53:53/tcp"
"""Without an address, Docker's proxy would hide the addresses of IPv6 clients."""


def on_stopped_node(*options: str) -> str:
    """Return the command that runs the image once, with the volumes of the node's container."""
    return " ".join(["docker run --rm -it --volumes-from", CONTAINER, *options, _image()])


def copy_from_volume(file: str) -> str:
    """Return the command that copies *file* from the container's working directory to its host."""
    return f"docker cp {CONTAINER}:{VOLUME}/{quote(file)} ."


def copy_to_volume(file: str) -> str:
    """Return the command that copies *file* from the host to the container's working directory."""
    return f"docker cp {quote(file)} {CONTAINER}:{VOLUME}/"


def raft_options(raft_loc: Address) -> str:
    """Return the options of `docker run` with which other nodes reach a node at *raft_loc*."""
    return f"-p {raft_loc.port}:{raft_loc.port} -e DNS_NODE_RAFT_LOC={raft_loc}"


def join_as_edge(member: str, token: str) -> str:
    """Return the command that starts an edge, which joins at the address *member*."""
    return _join(member, token)


def join_as_voter(member: str, token: str, node: str, raft_loc: Address) -> str:
    """Return the command that starts *node*, which joins at the address *member*."""
    listeners = "-e DNS_NODE_QUERY_LOC=0.0.0.0:53 -e DNS_NODE_HTTP_LOC=0.0.0.0:8080"
    return _join(member, token, raft_options(raft_loc), f"-e DNS_NODE_ID={node}", listeners)


def _join(member: str, token: str, *options: str) -> str:
    start = f"docker run -d --name dns --restart unless-stopped -v dns:{VOLUME} {_DNS_PORTS}"
    return " ".join([start, *options, f"-e DNS_NODE_JOIN={quote(member)}/{token}", _image()])


def _image() -> str:
    return quote(image_name())
