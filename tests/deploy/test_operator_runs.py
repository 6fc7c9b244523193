"""The operator serves the records of resources: an API server, a real node, and the operator."""

import pytest

from tests.end_to_end import dns_client
from tests.end_to_end.waiting import eventually

pytestmark = pytest.mark.soak


def make_service(operated):
    """Let there be a cluster in the namespace default, as from the chart."""
    operated.make_cluster_secrets("dns", "default")
    labels = {"labels": {"app.kubernetes.io/component": "http"}}
    operated.apply("Service", "dns-http", metadata=labels, spec={"ports": [{"port": 443}]})


def put(operated, kind, name, spec):
    """Create a resource of the operator."""
    return operated.apply(kind, name, spec=spec)


def test_records_are_served_and_a_killed_operator_goes_on(operated):
    make_service(operated)
    port = operated.dns
    operator = operated.start_operator()
    put(operated, "DNSZone", "zone", {"name": "k8s.example"})
    put(operated, "DNSRecordSet", "www",
        {"name": "www.k8s.example", "type": "A", "records": ["192.0.2.1"]})  # fmt: skip
    wait_for(port, "www", ["192.0.2.1"])
    operator.end()
    put(operated, "DNSRecordSet", "new",
        {"name": "new.k8s.example", "type": "A", "records": ["192.0.2.2"]})  # fmt: skip
    second = put(operated, "DNSRecordSet", "second",
                 {"name": "www.k8s.example", "type": "A", "records": ["192.0.2.3"]})  # fmt: skip
    operator = operated.start_operator()
    wait_for(port, "new", ["192.0.2.2"])

    def why():
        return operated.condition("DNSRecordSet", "second")["reason"] == "Conflict"

    eventually(why, 30, "the conflict")
    wait_for(port, "www", ["192.0.2.1"])
    operated.client.delete(type(second), "www", namespace="default")
    wait_for(port, "www", ["192.0.2.3"])
    operator.end()


def test_a_bad_resource_says_why_and_holds_up_no_other(operated):
    operator = operated.start_operator()
    put(operated, "DNSZone", "zone", {"name": "k8s.example"})
    good = {"name": "good.k8s.example", "type": "A", "records": ["192.0.2.1"]}
    kind = type(put(operated, "DNSRecordSet", "a-good", good))
    wait_for(operated.dns, "good", ["192.0.2.1"])
    put(operated, "DNSRecordSet", "b-heir", {**good, "records": ["nonsense"]})
    bad = {**good, "name": "bad.k8s.example", "records": ["nonsense"]}
    put(operated, "DNSRecordSet", "bad", bad)

    def why():
        return "needs an IPv4 address" in operated.condition("DNSRecordSet", "bad")["message"]

    eventually(why, 30, "what is wrong")
    operated.client.delete(kind, "a-good", namespace="default")
    wait_for(operated.dns, "good", [])

    def find_names():
        return {each.metadata.name for each in operated.client.list(kind, namespace="default")}

    eventually(lambda: "a-good" not in find_names(), 30, "the end of the good one")
    operator.end()


def wait_for(port, name, addresses):
    """Wait until the node answers with *addresses*."""
    eventually(
        lambda: dns_client.values(dns_client.ask(port, f"{name}.k8s.example")) == addresses,
        120, f"{name} {addresses}", 0.2, ignore=dns_client.NOT_YET,
    )  # fmt: skip
