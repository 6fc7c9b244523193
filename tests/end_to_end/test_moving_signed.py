"""Signed zones move in with their keys, from real servers."""

import base64
import re
from contextlib import ExitStack
from pathlib import Path

import dns.flags
import dns.rcode
import pytest

from dns_node.integrations.importing.model.key_files import parse_key_files, read_fields
from tests.end_to_end.dns_client import values
from tests.end_to_end.other_servers import OldServer, run
from tests.end_to_end.ports import free_ports
from tests.end_to_end.powerdns_server import KEY, ZONES, PowerDns
from tests.end_to_end.powerdns_server import ask as ask_api
from tests.end_to_end.test_moving_in import Newcomer
from tests.end_to_end.test_moving_views import HEAD, INSIDE, OUTSIDE, ask
from tests.end_to_end.test_signing import verify
from tests.end_to_end.test_taking_over_keys import run_here
from tests.end_to_end.waiting import eventually
from tests.integrations.backends.servers import Server

pytestmark = [
    pytest.mark.long,
    pytest.mark.needs("dnssec-verify", "ldns-verify-zone", "kzonecheck"),
]

ADDRESSES = {INSIDE: "10.0.0.1", OUTSIDE: "192.0.2.1"}
NAMED_CONF = """options { directory "FOLDER"; pid-file none; session-keyfile none;
  listen-on port PORT { 127.0.0.1; }; listen-on-v6 { none; }; key-directory "keys";
  recursion no; dnssec-validation no; notify no; allow-transfer { any; }; };
controls { };
dnssec-policy split { nsec3param iterations 0 optout no salt-length 0;
  keys { ksk lifetime unlimited algorithm 13; zsk lifetime unlimited algorithm 13; }; };
view inner { match-clients { 127.1.0.0/16; };
  zone one.example { type primary; file "one.in"; SIGNED };
  zone two.example { type primary; file "two.in"; }; };
view outer {
  zone one.example { type primary; file "one.out"; SIGNED };
  zone two.example { type primary; file "two.out"; SIGNED key-directory "other"; }; };
""".replace("SIGNED", "dnssec-policy split; inline-signing yes;")


class Validator(Server):
    """Unbound, which trusts *ksk* for one.example, and sends its queries from *source*."""

    def __init__(self, folder: Path, source: str, ksk: str):
        super().__init__(folder)
        [self.port] = free_ports(1)
        self.source, self.queries, self.file = source, 0, folder / "unbound.conf"
        self.file.write_text(
            f'server:\n  interface: 127.0.0.1@{self.port}\n  directory: "{folder}"\n  chroot: ""\n'
            '  username: ""\n  pidfile: ""\n  use-syslog: no\n  do-not-query-localhost: no\n'
            f"  do-ip6: no\n  outgoing-interface: {source}\n  aggressive-nsec: no\n"
            '  local-zone: "." refuse\n  local-zone: "one.example." transparent\n'
            f'  trust-anchor: "one.example. DNSKEY {ksk}"\n'
            f'remote-control:\n  control-enable: yes\n  control-interface: "{folder}/control"\n'
        )

    def command(self) -> list[str]:
        return ["unbound", "-d", "-c", str(self.file)]

    def is_up(self) -> bool:
        return (self.folder / "control").exists()

    def control(self, *words: str) -> None:
        run("unbound-control", "-c", str(self.file), *words)

    def validate(self, port: int) -> None:
        """Resolve new names at the server on *port*: first with cached keys, then with its keys."""
        self.control("stub_add", "one.example", f"127.0.0.1@{port}")
        for number in range(20):
            if number == 10:
                self.control("flush_zone", "one.example")
            for label, rrtype, rcode, expected in (
                ("wild", "A", dns.rcode.NOERROR, [ADDRESSES[self.source]]),
                ("wild", "TXT", dns.rcode.NOERROR, []),
                ("absent", "A", dns.rcode.NXDOMAIN, []),
            ):
                self.queries += 1
                name = f"n{self.queries}.{label}.one.example"
                reply = ask(self.port, "127.0.0.1", name, rrtype, rd=True)
                assert (reply.rcode(), values(reply, rrtype)) == (rcode, expected)
                assert reply.flags & dns.flags.AD, reply


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    made = Newcomer(tmp_path_factory.mktemp("signed"))
    try:
        made.cluster.start_all(zones=False)
        made.cluster.done(0, "SETTINGS", "transfers.notify_ns", "false")
        yield made
    finally:
        made.cluster.stop()


@pytest.fixture(scope="module")
def bind(tmp_path_factory):
    folder = tmp_path_factory.mktemp("bind")
    for name, keys in (("one", "keys"), ("two", "other")):
        (folder / keys).mkdir()
        inner = f"{HEAD.replace(' 7 ', ' 2100000000 ')}*.wild A {ADDRESSES[INSIDE]}\n"
        (folder / f"{name}.in").write_text(inner)
        (folder / f"{name}.out").write_text(f"{HEAD}*.wild A {ADDRESSES[OUTSIDE]}\n")
    old = OldServer(folder, "named.conf", NAMED_CONF, awaited="two.example")
    signed = (("one.example", INSIDE), ("one.example", OUTSIDE), ("two.example", OUTSIDE))
    old.start()
    try:
        eventually(lambda: all(at(old.port, z, "NSEC3PARAM", s) for z, s in signed), 30, "signing")
        yield old
    finally:
        old.stop()


