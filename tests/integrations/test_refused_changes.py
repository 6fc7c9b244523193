"""Alarms for programs that can't read a refusal: ExternalDNS, DirectAdmin and routers."""

import asyncio
import re
from functools import partial
from urllib.parse import quote, urlencode

import pytest

from dns_node.cluster.replication.leader_calls import NotServedError
from dns_node.dns.zone.owner import PANEL_RULES_SINCE, Panel, owner_of
from dns_node.features.alarms import refused_changes
from dns_node.features.alarms.refused_changes import RefusedChanges, refusal_key
from dns_node.integrations.directadmin import router as directadmin
from dns_node.wire.names import parse_name
from tests.integrations.directadmin import test_router as panels
from tests.integrations.external_dns.test_webhook import HOOK, endpoint, listed
from tests.integrations.test_dyndns import HomeRouter
from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.interfaces.programs import Program

OLD, NEW = "192.0.2.1", "192.0.2.2"
CLASH = "x CNAME a.test.\nx TXT x"


@pytest.fixture
def node(tmp_path, request):
    found = FakeNode(tmp_path, data_dir=str(tmp_path), **getattr(request, "param", {}))
    found.files = panels.files_of(found)
    yield found
    found.close()


def run(node, *lines):
    for line in lines:
        reply = ask(session_at(node), line)
        assert reply.exit_status == 0, reply.lines
    return "\n".join(reply.lines)


def alarms(node):
    """Return the alarms as a node sees them that has only the store, such as a restarted one."""
    while asyncio.run(node.refused.save()):
        pass
    node.refused.problems()
    return RefusedChanges(node).problems()


def told(node):
    return " ".join(alarms(node).values())


def revision(node):
    return node.store.shared_snapshot().revision()


def remedies(node, problems):
    """Raise the alarms *problems* on the node, and return the approvals that they advise."""
    for subject, text in problems.items():
        node.alarms.note(subject, text)
    return re.findall(r"APPROVE \S+", " ".join(problems.values()))


class Kubernetes(Program):
    def __init__(self, node):
        run(node, "ZONE add a.example", "ZONE add b.example")
        super().__init__(node, "deny update names *.no.a.example", "allow update")

    def round(self, wanted):
        """Send the difference from the *wanted* addresses by name, if there is one."""
        there = {name: targets[0] for (name, kind), targets in listed(self).items() if kind == "A"}

        def only_in(one, other, *, is_update):
            names = (n for n in one if (n in other) == is_update and one[n] != other.get(n))
            return [endpoint(name, "A", one[name]) for name in names]

        plan = {
            "create": only_in(wanted, there, is_update=False),
            "delete": only_in(there, wanted, is_update=False),
            "updateOld": only_in(there, wanted, is_update=True),
            "updateNew": only_in(wanted, there, is_update=True),
        }
        if any(plan.values()):
            self.ask("POST", f"{HOOK}/records", plan)
        return {name: targets[0] for (name, kind), targets in listed(self).items() if kind == "A"}


def hosts(count, zone="a.example"):
    return {f"h{n}.{zone}": OLD for n in range(count)}


def test_a_mass_removal_holds_up_nothing_else_and_its_remedy_works(node):
    cluster = Kubernetes(node)
    cluster.round(hosts(160) | hosts(3, "b.example"))
    changed = {"h0.a.example": NEW, "new.a.example": NEW}
    wanted = hosts(50) | changed | hosts(2, "b.example")
    published = cluster.round(wanted | {"x.no.a.example": NEW, "bad.a.example": "nonsense"})
    assert published == wanted | hosts(160) | changed
    assert all(name in told(node) for name in ("h50.a.example", "x.no.a.", "bad.a.example"))
    run(node, *remedies(node, alarms(node)))
    assert cluster.round(wanted) == wanted
    assert not alarms(node)


def test_an_approval_covers_one_removal_in_one_zone_up_to_its_size(node):
    cluster, both = Kubernetes(node), hosts(160) | hosts(160, "b.example")
    cluster.round(both)
    assert cluster.round(hosts(50)) == both
    (for_a,) = (each for each in remedies(node, alarms(node)) if "a.example" in each)
    assert ask(session_at(node), for_a + "0").exit_status == 1
    run(node, for_a)
    assert cluster.round(hosts(49)) == both
    assert cluster.round(hosts(50)) == hosts(50) | hosts(160, "b.example")
    cluster.round(both)
    assert cluster.round(hosts(50)) == both


def test_a_refused_removal_does_not_let_a_mass_removal_through_in_parts(node):
    cluster = Kubernetes(node)
    cluster.round(hosts(160))
    gone = [endpoint(name, "A", OLD) for name in hosts(110)]
    gone.insert(55, endpoint("x.no.a.example", "A", OLD))
    assert cluster.ask("POST", f"{HOOK}/records", {"delete": gone})[0] == 500
    before = alarms(node)
    cluster.ask("POST", f"{HOOK}/records", {"delete": gone[::-1]})
    assert alarms(node) == before, "the order of a plan varies, and must not cause revisions"
    assert len(listed(cluster)) == 160


