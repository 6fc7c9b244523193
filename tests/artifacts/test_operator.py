"""The operator's image does its job with the rights, arguments and volumes of its pod."""

import shutil
from pathlib import Path

import pytest
from ruamel.yaml import YAML

from tests.artifacts import import_everything
from tests.artifacts.dockerfile import build_image
from tests.artifacts.system import run
from tests.deploy.conftest import operated, start  # noqa: F401
from tests.end_to_end import dns_client
from tests.end_to_end.cluster import ROOT
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually

pytestmark = [
    pytest.mark.long,
    pytest.mark.needs("root", "mounts", "dpkg", "etcd", "kube-apiserver"),
]


@pytest.fixture(scope="module")
def image(python, tmp_path_factory):
    """The operator's image, from a checkout with umask 077 and without symbolic links."""
    folder = tmp_path_factory.mktemp("image")
    context = folder / "context"
    shutil.copytree(ROOT / "deploy", context / "deploy", symlinks=True)
    for link in filter(Path.is_symlink, list(context.rglob("*"))):
        target = link.readlink()
        link.unlink()
        link.write_text(str(target))  # Git does this on Windows.
    run("chmod", "-R", "go=", context)
    yield build_image(context, "deploy/operator/Dockerfile", folder, python)
    shutil.rmtree(folder)


def pod_command(image, server, port):
    """Return the command that runs *image* as a pod of *server*, with its probe at *port*."""
    objects = YAML(typ="safe").load_all(ROOT / "deploy/operator/operator.yaml")
    (deployment,) = (each for each in objects if each["kind"] == "Deployment")
    namespace, pod = deployment["metadata"]["namespace"], deployment["spec"]["template"]["spec"]
    (container,) = pod["containers"]
    token = server.make_token(namespace, pod["serviceAccountName"])
    image.system.write("/etc/kubeconfig", server.write_config("image", token).read_text())
    image.process.variables["KUBECONFIG"] = "/etc/kubeconfig"
    image.process.writable += [each["mountPath"] for each in container["volumeMounts"]]
    arguments = [each.replace("0.0.0.0:8080", f"127.0.0.1:{port}") for each in container["args"]]
    return image.system.command(image.process, *image.entry_point, *arguments)


def test_it_has_all_libraries(image):
    words = "python3", "-c", Path(import_everything.__file__).read_text(), "dns_node_operator"
    missing = run(*image.system.command(image.process, *words)).split()
    assert set(missing) <= {"dns_node"}  # Only the setup Job uses it, in the node's image.


def test_a_record_set_is_served(image, operated, start):  # noqa: F811
    (port,) = free_ports(1)
    zone = f"zone-{port}.example"
    operated.make_cluster("dns", "default")
    operated.apply("DNSZone", zone, spec={"name": zone})
    operated.apply(
        "DNSRecordSet", zone, spec={"name": zone, "type": "A", "records": ["203.0.113.1"]}
    )
    image.process.variables["DNS_NODE_URL"] = f"https://localhost:{operated.https}"
    operator = start(*pod_command(image, operated.server, port))

    def is_served():
        assert operator.is_running()
        return operated.condition("DNSRecordSet", zone)["reason"] == "Served"

    try:
        eventually(is_served, 180, poll_s=0.5)
        reply = dns_client.ask(operated.dns, zone, timeout_s=30)
        assert dns_client.values(reply) == ["203.0.113.1"]
    finally:
        operator.end()
        print(*operator.err.since(), sep="\n")
