"""A node that joins is no more open than its cluster, and new private zones are hidden at once."""

import dns.message
import dns.rcode
import pytest

from tests.end_to_end.cluster import READY, run_program
from tests.end_to_end.dns_client import exchange, values
from tests.end_to_end.test_join import joiner, token_of  # noqa: F401
from tests.end_to_end.waiting import eventually

pytestmark = [pytest.mark.simulated, pytest.mark.long]

INSIDER, OUTSIDER = "127.0.1.9", "127.0.2.9"
OFFICE = {"name": "office", "networks": ["127.0.1.0/24"], "zones": ["corp.internal"]}


def answer(port, name, source):
    reply = exchange(port, dns.message.make_query(name, "A"), source=source)
    return " ".join(values(reply)) or dns.rcode.to_text(reply.rcode())


def test_the_zones_of_a_file_stay_private_on_a_new_node_and_without_the_file(cluster_of, joiner):  # noqa: F811
    cluster = cluster_of(nodes=1, settings={"views": [OFFICE]}).start_all(zones=False)
    port = cluster.ports[0]
    cluster.done(0, "SETTINGS access.recursion []")
    cluster.done(0, "ADD: www.example.com A 192.0.2.1")
    cluster.done(0, "ADD: db.corp.internal A 10.0.0.5 force")
    assert answer(port, "db.corp.internal", OUTSIDER) == "REFUSED"
    cluster.done(0, "ZONE add dev.corp.internal")
    assert answer(port, "dev.corp.internal", OUTSIDER) == "REFUSED"
    cluster.done(0, "ADD: git.dev.corp.internal A 10.0.0.6")
    assert answer(port, "git.dev.corp.internal", INSIDER) == "10.0.0.6"

    joiner.start(cluster.raft_ports[0], token_of(cluster, 0)).out.wait_for(READY, deadline_s=40)
    assert answer(joiner.port, "www.example.com", OUTSIDER) == "192.0.2.1"
    words = "ctl", "--data-dir", joiner.folder / "data-3", "ZONE publish corp.internal"
    assert run_program(words, joiner.folder, cluster.machines[0]).status == 1
    del cluster.config["views"]
    cluster.write_config()
    cluster.done(0, "RELOAD")
    for name in "db.corp.internal", "git.dev.corp.internal":
        assert {answer(each, name, OUTSIDER) for each in (port, joiner.port)} == {"REFUSED"}
    cluster.done(0, "ZONE publish corp.internal wait=all")
    assert answer(joiner.port, "db.corp.internal", OUTSIDER) == "10.0.0.5"
    assert answer(joiner.port, "git.dev.corp.internal", OUTSIDER) == "NXDOMAIN"


def test_the_resolver_follows_no_alias_into_a_new_private_zone(cluster_of):
    settings = {"views": [OFFICE], "access": {"recursion": ["127.0.0.0/8"]}}
    cluster = cluster_of(nodes=1, settings=settings).start_all(zones=False)
    port = cluster.ports[0]
    cluster.done(0, "ADD: db.corp.internal A 10.0.0.5 force")
    cluster.done(0, "LOCAL add git.home CNAME git.dev.corp.internal")
    eventually(lambda: answer(port, "git.home", INSIDER).startswith("NXDOMAIN"), 30, "the resolver")
    cluster.done(0, "ZONE add dev.corp.internal")
    cluster.done(0, "ADD: git.dev.corp.internal A 10.0.0.6")
    assert answer(port, "git.home", OUTSIDER) != "10.0.0.6"
    eventually(lambda: answer(port, "git.home", INSIDER) == "10.0.0.6", 30, "the private address")


def test_a_node_joins_only_with_the_access_list_that_all_members_have(cluster_of, joiner):  # noqa: F811
    allowed = ["127.0.0.1", "127.0.1.0/24"]
    cluster = cluster_of(nodes=1, settings={"access": {"query": allowed}}).start_all(zones=False)
    cluster.done(0, "ADD: www.example.com A 192.0.2.1")
    token = token_of(cluster, 0)
    assert joiner.start(cluster.raft_ports[0], token).wait(40) != 0
    cluster.done(0, "SETTINGS access.query", ",".join(allowed))
    joiner.start(cluster.raft_ports[0], token).out.wait_for(READY, deadline_s=40)
    assert answer(joiner.port, "www.example.com", INSIDER) == "192.0.2.1"
    assert answer(joiner.port, "www.example.com", OUTSIDER) == "REFUSED"
