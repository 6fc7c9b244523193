"""Reads Kubernetes manifests, and the script of their Job."""

import importlib.util
from pathlib import Path
from typing import Any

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
