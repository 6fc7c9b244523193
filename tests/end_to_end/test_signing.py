"""Zones that the cluster signs stay valid for every verifier, whoever changes them."""

import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import dns.exception
import dns.flags
import dns.message
import dns.query
import dns.rcode
import pytest

from dns_node.service.signing.zone_signing import SIGNED_AT_ONCE
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually

ZONE = """$TTL 300
$ORIGIN s.example.
@ SOA ns h 1 3600 600 86400 300
@ NS ns
ns A 127.0.0.1
www CNAME ns
*.wild TXT "w"
a.b.c TXT "below an empty non-terminal"
sub NS ns.sub
ns.sub A 192.0.2.9
"""
CHANGES = 20
LATER = (OSError, dns.exception.DNSException)
QUESTIONS = [
    ("s.example", "SOA"), ("r1.s.example", "A"), ("r2.s.example", "TXT"), ("no.s.example", "A"),
    ("x.wild.s.example", "TXT"), ("c.s.example", "A"),
]  # fmt: skip
SOA = "ns.s.example. h.s.example. 1 7200 600 86400 60"

pytestmark = pytest.mark.needs("dig", "dnssec-verify", "ldns-verify-zone", "kzonecheck")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """Three nodes with a zone that they sign."""
    files = {n: {"zone_files": [f"{n}.zone"]} for n in range(3)}
    cluster = Cluster(tmp_path_factory.mktemp("signing"), node_settings=files)
    edit(cluster, 1)
    try:
        cluster.start_all()
        (cluster.folder / "s").write_text(ZONE)
        cluster.done(1, "LOAD", str(cluster.folder / "s"))
        eventually(
            lambda: cluster.say(1, "DNSSEC", "s.example", "on").status == 0, 30, "the keys", 0.3
        )
        yield cluster
    finally:
        cluster.stop()


def edit(cluster: Cluster, number: int) -> None:
    """Write the file for f.example that each node has."""
    text = ZONE.replace("s.example", "f.example").replace("@ SOA ns h 1 ", f"@ SOA ns h {number} ")
    for n in cluster.ports:
        (cluster.folder / f"{n}.zone").write_text(f"{text}edit A 192.0.2.{number}\n")


def verify(cluster: Cluster, n: int, folder: Path, zone: str = "s.example") -> None:
    """Have three programs check the zone of node *n*."""
    path = folder / "signed"
    path.write_text(cluster.done(n, "SHOW", zone, "AXFR").out)
    for command in (
        ["dnssec-verify", "-z", "-o", zone, str(path)],
        ["ldns-verify-zone", str(path)],
        ["kzonecheck", "-o", zone, "--dnssec", "on", str(path)],
    ):
        done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
        assert done.returncode == 0, (command[0], done.stdout[-2000:], done.stderr[-2000:])


def test_changes_on_all_nodes_at_once_are_all_made_and_signed(
    cluster: Cluster, tmp_path: Path
) -> None:
    def change(number: int) -> int:
        name = f"n{number}.x{number % 4}.s.example"
        return cluster.say(number % 3, "ADD:", name, "A", f"192.0.2.{number}").status

    with ThreadPoolExecutor(6) as threads:
        assert set(threads.map(change, range(CHANGES))) == {0}
    cluster.wait_equal()
    verify(cluster, 2, tmp_path)
    for number in range(CHANGES):
        assert cluster.values(0, f"n{number}.x{number % 4}.s.example") == [f"192.0.2.{number}"]


def test_changes_that_are_signed_on_top_of_each_other_survive_a_new_leader(
    cluster: Cluster, tmp_path: Path
) -> None:
    def change(number: int) -> int:
        rrtype = "CNAME" if number % 7 == 3 else "TXT"  # Beside the address, it is refused.
        name = f"{'ns' if rrtype == 'CNAME' else f'l{number}'}.s.example"
        return cluster.say(others[number % 2], "ADD:", name, rrtype, "x.example.").status

    leader = next(n for n in cluster.ports if cluster.status(n)["role"].startswith("leader"))
    others = [n for n in cluster.ports if n != leader]
    with ThreadPoolExecutor(12) as threads:
        answers = [threads.submit(change, number) for number in range(6 * CHANGES)]
        answers[CHANGES].result()
        cluster.down(leader)
    cluster.restart(leader)
    cluster.wait_equal()
    verify(cluster, leader, tmp_path)
    made = [number for number, answer in enumerate(answers) if answer.result() == 0]
    assert made and all(cluster.values(leader, f"l{number}.s.example", "TXT") for number in made)


