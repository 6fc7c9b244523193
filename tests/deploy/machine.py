"""The machine of a Kubernetes cluster whose API server and controllers are real.

It does the work of the scheduler, the kubelet and the Service NAME-http: it runs each Pod as one of
`Containers`, keeps its volumes, probes it and reports its status.  The pods' network has no route
to anywhere else.
"""

import base64
import select
import shutil
import socket
import socketserver
import subprocess
import sys
import threading
import time
import traceback
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing, suppress
from dataclasses import dataclass, field
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any

from lightkube import ApiError
from lightkube.generic_resource import create_namespaced_resource
from lightkube.models.meta_v1 import ObjectMeta
from lightkube.resources.core_v1 import ConfigMap, PersistentVolumeClaim, Pod, Secret
from lightkube.types import PatchType

from tests.chaos.cleanup import Cleanup
from tests.deploy.api_server import ApiServer
from tests.deploy.containers import Containers
from tests.end_to_end.cluster import ROOT
from tests.end_to_end.processes import NodeProcess

NAME = "dns-node"
VOTERS = [f"{NAME}-{number}" for number in range(3)]
OTHERS = [f"other-{number}" for number in range(8)]
"""The containers for pods whose names are not known in advance."""
ACCOUNT = "/run/secrets/kubernetes.io/serviceaccount"
PYTHON = "/opt/dns-node/bin/python"
RESTART_S = 5.0

# The typed resource can't decode the reply, which is a Status.
Binding = create_namespaced_resource("", "v1", "Binding", "bindings")


@dataclass
class RunningPod:
    """A pod that was given the container *slot*."""

    name: str
    slot: str
    process: NodeProcess | None = None
    start_at_s: float = 0.0
    is_ready: bool = False
    ending: Future[None] | None = None
    status: dict[str, Any] = field(default_factory=dict)


