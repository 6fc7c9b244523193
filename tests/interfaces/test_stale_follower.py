"""A small change takes one call to the leader, and is right even at a follower that is behind."""

import asyncio

import pytest
from twisted.internet.defer import Deferred

from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.replication.leader_calls import NotServedError
from dns_node.service.changes.leader_messages import CHANGE
from dns_node.service.requests.request import Edits
from dns_node.service.requests.resources import Resource
from dns_node.wire.names import parse_name
from tests.cluster.operations.keyrings import first_keyring
from tests.features.accounts.test_sessions import PASSWORD, Browser
from tests.interfaces.fake_node import ME, FakeNode, ask, session_at
from tests.interfaces.follower import Follower
from tests.interfaces.http.conftest import Client
from tests.interfaces.programs import ZONES, Program, rrset
from tests.service.test_leader_service import start

ZONE, WWW, NEW = "example.com.", "www.example.com.", "new.example.com."
OLD_IP, IP = "192.0.2.1", "192.0.2.9"
ADD = {"do": "add", "name": NEW, "type": "A", "records": [IP]}
WWW_IS_OLD = {"if": "records", "name": WWW, "type": "A", "records": [OLD_IP]}
ENDPOINT = {"dnsName": NEW, "recordType": "A", "targets": [IP]}

ADDITIONS = {
    "change": ("POST", "/v1/changes", {"changes": [ADD]}, {}),
    "retryable change": ("POST", "/v1/changes", {"changes": [ADD]}, {"idempotency-key": "1"}),
    "page": (
        "POST",
        "/v1/changes",
        {
            "changes": [ADD | {"do": "replace", "disabled": ["192.0.2.8"]}],
            "preconditions": [WWW_IS_OLD | {"disabled": [], "comment": ""}],
        },
        {},
    ),
    "rrset": ("PUT", f"/v1/rrsets/{NEW}/A", {"records": [IP]}, {}),
    "new rrset": ("PUT", f"/v1/rrsets/{NEW}/A", {"records": [IP]}, {"if-none-match": "*"}),
    "powerdns": ("PATCH", f"{ZONES}/{ZONE}", {"rrsets": [rrset(NEW, "A", IP)]}, {}),
    "dyndns": ("GET", f"/nic/update?hostname={NEW}&myip={IP}", None, {}),
    "external-dns": ("POST", "/external-dns/records", {"create": [ENDPOINT]}, {}),
}
"""Requests that give `NEW` the address `IP`, as (method, target, body, headers)."""
WITHOUT_TTL = ["change", "page", "rrset", "new rrset"]
LINES = [
    [f"ADD: {NEW} A {IP}"],
    [f"REPLACE: {NEW} A {IP}"],
    ["BEGIN", f"ADD: {NEW} A {IP}", "COMMIT"],
]


class Cluster:
    """A leader, and a *program* that asks a follower."""

    def __init__(self, folder):
        self.leader = FakeNode(folder, data_dir=str(folder))
        self.follower = Follower(folder / "follower", self.leader)
        self.at_leader(f"ADD: {WWW} 60 A {OLD_IP}", f"ADD: mail.{ZONE} 60 A {OLD_IP}")
        self.program = Program(self.follower, "allow all")
        self.settle()

    def at_leader(self, *lines):
        """Run *lines* without the follower's knowledge, and return the last reply."""
        for line in lines:
            reply = ask(session_at(self.leader), line)
            assert reply.exit_status == 0, reply.lines
        return reply.lines

    def settle(self):
        asyncio.run(self.follower.follow())
        self.follower.rounds.clear()

    def send(self, method, target, body=None, headers=None):
        token = self.program.token
        credentials = {"authorization": f"Bearer {token}", "x-api-key": token}
        return self.program.raw(method, target, body, **credentials, **(headers or {}))

    def type(self, lines):
        session = session_at(self.follower)
        assert [ask(session, line).exit_status for line in lines] == [0] * len(lines)

    def served(self, name):
        """Return {address: TTL} of *name* at the leader."""
        records = map(str.split, ask(session_at(self.leader), f"SHOW {name} A").lines)
        return {each[4]: int(each[1]) for each in records if each[0] == name}

    def serial(self):
        return self.at_leader(f"SHOW {ZONE} SOA")[0].split()[6]


@pytest.fixture
def cluster(tmp_path):
    cluster = Cluster(tmp_path)
    yield cluster
    cluster.follower.close()
    cluster.leader.close()


@pytest.fixture(params=["parsed", "unparsed"])
def any_cluster(cluster, request):
    cluster.follower.is_unparsed = request.param == "unparsed"
    return cluster


