"""The operator runs with its own role against a real API server and a real node."""

import itertools
import json
import signal
from collections import Counter

import pytest

from tests.deploy.operated import ENDPOINTS, PASSWORD
from tests.end_to_end import dns_client
from tests.end_to_end.waiting import eventually

pytestmark = [pytest.mark.long, pytest.mark.needs("etcd", "kube-apiserver")]

SET = "DNSRecordSet"
ONE, TWO = "198.51.100.1", "198.51.100.2"
OFTEN_S = 2
_numbers = itertools.count()


class Tenant:
    """A namespace with a cluster as from the chart, and a zone of its own."""

    def __init__(self, operated):
        self._operated, self.name = operated, f"tenant-{next(_numbers)}"
        self.zone = f"{self.name}.example"
        operated.make_cluster("dns", self.name)
        operated.api.ask("POST", "/v1/zones", {"name": self.zone})

    def put(self, name, host, data, rrtype="A", **metadata):
        """Create or change a DNSRecordSet."""
        spec = {"name": f"{host}.{self.zone}", "type": rrtype, "records": [data]}
        self._operated.apply(SET, name, self.name, spec=spec, metadata=metadata)

    def wait(self, name, reason, kind=SET):
        """Return the status of a resource once it has this reason."""
        return self._operated.wait_for_reason(kind, name, self.name, reason)

    def serves(self, host, *values, rrtype="A"):
        """Wait until the node answers with exactly these *values*."""
        port, name = self._operated.dns, f"{host}.{self.zone}"
        eventually(
            lambda: dns_client.values(dns_client.ask(port, name, rrtype), rrtype) == list(values),
            90, f"{name} {values}", 0.1, ignore=dns_client.NOT_YET,
        )  # fmt: skip

    def set_status(self, kind, name, status):
        """Change the status of a resource, as an earlier operator would have."""
        from lightkube.types import PatchType

        self._operated.client.patch(
            self._operated.kinds[kind].Status, name, {"status": status}, namespace=self.name,
            patch_type=PatchType.MERGE,
        )  # fmt: skip

    def count_requests(self):
        """Return how many of the operator's requests in this namespace had each verb and kind."""
        return Counter(
            (each["verb"], each["objectRef"]["resource"])
            for each in self._operated.server.requests()
            if each.get("objectRef", {}).get("namespace") == self.name
        )


@pytest.fixture
def tenant(operated):
    """A new namespace.  The operator's role must allow all requests during the test."""
    before = len(operated.server.requests())
    yield Tenant(operated)
    requests = operated.server.requests()[before:]
    assert not [each["requestURI"] for each in requests if each["responseStatus"]["code"] == 403]


@pytest.fixture
def operator(operated):
    """A running operator that acts only on events."""
    return operated.start_operator()


def message(status):
    return status["conditions"][0]["message"]


def read_setting(operated, name):
    found = operated.api.ask("GET", "/v1/settings")["settings"]
    return next(each["value"] for each in found if each["name"] == name)


def test_records_follow_their_resource(operated, operator, tenant):
    tenant.put("a", "www", ONE)
    assert tenant.wait("a", "Served")["records"] == [{"name": f"www.{tenant.zone}.", "type": "A"}]
    tenant.serves("www", ONE)
    tenant.put("a", "www", f"web.{tenant.zone}.", "CNAME")
    tenant.serves("www", f"web.{tenant.zone}.", rrtype="CNAME")
    tenant.put("a", "shop", TWO)
    tenant.serves("shop", TWO)
    tenant.serves("www", rrtype="CNAME")
    operated.delete(SET, "a", tenant.name)
    tenant.serves("shop")


def test_an_rrset_passes_to_the_oldest_resource_that_claims_it(operated, operator, tenant):
    tenant.put("a", "other", ONE)
    for name in "b", "c":
        tenant.put(name, "www", TWO)
    tenant.wait("b", "Served")
    tenant.put("a", "www", ONE)
    assert f"{tenant.name}/a" in message(tenant.wait("b", "Conflict"))
    operated.delete(SET, "b", tenant.name)
    tenant.serves("www", ONE)
    operated.delete(SET, "a", tenant.name)
    tenant.wait("c", "Served")
    tenant.serves("www", TWO)


