"""An account that may read some names of a zone sees these, and nothing else of the zone."""

import asyncio
import json
from contextlib import closing
from urllib.parse import quote

import pytest
from msgspec.structs import replace

from dns_node.service.access.rules import known_rules
from dns_node.service.actions.errors import ActionError
from dns_node.service.requests.request import Actor
from tests.cluster.operations.keyrings import first_keyring
from tests.features.local_names.test_actions import do
from tests.features.records import test_many_zones
from tests.interfaces.fake_node import session_at
from tests.interfaces.http.conftest import Client
from tests.work import count_calls

TEAM = "allow read, update on acme.test names *.pay.acme.test"
ZONE = "/v1/zones/acme.test"


@pytest.fixture(scope="module")
def hoster(tmp_path_factory):
    with closing(test_many_zones.hoster(tmp_path_factory.mktemp("n"), 20)) as node:
        node.store.keys = lambda: first_keyring()[1]
        do(node, "ADD: acme.test TXT secret", "VIEW add office 10.0.0.0/8")
        for name in ("a-secret", "api.pay", "db.pay", "secret", "www"):
            do(node, f"ADD: {name}.acme.test A 192.0.2.8")
        do(node, "ADD: api.pay.acme.test TXT own", "DNSSEC acme.test on")
        do(node, *(f"ADD: {n}.acme.test A 10.0.0.1 view=office" for n in ("lan.pay", "secret")))
        yield node


def client_for(node, rules):
    return Client(node, *rules.split("; "), name=f"team{node.store.new_id().hex()}")


def listed(client, path):
    found, after = [], ""
    while after is not None:
        page = client.ask("GET", f"{path}&limit=1{after and f'&after={quote(after)}'}")[1]
        assert "secret" not in json.dumps(page)
        found += (f"{each['name'].split('.')[0]} {each['type']}" for each in page["rrsets"])
        after = page["next"]
    return found


def printed(node, rules, line):
    """Return the output of a console *line* for an account with *rules*."""
    session = session_at(node)
    request = session.table.parse(line)
    call = replace(session.call_of(request), actor=Actor("http", "team", known_rules((rules,))))
    return repr(asyncio.run(session.invoke(request.invocation, call)))


@pytest.mark.parametrize("path", ["/v1/records", f"{ZONE}/rrsets"])
@pytest.mark.parametrize(
    ("rules", "query", "wanted"),
    [
        (TEAM, "", ["api A", "api TXT", "db A"]),
        (TEAM, "search=192.0.2.0/24", ["api A", "db A"]),
        (TEAM, "view=office&type=A", ["api A", "db A", "lan A"]),
        (TEAM, "view=office&differences=true", ["lan A"]),
        (f"{TEAM} types TXT", "", ["api TXT"]),
        (f"deny read names db.*; {TEAM}", "type=A", ["api A"]),
        ("allow read names db.pay.acme.test, api.*", "type=A", ["api A", "db A"]),
        ("allow read names db.pay.acme.test, www.acme.test", "type=A", ["db A", "www A"]),
        ("allow read names *b.pay.acme.test", "", ["db A"]),
    ],
)
def test_lists_and_their_cursors_have_only_readable_names(hoster, path, rules, query, wanted):
    assert listed(client_for(hoster, rules), f"{path}?disabled=true&{query}".rstrip("&")) == wanted


def test_the_zone_is_listed_without_facts_about_other_names(hoster):
    team = client_for(hoster, TEAM)
    for order in ("name", "records", "changed"):
        (zone,) = team.ask("GET", f"/v1/zones?sort={order}")[1]["zones"]
        assert (zone["name"], zone["records"], zone["changed_at_ms"]) == ("acme.test.", 0, None)
        assert team.ask("GET", ZONE) == (200, zone)
    for path in (f"{ZONE}/file", "/v1/zones/customer1.example/rrsets", "/v1/zones/none.test"):
        assert team.ask("GET", path)[0] == 403


@pytest.mark.parametrize("line", ["SEARCH acme", "SHOW acme.test AXFR", "SHOW api.pay.acme.test"])
def test_the_console_shows_the_same_part(hoster, line):
    text = printed(hoster, TEAM, line)
    assert "api.pay" in text and "secret" not in text and "SOA" not in text


@pytest.mark.parametrize("name", ["secret.acme.test", "none.acme.test", "customer1.example AXFR"])
def test_show_refuses_other_names_whether_or_not_they_exist(hoster, name):
    with pytest.raises(ActionError):
        printed(hoster, TEAM, f"SHOW {name}")


def test_a_list_does_not_read_the_other_names(client):
    team = client_for(client.node, TEAM)
    do(client.node, "ADD: acme.test TXT here", "ADD: api.pay.acme.test A 192.0.2.8")

    def cost_after_adding(numbers):
        names = (f"{side}{n}.acme.test" for n in numbers for side in "az")
        edits = [{"do": "add", "name": n, "type": "A", "records": ["192.0.2.1"]} for n in names]
        assert client.ask("POST", "/v1/changes", {"changes": edits})[0] == 200
        return count_calls(lambda: listed(team, f"{ZONE}/rrsets?type=A"))

    assert cost_after_adding(range(100)) * 1.2 > cost_after_adding(range(100, 1000))
