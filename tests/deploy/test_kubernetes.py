"""The manifests and the Helm chart are valid."""

import itertools
import json
import re
import subprocess
from pathlib import Path
from types import SimpleNamespace

import pytest
from ruamel.yaml import YAML

from dns_node.config.environment import read_environment
from dns_node.config.load import parse_settings
from tests.deploy.pods import load_script, read_manifests, read_pods
from tests.needs import need

ROOT = Path(__file__).resolve().parents[2]
CHART = ROOT / "deploy" / "helm" / "dns-node"
PLAIN = ROOT / "deploy" / "kubernetes"
FILES = PLAIN / "cluster.yaml", PLAIN / "single.yaml"
DIGEST = f"sha256:{'0' * 64}"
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


def render(*values):
    """Return the objects of the chart with *values*, one of each kind, without the hooks."""
    options = [f"--set={value}" for value in values]
    text = helm("template", "dns", str(CHART), "--no-hooks", "--kube-version=1.34.0", *options)
    return {each["kind"]: each for each in YAML(typ="safe").load_all(text) if each}


def test_pods_that_run_once_have_resources_and_go_where_the_voters_do():
    values = "--set=voters.tolerations[0].key=dns,voters.nodeSelector.pool=dns"
    text = helm("template", "dns", str(CHART), "--kube-version=1.34.0", values)
    objects = filter(None, YAML(typ="safe").load_all(text))
    specs = [each["spec"] for each in objects if each["kind"] in ("Job", "Pod")]
    pods = [each["template"]["spec"] if "template" in each else each for each in specs]
    assert len(pods) == 3
    for pod in pods:
        assert (pod["tolerations"], pod["nodeSelector"]) == ([{"key": "dns"}], {"pool": "dns"})
        resources = pod["containers"][0]["resources"]
        assert resources["requests"].keys() == resources["limits"].keys() == {"cpu", "memory"}


def test_a_job_whose_pod_changes_gets_another_name():
    values = "image.pullSecrets[0].name=a", "image.pullPolicy=Always", "priorityClassName=high"
    names = {render(*values[:count])["Job"]["metadata"]["name"] for count in range(4)}
    assert len(names) == 4


@pytest.mark.parametrize("suffix", [f":v1@{DIGEST}", f"@{DIGEST}", f":{'v' * 62}-long"])
def test_every_tag_gives_a_valid_label(suffix):
    pod = render(f"image.tag={suffix.removeprefix(':')}")["StatefulSet"]["spec"]["template"]
    assert pod["spec"]["containers"][0]["image"] == f"dns-node{suffix}"
    assert re.fullmatch(r"\w[\w.-]{0,61}\w", pod["metadata"]["labels"]["app.kubernetes.io/version"])


def test_the_job_gets_settings_as_they_are_written():
    pod = render("settings.text=it's $(NAME)")["Job"]["spec"]["template"]["spec"]
    (text,) = (each["value"] for each in pod["containers"][0]["env"] if each["name"] == "SETTINGS")
    assert "$" not in text
    assert json.loads(text)["text"] == "it's $(NAME)"


FORMER_DEFAULT = [
    "127.0.0.0/8", "::1", "10.0.0.0/8", "100.64.0.0/10", "172.16.0.0/12", "192.168.0.0/16",
    "fc00::/7",
]  # fmt: skip


def clients_of(job):
    """Return the value of access.recursion that *job* sets, or None."""
    variables = job["spec"]["template"]["spec"]["containers"][0]["env"]
    (text,) = (each["value"] for each in variables if each["name"] == "SETTINGS")
    return json.loads(text).get("access.recursion")


@pytest.mark.parametrize("kind", ["LoadBalancer", "NodePort", "ClusterIP"])
def test_only_a_service_inside_kubernetes_resolves_for_private_addresses(kind):
    def clients(*networks):
        values = [rf"settings.access\.recursion={{{','.join(networks)}}}"] if networks else []
        return clients_of(render(f"service.type={kind}", *values)["Job"])

    expected = FORMER_DEFAULT if kind == "ClusterIP" else None
    assert clients() == clients(*FORMER_DEFAULT) == expected
    assert clients("192.168.1.0/24") == ["192.168.1.0/24"]


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.name)
def test_plain_manifests_resolve_for_nobody(path):
    (job,) = (each for (kind, _), each in read_manifests(path).items() if kind == "Job")
    assert clients_of(job) is None


@pytest.mark.parametrize(("present", "left"), [
    (FORMER_DEFAULT, None),
    ([*FORMER_DEFAULT, "192.0.2.0/24"], ["127.0.0.0/8", "::1", "192.0.2.0/24"]),
    (["192.168.0.0/16"], ["192.168.0.0/16"]),
])  # fmt: skip
def test_the_job_withdraws_its_networks_and_keeps_those_of_people(present, left):
    setting = {"name": "access.recursion", "value": present, "default": FORMER_DEFAULT[:2]}

    def ask(method, _path, body=None):
        if method == "POST":
            (setting["value"],) = (each["value"] for each in body["changes"])
        return {"settings": [setting]}

    before = {"access.recursion": FORMER_DEFAULT}
    load_script().change_settings(SimpleNamespace(ask=ask), {}, before)
    assert setting["value"] == left


def test_the_network_policy_never_locks_out_the_job():
    objects = render("networkPolicy.httpFrom[0].podSelector.matchLabels.app=other")
    labels = objects["Job"]["spec"]["template"]["metadata"]["labels"]
    rules = objects["NetworkPolicy"]["spec"]["ingress"]
    (http,) = (rule for rule in rules if rule["ports"] == [{"port": "http"}])
    assert {"podSelector": {"matchLabels": labels}} in http["from"]


def test_pods_drain_for_longer_than_load_balancers_take_to_notice():
    for name, template in read_pods(read_manifests(PLAIN / "cluster.yaml")).items():
        if "-setup-" not in name:
            spec = template["spec"]
            _, drain_s = spec["containers"][0]["lifecycle"]["preStop"]["exec"]["command"]
            assert 20 < int(drain_s) < spec["terminationGracePeriodSeconds"]
