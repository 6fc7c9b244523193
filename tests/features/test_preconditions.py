"""A command that reaches the log late is rejected if the data that it was planned from has changed.

Locks are lost with their leader, so only preconditions keep such a command from overwriting a later
change. In each case, the rival changes one of the things that the request has read.
"""

import asyncio
import json
from contextlib import closing

import pytest

from dns_node.cluster.operations.command import Applied, Rejected
from dns_node.cluster.operations.evaluate import evaluate
from tests.features.request_lines import POWERDNS, UPDATER, LineNode
from tests.interfaces.programs import rrset

ZONE = f"{POWERDNS}/zones/a.test."
WWW = {"name": "www.a.test", "type": "A"}
FILE = "@ 60 SOA ns.example.net. h 1 1 1 1 1\n@ 60 NS ns.example.net.\n"
EDIT = "ADD: www.a.test A 10.0.0.2"
EDIT_IN_VIEW = "ADD: www.a.test A 10.0.0.3 view=lan"
OTHER_IN_VIEW = "ADD: www.a.test A 10.0.0.4 view=lan"
COMMENT = "COMMENT www.a.test A kept"
DROP = "DROP a.test force"
NEW_ZONE = "ADD: b.test TXT b"
NEW_VIEW = "VIEW add guests 172.16.0.0/12"
SIGN = "DNSSEC a.test on"
DELEGATE = "DELEGATE lab.a.test"
CHILD = 'POST /v1/zones {"name": "lab.a.test", "name_servers": ["ns.example.net"]}'
RELEASE = f"{DELEGATE} manual"
REVERSE_ZONE = 'POST /v1/zones {"name": "10.in-addr.arpa", "name_servers": ["ns.example.net"]}'
REVERSE = [REVERSE_ZONE, "REVERSE a.test on"]
TRANSFERS = 'SETTINGS transfers.rules ["allow transfer on a.test from 192.0.2.9"]'
NO_TRANSFERS = "SETTINGS transfers.rules []"
KEY = "ACCOUNT add ns2 tsig allow transfer on a.test"
OTHER_RIGHTS = "ACCOUNT set ns2 viewer"
SECONDARY = '"kind": "Slave", "masters": ["192.0.2.9"]'
LIST = "/v1/block-lists/b.test ads.example\n"


def change(edit, *preconditions):
    return f"POST /v1/changes {json.dumps({'changes': [edit], 'preconditions': preconditions})}"


def only_if(kind, **fields):
    return change({"do": "set-key", "key": "k", "value": "v"}, {"if": kind, **fields})


def disable(**more):
    return change({"do": "replace", **WWW, "records": [], "disabled": ["10.0.0.1"], **more})


def metadata(kind, *values):
    return f"PUT {ZONE}/metadata/{kind} {json.dumps({'metadata': values})}"


def case(name, request, rival, before=()):
    return pytest.param(before, request, rival, id=name)


GRANT = metadata("ALLOW-DNSUPDATE-FROM", UPDATER)
NO_GRANT = metadata("ALLOW-DNSUPDATE-FROM")
PATCH = f"PATCH {ZONE} {json.dumps({'rrsets': [rrset('a.test.', 'A', '10.0.0.9')]})}"