def test_a_bad_heir_does_not_block_a_deletion(operated, operator, tenant):
    tenant.put("a", "www", ONE)
    tenant.put("b", "www", "nonsense")
    tenant.wait("b", "Conflict")
    operated.delete(SET, "a", tenant.name)
    tenant.serves("www")
    assert "nonsense" in message(tenant.wait("b", "Waiting"))
    tenant.put("b", "www", TWO)
    tenant.serves("www", TWO)


def test_a_refused_resource_takes_no_records_with_it(operated, operator, tenant):
    operated.api.ask("PUT", f"/v1/rrsets/www.{tenant.zone}/A", {"records": [ONE]})
    tenant.put("a", "www", "nonsense")
    tenant.wait("a", "Waiting")
    operated.delete(SET, "a", tenant.name)
    tenant.serves("www", ONE)


def test_a_resource_can_be_deleted_after_its_cluster(operated, operator, tenant):
    from lightkube.resources.core_v1 import Service

    tenant.put("a", "www", ONE)
    tenant.wait("a", "Served")
    operated.client.delete(Service, "dns-http", namespace=tenant.name)
    tenant.put("a", "www", TWO)
    tenant.wait("a", "Waiting")
    operated.delete(SET, "a", tenant.name)


def test_the_operator_needs_only_its_token_and_follows_a_new_one(operated, operator, tenant):
    change = {"current": PASSWORD, "new": f"{PASSWORD}-new"}
    operated.log_in().ask("PUT", "/v1/session/password", change)
    operated.make_secret("dns-founding", tenant.name, {"token": operated.make_account("old")})
    tenant.put("a", "www", ONE)
    tenant.wait("a", "Served")
    operated.api.ask("DELETE", "/v1/accounts/old")
    tenant.put("a", "www", TWO)
    assert "dns-founding" in message(tenant.wait("a", "Waiting"))
    operated.make_cluster_secrets("dns", tenant.name)
    tenant.serves("www", TWO)


def test_a_configuration_names_what_was_not_applied(operated, operator, tenant):
    def configure(reason, **spec):
        operated.apply("DNSConfig", "all", tenant.name, spec=spec)
        return tenant.wait("all", reason, "DNSConfig")

    status = configure("Applied", cache={"minTTLSeconds": 7, "minTTL": 8})
    assert status["applied"] and read_setting(operated, "recursion.cache.ttl_min_s") == 7
    assert [each.partition(":")[0] for each in status["remarks"]] == ["spec.cache.minTTL"]
    status = configure("Changed", server={"numWorkers": 2})  # The node has a value of its own.
    assert not status["applied"] and "workers" in message(status)
    status = configure("Waiting", cache={"minTTLSeconds": -1})
    assert not status["applied"] and "ttl_min_s" in message(status)
    operated.delete("DNSConfig", "all", tenant.name)


def test_a_cluster_names_the_settings_that_are_not_in_force(operated, operator, tenant):
    operated.make_cluster_secrets("own", tenant.name)
    zone = {"name": f"copy.{tenant.zone}", "type": "secondary", "primaryNS": operated.upstream}
    spec = {"upstreams": [operated.upstream], "zones": [zone]}
    operated.apply("DNSCluster", "own", tenant.name, spec=spec)
    status = tenant.wait("own", "Running", "DNSCluster")
    names = [each.split()[0] for each in status["differences"]]
    assert names == ["recursion.mode", "recursion.upstreams"]  # The node's file has both.
    assert read_setting(operated, "transfers.secondaries")  # The others are applied.
    operated.delete("DNSCluster", "own", tenant.name)