def test_cuts_wildcards_and_undo_keep_the_zone_valid(cluster: Cluster, tmp_path: Path) -> None:
    for words in (
        ("ADD:", "b.c.s.example", "NS", "ns.other.example", "force"),  # It hides a.b.c.
        ("REMOVE:", "sub.s.example", "NS"),  # What was glue is signed now.
        ("REMOVE:", "*.wild.s.example", "TXT"),
        ("REPLACE:", "s.example", "SOA", *SOA.split()),
    ):
        cluster.done(0, *words)
        verify(cluster, 0, tmp_path)
    revision = cluster.done(0, "REMOVE:", "www.s.example", "CNAME").lines[-1].split()[-1]
    assert not cluster.values(0, "www.s.example", "CNAME")
    cluster.done(2, "UNDO", revision)
    cluster.wait_equal()
    verify(cluster, 1, tmp_path)
    assert cluster.values(1, "www.s.example", "CNAME") == ["ns.s.example."]


def test_names_can_be_hidden_and_shown_again(cluster: Cluster, tmp_path: Path) -> None:
    cluster.done(0, "DNSSEC", "s.example", "nsec3")
    verify(cluster, 0, tmp_path)
    for words in (
        ("ADD:", "p.q.r.s.example", "A", "192.0.2.8"),
        ("ADD:", "q.r.s.example", "NS", "ns.other.example", "force"),
        ("REMOVE:", "q.r.s.example", "NS"),
        ("REMOVE:", "p.q.r.s.example", "A"),
    ):
        cluster.done(1, *words)
        verify(cluster, 1, tmp_path)
    assert "NSEC3" in cluster.dig(1, "+dnssec", "nothing.s.example", "A")
    cluster.done(0, "DNSSEC", "s.example", "nsec")
    verify(cluster, 0, tmp_path)
    assert "NSEC3" not in cluster.done(0, "SHOW", "s.example", "AXFR").out


def test_a_digest_covers_the_whole_zone(cluster: Cluster, tmp_path: Path) -> None:
    said = cluster.done(0, "DNSSEC", "s.example", "zonemd")
    assert "ZONEMD record" in said.out
    cluster.done(1, "ADD:", "digested.s.example", "A", "192.0.2.7")
    cluster.wait_equal()
    verify(cluster, 2, tmp_path)
    command = ["ldns-verify-zone", "-ZZ", str(tmp_path / "signed")]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    cluster.done(0, "DNSSEC", "s.example", "zonemd", "off")
    assert "ZONEMD" not in cluster.done(0, "SHOW", "s.example", "AXFR").out
    verify(cluster, 0, tmp_path)


def test_a_zone_that_each_node_reads_from_a_file_is_signed(
    cluster: Cluster, tmp_path: Path
) -> None:
    cluster.done(2, "DNSSEC", "f.example", "on")
    cluster.done(2, "ADD:", "added.f.example", "A", "192.0.2.77")
    for number in range(2, 5):
        edit(cluster, number)
        for n in cluster.ports:
            cluster.done(n, "RELOAD")
        cluster.wait_equal()
        verify(cluster, number % 3, tmp_path, "f.example")
        assert cluster.values(0, "edit.f.example") == [f"192.0.2.{number}"]
    assert cluster.values(1, "added.f.example") == ["192.0.2.77"]


@pytest.mark.parametrize("keys", ["RSASHA256", "15", "13 separate", "8 separate"])
def test_zones_have_the_keys_that_are_wanted(cluster: Cluster, tmp_path: Path, keys: str) -> None:
    zone = f"{keys.replace(' ', '-')}.example".lower()
    (tmp_path / "zone").write_text(ZONE.replace("s.example", zone))
    cluster.done(0, "LOAD", str(tmp_path / "zone"))
    cluster.done(0, "DNSSEC", zone, "on", *keys.split())
    verify(cluster, 0, tmp_path, zone)
    cluster.done(0, "DNSSEC", zone, "roll", "ED25519")  # Two algorithms, or two keys of one.
    verify(cluster, 0, tmp_path, zone)


@pytest.mark.long
def test_a_large_zone_is_signed_while_others_change_it(cluster: Cluster, tmp_path: Path) -> None:
    large = ZONE.replace("s.example", "large.example")
    hosts = [f"h{number} A 192.0.2.{number % 250}" for number in range(SIGNED_AT_ONCE)]
    path = tmp_path / "large"
    path.write_text("\n".join([large, *hosts]))
    cluster.done(0, "LOAD", str(path))
    changed = 0
    with ThreadPoolExecutor(1) as threads:
        signing = threads.submit(cluster.say, 0, "DNSSEC", "large.example", "on")
        while not signing.done() or not changed:
            cluster.done(1, "ADD:", f"new{changed}.large.example", "A", "192.0.2.1")
            cluster.done(2, "REMOVE:", f"h{changed}.large.example", "A")
            changed += 1
        assert signing.result().status == 0, signing.result()
    cluster.wait_equal()
    verify(cluster, 2, tmp_path, "large.example")
    assert cluster.values(1, f"new{changed - 1}.large.example") == ["192.0.2.1"]