CASES = [
    # Settings and accounts.
    case("route", "ROUTE add a.corp 192.0.2.1", "ROUTE add b.corp 192.0.2.2"),
    case("list setting", "SETTINGS access.recursion add 10.1.0.0/16",
         "SETTINGS access.recursion add 10.2.0.0/16"),
    case("local name", "LOCAL add nas 10.0.0.1", "LOCAL add tv 10.0.0.2"),
    case("blocked name", "BLOCK add a.example", "BLOCK add b.example"),
    case("device", "DEVICE add tv 10.0.0.1", "DEVICE add radio 10.0.0.1"),
    case("account", "ACCOUNT set ns2 token", OTHER_RIGHTS, [KEY]),
    case("new account", "ACCOUNT add ns2 viewer", KEY),
    case("new key", 'CREATE /v1/keys/k {"value": "1"}', "KV SET k 2"),
    # Conditions that the client states.
    case("if revision", 'PUT /v1/keys/k?if_revision=$last {"value": "1"}', EDIT),
    case("if setting", only_if("setting", name="transfers.rules", value=[]), TRANSFERS),
    case("if records", only_if("records", **WWW, records=["10.0.0.1"]), EDIT),
    case("if comment", only_if("records", **WWW, records=["10.0.0.1"], comment=""), COMMENT),
    case("if in view", only_if("records", **WWW, records=[], view="lan"), EDIT_IN_VIEW),
    case("if not hidden", only_if("records", **WWW, records=[], view="lan", hidden=False),
         "HIDE www.a.test view=lan"),
    case("if absent", only_if("records", name="a.test", type="A", records=[]),
         "ADD: a.test A 10.0.0.9"),
    case("if without zone", only_if("records", name="b.test", type="TXT", records=[]), NEW_ZONE),
    case("new in view", 'CREATE /v1/rrsets/www.a.test/A?view=lan {"records": ["10.0.0.9"]}',
         EDIT_IN_VIEW),
    case("prerequisite", "UPDATE www", "ADD: www.a.test TXT x", [GRANT]),
    case("prerequisite in view", "UPDATE www lan", "ADD: www.a.test TXT x view=lan", [GRANT]),
    case("grant of an update", "UPDATE www", NO_GRANT, [GRANT]),
    # Records and zones.
    case("disabling, records", disable(), EDIT),
    case("disabling, comment", disable(), COMMENT),
    case("disabling in view", disable(view="lan"), EDIT_IN_VIEW),
    case("new zone", 'POST /v1/zones {"name": "b.test"}', NEW_ZONE),
    case("new zone file", f"CREATE /v1/zones/b.test/file {FILE}", NEW_ZONE),
    case("block list, zone", f"PUT {LIST}", NEW_ZONE),
    case("block list, setting", f"PUT {LIST}", "PUT /v1/block-lists/c.test ads.example\n"),
    case("pool", "POOL set p.a.test 192.0.2.2", "POOL set p.a.test 192.0.2.3",
         ["POOL add p.a.test 192.0.2.1"]),
    case("alias", "REMOVE: a.test ALIAS", "REPLACE: a.test ALIAS b.example.",
         ["ADD: a.test ALIAS a.example."]),
    case("prefix", "GET /nic/update?hostname=www.a.test&myipv6=2001:db8:2::/64",
         "REPLACE: www.a.test AAAA 2001:db8:1::2", ["ADD: www.a.test AAAA 2001:db8:1::1"]),
    # Views.
    case("renaming, records", "VIEW rename lan home", OTHER_IN_VIEW, [EDIT_IN_VIEW]),
    case("renaming, comment", "VIEW rename lan home",
         disable(view="lan", disabled=["10.0.0.8"]), [disable(view="lan")]),
    case("emptying a view", "DELETE /v1/views/lan/records?force=true", OTHER_IN_VIEW,
         [EDIT_IN_VIEW]),
    case("file of a view", f"PUT /v1/zones/a.test/file?view=lan&force=true {FILE}", EDIT),
    case("private zone", "SETTINGS views []", "VIEW set lan zones add a.test"),
    case("rule of a list", "DEVICE rename tv screen", f"PUT {LIST}",
         ["DEVICE add tv 10.0.0.7", "PUT /v1/block-lists/b.test ||a.example^$client=tv\n"]),
    # The history.
    case("undo records", "UNDO $last", EDIT),
    case("undo in view", "UNDO $last", OTHER_IN_VIEW, [EDIT_IN_VIEW]),
    case("undo key", "UNDO $last", "KV SET k 2", ["KV SET k 1"]),
    case("undo setting", "UNDO $last", "SETTINGS default_ttl_s 88", ["SETTINGS default_ttl_s 77"]),
    case("undo entry", "UNDO $last", "ROUTE add b.corp 192.0.2.2", ["ROUTE add a.corp 192.0.2.1"]),
    case("undo creation", "UNDO $last", "ADD: b.test A 10.0.0.1", [NEW_ZONE]),
    case("undo deletion", "UNDO $last", "ADD: a.test TXT new", [DROP]),
    case("restore", "POST /v1/zones/a.test/restore", "ADD: a.test TXT new", [DROP]),
    case("roll back deletion", "UNDO a.test $earlier", "ADD: a.test TXT new", [DROP]),
    case("roll back view", "UNDO a.test $earlier", OTHER_IN_VIEW, [EDIT_IN_VIEW]),
    # Delegations, and what follows them.
    case("split, parent", DELEGATE, "ADD: db.lab.a.test A 10.0.0.7"),
    case("split, new child", DELEGATE, CHILD),
    case("split, child", DELEGATE, "ADD: lab.a.test NS ns2.example.net.", [CHILD]),
    case("split, zone between", "DELEGATE x.lab.a.test", CHILD),
    case("split, views", DELEGATE, "VIEW set lan zones add a.test"),
    case("split, comment", "DELEGATE www.a.test", "COMMENT www.a.test A new", [COMMENT]),
    case("split, account", DELEGATE, OTHER_RIGHTS, [KEY]),
    case("split, setting", DELEGATE, NO_TRANSFERS, [TRANSFERS]),
    case("split, grant", DELEGATE, NO_GRANT, [GRANT]),
    case("merge, parent", "DROP lab.a.test", EDIT, [DELEGATE]),
    case("merge, released", "DROP lab.a.test", RELEASE, [DELEGATE]),
    case("restored child", "POST /v1/zones/lab.a.test/restore",
         "ADD: lab.a.test NS ns.example.org.", [DELEGATE, "DROP lab.a.test"]),
    # PTR records that follow addresses.
    case("reverse, switch", EDIT, "REVERSE a.test off keep", REVERSE),
    case("reverse, views", EDIT, NEW_VIEW, REVERSE),
    case("reverse, record", EDIT, "ADD: 2.0.0.10.in-addr.arpa PTR b.example.", REVERSE),
    case("reverse, closer zone", "ADD: b.a.test A 10.9.0.1", REVERSE_ZONE.replace("10.", "9.10."),
         REVERSE),
    # Signing.
    case("signing", SIGN, EDIT),
    case("signed edit", "ADD: b.a.test A 10.0.0.9", "ADD: c.a.test A 10.0.0.9", [SIGN]),
    case("signed view", EDIT_IN_VIEW, "ADD: c.a.test A 10.0.0.9", [SIGN]),
    case("unsigning", "DNSSEC a.test off force", EDIT, [SIGN]),
    case("awaited zone", "DNSSEC b.test on", NEW_ZONE),
    case("awaited keys", "DNSSEC b.test on", "DNSSEC b.test on ED25519"),
    # The PowerDNS API.
    case("patch", PATCH, DROP),
    case("primary", f'POST {POWERDNS}/zones {{"name": "b.test.", "kind": "Native"}}', NEW_ZONE),
    case("secondary", f'POST {POWERDNS}/zones {{"name": "b.test.", {SECONDARY}}}', NEW_ZONE),
    case("conversion", f"PUT {ZONE} {{{SECONDARY}}}", EDIT),
    case("metadata", metadata("X-ONE", "1"), metadata("X-TWO", "2")),
    case("access list", metadata("ALLOW-AXFR-FROM", "192.0.2.9"), NO_GRANT, [GRANT]),
    case("grant in account", metadata("TSIG-ALLOW-AXFR"), OTHER_RIGHTS, [KEY]),
    case("grant in setting", metadata("ALLOW-AXFR-FROM"), TRANSFERS.replace("a.test", "b.test"),
         [TRANSFERS]),
    case("tsig key", f"DELETE {POWERDNS}/tsigkeys/ns2.", "ACCOUNT set ns2 token", [KEY]),
    case("network", f'PUT {POWERDNS}/networks/192.0.2.0/24 {{"view": "lan"}}', NEW_VIEW),
]  # fmt: skip


