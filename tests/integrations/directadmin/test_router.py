"""Who may send zones, and what is told when a change can't be made."""

import asyncio
import base64

import pytest
from twisted.internet.defer import ensureDeferred

from dns_node.cluster.operations.command import NotTaken
from dns_node.cluster.operations.zone_files import Import
from dns_node.cluster.replication.leader_calls import NotServedError
from dns_node.dns.zone.owner import Panel, compose_owner
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.features.accounts.accounts import SECRET_OCTETS, make_account
from dns_node.features.accounts.passwords import SALT_OCTETS, hash_password
from dns_node.features.zone_files.managed_files import ManagedFiles
from dns_node.integrations.directadmin import router as module
from dns_node.integrations.directadmin.router import PanelRouter
from dns_node.interfaces.http.router import HttpRequest
from dns_node.service.access.rules import TEMPLATES
from tests.features.transfers.test_secondary_zone_changes import APEX, BASE
from tests.interfaces.fake_node import ME, FakeNode, made, router_of, session_at

TEST, ADMIN = "/CMD_API_LOGIN_TEST", "/CMD_API_DNS_ADMIN"
FAR, HERE = "192.0.2.7", "127.0.0.1"
RULES = TEMPLATES["directadmin"]


@pytest.fixture
def node(tmp_path):
    """A node with an empty store."""
    found = FakeNode(tmp_path, data_dir=str(tmp_path))
    yield found
    found.close()


def files_of(node):
    return ManagedFiles(
        "0", node.store, lambda: node.settings, node.alarms, world=node.world, reactor=node.reactor
    )


@pytest.fixture
def router(node):
    return PanelRouter(node, files_of(node), node.logins, node.refused)


def account(node, *rules, name="panel", password=None):
    """Return the token of an account."""
    secret = None if password else node.rng.randbytes(SECRET_OCTETS)
    hashed = password and hash_password(password, bytes(SALT_OCTETS))
    making = make_account(node.store, ME, name, rules or RULES, secret, hashed, rng=node.rng)
    return asyncio.run(making).token


def ask(router, secret, target=TEST, name="panel", address=HERE, method="POST", **more):
    """Return status and body of a reply."""
    reply = asyncio.run(begin(router, secret, target, name, address, method, **more))
    return reply.status, reply.octets.decode()


def begin(router, secret, target, name="panel", address=HERE, method="POST", **more):
    """Return the coroutine that answers a request."""
    headers = {"authorization": "Basic " + base64.b64encode(f"{name}:{secret}".encode()).decode()}
    headers |= more.pop("headers", {})
    request = HttpRequest(method, target, headers, more.pop("body", b""), address, **more)
    return router.answer(request)


def test_elsewhere_a_token_needs_https_unless_the_account_may_do_without(node, router):
    token = account(node)
    assert ask(router, token)[0] == 200
    assert ask(router, token, address=FAR, is_secure=True)[0] == 200
    assert ask(router, token, address=FAR)[0] == 403
    admin = account(node, "allow all", name="admin")
    assert ask(router, admin, name="admin", address=FAR)[0] == 403
    token = account(node, *RULES, f"allow plain-http from {FAR}")
    assert ask(router, token, address=FAR)[0] == 200
    assert ask(router, token, address="192.0.2.8")[0] == 403


def test_a_token_counts_only_with_the_name_of_its_account(node, router):
    token = account(node)
    account(node, name="other")
    assert ask(router, token, name="PANEL")[0] == 200
    assert ask(router, token, name="other")[0] == 401
    assert ask(router, token, name="")[0] == 401


def test_an_account_with_a_password_can_be_used_as_before(node, router):
    account(node, password="changeme")
    checked = []

    def check(on_result, function, *arguments):
        checked.append(arguments)
        on_result(True, function(*arguments))

    node.reactor.callInThreadWithCallback = check
    assert [ask(router, "changeme")[0] for _ in range(5)] == [200] * 5
    assert len(checked) == 1, "the others are quick"
    account(node, password="changed-it")
    assert ask(router, "changeme")[0] == 401
    assert ask(router, "changed-it")[0] == 200


def test_a_password_that_is_known_waits_for_no_check_of_strangers(node):
    account(node, password="changeme")
    known, strange = ("panel", "changeme", "directadmin", FAR), ("x", "?", "directadmin", "::2")
    asyncio.run(node.logins.authenticate_program(*known))
    node.reactor.callInThreadWithCallback = lambda *_: None
    assert not ensureDeferred(node.logins.authenticate_program(*strange)).called
    assert ensureDeferred(node.logins.authenticate_program(*known)).result.name == "panel"