def test_names_that_conflict_only_with_each_other_hold_up_no_others(node):
    cluster = Kubernetes(node)
    create = [endpoint(f"{name}.a.example", "A", OLD) for name in ("one", "x.d", "two")]
    create.append(endpoint("d.a.example", "DNAME", "b.example"))
    assert cluster.ask("POST", f"{HOOK}/records", {"create": create})[0] == 500
    assert len(listed(cluster)) == 3
    assert "d.a.example" in told(node)


def test_the_alarm_lasts_while_external_dns_repeats_the_change_through_any_node(node):
    cluster = Kubernetes(node)
    plan = {"create": [endpoint("x.no.a.example", "A", OLD)]}

    def round_at(reader):
        reader.count_round(refusal_key("ExternalDNS", "program"))
        asyncio.run(reader.save())
        assert alarms(node)
        cluster.ask("POST", f"{HOOK}/records", plan)

    cluster.ask("POST", f"{HOOK}/records", plan)
    for reader in [RefusedChanges(node)] * 3 + [node.refused]:
        round_at(reader)
    before = revision(node)
    for _ in range(3):
        round_at(node.refused)
    assert revision(node) == before
    for _ in range(3):
        listed(cluster)
    assert not alarms(node)


def test_another_instance_with_the_same_account_does_not_end_the_alarm(node):
    cluster = Kubernetes(node)
    for name, owner in ("x.no.a.example", "one"), ("y.a.example", "two"):
        mark = f'"heritage=external-dns,external-dns/owner={owner}"'
        cluster.ask("POST", f"{HOOK}/records", {"create": [endpoint(name, "TXT", mark)]})
    assert "x.no.a.example" in told(node)


class Server:
    """A DirectAdmin server."""

    def __init__(self, node):
        self.router = directadmin.PanelRouter(node, node.files, node.logins, node.refused)
        self.token, self.serial = panels.account(node), 0

    def send(self, action, zone, host, text=""):
        query = urlencode({"action": action, "domain": zone, "hostname": host, "username": "al"})
        return panels.ask(self.router, self.token, f"{panels.ADMIN}?{query}", body=text.encode())[0]

    def save(self, more="", zone="shop.example", host="old.test"):
        self.serial += 1
        head = f"$TTL 60\n@ SOA ns.test. me.test. {self.serial} 1 1 1 1\n@ NS ns.test.\n"
        return self.send("rawsave", zone, host, f"{head}{more}\n")


@pytest.mark.parametrize(
    "lines",
    [
        "@ MX 10 192.0.2.25.",
        "@ NS 192.0.2.53.\nsub NS 192.0.2.53.",
        "a CNAME 192.0.2.3.\n_s._tcp SRV 1 1 1 192.0.2.3.",
        "d DNAME x.test.\na.d A 192.0.2.1",
        "d DNAME x.test.\nd NS ns.x.test.",
    ],
)
def test_directadmin_may_send_what_bind_loads(node, lines):
    server = Server(node)
    assert [server.save(), server.save(lines), server.save(f"{lines}\n@ TXT x")] == [200] * 3
    assert lines.split()[-1] in run(node, "ADD: shop.example TXT y", "EXPORT shop.example")
    assert not alarms(node)
    assert ask(session_at(node), "ADD: other.example MX 10 192.0.2.25.").exit_status


@pytest.mark.parametrize("node", [{"schema": PANEL_RULES_SINCE - 1}], indirect=True)
def test_at_an_older_schema_the_new_rules_are_refused_with_an_alarm(node):
    server = Server(node)
    assert [server.save(), server.save("@ MX 10 192.0.2.25.")] == [200, 400]
    assert "shop.example" in told(node)


def test_a_refused_zone_has_an_alarm_until_it_is_sent_correctly_or_deleted(node):
    server = Server(node)
    assert [server.save(CLASH), server.save(CLASH, "two.example")] == [400, 400]
    assert len(RefusedChanges(node).problems()) == 2, "it is stored before the reply"
    assert server.save() == 200
    assert "two.example" in told(node)
    assert "shop.example" not in told(node)
    assert server.send("delete", "two.example", "old.test") == 200
    assert not alarms(node)


@pytest.mark.parametrize("is_taken_elsewhere", [False, True])
def test_a_zone_that_is_lost_without_a_leader_gets_its_alarm_later(
    node, monkeypatch, is_taken_elsewhere
):
    monkeypatch.setattr(directadmin, "TIMEOUT_S", 0)
    server = Server(node)
    node.replica.access.outage = NotServedError("no leader")
    assert server.save() == 503
    node.replica.access.outage = None
    if is_taken_elsewhere:
        run(node, "ZONE add shop.example")
    assert bool(alarms(node)) != is_taken_elsewhere


