"""Starts a node, its three peers, and a validating forwarder behind each, in a namespace.

All keep their default settings, as far as these work in a generated Internet.
"""

import contextlib
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.hierarchy.namespace import Namespace
from tests.end_to_end.peers.internet import Internet

NEEDS = ("root", "netns", "ipv6", "unbound", "named", "pdns_recursor")


@dataclass(frozen=True)
class Resolver:
    """A resolver's ports at 127.0.0.1, and the source addresses by which servers recognise it."""

    name: str
    port: int
    validator_port: int
    ipv4: str
    ipv6: str


NODE = Resolver("node", 531, 541, "198.18.0.1", "2001:db8::1")
UNBOUND = Resolver("Unbound", 532, 542, "198.18.0.2", "2001:db8::2")
BIND = Resolver("BIND", 533, 543, "198.18.0.3", "2001:db8::3")
RECURSOR = Resolver("Recursor", 534, 544, "198.18.0.4", "2001:db8::4")
PEERS = (UNBOUND, BIND, RECURSOR)
RESOLVERS = (NODE, *PEERS)


@contextlib.contextmanager
def running(
    namespace: Namespace, internet: Internet, folder: Path, workers: int
) -> Iterator[Cluster]:
    """Run all resolvers while the context is open, and yield the node. None is ready at once."""
    (folder / "hints").write_text(internet.hints)
    (folder / "anchor").write_text(f". 3600 IN DS {internet.anchor}\n")
    sources = f"outgoing-interface: {UNBOUND.ipv4}\noutgoing-interface: {UNBOUND.ipv6}"
    commands = [
        _unbound(folder, UNBOUND.port, sources),
        _bind(folder, internet),
        _recursor(folder, internet),
        *(_validator(folder, resolver) for resolver in RESOLVERS),
    ]
    with contextlib.ExitStack() as stack:
        node = _node(folder, workers)
        node.wrapper = list(namespace.prefix)
        stack.callback(node.stop)
        node.start(0, zones=[])
        log = stack.enter_context((folder / "log").open("ab"))
        for command in commands:
            process = subprocess.Popen(
                [*namespace.prefix, *command], stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )
            stack.callback(process.wait)
            stack.callback(process.kill)
        yield node


def _node(folder: Path, workers: int) -> Cluster:
    settings = {
        "access": {"recursion": ["127.0.0.0/8"]},
        "recursion": {"root_hints": f"{folder}/hints", "trust_anchors": f"{folder}/anchor"},
    }
    listener = {"query_loc": f"127.0.0.1:{NODE.port}"}
    return Cluster(folder / "node", 1, workers, settings, {0: listener})


def _unbound(folder: Path, port: int, lines: str) -> list[str]:
    path = folder / f"unbound-{port}.conf"
    path.write_text(f"""server:
interface: 127.0.0.1@{port}
username: ""
chroot: ""
pidfile: ""
directory: "{folder}"
use-syslog: no
root-hints: "{folder}/hints"
trust-anchor-file: "{folder}/anchor"
ede: yes
val-log-level: 2
# All sites are asked within a minute, which needs more connections and room than usual.
outgoing-num-tcp: 200
incoming-num-tcp: 200
rrset-cache-size: 64m
msg-cache-size: 32m
{lines}
""")
    return ["unbound", "-d", "-c", str(path)]


def _validator(folder: Path, resolver: Resolver) -> list[str]:
    lines = f"""do-not-query-localhost: no
# Every question has to reach the resolver.
aggressive-nsec: no
harden-below-nxdomain: no
# Slow sites must not make the resolver count as dead.
infra-cache-min-rtt: 3000
unknown-server-time-limit: 3000
infra-host-ttl: 1
forward-zone:
name: "."
forward-addr: 127.0.0.1@{resolver.port}"""
    return _unbound(folder, resolver.validator_port, lines)


def _bind(folder: Path, internet: Internet) -> list[str]:
    fields, _, digest = internet.anchor.to_text().rpartition(" ")
    path = folder / "named.conf"
    path.write_text(f"""options {{
    directory "{folder}";
    pid-file none;
    session-keyfile none;
    listen-on port {BIND.port} {{ 127.0.0.1; }};
    listen-on-v6 {{ none; }};
    query-source address {BIND.ipv4};
    query-source-v6 address {BIND.ipv6};
    allow-recursion {{ 127.0.0.0/8; }};
    dnssec-validation yes;
    max-cache-size 64m;
}};
controls {{ }};
trust-anchors {{ . static-ds {fields} "{digest}"; }};
zone "." {{ type hint; file "hints"; }};
""")
    return ["named", "-g", "-n", "1", "-c", str(path)]


def _recursor(folder: Path, internet: Internet) -> list[str]:
    (folder / "recursor.lua").write_text(f'clearTA()\naddTA(".", "{internet.anchor}")\n')
    (folder / "recursor.conf").write_text(f"""local-address=127.0.0.1:{RECURSOR.port}
query-local-address={RECURSOR.ipv4},{RECURSOR.ipv6}
socket-dir={folder}
hint-file={folder}/hints
lua-config-file={folder}/recursor.lua
dnssec=validate
dont-query=127.0.0.0/8,::1
security-poll-suffix=
disable-syslog=yes
threads=1
""")
    return ["pdns_recursor", f"--config-dir={folder}"]
