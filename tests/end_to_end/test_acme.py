"""A real cluster gets its certificate from Pebble, which validates challenges at the nodes."""

import socket
import socketserver
import ssl
import struct
import subprocess
import threading
from collections import Counter
from contextlib import ExitStack

import dns.message
import dns.query
import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.features.certificates import authority as paths
from tests.features.certificates.authority import KEY_ID, MAC_KEY, Authority, problem

pytestmark = [pytest.mark.soak, pytest.mark.needs("kdig", "pebble")]

NAME, PROOFS = "dns.example.com", "dns.proofs.example.com"
LIFETIME_S = 150
TIMEOUT_S = 30
KINDS = ("http", "tls", "https", "quic")


class Site:
    """Three voters and an edge with all encrypted ports, their authority, and their clients."""

    def __init__(self, folder, stack):
        self.ports = [dict(zip(KINDS, free_ports(4), strict=True)) for _ in range(4)]
        own = [{f"{kind}_loc": f"127.0.0.1:{n}" for kind, n in each.items()} for each in self.ports]
        own[3]["role"] = "edge"
        settings = {"logging": {"level": "debug"}}
        self.cluster = Cluster(folder, 4, settings=settings, node_settings=dict(enumerate(own)))
        self.live, self.lock = set(), threading.Lock()
        """The nodes that clients use. The lock is held during each request."""
        self.validations, self.failures, self.successes = [], [], Counter()
        self.authority = Authority(folder, LIFETIME_S, self._start_resolver(stack), binds=True)
        stack.callback(self.authority.stop)
        stack.callback(self.cluster.stop)
        self.root = folder / "root.pem"
        self.root.write_bytes(self.authority.root())
        self.cluster.variables = {n: {"SSL_CERT_FILE": self.authority.trusted} for n in range(4)}

    def _start_resolver(self, stack):
        """Answer Pebble's queries from all live nodes, and note whether these agree."""

        def answer(octets):
            query = dns.message.from_wire(octets)
            ports = [self.cluster.ports[n] for n in tuple(self.live)]
            replies = [dns.query.tcp(query, "127.0.0.1", TIMEOUT_S, port) for port in ports]
            self.validations.append(all(each.answer == replies[0].answer for each in replies))
            return replies[0].to_wire()

        class Datagrams(socketserver.BaseRequestHandler):
            def handle(self):
                self.request[1].sendto(answer(self.request[0]), self.client_address)

        class Streams(socketserver.StreamRequestHandler):
            def handle(self):
                reply = answer(self.rfile.read(int.from_bytes(self.rfile.read(2))))
                self.wfile.write(struct.pack("!H", len(reply)) + reply)

        (port,) = free_ports(1)
        kinds = socketserver.ThreadingUDPServer, socketserver.ThreadingTCPServer
        for kind, handler in zip(kinds, (Datagrams, Streams), strict=True):
            server = stack.enter_context(kind(("127.0.0.1", port), handler))
            threading.Thread(target=server.serve_forever, daemon=True).start()
            stack.callback(server.shutdown)
        return port

    def ask(self, n, kind):
        """Make one request to node *n* as a client that verifies the certificate."""
        port, query = self.ports[n][kind], dns.message.make_query(NAME, "A")
        if kind in ("tls", "quic"):
            send = getattr(dns.query, kind)
            reply = send(
                query, "127.0.0.1", TIMEOUT_S, port, verify=str(self.root), server_hostname=NAME
            )
            assert reply.answer
            return
        path = (
            "/health/live"
            if kind == "http"
            else "/dns-query?dns=AAABAAABAAAAAAAAA2RucwdleGFtcGxlA2NvbQAAAQAB"
        )
        # On loopback, the HTTP interface refuses other names, to prevent DNS rebinding.
        host = "localhost" if kind == "http" else NAME
        with self._connect(port) as link:
            link.sendall(f"GET {path} HTTP/1.1\r\nHost: {host}\r\n\r\n".encode())
            assert link.recv(12) == b"HTTP/1.1 200"

    def ask_with_kdig(self, n):
        """Return what kdig, which uses GnuTLS, gets from node *n* over TLS."""
        options = f"+tls-ca={self.root}", f"+tls-hostname={NAME}", f"+timeout={TIMEOUT_S}", "+short"
        command = ["kdig", *options, "@127.0.0.1", "-p", str(self.ports[n]["tls"]), NAME, "A"]
        return subprocess.check_output(command, text=True).split()

    def _connect(self, port):
        context = ssl.create_default_context(cafile=self.root)
        plain = socket.create_connection(("127.0.0.1", port), TIMEOUT_S)
        return context.wrap_socket(plain, server_hostname=NAME)

    def serials(self, nodes):
        """Return the serial numbers of the certificates that *nodes* show."""
        found = set()
        for port in (self.ports[n][kind] for n in nodes for kind in KINDS[:3]):
            with self._connect(port) as link:
                found.add(link.getpeercert()["serialNumber"])
        return found

    def wait_for_new(self, nodes, known):
        """Wait until all *nodes* show one certificate that is not *known*, and add it."""

        def find():
            found = self.serials(nodes)
            return len(found) == 1 and found - known

        known |= eventually(find, LIFETIME_S, "a new certificate", 1.0, (OSError,))

    def run_clients(self, is_over):
        while not is_over.wait(0.5):
            for n, kind in ((n, kind) for n in range(4) for kind in KINDS):
                with self.lock:
                    try:
                        if n in self.live:
                            self.ask(n, kind)
                            self.successes[kind] += 1
                    except Exception as error:
                        self.failures.append((n, kind, error))

    def leader(self):
        return next(n for n in self.live if self.cluster.status(n)["role"] == "leader")