def test_a_renamed_server_takes_over_its_zones_with_the_command_in_the_alarm(node):
    server = Server(node)
    for zone, host in ("shop", "old"), ("two", "old"), ("other", "third"):
        server.save(zone=f"{zone}.example", host=f"{host}.test")
    assert server.save(host="new.test") == 400
    assert server.save() == 200
    run(node, re.search(r"ZONE hand-over \S+ \S+ \S+", told(node))[0])
    zones = node.store.shared_snapshot().zone
    assert owner_of(zones(parse_name("two.example"))) == Panel("panel", "new.test", "al")
    assert owner_of(zones(parse_name("other.example"))).hostname == "third.test"
    assert alarms(node), "the refused change is still missing"
    assert server.save(host="new.test") == 200
    assert not alarms(node)
    assert server.save() == 400


def test_a_server_that_deletes_a_foreign_zone_ends_only_its_own_alarm(node):
    server = Server(node)
    assert [server.save(), server.save(CLASH), server.save(host="new.test")] == [200, 400, 400]
    assert len(alarms(node)) == 2
    assert server.send("delete", "shop.example", "new.test") == 400
    assert len(alarms(node)) == 1
    assert "new.test" not in told(node)


@pytest.fixture
def router(node):
    run(node, f"ADD: home.example.com A {OLD}", f"ADD: home.example.org A {OLD}")
    return HomeRouter(node, "deny update types AAAA", "allow update")


def test_a_router_is_refused_in_a_suspended_zone_until_that_is_resumed(node, router):
    both = f"hostname=home.example.org,home.example.com&myip={NEW}"
    run(node, "ZONE suspend example.org")
    assert router.send(both) == f"dnserr\ngood {NEW}"
    assert "home.example.org" in told(node)
    run(node, "ZONE resume example.org")
    assert alarms(node)
    assert router.send(both) == f"good {NEW}\nnochg {NEW}"
    assert not alarms(node)


def test_success_with_one_address_family_does_not_end_the_alarm_of_the_other(node, router):
    assert router.send("hostname=home.example.com&myip=2001:db8::1") == "nohost"
    assert router.send(f"hostname=home.example.com&myip={NEW}") == f"good {NEW}"
    run(node, re.search(r"KV remove \S+", told(node))[0])
    assert not alarms(node)


@pytest.mark.parametrize("query", ["", "hostname=Home.example.com.&wildcard=ON"])
def test_a_malformed_request_has_an_alarm_until_it_is_corrected(node, router, query):
    router.send(query)
    assert alarms(node)
    router.send("hostname=home.example.com")
    assert not alarms(node)


def test_clients_without_a_login_raise_no_alarm(node, router):
    server = Server(node)
    server.token = router.token = "wrong"
    assert router.send("hostname=x.example.net") == "badauth"
    assert router.ask("POST", f"{HOOK}/records", {"create": [endpoint("x", "A", "y")]})[0] == 401
    assert server.save(CLASH) == 401
    assert not alarms(node)


def test_many_refusals_give_few_alarms_and_keys_and_end_with_their_account(
    node, router, monkeypatch
):
    monkeypatch.setattr(refused_changes, "STORED_MAX", 100)
    router.send("hostname=z.nowhere.test")
    first = alarms(node)
    for batch in range(10):
        router.send(f"hostname={','.join(f'h{batch}-{n}.nowhere.test' for n in range(20))}")
    assert first.keys() < alarms(node).keys()
    assert len(alarms(node)) == refused_changes.ACCOUNT_ALARMS_MAX + 1
    assert len(list(node.store.shared_snapshot().values(refused_changes.REFUSALS))) == 101
    run(node, re.search(r"KV remove \S+", *first.values())[0])
    assert len(node.refused.problems()) == refused_changes.ACCOUNT_ALARMS_MAX, "none moves up"
    Server(node).save(CLASH)
    assert "shop.example" in told(node)
    run(node, "ACCOUNT remove program", "ACCOUNT remove panel")
    node.refused.problems()
    assert not alarms(node)


def test_the_right_for_keys_does_not_forge_or_dismiss_an_alarm(node):
    program, key = Program(node, "allow keys"), quote(refusal_key("x", "program"), safe="")
    ask_for = partial(
        program.raw, authorization=f"Bearer {program.token}", **{"content-type": "application/json"}
    )
    assert ask_for("PUT", "/v1/keys/colour", {"value": "{}"}).status == 200
    assert ask_for("PUT", f"/v1/keys/{key}", {"value": "{}"}).status == 403
    assert ask_for("DELETE", f"/v1/keys/{key}").status == 403
