"""Signed zones move in with their keys, from real servers."""

import base64
import re
import subprocess
import sys
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path

import pytest

from dns_node.features.dnssec.key_files import parse_key_files, read_fields
from tests.end_to_end.cluster import environment
from tests.end_to_end.continuous_queries import (
    REFUSED,
    VALIDATED,
    ContinuousQueries,
    ask_resolver,
    ask_server,
    fetch_keys,
)
from tests.end_to_end.dns_client import values
from tests.end_to_end.newcomer import Newcomer
from tests.end_to_end.other_servers import OldServer, run
from tests.end_to_end.ports import free_ports
from tests.end_to_end.powerdns_server import KEY, ZONES, PowerDns
from tests.end_to_end.powerdns_server import ask as ask_api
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
dnssec-policy sha1 { nsec3param iterations 0 optout no salt-length 0;
  keys { ksk lifetime unlimited algorithm 7 2048; zsk lifetime unlimited algorithm 7 1024; }; };
view inner { match-clients { 127.1.0.0/16; };
  zone one.example { type primary; file "one.in"; SIGNED };
  zone sha1.example { type primary; file "sha1.in"; SHA1 };
  zone killed.example { type primary; file "killed.in"; SIGNED };
  zone two.example { type primary; file "two.in"; }; };
view outer {
  zone one.example { type primary; file "one.out"; SIGNED };
  zone sha1.example { type primary; file "sha1.out"; SHA1 };
  zone killed.example { type primary; file "killed.out"; SIGNED };
  zone parent.example { type primary; file "parent.out"; SIGNED };
  zone child.parent.example { type primary; file "child.out"; SIGNED };
  zone stray.parent.example { type primary; file "child.plain"; };
  zone two.example { type primary; file "two.out"; SIGNED key-directory "other"; }; };
""".replace("SIGNED", "dnssec-policy split; inline-signing yes;").replace(
    "SHA1", "dnssec-policy sha1; inline-signing yes;"
)


class Validator(Server):
    """Unbound, which trusts *ksk* for *zone*, and sends its queries from *source*."""

    def __init__(self, folder: Path, source: str, zone: str, ksk: str):
        super().__init__(folder)
        [self.port] = free_ports(1)
        self.zone, self.file = zone, folder / "unbound.conf"
        self.file.write_text(
            f'server:\n  interface: 127.0.0.1@{self.port}\n  directory: "{folder}"\n  chroot: ""\n'
            '  username: ""\n  pidfile: ""\n  use-syslog: no\n  do-not-query-localhost: no\n'
            f"  do-ip6: no\n  outgoing-interface: {source}\n  aggressive-nsec: no\n"
            f'  local-zone: "." refuse\n  local-zone: "{zone}." transparent\n'
            f'  trust-anchor: "{zone}. DNSKEY {ksk}"\n  cache-max-ttl: 1\n  infra-host-ttl: 1\n'
            "  trust-anchor-signaling: no\n"
            f'remote-control:\n  control-enable: yes\n  control-interface: "{folder}/control"\n'
        )

    def command(self) -> list[str]:
        return ["unbound", "-d", "-c", str(self.file)]

    def is_up(self) -> bool:
        return (self.folder / "control").exists()

    def use(self, *ports: int) -> None:
        """Send further queries to the servers on *ports*."""
        servers = (f"127.0.0.1@{port}" for port in ports)
        run("unbound-control", "-c", str(self.file), "stub_add", self.zone, *servers)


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
    for keys in ("keys", "other"):
        (folder / keys).mkdir()
    for name in ("one", "two", "sha1", "killed", "parent", "child"):
        inner = f"{HEAD.replace(' 7 ', ' 2100000000 ')}*.wild A {ADDRESSES[INSIDE]}\n"
        (folder / f"{name}.in").write_text(inner)
        (folder / f"{name}.out").write_text(f"{HEAD}*.wild A {ADDRESSES[OUTSIDE]}\n")
    (folder / "child.plain").write_text(HEAD)
    with (folder / "parent.out").open("a") as file:
        file.write("child NS ns1\n")
    old = OldServer(folder, "named.conf", NAMED_CONF, awaited="two.example")
    signed = [(f"{n}.example", s) for n in ("one", "sha1", "killed") for s in ADDRESSES]
    signed += [(f"{name}.example", OUTSIDE) for name in ("two", "parent", "child.parent")]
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


@contextmanager
def only_signed_answers(
    node: Newcomer, old_port: int, zone: str, sources: Iterable[str] = ADDRESSES
) -> Iterator[None]:
    """Keep asking the node from *sources*. It has to refuse, or sign with the old server's keys."""
    keys, port = fetch_keys(old_port, zone), node.cluster.ports[0]
    clients = [ContinuousQueries(partial(ask_server, port, source, keys)) for source in sources]
    with ExitStack() as stack:
        for each in clients:
            stack.enter_context(each)
        yield
        for each in clients:
            each.wait_for(10)
    print(f"{zone} at the node:", [dict(each.outcomes) for each in clients])
    assert all(each.outcomes.keys() == {REFUSED, VALIDATED} for each in clients)


