"""CHECK of zones that cause no queries. The node's reactor is a clock, which can't send any."""

import json

import pytest

from dns_node.features.zone_checks import contents
from dns_node.features.zone_checks.internet import is_public
from tests.interfaces.fake_node import ask, session_at
from tests.interfaces.http.conftest import Client

pytestmark = pytest.mark.usefixtures("no_threads")


def do(node, *lines):
    for line in lines:
        reply = ask(session_at(node), line)
        assert reply.exit_status == 0, reply


def found(client, zone):
    status, report = client.ask("POST", f"/v1/zones/{zone}/check")
    assert (status, report.get("queries")) == (200, 0), report
    return {(each["kind"], each["name"].split(".")[0]) for each in report["findings"]}


def test_references_within_a_zone_are_followed_like_queries(node, client):
    do(node, "ADD: a.test TXT here")
    records = """
        host A 192.0.2.1; *.wild AAAA 2001:db8::1; text TXT x; tree DNAME wild.a.test.
        ok1 CNAME text.a.test.; ok2 MX 1 x.wild.a.test.; ok3 MX 0 .; ok4 CNAME x.tree.a.test.
        ok5 SRV 0 0 0 .; _acme-challenge CNAME gone.a.test.; link CNAME host.a.test.
        dead CNAME gone.a.test.; ring1 CNAME ring2.a.test.; ring2 CNAME ring1.a.test.
        mx1 MX 1 text.a.test.; mx2 MX 1 link.a.test.; mx3 MX 0 .; mx3 MX 1 host.a.test.
        srv SRV 0 0 1 gone.a.test.; below.cut CNAME gone.a.test.; cut NS host.a.test.
        away CNAME x.cut.a.test.
    """
    for record in records.strip().replace("\n", ";").split(";"):
        name, rest = record.split(maxsplit=1)
        do(node, f"ADD: {name}.a.test {rest}" + " force" * (name == "cut"))
    assert found(client, "a.test") == {
        ("alias_dangling", "dead"), ("alias_dangling", "ring1"), ("alias_dangling", "ring2"),
        ("mx_dangling", "mx1"), ("target_is_alias", "mx2"), ("null_mx_invalid", "mx3"),
        ("srv_dangling", "srv"), ("record_unchecked", "away"), ("internal_zone", "a"),
    }  # fmt: skip


def test_a_private_zone_is_checked_as_its_view_gets_it_and_shows_nothing_of_other_zones(node):
    views = [{"name": "lan", "networks": ["10.0.0.0/8"], "zones": ["corp.com", "secret.com"]}]
    do(node, f"SETTINGS views {json.dumps(views)}", "ADD: corp.com MX 1 mail.corp.com.")
    do(node, "ADD: view=lan mail.corp.com A 10.0.0.1", "ADD: secret.com TXT here")
    do(node, "ADD: x.corp.com CNAME gone.secret.com.", "ADD: y.corp.com CNAME example.org.")
    assert found(Client(node, "allow read on corp.com"), "corp.com") == {
        ("internal_zone", "corp"), ("record_unchecked", "x"), ("record_unchecked", "y"),
    }  # fmt: skip


def test_the_exit_status_tells_mistakes_from_an_incomplete_check(node):
    do(node, "ADD: a.test TXT here")
    assert ask(session_at(node), "CHECK a.test").exit_status == 2
    do(node, "ADD: a.test MX 1 gone.a.test.")
    assert ask(session_at(node), "CHECK A.test.").exit_status == 1


def test_many_findings_are_counted_and_the_rest_of_a_large_zone_is_unchecked(
    node, client, monkeypatch
):
    do(node, "ADD: a.test TXT here", *(f"ADD: n{n}.a.test CNAME gone.a.test." for n in range(30)))
    monkeypatch.setattr(contents, "RRSETS_MAX", 25)
    _, report = client.ask("POST", "/v1/zones/a.test/check")
    assert report["counts"] == {"error": 25, "warning": 0, "unchecked": 2, "note": 0}
    assert len(report["findings"]) == 22


def test_a_name_that_is_no_zone_here_is_refused(node, client):
    do(node, "ADD: a.test TXT here")
    for name, status in (("www.a.test", 404), ("example.org", 404), ("a..b", 400)):
        assert client.ask("POST", f"/v1/zones/{name}/check")[0] == status


def test_only_unicast_addresses_of_the_internet_are_public():
    internal = """
        0.0.0.0 10.0.0.1 100.64.0.1 127.0.0.1 169.254.1.1 172.16.0.1 192.168.0.1 198.18.0.1
        224.0.1.1 255.255.255.255 :: ::1 ::ffff:10.0.0.1 ::10.0.0.1 64:ff9b::10.0.0.1 2002:a00:1::
        fc00::1 fe80::1 fec0::1 ff0e::1
    """
    assert not list(filter(is_public, internal.split()))
    assert all(map(is_public, ("198.41.0.4", "2001:503:ba3e::2:30", "64:ff9b::198.41.0.4")))
