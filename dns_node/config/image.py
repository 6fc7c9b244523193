"""Recognizes the project's container image, in which some defaults and hints differ."""

import os
from typing import Final

IMAGE_UID: Final = 65532
VOLUME: Final = "/var/lib/dns-node"


def image_name() -> str:
    """Return the name of the container image in which this process runs, or ''."""
    return os.environ.get("DNS_NODE_IMAGE", "")


def is_in_docker() -> bool:
    """Return whether people manage this node with `docker` or a compatible command."""
    return bool(image_name()) and "KUBERNETES_SERVICE_HOST" not in os.environ


def is_published_locally() -> bool:
    """Return whether the container's DNS ports are published only at the host's loopback address.
    A container can't see that, so the command that starts it has to say it."""
    return os.environ.get("DNS_NODE_PUBLISHED_AT") in ("127.0.0.1", "::1", "[::1]")
