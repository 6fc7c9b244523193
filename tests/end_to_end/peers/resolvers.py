"""Starts a node, its peers, and the forwarders on either side of them, in a namespace.

All keep their default settings, as far as these work in a generated Internet.
"""

import contextlib
import os
import subprocess
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.hierarchy.namespace import Namespace
from tests.end_to_end.peers.internet import Internet

NEEDS = ("root", "netns", "ipv6", "unbound", "named", "pdns_recursor")
UPSTREAM_NAME = "upstream.example"
PEERS_TREE = os.environ.get("TEST_PEERS_TREE")
"""The root folder of another system, whose programs run instead of the installed ones."""
_ENTER_TREE = """tree=$1 folder=$2; shift 2
mount --rbind /dev "$tree/dev"
mount --rbind /proc "$tree/proc"
mount -t tmpfs tmp "$tree/tmp"
mkdir -p "$tree$folder"
mount --bind "$folder" "$tree$folder"
exec chroot "$tree" "$@"
"""


@dataclass(frozen=True)
class Resolver:
    """A resolver's ports at 127.0.0.1, and the source addresses by which servers recognise it."""

    name: str
    port: int
    validator_port: int
    ipv4: str
    ipv6: str

    @property
    def router(self) -> str:
        """The address of this resolver's own dnsmasq."""
        return f"192.168.{self.ipv4.rpartition('.')[2]}.1"


@dataclass(frozen=True)
class Forwarding:
    """The upstreams of all resolvers. Without any, they resolve from the root."""

    upstreams: tuple[str, ...] = ()
    reserves: tuple[str, ...] = ()
    """Only the node has reserve upstreams."""
    has_router: bool = False
    certificate: Path | None = None
    """If set, the upstreams use TLS with this certificate for `UPSTREAM_NAME`."""

    def addresses(self, resolver: Resolver, tls_suffix: str = "") -> list[str]:
        """Return the addresses that *resolver* forwards to, with *tls_suffix* if they use TLS."""
        if self.has_router:
            return [resolver.router]
        return [each + tls_suffix if self.certificate else each for each in self.upstreams]


@dataclass(frozen=True)
class Additions:
    """Further configuration for the node, BIND and Unbound."""

    settings: dict[str, Any] = field(default_factory=dict)
    zone_files: tuple[Path, ...] = ()
    bind_options: str = ""
    bind_views: tuple[str, ...] = ("",)
    """The statements of each view."""
    unbound: str = ""


NODE = Resolver("node", 531, 541, "198.18.0.1", "2001:db8::1")
UNBOUND = Resolver("Unbound", 532, 542, "198.18.0.2", "2001:db8::2")
BIND = Resolver("BIND", 533, 543, "198.18.0.3", "2001:db8::3")
RECURSOR = Resolver("Recursor", 534, 544, "198.18.0.4", "2001:db8::4")
KNOT = Resolver("Knot", 535, 545, "198.18.0.5", "2001:db8::5")
PEERS = (UNBOUND, BIND, RECURSOR)
RESOLVERS = (NODE, *PEERS)
ALL_RESOLVERS = (*RESOLVERS, KNOT)
"""Knot Resolver takes part only in the comparison of faults."""
NO_FORWARDING = Forwarding()
NO_ADDITIONS = Additions()


@contextlib.contextmanager
def running(
    namespace: Namespace,
    internet: Internet,
    folder: Path,
    workers: int,
    peers: Iterable[Resolver] = PEERS,
    forwarding: Forwarding = NO_FORWARDING,
    additions: Additions = NO_ADDITIONS,
) -> Iterator[Cluster]:
    """Run a node and *peers* while the context is open, and yield the node before it is ready."""
    (folder / "hints").write_text(internet.hints)
    (folder / "anchor").write_text(f". 3600 IN DS {internet.anchor}\n")
    configure = {
        UNBOUND: partial(_unbound, additions=additions),
        BIND: partial(_bind, additions=additions),
        RECURSOR: _recursor,
        KNOT: _knot,
    }
    commands = [configure[peer](folder, internet, forwarding) for peer in peers]
    node = _node(folder, workers, forwarding, additions)
    node.wrapper = list(namespace.prefix)
    try:
        node.start(0, zones=list(additions.zone_files))
        with running_programs(namespace, folder, commands):
            yield node
    finally:
        node.stop()


def running_validators(namespace: Namespace, folder: Path) -> contextlib.AbstractContextManager:
    """Return a context that runs a validating forwarder as a client of each resolver."""
    return running_programs(namespace, folder, [_validator(folder, each) for each in RESOLVERS])


def running_router(
    namespace: Namespace, folder: Path, resolver: Resolver, upstreams: Iterable[str]
) -> contextlib.AbstractContextManager:
    """Return a context that runs dnsmasq between *resolver* and *upstreams*."""
    namespace.add(resolver.router)
    path = folder / f"dnsmasq-{resolver.name}.conf"
    servers = "\n".join(f"server={each}@{resolver.ipv4}" for each in upstreams)
    path.write_text(f"""listen-address={resolver.router}
bind-interfaces
no-resolv
no-hosts
pid-file=
log-facility=-
{servers}
""")
    return running_programs(namespace, folder, [["dnsmasq", "-k", "-C", str(path)]])


