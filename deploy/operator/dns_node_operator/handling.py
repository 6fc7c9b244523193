"""What all handlers share: the clients, and the condition with which they say how it went."""

import datetime
import os
from collections.abc import Mapping
from functools import cache
from typing import Any

import kopf
from lightkube import Client

from dns_node_operator.node import Node

GROUP = "dns.dns-go.io"
VERSION = "v1alpha1"
MANAGER = "dns-node-operator"
AGAIN_S = max(1, int(os.environ.get("DNS_NODE_RESYNC_S", "60")))
"""How often every resource is compared with its cluster."""
SOON_S = min(5, AGAIN_S)
THREADS = 64
"""Enough threads to wait for several clusters that do not answer."""


@cache
def client() -> Client:
    """Return the client of the API server."""
    return Client(field_manager=MANAGER)


@cache
def node(namespace: str, name: str) -> Node:
    """Return the cluster *name*."""
    return Node(client(), namespace, name)


def compose_conditions(
    status: Mapping[str, Any], is_ready: bool, why: str, message: str
) -> list[dict[str, str]]:
    """Return the new conditions for *status*.  The time of Ready changes only with its state."""
    before = next(iter(status.get("conditions", [])), {})
    state = "True" if is_ready else "False"
    now = datetime.datetime.now(datetime.UTC).isoformat(timespec="seconds")
    since = before.get("lastTransitionTime", now) if before.get("status") == state else now
    return [{
        "type": "Ready", "status": state, "reason": why, "message": message,
        "lastTransitionTime": since,
    }]  # fmt: skip


def tell(patch: kopf.Patch, body: kopf.Body, is_ready: bool, why: str, message: str) -> None:
    """Set the condition Ready."""
    patch.status["conditions"] = compose_conditions(body.get("status", {}), is_ready, why, message)
    patch.status["observedGeneration"] = body["metadata"]["generation"]


def later(patch: kopf.Patch, body: kopf.Body, error: Exception) -> kopf.TemporaryError:
    """Say why it is not done yet, and return what makes kopf try again soon."""
    tell(patch, body, False, "Waiting", str(error))
    return kopf.TemporaryError(str(error), delay=SOON_S)
