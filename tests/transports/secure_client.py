"""Clients of a worker over TLS, and the certificate that they trust."""

import socket
import ssl

from dns_node.config.http_section import Http
from dns_node.transports.server_certificate import FILE_NAME, ServerCertificate
from tests.transports.worker_process import DEADLINE_S
from tests.worlds import WORLD


def make_certificate(directory):
    """Have a node make the certificate for its workers; return the path."""
    (directory / FILE_NAME).unlink(missing_ok=True)
    ServerCertificate(str(directory), ["127.0.0.1"], lambda: Http(None, None, ()), rng=WORLD.rng)
    return directory / FILE_NAME


def trusting(path, version=None, protocols=("dot",)):
    """Return the TLS context of a client that trusts the certificate at *path*."""
    context = ssl.create_default_context(cafile=str(path))
    context.set_alpn_protocols(protocols)
    if version is not None:
        context.minimum_version = context.maximum_version = version
    return context


def connect(worker, kind="tls"):
    """Return a connection on which the handshake has not begun."""
    port = worker.sockets.encrypted[kind][0].port
    return socket.create_connection(("127.0.0.1", port), DEADLINE_S)


def secure(worker, context, plain=None, session=None):
    """Return a connection with TLS."""
    plain = plain or connect(worker)
    return context.wrap_socket(plain, server_hostname="127.0.0.1", session=session)
