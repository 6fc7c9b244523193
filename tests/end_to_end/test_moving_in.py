"""Whole servers move in, and both answer the same afterwards."""

import contextlib
import sqlite3
from pathlib import Path

import pytest

from dns_node.transfers.client import Primary, TransferError, transfer
from dns_node.transfers.tsig_key import TsigKeyText
from dns_node.transfers.zone_copy import build_zone
from dns_node.wire.names import parse_name
from tests.end_to_end.dns_client import ask, values
from tests.end_to_end.other_servers import INCLUDED, OldServer, run, write_zones
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.worlds import WORLD

pytestmark = pytest.mark.long

SECRET = "c2VjcmV0IG9mIHRoZSB0ZXN0cw=="

NAMED_CONF = """// a server with customers
acl friends { 127.0.0.1; };
key "ns2.axfr" { algorithm hmac-sha512; secret "SECRET"; };
options { directory "FOLDER"; pid-file none; session-keyfile none;
  listen-on port PORT { 127.0.0.1; }; listen-on-v6 { none; };
  recursion no; dnssec-validation no; notify no; allow-transfer { friends; key "ns2.axfr"; };
};
include "customers.conf";
""".replace("SECRET", SECRET)

CATALOG = """$ORIGIN catalog.test.
@ 3600 SOA . . 1 3600 600 2147483646 0
@ 3600 NS invalid.
version 3600 TXT "2"
"""

NSD_CONF = """server:
  ip-address: 127.0.0.1@PORT
  username: ""
  zonesdir: "FOLDER"
  pidfile: ""
  database: ""
  server-count: 1
  zonelistfile: "FOLDER/zone.list"
  xfrdfile: "FOLDER/xfrd.state"
  xfrdir: "FOLDER"
remote-control:
  control-enable: no
pattern:
  name: ours
  zonefile: "%s.zone"
include: "FOLDER/customers.conf"
"""

KNOT_CONF = """server:
    rundir: FOLDER
    listen: 127.0.0.1@PORT
database:
    storage: FOLDER
template:
  - id: default
    storage: FOLDER
    file: "%s.zone"
include: customers.conf
"""

PDNS_CONF = """launch=gsqlite3
gsqlite3-database=FOLDER/zones.db
local-address=127.0.0.1
local-port=PORT
socket-dir=FOLDER
allow-axfr-ips=127.0.0.0/8,192.0.2.0/24
api=yes
api-key=of-the-tests
webserver-port=API
security-poll-suffix=
"""


@pytest.mark.needs("named")
@pytest.mark.soak
def test_500_zones_of_bind_move_in_and_are_answered_the_same(newcomer, tmp_path):
    folder = tmp_path / "bind"
    zones = write_zones(folder / "customers", 500, "monitoring.inc")
    (folder / "monitoring.inc").write_text(INCLUDED)
    (folder / "customers.conf").write_text("".join(
        f'zone "{name}" {{ type master; file "{path.relative_to(folder)}"; }};\n'
        for name, path in zones
    ))  # fmt: skip
    old = OldServer(folder, "named.conf", NAMED_CONF, awaited=zones[-1][0])
    there = f"127.0.0.1:{old.port}"
    old.start()
    try:
        said = newcomer.moves_in(str(old.file), zones=500, old=old)
        assert "Key ns2.axfr may: allow transfer\n" in said
        key = TsigKeyText("ns2.axfr", "hmac-sha512", SECRET).parse()
        primary = Primary("127.0.0.1", newcomer.cluster.ports[0])
        copy = eventually(
            lambda: build_zone(
{}, transfer(parse_name("customer-7.example"), primary, key, world=WORLD)
),
            20, "the key to be known", ignore=(TransferError,),
        )  # fmt: skip
        assert parse_name("host4.dept.customer-7.example") in copy
        revision = newcomer.cluster.status(0)["revision"]
        again = newcomer.bring(str(old.file))
        assert "\n0 zones imported, 500 unchanged.\n" in again.stdout
        assert newcomer.cluster.status(0)["revision"] == revision
        newcomer.cluster.done(0, "REPLACE: mail.customer-7.example A 192.0.2.7")
        differs = newcomer.bring(str(old.file), "--verify", there, "--dry-run")
        assert differs.returncode == 1
        assert "mail.customer-7.example. A: there " in differs.stdout
        assert ": 1 difference.\n" in differs.stdout
    finally:
        old.stop()


@pytest.mark.needs("named")
def test_zones_of_a_running_server_move_in_by_its_catalog(newcomer, tmp_path):
    folder = tmp_path / "bind"
    zones = write_zones(folder, 9, "monitoring.inc")
    (folder / "monitoring.inc").write_text(INCLUDED)
    members = "".join(f"m{n}.zones 3600 PTR {name}.\n" for n, (name, _) in enumerate(zones))
    (folder / "catalog").write_text(CATALOG + members)
    (folder / "customers.conf").write_text("".join(
        f'zone "{name}" {{ type primary; file "{path}"; }};\n'
        for name, path in [*zones, ("catalog.test", folder / "catalog")]
    ))  # fmt: skip
    key = folder / "key"
    key.write_text(f'key "ns2.axfr" {{ algorithm hmac-sha512; secret "{SECRET}"; }};\n')
    text = NAMED_CONF.replace("{ friends; key", "{ key")
    old = OldServer(folder, "named.conf", text, awaited="catalog.test")
    old.start()
    try:
        there = f"@127.0.0.1:{old.port}"
        refused = newcomer.bring(there, "customer-1.example")
        assert refused.returncode == 1 and "customer-1.example.: 127.0.0.1" in refused.stdout
        words = there, "--catalog", "catalog.test", "--key", str(key)
        newcomer.moves_in(*words, zones=9, old=old)
    finally:
        old.stop()


