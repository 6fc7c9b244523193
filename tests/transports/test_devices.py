"""A running worker finds a device's view by its address, by its id, and behind a real dnsmasq."""

import json
import ssl
import subprocess
from contextlib import ExitStack, closing, contextmanager, suppress

import dns.edns
import dns.flags
import dns.message
import dns.query
import dns.rcode
import msgspec
import pytest
from aioquic.h3.connection import H3Connection
from aioquic.h3.events import DataReceived

from dns_node.config.shared_settings import read_shared
from dns_node.control.worker_control import RunRequest
from dns_node.query_log.kept_queries import delete_log
from dns_node.system import pipe
from tests.end_to_end.hierarchy.namespace import Namespace
from tests.resolver.pipeline.upstream import Upstream, forward
from tests.transports.quic_client import QuicClient, question
from tests.transports.secure_client import connect
from tests.transports.test_kept_queries import read_lines
from tests.transports.worker_process import DEADLINE_S, WorkerProcess, framed

TABLET = {"name": "Tablet", "ids": ["tab"], "addresses": ["127.0.0.7"]}
KIDS = {"name": "kids", "devices": ["TABLET"], "recursion": False}
"""Its clients are recognized by the missing RA flag."""


@pytest.fixture(scope="module")
def home(data_directory, data_path, certificate):
    with WorkerProcess(
        data_directory, encrypted=True, quic=True, views=[KIDS], devices=[TABLET],
        access={"recursion": ["127.0.0.0/8"]}, encrypted_dns={"name": "dns.example."},
    ) as worker:  # fmt: skip
        yield worker


def is_kid(octets):
    reply = dns.message.from_wire(octets)
    assert reply.answer
    return not reply.flags & dns.flags.RA


def port_of(worker, kind):
    return worker.sockets.encrypted[kind][0].port


def over_tls(worker, server_name, context=None, session=None):
    context = context or unverified()
    with context.wrap_socket(connect(worker), server_hostname=server_name, session=session) as tls:
        tls.sendall(framed(question()) * 2)
        first, second = (dns.query.receive_tcp(tls)[0].to_wire() for _ in range(2))
        assert is_kid(first) == is_kid(second)
        return first, tls.session


def unverified():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


def over_quic(worker, server_name):
    with QuicClient(port_of(worker, "quic"), server_name=server_name) as client:
        return client.connect().ask().to_wire()


def over_https(worker, server_name, path="/dns-query"):
    """Return the second reply on a connection, which is the first that the fast path may send."""
    port = port_of(worker, "https")
    url = f"https://{server_name}:{port}{path}?dns=AAABAAABAAAAAAAAA3d3dwdleGFtcGxlAAABAAE"
    words = ["curl", "-sfk", "--noproxy", "*", "--resolve", f"{server_name}:{port}:127.0.0.1"]
    return subprocess.check_output([*words, "-o", "/dev/null", url, url], timeout=DEADLINE_S)


def over_http3(worker, server_name, path="/dns-query", query=None):
    with QuicClient(port_of(worker, "http3"), alpn="h3", server_name=server_name) as client:
        http, found = H3Connection(client.connect().quic), []

        def body():
            while client.events:
                found.extend(http.handle_event(client.events.pop(0)))
            return b"".join(each.data for each in found if isinstance(each, DataReceived))

        http.send_headers(0, [
            (b":method", b"POST"), (b":scheme", b"https"), (b":authority", b"localhost"),
            (b":path", path.encode()), (b"content-type", b"application/dns-message"),
        ])  # fmt: skip
        http.send_data(0, query or question(), end_stream=True)
        return client.until(body)


def test_a_device_is_found_by_its_address_without_falling_back(home):
    def ask(source):
        query = dns.message.from_wire(question())
        return dns.query.udp(query, "127.0.0.1", DEADLINE_S, home.port, source).to_wire()

    assert not is_kid(ask("127.0.0.8"))
    before = home.count()["native_punts"]
    assert is_kid(ask("127.0.0.7"))
    assert home.count()["native_punts"] == before


@pytest.mark.needs("curl")
@pytest.mark.parametrize(
    "ask", [lambda *given: over_tls(*given)[0], over_quic, over_https, over_http3]
)
def test_an_id_in_the_server_name_chooses_the_view(home, ask):
    assert is_kid(ask(home, "TAB.dns.example"))
    for other in ("dns.example", "phone.dns.example", "tab.elsewhere.example"):
        assert not is_kid(ask(home, other))


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_a_resumed_session_keeps_its_id(home, version):
    context = unverified()
    context.maximum_version = version
    session = over_tls(home, "tab.dns.example", context)[1]
    before = home.count()["tls_resumed"]
    assert is_kid(over_tls(home, "tab.dns.example", context, session)[0])
    assert home.count()["tls_resumed"] == before + 1


