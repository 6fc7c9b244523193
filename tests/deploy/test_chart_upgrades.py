"""What a real API server makes of the chart's Services. No pods run."""

import json
import os
import subprocess

import pytest

from tests.end_to_end.cluster import ROOT

pytestmark = [pytest.mark.long, pytest.mark.needs("etcd", "helm", "kube-apiserver", "kubectl")]

CHART = ROOT / "deploy" / "helm" / "dns-node"
RELEASE_1_4 = "b11e826d"
WHOLE = {"dns-node": "LoadBalancer UDP TCP"}
SPLIT = {
    "dns-node": "ClusterIP UDP TCP",
    "dns-node-udp": "LoadBalancer UDP",
    "dns-node-tcp": "LoadBalancer TCP",
}


class Release:
    """A release of the chart in a namespace of its own."""

    def __init__(self, server, folder):
        self._options = f"--kubeconfig={server.config}", f"--namespace={folder.name}"
        self._variables = {"PATH": os.environ["PATH"], "HOME": str(folder)}
        self.run("kubectl", "create", "namespace", folder.name)

    def run(self, *words, may_fail=False):
        done = subprocess.run(
            [*words, *self._options], env=self._variables, capture_output=True, text=True,
            timeout=120,
        )  # fmt: skip
        assert may_fail or done.returncode == 0, done.stderr
        return done

    def apply(self, is_split, *options, chart=CHART, may_fail=False):
        """Install or upgrade with patches, as Helm 3 does."""
        values = f"--set=service.split={is_split},service.loadBalancerClass=example.com/lb"
        words = "upgrade", "--install", "--no-hooks", "dns-node", str(chart), values
        return self.run("helm", *words, "--server-side=false", *options, may_fail=may_fail)

    def services(self):
        """Return the type and the protocols of each Service for DNS."""
        found = json.loads(self.run("kubectl", "get", "services", "--output=json").stdout)
        return {
            each["metadata"]["name"]: " ".join((each["spec"]["type"], *protocols))
            for each in found["items"]
            if (protocols := [p["protocol"] for p in each["spec"]["ports"] if p["port"] == 53])
        }


@pytest.fixture
def release(api_server, tmp_path_factory):
    return Release(api_server, tmp_path_factory.mktemp("release"))


def test_the_service_can_be_split_and_joined_again(release):
    for is_split in (False, True, False):
        release.apply(is_split)
        assert release.services() == (SPLIT if is_split else WHOLE)


@pytest.mark.soak
@pytest.mark.needs("git", "previous-release")
def test_a_split_service_of_release_1_4_stays_until_it_is_deleted(release, tmp_path):
    archive = subprocess.check_output(["git", "archive", RELEASE_1_4, "deploy"], cwd=ROOT)
    subprocess.run(["tar", "-x"], input=archive, cwd=tmp_path, check=True)
    release.apply(True, chart=tmp_path / CHART.relative_to(ROOT))
    before = release.services()
    release.apply(True, "--reuse-values")
    assert release.apply(False, may_fail=True).returncode
    assert release.services() == before
    release.run("kubectl", "delete", "service", "dns-node")
    release.apply(False)
    assert release.services() == WHOLE
