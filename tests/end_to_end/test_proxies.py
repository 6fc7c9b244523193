"""A node behind nginx, Caddy, HAProxy and dnsdist, as in docs/guides/proxies.md."""

import base64
import http.client
import json
import os
import re
import shutil
import socket
import ssl
import subprocess
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import dns.edns
import dns.exception
import dns.message
import dns.query
import dns.rcode
import dns.tsigkeyring
import dns.update
import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.pages.page import read_examples
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.needs import NGINX_STREAM_MODULE
from tests.transports.secure_client import make_certificate

PAGE = read_examples((Path(__file__).parents[2] / "docs" / "guides/proxies.md").read_text())
HOST = "dns.example.net"
INSIDER, STRANGER = "127.0.0.20", "127.0.0.30"
"""The addresses from which the tests ask the proxies, which are at 127.0.0.1."""
FORGED = (
    {}, {"X-Forwarded-For": INSIDER}, {"X-Forwarded-For": "127.0.0.1"},
    {"Forwarded": f"for={INSIDER}"}, {"Forwarded": "for=127.0.0.1"}, {"X-Real-IP": INSIDER},
    {"Connection": "X-Forwarded-For, X-Forwarded-Proto, X-Forwarded-Host", "Via": "1.1 client"},
)  # fmt: skip
DEVICE_ID = "0123456789abcdef01234567"
BLOCKED = "games.example"
"""A name that is blocked only for the roaming device with `DEVICE_ID`."""
TIMEOUT_S = 20
UNVERIFIED = ssl._create_unverified_context()

NGINX = """daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
http { access_log off; client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp;
uwsgi_temp_path temp; scgi_temp_path temp;
%s
}"""
NGINX_CONNECTIONS = 32
NGINX_STREAM = f"""load_module {NGINX_STREAM_MODULE};
daemon off; master_process off; pid nginx.pid; error_log stderr;
events {{ worker_connections {NGINX_CONNECTIONS}; }}
%s"""
CADDY = """{
admin off
auto_https off
default_bind 127.0.0.1
}
%s"""
PROGRAMS = {
    "nginx": (NGINX, "nginx -e stderr -p . -c proxy.conf"),
    "nginx-stream": (NGINX_STREAM, "nginx -e stderr -p . -c proxy.conf"),
    "dnsdist": ('setSecurityPollSuffix("")\n%s', "dnsdist --supervised -C proxy.conf"),
    "caddy": (CADDY, "caddy run --adapter caddyfile --config proxy.conf"),
    "haproxy": ("global\n maxconn 100\n nbthread 1\n%s", "haproxy -db -f proxy.conf"),
}
"""What surrounds the page's text in each program's configuration, and the program's command."""
UDP_PROGRAMS = ("nginx-stream", "dnsdist")


def example(language: str, number: int = 0) -> str:
    """Return a block of code of the page."""
    return [each.text for each in PAGE if each.language == language][number]


@dataclass
class Node:
    """A node with a view for `INSIDER`, and its *ports* by their numbers on the page."""

    cluster: Cluster
    ports: dict[int, int]
    token: str = ""
    """That of the account `local`, which may act only from 127.0.0.1 and `INSIDER`."""
    key: str = ""
    administrator_token: str = ""


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    """Return a node with both configurations of the page, and the other TCP ports."""
    web, streams = (json.loads(f"{{{example('json', number)}}}") for number in (0, 1))
    places = {**web.pop("nodes")["0"], **streams.pop("nodes")["0"], "kv_loc": ":8300"}
    places |= {"metrics_loc": ":9153", "directadmin_loc": ":2222"}
    del places["raft_loc"], places["query_loc"]
    shown = {key: int(place.rpartition(":")[2]) for key, place in places.items()}
    ports = dict(zip(shown.values(), free_ports(len(shown)), strict=True))
    streams["access"]["kv"] = ["127.0.0.1", INSIDER]
    streams["access"]["recursion"] = ["127.0.0.1", INSIDER]
    office = {"name": "office", "networks": ["127.0.0.1", INSIDER], "zones": ["example.com"]}
    cluster = Cluster(
        tmp_path_factory.mktemp("proxies"), nodes=1, settings={**web, **streams},
        node_settings={0: {key: f"127.0.0.1:{ports[port]}" for key, port in shown.items()}},
    )  # fmt: skip
    try:
        cluster.start_all()
        found = Node(cluster, {**ports, 5300: cluster.ports[0]})
        rule = f"allow read, update, transfer from 127.0.0.1, {INSIDER}"
        found.token = cluster.done(0, "ACCOUNT", "local", rule).lines[0]
        found.key = "c2VjcmV0IHRoYXQgb25seSB0aGlzIHRlc3Qga25vd3M="
        cluster.done_with_keys(0, "ACCOUNT", "ddns", "tsig", f"hmac-sha256:{found.key}", rule)
        found.administrator_token = cluster.done(0, "ACCOUNT", "anna", "administrator").lines[0]
        cluster.done(0, "DEVICE", "add", "Phone", f"id={DEVICE_ID}", "roaming")
        cluster.done(0, "BLOCK", "add", BLOCKED, "device=Phone")
        cluster.done(0, "SETTINGS", "views", json.dumps([office]))
        query, port = question(), cluster.ports[0]

        def is_private() -> bool:
            replies = (
                dns.query.udp(query, "127.0.0.1", TIMEOUT_S, port, source)
                for source in (INSIDER, STRANGER)
            )
            return [bool(reply.answer) for reply in replies] == [True, False]

        eventually(is_private, TIMEOUT_S)
        yield found
    finally:
        cluster.stop()


