"""The network namespace, and the servers in it that the resolvers ask."""

import contextlib
import ctypes
import re
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from scripts.benchmarks import machine
from scripts.benchmarks.browsing import home
from scripts.benchmarks.browsing.internet import NETWORK, SHORT_TTL_S, SIGNED_NAME, Host
from scripts.benchmarks.browsing.resolvers import (
    UPSTREAM_ADDRESS,
    UPSTREAM_NAME,
    Environment,
    unbound_server_clause,
)
from scripts.benchmarks.server import Server, make_directory, write_file

_CLONE_NEWNET = 0x40000000


def enter_namespace() -> None:
    """Move this process into a new network namespace, which has no link to the outside."""
    if ctypes.CDLL(None).unshare(_CLONE_NEWNET):
        sys.exit("bench: cannot create a network namespace. Run it as root.")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    subprocess.run(["ip", "address", "add", str(NETWORK), "dev", "lo"], check=True)
    home.add_neighbours()


@contextlib.contextmanager
def name_servers(
    environment: Environment, processor: int, *, is_relayed: bool = False
) -> Iterator[list[Server]]:
    """Yield an NSD for each host of the Internet. If *is_relayed*, their addresses stay free."""
    with contextlib.ExitStack() as stack:
        for address in () if is_relayed else environment.internet.dead_addresses:
            # Without a socket, an ICMP error would spare the resolver the timeout.
            stack.enter_context(socket.socket(type=socket.SOCK_DGRAM)).bind((address, 53))
        servers = []
        for name, host in environment.internet.hosts.items():
            served = Host([], host.zones) if is_relayed else host
            servers.append(_start_nsd(served, environment.directory / f"nsd-{name}", processor))
            stack.callback(servers[-1].stop)
        yield servers


def _start_nsd(host: Host, directory: Path, processor: int) -> Server:
    server = Server("nsd", machine.free_port(), str(processor), make_directory(directory))
    # `Server` waits for an answer at 127.0.0.1, so NSD listens there too.
    text = f"""server:
  username: ""
  database: ""
  pidfile: ""
  xfrdfile: ""
  xfrdir: "{directory}"
  zonelistfile: ""
  rrl-ratelimit: 0
  ip-address: 127.0.0.1@{server.port}
"""
    text += "".join(f"  ip-address: {address}\n" for address in host.addresses)
    for origin, path in host.zones.items():
        text += f'zone:\n  name: "{origin}"\n  zonefile: "{path}"\n'
    _start(server, text, f"ns0.{next(reversed(host.zones))}".rstrip("."))
    return server


def start_upstream(environment: Environment, processor: int) -> Server:
    """Start the Unbound to which resolvers forward, over UDP or TLS."""
    directory = make_directory(environment.directory / "upstream")
    server = Server("unbound", machine.free_port(), str(processor), directory)
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
         "-nodes", "-subj", f"/CN={UPSTREAM_NAME}", "-keyout", environment.key,
         "-addext", f"subjectAltName=DNS:{UPSTREAM_NAME}", "-out", environment.certificate],
        capture_output=True, check=True,
    )  # fmt: skip
    # It answers from its cache with constant TTLs, so that the order of the runs does not matter.
    text = f"""{unbound_server_clause(server, environment.internet)}
  interface: {UPSTREAM_ADDRESS}@53
  interface: {UPSTREAM_ADDRESS}@853
  access-control: {NETWORK} allow
  tls-service-key: "{environment.key}"
  tls-service-pem: "{environment.certificate}"
  incoming-num-tcp: 200
  serve-original-ttl: yes
  serve-expired: yes
  serve-expired-reply-ttl: {SHORT_TTL_S}
"""
    _start(server, text, SIGNED_NAME)
    return server


def start_forwarder(environment: Environment, processor: int, port: int) -> Server:
    """Start an Unbound at *port* of 127.0.0.1 that prefers the nearest name servers."""
    directory = make_directory(environment.directory / "forwarder")
    server = Server("unbound", port, str(processor), directory)
    text = unbound_server_clause(server, environment.internet)
    _start(server, f"{text}  fast-server-permil: 900\n  fast-server-num: 1\n", SIGNED_NAME)
    return server


def _start(server: Server, config: str, probe: str) -> None:
    """Start NSD or Unbound with a control socket; both use the same syntax."""
    config += "remote-control:\n  control-enable: yes\n"
    config += f'  control-interface: "{server.directory}/control"\n'
    server.start([server.name, "-d", "-c", write_file(server.directory / "config", config)], probe)


def count_queries(servers: list[Server]) -> int:
    """Return the number of queries that *servers* have received since their start."""
    count = 0
    for server in servers:
        words = [f"{server.name}-control", "-c", str(server.directory / "config"), "stats_noreset"]
        text = subprocess.check_output(words, text=True)
        count += int(re.findall(r"(?m)^(?:total\.)?num\.queries=(\d+)", text)[0])
    return count
