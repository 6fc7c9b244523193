"""The life of an installation, with Helm, the control plane of Kubernetes, and nodes as pods."""

import random
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import dns.message
import dns.query
import pytest

pytest.importorskip("lightkube")

from tests.deploy.installation import ADDRESS, DEADLINE_S, HOST, Installation
from tests.deploy.machine import VOTERS
from tests.end_to_end.cluster import ROOT
from tests.end_to_end.upgrade.releases import unpack_release
from tests.end_to_end.waiting import always, eventually

pytestmark = [
    pytest.mark.needs("etcd", "helm", "kube-apiserver", "kube-controller-manager", "kubectl"),
]

CONTROLLERS = "deployment,replicaset,statefulset,job,garbagecollector,pvc-protection"
RELEASE_1_0 = "19379bcd"
RELEASE_1_4 = "b11e826d"
PASSWORD = "the administrator's own password"
FIRST, SECOND, THIRD = "10.1.0.0/16", "10.2.0.0/16", "10.3.0.0/16"


def clients(network):
    """Return the value of the chart that sets access.recursion."""
    return rf"settings.access\.recursion={{{network}}}"


@pytest.fixture(scope="module")
def control_plane(api_server, start):
    start(
        "kube-controller-manager", f"--kubeconfig={api_server.config}", "--secure-port=0",
        "--leader-elect=false", f"--controllers={CONTROLLERS}",
    )  # fmt: skip
    return api_server


@pytest.fixture
def site(cleanup, control_plane, tmp_path_factory):
    made = Installation(control_plane, tmp_path_factory.mktemp("site"), cleanup)
    yield made
    made.machine.stop()


@pytest.fixture
def old_chart(site, cleanup):
    """The chart of release 1.0.0, whose image has the tag ``old``."""
    folder = Path(tempfile.mkdtemp(prefix="dns-node-old-"))
    cleanup.later(shutil.rmtree, folder)
    folder.chmod(0o755)
    command = ["git", "archive", RELEASE_1_0, "deploy"]
    archive = subprocess.run(command, cwd=ROOT, capture_output=True)
    if archive.returncode:
        pytest.skip("this clone lacks the commit of release 1.0.0")
    subprocess.run(["tar", "-x"], input=archive.stdout, cwd=folder, check=True)
    unpack_release(folder, RELEASE_1_0)
    subprocess.run([sys.executable, "-m", "compileall", "-q", folder / "dns_node"], check=True)
    site.machine.images["dns-node:old"] = folder
    return folder / "deploy" / "helm" / "dns-node"


def fill(site, pods):
    """Wait for a new cluster of so many *pods*, and add a record."""
    site.wait_for_pods(pods)
    site.log_in()
    site.add_record()
    site.wait_for_record(pods)


def stay_unready(site, names, for_s):
    """Check that the voters *names* run, but don't become ready."""
    machine = site.machine
    eventually(lambda: all(machine.probe(n, "/health/live") for n in names), DEADLINE_S, "", 0.5)
    always(lambda: not machine.ready().keys() & names, for_s, "pods without data are not ready")


@pytest.mark.slow
def test_an_installation_through_its_whole_life(site):
    assert site.helm("install", clients(FIRST)) == ""
    fill(site, 4)
    assert site.setting("access.recursion") == [FIRST]

    site.change_password(PASSWORD)
    assert site.helm("upgrade", clients(SECOND)) == ""
    assert site.setting("access.recursion") == [SECOND]

    assert "dns-node-upgrade" in site.helm("upgrade", clients("no-network"))
    assert site.setting("access.recursion") == [SECOND]

    # This replaces all pods, and their volumes are mounted again.
    image = "image.pullSecrets[0].name=registry", f"image.tag=next@sha256:{'0' * 64}"
    before = set(site.machine.pods)
    assert site.helm("upgrade", clients(THIRD), *image) == ""
    assert site.setting("access.recursion") == [THIRD]
    eventually(lambda: not before & set(site.machine.pods), DEADLINE_S, "new pods", 0.5)
    site.wait_for_record(4)
    data_dir = site.machine.claimed_volume("data-dns-node-1") / "node-1"
    assert [path.stat().st_mode & 0o077 for path in (data_dir, data_dir / "cluster.keys")] == [0, 0]

    site.delete_pods(VOTERS[0], with_volumes=True)
    site.wait_for_record(4)
    site.wait_for_voters(3)

    # The Secrets stay, with the join tokens and the settings of a cluster that is gone.
    site.uninstall()
    site.kubectl("delete", "pvc", "--all")
    assert site.helm("install", clients(THIRD)) == ""
    site.wait_for_pods(4)
    site.log_in()
    assert len(site.ask("GET", "/v1/members")["members"]) == 4
    assert site.ask("GET", "/v1/status")["zones"] == 0
    assert site.setting("access.recursion") == [THIRD]


