"""The operator accepts an API server whose certificate authority states no key usage."""

import socket
import ssl
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.end_to_end.cluster import ROOT

pytestmark = [pytest.mark.long, pytest.mark.needs("openssl")]

CLIENTS = """
import asyncio, socket, sys, kopf
from lightkube.config.client_adapter import verify_cluster
from lightkube.config.models import Cluster, User
from dns_node_operator import handlers

handlers.RecordController = object
asyncio.run(handlers.start(settings=kopf.OperatorSettings(), memo=kopf.Memo()))
for context in (
    kopf.ConnectionInfo(server="", ca_path="ca.pem").as_ssl_context(),
    verify_cluster(Cluster(server="", certificate_auth="ca.pem"), User(), str),
):
    with socket.create_connection(("127.0.0.1", int(sys.argv[1]))) as connection:
        context.wrap_socket(connection, server_hostname="api.test").recv(1)
"""


def test_both_clients_of_the_operator_accept_a_plain_authority(tmp_path):
    new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2"
    for options in (
        "-subj /CN=authority -keyout ca.key -out ca.pem",
        "-subj /CN=api -CA ca.pem -CAkey ca.key -keyout api.pem -out api.pem "
        "-addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:api.test",
    ):
        subprocess.run(f"{new} {options}".split(), cwd=tmp_path, check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "api.pem")

    def serve():
        for _ in range(2):
            with context.wrap_socket(server.accept()[0], server_side=True) as connection:
                connection.send(b".")

    with socket.create_server(("127.0.0.1", 0)) as server, ThreadPoolExecutor() as pool:
        server.settimeout(120)
        pool.submit(serve)
        command = sys.executable, "-c", CLIENTS, str(server.getsockname()[1])
        variables = {"PYTHONPATH": str(ROOT / "deploy/operator")}
        subprocess.run(command, cwd=tmp_path, env=variables, check=True)