@pytest.mark.needs("dnssec-keygen", "dnssec-signzone")
def test_a_zone_that_bind_has_signed_is_taken_over(cluster: Cluster, tmp_path: Path) -> None:
    (tmp_path / "zone").write_text(ZONE.replace("s.example", "bind.example"))

    def run(*command: str) -> str:
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=True)
        return done.stdout.strip()

    signer = run("dnssec-keygen", "-a", "13", "-f", "KSK", "bind.example")
    run("dnssec-keygen", "-a", "13", "bind.example")
    run("dnssec-signzone", "-S", "-o", "bind.example", "-f", "signed", "zone")
    cluster.done(0, "LOAD", str(tmp_path / "signed"))
    refused = cluster.say(0, "DNSSEC", "bind.example", "on")
    assert refused.status != 0 and "another key" in refused.out
    private = (tmp_path / f"{signer}.private").read_text().split("PrivateKey: ")[1].split()[0]
    said = cluster.done(0, "DNSSEC", "bind.example", "on", f"ECDSAP256SHA256:{private}")
    assert "the former keys stay" in said.out  # That which signed the records until now.
    cluster.done(0, "ADD:", "new.bind.example", "A", "192.0.2.1")
    path = tmp_path / "after"
    path.write_text(cluster.done(0, "SHOW", "bind.example", "AXFR").out)
    run("ldns-verify-zone", str(path))


def test_records_of_the_signer_are_its_own(cluster: Cluster) -> None:
    for words in (
        ("REMOVE:", "s.example", "DNSKEY"),
        ("REMOVE:", "ns.s.example", "NSEC"),
        ("ADD:", "s.example", "CDS", "0", "0", "0", "00"),
    ):
        said = cluster.say(0, *words)
        assert said.status != 0 and "belong to the signer" in said.out + said.err, said


def test_a_zone_with_a_ds_record_stays_signed_unless_it_is_forced(
    cluster: Cluster, tmp_path: Path
) -> None:
    ds = cluster.done(0, "DNSSEC", "s.example").lines[1]
    assert ds.startswith("s.example. IN DS ")
    refused = cluster.say(0, "DNSSEC", "s.example", "off")
    assert refused.status != 0 and "DS record" in refused.out
    cluster.done(0, "DNSSEC", "s.example", "off", "force")
    assert "RRSIG" not in cluster.done(0, "SHOW", "s.example", "AXFR").out
    cluster.done(1, "ADD:", "plain.s.example", "A", "192.0.2.1")
    cluster.done(1, "DNSSEC", "s.example", "on")
    assert cluster.done(1, "DNSSEC", "s.example").lines[1] == ds  # The parent may still have it.
    verify(cluster, 1, tmp_path)


@pytest.mark.slow
@pytest.mark.needs("unbound")
def test_a_validating_resolver_finds_no_fault_while_the_zone_changes(
    cluster: Cluster, tmp_path: Path
) -> None:
    [port] = free_ports(1)
    anchor = cluster.done(0, "DNSSEC", "s.example").lines[1]
    (tmp_path / "unbound.conf").write_text(
        f'server:\n interface: 127.0.0.1@{port}\n directory: "{tmp_path}"\n chroot: ""\n'
        ' username: ""\n pidfile: ""\n do-not-query-localhost: no\n use-syslog: no\n'
        f' trust-anchor: "{anchor}"\n module-config: "validator iterator"\n cache-max-ttl: 1\n'
        f"stub-zone:\n name: s.example\n stub-addr: 127.0.0.1@{cluster.ports[1]}\n"
    )
    unbound = subprocess.Popen(["unbound", "-d", "-c", str(tmp_path / "unbound.conf")])
    try:
        eventually(lambda: asked(port, "s.example", "SOA") == "NOERROR", 30, "Unbound", 0.2, LATER)
        with ThreadPoolExecutor(1) as threads:
            changes = threads.submit(change_often, cluster)
            found = set()
            while not changes.done():
                for name, rrtype in QUESTIONS:
                    found.add((name, asked(port, name, rrtype)))
            changes.result()
        assert {rcode for _, rcode in found} == {"NOERROR", "NXDOMAIN"}, found
    finally:
        unbound.kill()
        unbound.wait()


def asked(port: int, name: str, rrtype: str) -> str:
    """Return the rcode, with "insecure" for an answer that was not validated."""
    query = dns.message.make_query(name, rrtype, want_dnssec=True)
    reply = dns.query.udp(query, "127.0.0.1", port=port, timeout=10)
    is_secure = reply.flags & dns.flags.AD or reply.rcode() == dns.rcode.SERVFAIL
    return dns.rcode.to_text(reply.rcode()) + ("" if is_secure else " insecure")


def change_often(cluster: Cluster) -> None:
    """Add and remove names for a while."""
    for number in range(60):
        name = f"r{number % 7}.s.example"
        verb = ("ADD:", name, "A", "192.0.2.9") if number % 2 else ("REMOVE:", name, "A")
        cluster.done(number % 3, *verb)
