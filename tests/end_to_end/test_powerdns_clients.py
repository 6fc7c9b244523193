"""Programs that write to a cluster, unmodified: octoDNS, lego, the libraries under cert-manager's
webhook and dnscontrol, and ExternalDNS."""

import importlib.util
import json
import os
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import dns.message
import dns.opcode
import dns.query
import dns.rcode
import dns.tsig
import dns.update
import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.ports import free_ports
from tests.end_to_end.powerdns_server import KEY, ZONES, PowerDns, ask
from tests.end_to_end.waiting import eventually
from tests.interfaces.programs import rrset

pytestmark = pytest.mark.long

HERE = Path(__file__).parent
KEYS = "/api/v1/servers/localhost/tsigkeys"
OCTODNS = """
providers:
  files: {class: octodns.provider.yaml.YamlProvider, directory: ., default_ttl: 300}
  cluster:
    class: octodns_powerdns.PowerDnsProvider
    host: 127.0.0.1
    port: PORT
    api_key: env/KEY
zones:
  octo.test.: {sources: [files], targets: [cluster]}
"""
ZONE = r"""
'':
  - {type: CAA, value: {flags: 0, tag: issue, value: ca.example}}
  - {type: MX, value: {exchange: mail.octo.test., preference: 10}}
  - {type: NS, values: [ns1.octo.test., ns2.octo.test.]}
  - {type: TXT, values: ['a\; b', v=spf1 -all]}
_sip._tcp: {type: SRV, value: {port: 3, priority: 1, target: sip.octo.test., weight: 2}}
six: {type: AAAA, value: '2001:db8::1'}
"""


class Served:
    """Three nodes; programs write at the first."""

    def __init__(self, folder: Path):
        (self.port,) = free_ports(1)
        self.address = f"http://127.0.0.1:{self.port}"
        self.cluster = Cluster(folder, node_settings={0: {"http_loc": f"127.0.0.1:{self.port}"}})

    def token(self, name: str, *rules: str) -> str:
        """Return the token of a new account."""
        return self.cluster.done(0, "ACCOUNT", name, *rules).lines[0]


@pytest.fixture(scope="module")
def served(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Served]:
    """A running cluster."""
    found = Served(tmp_path_factory.mktemp("served"))
    try:
        found.cluster.start_all(zones=False)
        yield found
    finally:
        found.cluster.stop()


def test_octodns_finds_its_own_zone_and_changes_it(served: Served, tmp_path: Path) -> None:
    if importlib.util.find_spec("octodns_powerdns") is None:
        assert "CI" not in os.environ
        pytest.skip("pip install octodns-powerdns")
    (tmp_path / "config.yaml").write_text(OCTODNS.replace("PORT", str(served.port)))
    key = served.token("octodns", "operator")

    def sync(www: str) -> str:
        (tmp_path / "octo.test.yaml").write_text(f"{ZONE}www: {www}\n")
        program = "import sys; from octodns.cmds.sync import main; main()"
        words = ["--config-file", "config.yaml", "--doit", "--force"]
        done = subprocess.run(
            [sys.executable, "-P", "-c", program, *words], cwd=tmp_path, timeout=100,
            env={**os.environ, "KEY": key}, capture_output=True, text=True,
        )  # fmt: skip
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout + done.stderr

    addresses = "{type: A, values: [192.0.2.1, 192.0.2.2]}"
    assert "Create Zone<octo.test.>" in sync(addresses)
    assert served.cluster.values(2, "www.octo.test", "A") == ["192.0.2.1", "192.0.2.2"]
    assert "No changes were planned" in sync(addresses)
    sync("{type: CNAME, value: six.octo.test.}")
    assert served.cluster.values(2, "www.octo.test", "CNAME") == ["six.octo.test."]


def build(source: Path, folder: Path) -> Path:
    """Return the program that is made of the folder *source*."""
    loaded = subprocess.run(["go", "mod", "download"], cwd=source, capture_output=True, text=True)
    if loaded.returncode:
        pytest.skip(f"the Go modules can't be downloaded: {loaded.stderr[-300:]}")
    command = ["go", "build", "-o", str(folder / "program"), "."]
    built = subprocess.run(command, cwd=source, capture_output=True, text=True)
    assert built.returncode == 0, built.stderr
    return folder / "program"