@pytest.mark.needs("named")
def test_a_zone_that_bind_signs_moves_in_with_its_key(newcomer, tmp_path):
    folder = tmp_path / "bind"
    (_, path), *_ = write_plain(folder, 1)
    (folder / "customers.conf").write_text(
        f'zone "customer-0.example" {{ type primary; file "{path}"; dnssec-policy default;'
        " inline-signing yes; };\n"
    )
    old = OldServer(folder, "named.conf", NAMED_CONF, awaited="customer-0.example")
    old.start()
    try:
        signed = "customer-0.example", "RRSIG"
        eventually(lambda: values(ask(old.port, *signed), "RRSIG"), 30, "BIND to sign the zone")
        newcomer.moves_in(f"@127.0.0.1:{old.port}", "customer-0.example", zones=1, old=old)
    finally:
        old.stop()
    (private,) = folder.glob("*.private")
    key = private.read_text().partition("PrivateKey: ")[2].split()[0]
    line = f"DNSSEC customer-0.example on ECDSAP256SHA256:{key}"
    tag = int(private.stem.rpartition("+")[2])
    assert f" DS {tag} 13 2 " in newcomer.cluster.done(0, line).out
    # The records can be taken again until the switch: the cluster signs them.
    path.write_text(path.read_text() + "late 60 A 192.0.2.77\n")
    unsigned = newcomer.bring(str(old.file), "--replace")
    assert unsigned.returncode == 0, unsigned.stdout + unsigned.stderr
    reply = ask(newcomer.cluster.ports[0], "late.customer-0.example", "RRSIG")
    assert values(reply, "RRSIG")


@pytest.mark.parametrize(("file", "text", "entry"), [
    pytest.param(
        "nsd.conf", NSD_CONF, "zone:\n  name: {}\n  include-pattern: ours\n",
        marks=pytest.mark.needs("nsd"),
    ),
    pytest.param("knot.conf", KNOT_CONF, "  - domain: {}\n", marks=pytest.mark.needs("knotd")),
])  # fmt: skip
def test_zones_of_nsd_and_knot_move_in(newcomer, tmp_path, file, text, entry):
    folder = tmp_path / "old"
    names = [name for name, _ in write_plain(folder, 12)]
    section = "zone:\n" if file == "knot.conf" else ""
    (folder / "customers.conf").write_text(section + "".join(map(entry.format, names)))
    old = OldServer(folder, file, text, awaited=names[-1])
    old.start()
    try:
        newcomer.moves_in(str(old.file), zones=12, old=old)
    finally:
        old.stop()


def write_plain(folder: Path, count: int) -> list[tuple[str, Path]]:
    """Write zone files that every server can read, named after their zones."""
    zones = []
    for name, path in write_zones(folder, count, ""):
        lines = path.read_text().splitlines(keepends=True)
        place = folder / f"{name}.zone"
        place.write_text("".join(line for line in lines if line[0] != "$" or "$T" in line))
        zones.append((name, place))
    return zones


@pytest.mark.needs("pdns_server", "pdnsutil")
def test_zones_of_powerdns_move_in_by_its_api(newcomer, tmp_path):
    folder = tmp_path / "pdns"
    zones = write_plain(folder, 12)
    (api,) = free_ports(1)
    text = PDNS_CONF.replace("API", str(api))
    old = OldServer(folder, "pdns.conf", text, awaited=zones[-1][0])
    schema = Path("/usr/share/pdns-backend-sqlite3/schema/schema.sqlite3.sql").read_text()
    with contextlib.closing(sqlite3.connect(folder / "zones.db")) as database:
        database.executescript(schema)
    util = "pdnsutil", f"--config-dir={folder}"
    for name, path in zones:
        run(*util, "load-zone", name, str(path))
    run(*util, "import-tsig-key", "ns2.axfr", "hmac-sha512", SECRET)
    run(*util, "activate-tsig-key", zones[0][0], "ns2.axfr", "primary")
    (folder / "key").write_text("of-the-tests\n")
    old.start()
    try:
        url = f"http://127.0.0.1:{api}"
        assert "refuses the key" in newcomer.bring(url).stderr
        said = newcomer.moves_in(url, "--key", str(folder / "key"), zones=12, old=old)
        assert f"Key ns2.axfr may: allow transfer on {zones[0][0]}\n" in said
        (rule,) = (line for line in said.splitlines() if line.startswith("Without a key: "))
        assert rule.endswith(" from 192.0.2.0/24") and all(name in rule for name, _ in zones)
    finally:
        old.stop()


@pytest.mark.needs("named")
def test_verification_skips_blackholed_clients_and_the_placeholder_view(newcomer, tmp_path):
    folder = tmp_path / "bind"
    folder.mkdir()
    (folder / "db").write_text("$TTL 60\n@ SOA ns. me. 1 3600 600 86400 60\n@ NS ns.\n")
    (folder / "customers.conf").write_text(
        'zone "open.example" { type primary; file "db"; };'
        'zone "closed.example" { type primary; file "db"; allow-query { none; };'
        " allow-transfer { none; }; };"
    )
    text = NAMED_CONF.replace("recursion no;", "recursion no; blackhole { 127.9/16; };")
    old = OldServer(folder, "named.conf", text, awaited="open.example")
    old.start()
    try:
        assert newcomer.bring(str(old.file)).returncode == 1
        assert not newcomer.cluster.document(0, "ZONES")["zones"]
        newcomer.moves_in(str(old.file), "--force", zones=2, old=old)
    finally:
        old.stop()
