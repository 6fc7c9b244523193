"""Reads Kubernetes manifests, and the script of their Job."""

import importlib.util
import json
import ssl
from pathlib import Path
from typing import Any
from urllib.request import Request, urlopen

from ruamel.yaml import YAML

from tests.end_to_end.cluster import ROOT

SCRIPT = ROOT / "deploy" / "helm" / "dns-node" / "files" / "cluster_secrets.py"


def load_script() -> Any:
    """Return the module that makes the secrets of a cluster."""
    spec = importlib.util.spec_from_file_location("cluster_secrets", SCRIPT)
    assert spec
    assert spec.loader
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def log_in(url: str, authority: str, password: str) -> dict[str, str]:
    """Return the headers of a new session of `admin`. Raises OSError while the node at *url*, with
    the certificate *authority*, takes no changes."""
    context = ssl.create_default_context(cadata=authority)
    urlopen(f"{url}/health/write", timeout=30, context=context).close()
    body = json.dumps({"name": "admin", "password": password}).encode()
    request = Request(f"{url}/v1/session", body, {"Content-Type": "application/json"})
    with urlopen(request, timeout=30, context=context) as reply:
        cookie = reply.headers["Set-Cookie"].partition(";")[0]
        return {"Cookie": cookie, "X-Session-Key": json.load(reply)["key"]}


def read_manifests(path: Path) -> dict[tuple[str, str], dict[str, Any]]:
    """Return the objects in a file by kind and name."""
    objects = YAML(typ="safe").load_all(path.read_text(encoding="utf-8"))
    return {(each["kind"], each["metadata"]["name"]): each for each in objects if each}


def read_pods(objects: dict[tuple[str, str], dict[str, Any]]) -> dict[str, dict[str, Any]]:
    """Return {name: pod}: one pod for each replica."""
    pods = {}
    for (kind, name), each in objects.items():
        if kind not in ("StatefulSet", "Deployment", "Job"):
            continue
        for number in range(each["spec"].get("replicas", 1)):
            pods[name if kind == "Job" else f"{name}-{number}"] = each["spec"]["template"]
    return pods