def test_it_is_renewed_twice_once_while_the_leader_is_killed_and_no_client_fails(tmp_path):
    with ExitStack() as stack:
        site, known = Site(tmp_path, stack), set()
        cluster, authority = site.cluster, site.authority
        for n in range(3):
            cluster.start(n, zones=[])
        for n in range(3):
            cluster.wait_ready(n, 300)
        site.live |= {0, 1, 2}
        cluster.done(0, f"ADD: {NAME} A 192.0.2.1")
        cluster.done(0, f"ADD: _acme-challenge.{NAME} CNAME {PROOFS}.")
        cluster.done_with_keys(0, "DNSSEC example.com on")
        items = f"directory={authority.url} key-id={KEY_ID} password={MAC_KEY}"
        cluster.done_with_keys(1, f"CERTIFICATE set {NAME} *.{NAME} {items}")
        site.wait_for_new(range(3), known)

        is_over = threading.Event()
        clients = threading.Thread(target=site.run_clients, args=(is_over,))
        clients.start()
        stack.callback(clients.join)
        stack.callback(is_over.set)
        site.wait_for_new(range(3), known)

        is_reached, is_killed = threading.Event(), threading.Event()

        def hold():
            del authority.hooks[paths.CHALLENGE]
            is_reached.set()
            is_killed.wait(60)
            return problem(503, "serverInternal")

        authority.hooks[paths.CHALLENGE] = hold
        assert is_reached.wait(LIFETIME_S)
        leader, orders = site.leader(), len(authority.payloads(paths.ORDER))
        assert len(cluster.values(leader, PROOFS, "TXT")) == 2
        with site.lock:
            site.live.remove(leader)
        cluster.down(leader)
        is_killed.set()
        site.wait_for_new(site.live, known)
        assert len(authority.payloads(paths.ORDER)) == orders  # The new leader continued the order.
        eventually(lambda: not any(cluster.values(n, PROOFS, "TXT") for n in site.live), TIMEOUT_S)

        cluster.restart(leader, 300)
        cluster.start(3, zones=[])
        cluster.wait_ready(3, 300)
        eventually(lambda: len(site.serials(range(4))) == 1, 60, "", 1.0, (OSError,))
        for n in (leader, 3):
            for kind in KINDS:
                site.ask(n, kind)
            assert site.ask_with_kdig(n) == ["192.0.2.1"]
        is_over.set()
        clients.join()
        print(f"{len(known)} certificates, {len(site.validations)} validations, {site.successes}")
        assert not site.failures and len(site.successes) == len(KINDS)
        assert site.validations and all(site.validations)

        secrets = [MAC_KEY.encode(), (cluster.data_dir(3) / "acme.pem").read_bytes().split()[4]]
        processes = [*cluster.processes.values(), *cluster.ended]
        shown = [line for each in processes for line in (*each.err.since(), *each.out.since())]
        files = [each for each in tmp_path.glob("data/**/*") if each.is_file()]
        assert not [each for each in secrets if each.decode() in "".join(shown)]
        holders = {each.name for each in files if any(s in each.read_bytes() for s in secrets)}
        assert holders == {"acme.pem"}