class Machine:
    """Runs the pods of *namespace*, in which the chart is installed as `NAME`."""

    def __init__(self, server: ApiServer, namespace: str, folder: Path, cleanup: Cleanup):
        self._server, self._client, self._namespace = server, server.client, namespace
        self._volumes = folder / "volumes"
        self._services: dict[str, Any] = {slot: {} for slot in OTHERS}
        for slot in VOTERS:
            aliases = [f"{slot}.{NAME}-peers", f"{NAME}-peers"]
            self._services[slot] = {"networks": {"default": {"aliases": aliases}}}
        self.containers = Containers({"services": self._services}, VOTERS + OTHERS, folder, cleanup)
        self.pods: dict[str, RunningPod] = {}
        """The pods by their UIDs."""
        self.held: set[str] = set()
        """The names of pods that are not started, as if their machines were down."""
        self.images: dict[str, Path] = {}
        """The sources of images that are not built from this checkout."""
        self._processes: list[tuple[str, NodeProcess]] = []
        outside = self.containers.outside
        with open(folder / "hosts", "a") as hosts:
            hosts.write(f"{outside} kubernetes {NAME}-http\n")
        self._api_port = _forward(outside, lambda: [("127.0.0.1", server.port)], cleanup)
        self.http_port = _forward("127.0.0.1", self._http_endpoints, cleanup)
        self._service_port = _forward(outside, self._http_endpoints, cleanup)
        self._pool, self._is_stopped = ThreadPoolExecutor(12), threading.Event()
        self._pool.submit(self._run)

    def stop(self) -> None:
        """Start no more pods, and print the output of all, which pytest shows after a failure."""
        self._is_stopped.set()
        self._pool.shutdown()
        for name, process in self._processes:
            print(f"--- {name}", *process.out.since()[-8:], *process.err.since()[-12:], sep="\n")

    def ready(self) -> dict[str, str]:
        """Return the containers of the pods to which Services lead, by the names of the pods."""
        return {pod.name: pod.slot for pod in list(self.pods.values()) if pod.is_ready}

    def probe(self, slot: str, path: str) -> bool:
        """Return whether a container answers a request for *path* with success."""
        link = HTTPConnection(self.containers.address(slot), 8080, timeout=10)
        with closing(link), suppress(OSError, HTTPException):
            link.request("GET", path)
            return link.getresponse().status == 200
        return False

    def claimed_volume(self, claim: str) -> Path:
        """Return the folder of a PersistentVolumeClaim."""
        found = self._client.get(PersistentVolumeClaim, claim, namespace=self._namespace)
        return self._volumes / found.metadata.uid

    def _http_endpoints(self) -> list[tuple[str, int]]:
        return [(self.containers.address(name), 8080) for name in self.ready() if name in VOTERS]

    def _run(self) -> None:
        while not self._is_stopped.wait(0.5):
            try:
                self._look()
            except Exception:  # like a kubelet, it tries again
                traceback.print_exc()

    def _list(self, kind: Any) -> list[dict[str, Any]]:
        return [each.to_dict() for each in self._client.list(kind, namespace=self._namespace)]

    def _look(self) -> None:
        pods = {each["metadata"]["uid"]: each for each in self._list(Pod)}
        for uid in self.pods.keys() - pods.keys():
            self._stop_container(self.pods.pop(uid))
        files = {
            (kind, each["metadata"]["name"]): {k: read(v) for k, v in each["data"].items()}
            for kind, read in ((Secret, base64.b64decode), (ConfigMap, str.encode))
            for each in self._list(kind)
        }
        for pod in pods.values():
            try:
                self._tend(pod, files)
            except ApiError as error:
                if error.status.code not in (404, 409):  # Something has just been deleted.
                    raise

    def _tend(self, pod: dict[str, Any], files: dict[Any, dict[str, bytes]]) -> None:
        meta = pod["metadata"]
        running = self.pods.get(meta["uid"])
        if "deletionTimestamp" in meta:
            self._delete(pod, running)
        elif pod["status"]["phase"] in ("Succeeded", "Failed"):
            if running is not None:
                self._stop_container(self.pods.pop(meta["uid"]))
        elif running is None:
            if meta["name"] not in self.held:
                self._schedule(meta["name"], meta["uid"])
        elif running.process is not None:
            self._project(pod, files)
            self._watch(pod, running, running.process)
        elif self._project(pod, files) and time.monotonic() >= running.start_at_s:
            self._start(pod, running)

    def _schedule(self, name: str, uid: str) -> None:
        used = {pod.slot for pod in self.pods.values()}
        slot = name if name in VOTERS else next(each for each in OTHERS if each not in used)
        target = {"kind": "Node", "name": "machine"}
        binding = Binding(metadata=ObjectMeta(name=name, uid=uid), target=target)
        self._client.create(binding, namespace=self._namespace)
        self.pods[uid] = RunningPod(name, slot)

    def _project(self, pod: dict[str, Any], files: dict[Any, dict[str, bytes]]) -> bool:
        """Update the files of Secrets and ConfigMaps; return whether all needed ones exist."""
        for volume in pod["spec"]["volumes"]:
            if source := volume.get("secret"):
                found = files.get((Secret, source["secretName"]), {})
            elif source := volume.get("configMap"):
                found = files.get((ConfigMap, source["name"]), {})
            else:
                continue
            if not found and not source.get("optional"):
                return False
            place = self._volumes / pod["metadata"]["uid"] / volume["name"]
            place.mkdir(parents=True, exist_ok=True)
            keys = [each["key"] for each in source.get("items", ())] or found
            for key in found.keys() & keys:
                (new := place / ".new").write_bytes(found[key])
                new.chmod(source["defaultMode"])
                shutil.chown(new, group=pod["spec"]["securityContext"]["fsGroup"])
                new.replace(place / f".{key}")
                if not (place / key).exists():
                    (place / key).symlink_to(f".{key}")  # The kubelet uses links too.
        return True

    def _start(self, pod: dict[str, Any], running: RunningPod) -> None:
        (container,) = pod["spec"]["containers"]
        words = container.get("command", ["dns-node"])
        self._services[running.slot] |= {
            "entrypoint": [sys.executable if word == PYTHON else word for word in words],
            "volumes": self._mount(pod),
            "environment": {
                "HOSTNAME": running.name,
                "PYTHONPATH": str(self.images.get(container["image"], ROOT)),
                "KUBERNETES_SERVICE_HOST": "kubernetes",
                "KUBERNETES_SERVICE_PORT": str(self._api_port),
                "URL": f"https://{NAME}-http:{self._service_port}",
                **{each["name"]: each.get("value", "") for each in container["env"]},
            },
        }
        running.process = self.containers.start(running.slot)
        self._processes.append((running.name, running.process))

    def _mount(self, pod: dict[str, Any]) -> list[str]:
        spec, own = pod["spec"], self._volumes / pod["metadata"]["uid"]
        claims = {each["name"]: each.get("persistentVolumeClaim") for each in spec["volumes"]}
        places = {}
        for mount in spec["containers"][0]["volumeMounts"]:
            claim = claims[mount["name"]]
            place = self.claimed_volume(claim["claimName"]) if claim else own / mount["name"]
            places[mount["mountPath"]] = place
            if claim and place.exists():  # like a storage driver that always applies fsGroup
                subprocess.run(["chmod", "-R", "g+rwX", place], check=True)
        places.pop("/tmp", None)  # The checkout may lie there.
        if name := spec.get("serviceAccountName"):
            account = places[ACCOUNT] = own / "account"
            account.mkdir(exist_ok=True)
            (account / "token").write_text(self._server.make_token(self._namespace, name))
            (account / "namespace").write_text(self._namespace)
            (account / "ca.crt").write_text(self._server.authority.read_text())
        return [f"{place}:{path}" for path, place in places.items()]

    def _watch(self, pod: dict[str, Any], running: RunningPod, process: NodeProcess) -> None:
        (container,) = pod["spec"]["containers"]
        status: dict[str, Any] = {"phase": "Running"}
        if process.is_running():
            probe = container.get("readinessProbe")
            running.is_ready = bool(probe) and self.probe(running.slot, probe["httpGet"]["path"])
        elif pod["spec"]["restartPolicy"] in ("Always", "OnFailure" if process.wait() else ""):
            self._stop_container(running)
            running.start_at_s = time.monotonic() + RESTART_S
        else:
            status["phase"] = "Failed" if process.wait() else "Succeeded"
            state = {"terminated": {"exitCode": process.wait()}}
            status["containerStatuses"] = [{"name": container["name"], "state": state}]
        ready = {"type": "Ready", "status": str(running.is_ready)}
        if running.status != status | ready:
            now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
            change = {"status": status | {"conditions": [ready | {"lastTransitionTime": now}]}}
            self._client.patch(
                Pod.Status, running.name, change, namespace=self._namespace,
                patch_type=PatchType.MERGE,
            )  # fmt: skip
            running.status = status | ready

    def _delete(self, pod: dict[str, Any], running: RunningPod | None) -> None:
        if running is not None:
            running.ending = running.ending or self._pool.submit(self._drain, pod["spec"], running)
            if not running.ending.done():
                return
        self._client.delete(Pod, pod["metadata"]["name"], namespace=self._namespace, grace_period=0)

    def _drain(self, spec: dict[str, Any], running: RunningPod) -> None:
        # Services take a while to notice.
        threading.Timer(1.0, setattr, (running, "is_ready", False)).start()
        if hooks := spec["containers"][0].get("lifecycle"):
            subprocess.run(hooks["preStop"]["exec"]["command"], check=True)
        self._stop_container(running)

    def _stop_container(self, running: RunningPod) -> None:
        process, running.process = running.process, None
        if process is not None:
            self.containers.end(running.slot, 30)
        running.is_ready = False


def _forward(address: str, targets: Callable[[], list[tuple[str, int]]], cleanup: Cleanup) -> int:
    """Return a new port at *address*, whose connections lead to the first of *targets()*."""

    class Relay(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with suppress(OSError, IndexError), socket.create_connection(targets()[0], 30) as far:
                other = {self.request: far, far: self.request}
                while True:
                    source = select.select(list(other), [], [])[0][0]
                    if not (octets := source.recv(65536)):
                        return
                    other[source].sendall(octets)

    server = socketserver.ThreadingTCPServer((address, 0), Relay)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, daemon=True).start()
    cleanup.later(server.server_close)
    cleanup.later(server.shutdown)
    return server.server_address[1]
