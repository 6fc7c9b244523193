"""`dns-node import --verify` compares what each kind of client gets from both servers."""

import contextlib
import sqlite3
from pathlib import Path

import dns.query
import pytest

from dns_node.config.address import Address
from dns_node.integrations.importing.verify.access import Probe
from dns_node.integrations.importing.verify.local_clients import Client
from dns_node.transfers.tsig_key import TsigKeyText
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import A
from tests.end_to_end.newcomer import Newcomer
from tests.end_to_end.other_servers import OldServer, run
from tests.end_to_end.ports import free_ports
from tests.end_to_end.test_moving_in import KNOT_CONF, PDNS_CONF, SECRET
from tests.end_to_end.test_moving_views import HEAD, INTERNAL, NAMED_CONF, PUBLIC
from tests.worlds import WORLD

pytestmark = [pytest.mark.long, pytest.mark.needs("named")]

OPTIONS = NAMED_CONF.partition("view ")[0]


def test_a_correct_import_passes_and_each_planted_difference_is_found(newcomer, tmp_path):
    folder = tmp_path / "bind"
    folder.mkdir()
    (folder / "public").write_text(PUBLIC + "only-there A 192.0.2.9\n")
    (folder / "internal").write_text(INTERNAL)
    (folder / "internal.conf").write_text(
        'zone "a.example" { type primary; file "internal"; allow-transfer { key inside-key; }; };'
        'zone "private.example" { type primary; file "internal"; };'
    )
    (folder / "external.conf").write_text(
        'zone "a.example" { type primary; file "public"; allow-transfer { 127.3.0.1; }; };'
    )
    old = OldServer(folder, "named.conf", NAMED_CONF, awaited="a.example")
    old.start()
    try:
        newcomer.cluster.done(0, "SETTINGS transfers.notify_ns false")
        newcomer.moves_in(str(old.file), zones=2, old=old)
        (folder / "public").write_text(PUBLIC)  # BIND still serves the name.
        for line in (
            "REMOVE: only-there.a.example A",
            "ADD: only-inside.a.example A 10.0.0.7 view=internal",
            'SETTINGS transfers.rules ["allow transfer on a.example from 127.0.0.1"]',
        ):
            newcomer.cluster.done(0, line)
        done = newcomer.bring(str(old.file), "--dry-run", "--verify", f"127.0.0.1:{old.port}")
    finally:
        old.stop()
    lines = [line for line in done.stdout.splitlines() if line.startswith("Different:")]
    assert done.returncode == 1
    for subject, client in (
        ("only-there.a.example. A", "127.0.0.1"),
        ("only-inside.a.example. A", "127.1.0.0"),
        ("only-inside.a.example. A", "inside-key"),
        ("a.example. AXFR", "127.0.0.1"),
        ("a.example. AXFR", "127.3.0.1"),
    ):
        assert any(subject in line and client in line for line in lines), done.stdout
    assert not any("private.example" in line for line in lines)


def test_a_changed_exception_is_found_and_a_repeated_import_applies_it(newcomer, tmp_path):
    folder = tmp_path / "bind"
    folder.mkdir()
    (folder / "public").write_text(PUBLIC)
    newcomer.cluster.done(0, "SETTINGS transfers.notify_ns false")
    for exceptions in "!127.3.0.13;", "!127.3.0.13; !127.3.0.14;", "!127.3.0.14;":
        text = OPTIONS + (
            'zone "a.example" { type primary; file "public"; '
            f"allow-transfer {{ {exceptions} 127.3.0.0/24; key inside-key; }}; }};"
        )
        old = OldServer(folder, "named.conf", text, awaited="a.example")
        words = str(old.file), "--verify", f"127.0.0.1:{old.port}"
        old.start()
        try:
            before, after = newcomer.bring(*words, "--dry-run"), newcomer.bring(*words)
        finally:
            old.stop()
        assert (before.returncode, after.returncode) == (1, 0), before.stdout + after.stdout


def test_the_order_of_addresses_is_not_a_difference(newcomer: Newcomer, tmp_path: Path) -> None:
    folder = tmp_path / "bind"
    folder.mkdir()
    (folder / "public").write_text(PUBLIC + "".join(f"many A 192.0.2.{n}\n" for n in range(20)))
    text = OPTIONS + 'zone "a.example" { type primary; file "public"; allow-transfer { none; }; };'
    old = OldServer(folder, "named.conf", text, awaited="a.example")
    newcomer.cluster.done(0, "SETTINGS round_robin true")
    old.start()
    try:
        assert '"round_robin": true' in newcomer.moves_in(str(old.file), zones=1, old=old)
    finally:
        old.stop()