@pytest.mark.needs("curl")
@pytest.mark.parametrize("ask", [over_https, over_http3])
def test_an_id_in_the_path_chooses_the_view(home, ask):
    assert is_kid(ask(home, "dns.example", "/dns-query/tab"))
    assert is_kid(ask(home, "phone.dns.example", "/dns-query/Tab/"))
    assert not is_kid(ask(home, "dns.example", "/dns-query/phone"))


ROUTER, CHILD, PARENT, MAC = "127.0.0.53", "192.0.2.7", "192.0.2.8", "00:00:5e:00:53:fb"


class Recording(Upstream):
    """Notes the codes of the EDNS options that it gets."""

    def __init__(self):
        super().__init__()
        self.options = set()

    def reply_to(self, query, is_tcp=False):
        """Return the reply to a parsed query."""
        self.options |= {int(each.otype) for each in query.options}
        return super().reply_to(query, is_tcp)


def test_a_device_is_logged_and_counted_by_its_id_unless_it_is_ignored(data_directory, certificate):
    devices = [TABLET, {"name": "Phone", "ids": ["phone"], "addresses": ["127.0.0.8"]}]
    delete_log(data_directory / "queries")
    with WorkerProcess(
        data_directory, encrypted=True, devices=devices, access={"recursion": ["127.0.0.0/8"]},
        encrypted_dns={"name": "dns.example."},
        logging={"keep_queries": True, "ignored_clients": ["phone"]},
    ) as worker:  # fmt: skip
        query = dns.message.make_query("www.example", "A")
        dns.query.udp(query, "127.0.0.1", DEADLINE_S, worker.port, source="127.0.0.8")
        over_tls(worker, "phone.dns.example")
        over_tls(worker, "tab.dns.example")
        assert [line.get("device_id") for line in read_lines(data_directory, 2)] == ["tab"] * 2
        pipe.send(worker.pair.far, msgspec.to_builtins(RunRequest(1)) | {"verb": "top"})
        assert '"clients": {"tab": 2}' in json.dumps(worker.receive())


def ask_from(namespace, source, server, options=()):
    """Return the rcode for games.example.com, asking again while the server is starting."""
    query = dns.message.make_query("games.example.com.", "A", use_edns=0, options=list(options))
    with namespace.socket() as udp:
        udp.bind((source, 0))
        udp.settimeout(0.5)
        for _ in range(int(2 * DEADLINE_S)):
            udp.sendto(query.to_wire(), server)
            with suppress(TimeoutError):
                return dns.rcode.to_text(dns.message.from_wire(udp.recv(4096)).rcode())
    raise AssertionError("no reply")


@contextmanager
def dnsmasq_in(namespace, port, option):
    process = subprocess.Popen([
        *namespace.prefix, "dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv",
        "--no-hosts", f"--listen-address={ROUTER}", "--bind-interfaces", "--strip-mac",
        "--strip-subnet", "--cache-size=0", f"--server=127.0.0.1#{port}@{ROUTER}", option,
    ], stderr=subprocess.DEVNULL)  # fmt: skip
    try:
        yield
    finally:
        process.terminate()
        process.wait()


@pytest.mark.needs("root", "ip", "unshare", "nsenter", "dnsmasq")
def test_dnsmasq_names_its_client_in_each_encoding(data_directory):
    child = {"name": "Tablet", "addresses": [CHILD], "macs": [MAC]}
    kids = {"name": "kids", "devices": ["Tablet"], "blocked_names": ["games.example.com"]}
    with ExitStack() as stack:
        namespace = stack.enter_context(closing(Namespace((CHILD, PARENT))))
        namespace.run("ip", "link", "add", "lan", "up", "type", "veth", "peer", "name", "other")
        namespace.run("ip", "neighbour", "add", CHILD, "lladdr", MAC, "dev", "lan")
        upstream = stack.enter_context(Recording())
        settings = forward(upstream)
        settings["access"]["routers"] = [ROUTER]
        views = msgspec.to_builtins(read_shared("views", json.dumps([kids])))
        worker = stack.enter_context(
            WorkerProcess(
                data_directory, namespace=namespace, views=views, devices=[child], **settings
            )
        )
        for option in ("--add-mac", "--add-mac=base64", "--add-mac=text", "--add-subnet=32,128"):
            with dnsmasq_in(namespace, worker.port, option):
                found = [ask_from(namespace, each, (ROUTER, 53)) for each in (PARENT, CHILD) * 2]
            assert found == ["NOERROR", "NXDOMAIN"] * 2, option
        assert worker.count()["message_cache_hits"] >= 12
        claims = [
            dns.edns.ECSOption(CHILD, 32),
            dns.edns.GenericOption(65001, bytes.fromhex(MAC.replace(":", ""))),
        ]
        assert ask_from(namespace, "127.0.0.2", ("127.0.0.1", worker.port), claims) == "NOERROR"
        assert upstream.asked
        assert not upstream.options & {8, 65001, 65073}
