"""A cluster of dns-node as the operator reaches it: by HTTPS, with what its Secrets hold."""

import os
import threading
from collections.abc import Collection
from http.client import HTTPException
from typing import Any

from lightkube import Client
from lightkube.resources.core_v1 import Secret, Service

from dns_node_operator.cluster_secrets import Refused, Server, value_of

URL = os.environ.get("DNS_NODE_URL", "https://{name}-http.{namespace}.svc")


class NotThere(Exception):
    """There is no such cluster, or it does not answer yet; the text says what is missing."""


class NoCluster(NotThere):
    """Kubernetes has no Service of such a cluster: it was not made yet, or is gone."""


def find_clusters(client: Client, namespace: str, name: str = "") -> dict[str, str]:
    """Return the names of the clusters in the namespace, or only *name*, each with the UID of its
    Service: a later cluster of the same name has another one.  Raises NoCluster without any.  The
    name comes from a resource, and becomes a part of URLs: only one that exists may."""
    labels = {"app.kubernetes.io/component": "http"}
    found = {
        service.metadata.name.removesuffix("-http"): service.metadata.uid
        for service in client.list(Service, namespace=namespace, labels=labels)
    }
    if not found:
        raise NoCluster(f"there is no cluster of dns-node in the namespace {namespace}")
    return {choose_cluster(found, namespace, name): found[name]} if name else found


def choose_cluster(found: Collection[str], namespace: str, name: str) -> str:
    """Return *name* if it is among the clusters *found*, or without a name the only cluster.
    Raises NotThere."""
    if name and name not in found:
        raise NoCluster(f"there is no cluster {name} in the namespace {namespace}")
    if not name and len(found) > 1:
        raise NotThere(f"spec.cluster has to say which one it is for: {', '.join(found)}")
    return name or next(iter(found))


def find_cluster(client: Client, namespace: str, name: str = "") -> str:
    """Return *name*, or that of the only cluster in the namespace.  Raises NotThere."""
    return choose_cluster(find_clusters(client, namespace), namespace, name)


class Node:
    """Sends requests to the cluster *name* with the token for automation, which it reads again
    after a failure."""

    def __init__(self, client: Client, namespace: str, name: str):
        self._client, self._namespace, self._name = client, namespace, name
        self._server: Server | None = None
        self._lock = threading.Lock()
        self._outage = ""
        """Why the last request got no answer; empty if it got one."""

    def ask(self, method: str, path: str, body: Any = None) -> Any:
        """Return the reply (JSON).  Raises NotThere, or Refused with what the node says.

        While the cluster does not answer, one thread at a time waits for it: the others are for
        other clusters."""
        if not (outage := self._outage):
            return self._ask(method, path, body)
        if not self._lock.acquire(blocking=False):
            raise NotThere(outage)
        try:
            return self._ask(method, path, body)
        finally:
            self._lock.release()

    def _ask(self, method: str, path: str, body: Any) -> Any:
        for _ in range(2):
            try:
                server = self._server = self._server or self._connect()
                reply = server.ask(method, path, body)
                self._outage = ""
                return reply
            except Refused as error:
                self._outage = ""
                if error.status != 401:
                    raise
                self._server = None
            except (OSError, HTTPException, ValueError) as error:
                outage = f"the cluster {self._name} does not answer: {error}"
                self._server, self._outage = None, outage
                raise NotThere(outage) from None
        raise NotThere(f"the cluster does not accept the token in the Secret {self._name}-founding")

    def _connect(self) -> Server:
        founding, https = self._read_secret("founding"), self._read_secret("https")
        url = URL.format(name=self._name, namespace=self._namespace)
        try:
            token = value_of(founding, "token").strip()
            return Server(url, value_of(https, "tls.crt"), {"Authorization": f"Bearer {token}"})
        except KeyError as key:
            raise NotThere(f"the Secrets of the cluster {self._name} have no {key} yet") from None

    def _read_secret(self, part: str) -> dict[str, Any]:
        name = f"{self._name}-{part}"
        try:
            return {"data": self._client.get(Secret, name, namespace=self._namespace).data or {}}
        except Exception as error:
            raise NotThere(f"the Secret {name} can't be read: {error}") from None