@contextmanager
def proxy(program: str, text: str, node: Node, folder: Path) -> Iterator[dict[int, int]]:
    """Run *program* with *text*, in which only the ports and the certificate's folder are replaced.
    Yield its ports by their numbers on the page."""
    ports = dict(zip((443, 53, 853), free_ports(3), strict=True))
    certificate = make_certificate(folder)
    for name in (f"{HOST}.pem", f"{HOST}.pem.key"):
        shutil.copy(certificate, folder / name)
    replaced = {
        "/etc/ssl/": f"{folder}/",
        "listen 443": f"listen 127.0.0.1:{ports[443]}",
        "listen 53": f"listen 127.0.0.1:{ports[53]}",
        "0.0.0.0:53": f"127.0.0.1:{ports[53]}",
        f"{HOST} {{": f"{HOST}:{ports[443]} {{",
        **{f"127.0.0.1:{shown}": f"127.0.0.1:{real}" for shown, real in node.ports.items()},
        **{f"bind :{shown}": f"bind 127.0.0.1:{real}" for shown, real in ports.items()},
    }
    pattern = "|".join(map(re.escape, replaced))
    text = re.sub(pattern, lambda found: replaced[found[0]], text)
    frame, command = PROGRAMS[program]
    (folder / "proxy.conf").write_text(frame % text)
    variables = {"PATH": os.environ["PATH"], "HOME": str(folder)}
    with subprocess.Popen(command.split(), cwd=folder, env=variables) as process:
        try:
            for port in (each for each in ports.values() if f":{each}" in text):
                is_ready = forwards_udp if program in UDP_PROGRAMS else is_listening
                eventually(partial(is_ready, process, port), TIMEOUT_S)
            yield ports
        finally:
            process.kill()


def is_listening(process: subprocess.Popen[bytes], port: int) -> bool:
    assert process.poll() is None, "the proxy refuses its configuration"
    with socket.socket() as link:
        return link.connect_ex(("127.0.0.1", port)) == 0


def forwards_udp(process: subprocess.Popen[bytes], port: int) -> bool:
    assert process.poll() is None, "the proxy refuses its configuration"
    try:
        dns.query.udp(question(), "127.0.0.1", 0.2, port)
    except dns.exception.Timeout:
        return False
    return True


def question(name: str = "example.com", rrtype: str = "SOA") -> dns.message.Message:
    return dns.message.make_query(name, rrtype, use_edns=True)


def is_blocked(reply: dns.message.Message) -> bool:
    codes = dns.edns.EDECode.BLOCKED, dns.edns.EDECode.FILTERED
    return any(error.code in codes for error in reply.extended_errors())


def connect(port: int, source: str, is_secure: bool = True) -> http.client.HTTPConnection:
    """Return a connection from *source* that takes the proxy for `HOST`."""
    link = socket.create_connection(("127.0.0.1", port), TIMEOUT_S, (source, 0))
    connection = http.client.HTTPConnection(HOST, port)
    connection.sock = UNVERIFIED.wrap_socket(link, server_hostname=HOST) if is_secure else link
    return connection


