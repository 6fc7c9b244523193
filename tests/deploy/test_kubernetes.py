"""The manifests and the Helm chart: they are valid, and their pods form a cluster."""

import itertools
import json
import shutil
import subprocess
import threading
from pathlib import Path

import pytest
from ruamel.yaml import YAML

from dns_node.config.environment import read_environment
from dns_node.config.load import parse_settings
from tests.deploy.containers import ctl
from tests.deploy.pods import read_manifests, read_pods, start_pods
from tests.deploy.rollout import Rollout, Service, prepare
from tests.end_to_end.dns_client import NOT_YET
from tests.end_to_end.waiting import eventually
from tests.needs import need

ROOT = Path(__file__).resolve().parents[2]
CHART = ROOT / "deploy" / "helm" / "dns-node"
PLAIN = ROOT / "deploy" / "kubernetes"
FILES = PLAIN / "cluster.yaml", PLAIN / "single.yaml"
VERSIONS = ("1.32", "1.34", "1.36")


def check(text):
    """Raise an error for what one of the Kubernetes *VERSIONS* does not accept in *text*."""
    validate = pytest.importorskip("kubernetes_validate")
    for document, version in itertools.product(YAML(typ="safe").load_all(text), VERSIONS):
        if document and not document["apiVersion"].startswith("monitoring.coreos.com/"):
            validate.validate(document, version, strict=True)


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.name)
def test_plain_manifests_are_valid_and_hold_no_secret(path):
    text = path.read_text(encoding="utf-8")
    assert "kind: Secret" not in text
    check(text)


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.name)
def test_pods_need_no_rights_and_their_configuration_is_good(path):
    objects = read_manifests(path)
    for template in read_pods(objects).values():
        spec = template["spec"]
        assert spec["securityContext"]["runAsNonRoot"]
        (container,) = spec["containers"]
        assert container["securityContext"]["capabilities"] == {"drop": ["ALL"]}
        assert container["securityContext"]["readOnlyRootFilesystem"]
        read_environment({e["name"]: e["value"] for e in container.get("env", ())}, "/base")
    settings = objects["ConfigMap", "dns-node"]["data"]["dns-config.json"]
    assert parse_settings(json.loads(settings), base_dir="/base").advice == ()


def helm(*words):
    """Return what helm says; skips the test without Helm."""
    need("helm")
    done = subprocess.run(["helm", *words], capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_the_plain_manifests_are_those_of_the_chart(tmp_path):
    need("helm")
    subprocess.run([ROOT / "scripts" / "render-manifests", tmp_path], check=True, timeout=60)
    for path in (*FILES, ROOT / "deploy" / "operator" / "dns_node_operator" / "template.yaml"):
        made = tmp_path / path.relative_to(ROOT / "deploy")
        assert made.read_text(encoding="utf-8") == path.read_text(encoding="utf-8")


VALUES = (
    ("workers.replicas=5",),
    ("workers.autoscaling.enabled=true", "workers.autoscaling.maxReplicas=20"),
    ("voters.replicas=1", "workers.replicas=0", "networkPolicy.enabled=false"),
    ("service.split=true", "service.type=NodePort", "commonLabels.team=net"),
    ("monitoring.podMonitor.enabled=true", "monitoring.rules.enabled=true",
     "monitoring.dashboard.enabled=true"),
)  # fmt: skip


@pytest.mark.parametrize("values", VALUES, ids=lambda values: values[0])
def test_the_chart_is_valid_with_other_values(values):
    options = [f"--set={value}" for value in values]
    helm("lint", "--strict", str(CHART), *options)
    check(helm("template", "my-dns", str(CHART), "--kube-version=1.34.0", *options))


@pytest.mark.soak
def test_the_pods_form_a_cluster_and_a_voter_without_its_volume_comes_back(cleanup, tmp_path):
    objects = read_manifests(PLAIN / "cluster.yaml")
    containers = start_pods(objects, tmp_path, cleanup)
    voters = [f"dns-node-{number}" for number in range(3)]
    workers = [f"dns-node-workers-{number}" for number in range(2)]
    volumes = tmp_path / "volumes"
    data_dir = volumes / "dns-node-0-data" / "node-0"
    assert ctl(data_dir, "ADD: www.example.com 60 A 192.0.2.7")
    for name in [*voters, *workers]:
        _wait_for_answer(containers, name)
    lost = voters[2]
    containers.end(lost)
    shutil.rmtree(volumes / f"{lost}-data")
    containers.start(lost)
    _wait_for_answer(containers, lost)


def _wait_for_answer(containers, name):
    eventually(
        lambda: containers.ask(name, "www.example.com", port=5353) == ["192.0.2.7"],
        60, f"{name} to answer", 0.2, ignore=NOT_YET,
    )  # fmt: skip


@pytest.mark.soak
@pytest.mark.needs("native")  # without it, a new worker pauses while it loads the resolver
def test_no_query_is_lost_while_all_pods_are_replaced(cleanup, tmp_path):
    objects = read_manifests(PLAIN / "cluster.yaml")
    containers = start_pods(objects, tmp_path, cleanup, prepare(objects))
    data_dir = tmp_path / "volumes" / "dns-node-0-data" / "node-0"
    assert ctl(data_dir, "ADD: www.example.com 60 A 192.0.2.7")
    pods = [f"dns-node-{n}" for n in range(3)] + [f"dns-node-workers-{n}" for n in range(2)]
    for name in pods:
        _wait_for_answer(containers, name)
    service = Service(containers, pods)
    rollout = Rollout(objects, containers, service)
    for name in pods:
        eventually(lambda name=name: rollout.is_ready(name), 60, f"{name} to be ready", 0.2)
    asking = threading.Thread(target=service.ask, args=("www.example.com", "192.0.2.7"))
    asking.start()
    try:
        rollout.run()
    finally:
        service.end()
        asking.join()
    assert service.lost == [], "\n".join(service.lost)
    assert service.sent > 1000
    print(service.sent, "queries")
