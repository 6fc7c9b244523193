"""What a transfer over TLS offers in its handshake (RFC 9103 section 7, RFC 6066 section 3)."""

import socket
import ssl
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest

from dns_node.config.secondary_section import PIN
from dns_node.transfers.client import Primary, TransferError, fetch_soa
from dns_node.wire.names import parse_name
from tests.end_to_end.primaries import NAME, make_certificate
from tests.worlds import WORLD

ANY_PIN = f"{PIN}{'A' * 43}="


def shake_hands(folder, certificate, version=ssl.TLSVersion.TLSv1_3):
    """Return the server names that a server of *version* hears, and the ALPN of the connections
    that it completes."""
    make_certificate(folder)
    context, names, protocols = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), [], []
    context.load_cert_chain(folder / "cert.pem", folder / "key.pem")
    context.maximum_version, context.num_tickets = version, 0
    context.set_alpn_protocols(["dot"])
    context.sni_callback = lambda _socket, name, _context: names.append(name)
    with socket.create_server(("127.0.0.1", 0)) as server, ThreadPoolExecutor(1) as pool:
        server.settimeout(30)
        primary = Primary(*server.getsockname(), certificate)
        asking = pool.submit(fetch_soa, parse_name("example."), primary, world=WORLD)
        with (
            server.accept()[0] as plain,
            suppress(OSError),
            context.wrap_socket(plain, server_side=True) as connection,
        ):
            protocols.append(connection.selected_alpn_protocol())
        assert isinstance(asking.exception(), TransferError)
    return names, protocols


@pytest.mark.parametrize(
    ("certificate", "name"), [(NAME, NAME), (ANY_PIN, None), ("127.0.0.1", None)]
)
def test_the_server_name_is_a_host_name_or_absent(tmp_path, certificate, name):
    assert shake_hands(tmp_path, certificate)[0] == [name]


def test_it_takes_tls_1_3_and_offers_dot(tmp_path):
    assert shake_hands(tmp_path, ANY_PIN)[1] == ["dot"]
    assert shake_hands(tmp_path, ANY_PIN, ssl.TLSVersion.TLSv1_2)[1] == []
