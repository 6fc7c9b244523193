"""A mock of the Docker Engine API that keeps what Compose creates, and runs nothing."""

import json
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qsl, urlsplit

API_VERSION = "1.47"
IMAGE_ID = "sha256:" + "0" * 64
Document = dict[str, Any]


class Engine(ThreadingHTTPServer):
    """Begins without images, and its images have no health check.  A container with a check is
    healthy at once; one that restarts only on failure is a job, and succeeds at once."""

    request_queue_size = 64

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.address = f"tcp://127.0.0.1:{self.server_port}"
        self.containers: dict[str, Document] = {}
        self.started: list[Document] = []
        self.stopped: list[Document] = []
        self.built: list[str] = []
        self.pulled: list[str] = []

    def answer(self, path: list[str], query: dict[str, str], body: Any) -> object:
        """Return the reply to a request, or None if there is no such resource."""
        match path:
            case ["_ping" | "version" | "info"]:
                return {"ApiVersion": API_VERSION}
            case ["build"]:
                self.built.append(_short_name(query["t"]))
                return {"aux": {"ID": IMAGE_ID}}
            case ["images", "create"]:
                self.pulled.append(_short_name(query["fromImage"]))
                return {}
            case ["images", *_, name, "json"] if _short_name(name) in self.built + self.pulled:
                return {"Id": IMAGE_ID}
            case ["networks"]:
                return []
            case ["volumes"] | ["containers", _, "archive"]:
                return {}
            case ["networks" | "volumes", "create"]:
                return {"Id": body["Name"], "Name": body["Name"]}
            case ["containers", "create"]:
                self.containers[query["name"]] = body
                return {"Id": query["name"]}
            case ["containers", "json"]:
                return list(self._list(json.loads(query["filters"])["label"]))
            case ["containers", name, "json"]:
                return self._inspect(name)
            case ["containers", name, "start"]:
                self.started.append(self.containers[name])
                return {}
            case ["containers", name, "stop"]:
                self.stopped.append(self.containers[name])
                return {}
        return None

    def _state(self, container: Document) -> str:
        if container not in self.started:
            return "created"
        is_job = container["HostConfig"]["RestartPolicy"]["Name"] == "on-failure"
        return "exited" if is_job else "running"

    def _list(self, wanted_labels: list[str]) -> Iterator[Document]:
        for name, container in list(self.containers.items()):
            labels, state = container["Labels"], self._state(container)
            if {*labels, *map("=".join, labels.items())}.issuperset(wanted_labels):
                yield {"Id": name, "Names": [f"/{name}"], "Labels": labels, "State": state}

    def _inspect(self, name: str) -> Document:
        container = self.containers[name]
        health = {"Status": "healthy"} if container.get("Healthcheck") else None
        return {
            "Id": name,
            "Name": f"/{name}",
            "Config": container,
            "State": {"Status": self._state(container), "Health": health},
            "NetworkSettings": {"Networks": {}},
        }


def _short_name(image: str) -> str:
    return image.rpartition("/")[2].partition(":")[0]


class _Handler(BaseHTTPRequestHandler):
    server: Engine

    def _read_body(self) -> bytes:
        if self.headers.get("Transfer-Encoding") != "chunked":
            return self.rfile.read(int(self.headers.get("Content-Length", 0)))
        chunks = []
        while size_octets := int(self.rfile.readline(), 16):
            chunks.append(self.rfile.read(size_octets))
            self.rfile.readline()
        self.rfile.readline()
        return b"".join(chunks)

    def _reply(self) -> None:
        url = urlsplit(self.path)
        path = url.path.removeprefix(f"/v{API_VERSION}").split("/")[1:]
        octets = self._read_body()
        body = json.loads(octets) if octets and path[-1] == "create" else None
        reply = self.server.answer(path, dict(parse_qsl(url.query)), body)
        self.send_response(404 if reply is None else 200)
        self.send_header("Api-Version", API_VERSION)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(json.dumps(reply).encode())

    do_GET = do_HEAD = do_POST = do_PUT = _reply  # noqa: N815


@contextmanager
def running_engine() -> Iterator[Engine]:
    """Serve a new, empty engine on loopback."""
    with Engine() as engine:
        threading.Thread(target=engine.serve_forever, args=[0.02], daemon=True).start()
        try:
            yield engine
        finally:
            engine.shutdown()