@pytest.fixture
def node(tmp_path, monkeypatch, no_threads):
    with closing(LineNode(tmp_path, monkeypatch)) as made:
        made.replica.access.is_older = True  # Such a leader grants no locks.
        yield made


def delay(node, step, *arguments):
    """Return the first command that *step* proposes. It is valid, but has not reached the log."""
    count = len(node.replica.commands)
    node.replica.is_lost = True
    result = step(*arguments)
    node.replica.is_lost = False
    assert len(node.replica.commands) > count, result
    command = node.replica.commands[count]
    outcome, _ = evaluate(node.store.shared_snapshot(), command)
    assert isinstance(outcome, Applied), outcome
    return command


def is_rejected(node, command):
    return isinstance(asyncio.run(node.replica.propose(command)), Rejected)


@pytest.mark.parametrize(("before", "line", "rival"), CASES)
def test_an_overtaken_request_is_rejected(node, before, line, rival):
    node.run(*before)
    command = delay(node, node.attempt, line)
    node.run(rival)
    assert is_rejected(node, command)


@pytest.mark.parametrize("line", ["ROUTE add a.corp 192.0.2.1", DELEGATE, SIGN, "UNDO $last"])
def test_an_unrelated_change_is_no_conflict(node, line):
    command = delay(node, node.attempt, line)
    node.run(NEW_ZONE, "SETTINGS default_ttl_s 77")
    assert not is_rejected(node, command)
