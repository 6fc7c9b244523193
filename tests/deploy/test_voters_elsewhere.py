"""The voters of one cluster run in three Kubernetes clusters, and one of these is lost."""

import signal
from dataclasses import dataclass

import dns.message
import dns.query
import pytest

from tests.deploy.api_server import ApiServer, start_server
from tests.deploy.kubelet import URL, Kubelet
from tests.deploy.operated import Operated
from tests.end_to_end.dns_client import NOT_YET
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually

pytestmark = [pytest.mark.soak, pytest.mark.needs("root", "mounts", "etcd", "kube-apiserver")]

OTHERS = ("paris", "rome")
CLUSTER = {
    "controlPlane": {"replicas": 3},
    "workers": {"replicas": 0},
    "multiCluster": {"enabled": True},
    "highAvailability": {
        "enabled": True, "controlPlanePlacements": [{"clusterRef": site} for site in OTHERS],
    },
    "zones": [{"name": "example.com"}],
}  # fmt: skip


@dataclass(frozen=True, slots=True)
class Site:
    """A Kubernetes cluster, and what runs its pods."""

    server: ApiServer
    kubelet: Kubelet

    def ask(self, pod: str, name: str) -> list[str]:
        """Return the addresses with which a pod answers."""
        query = dns.message.make_query(name, "A")
        reply = dns.query.udp(query, self.kubelet.address(pod), 2, 5353)
        return [str(record) for rrset in reply.answer for record in rrset]


def test_the_loss_of_a_cluster_leaves_a_majority(start, tmp_path_factory):
    pytest.importorskip("kopf")

    home = tmp_path_factory.mktemp("home")
    operated = Operated(start, home, has_pods=True)
    sites = {}
    for number, (site, port) in enumerate(zip(("", *OTHERS), free_ports(3), strict=True)):
        folder = tmp_path_factory.mktemp(site) if site else home
        server = start_server(start, folder) if site else operated.server
        network = f"127.{port >> 8}.{port & 255}"  # no other test has this port
        sites[f"ha-{number}"] = Site(server, Kubelet(start, server.client, folder, network, "ha"))
        if site:
            operated.make_secret(site, "default", {"kubeconfig": server.config.read_text()})
            spec = {"kubeconfigSecret": {"name": site, "namespace": "default"}}
            operated.apply("ClusterRegistration", site, None, spec=spec)
    hosts = sites["ha-0"].kubelet.hosts
    enter = ("unshare", "--mount", "sh", "-ec", f'mount --bind {hosts} /etc/hosts; exec "$@"', "-")
    operated.start_operator(*enter, url=URL, resync_s=20)
    operated.apply("Namespace", "ha", None)
    operated.apply("DNSCluster", "ha", "ha", spec={**CLUSTER, "upstreams": [operated.upstream]})

    def serve(name, pods):
        spec = {"name": f"{name}.example.com", "type": "A", "records": ["192.0.2.1"]}
        operated.apply("DNSRecordSet", name, "ha", spec=spec)

        def is_served():
            for pod in pods:
                sites[pod].kubelet.look()
            return all(sites[pod].ask(pod, spec["name"]) == ["192.0.2.1"] for pod in pods)

        eventually(is_served, 240, f"{name} from {pods}", 0.5, ignore=NOT_YET)

    serve("first", sites)
    lost = sites["ha-1"]
    lost.server.process.signal(signal.SIGSTOP)
    lost.kubelet.kill()
    serve("second", ["ha-0", "ha-2"])
    lost.server.process.signal(signal.SIGCONT)
    serve("third", sites)
    assert lost.ask("ha-1", "second.example.com") == ["192.0.2.1"]
