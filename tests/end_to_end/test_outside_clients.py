"""Dynamic updates and cookies from real clients, and updates beside BIND."""

import random
import re
import subprocess
from pathlib import Path

import dns.query
import dns.rcode
import dns.rdatatype
import dns.update
import dns.zone
import pytest
from dns.xfr import TransferError

from tests.end_to_end import test_updates
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.ports import free_ports
from tests.end_to_end.test_limits import learn
from tests.end_to_end.test_updates import ZONE, ask, keys
from tests.end_to_end.waiting import eventually

UPDATES = 120
cluster = test_updates.cluster


def nsupdate(cluster: Cluster, n: int, *lines: str) -> str:
    """Run ``nsupdate`` against node *n*; return what it prints."""
    script = [f"server 127.0.0.1 {cluster.ports[n]}", "zone u.example", *lines, "send", ""]
    done = subprocess.run(
        ["nsupdate", "-k", str(cluster.folder / "ddns.key")],
        input="\n".join(script), capture_output=True, text=True, timeout=30, check=False,
    )  # fmt: skip
    return done.stdout + done.stderr


@pytest.mark.needs("nsupdate")
def test_an_update_is_live_on_all_nodes_when_it_is_answered(cluster: Cluster) -> None:
    for round_ in range(5):
        line = f"update add t{round_}.u.example 60 TXT {round_}"
        assert nsupdate(cluster, round_ % 3, line) == ""
        for n in cluster.ports:
            assert cluster.values(n, f"t{round_}.u.example", "TXT") == [f'"{round_}"']


@pytest.mark.needs("knsupdate")
def test_knsupdate_works_too(cluster: Cluster) -> None:
    script = (
        f"server 127.0.0.1 {cluster.ports[1]}\nzone u.example.\n"
        "add knot.u.example. 60 A 192.0.2.9\nsend\n"
    )
    done = subprocess.run(
        ["knsupdate", "-k", str(cluster.folder / "ddns.knot")],
        input=script, capture_output=True, text=True, timeout=30, check=False,
    )  # fmt: skip
    assert done.returncode == 0, done
    assert cluster.values(0, "knot.u.example") == ["192.0.2.9"]


class Named:
    """A BIND that takes every update of the same zone."""

    def __init__(self, folder: Path):
        folder.mkdir()
        (folder / "zone").write_text(ZONE)
        [self.port] = free_ports(1)
        (folder / "named.conf").write_text(
            f'options {{ directory "{folder}"; listen-on port {self.port} {{ 127.0.0.1; }}; '
            f"listen-on-v6 {{ none; }}; pid-file none; recursion no; allow-transfer {{ any; }}; "
            "notify no; dnssec-validation no; }; controls { }; "
            'zone "u.example" { type primary; file "zone"; allow-update { any; }; };'
        )
        self.process = subprocess.Popen(
            ["named", "-f", "-c", str(folder / "named.conf")],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
        )  # fmt: skip
        later = (OSError, EOFError, TransferError)
        eventually(self.records, 30, "BIND answers", 0.1, later)

    def records(self) -> set[tuple[str, str]]:
        """The zone's contents."""
        return contents(self.port, None)


def contents(port: int, keyring: object) -> set[tuple[str, str]]:
    """Return (owner and type, data) of the records of the zone at *port* but its SOA."""
    messages = dns.query.xfr(
        "127.0.0.1", "u.example", port=port, keyring=keyring, lifetime=20, relativize=False
    )
    zone = dns.zone.from_xfr(messages, relativize=False)
    return {
        (f"{owner} {ttl} {dns.rdatatype.to_text(rdata.rdtype)}", rdata.to_text())
        for owner, ttl, rdata in zone.iterate_rdatas()
        if rdata.rdtype != dns.rdatatype.SOA
    }


def random_update(rng: random.Random, keyring: object) -> dns.update.UpdateMessage:
    """Return an update with up to two prerequisites and four changes."""
    update = dns.update.UpdateMessage("u.example", keyring=keyring)
    data = {"A": "192.0.2.{}", "TXT": "t{}", "CNAME": "x{}", "MX": "{} mail", "NS": "ns{}"}

    def record() -> tuple[str, str, str]:
        rrtype = rng.choice(list(data))
        owner = rng.choice(["@", "a", "b", "c", "www", "x.y"])
        return owner, rrtype, data[rrtype].format(rng.randint(1, 4))

    for _ in range(rng.choice([0, 0, 0, 1, 2])):
        owner, rrtype, text = record()
        arguments = rng.choice([(owner,), (owner, rrtype), (owner, rrtype, text)])
        if len(arguments) == 3 or rng.random() < 0.5:
            update.present(*arguments)
        else:
            update.absent(*arguments)
    for _ in range(rng.randint(1, 4)):
        owner, rrtype, text = record()
        match rng.randint(0, 5):
            case 0:
                update.delete(owner)
            case 1:
                update.delete(owner, rrtype)
            case 2:
                update.delete(owner, rrtype, text)
            case 3:
                update.replace(owner, 60, rrtype, text)
            case _:
                update.add(owner, rng.choice([60, 300]), rrtype, text)
    return update


@pytest.mark.slow
@pytest.mark.needs("named")
def test_random_updates_come_to_the_same_as_in_bind(cluster: Cluster, tmp_path: Path) -> None:
    path = cluster.folder / "u.example.zone"
    cluster.done(0, "LOAD", str(path), "replace")
    bind = Named(tmp_path / "bind")
    try:
        differences = []
        for seed in range(UPDATES):
            ours = random_update(random.Random(seed), keys(cluster))  # noqa: S311
            theirs = random_update(random.Random(seed), None)  # noqa: S311
            expected = dns.query.udp(theirs, "127.0.0.1", port=bind.port, timeout=10)
            found = ask(cluster, 0, ours)
            if found != dns.rcode.to_text(expected.rcode()):
                differences.append(f"{found}, not {dns.rcode.to_text(expected.rcode())}: {theirs}")
            elif contents(cluster.ports[0], keys(cluster)) != (theirs_now := bind.records()):
                own = contents(cluster.ports[0], keys(cluster))
                differences.append(f"{own - theirs_now} instead of {theirs_now - own} by {theirs}")
            if len(differences) > 3:
                break
        assert not differences, "\n".join(differences)
    finally:
        bind.process.kill()
        bind.process.wait()


@pytest.mark.needs("kdig")
def test_kdig_with_cookies(cluster: Cluster) -> None:
    learn(cluster, 0)
    command = ["kdig", "+cookie", "-p", str(cluster.ports[0]), "@127.0.0.1", "example.com", "MX"]
    text = subprocess.run(command, capture_output=True, text=True, timeout=20).stdout
    assert "status: NOERROR" in text and "mx1.example.com." in text
    assert re.search(r"COOKIE: [0-9A-F]{16}01000000[0-9A-F]{24}", text), text
