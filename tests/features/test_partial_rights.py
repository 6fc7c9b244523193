"""Rights that actions check inside, beyond the declared right that `test_rights.py` covers.

Each case takes one right from an administrator. The request must then be refused, or its reply must
lack one detail.
"""

import gzip
import json
from contextlib import closing
from pathlib import Path

import pytest

from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.operations.zones import DropZone, RestoreZone
from dns_node.dns.zone.owner import Secondary
from dns_node.service.access.rules import known_rules
from dns_node.service.access.zone_access import access_name
from dns_node.service.requests.request import Actor
from dns_node.service.requests.rights import authorize
from dns_node.wire.names import parse_name
from tests.features.request_lines import POWERDNS, LineNode, send
from tests.features.test_preconditions import (
    COMMENT,
    DELEGATE,
    EDIT_IN_VIEW,
    GRANT,
    KEY,
    SECONDARY,
    SIGN,
    WWW,
    ZONE,
    import_zone,
    metadata,
    only_if,
)
from tests.interfaces.programs import Program

COPY = f"{POWERDNS}/zones/copy.test."
DELEGATION = "/v1/zones/lab.a.test/delegation"
KEYS = f"{POWERDNS}/tsigkeys"

REFUSED = [
    ("settings", only_if("setting", name="default_ttl_s", value=1)),
    ("read, update on a.test", only_if("records", **WWW, records=[])),
    ("read, update on a.test", only_if("serial", zone="a.test", serial=1)),
    ("resolver", "GET /v1/queries?stored=true"),
    ("read on a.test", f"PUT {DELEGATION} {{}}"),
    ("update on a.test types DS", f"PUT {DELEGATION} {{}}"),
    ("update on a.test types NS", f"PUT {DELEGATION} {{}}"),
    ("update on a.test types DS", 'PUT /v1/zones/www.a.test/delegation {"managed": false}'),
    ("update names other.a.test", "DELETE /v1/views/lan/records?zone=a.test"),
    ("update types AAAA", "DELETE /v1/pools/none.a.test"),
    ("read on b.test", f"GET {POWERDNS}/statistics"),
    ("read on b.test", f"GET {POWERDNS}/networks"),
    ("settings", f"PUT {POWERDNS}/networks/10.0.0.0/8 {{}}"),
    ("accounts", f"GET {KEYS}/ns2."),
    ("accounts", f'POST {KEYS} {{"name": "ns2", "algorithm": "hmac-sha256"}}'),
    ("accounts", f'PUT {COPY} {{"slave_tsig_key_ids": ["ns2."]}}'),
    ("create", f'POST {POWERDNS}/zones {{"name": "a.test.", "kind": "Native"}}'),
    ("create on b.test", f'PUT {COPY} {{"kind": "Consumer"}}'),
    ("apex", f'PUT {COPY} {{"masters": ["192.0.2.8"]}}'),
    ("update", f'PUT {COPY} {{"masters": ["192.0.2.8"]}}'),
    ("apex", f"PUT {COPY}/axfr-retrieve"),
    ("update", f"PUT {COPY}/axfr-retrieve"),
    ("drop", f"PUT {ZONE} {{{SECONDARY}}}"),
    ("apex", f"DELETE {ZONE}/cryptokeys/999999"),
    ("apex", f'PUT {ZONE} {{"dnssec": false}}'),
    ("read on a.test", metadata("X-NOTE", "new")),
    ("update, apex on a.test", metadata("X-NOTE", "remark")),
    ("read on b.test", metadata("ALLOW-AXFR-FROM", "192.0.2.8")),
    ("accounts", metadata("ALLOW-AXFR-FROM", "192.0.2.8")),
    ("transfer", metadata("ALLOW-AXFR-FROM", "192.0.2.8")),
    ("update", metadata("ALLOW-DNSUPDATE-FROM", "192.0.2.8")),
]