def request(
    port: int, source: str, method: str, target: str, headers: dict[str, str], body: bytes = b"",
    is_secure: bool = True,
) -> tuple[http.client.HTTPResponse, bytes]:  # fmt: skip
    with closing(connect(port, source, is_secure)) as connection:
        connection.request(method, target, body or None, headers)
        response = connection.getresponse()
        return response, response.read()


def ask(
    port: int,
    source: str,
    query: dns.message.Message,
    headers: dict[str, str],
    method: str = "POST",
    target: str = "/dns-query",
) -> dns.message.Message:
    """Return the reply to *query* over HTTPS."""
    body = query.to_wire()
    if method == "GET":
        target += f"?dns={base64.urlsafe_b64encode(body).decode().rstrip('=')}"
        body = b""
    else:
        headers = {"Content-Type": "application/dns-message", **headers}
    response, reply = request(port, source, method, target, headers, body)
    assert response.status == 200, reply
    return dns.message.from_wire(reply)


def as_administrator(node: Node) -> dict[str, str]:
    return {"Authorization": f"Bearer {node.administrator_token}"}


def log_in(node: Node, port: int, source: str) -> dict[str, str]:
    """Log in as `local` as a browser does; return the headers of its further requests."""
    page, _, link = node.cluster.done(0, "LOGIN", "local").lines[0].rpartition("/")
    assert page == f"https://{HOST}/#/login"
    headers = {"Origin": f"https://{HOST}:{port}", "Sec-Fetch-Site": "same-origin"}
    body = json.dumps({"link": link}).encode()
    response, reply = request(port, source, "POST", "/v1/session/link", headers, body)
    assert response.status == 200, reply
    cookie, *attributes = response.headers["Set-Cookie"].split("; ")
    assert "Secure" in attributes
    return {**headers, "Cookie": cookie, "X-Session-Key": json.loads(reply)["key"]}


def may_change(port: int, source: str, headers: dict[str, str], is_secure: bool = True) -> bool:
    target, body = "/v1/rrsets/new.example.com/A", b'{"records": ["192.0.2.7"]}'
    response, reply = request(port, source, "PUT", target, headers, body, is_secure)
    assert response.status in (200, 403), reply
    return response.status == 200


