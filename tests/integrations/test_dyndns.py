"""dyndns2 requests as routers send them."""

import asyncio
import base64

import pytest

from dns_node.interfaces.http.router import HttpRequest
from dns_node.transports.clients import UNKNOWN
from tests.features.accounts.test_sessions import PASSWORD, Browser
from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.interfaces.http.conftest import Client
from tests.interfaces.programs import Program

HOME, OLD, CLIENT = "hostname=home.example.com", "192.0.2.1", "198.51.100.7"


class HomeRouter(Program):
    def send(self, query, method="GET", body=b"", address=CLIENT, headers=(), **more):
        """Return the text of the reply."""
        basic = base64.b64encode(f"program:{self.token}".encode()).decode()
        headers = {"authorization": f"Basic {basic}", **dict(headers)}
        request = HttpRequest(method, f"/nic/update?{query}", headers, body, address, **more)
        return asyncio.run(self.interfaces.answer(request)).octets.decode()

    def shown(self, host="home"):
        """Return {address: TTL}."""
        lines = ask(session_at(self.node), f"SHOW {host}.example.com").lines
        return {line.split()[-1]: int(line.split()[1]) for line in lines if " IN " in line}

    def prepare(self, *lines):
        for line in lines:
            assert ask(session_at(self.node), line).exit_status == 0, line

    def revision(self):
        with self.node.store.snapshot() as snapshot:
            return snapshot.revision()


@pytest.fixture
def router(tmp_path, request):
    node = FakeNode(tmp_path, data_dir=str(tmp_path), **getattr(request, "param", {}))
    for line in (f"ADD: home.example.com 300 A {OLD}", "ADD: alias.example.com CNAME a.example"):
        assert ask(session_at(node), line).exit_status == 0
    yield HomeRouter(node, "deny update names www.example.com", "allow update, create, apex")
    node.close()


@pytest.mark.parametrize(
    ("query", "shown"),
    [
        ("", {CLIENT: 300}),
        ("system=dyndns&myip=&wildcard=NOCHG&mx=&backmx=NO&offline=NO", {CLIENT: 300}),
        ("wildcard=0&backmx=False&dualstack=1&ipv6=2001:db8::2", {CLIENT: 300}),
        ("myip=192.0.2.2&ip=192.0.2.3&ip6lanprefix=<ip6lanprefix>", {"192.0.2.2": 300}),
        ("myip=192.0.2.2,2001:db8::/64", {"192.0.2.2": 300}),
        ("ip6lanprefix=::/0", {CLIENT: 300}),
        ("myip=192.0.2.2,2001:DB8::2", {"192.0.2.2": 300, "2001:db8::2": 60}),
        ("myip=192.0.2.2,::ffff:192.0.2.3,", {"192.0.2.2": 300, "192.0.2.3": 300}),
        ("myip=0.0.0.0&myipv6=2001:db8::2", {OLD: 300, "2001:db8::2": 60}),
    ],
)
def test_addresses_are_set_and_a_repetition_makes_no_revision(router, query, shown):
    assert router.send(f"{HOME}&{query}").startswith("good ")
    assert router.shown() == shown
    revision = router.revision()
    assert router.send(HOME, "POST", query.encode()).startswith("nochg ")
    assert router.revision() == revision


def test_a_repetition_writes_nothing_but_needs_the_right(router):
    router.prepare(f"ADD: www.example.com A {OLD}")
    applied = router.node.machine.applied()
    reply = router.send(f"{HOME},www.example.com&myip={OLD}")
    assert reply.splitlines() == [f"nochg {OLD}", "nohost"]
    assert router.node.machine.applied() == applied


def test_each_name_has_its_own_result_and_no_zone_is_created(router):
    hosts = "www.example.com,a.example.org,home,alias.example.com,Home.example.com.,*.a.example.com"
    lines = router.send(f"hostname={hosts}&myip={OLD}").splitlines()
    assert lines == ["nohost", "nohost", "notfqdn", "dnserr", f"nochg {OLD}", f"good {OLD}"]
    assert router.shown("*.a") == {OLD: 60}


def test_a_request_that_cannot_be_followed_changes_nothing(router):
    revision = router.revision()
    for query in ("myip=<ipaddr>", "myip=0.0.0.0", "ip=192.0.2.2", "myip=192.0.2.2&myipv6=x"):
        assert router.send(f"{HOME}&{query}") == "badagent", query
    for query in ("offline=YES", "wildcard=ON", "mx=mail.example.com", "backmx=YES"):
        assert router.send(f"{HOME}&{query}") == "!donator", query
    assert router.send("") == "notfqdn"
    assert router.send(HOME + ",a.example.com" * 20) == "numhost"
    assert router.send(HOME, "HEAD") == "badagent"
    assert router.send(HOME, headers={"sec-fetch-site": "cross-site"}) == "badagent"
    assert router.revision() == revision


