"""Updates with Kerberos at each of three nodes: from `nsupdate -g` with a KDC of MIT, and from the
`samba_dnsupdate` of a domain controller. Everything runs in a network namespace."""

import os
import shutil
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import dns.message
import dns.query
import dns.rcode
import dns.tsig
import pytest

from tests.end_to_end.cluster import Cluster, environment
from tests.end_to_end.hierarchy.namespace import Namespace
from tests.end_to_end.realm import CLIENT_CONFIGURATION, PROGRAMS, REALM, Realm
from tests.end_to_end.waiting import eventually
from tests.features.kerberos.test_updates import Client, addition

ADDRESSES = {n: f"127.0.0.{11 + n}" for n in range(3)}
NAMES = {n: f"ns{n}.ad.example" for n in ADDRESSES}
ZONE = "$TTL 60\n@ SOA ns0 h 1 3600 600 86400 60\n" + "".join(
    f"@ NS ns{n}\nns{n} A {address}\n" for n, address in ADDRESSES.items()
)
REVERSE_ZONE = "2.0.192.in-addr.arpa."
NAMED_CONF = f"""
options {{ tkey-gssapi-keytab "/etc/dns.keytab"; }};
zone "ad.example" {{
    type primary; file "ad.example.zone";
    update-policy {{ grant {REALM} krb5-self . A; grant {REALM} ms-self . A; }};
}};
"""


@contextmanager
def three_nodes(folder: Path, space: Namespace, keytab: Path) -> Iterator[Cluster]:
    """Run nodes on port 53, and import `NAMED_CONF`. The last node has no native data path."""
    places = {n: {"query_loc": f"{address}:53"} for n, address in ADDRESSES.items()}
    settings = {"kerberos": {"keytab": str(keytab)}}
    cluster = Cluster(folder / "cluster", settings=settings, node_settings=places)
    cluster.wrapper = list(space.prefix)
    cluster.variables = {2: {"DNS_NODE_DATA_PATH": "Python"}}
    try:
        cluster.start_all(180, zones=False)
        (folder / "ad.example.zone").write_text(ZONE)
        (folder / "named.conf").write_text(NAMED_CONF)
        words = "import", "-n", "0", "-c", cluster.config_file, folder / "named.conf"
        command = [*space.prefix, sys.executable, "-m", "dns_node", *words]
        subprocess.run(command, env=environment(), check=True, stdin=subprocess.DEVNULL)
        for n in ADDRESSES:
            eventually(lambda n=n: values(space, n, "ns0"), 60, "the zone")
        yield cluster
    finally:
        cluster.stop()


def exchange(space: Namespace, n: int, octets: bytes) -> bytes:
    """Send *octets* to node *n* over UDP, and return the reply."""
    with space.socket() as end:
        end.settimeout(60)
        end.sendto(octets, (ADDRESSES[n], 53))
        return end.recv(65535)


def values(space: Namespace, n: int, name: str, rrtype: str = "A") -> list[str]:
    query = dns.message.make_query(name if name.endswith(".") else f"{name}.ad.example", rrtype)
    reply = dns.message.from_wire(exchange(space, n, query.to_wire()))
    return [str(each) for rrset in reply.answer for each in rrset]


class Node:
    """Node *n*, as the server of a `Client`."""

    def __init__(self, space: Namespace, n: int):
        self._space, self._n = space, n

    def send(self, octets: bytes, transport: str = "") -> bytes:
        """Return the reply, over UDP."""
        return exchange(self._space, self._n, octets)