def verify(newcomer, old: OldServer, *words: str) -> tuple[int, list[str], str]:
    """Import and verify; return the exit status, the differences, and all output."""
    done = newcomer.bring(*words, "--verify", f"127.0.0.1:{old.port}")
    lines = [line for line in done.stdout.splitlines() if line.startswith("Different:")]
    return done.returncode, lines, done.stdout + done.stderr


def assert_found(newcomer, old: OldServer, words, planted: dict[str, tuple[str, ...]]) -> None:
    """Run the console lines in *planted*, and assert that a difference has the parts of each."""
    for line in planted:
        newcomer.cluster.done(0, line)
    status, lines, output = verify(newcomer, old, *words, "--dry-run")
    assert status == 1, output
    for parts in planted.values():
        assert any(all(part in line for part in parts) for line in lines), (parts, output)


def test_clients_at_foreign_addresses_are_compared_by_what_is_stored(newcomer, tmp_path):
    folder = tmp_path / "bind"
    folder.mkdir()
    (folder / "public").write_text(PUBLIC)
    (folder / "internal").write_text(INTERNAL)
    text = OPTIONS + """
        view office { match-clients { 10.201.0.0/16; 10.202.0.0/16; };
          zone "a.example" { type primary; file "internal"; allow-transfer { 10.201.0.53; }; };
          zone "private.example" { type primary; file "internal"; }; };
        view public { zone "a.example" { type primary; file "public"; }; };"""  # fmt: skip
    old = OldServer(folder, "named.conf", text, awaited="a.example")
    newcomer.cluster.done(0, "SETTINGS transfers.notify_ns false")
    old.start()
    try:
        status, _, output = verify(newcomer, old, str(old.file))
        assert status == 0 and ": 0 differences.\n" not in output, output
        assert verify(newcomer, old, str(old.file), "--strict")[0] == 2
        assert_found(newcomer, old, [str(old.file)], {
            "HIDE web.dept.a.example A view=office": ("web.dept.a.example. A", "10.201."),
            "ADD: extra.a.example A 10.0.0.7 view=office": ("extra.a.example. A", "10.201."),
            'SETTINGS views.office.networks ["10.201.0.0/16", "10.203.0.0/16"] force':
                ("shop.a.example. A", "10.202."),
            'SETTINGS transfers.rules ["allow transfer from 10.201.0.54"]': ("AXFR", "10.201.0.54"),
        })  # fmt: skip
        lines = verify(newcomer, old, str(old.file), "--dry-run")[1]
    finally:
        old.stop()
    for parts in (
        ("private.example.:", "10.202."),
        ("private.example.:", "10.203."),
        ("AXFR", ".53"),
    ):
        assert any(all(part in line for part in parts) for line in lines), lines


def test_a_client_that_only_one_server_refuses_is_found(newcomer, tmp_path):
    (tmp_path / "public").write_text(PUBLIC)
    text = OPTIONS + (
        'zone "a.example" { type primary; file "public"; allow-query { 127.0.0.1; 127.4.0.0/16; };'
        " allow-transfer { 127.0.0.1; }; };"
    )
    old = OldServer(tmp_path, "named.conf", text, awaited="a.example")
    newcomer.cluster.done(0, "SETTINGS transfers.notify_ns false")
    old.start()
    try:
        status, _, output = verify(newcomer, old, str(old.file), "--strict")
        assert status == 0 and ": 0 differences.\n" in output, output
        view = '{"name": "guests", "networks": ["127.5.0.0/16"], "zones": ["a.example"]}'
        assert_found(newcomer, old, [str(old.file)], {
            f"SETTINGS views add {view}": ("a.example.:", "127.5.0.0"),
        })  # fmt: skip
    finally:
        old.stop()


def write_bind(folder: Path) -> tuple[OldServer, list[str]]:
    """Return a BIND in which the key dhcp may update some of a.example, and the import's words."""
    text = OPTIONS + (
        f'key dhcp {{ algorithm hmac-sha256; secret "{SECRET}"; }};'
        'zone "a.example" { type primary; file "a.example.zone"; allow-transfer { 127.0.0.1; };'
        " update-policy { grant dhcp subdomain pcs.a.example A; }; };"
        'zone "b.example" { type primary; file "b.example.zone"; allow-transfer { 127.0.0.1; }; };'
    )
    return OldServer(folder, "named.conf", text, awaited="b.example"), [f"{folder}/named.conf"]


def write_knot(folder: Path) -> tuple[OldServer, list[str]]:
    """Like `write_bind`, for Knot DNS. The records are imported by transfer."""
    (folder / "customers.conf").write_text(
        f"key:\n  - id: dhcp\n    algorithm: hmac-sha256\n    secret: {SECRET}\n"
        "acl:\n  - id: copy\n    address: 127.0.0.1\n    action: transfer\n"
        "  - id: dhcp\n    key: dhcp\n    action: update\n    update-type: A\n"
        "zone:\n  - domain: a.example\n    acl: [copy, dhcp]\n"
        "  - domain: b.example\n    acl: copy\n"
    )
    old = OldServer(folder, "knot.conf", KNOT_CONF, awaited="b.example")
    return old, [str(old.file), "--transfer", f"127.0.0.1:{old.port}"]


