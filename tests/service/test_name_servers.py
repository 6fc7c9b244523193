"""The name servers of new zones, through every door that makes zones."""

import asyncio
import io
import json
import shutil
import tempfile
from pathlib import Path

import pytest
from twisted.internet import reactor
from twisted.trial.unittest import TestCase

from dns_node.cluster.operations.members import PutMember
from dns_node.config.nodes import ZoneFile
from dns_node.config.shared_settings import in_force
from dns_node.features.records.name_server_reminder import NameServerWatch
from dns_node.features.zone_files.managed_files import ManagedFiles
from dns_node.interfaces.http.router import HttpRequest
from dns_node.service.changed_zones import ZONES_AT_ONCE
from dns_node.service.requests.host import Host, find_full_name
from dns_node.service.requests.zone_templates import file_template
from dns_node.store.rows import Member
from dns_node.wire.names import end_of_name, name_text, parse_name
from dns_node.wire.rrtypes import NS, SOA
from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.interfaces.programs import ZONES, Program
from tests.worlds import WORLD

PUBLIC = {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "0.0.0.0:53"}}
LOOPBACK = {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:53"}}


@pytest.fixture
def make_node(tmp_path):
    made = []

    def make(**settings):
        made.append(FakeNode(tmp_path, **{"nodes": PUBLIC, **settings}))
        return made[0]

    yield make
    made[0].close()


def say(node, *lines):
    """Return the reply to the last of *lines*; settings come into force as on a real node."""
    session = session_at(node)
    for line in lines:
        reply = ask(session, line)
        with node.store.snapshot() as snapshot:
            node.settings = in_force(node.settings, dict(snapshot.settings()))
    return reply


def servers(node, zone="example.com"):
    """Return the primary server in the SOA of *zone*, then its name servers; None without zone."""
    with node.store.snapshot() as snapshot:
        header = snapshot.zone(parse_name(zone))
        if header is None:
            return None
        apex = snapshot.node(header.zone_id, parse_name(zone))
    soa = apex[SOA].rdatas[0]
    return [name_text(name) for name in (soa[: end_of_name(soa)], *apex[NS].rdatas)]


def on_loopback(node, *lines):
    """Make changes as before the node was opened to other machines."""
    public = node.settings
    node.settings = in_force(public, {"auto_zones.name_servers": '["localhost"]'})
    session = session_at(node)
    assert all(ask(session, line).exit_status == 0 for line in lines)
    node.settings = public


def test_on_loopback_nothing_is_asked(make_node):
    node = make_node(nodes={"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "[::1]:53"}})
    node.store.host = Host("dns.example.net")
    say(node, "ADD: www.example.com A 192.0.2.1")
    assert servers(node) == ["localhost.", "localhost."]


@pytest.mark.parametrize(
    ("nodes", "zone", "is_warned"),
    [(LOOPBACK, "example.com", False), (LOOPBACK, "cats.com", True), (PUBLIC, "example.com", True)],
)
def test_localhost_gets_a_warning_except_in_an_example_on_loopback(
    make_node, nodes, zone, is_warned
):
    node = make_node(nodes=nodes, auto_zones={"name_servers": ["localhost."]})
    reply = say(node, f"ADD: www.{zone} A 192.0.2.1")
    assert servers(node, zone) == ["localhost."] * 2
    assert any(line.startswith("warning") and zone in line for line in reply.lines) == is_warned


@pytest.mark.parametrize(
    "name", ["", "vm", "vm.localdomain", "dns-0.peers.ns.svc.cluster.local", "co.uk", "a b.org"]
)
def test_the_first_zone_asks_and_the_cure_works_as_printed(make_node, name):
    node = make_node()
    node.store.host = Host(name)
    reply = say(node, "ADD: www.example.org A 192.0.2.1")
    assert reply.exit_status == 1 and servers(node, "example.org") is None
    hint = next(line[line.index("SETTINGS") :] for line in reply.lines if "SETTINGS" in line)
    assert say(node, hint, "ADD: www.example.org A 192.0.2.1").exit_status == 0
    assert servers(node, "example.org") == ["ns1.example.org."] * 2


@pytest.mark.parametrize(("owner", "is_warned"), [("www", True), ("ns1", False)])
def test_a_name_server_without_an_address_in_its_new_zone_is_named(make_node, owner, is_warned):
    lines = (
        "SETTINGS auto_zones.name_servers ns1.example.org",
        f"ADD: {owner}.example.org A 192.0.2.1",
    )
    reply = say(make_node(), *lines)
    assert reply.exit_status == 0
    assert any(line.startswith("warning") and "ns1." in line for line in reply.lines) == is_warned


@pytest.mark.parametrize(("raft_loc", "status"), [("192.0.2.2:4321", 1), ("", 0), ("?", 0)])
def test_a_member_on_another_machine_counts_although_this_node_is_on_loopback(
    make_node, raft_loc, status
):
    node = make_node(nodes={"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:53"}})
    asyncio.run(node.apply(PutMember(Member("far", "key", "learner", raft_loc))))
    assert say(node, "ADD: www.example.com A 192.0.2.1").exit_status == status


def test_a_zone_takes_the_name_of_the_machine(make_node):
    node = make_node()
    node.store.host = Host("dns.example.net")
    reply = say(node, "ADD: www.example.com A 192.0.2.1")
    assert servers(node) == ["dns.example.net."] * 2
    assert any("dns.example.net." in line for line in reply.lines)


def test_a_zone_takes_the_names_of_all_nodes_that_answer(make_node):
    nodes = {name: {"raft_loc": f"{name}.example.net:1", "query_loc": "[::]:53"} for name in "0b"}
    node = make_node(nodes=nodes | {"w": {"raft_loc": "w.example.net:1", "role": "witness"}})
    node.store.host = Host("dns.example.net")
    say(node, "ADD: www.example.com A 192.0.2.1")
    assert servers(node)[1:] == ["0.example.net.", "b.example.net."]


@pytest.mark.parametrize("verb", ["ADD", "REPLACE"])
def test_a_zone_may_begin_with_its_name_servers_and_later_zones_share_them(make_node, verb):
    node = make_node()
    say(node, f"{verb}: example.com NS ns1.example.net")
    assert servers(node) == ["ns1.example.net."] * 2
    say(node, "ADD: 1.2.0.192.in-addr.arpa PTR www.example.com")
    assert servers(node, "2.0.192.in-addr.arpa") == ["ns1.example.net."] * 2


def test_zones_that_disagree_tell_nothing(make_node):
    node = make_node()
    say(node, "ADD: example.com NS ns1.example.com", "ADD: example.net NS ns1.example.net")
    assert say(node, "ADD: www.example.org A 192.0.2.1").exit_status == 1


@pytest.mark.parametrize(
    ("line", "zone"),
    [
        ("ADD: printer.corp.example A 10.0.0.9 name-only", "printer.corp.example"),
        ("ADD: bad.example.blocked.rpz CNAME .", "blocked.rpz"),
    ],
)
def test_zones_for_the_resolver_never_ask(make_node, line, zone):
    node = make_node()
    say(node, line)
    assert servers(node, zone) == ["invalid."] * 2
    assert not reminder(node)
    assert say(node, "ADD: www.example.com A 192.0.2.1").exit_status == 1


def test_a_container_goes_on_without_a_name_and_reminds_of_it(make_node):
    node = make_node()
    node.store.host = Host(is_container=True)
    reply = say(node, "ADD: www.example.com A 192.0.2.1")
    assert servers(node) == ["invalid."] * 2
    assert any(line.startswith("warning:") for line in reply.lines)
    assert "example.com." in reminder(node)


def test_programs_that_made_zones_before_go_on_without_localhost(make_node):
    node = make_node()
    on_loopback(node, "ADD: www.example.net A 192.0.2.1")
    say(node, "ADD: www.example.com A 192.0.2.1")
    assert servers(node) == ["invalid."] * 2


def test_what_the_operator_has_written_counts_even_if_it_is_localhost(make_node):
    node = make_node(auto_zones={"name_servers": ["localhost."]})
    say(node, "ADD: www.example.com A 192.0.2.1")
    assert servers(node) == ["localhost."] * 2


class TestInterfaces(TestCase):
    """These doors read zones in threads, which need the reactor."""

    timeout = 30

    def setUp(self):
        self.folder = Path(tempfile.mkdtemp(prefix="dns-node-servers-"))
        self.addCleanup(shutil.rmtree, self.folder, True)
        templates = {"own": ["{zone} NS ns.example.net."]}
        self.node = node = FakeNode(
            self.folder / "data", nodes=PUBLIC, zone_templates=templates, reactor=reactor
        )
        self.addCleanup(node.close)
        self.program = Program(node, "allow all")

    async def ask(self, method, path, body=None, file=None):
        headers = {"authorization": f"Bearer {self.program.token}", "x-api-key": self.program.token}
        octets = b"" if file else json.dumps(body).encode()
        request = HttpRequest(method, path, headers, octets, "127.0.0.1", file=file)
        return await self.program.interfaces.answer(request)

    async def test_programs_are_asked_too_or_get_the_name_of_the_machine(self):
        requests = {
            "example.com": ("/v1/zones", {"name": "example.com"}),
            "example.org": (ZONES, {"name": "example.org.", "kind": "Native"}),
        }
        for request in requests.values():
            reply = await self.ask("POST", *request)
            assert reply.status == 422 and b"auto_zones.name_servers" in reply.octets
        self.node.store.host = Host("dns.example.net")
        for zone, request in requests.items():
            await self.ask("POST", *request)
            assert servers(self.node, zone) == ["dns.example.net."] * 2

    async def test_a_template_with_name_servers_is_not_asked(self):
        await self.ask("POST", "/v1/zones", {"name": "example.com", "template": "own"})
        assert servers(self.node) == ["ns.example.net."] * 2

    async def test_a_powerdns_client_with_name_servers_is_not_asked(self):
        body = {"name": "example.com.", "kind": "Native", "nameservers": ["ns.example.net."]}
        await self.ask("POST", ZONES, body)
        assert servers(self.node) == ["ns.example.net."] * 2

    async def test_a_block_list_is_not_asked(self):
        await self.ask("PUT", "/v1/block-lists/ads.test", file=io.BytesIO(b"ads.example\n"))
        assert servers(self.node, "ads.test") == ["invalid."] * 2

    async def test_a_file_without_name_servers_is_loaded_and_gets_those_that_are_named_later(self):
        path = self.folder / "zf0.txt"
        path.write_text("example.com A 192.0.2.1\n")
        node = self.node
        listed = [ZoneFile(str(path), None)]
        files = ManagedFiles(
            "0",
            node.store,
            lambda: node.settings,
            node.alarms,
            listed,
            world=WORLD,
            reactor=node.reactor,
        )
        await files.load_listed()
        assert servers(node) == ["invalid."] * 2
        node.settings = in_force(node.settings, {"auto_zones.name_servers": '["ns.example.net"]'})
        await files.load_listed()
        assert servers(node) == ["ns.example.net."] * 2


def for_file(node, host):
    with node.store.snapshot() as snapshot:
        return file_template(snapshot, parse_name("example.com"), node.settings, host)


def test_a_file_without_name_servers_comes_to_the_same_on_every_node(make_node):
    node = make_node()
    first, second = (for_file(node, Host(f"{name}.example.net")) for name in "ab")
    assert first == second and first.ns.rdatas == (parse_name("invalid."),)


def test_a_file_that_is_read_again_leaves_the_name_servers_of_its_zone_alone(make_node):
    node = make_node()
    on_loopback(node, "ADD: www.example.com A 192.0.2.1", "REPLACE: example.com NS ns.example.net")
    made = for_file(node, Host())
    assert made.ns.rdatas == (parse_name("ns.example.net"),)
    assert made.soa.rdatas[0].startswith(parse_name("localhost."))


def reminder(node, watch=None):
    watch = watch or NameServerWatch(node)
    while watch.look():
        pass
    return watch.reminder


def test_a_zone_for_a_single_name_is_named_once_it_has_a_second_name(make_node):
    node = make_node()
    watch = NameServerWatch(node)
    say(node, "ADD: printer.example.com A 10.0.0.9 name-only")
    assert not reminder(node, watch)
    say(node, "ADD: scan.printer.example.com A 10.0.0.9")
    assert reminder(node, watch)


def test_zones_with_localhost_are_named_until_the_printed_cure_is_made(make_node):
    node = make_node()
    watch = NameServerWatch(node)
    many = [f"ADD: a{n}.com NS ns.example.net" for n in range(ZONES_AT_ONCE)]
    say(node, "BEGIN", *many, "COMMIT")
    on_loopback(node, "ADD: www.example.com A 192.0.2.1")
    text = reminder(node, watch)
    say(node, text[text.index("REPLACE") :])
    assert servers(node)[1:] == ["ns1.example.com."]
    assert not reminder(node, watch)


@pytest.mark.parametrize(
    ("name", "found"),
    [("dns", "dns.example.net"), ("DNS.example.org.", "dns.example.org"), ("other", "other")],
)
def test_the_hosts_file_completes_the_name_of_the_machine(name, found):
    hosts = "127.0.0.1 localhost # dns.example.com\n127.0.1.1 dns.example.net dns\n"
    assert find_full_name(name, hosts) == found