@pytest.mark.parametrize("kind", ADDITIONS)
def test_a_request_takes_one_call_although_other_names_of_the_zone_have_changed(cluster, kind):
    cluster.at_leader(f"ADD: other.{ZONE} A {IP}")
    assert cluster.send(*ADDITIONS[kind]).status in (200, 204)
    assert (cluster.follower.rounds, list(cluster.served(NEW))) == ([CHANGE], [IP])


@pytest.mark.parametrize("kind", ["page", "powerdns", "variant", "comment", "page in view"])
def test_a_change_in_a_signed_zone_with_a_view_takes_one_call(cluster, kind):
    cluster.leader.store.keys = lambda: first_keyring()[1]
    cluster.at_leader(
        'SETTINGS views [{"name": "office", "networks": ["10.0.0.0/8"]}]',
        f"ADD: {WWW} 60 A {IP} view=office",
        f"DNSSEC {ZONE} on",
    )
    cluster.settle()
    comment = {
        "name": WWW,
        "type": "A",
        "changetype": "REPLACE",
        "comments": [{"content": "a", "account": ""}],
    }
    in_view = {
        "changes": [ADD | {"do": "replace", "view": "office", "disabled": []}],
        "preconditions": [WWW_IS_OLD | {"records": [IP], "view": "office", "hidden": False}],
    }
    requests = ADDITIONS | {
        "variant": ("PATCH", f"{ZONES}/{ZONE}.office", {"rrsets": [rrset(NEW, "A", IP)]}),
        "comment": ("PATCH", f"{ZONES}/{ZONE}.office", {"rrsets": [comment]}),
        "page in view": ("POST", "/v1/changes", in_view),
    }
    assert cluster.send(*requests[kind]).status in (200, 204)
    assert cluster.follower.rounds == [CHANGE]


@pytest.mark.parametrize("lines", [*LINES, [f"REMOVE: {WWW} A"]])
def test_a_console_change_takes_one_call(cluster, lines):
    cluster.type(lines)
    assert cluster.follower.rounds == [CHANGE]


@pytest.mark.parametrize("lines", LINES)
def test_the_console_uses_a_default_ttl_that_was_set_at_another_node(any_cluster, lines):
    any_cluster.at_leader("SETTINGS default_ttl_s 777")
    any_cluster.type(lines)
    assert any_cluster.served(NEW) == {IP: 777}


@pytest.mark.parametrize("kind", WITHOUT_TTL)
def test_http_uses_a_default_ttl_that_was_set_at_another_node(any_cluster, kind):
    any_cluster.at_leader("SETTINGS default_ttl_s 777")
    assert any_cluster.send(*ADDITIONS[kind]).status == 200
    assert any_cluster.served(NEW) == {IP: 777}


@pytest.mark.parametrize("kind", ADDITIONS)
def test_a_revoked_token_is_refused(any_cluster, kind):
    any_cluster.at_leader("ACCOUNT set program token")
    assert any_cluster.send(*ADDITIONS[kind]).status == 401
    assert not any_cluster.served(NEW)


def test_a_session_takes_one_call_until_it_is_ended_at_another_node(cluster):
    browser = Browser(Client(cluster.leader, "allow all"))
    anna = {"rules": ["allow all"], "token": False, "password": PASSWORD}
    browser.client.ask("PUT", "/v1/accounts/anna", anna)
    assert browser.log_in() == 200
    elsewhere = Browser(Client(cluster.follower, "allow read", name="other"))
    elsewhere.cookie, elsewhere.key = browser.cookie, browser.key
    cluster.settle()
    assert elsewhere.ask("DELETE", f"/v1/rrsets/{NEW}/A")[0] == 200
    assert cluster.follower.rounds == [CHANGE]
    assert browser.ask("DELETE", "/v1/session")[0] == 200
    assert elsewhere.ask("DELETE", f"/v1/rrsets/{WWW}/A")[0] == 401


@pytest.mark.parametrize("kind", ADDITIONS)
def test_a_narrowed_right_is_refused_and_a_widened_one_accepted(cluster, kind):
    cluster.at_leader("ACCOUNT set program allow read")
    cluster.send(*ADDITIONS[kind])
    assert not cluster.served(NEW)
    cluster.at_leader("ACCOUNT set program allow all")
    cluster.send(*ADDITIONS[kind])
    assert IP in cluster.served(NEW)


@pytest.mark.parametrize("kind", ["powerdns", "dyndns", "external-dns"])
def test_a_deleted_zone_stays_deleted_and_a_new_one_is_found(any_cluster, kind):
    any_cluster.at_leader(f"DROP {ZONE} force")
    any_cluster.send(*ADDITIONS[kind])
    assert not any_cluster.served(NEW)
    any_cluster.at_leader(f"ADD: {WWW} A {OLD_IP}")
    any_cluster.send(*ADDITIONS[kind])
    assert IP in any_cluster.served(NEW)