@pytest.mark.soak
def test_old_volumes_work_with_new_secrets_and_more_voters(site):
    assert site.helm("install --wait", "voters.replicas=1") == ""
    fill(site, 2)
    site.change_password(PASSWORD)
    site.uninstall()
    site.kubectl("delete", "secrets", "--all")

    site.machine.held.add(VOTERS[0])
    assert site.helm("install", clients(FIRST)) == ""
    stay_unready(site, VOTERS[1:], 15)
    site.delete_pods(VOTERS[1])  # It then has a store, but an empty one.
    stay_unready(site, VOTERS[1:], 5)
    site.machine.held.clear()
    site.wait_for_record(4)
    site.log_in(PASSWORD)
    site.wait_for_voters(3)
    assert site.setting("access.recursion") == [FIRST]

    # Replacing a voter does not spoil the join tokens.
    site.delete_pods(VOTERS[0], with_volumes=True)
    site.wait_for_record(4)
    site.delete_pods(*site.machine.ready().keys() - VOTERS)
    site.wait_for_record(4)

    # A voter with data needs no majority to be ready.
    site.machine.held.update(VOTERS[1:])
    site.delete_pods(*VOTERS)
    site.wait_for_record(2)


@pytest.mark.soak
def test_a_single_voter_without_its_volume_founds_no_cluster_beside_its_worker(site):
    assert site.helm("install", "voters.replicas=1") == ""
    fill(site, 2)
    site.delete_pods(VOTERS[0], with_volumes=True)
    stay_unready(site, VOTERS[:1], 20)
    site.wait_for_record(1)

    site.delete_pods(*site.machine.ready())
    assert site.helm("upgrade", "voters.replicas=1") == ""
    site.wait_for_pods(2)


@pytest.mark.soak
@pytest.mark.needs("git")
def test_the_secrets_and_volumes_of_release_1_0_work_after_a_stop_of_all_pods(site, old_chart):
    assert site.helm("install", "image.tag=old", clients(FIRST), chart=old_chart) == ""
    fill(site, 4)
    site.change_password(PASSWORD)
    site.ask("PUT", "/v1/settings/access.recursion", {"value": [SECOND]})
    site.kubectl("scale", "deployment", "--all", "--replicas=0")
    site.kubectl("scale", "statefulset", "--all", "--replicas=0")
    eventually(lambda: not site.kubectl("get", "pods", "--ignore-not-found", *VOTERS), DEADLINE_S)
    added = r"settings.members\.edge_absence_s_max=600"
    assert site.helm("upgrade --wait", clients(FIRST), added) == ""
    assert site.setting("members.edge_absence_s_max") == 600
    assert site.setting("access.recursion") == [SECOND]
    site.wait_for_record(4)


@pytest.mark.soak
@pytest.mark.needs("git", "previous-release")
def test_an_upgrade_from_the_chart_of_1_4_stops_resolving_for_private_addresses(site, tmp_path):
    archive = subprocess.check_output(["git", "archive", RELEASE_1_4, "deploy"], cwd=ROOT)
    subprocess.run(["tar", "-x"], input=archive, cwd=tmp_path, check=True)
    values = "service.type=NodePort", "voters.replicas=1", "workers.replicas=0"
    chart = tmp_path / "deploy" / "helm" / "dns-node"
    assert site.helm("install --wait --wait-for-jobs", *values, chart=chart) == ""
    site.log_in()
    before = site.setting("access.recursion")
    assert "10.0.0.0/8" in before
    site.ask("PUT", "/v1/settings/access.recursion", {"value": [*before, "192.0.2.0/24"]})
    assert site.helm("upgrade --reuse-values", *values) == ""
    assert site.setting("access.recursion") == ["127.0.0.0/8", "::1", "192.0.2.0/24"]


@pytest.mark.soak
@pytest.mark.needs("native")  # without it, a new worker pauses while it loads the resolver
def test_no_query_is_lost_while_all_pods_are_replaced(site):
    values, machine = ("workers.replicas=2", "service.drainSeconds=3"), site.machine
    assert site.helm("install", *values) == ""
    fill(site, 5)
    before, rng = set(machine.pods), random.Random(0)

    def is_answered():
        address = machine.containers.address(rng.choice(list(machine.ready().values())))
        ask = rng.choice((dns.query.udp, dns.query.tcp))
        return str(ask(dns.message.make_query(HOST, "A"), address, 5, 5353).answer[0][0]) == ADDRESS

    with ThreadPoolExecutor() as pool:
        upgrade = pool.submit(site.helm, "upgrade --wait", *values, "image.tag=next")
        while not upgrade.done():
            always(is_answered, 1)
    assert upgrade.result() == ""
    assert not before & set(machine.pods)
