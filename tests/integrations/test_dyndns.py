"""dyndns2 requests as routers send them."""

import asyncio
import base64

import pytest

from dns_node.interfaces.http.router import HttpRequest
from dns_node.transports.clients import UNKNOWN
from tests.features.accounts.test_sessions import PASSWORD, Browser, at_once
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
        return {line.split()[-1]: int(line.split()[1]) for line in lines}

    def revision(self):
        with self.node.store.snapshot() as snapshot:
            return snapshot.revision()


@pytest.fixture
def router(tmp_path):
    node = FakeNode(tmp_path, data_dir=str(tmp_path))
    for line in (f"ADD: home.example.com 300 A {OLD}", "ADD: alias.example.com CNAME a.example"):
        assert ask(session_at(node), line).exit_status == 0
    yield HomeRouter(node, "deny update names www.example.com", "allow update, create, apex")
    node.close()


@pytest.mark.parametrize(
    ("query", "shown"),
    [
        ("", {CLIENT: 300}),
        ("system=dyndns&myip=&wildcard=NOCHG&mx=&backmx=NO&offline=NO", {CLIENT: 300}),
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
    router.node.logins.in_thread = at_once
    browser = Browser(Client(router.node, "allow all"))
    browser.client.ask("PUT", "/v1/accounts/anna", {"rules": ["allow all"], "password": PASSWORD})
    assert browser.log_in() == 200
    session = {"cookie": browser.cookie, "x-session-key": browser.key}
    assert router.raw("GET", "/v1/zones", **session).status == 200
    assert router.raw("GET", f"/nic/update?{HOME}", **session).octets == b"badauth"