def test_a_zone_stays_while_another_resource_names_it(operated, operator):
    operated.make_cluster_secrets("zones", "zones")
    operated.apply("DNSCluster", "zones", "zones", spec={})
    operated.wait_for_reason("DNSCluster", "zones", "zones", "Running")
    spec = {"name": "shared.example", "deletionPolicy": "Delete"}
    for name in ("a", "b"):
        operated.apply("DNSZone", name, "zones", spec=spec)
    for name in ("a", "b"):
        operated.wait_for_reason("DNSZone", name, "zones", "Served")

    def is_served():
        return dns_client.is_authoritative(dns_client.ask(operated.dns, "shared.example", "SOA"))

    operated.delete("DNSZone", "a", "zones")
    assert is_served()
    operated.delete("DNSZone", "b", "zones")
    eventually(lambda: not is_served(), 30, "the end of the zone", ignore=dns_client.NOT_YET)
    operated.delete("DNSCluster", "zones", "zones")


def test_an_autoscaler_that_was_switched_off_goes(operated, operator):
    from lightkube.resources.autoscaling_v2 import HorizontalPodAutoscaler

    def find_scalers():
        found = operated.client.list(HorizontalPodAutoscaler, namespace="scaled")
        return [each.metadata.name for each in found]

    operated.make_cluster_secrets("scaled", "scaled")
    operated.apply("DNSCluster", "scaled", "scaled", spec={"workers": {"maxReplicas": 5}})
    eventually(lambda: find_scalers() == ["scaled-workers"], 60, "the autoscaler", 0.5)
    spec = {"workers": {"maxReplicas": 5, "autoscaling": {"enabled": False}}}
    operated.apply("DNSCluster", "scaled", "scaled", spec=spec)
    eventually(lambda: not find_scalers(), 60, "the end of the autoscaler", 0.5)
    operated.delete("DNSCluster", "scaled", "scaled")


def test_objects_of_others_stay_as_they_are(operated, operator):
    from lightkube.resources.apps_v1 import StatefulSet
    from lightkube.resources.core_v1 import Service

    operated.make_cluster_secrets("taken", "taken")
    spec = {"ports": [{"port": 80}], "selector": {"app": "shop"}}
    operated.apply("Service", "taken", "taken", spec=spec)
    operated.apply("DNSCluster", "taken", "taken", spec={})
    status = operated.wait_for_reason("DNSCluster", "taken", "taken", "Conflict")
    assert "the Service taken/taken is there already" in status["conditions"][0]["message"]
    assert operated.client.get(Service, "taken", namespace="taken").spec.selector == {"app": "shop"}
    assert not list(operated.client.list(StatefulSet, namespace="taken"))
    operated.delete("DNSCluster", "taken", "taken")


def test_resources_of_1_0_0_and_changes_without_an_operator_are_handled(operated, operator, tenant):
    operator.signal(signal.SIGKILL)
    operated.stop_operator()
    finalizers = ["kopf.zalando.org/KopfFinalizerMarker", "example.com/other"]
    for name in "kept", "moved", "deleted":
        rrset = {"name": f"{name}.{tenant.zone}.", "type": "A"}
        operated.api.ask("PUT", f"/v1/rrsets/{rrset['name']}/A", {"records": [ONE]})
        handled = json.dumps({"spec": {**rrset, "records": [ONE]}})
        annotations = {"kopf.zalando.org/last-handled-configuration": handled}
        host = "new" if name == "moved" else name
        tenant.put(name, host, ONE, finalizers=finalizers, annotations=annotations)
        tenant.set_status(SET, name, {"records": [rrset]})
    operated.client.delete(operated.kinds[SET], "deleted", namespace=tenant.name)
    operated.start_operator()
    tenant.wait("kept", "Served")
    for host, *values in ("new", ONE), ("moved",), ("deleted",), ("kept", ONE):
        tenant.serves(host, *values)

    def read_finalizers(name):
        return operated.find_all(SET, tenant.name)[name].metadata.finalizers

    eventually(lambda: read_finalizers("deleted") == finalizers[1:], 90, "the release", 0.2)
    assert read_finalizers("kept") == finalizers