@pytest.mark.slow
@pytest.mark.needs("root", "netns", "nsupdate", *PROGRAMS)
def test_machines_change_their_own_names_at_each_node(tmp_path, monkeypatch):
    with Namespace() as space, Realm(tmp_path, 88, space.prefix) as realm:
        keytab = realm.keytab("dns.keytab", f"DNS/{NAMES[0]}")
        realm.caches = {each: realm.log_in(each) for each in ("host/pc.ad.example", "WIN$")}

        def nsupdate(n: int, principal: str, name: str, address: str) -> str:
            script = f"server {ADDRESSES[n]}\ndel {name} A\nadd {name} 60 A {address}\nsend\n"
            done = subprocess.run(
                [*space.prefix, "nsupdate", "-g", "-t", "120", "-u", "40"],
                input=script, capture_output=True, text=True,
                env=os.environ | realm.variables | {"KRB5CCNAME": realm.caches[principal]},
            )  # fmt: skip
            return done.stdout + done.stderr

        with three_nodes(tmp_path, space, keytab) as cluster:
            cluster.done(0, "ADD:", REVERSE_ZONE, "NS", NAMES[0])
            cluster.done(0, "REVERSE", "ad.example", "on")
            for n in ADDRESSES:
                for principal, name in zip(realm.caches, ("pc", "win"), strict=True):
                    assert nsupdate(n, principal, f"{name}.ad.example", f"192.0.2.{n}") == ""
                    assert [values(space, m, name) for m in ADDRESSES] == [[f"192.0.2.{n}"]] * 3
                # The PTR record has moved, and belongs to the machine that had the address first.
                pointers = {m: values(space, n, f"{m}.{REVERSE_ZONE}", "PTR") for m in ADDRESSES}
                assert pointers == {m: ["pc.ad.example."] if m == n else [] for m in ADDRESSES}
                assert "REFUSED" in nsupdate(n, "WIN$", "pc.ad.example", "192.0.2.99")
                assert cluster.say(n, "STATUS").status == 0
            assert f"WIN$@{REALM}" in cluster.done(1, "HISTORY").out

            # The cache has the ticket by now, so this process needs no KDC.
            monkeypatch.setenv("KRB5_CONFIG", str(realm.configuration))
            client, first = Client(realm, "WIN$", service="ns0"), Node(space, 0)
            client.negotiate(first)
            assert client.rcode(first, dns.message.make_query("win.ad.example", "A")) == "NOERROR"
            with pytest.raises(dns.tsig.PeerBadKey):
                client.add(Node(space, 1), "win")

            # An update that arrives again is not applied again, even with another id.
            message = addition("win")
            message.use_tsig(client.key)
            octets = message.to_wire()
            assert first.send(octets)[3] & 15 == dns.rcode.NOERROR
            assert nsupdate(1, "WIN$", "win.ad.example", "192.0.2.50") == ""
            assert first.send(bytes([octets[0] ^ 1]) + octets[1:])[3] & 15 == dns.rcode.NOERROR
            assert values(space, 0, "win") == ["192.0.2.50"]