def write_powerdns(folder: Path) -> tuple[OldServer, list[str]]:
    """Like `write_bind`, for PowerDNS. a.example also has a pool."""
    (api,) = free_ports(1)
    text = PDNS_CONF.replace("API", str(api))
    text += "dnsupdate=yes\nallow-dnsupdate-from=\nenable-lua-records=yes\n"
    old = OldServer(folder, "pdns.conf", text, awaited="b.example")
    schema = Path("/usr/share/pdns-backend-sqlite3/schema/schema.sqlite3.sql").read_text()
    with contextlib.closing(sqlite3.connect(folder / "zones.db")) as database:
        database.executescript(schema)
    lua = """www LUA A "pickwrandom({{1, '192.0.2.1'}, {2, '192.0.2.2'}, {3, '192.0.2.3'}})"\n"""
    (folder / "a.example.zone").write_text(HEAD + lua)
    for words in (
        ("load-zone", "a.example", f"{folder}/a.example.zone"),
        ("load-zone", "b.example", f"{folder}/b.example.zone"),
        ("import-tsig-key", "dhcp", "hmac-sha256", SECRET),
        ("set-meta", "a.example", "TSIG-ALLOW-DNSUPDATE", "dhcp"),
        ("set-meta", "a.example", "ALLOW-DNSUPDATE-FROM", "127.0.0.1"),
    ):
        run("pdnsutil", f"--config-dir={folder}", *words)
    (folder / "key").write_text("of-the-tests\n")
    return old, [f"http://127.0.0.1:{api}", "--key", str(folder / "key")]


@pytest.mark.parametrize(("write", "more"), [
    pytest.param(write_bind, {}),
    pytest.param(write_knot, {}, marks=pytest.mark.needs("knotd")),
    pytest.param(
        write_powerdns, {"POOL www.a.example remove 192.0.2.1": ("a.example. pool", "192.0.2.1")},
        marks=pytest.mark.needs("pdns_server", "pdnsutil"),
    ),
])  # fmt: skip
def test_rights_to_update_are_compared_and_no_server_changes(newcomer, tmp_path, write, more):
    for name in "ab":
        (tmp_path / f"{name}.example.zone").write_text(HEAD)
    old, words = write(tmp_path)
    newcomer.cluster.done(0, "SETTINGS transfers.notify_ns false")

    def contents() -> list[str]:
        replies = (dns.query.xfr("127.0.0.1", f"{name}.example", port=old.port) for name in "ab")
        return sorted(str(rrset) for each in replies for reply in each for rrset in reply.answer)

    old.start()
    try:
        before = contents()
        status, _, output = verify(newcomer, old, *words)
        assert status == 0 and "updates" not in output.partition("Not verified")[2], output
        revision = newcomer.cluster.status(0)["revision"]
        assert verify(newcomer, old, *words, "--dry-run")[0] == 0
        assert newcomer.cluster.status(0)["revision"] == revision
        assert_found(newcomer, old, words, more | {
            "ACCOUNT dhcp allow update on b.example": ("a.example. UPDATE", "only there", "dhcp"),
            'SETTINGS transfers.rules add "allow update on b.example from 127.6.0.1"':
                ("b.example. UPDATE", "only here", "127.6.0.1"),
        })  # fmt: skip
        if write is not write_powerdns:  # It has no rights to single types.
            assert_found(newcomer, old, words, {
                "ACCOUNT dhcp allow update on a.example": ("a.example. UPDATE of TXT", "only here"),
            })  # fmt: skip
        probe = Probe(parse_name("a.example"), parse_name("one.pcs.a.example"), A)
        client = Client("127.0.0.1", TsigKeyText("dhcp", "hmac-sha256", SECRET).parse())
        assert not probe.is_refused_later(Address("127.0.0.1", old.port), client, world=WORLD)
        assert contents() == before
    finally:
        old.stop()
    assert not list(tmp_path.glob("*.jnl"))


def test_a_right_to_update_only_pointers_is_verified(newcomer, tmp_path):
    (tmp_path / "public").write_text(PUBLIC)
    text = OPTIONS + (
        'zone "a.example" { type primary; file "public"; allow-transfer { 127.0.0.1; };'
        " update-policy { grant inside-key zonesub PTR; }; };"
    )
    old = OldServer(tmp_path, "named.conf", text, awaited="a.example")
    newcomer.cluster.done(0, "SETTINGS transfers.notify_ns false")
    old.start()
    try:
        status, _, output = verify(newcomer, old, str(old.file), "--strict")
    finally:
        old.stop()
    assert status == 0, output