def test_guessing_passwords_takes_longer_and_longer(node, router):
    account(node, password="changeme")
    assert {ask(router, f"guess{n}", address=FAR, is_secure=True)[0] for n in range(5)} == {401}
    assert ask(router, "changeme", address=FAR, is_secure=True)[0] == 429
    assert ask(router, "changeme", address="198.51.100.1", is_secure=True)[0] == 200

    def wait_and_guess():
        for waited_s in range(60):
            if ask(router, "guess", address=FAR, is_secure=True)[0] == 401:
                return waited_s
            node.reactor.advance(1)
        pytest.fail("The address stays locked out.")

    assert 0 < wait_and_guess() < wait_and_guess() < wait_and_guess()


def test_a_page_of_another_site_can_change_nothing(node, router):
    token = account(node)
    headers = {"origin": "https://pages.example", "host": "127.0.0.1:2222"}
    assert ask(router, token, headers=headers)[0] == 403


def test_zones_of_others_are_not_deleted(node, router):
    made(session_at(node))
    status, reply = ask(router, account(node), f"{ADMIN}?action=delete&domain=example.com")
    assert status == 400 and "belongs+to+this+cluster" in reply
    assert node.count_zones() == 1


def test_a_node_that_may_be_behind_refuses_no_zone_for_good(node, router, monkeypatch):
    made(session_at(node))
    token, target = account(node), f"{ADMIN}?action=rawsave&domain=sub.example.com&hostname=da.test"
    body = b"@ 60 SOA ns h 1 1 1 1 1\n@ 60 NS ns.test.\n"
    assert ask(router, token, target, body=body)[0] == 400
    monkeypatch.setattr(module, "TIMEOUT_S", 0.0)
    node.replica.access.outage = NotServedError("no majority")
    assert ask(router, token, target, body=body)[0] == 503


def test_the_token_of_a_server_changes_nothing_through_the_http_interface(node):
    made(session_at(node))
    headers = {"authorization": f"Bearer {account(node)}"}
    router = router_of(node, files_of(node))
    for target in ("/v1/zones/example.com", "/v1/rrsets/www.example.com/A"):
        reply = asyncio.run(router.answer(HttpRequest("DELETE", target, headers, b"", HERE)))
        assert reply.status == 403
    assert node.count_zones() == 1


def test_what_can_not_be_made_now_is_tried_again(node, router, monkeypatch):
    token, outcomes = account(node), [NotTaken(("no leader",)), NotTaken(("no leader",))]
    propose = node.replica.propose

    async def refuse_first(command, deadline_s=5.0, **options):
        return outcomes.pop() if outcomes else await propose(command, deadline_s)

    node.replica.propose = refuse_first
    target = f"{ADMIN}?action=delete&domain=example.com"
    reply = ensureDeferred(begin(router, token, target))
    for _ in range(2):
        assert not reply.called
        node.reactor.advance(module.PAUSE_S)
    assert (reply.result.status, reply.result.octets) == (200, b"error=0")
    node.replica.is_lost = True
    monkeypatch.setattr(module, "TIMEOUT_S", 0.0)
    status, reply = ask(router, token, target)
    assert status == 503 and "not+known" in reply, "never error=0 for what may be lost"


def test_the_log_names_the_zone_of_a_request_that_failed(node, router, caplog):
    token = account(node)
    fields = "action=rawsave&domain=bad.test&hostname=da1.test"
    assert ask(router, token, f"{ADMIN}?{fields}")[0] == 400
    assert "domain=bad.test&hostname=da1.test" in caplog.messages[-1]


def test_a_panel_learns_only_of_the_zones_that_it_may_create(node, router):
    token = account(node, "allow create, update, apex, drop on a.test")
    assert ask(router, token, f"{ADMIN}?action=exists&domain=a.test")[0] == 200
    assert ask(router, token, f"{ADMIN}?action=exists&domain=b.test")[0] == 403


def test_a_repeated_deletion_spares_a_zone_that_was_sent_meanwhile(node, router):
    token, target = account(node), f"{ADMIN}?action=delete&domain=example.com&hostname=da.test"
    node.replica.is_lost = True
    reply = ensureDeferred(begin(router, token, target))
    assert not reply.called
    node.replica.is_lost = False
    source = SourceKey("", compose_owner(Panel("panel", "da.test")), APEX)
    asyncio.run(node.apply(Import(source, "replace", BASE, (), b"")))
    node.reactor.advance(module.PAUSE_S)
    assert reply.result.status != 200
    assert node.count_zones() == 1
