"""A real API server of Kubernetes with its etcd, on loopback.

It checks schemas and rights.  No controller and no kubelet runs, so a StatefulSet gets no pods.
"""

import base64
import json
import ssl
from collections.abc import Callable
from contextlib import closing
from http.client import HTTPSConnection
from pathlib import Path
from typing import Any

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec
from ruamel.yaml import YAML

from tests.end_to_end.ports import free_ports
from tests.end_to_end.processes import NodeProcess
from tests.end_to_end.waiting import eventually
from tests.needs import need

AUDIT_POLICY = {
    "apiVersion": "audit.k8s.io/v1",
    "kind": "Policy",
    "omitStages": ["RequestReceived", "ResponseStarted"],
    "rules": [{"level": "Metadata", "userGroups": ["system:serviceaccounts"]}],
}


class ApiServer:
    """A running API server.  `config` (a kubeconfig) and `client` have all rights."""

    def __init__(self, process: NodeProcess, folder: Path, port: int):
        from lightkube import Client, KubeConfig

        self.process, self.folder, self.port = process, folder, port
        self.authority = folder / "apiserver.crt"
        self.config = self.write_config("admin", "admin")
        self.client = Client(config=KubeConfig.from_file(self.config), field_manager="test")

    def write_config(self, name: str, token: str) -> Path:
        """Write a kubeconfig with *token*, and return its path."""
        path = self.folder / f"{name}.kubeconfig"
        server = {
            "server": f"https://127.0.0.1:{self.port}",
            "certificate-authority-data": base64.b64encode(self.authority.read_bytes()).decode(),
        }
        path.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": server}],
            "users": [{"name": name, "user": {"token": token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": name}}],
        }))  # fmt: skip
        return path

    def make_token(self, namespace: str, account: str) -> str:
        """Return a new token of a ServiceAccount."""
        from lightkube.models.authentication_v1 import TokenRequestSpec
        from lightkube.models.meta_v1 import ObjectMeta
        from lightkube.resources.core_v1 import ServiceAccountToken

        request = ServiceAccountToken(metadata=ObjectMeta(), spec=TokenRequestSpec(audiences=[]))
        return str(self.client.create(request, account, namespace=namespace).status.token)

    def apply_file(self, path: Path) -> dict[str, Any]:
        """Apply manifests.  Return the custom kinds that they define, once these are served."""
        from lightkube import ApiError, codecs

        kinds = {}
        for each in filter(None, YAML(typ="safe").load_all(path.read_text(encoding="utf-8"))):
            self.client.apply(codecs.from_dict(each), force=True)
            if each["kind"] == "CustomResourceDefinition":
                kinds[each["spec"]["names"]["kind"]] = _define_kind(each["spec"])

        def are_served() -> bool:
            for kind in kinds.values():
                list(self.client.list(kind))
            return True

        eventually(are_served, 60, poll_s=0.2, ignore=(ApiError,))
        return kinds

    def requests(self) -> list[dict[str, Any]]:
        """Return the audit events of all finished requests of ServiceAccounts, oldest first."""
        *lines, _unfinished = (self.folder / "audit.log").read_text().split("\n")
        return [json.loads(line) for line in lines]


def _define_kind(spec: dict[str, Any]) -> Any:
    from lightkube.generic_resource import create_global_resource, create_namespaced_resource

    create = create_global_resource if spec["scope"] == "Cluster" else create_namespaced_resource
    names = spec["names"]
    return create(spec["group"], spec["versions"][0]["name"], names["kind"], names["plural"])


def start_server(start: Callable[..., NodeProcess], folder: Path) -> ApiServer:
    """Start an API server with its files in *folder*, and wait for it.  *start* starts a
    process."""
    need("etcd", "kube-apiserver")
    etcd, (port,) = _start_etcd(start, folder), free_ports(1)
    key = ec.generate_private_key(ec.SECP256R1()).private_bytes(
        serialization.Encoding.PEM,
        serialization.PrivateFormat.TraditionalOpenSSL,
        serialization.NoEncryption(),
    )
    (folder / "accounts.key").write_bytes(key)
    (folder / "tokens.csv").write_text('admin,admin,1,"system:masters"\n')
    (folder / "audit.json").write_text(json.dumps(AUDIT_POLICY))
    process = start(
        "kube-apiserver", "--etcd-servers", etcd, "--secure-port", port, "--cert-dir", folder,
        "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
        "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.0.0.0/24",
        "--service-account-key-file", folder / "accounts.key",
        "--service-account-signing-key-file", folder / "accounts.key",
        "--service-account-issuer=https://localhost", "--disable-admission-plugins=ServiceAccount",
        "--authorization-mode=RBAC", "--token-auth-file", folder / "tokens.csv",
        "--audit-policy-file", folder / "audit.json", "--audit-log-path", folder / "audit.log",
    )  # fmt: skip
    process.err.wait_for("Serving securely", deadline_s=180)
    server = ApiServer(process, folder, port)
    eventually(lambda: _is_ready(server), 180, "the API server", 0.2, ignore=(OSError,))
    return server


def _start_etcd(start: Callable[..., NodeProcess], folder: Path) -> str:
    client, peer = (f"http://127.0.0.1:{port}" for port in free_ports(2))
    start(
        "etcd", "--data-dir", folder / "etcd", "--unsafe-no-fsync",
        "--listen-client-urls", client, "--advertise-client-urls", client,
        "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
        "--initial-cluster", f"default={peer}",
    )  # fmt: skip
    return client


def _is_ready(server: ApiServer) -> bool:
    context = ssl.create_default_context(cafile=server.authority)
    with closing(HTTPSConnection("127.0.0.1", server.port, timeout=30, context=context)) as link:
        for path in "/readyz", "/api/v1/namespaces/default":
            link.request("GET", path, headers={"Authorization": "Bearer admin"})
            reply = link.getresponse()
            reply.read()
            if reply.status != 200:
                return False
    return True