def check_views(node: Newcomer, name: str) -> None:
    for source, address in ADDRESSES.items():
        assert at(node.cluster.ports[0], name, "A", source) == [address]


@pytest.mark.needs("named", "unbound")
@pytest.mark.parametrize("name", ["one", "sha1"])
def test_both_views_validate_throughout_a_move_from_bind(node, bind, tmp_path, name):
    zone, port = f"{name}.example", node.cluster.ports[0]
    ksk = at(bind.port, zone, "DNSKEY")[-1]
    validators = [Validator(tmp_path / source, source, zone, ksk) for source in ADDRESSES]
    clients = [ContinuousQueries(partial(ask_resolver, each.port, zone)) for each in validators]

    def switch_to(*ports: int) -> None:
        for validator, client in zip(validators, clients, strict=True):
            validator.use(*ports)
            client.wait_for(30)

    with ExitStack() as stack:
        for validator, client in zip(validators, clients, strict=True):
            stack.callback(validator.stop)
            validator.start()
            validator.use(bind.port, port)
            stack.enter_context(client)
        stack.enter_context(only_signed_answers(node, bind.port, zone))
        report = bring(node, str(bind.file), zone, "--dry-run") + bring(node, str(bind.file), zone)
        switch_to(port)
        check_views(node, f"x.wild.{zone}")
        old, new = (int(at(p, zone, "SOA", INSIDE)[0].split()[2]) for p in (bind.port, port))
        assert new >= old

        node.cluster.done(0, "REPLACE:", f"ns1.{zone}", "A", "192.0.2.54")
        for suffix, source in (("in", INSIDE), ("out", OUTSIDE)):
            with (bind.folder / f"{name}.{suffix}").open("a") as file:
                file.write(f"late A {ADDRESSES[source]}\n")
        report += bring(node, str(bind.file), zone)
        check_views(node, f"late.{zone}")
        assert at(port, f"ns1.{zone}", "A") == ["192.0.2.54"]
        switch_to(bind.port)
        switch_to(port)
    print(f"{zone} at Unbound:", [dict(each.outcomes) for each in clients])
    assert all(each.outcomes.keys() == {VALIDATED} for each in clients)
    check_signed_alike(node, bind.port, zone, tmp_path)

    paths = list(bind.folder.glob(f"keys/K{zone}.*.private"))
    report += run_here(node.cluster, tmp_path, "import-keys", zone, *map(str, paths))
    files = (path for path in node.cluster.folder.rglob("*") if path.is_file())
    written = report.encode() + b"".join(path.read_bytes() for path in files)
    for path in paths:
        [key] = parse_key_files(path.read_text())
        fields = read_fields(path.read_text())
        text = (fields.get("PrivateKey") or fields["PrivateExponent"]).encode()
        for secret in (text, base64.b64decode(text), base64.b64encode(key.pair.private)):
            assert written.count(secret) == 0


@pytest.mark.needs("named")
def test_an_import_that_is_killed_leaves_a_signed_zone_and_can_be_repeated(node, bind, tmp_path):
    zone, port = "killed.example", node.cluster.ports[0]
    command = [sys.executable, "-m", "dns_node", "import", "-n", "0"]
    command += ["-c", str(node.cluster.config_file), str(bind.file), zone]
    with only_signed_answers(node, bind.port, zone):
        with subprocess.Popen(command, cwd=node.cluster.folder, env=environment()) as importer:
            while importer.poll() is None and not at(port, zone, "SOA"):
                pass
            importer.kill()
        print(node.cluster.done(0, "DNSSEC", zone).lines[0])
        bring(node, str(bind.file), zone, "--force")
    check_views(node, f"x.wild.{zone}")
    check_signed_alike(node, bind.port, zone, tmp_path)


@pytest.mark.needs("named")
def test_a_signed_parent_moves_together_with_its_children(node, bind, tmp_path):
    parent, child, stray = "parent.example", "child.parent.example", "stray.parent.example"
    with only_signed_answers(node, bind.port, parent, [OUTSIDE]):
        bring(node, str(bind.file), parent, child, stray)
    for zone in (parent, child):
        check_signed_alike(node, bind.port, zone, tmp_path)
    assert at(node.cluster.ports[0], stray, "SOA")


@pytest.mark.needs("named")
def test_a_zone_without_its_keys_waits_for_a_transfer_of_the_public_view(node, bind, tmp_path):
    zone = "two.example"
    keys = (bind.folder / "other").rename(tmp_path / "keys")
    with only_signed_answers(node, bind.port, zone):
        refused = node.bring(str(bind.file), zone)
        assert refused.returncode != 0 and str(bind.folder / "other") in refused.stdout
        bring(node, f"@127.0.0.1:{bind.port}", zone, "--replace")
        run_here(node.cluster, tmp_path, "import-keys", zone, *map(str, keys.glob("*.private")))
        bring(node, str(bind.file), zone, "--replace")
    check_signed_alike(node, bind.port, zone, tmp_path)
    check_views(node, f"x.wild.{zone}")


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
