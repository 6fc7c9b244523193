"""What DNS UPDATE, dyndns2 and the console reply to an address that nobody would get."""

import asyncio

import dns.update
import pytest

from dns_node.features.transfers.forwarded_updates import update
from dns_node.service.requests.request import Actor
from dns_node.wire.codes import NOERROR, REFUSED
from dns_node.wire.messages import parse
from tests.integrations.test_dyndns import HomeRouter
from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.interfaces.programs import Program, rrset

NAME = "pc.sub.example.com"
NEW = "192.0.2.50"
ALIAS = f"ADD: {NAME} ALIAS www.example.com"
POOL = f"POOL add {NAME} 192.0.2.9"
DELEGATION = "ADD: sub.example.com NS ns.example.net force"
VIEW = "VIEW add office 10.0.0.0/8"
OVERRIDE = f"ADD: {NAME} A 10.0.0.1 view=office"


@pytest.fixture
def router(tmp_path):
    node = FakeNode(tmp_path, data_dir=str(tmp_path))
    made = HomeRouter(node, "allow update")
    made.prepare("ADD: www.example.com A 192.0.2.1")
    yield made
    node.close()


def send_update(router, *deleted, view_name=""):
    """Delete the type in *deleted*, or else the whole name, and add the new address."""
    message = dns.update.UpdateMessage("example.com")
    message.delete(f"{NAME}.", *deleted)
    message.add(f"{NAME}.", 60, "A", NEW)
    octets = message.to_wire()
    store = router.node.store
    return asyncio.run(update(store, Actor("dns"), octets, parse(octets), "node", view_name))


@pytest.mark.parametrize(
    ("lines", "rcode"),
    [
        ([ALIAS], REFUSED),
        ([POOL], REFUSED),
        ([f"{VIEW} zone=example.com force", OVERRIDE], REFUSED),
        ([DELEGATION], NOERROR),
        ([f"ADD: {NAME} CNAME www.example.com"], NOERROR),
    ],
)
def test_an_unserved_address_is_refused_or_gets_a_warning(router, lines, rcode):
    router.prepare(*lines)
    revision = router.revision()
    assert router.send(f"hostname={NAME}&myip={NEW}") == "dnserr"
    assert router.revision() == revision
    outcome = send_update(router, "A")
    assert outcome.rcode == rcode
    assert NAME in outcome.reason


@pytest.mark.parametrize(
    "lines",
    [
        [POOL, f"POOL pause {NAME}"],
        [VIEW, OVERRIDE],
        [f"ADD: sub.example.com NS {NAME}"],
        [DELEGATION, f"ADD: sibling.example.com NS {NAME}"],
    ],
)
def test_an_address_that_somebody_gets_is_accepted(router, lines):
    router.prepare(*lines)
    assert router.send(f"hostname={NAME}&myip=192.0.2.51") == "good 192.0.2.51"
    assert send_update(router, "A").rcode == NOERROR


@pytest.mark.parametrize("deleted", [(), ("TYPE65401",)])
def test_an_update_may_replace_an_alias_with_an_address(router, deleted):
    router.prepare(ALIAS)
    assert send_update(router, *deleted).rcode == NOERROR
    assert router.shown("pc.sub") == {NEW: 60}


def test_an_update_of_the_parent_is_refused_for_a_name_in_an_undelegated_child(router):
    router.prepare(
        "DROP example.com force",
        "ADD: sub.example.com A 192.0.2.1 name-only",
        "ADD: www.example.com A 192.0.2.1",
    )
    assert send_update(router, "A").rcode == REFUSED


@pytest.mark.parametrize("line", [ALIAS, POOL])
def test_a_view_may_override_the_addresses(router, line):
    router.prepare(VIEW, line)
    assert send_update(router, "A", view_name="office").rcode == NOERROR


@pytest.mark.parametrize("line", [ALIAS, POOL, DELEGATION])
def test_the_console_refuses_too(router, line):
    router.prepare(line)
    assert ask(session_at(router.node), f"ADD: {NAME} A {NEW}").exit_status == 1


@pytest.mark.parametrize(("line", "status"), [(ALIAS, 422), (POOL, 422), (DELEGATION, 204)])
def test_the_powerdns_api_is_refused_only_what_would_be_reverted(router, line, status):
    router.prepare(line)
    other = Program(router.node, "allow all", name="other")
    assert other.patch("example.com.", rrset(f"{NAME}.", "A", NEW))[0] == status