def test_a_patch_neither_loses_nor_brings_back_records(any_cluster):
    any_cluster.at_leader(f"REPLACE: {WWW} 60 A 192.0.2.2")
    assert any_cluster.program.patch(ZONE, rrset(WWW, "A", IP, changetype="EXTEND"))[0] == 204
    assert set(any_cluster.served(WWW)) == {"192.0.2.2", IP}


def test_a_patch_keeps_a_record_that_was_disabled_at_another_node(any_cluster):
    disabling = ADD | {"do": "replace", "name": WWW, "records": [], "disabled": [OLD_IP]}
    other = Client(any_cluster.leader, "allow all")
    assert other.ask("POST", "/v1/changes", {"changes": [disabling]})[0] == 200
    commented = rrset(WWW, "A", IP, changetype="EXTEND", comments=[{"content": "a", "account": ""}])
    assert any_cluster.program.patch(ZONE, commented)[0] == 204
    assert other.ask("GET", f"/v1/rrsets/{WWW}/A")[1]["disabled"] == [OLD_IP]


def test_a_patch_reports_the_serials_around_its_own_change(cluster):
    cluster.at_leader(f"ADD: other.{ZONE} A {IP}")
    before = cluster.serial()
    headers = dict(cluster.send(*ADDITIONS["powerdns"]).headers)
    assert (headers["X-PDNS-Old-Serial"], headers["X-PDNS-New-Serial"]) == (
        before,
        cluster.serial(),
    )


def test_a_precondition_is_evaluated_on_the_current_records(any_cluster):
    any_cluster.at_leader(f"REPLACE: {WWW} 60 A 192.0.2.2")
    assert any_cluster.send(*ADDITIONS["page"]).status == 409
    any_cluster.at_leader(f"REPLACE: {WWW} 60 A {OLD_IP}")
    assert any_cluster.send(*ADDITIONS["page"]).status == 200


def test_an_outdated_attempt_leaves_the_log_and_the_idempotency_key_unused(cluster):
    cluster.at_leader("SETTINGS default_ttl_s 777")
    before = len(cluster.leader.replica.commands)
    first, again = (cluster.send(*ADDITIONS["retryable change"]) for _ in range(2))
    assert (first.status, again.status) == (200, 200)
    assert len(cluster.leader.replica.commands) == before + 1


def test_an_idempotency_key_that_was_used_at_another_node_is_known(cluster):
    other = Client(cluster.leader, "allow all")
    cluster.settle()
    other.ask("DELETE", f"/v1/rrsets/{WWW}/A", idempotency_key="1")
    cluster.program.token = other.token
    assert cluster.send(*ADDITIONS["retryable change"]).status == 422


def test_a_change_whose_reply_is_lost_is_unknown_and_is_not_made_again(cluster):
    before, cluster.follower.losses = len(cluster.leader.replica.commands), 1
    assert cluster.send(*ADDITIONS["page"]).status == 504
    assert len(cluster.leader.replica.commands) == before + 1


def test_a_change_that_is_outdated_by_the_holder_of_a_lock_runs_again(cluster):
    planned, zone = Deferred(), Resource.zone(parse_name(ZONE))

    async def plan():
        return await planned

    start(cluster.leader.store.change_as_planned(ME, [zone], plan))
    replies = start(session_at(cluster.follower).handle(f"ADD: {NEW} A {IP}"))
    assert not replies
    planned.callback(Edits((PutSetting("default_ttl_s", "777"),)))
    assert (replies[0].exit_status, cluster.served(NEW)) == (0, {IP: 777})


@pytest.mark.parametrize("kind", WITHOUT_TTL)
def test_a_refusal_does_not_come_from_a_node_without_a_leader(cluster, kind):
    cluster.at_leader(f"ADD: {NEW} A {IP}", f"REMOVE: {WWW} A")
    cluster.settle()
    cluster.leader.replica.access.outage = NotServedError("NO QUORUM.")
    assert cluster.send(*ADDITIONS[kind]).status == 503


def test_dyndns_sees_a_new_pool_and_a_new_host(any_cluster):
    any_cluster.at_leader(f"POOL add {NEW} {OLD_IP}")
    assert any_cluster.send(*ADDITIONS["dyndns"]).octets == b"dnserr"
    any_cluster.at_leader(f"ADD: nas.{WWW} AAAA 2001:db8:1::7")
    target = f"/nic/update?hostname={WWW}&myip=0.0.0.0,2001:db8:2::/64"
    assert any_cluster.send("GET", target).octets == b"good 2001:db8:2::/64"