@pytest.fixture(
    scope="module",
    params=[
        pytest.param(("nginx", "nginx"), marks=pytest.mark.needs("nginx"), id="nginx"),
        pytest.param(("caddy", "caddyfile"), marks=pytest.mark.needs("caddy"), id="caddy"),
        pytest.param(("haproxy", "haproxy"), marks=pytest.mark.needs("haproxy"), id="haproxy"),
    ],
)
def https_port(
    request: pytest.FixtureRequest, node: Node, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[int]:
    """Run each recipe for DNS over HTTPS and the web page; return the proxy's port."""
    program, language = request.param
    with proxy(program, example(language), node, tmp_path_factory.mktemp(program)) as ports:
        yield ports[443]


@pytest.mark.parametrize("method", ["GET", "POST"])
def test_views_and_the_resolver_follow_the_real_client(https_port, method):
    for query in (question(), question("localhost", "A")):
        for forged in FORGED:
            assert ask(https_port, INSIDER, query, forged, method).answer
            assert ask(https_port, STRANGER, query, forged, method).rcode() == dns.rcode.REFUSED


@pytest.mark.parametrize("method", ["GET", "POST"])
def test_a_device_with_its_id_in_the_path_gets_its_own_rules(https_port, method):
    query = question(BLOCKED, "A")
    for target in (f"/dns-query/{DEVICE_ID}", f"/dns-query/{DEVICE_ID}/"):
        assert is_blocked(ask(https_port, STRANGER, query, {}, method, target))
        assert ask(https_port, STRANGER, question("localhost", "A"), {}, method, target).answer
    reply = ask(https_port, STRANGER, query, {}, method, "/dns-query/unknown")
    assert reply.rcode() == dns.rcode.REFUSED


@pytest.mark.needs("kdig")
@pytest.mark.parametrize("method", ["+https-get", "+nohttps-get"])
def test_a_device_can_use_http_2(https_port, method):
    command = f"kdig -b {STRANGER} @127.0.0.1 -p {https_port} +https=/dns-query/{DEVICE_ID}"
    command += f" {method} +tls-sni={HOST} +timeout={TIMEOUT_S} +short localhost"
    assert subprocess.check_output(command.split(), text=True).split() == ["127.0.0.1"]


def test_sessions_and_tokens_have_the_rights_of_the_real_client(node, https_port):
    assert request(https_port, STRANGER, "GET", "/", {})[0].status == 200
    session = log_in(node, https_port, INSIDER)
    for credentials in (session, {"Authorization": f"Bearer {node.token}"}):
        assert may_change(https_port, INSIDER, credentials)
        for forged in FORGED:
            assert not may_change(https_port, STRANGER, credentials | forged)
    assert not may_change(https_port, INSIDER, session | {"Sec-Fetch-Site": "cross-site"})


def test_the_api_and_the_metrics_need_a_token(https_port):
    for target in ("/v1/zones", "/metrics"):
        for forged in FORGED:
            assert request(https_port, STRANGER, "GET", target, forged)[0].status == 401


def test_dyndns2_publishes_the_address_of_the_real_client(node, https_port):
    headers = as_administrator(node) | {"X-Forwarded-For": "192.0.2.9"}
    target = "/nic/update?hostname=home.example.com"
    _, reply = request(https_port, STRANGER, "GET", target, headers)
    assert reply.decode().split()[1:] == [STRANGER]


def test_a_zone_file_of_megabytes_arrives_whole(node, https_port):
    zone = "@ 60 SOA ns.example.net. hostmaster 1 1 1 1 1\n@ 60 NS ns.example.net.\n"
    zone += f"; {'x' * 1000}\n" * 3000 + "last 60 A 192.0.2.77\n"
    target, headers = f"/v1/zones/big{https_port}.test/file", as_administrator(node)
    upload = headers | {"Content-Type": "text/dns"}
    response, reply = request(https_port, STRANGER, "PUT", target, upload, zone.encode())
    assert response.status == 200, reply
    assert b"192.0.2.77" in request(https_port, STRANGER, "GET", target, headers)[1]


def test_an_escaped_slash_stays_part_of_a_name(node, https_port):
    """Names of classless reverse zones have slashes (RFC 2317)."""
    target, body = "/v1/rrsets/0%2F25.example.com/TXT", b'{"records": ["text"]}'
    response, reply = request(https_port, STRANGER, "PUT", target, as_administrator(node), body)
    assert response.status == 200, reply


def test_events_are_not_held_back(node, https_port):
    with closing(connect(https_port, INSIDER)) as connection:
        connection.sock.settimeout(8)
        connection.request("GET", "/v1/events", headers=log_in(node, https_port, INSIDER))
        response = connection.getresponse()
        assert response.status == 200
        assert response.readline()


@pytest.mark.needs("nginx")
@pytest.mark.parametrize("address", ["127.0.0.1", "127.0.0.2"], ids=["listed", "unlisted"])
def test_a_bare_proxy_pass_allows_a_login_but_has_no_rights_of_loopback(node, tmp_path, address):
    text = f"""server {{
        listen 443 ssl; proxy_bind {address};
        ssl_certificate /etc/ssl/{HOST}.pem; ssl_certificate_key /etc/ssl/{HOST}.pem;
        location /dns-query {{ proxy_pass https://127.0.0.1:8053; }}
        location / {{ proxy_pass http://127.0.0.1:8080; }}
    }}"""
    log = node.cluster.processes[0].err
    position = log.position()
    with proxy("nginx", text, node, tmp_path) as ports:
        assert not ask(ports[443], STRANGER, question(), {}).answer
        assert not may_change(ports[443], STRANGER, log_in(node, ports[443], STRANGER))
    log.wait_for(rf"{address} .*http\.proxies", position)


@pytest.mark.needs("haproxy")
@pytest.mark.parametrize("version", ["send-proxy-v2", "send-proxy"])
def test_tcp_and_tls_see_the_client_in_the_proxy_header(node, tmp_path, version):
    text = example("haproxy", 1).replace("send-proxy-v2", version)
    keys = dns.tsigkeyring.from_text({"ddns": ("hmac-sha256", node.key)})
    with proxy("haproxy", text, node, tmp_path) as ports:
        for source, expected in ((INSIDER, dns.rcode.NOERROR), (STRANGER, dns.rcode.REFUSED)):
            update = dns.update.UpdateMessage("example.com", keyring=keys)
            update.replace("updated", 60, "A", "192.0.2.8")
            transfer = dns.message.make_query("example.com", "AXFR")
            transfer.use_tsig(keys)
            for message in (question(), update, transfer):
                reply = dns.query.tcp(message, "127.0.0.1", TIMEOUT_S, ports[53], source)
                assert (reply.rcode() == dns.rcode.NOERROR) == (source == INSIDER), message
            reply = dns.query.tls(
                question(), "127.0.0.1", TIMEOUT_S, ports[853], source, ssl_context=UNVERIFIED
            )
            assert reply.rcode() == expected


@pytest.mark.needs("haproxy")
def test_a_device_with_its_id_in_the_server_name_gets_its_own_rules(node, tmp_path):
    with proxy("haproxy", example("haproxy", 1), node, tmp_path) as ports:
        tls = {"ssl_context": UNVERIFIED, "server_hostname": f"{DEVICE_ID}.{HOST}"}
        query = question(BLOCKED, "A")
        assert is_blocked(dns.query.tls(query, "127.0.0.1", TIMEOUT_S, ports[853], STRANGER, **tls))


@pytest.mark.needs("nginx-stream")
def test_nginx_names_the_client_in_every_datagram_and_frees_its_connections(node, tmp_path):
    with proxy("nginx-stream", example("nginx", 1), node, tmp_path) as ports:
        for source in (INSIDER, STRANGER):
            with socket.socket(type=socket.SOCK_DGRAM) as link:
                link.bind((source, 0))
                link.settimeout(TIMEOUT_S)
                for _ in range(NGINX_CONNECTIONS):
                    # Stub resolvers send two queries from one port without waiting.
                    for _ in range(2):
                        link.sendto(question().to_wire(), ("127.0.0.1", ports[53]))
                    for _ in range(2):
                        reply = dns.message.from_wire(link.recv(4096))
                        assert bool(reply.answer) == (source == INSIDER)


@pytest.mark.needs("dnsdist")
def test_dnsdist_names_the_client_over_udp_and_tcp(node, tmp_path):
    with proxy("dnsdist", example("lua"), node, tmp_path) as ports:
        for send in (dns.query.udp, dns.query.tcp):
            for source in (INSIDER, STRANGER):
                reply = send(question(), "127.0.0.1", TIMEOUT_S, ports[53], source)
                assert bool(reply.answer) == (source == INSIDER)


@pytest.mark.parametrize(
    ("source", "client", "is_allowed"),
    [("127.0.0.1", INSIDER, True), ("127.0.0.1", STRANGER, False), (INSIDER, INSIDER, False)],
)
def test_the_ports_of_the_node_read_the_proxy_header_too(node, source, client, is_allowed):
    def exchange(port: int, text: str) -> bytes:
        with socket.create_connection(("127.0.0.1", port), TIMEOUT_S, (source, 0)) as link:
            link.sendall(f"PROXY TCP4 {client} 127.0.0.1 4711 80\r\n{text}".encode())
            with suppress(ConnectionResetError):
                return link.recv(4096)
        return b""

    assert (exchange(node.ports[8300], "kv ping\n") == b"PONG") == is_allowed
    head = f"Host: a\r\nAuthorization: Bearer {node.token}\r\n\r\n"
    reply = exchange(node.ports[8080], f"GET /v1/zones/example.com HTTP/1.1\r\n{head}")
    assert reply.startswith(b"HTTP/1.1 200") == is_allowed
    reply = exchange(node.ports[9153], "GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n")
    assert reply.startswith(b"HTTP/1.1 200") == (source == "127.0.0.1")


@pytest.mark.parametrize(
    ("port", "target"),
    [
        (8080, "/v1/zones/example.com"),
        (8080, "/api/v1/servers/localhost/zones/example.com."),
        (2222, "/CMD_API_DNS_ADMIN?action=exists&domain=example.com"),
    ],
)
def test_no_interface_believes_an_unlisted_proxy(node, port, target):
    credentials = base64.b64encode(f"local:{node.token}".encode()).decode()

    def status(source: str, headers: dict[str, str]) -> int:
        headers = {"Authorization": f"Basic {credentials}", **headers}
        return request(node.ports[port], source, "GET", target, headers, is_secure=False)[0].status

    assert status(INSIDER, {}) == status("127.0.0.1", {"Forwarded": f"for={INSIDER}"}) == 200
    assert status("127.0.0.1", {"Forwarded": f"for={STRANGER}"}) != 200
    for headers in (*FORGED[1:], {"Via": "1.1 proxy"}):
        assert status(INSIDER, headers) != 200