class Samba:
    """The domain controller DC1 of the realm, with its files in *folder*."""

    def __init__(self, folder: Path, space: Namespace):
        self._folder, self._space = folder, space
        self._configuration = f"--configfile={folder}/etc/smb.conf"
        folder.mkdir()
        client = CLIENT_CONFIGURATION.format(realm=REALM, port=88, folder=folder)
        (folder / "krb5.conf").write_text(client)
        (folder / "resolv.conf").write_text(f"nameserver {ADDRESSES[0]}\n")
        (folder / "empty.conf").touch()
        options = {
            "server services": "kdc", "interfaces": "127.0.0.1", "bind interfaces only": "yes",
            "pid directory": folder, "log file": folder / "log", "ncalrpc dir": folder / "rpc",
            "nsupdate command": f"{shutil.which('nsupdate')} -g",
            "vfs objects": "dfs_samba4 acl_xattr xattr_tdb",
        }  # fmt: skip
        self.run(
            "samba-tool", "domain", "provision", f"--targetdir={folder}", f"--realm={REALM}",
            "--domain=AD", "--host-name=dc1", "--host-ip=192.0.2.10", "--dns-backend=NONE",
            f"--configfile={folder}/empty.conf",
            *(f"--option={key}={value}" for key, value in options.items()),
        )  # fmt: skip
        # samba_dnsupdate always uses this file. Samba's own looks for the KDC in DNS, where its
        # records are not yet.
        (folder / "private" / "krb5.conf").write_text(client)

    def run(self, *words: str) -> str:
        """Run a program that finds hosts through the first node; return its output."""
        script = f'mount --bind {self._folder}/resolv.conf /etc/resolv.conf && exec "$@"'
        done = subprocess.run(
            [*self._space.prefix, "unshare", "--mount", "sh", "-c", script, "sh", *words],
            env=os.environ | {"KRB5_CONFIG": str(self._folder / "krb5.conf")},
            capture_output=True, text=True,
        )  # fmt: skip
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def tool(self, *words: str) -> None:
        """Run `samba-tool`."""
        self.run("samba-tool", *words, self._configuration)

    def use_aes(self, user: str) -> None:
        """Make the KDC use the AES keys of *user* in place of RC4."""
        editor = self._folder / "editor"
        editor.write_text('#!/bin/sh\nsed -i "/^cn:/a msDS-SupportedEncryptionTypes: 24" "$1"\n')
        editor.chmod(0o700)
        self.tool("user", "edit", user, f"--editor={editor}")

    def update_dns(self, address: str) -> str:
        """Publish the missing records of the domain controller at *address*, and delete its
        outdated ones."""
        words = "--use-nsupdate", "--fail-immediately", f"--current-ip={address}"
        return self.run("samba_dnsupdate", self._configuration, "--verbose", *words)

    @contextmanager
    def serving(self) -> Iterator[None]:
        """Run the KDC."""
        words = "samba", "--foreground", "--debug-stdout", "--model=single", self._configuration
        server = subprocess.Popen([*self._space.prefix, *words], start_new_session=True)

        def connect() -> bool:
            with self._space.socket(kind=socket.SOCK_STREAM) as end:
                return end.connect_ex(("127.0.0.1", 88)) == 0

        try:
            eventually(connect, 120, "the KDC of Samba", 0.5)
            yield
        finally:
            server.terminate()
            server.wait()


@pytest.mark.soak
@pytest.mark.needs("root", "netns", "mounts", "nsupdate", "gssapi", "samba")
def test_a_domain_controller_publishes_its_records_at_each_node(tmp_path):
    with Namespace() as space:
        samba, keytab = Samba(tmp_path / "samba", space), tmp_path / "dns.keytab"
        samba.tool("user", "create", "dns-node", "--random-password")
        samba.use_aes("dns-node")
        for name in NAMES.values():
            samba.tool("spn", "add", f"DNS/{name}", "dns-node")
            samba.tool("domain", "exportkeytab", str(keytab), f"--principal=DNS/{name}")
        with samba.serving(), three_nodes(tmp_path, space, keytab) as cluster:
            rule = f"allow update, apex on ad.example principals DC1$@{REALM}"
            cluster.done(0, "ACCOUNT", "controllers", rule)
            for n in ADDRESSES:
                # Samba sends its updates to the server in the SOA record.
                soa = f"{NAMES[n]}. h.ad.example. {2_100_000_000 + 1000 * n} 3600 600 86400 60"
                cluster.done(0, "REPLACE:", "ad.example", "SOA", *soa.split(), "wait=all")
                assert f"DNS/{NAMES[n]}" in samba.update_dns(f"192.0.2.{10 + n}")
                for m in ADDRESSES:
                    assert values(space, m, "dc1") == [f"192.0.2.{10 + n}"]
                    assert values(space, m, "_ldap._tcp.dc._msdcs", "SRV")
                eventually(lambda n=n: "keys: 0" not in cluster.done(n, "KERBEROS").out, 10, "keys")
                assert "No DNS updates needed" in samba.update_dns(f"192.0.2.{10 + n}")
            assert f"DC1$@{REALM}" in cluster.done(2, "HISTORY").out
