"""An API server, one node that stands for the pods of all clusters, and the operator."""

import base64
import json
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

from tests.deploy.api_server import start_server
from tests.deploy.pods import load_script, log_in
from tests.end_to_end.cluster import ROOT
from tests.end_to_end.ports import free_ports
from tests.end_to_end.processes import NodeProcess
from tests.end_to_end.waiting import eventually

CRDS = ROOT / "deploy" / "kubernetes" / "crd.yaml"
PASSWORD = "a-long-password-1"
OPERATOR = ROOT / "deploy" / "operator"
ACCOUNT = "dns-node-operator"
ENDPOINTS = Path(__file__).with_name("dnsendpoints.yaml")


class Operated:
    """Starts all but the operator.  *start* starts a process, *folder* is for their files.  With
    *has_pods*, the pods run (see `kubelet`), and no node stands for them."""

    def __init__(self, start: Callable[..., NodeProcess], folder: Path, has_pods: bool = False):
        self._start, self._folder = start, folder
        self.server = start_server(start, folder)
        self.client = self.server.client
        self.kinds = self.server.apply_file(CRDS)
        self.server.apply_file(OPERATOR / "operator.yaml")
        self.raft, self.dns, self.https, unused = free_ports(4)
        self.upstream = f"127.0.0.1:{unused}"
        """The only upstream of the nodes, so that no query leaves the machine."""
        self._certificate = load_script().make_certificate(["localhost"])
        self._operator: NodeProcess | None = None
        self._resync_s = 0
        if not has_pods:
            self._start_node()

    def _start_node(self) -> None:
        folder = self._folder / "node"
        folder.mkdir()
        for name, text in self._certificate.items():
            (folder / name).write_text(text)
        own = {"raft_loc": f"127.0.0.1:{self.raft}", "query_loc": f"127.0.0.1:{self.dns}",
               "http_loc": f"127.0.0.1:{self.https}"}  # fmt: skip
        keys = {"certificate": str(folder / "tls.crt"), "key": str(folder / "tls.key")}
        settings = {"data_dir": str(folder / "data"), "nodes": {"0": own}, "http": keys}
        settings["recursion"] = {"mode": "forwarding", "upstreams": [self.upstream],
                                 "fallback": False, "validation": False}  # fmt: skip
        (folder / "config.json").write_text(json.dumps(settings))
        self.node = self._start(
            sys.executable, "-P", "-m", "dns_node", "-n", "0", "-c", folder / "config.json",
            DNS_NODE_ADMIN_PASSWORD=PASSWORD, DNS_NODE_WORKERS="1",
        )  # fmt: skip
        self.api = self.log_in()
        self.token = self.make_account("automation")
        self.api.headers = {"Authorization": f"Bearer {self.token}"}

    def make_account(self, name: str) -> str:
        """Create an account with all rights on the node, and return its token."""
        return str(self.api.ask("PUT", f"/v1/accounts/{name}", {"rules": ["allow all"]})["token"])

    def start_operator(self, *before: object, url: str = "", resync_s: int = 3600) -> NodeProcess:
        """Have the operator run with the rights of `operator.yaml`, and the words *before* its own.
        *url* leads to the nodes.  By default, no periodic check hides a missed event."""
        if self._operator is None or self._resync_s != resync_s:
            self.stop_operator()
            config = self.server.write_config(ACCOUNT, self.server.make_token(ACCOUNT, ACCOUNT))
            self._resync_s = resync_s
            self._operator = self._start(
                *before, sys.executable, "-m", "kopf", "run", "-m", "dns_node_operator.handlers",
                "--all-namespaces", KUBECONFIG=str(config), PYTHONPATH=str(OPERATOR),
                DNS_NODE_URL=url or f"https://localhost:{self.https}",
                DNS_NODE_RESYNC_S=str(resync_s),
            )  # fmt: skip
        return self._operator

    def stop_operator(self) -> None:
        """Stop the operator if it runs, and print the end of its log."""
        if self._operator is not None:
            self._operator.end()
            print(*self._operator.err.since()[-40:], sep="\n")
            self._operator = None

    def start_edge(self, join: str, site: str) -> int:
        """Start a worker as in the cluster *site*; return its DNS port."""
        (port,) = free_ports(1)
        self._start(
            sys.executable, "-P", "-m", "dns_node", DNS_NODE_JOIN=join, DNS_NODE_SITE=site,
            DNS_NODE_QUERY_LOC=f"127.0.0.1:{port}", DNS_NODE_WORKERS="1",
            DNS_NODE_DATA_DIR=str(self._folder / f"edge-{port}"),
            DNS_NODE_RECURSION_MODE="forwarding", DNS_NODE_RECURSION_UPSTREAMS=self.upstream,
            DNS_NODE_RECURSION_FALLBACK="false",
        )  # fmt: skip
        return port

    def log_in(self) -> Any:
        """Return a connection to the node's HTTP interface."""
        place = f"https://localhost:{self.https}", self._certificate["tls.crt"]
        headers = eventually(lambda: log_in(*place, PASSWORD), 60, "the node", 0.2, (OSError,))
        return load_script().Server(*place, headers)

    def apply(self, kind: str, name: str, namespace: str | None = "default", **more: Any) -> Any:
        """Create or change an object of Kubernetes."""
        from lightkube import codecs

        version = "v1"
        if kind in self.kinds:
            version = f"{self.kinds[kind]._api_info.resource.group}/v1alpha1"
        meta = {"name": name, **({"namespace": namespace} if namespace else {})}
        meta |= more.pop("metadata", {})
        body = {"apiVersion": version, "kind": kind, "metadata": meta, **more}
        return self.client.apply(codecs.from_dict(body), force=True)

    def make_secret(self, name: str, namespace: str, values: dict[str, str]) -> None:
        """Create a Secret."""
        data = {key: base64.b64encode(text.encode()).decode() for key, text in values.items()}
        self.apply("Secret", name, namespace, data=data)

    def make_cluster_secrets(self, name: str, namespace: str, join: str = "") -> None:
        """Create what the setup Job of the cluster *name* would create."""
        if namespace != "default":
            self.apply("Namespace", namespace, None)
        self.make_secret(f"{name}-founding", namespace, {"password": PASSWORD, "token": self.token})
        self.make_secret(f"{name}-https", namespace, self._certificate)
        self.make_secret(f"{name}-join", namespace, {"worker": join})

    def make_cluster(self, name: str, namespace: str) -> None:
        """Create the Secrets and the Service by which the operator finds a cluster of the chart."""
        self.make_cluster_secrets(name, namespace)
        meta, spec = {"labels": {"app.kubernetes.io/component": "http"}}, {"ports": [{"port": 443}]}
        self.apply("Service", f"{name}-http", namespace, metadata=meta, spec=spec)

    def find_all(self, kind: str, namespace: str) -> dict[str, Any]:
        """Return the resources of a kind by their names."""
        found = self.client.list(self.kinds[kind], namespace=namespace)
        return {each["metadata"]["name"]: each for each in found}

    def delete(self, kind: str, name: str, namespace: str) -> None:
        """Delete a resource, and wait until it is gone."""
        self.client.delete(self.kinds[kind], name, namespace=namespace)
        eventually(lambda: name not in self.find_all(kind, namespace), 90, f"no {name}", 0.2)

    def status(self, kind: str, name: str, namespace: str | None = "default") -> dict[str, Any]:
        """Return the status of a resource, {} without one."""
        found = self.client.get(self.kinds[kind], name, namespace=namespace)
        return dict(found.status or {})

    def condition(self, kind: str, name: str, namespace: str = "default") -> dict[str, str]:
        """Return the condition Ready of a resource, with empty texts before there is one."""
        found = self.status(kind, name, namespace).get("conditions")
        return found[0] if found else {"reason": "", "message": ""}

    def wait_for_reason(
        self, kind: str, name: str, namespace: str, reason: str, deadline_s: float = 90
    ) -> dict[str, Any]:
        """Return the status of a resource once it is up to date and has this reason."""

        def read_status() -> dict[str, Any]:
            found = self.client.get(self.kinds[kind], name, namespace=namespace)
            status = found.status or {}
            assert status.get("observedGeneration") == found.metadata.generation, status
            assert status["conditions"][0]["reason"] == reason, status
            return status

        return eventually(read_status, deadline_s, f"{name}: {reason}", 0.2, (AssertionError,))
