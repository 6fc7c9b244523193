"""Other Kubernetes clusters: how to reach them, and whether they answer."""

import base64
import datetime
from dataclasses import dataclass
from typing import Any

import kopf
import yaml
from lightkube import ApiError, Client, KubeConfig
from lightkube.generic_resource import create_global_resource
from lightkube.resources.core_v1 import Namespace, Secret

from dns_node_operator.cluster import find
from dns_node_operator.handling import AGAIN_S, GROUP, MANAGER, VERSION, client, tell
from dns_node_operator.node import NotThere

LOOK_S = AGAIN_S / 2

IDENTITY = "kube-system"
"""A namespace whose UID tells a cluster from all others."""

Registration = create_global_resource(GROUP, VERSION, "ClusterRegistration", "clusterregistrations")

INSTEAD = {
    "capacity.maxQPS": "capacity.maxWorkers takes its place",
    "taints": "only a DNSCluster that names this cluster uses it",
}
"""Fields of the spec that have no effect of their own, and what there is instead."""

CREDENTIALS = {"token", "username", "password", "client-certificate-data", "client-key-data"}
"""What a kubeconfig may have for a user.  Others would run programs of the operator's machine, or
send its files, such as its own token."""


def read_kubeconfig(text: bytes) -> KubeConfig:
    """Return a kubeconfig that holds all that it needs.  Raises ValueError for others."""
    found = yaml.safe_load(text)
    for user in found["users"]:
        if more := user["user"].keys() - CREDENTIALS:
            raise ValueError(f"{', '.join(sorted(more))} can't be used for a user")
    if any("certificate-authority" in each["cluster"] for each in found["clusters"]):
        raise ValueError("certificate-authority-data takes the place of certificate-authority")
    return KubeConfig.from_dict(found)


def connect(spec: dict[str, Any]) -> Client:
    """Return a client of the registered cluster.  Raises NotThere for a bad or missing Secret."""
    wanted = spec["kubeconfigSecret"]
    namespace, key = wanted.get("namespace", "default"), wanted.get("key", "kubeconfig")
    try:
        secret = client().get(Secret, wanted["name"], namespace=namespace)
        config = read_kubeconfig(base64.b64decode(secret.data[key]))
        return Client(config=config, field_manager=MANAGER)
    except (ApiError, AttributeError, KeyError, TypeError, ValueError, yaml.YAMLError) as error:
        what = f"the Secret {namespace}/{wanted['name']} has no usable {key}"
        # The message of a YAMLError quotes the Secret.
        why = type(error).__name__ if isinstance(error, yaml.YAMLError) else error
        raise NotThere(f"{what}: {why}") from None


@kopf.on.create(GROUP, VERSION, "clusterregistrations")
@kopf.on.resume(GROUP, VERSION, "clusterregistrations")
@kopf.timer(GROUP, VERSION, "clusterregistrations", interval=LOOK_S, initial_delay=LOOK_S)
def look(body: kopf.Body, patch: kopf.Patch, **_: Any) -> None:
    """Note whether a registered cluster answers."""
    now = datetime.datetime.now(datetime.UTC)
    try:
        found = connect(body["spec"]).get(Namespace, IDENTITY)
    except Exception as error:  # whatever it is, the cluster can't be used
        patch.status["phase"] = "Offline"
        tell(patch, body, False, "Offline", str(error)[:300])
        return
    patch.status["phase"] = "Ready"
    patch.status["remarks"] = [
        f"spec.{path}: {instead}" for path, instead in INSTEAD.items() if find(body["spec"], path)
    ]
    patch.status["uid"] = found.metadata.uid
    patch.status["lastSeen"] = now.isoformat(timespec="seconds")
    tell(patch, body, True, "Ready", "the API server answers")


@dataclass(frozen=True, slots=True)
class Registered:
    """The registered clusters by name: the *specs*, for how long each has not answered, and what
    tells it from others.  *here* is the name of this cluster among them, "" if it has none."""

    specs: dict[str, Any]
    silent_s: dict[str, float]
    uids: dict[str, str]
    here: str


def read_registered() -> Registered:
    """Return what is known about the registered clusters."""
    own = client().get(Namespace, IDENTITY).metadata.uid
    now = datetime.datetime.now(datetime.UTC)
    found = list(client().list(Registration))
    status = {each.metadata.name: each.status or {} for each in found}
    silent_s = {}
    for each in found:
        known = status[each.metadata.name]
        seen = datetime.datetime.fromisoformat(
            known.get("lastSeen") or each.metadata.creationTimestamp.isoformat()
        )
        is_here = known.get("phase") == "Ready"
        silent_s[each.metadata.name] = 0.0 if is_here else (now - seen).total_seconds()
    uids = {name: known.get("uid", "") for name, known in status.items()}
    here = next((name for name, uid in uids.items() if uid == own), "")
    return Registered({each.metadata.name: each.spec for each in found}, silent_s, uids, here)