@contextlib.contextmanager
def running_programs(
    namespace: Namespace, folder: Path, commands: list[list[str]]
) -> Iterator[None]:
    """Run *commands* while the context is open. Their output goes to the file `log`."""
    prefix = list(namespace.prefix)
    if PEERS_TREE:
        prefix += ["unshare", "--mount", "sh", "-ec", _ENTER_TREE, "sh", PEERS_TREE, str(folder)]
    with contextlib.ExitStack() as stack:
        log = stack.enter_context((folder / "log").open("ab"))
        for command in commands:
            process = subprocess.Popen(
                [*prefix, *command], stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )
            stack.callback(process.wait)
            stack.callback(process.kill)
        yield


def _node(folder: Path, workers: int, forwarding: Forwarding, additions: Additions) -> Cluster:
    recursion: dict[str, Any] = {
        "root_hints": f"{folder}/hints",
        "trust_anchors": f"{folder}/anchor",
        **additions.settings.get("recursion", {}),
    }
    if upstreams := forwarding.addresses(NODE, f":853#{UPSTREAM_NAME}"):
        recursion.update(
            mode="forwarding", upstreams=upstreams, reserve_upstreams=forwarding.reserves
        )
    settings = {
        **additions.settings,
        "access": {"recursion": ["127.0.0.0/8"]},
        "recursion": recursion,
    }
    listener = {"query_loc": f"127.0.0.1:{NODE.port}"}
    node = Cluster(folder / "node", 1, workers, settings, {0: listener})
    if forwarding.certificate:
        node.variables[0] = {"SSL_CERT_FILE": str(forwarding.certificate)}
    return node


def _unbound(
    folder: Path, internet: Internet, forwarding: Forwarding, additions: Additions
) -> list[str]:
    lines = [f"outgoing-interface: {UNBOUND.ipv4}", f"outgoing-interface: {UNBOUND.ipv6}"]
    if forwarding.certificate:
        lines += [f'tls-cert-bundle: "{forwarding.certificate}"', "tls-upstream: yes"]
    if upstreams := forwarding.addresses(UNBOUND, f"@853#{UPSTREAM_NAME}"):
        lines += ["forward-zone:", 'name: "."', *(f"forward-addr: {each}" for each in upstreams)]
    return _unbound_at(folder, UNBOUND.port, "\n".join([*lines, additions.unbound]))


def _unbound_at(folder: Path, port: int, lines: str) -> list[str]:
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
    return _unbound_at(folder, resolver.validator_port, lines)


def _bind(
    folder: Path, internet: Internet, forwarding: Forwarding, additions: Additions
) -> list[str]:
    fields, _, digest = internet.anchor.to_text().rpartition(" ")
    upstreams = "; ".join(forwarding.addresses(BIND))
    forwarders = f"forward only; forwarders {{ {upstreams}; }};" if upstreams else ""
    views = "\n".join(
        f'view v{number} {{ zone "." {{ type hint; file "hints"; }}; {statements} }};'
        for number, statements in enumerate(additions.bind_views)
    )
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
    {forwarders}
    {additions.bind_options}
}};
controls {{ }};
trust-anchors {{ . static-ds {fields} "{digest}"; }};
{views}
""")
    return ["named", "-g", "-n", "1", "-c", str(path)]


def _recursor(folder: Path, internet: Internet, forwarding: Forwarding) -> list[str]:
    upstreams = ";".join(forwarding.addresses(RECURSOR, ":853"))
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
ignore-unknown-settings=enable-old-settings
forward-zones-recurse={f".={upstreams}" if upstreams else ""}
""")
    # Since version 5.2, this file format needs an option that older versions don't know.
    return ["pdns_recursor", f"--config-dir={folder}", "--enable-old-settings=yes"]


def _knot(folder: Path, internet: Internet, forwarding: Forwarding) -> list[str]:
    action = "FORWARD"
    targets = [f"'{each}'" for each in forwarding.addresses(KNOT)]
    if forwarding.certificate:
        action = "TLS_FORWARD"
        identity = f"hostname = '{UPSTREAM_NAME}', ca_file = '{forwarding.certificate}'"
        targets = [f"{{ {each}, {identity} }}" for each in targets]
    rule = f"policy.add(policy.all(policy.{action}({{ {', '.join(targets)} }})))"
    path = folder / "kresd.conf"
    path.write_text(f"""net.listen('127.0.0.1', {KNOT.port})
net.outgoing_v4('{KNOT.ipv4}')
net.outgoing_v6('{KNOT.ipv6}')
cache.size = 32 * MB
trust_anchors.remove('.')
trust_anchors.add('. DS {internet.anchor}')
modules.load('hints > iterate')
hints.root_file('{folder}/hints')
{rule if targets else ""}
""")
    return ["kresd", "-n", "-c", str(path), str(folder)]