def test_the_address_of_a_proxy_is_never_published(router):
    forwarded, direct = {"x-forwarded-for": CLIENT}, (("192.0.2.9", 1), (OLD, 2))
    assert router.send(HOME, address=UNKNOWN) == "911"
    assert router.send(HOME, address="192.0.2.9", headers=forwarded, ends=direct) == "911"
    assert router.send(HOME, headers=forwarded) == f"good {CLIENT}"


def test_a_client_on_this_machine_needs_a_token_too(router):
    reply = router.raw("GET", f"/nic/update?{HOME}", host="localhost")
    assert (reply.status, reply.octets) == (401, b"badauth")
    assert dict(reply.headers)["WWW-Authenticate"].startswith("Basic ")
    router.token += "0"
    assert router.send(HOME, address="127.0.0.1", is_at_loopback=True) == "badauth"
    assert router.shown() == {OLD: 300}


def test_the_session_of_a_browser_is_not_accepted(router):
    browser = Browser(Client(router.node, "allow all"))
    browser.client.ask("PUT", "/v1/accounts/anna", {"rules": ["allow all"], "password": PASSWORD})
    assert browser.log_in() == 200
    session = {"cookie": browser.cookie, "x-session-key": browser.key}
    assert router.raw("GET", "/v1/zones", **session).status == 200
    assert router.raw("GET", f"/nic/update?{HOME}", **session).octets == b"badauth"


@pytest.mark.parametrize(
    "router", [{"http": {"proxies": [OLD]}}, {"access": {"proxy": [OLD]}}], indirect=True
)
def test_a_listed_proxy_that_names_no_client_is_not_the_client(router):
    assert router.send(HOME, address=OLD, ends=((OLD, 1), (OLD, 2))) == "911"
    assert router.send(f"{HOME}&myip={CLIENT}", address=OLD) == f"good {CLIENT}"


@pytest.mark.parametrize(
    ("router", "statuses"),
    [({}, [200, 200, 200]), ({"http": {"dyndns_error_status": True}}, [200, 403, 409])],
    indirect=["router"],
)
def test_failures_get_an_error_status_only_on_request(router, statuses):
    for host, status in zip(("new", "www", "alias"), statuses, strict=True):
        target = f"/nic/update?{HOME},{host}.example.com&myip={OLD}"
        assert router.raw("GET", target, authorization=f"Bearer {router.token}").status == status


@pytest.mark.parametrize("key", ["ip6lanprefix", "ipv6prefix", "myipv6"])
def test_a_prefix_moves_the_hosts_that_the_account_may_change(router, key):
    router.prepare(
        'ACCOUNT set program "deny update names fixed.home.example.com" "allow update"',
        "ADD: nas.home.example.com 90 AAAA 2001:db8:1:3::7",
        "ADD: nas.home.example.com 90 AAAA fd00::7",
        "ADD: fixed.home.example.com 90 AAAA 2001:db8:1::8",
        "ADD: other.example.com 90 AAAA 2001:db8:1::8",
        "POOL add pool.home.example.com 2001:db8:1::8 ttl=90",
    )
    query = f"{HOME}&myip={CLIENT},2001:db8:1::1&{key}=2001:db8:2:100::/56"
    assert router.send(query) == f"good {CLIENT},2001:db8:1::1"
    assert router.shown() == {CLIENT: 300, "2001:db8:1::1": 60}
    assert router.shown("nas.home") == {"2001:db8:2:103::7": 90, "fd00::7": 90}
    for host in ("fixed.home", "other", "pool.home"):
        assert router.shown(host) == {"2001:db8:1::8": 90}
    revision = router.revision()
    assert router.send(query).startswith("nochg ")
    assert router.revision() == revision


def test_a_prefix_alone_moves_the_name_itself(router):
    query = f"{HOME}&ip6lanprefix=2001:db8:2::/64"
    assert router.send(query, address="2001:db8::1") == "nohost"
    router.prepare("ADD: home.example.com 90 AAAA 2001:db8:1::7")
    assert router.send(query, address="2001:db8::1") == "good 2001:db8:2::/64"
    assert router.shown() == {OLD: 300, "2001:db8:2::7": 90}


def test_hosts_in_several_networks_stay_but_the_ipv4_address_is_set(router):
    router.prepare(*(f"ADD: h{n}.home.example.com 90 AAAA 2001:db8:{n}::7" for n in (1, 2)))
    assert router.send(f"{HOME}&ip6lanprefix=2001:db8:2::/64") == "dnserr"
    assert router.shown("h1.home") == {"2001:db8:1::7": 90}
    assert router.shown() == {CLIENT: 300}


@pytest.mark.parametrize("key", ["myip", "myipv6"])
def test_a_prefix_in_place_of_an_address_leaves_the_ipv4_address_alone(router, key):
    router.prepare("ADD: home.example.com 90 AAAA 2001:db8:1::7")
    assert router.send(f"{HOME}&{key}=2001:db8:2::/64") == "good 2001:db8:2::/64"
    assert router.shown() == {OLD: 300, "2001:db8:2::7": 90}