def at(port: int, name: str, rrtype: str, source: str = OUTSIDE) -> list[str]:
    return sorted(values(ask(port, source, name, rrtype), rrtype))


def bring(node: Newcomer, *words: str) -> str:
    done = node.bring(*words)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout + done.stderr


def check_signed_alike(node: Newcomer, old_port: int, zone: str, folder: Path) -> None:
    port = node.cluster.ports[0]
    assert at(port, zone, "DNSKEY") == at(old_port, zone, "DNSKEY")
    assert at(port, zone, "NSEC3PARAM")
    node.cluster.done(0, "ADD:", f"new.{zone}", "A", "192.0.2.1")
    verify(node.cluster, 0, folder, zone)


@pytest.mark.needs("named", "unbound")
def test_both_views_validate_throughout_a_move_from_bind(node, bind, tmp_path):
    zone, port = "one.example", node.cluster.ports[0]
    ksk = at(bind.port, zone, "DNSKEY")[-1]
    validators = [Validator(tmp_path / source, source, ksk) for source in ADDRESSES]
    with ExitStack() as stack:
        for each in validators:
            stack.callback(each.stop)
            each.start()
            each.validate(bind.port)
        report = bring(node, str(bind.file), zone, "--dry-run") + bring(node, str(bind.file), zone)
        for each in validators:
            each.validate(port)
        old, new = (int(at(p, zone, "SOA", INSIDE)[0].split()[2]) for p in (bind.port, port))
        assert new >= old

        for name, source in (("one.in", INSIDE), ("one.out", OUTSIDE)):
            with (bind.folder / name).open("a") as file:
                file.write(f"late A {ADDRESSES[source]}\n")
        report += bring(node, str(bind.file), zone)
        for each in validators:
            each.validate(port)
            assert at(port, f"late.{zone}", "A", each.source) == [ADDRESSES[each.source]]
            each.validate(bind.port)
    print("validated queries:", [each.queries for each in validators])
    check_signed_alike(node, bind.port, zone, tmp_path)

    paths = list(bind.folder.glob("keys/*.private"))
    report += run_here(node.cluster, tmp_path, "import-keys", zone, *map(str, paths))
    files = (path for path in node.cluster.folder.rglob("*") if path.is_file())
    written = report.encode() + b"".join(path.read_bytes() for path in files)
    for path in paths:
        [key] = parse_key_files(path.read_text())
        text = read_fields(path.read_text())["PrivateKey"].encode()
        for secret in (text, base64.b64decode(text), base64.b64encode(key.pair.private)):
            assert written.count(secret) == 0


@pytest.mark.needs("named")
def test_keys_can_follow_a_transfer_of_the_public_view(node, bind, tmp_path):
    zone, port = "two.example", node.cluster.ports[0]
    keys = (bind.folder / "other").rename(tmp_path / "keys")
    assert str(bind.folder / "other") in bring(node, str(bind.file), zone)
    bring(node, f"@127.0.0.1:{bind.port}", zone, "--replace")
    run_here(node.cluster, tmp_path, "import-keys", zone, *map(str, keys.glob("*.private")))
    keys.rename(bind.folder / "other")
    bring(node, str(bind.file), zone)
    check_signed_alike(node, bind.port, zone, tmp_path)
    for source, address in ADDRESSES.items():
        assert at(port, f"x.wild.{zone}", "A", source) == [address]


@pytest.mark.needs("knotd")
def test_keys_come_from_the_kasp_database(node, tmp_path):
    zone = "knot.example"
    (tmp_path / f"{zone}.zone").write_text(HEAD)
    text = (
        "server:\n  rundir: FOLDER\n  listen: 127.0.0.1@PORT\ndatabase:\n  storage: FOLDER\n"
        "policy:\n  - id: p\n    nsec3: on\n"
        f"zone:\n  - domain: {zone}\n    storage: FOLDER\n"
        "    dnssec-signing: on\n    dnssec-policy: p\n"
    )
    old = OldServer(tmp_path, "knot.conf", text, awaited=zone)
    old.start()
    try:
        bring(node, str(old.file), "--verify", f"127.0.0.1:{old.port}")
        check_signed_alike(node, old.port, zone, tmp_path)
    finally:
        old.stop()


@pytest.mark.needs("pdns_server")
def test_keys_come_from_the_api_of_powerdns(node, tmp_path):
    zone, old = "powerdns.example", PowerDns(tmp_path)
    try:
        (tmp_path / "api-key").write_text(KEY)
        new_zone = {"name": f"{zone}.", "kind": "Native", "nameservers": ["ns.example."]}
        ask_api(old.port, KEY, "POST", ZONES, new_zone | {"dnssec": True, "nsec3param": "1 1 0 -"})
        for is_active in (True, False):
            zsk = {"keytype": "zsk", "active": is_active, "algorithm": "ecdsa256"}
            ask_api(old.port, KEY, "POST", f"{ZONES}/{zone}./cryptokeys", zsk)
        bring(node, f"http://127.0.0.1:{old.port}", "--key", str(tmp_path / "api-key"))
        check_signed_alike(node, old.dns_port, zone, tmp_path)
        assert re.search(r"NSEC3\s+1 1 0", (tmp_path / "signed").read_text())
    finally:
        old.stop()