def run(program: Path, *words: str, given: str = "") -> str:
    """Return what the program prints when it reads *given*."""
    done = subprocess.run(
        [program, *words], input=given, capture_output=True, text=True, timeout=60
    )
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.fixture(scope="module")
def clients(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A program that has the libraries."""
    return build(HERE / "powerdns_clients", tmp_path_factory.mktemp("clients"))


@pytest.mark.needs("go")
@pytest.mark.parametrize("library", ["joeig", "mittwald"])
def test_a_library_makes_a_zone_changes_it_and_deletes_it(
    served: Served, clients: Path, library: str
) -> None:
    apex, token = f"{library}.test.", served.token(library, "operator")
    rrsets = json.loads(run(clients, library, served.address, token, apex))
    assert [each["type"] for each in rrsets if each["name"] == f"www.{apex}"] == ["A"]
    assert served.cluster.values(2, apex, "SOA") == []


@pytest.mark.needs("go", "pdns_server")
def test_a_library_makes_a_secondary_zone_whose_primary_demands_a_key(
    served: Served, clients: Path, tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    primary, apex = PowerDns(tmp_path, "--allow-axfr-ips="), "copied.test."
    request.addfinalizer(primary.stop)
    key = ask(primary.port, KEY, "POST", KEYS, {"name": "xfr", "algorithm": "hmac-sha256"})[2]
    zone = {
        "name": apex, "kind": "Master", "nameservers": [f"ns1.{apex}"],
        "master_tsig_key_ids": [key["id"]], "rrsets": [rrset(f"www.{apex}", "A", "192.0.2.7")],
    }  # fmt: skip
    assert ask(primary.port, KEY, "POST", ZONES, zone)[0] == 201
    unsigned = dns.query.tcp(dns.message.make_query(apex, "AXFR"), "127.0.0.1", 5, primary.dns_port)
    assert not unsigned.answer

    token, place = served.token("panel", "administrator"), f"127.0.0.1:{primary.dns_port}"
    served.cluster.done_with_keys(0, "ACCOUNT", "panel", "tsig")
    made = json.loads(run(clients, "secondary", served.address, token, apex, place, key["key"]))
    assert (made["kind"], made["slave_tsig_key_ids"]) == ("Slave", [key["id"]])
    served.cluster.wait_answer(2, f"www.{apex}", "A", ["192.0.2.7"], 60)
    shown = ask(served.port, token, "GET", f"{ZONES}/{apex}/metadata/AXFR-MASTER-TSIG")[2]
    assert shown["metadata"] == ["xfr"]
    assert ask(served.port, token, "DELETE", f"{ZONES}/{apex}")[0] == 204


def test_metadata_lets_a_key_update_and_transfer_and_signs_notify(served: Served) -> None:
    cluster, token, apex = served.cluster, served.token("hoster", "administrator"), "meta.test."
    cluster.done_with_keys(0, "ACCOUNT", "hoster", "tsig")
    cluster.done(0, "SETTINGS", "transfers.notify_ns", "false")

    def post(target: str, **body: Any) -> Any:
        status, _, found = ask(served.port, token, "POST", target, body)
        assert status == 201, found
        return found

    def is_accepted(message: dns.message.Message, n: int) -> bool:
        message.use_tsig(key)
        reply = dns.query.tcp(message, "127.0.0.1", 30, cluster.ports[n])
        return reply.rcode() == dns.rcode.NOERROR

    key = dns.tsig.Key("client", post(KEYS, name="client", algorithm="hmac-sha256")["key"])
    post(ZONES, name=apex, kind="Master", nameservers=[f"ns1.{apex}"])
    for kind in ("TSIG-ALLOW-AXFR", "TSIG-ALLOW-DNSUPDATE"):
        post(f"{ZONES}/{apex}/metadata", kind=kind, metadata=["client"])
    transfer = dns.message.make_query(apex, "AXFR")
    for n in (1, 2):  # At least one of them is a follower.
        eventually(lambda n=n: is_accepted(transfer, n), 60, ignore=(dns.tsig.PeerBadKey,))
        update = dns.update.UpdateMessage(apex)
        update.add("pc", 60, "A", f"192.0.2.{n}")
        assert is_accepted(update, n)
    assert cluster.values(0, f"pc.{apex}") == ["192.0.2.1", "192.0.2.2"]
    with socket.socket(type=socket.SOCK_DGRAM) as secondary:
        secondary.bind(("127.0.0.1", 0))
        secondary.settimeout(60)
        place = f"127.0.0.1:{secondary.getsockname()[1]}"
        post(f"{ZONES}/{apex}/metadata", kind="ALSO-NOTIFY", metadata=[place])
        for _ in range(5):
            octets, peer = secondary.recvfrom(4096)
            notice = dns.message.from_wire(octets, key)
            if notice.opcode() != dns.opcode.QUERY:
                break
            # A notifier that has just started asks for the serial first.
            secondary.sendto(dns.message.make_response(notice).to_wire(), peer)
        assert ask(served.port, token, "DELETE", f"{ZONES}/{apex}")[0] == 204
    assert (notice.opcode(), notice.keyname) == (dns.opcode.NOTIFY, key.name)


@pytest.mark.needs("go")
def test_lego_answers_two_challenges_for_one_name_at_once(served: Served, clients: Path) -> None:
    """As for a wildcard certificate, with a token that allows nothing else; another node answers as
    soon as lego is done."""
    cluster, name = served.cluster, "_acme-challenge.lego.test"
    cluster.done(0, "ADD:", "www.lego.test", "A", "192.0.2.1")
    cluster.wait_equal()
    token = served.token("lego", "certificates", "lego.test")

    def act(action: str, key: str) -> int:
        resolver = f"127.0.0.1:{cluster.ports[1]}"
        run(clients, "lego", served.address, token, resolver, action, "lego.test", key)
        return len(cluster.values(2, name, "TXT"))

    counts = [act(*step) for step in (("present", "1"), ("present", "2"), ("cleanup", "1"))]
    assert [*counts, act("cleanup", "2")] == [1, 2, 1, 0]


def test_adding_a_key_signs_a_zone_whose_records_programs_see_as_before(served: Served) -> None:
    """As dnscontrol does it.  The parent of the zone can't be asked, so the key stays."""
    token, zone = served.token("signer", "operator"), f"{ZONES}/signed.test."

    def send(method: str, target: str, body: Any = None) -> tuple[int, Any]:
        status, _, found = ask(served.port, token, method, target, body)
        return status, found

    record = rrset("www.signed.test.", "A", "192.0.2.1", comments=[{"content": "x", "account": ""}])
    body = {"name": "signed.test.", "kind": "Native", "nameservers": ["ns1.signed.test."]}
    assert send("POST", ZONES, body | {"rrsets": [record]})[0] == 201
    before = send("GET", zone)[1]
    assert send("GET", f"{zone}/cryptokeys") == (200, [])
    order = {"keytype": "csk", "active": True, "published": True}
    status, key = send("POST", f"{zone}/cryptokeys", order)
    assert status == 201, key
    assert send("GET", f"{zone}/cryptokeys") == (200, [key])
    assert send("GET", f"{zone}/cryptokeys/{key['id']}") == (200, key)
    after = send("GET", zone)[1]
    assert (before["dnssec"], after["dnssec"]) == (False, True)
    assert len(after["rrsets"]) == len(before["rrsets"]) == 3
    assert f"IN DS {key['ds'][0]}" in served.cluster.done(0, "DNSSEC", "signed.test").out
    changed = rrset("www.signed.test.", "A", "192.0.2.2", comments=[])
    assert send("PATCH", zone, {"rrsets": [changed]})[0] == 204
    query = dns.message.make_query("www.signed.test", "A", want_dnssec=True)
    reply = dns.query.udp(query, "127.0.0.1", 5, served.cluster.ports[2])
    assert [rrset.rdtype.name for rrset in reply.answer] == ["A", "RRSIG"]
    assert send("DELETE", f"{zone}/cryptokeys/{key['id']}")[0] == 422


@pytest.mark.slow  # Its modules take half a minute of processor time.
@pytest.mark.needs("go")
def test_externaldns_publishes_in_two_zones_and_then_finds_nothing_to_do(
    served: Served, tmp_path: Path
) -> None:
    program, cluster = build(HERE / "external_dns_client", tmp_path), served.cluster
    for apex in ("one.test", "two.test"):
        cluster.done(0, "ADD:", f"ns1.{apex}", "TXT", "kept")
    token = served.token("hook", "allow update on *.test names *.one.test *.two.test")
    url = f"{served.address.replace('//', f'//hook:{token}@')}/external-dns"

    def publish(*endpoints: tuple[str, str, str]) -> str:
        wanted = [{"dnsName": n, "recordType": t, "targets": [data]} for n, t, data in endpoints]
        wanted.append({"dnsName": "ns1.one.test", "recordType": "TXT", "targets": ["kept"]})
        wanted.append({"dnsName": "ns1.two.test", "recordType": "TXT", "targets": ["kept"]})
        return run(program, url, given=json.dumps(wanted)).strip()

    address = ("www.one.test", "A", "192.0.2.1")
    others = ("www.two.test", "CNAME", "Www.One.test."), ("x.two.test", "AAAA", "2001:DB8:0::1")
    outside = ("www.elsewhere.test", "A", "192.0.2.1")
    assert publish(address, *others, outside) == "3 0 0"
    assert cluster.values(2, "www.two.test", "CNAME") == ["Www.One.test."]
    assert publish(address, *others, outside) == "0 0 0"
    assert publish(("www.one.test", "CNAME", "two.test"), *others) == "1 0 1"
    assert cluster.values(2, "www.one.test", "CNAME") == ["two.test."]
    assert publish() == "0 0 3"
