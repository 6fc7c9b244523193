"""What the write path lets a limited account lock, and what its replies may name."""

from contextlib import closing

import pytest

from dns_node.diagnostics.messages import Message
from dns_node.service.access.rules import TRANSFER_OVER_TLS, Need, known_rules
from dns_node.service.reports.answer import Done
from dns_node.service.reports.consequences import Obstacle, RecordsUnanswered, RouteShadowed
from dns_node.service.reports.readable_answer import filter_answer
from dns_node.service.requests.request import Actor
from dns_node.service.requests.resources import Resource, may_lock
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import A
from tests.features.request_lines import LineNode

APEX, WWW = parse_name("a.test"), parse_name("www.a.test")


def actor(rules, interface="http"):
    return Actor(interface, "tenant", known_rules(tuple(rules.split("; "))))


def about(kind, value, **others):
    template = " ".join([f"{{it:{kind}}}", *(f"{{{name}:public}}" for name in others)])
    return Message.warning("code", template, it=value, **others)


@pytest.fixture(scope="module")
def snapshot(tmp_path_factory):
    folder = tmp_path_factory.mktemp("limited")
    with pytest.MonkeyPatch.context() as patch, closing(LineNode(folder, patch)) as node:
        node.run("DELEGATE lab.a.test")
        yield node.store.shared_snapshot()


@pytest.mark.parametrize(("resource", "enough", "too_little"), [
    (Resource.zone(APEX), "update names www.a.test", "all on b.test"),
    (Resource.zone(APEX), "drop on a.test", "update names www.b.test"),
    (Resource.zone(parse_name(".")), "update names www.a.test", "read"),
    (Resource("pool", WWW), "update on a.test", "read"),
    (Resource.setting("views"), "settings", "accounts, update"),
    (Resource.account("other"), "accounts", "settings, update"),
    (Resource("derived", b""), "update on a.test", "read"),
    (Resource("derived", b""), "settings", "accounts"),
])  # fmt: skip
def test_an_account_locks_only_what_it_may_change(resource, enough, too_little):
    assert may_lock(actor(f"allow {enough}"), resource, 0)
    assert not may_lock(actor(f"allow {too_little}"), resource, 0)


@pytest.mark.parametrize(("warning", "enough", "too_little"), [
    (about("key", "blue", key="color"), "read names color", "read names size"),
    (about("data", "x", owner="www.a.test", type="A", zone="a.test"), "read types A",
     "read types TXT"),
    (about("data", "x", owner="b.test", type="A"), "read on b.test", "read on a.test"),
    (about("name", "a.test"), "drop on a.test", "all on b.test"),
    (about("name", "lab.a.test"), "read on a.test", "read names www.a.test"),
    (about("name", "x.new.a.test"), "create on new.a.test", "create on b.test"),
    (about("found", "x.new.a.test"), "read on a.test", "create on new.a.test"),
    (RouteShadowed(APEX, APEX), "update on a.test", "all on b.test"),
    (RecordsUnanswered(APEX, Obstacle.DNAME, APEX), "update on a.test", "all on b.test"),
])  # fmt: skip
def test_a_warning_about_the_data_of_others_is_left_out(snapshot, warning, enough, too_little):
    answer = Done(1, has_changed=True, consequences=(warning,))
    for rule, shown in ((enough, (warning,)), (too_little, ())):
        reader = actor(f"allow {rule}").read_filter(0)
        assert filter_answer(answer, reader, snapshot).consequences == shown


@pytest.mark.parametrize(("names", "is_new", "example"), [
    ("www.a.test", True, (WWW, A)), ("www.a.test", False, None), ("mail.a.test", True, None),
])  # fmt: skip
def test_a_writer_sees_only_its_own_new_record_as_an_example(snapshot, names, is_new, example):
    warning = RecordsUnanswered(APEX, Obstacle.DNAME, APEX, example=(WWW, A), is_new=is_new)
    answer = Done(1, has_changed=True, consequences=(warning,))
    reader = actor(f"allow update names {names}").read_filter(0)
    assert filter_answer(answer, reader, snapshot).consequences[0].example == example


@pytest.mark.parametrize("name", ["WWW.a.test", "www.a.test.", r"\119ww.a.test"])
def test_a_denial_applies_however_it_spells_the_name(name):
    limited = actor(f"deny update names {name}; allow update")
    assert not limited.may(Need("update", "a.test", "www.a.test", A), 0)


@pytest.mark.parametrize(("interface", "is_allowed"), [("dns", True), ("http", False)])
def test_a_rule_for_dns_includes_transfers_over_tls(interface, is_allowed):
    client = actor(f"allow transfer through {interface}", TRANSFER_OVER_TLS)
    assert client.may(Need("transfer", "a.test"), 0) == is_allowed