def test_many_record_sets_take_few_requests_even_beside_bad_ones(operated, tenant):
    operated.stop_operator()
    count = 220  # More than a batch, and enough for the guard against mass deletion.
    for number in range(count - 1):
        tenant.put(f"h{number}", f"h{number}", "nonsense" if number == 50 else ONE)
    tenant.put("z-clash", "h7", f"h8.{tenant.zone}.", "CNAME")
    operated.start_operator()

    def has_reasons(**wanted):
        found = (each.status for each in operated.find_all(SET, tenant.name).values())
        return Counter(each and each["conditions"][0]["reason"] for each in found) == wanted

    def count_changes():
        return len(operated.api.ask("GET", f"/v1/history?zone={tenant.zone}")["revisions"])

    eventually(lambda: has_reasons(Served=count - 2, Waiting=2), 240, "all statuses", 0.5)
    changes = count_changes()
    assert changes < 20

    # A restart and periodic checks write nothing, except to repair records.
    operated.start_operator(resync_s=OFTEN_S)
    for _ in range(2):
        operated.api.ask("PUT", f"/v1/rrsets/h9.{tenant.zone}/A?wait=all", {"records": [TWO]})
        tenant.serves("h9", ONE)
    assert count_changes() == changes + 4
    requests = tenant.count_requests()
    assert requests.pop(("patch", "dnsrecordsets")) == 2 * count  # A finalizer and a status.
    assert requests.total() < count

    operated.stop_operator()
    operated.client.deletecollection(operated.kinds[SET], namespace=tenant.name)
    operated.start_operator(resync_s=OFTEN_S)
    eventually(lambda: not operated.find_all(SET, tenant.name), 240, "the deletions", 0.5)
    left = operated.api.ask("GET", f"/v1/zones/{tenant.zone}/rrsets")["rrsets"]
    assert not [each for each in left if each["name"].startswith("h")]
    assert count_changes() < changes + 20
    assert tenant.count_requests()["patch", "dnsrecordsets"] < 3.5 * count


def test_settings_are_applied_once_to_each_new_cluster(operated, tenant):
    operated.start_operator(resync_s=OFTEN_S)
    name = "recursion.cache.ttl_max_s"
    operated.apply("DNSConfig", "all", tenant.name, spec={"cache": {"maxTTLSeconds": 700}})
    tenant.wait("all", "Applied", "DNSConfig")

    def change_elsewhere():  # On a busy machine, the first timer may still be setting it.
        operated.api.ask("PUT", f"/v1/settings/{name}", {"value": 800})
        return operated.wait_for_reason("DNSConfig", "all", tenant.name, "Changed", 10)

    status = eventually(change_elsewhere, 90, ignore=(AssertionError,))
    assert name in message(status)

    operated.stop_operator()
    earlier = [{**each, "clusterId": "a cluster that was lost"} for each in status["clusters"]]
    tenant.set_status("DNSConfig", "all", {"clusters": earlier})
    operated.start_operator(resync_s=OFTEN_S)
    tenant.wait("all", "Applied", "DNSConfig")

    operated.api.ask("PUT", f"/v1/settings/{name}", {"value": 800})
    operated.make_cluster("second", tenant.name)  # The same node stands for it.
    eventually(lambda: read_setting(operated, name) == 700, 90, "the second cluster", 0.3)
    operated.delete("DNSConfig", "all", tenant.name)


def test_endpoints_may_be_installed_later_and_take_their_records_with_them(operated, tenant):
    operated.start_operator(resync_s=OFTEN_S)
    tenant.put("a", "www", ONE)
    tenant.wait("a", "Served")
    operated.kinds |= operated.server.apply_file(ENDPOINTS)
    endpoints = [{"dnsName": f"{host}.{tenant.zone}", "targets": [TWO]} for host in "xy"]
    operated.apply("DNSEndpoint", "e", tenant.name, spec={"endpoints": endpoints})
    eventually(lambda: operated.status("DNSEndpoint", "e", tenant.name), 90, "the status", 0.2)
    tenant.serves("x", TWO)
    tenant.put("b", "y", ONE)
    tenant.wait("b", "Conflict")
    operated.stop_operator()
    operated.client.delete(operated.kinds["DNSEndpoint"], "e", namespace=tenant.name)
    operated.start_operator(resync_s=OFTEN_S)
    tenant.serves("x")
    tenant.serves("y", ONE)