HIDDEN = [
    ("read on a.test", f"GET {DELEGATION}", '"a.test."'),
    ("read on b.test", "GET /v1/zones/a.test", "192.0.2.99"),
    ("read on b.test", "GET /v1/views", "10.0.0.0/8"),
    ("read on a.test", "GET /v1/views", "a.test"),
    ("read on private.test", "GET /v1/views", "private.test"),
    ("read on a.test, private.test", "GET /v1/views", "lan"),
    ("read on b.test", "GET /v1/session", '"reads_all":true'),
    ("read, create on a.test", 'POST /v1/read/zone {"name": "a.test"}', '"exists":true'),
    ("settings", "GET /v1/setting-topics", "hook.example"),
    ("members", "GET /v1/backups", " export"),
    ("read on a.test", "DELETE /v1/zones/a.test?force=true&dry_run=true", "10.0.0.1"),
    ("read on b.test", 'PUT /v1/settings/default_ttl_s?dry_run=true {"value": 60}', "777"),
    ("update names www.a.test", "GET /external-dns/records", "10.0.0.1"),
    ("resolver", "GET /v1/setup", '"clients":['),
    ("accounts", f"GET {KEYS}", "ns2"),
    ("read, update on private.test", f"GET {POWERDNS}/zones", "private.test"),
    ("read on a.test", f"GET {POWERDNS}/search-data?q=*", "10.0.0.1"),
    ("read on a.test", f"GET {ZONE}", "kept"),
    ("read, update names www.a.test", f"GET {ZONE}", "10.0.0.1"),
    ("read on a.test", f"GET {ZONE}/metadata", "remark"),
    ("read on b.test", f"GET {ZONE}/metadata", "ns2"),
    ("read on b.test", f"GET {ZONE}/metadata", "192.0.2.99"),
    ("read on copy.test", f"GET {COPY}", "192.0.2.9"),
]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    folder = tmp_path_factory.mktemp("rights")
    with pytest.MonkeyPatch.context() as patch, closing(LineNode(folder, patch)) as made:
        made.run(COMMENT, EDIT_IN_VIEW, DELEGATE, KEY, GRANT, SIGN, metadata("X-NOTE", "remark"))
        made.run("ADD: private.test TXT x", "VIEW set lan zones add private.test")
        made.run(f'POST {POWERDNS}/zones {{"name": "copy.test.", {SECONDARY}}}')
        made.run("SETTINGS alarms.webhook https://hook.example/", "SETTINGS default_ttl_s 777")
        yield made


@pytest.mark.parametrize(("denied", "line"), REFUSED)
def test_a_request_is_refused_without_the_right(node, denied, line):
    program = Program(node, f"deny {denied}", "allow all")
    before = len(node.replica.commands)
    assert send(program, line).status == 403
    assert len(node.replica.commands) == before


@pytest.mark.parametrize(("denied", "line", "detail"), HIDDEN)
def test_a_reply_lacks_a_detail_without_the_right(node, denied, line, detail):
    assert detail in send(node.boss, line).octets.decode()
    reply = send(Program(node, f"deny {denied}", "allow all"), line)
    assert reply.status == 200 and detail not in reply.octets.decode()


def test_deleting_a_zone_gives_no_right_to_the_access_list_of_another(node):
    tenant = Actor("http", "tenant", known_rules(("allow all on private.test",)))
    for zone, is_refused in (("private.test", False), ("a.test", True)):
        removal = PutSetting(access_name(parse_name(zone)), None)
        operations = DropZone(parse_name("private.test")), removal
        rights = authorize(node.store.shared_snapshot(), tenant, operations, 0, is_forced=False)
        assert bool(rights.problems) == is_refused


def test_a_tenant_restores_only_the_access_list_that_its_zone_had(tmp_path, monkeypatch):
    tenant = Actor("http", "tenant", known_rules(("allow all on a.test",)))
    apex = parse_name("a.test")
    with closing(LineNode(tmp_path, monkeypatch)) as node:
        node.run(GRANT)
        restore = RestoreZone(apex, node.store.shared_snapshot().zone(apex).zone_id)
        stored = node.store.shared_snapshot().setting(access_name(apex))
        node.run("DROP a.test force")
        for value in (stored, '{"transfer_from":["0.0.0.0/0"]}'):
            operations = restore, PutSetting(access_name(apex), value)
            rights = authorize(node.store.shared_snapshot(), tenant, operations, 0, is_forced=False)
            assert bool(rights.problems) == (value != stored)


def test_only_a_reader_of_the_catalog_sees_its_name_at_a_member_zone(node):
    import_zone(node, Secondary(parse_name("catalog.test"), b"x"))
    path = f"{POWERDNS}/zones/example.com."
    assert node.boss.ask("GET", path)[1]["catalog"] == "catalog.test."
    reply = Program(node, "deny read on catalog.test", "allow all").raw("GET", path)
    assert reply.status == 200 and b"catalog.test" not in reply.octets


@pytest.mark.parametrize(
    "rules",
    [("allow read, settings, keys",), ("allow all on a.test",), ("deny members", "allow all")],
)
def test_an_account_that_could_not_get_the_cluster_key_downloads_no_backup(node, rules):
    assert send(Program(node, *rules), "GET /v1/backups/0-20260101T000000Z.backup").status == 403


def test_only_an_administrator_sees_the_commands_that_restore_a_backup(node):
    fixture = Path(__file__).parent / "backups/fixtures/store-schema-11.backup.gz"
    folder = Path(node.launch.node.data_dir) / "backups"
    folder.mkdir(exist_ok=True)
    (folder / "0-20260101T000000Z.backup").write_bytes(gzip.decompress(fixture.read_bytes()))
    for program, is_shown in ((node.boss, True), (Program(node, "allow read"), False)):
        (backup,) = json.loads(send(program, "GET /v1/backups").octets)["backups"]
        assert bool(backup.get("commands")) == is_shown
