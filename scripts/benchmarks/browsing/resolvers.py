"""Configures the resolvers alike: equal workers, validation, and a cache with room for all."""

import contextlib
import json
import re
import sys
import urllib.request
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal, NamedTuple

import dns.flags
import dns.message
import dns.query
import dns.rcode

from dns_node.query_log import kept_queries
from scripts.benchmarks import machine
from scripts.benchmarks.browsing import home
from scripts.benchmarks.browsing.clients import FIRST_ADDRESS, VIEWS, Encryption, encrypted_port
from scripts.benchmarks.browsing.internet import SIGNED_NAME, Internet
from scripts.benchmarks.real_cluster import until
from scripts.benchmarks.server import Server, StartError, make_directory, write_file

OWN = "dns-node"
UPSTREAM_ADDRESS = "198.18.200.1"
UPSTREAM_NAME = "upstream.bench"

_METRICS_LOC = "127.0.0.1:9153"
_QUERY_LOG = "queries.log"


@dataclass(frozen=True)
class Setup:
    """A way to run a resolver."""

    transport: Literal["udp", "tls"] | None = None
    """The transport to the upstream resolver; None to resolve from the root."""
    has_list: bool = False
    has_views: bool = False
    """Whether the block list belongs to the clients' views instead of the whole resolver."""
    has_log: bool = False
    is_home: bool = False
    """Whether dns-node also has the features of `home.py`; the peers don't."""
    has_device_rules: bool = False
    clients: int = 8
    encryption: Encryption | None = None
    """The encrypted transport of the clients; None for UDP."""
    workers: int = 1
    upstreams: tuple[str, ...] = (UPSTREAM_ADDRESS,)
    is_distant: bool = False
    """Whether servers are far away, and each client sends few queries."""


SETUPS = {
    "recursive": Setup(),
    "recursive+list": Setup(has_list=True),
    "forward": Setup("udp"),
    "forward+list": Setup("udp", has_list=True),
    "tls+list": Setup("tls", has_list=True),
    "views+log": Setup(has_list=True, has_views=True, has_log=True),
    "home": Setup("udp", has_list=True, has_views=True, has_log=True, is_home=True),
    "home+rules": Setup(
        "udp",
        has_list=True,
        has_views=True,
        has_log=True,
        is_home=True,
        has_device_rules=True,
        clients=100,
    ),
    "recursive+workers": Setup(workers=4),
    "forward+list+workers": Setup("udp", has_list=True, workers=4),
    "tls+list+workers": Setup("tls", has_list=True, workers=4),
    "tls-clients": Setup(encryption="tls", workers=4),
    "https-clients": Setup(encryption="https", workers=4),
}


@dataclass(frozen=True)
class Environment:
    """The inputs that all resolvers share."""

    directory: Path
    internet: Internet
    blocked: list[str]

    @property
    def certificate(self) -> Path:
        """The self-signed certificate of the upstream resolver."""
        return self.directory / "upstream.pem"

    @property
    def key(self) -> Path:
        """The private key of `certificate`."""
        return self.directory / "upstream.key"

    @property
    def ds_fields(self) -> list[str]:
        """The key tag, algorithm, digest type and digest of the trust anchor."""
        return self.internet.anchor.read_text().split()[-4:]

    def format_list(self, line: str) -> str:
        """Return the block list, with each name put into the template *line*."""
        return "".join(line.format(name[:-1]) + "\n" for name in self.blocked)


@contextlib.contextmanager
def running(
    name: str, setup: Setup, environment: Environment, processors: list[int]
) -> Iterator[Server]:
    """Yield a new resolver once it validates and blocks; raises StartError if it doesn't."""
    directory = make_directory(environment.directory / name)
    server = Server(name, machine.free_port(), ",".join(map(str, processors)), directory)
    configure = _configure_dns_node if name == OWN else PEERS[name].configure
    variables = {"PYTHONPATH": str(machine.HOME), "SSL_CERT_FILE": str(environment.certificate)}
    server.start(configure(server, setup, environment), SIGNED_NAME, variables)
    try:
        until(lambda: _check_ready(server, setup, environment))
        yield server
    finally:
        server.stop()


def _check_ready(server: Server, setup: Setup, environment: Environment) -> None:
    def ask(name: str) -> dns.message.Message:
        query = dns.message.make_query(name, "A", flags=dns.flags.RD | dns.flags.AD)
        return dns.query.udp(query, "127.0.0.1", 2, server.port, source=FIRST_ADDRESS)

    if not ask(SIGNED_NAME).flags & dns.flags.AD:
        raise StartError(f"{server.name} does not validate")
    if setup.has_list and ask(environment.blocked[0]).rcode() != dns.rcode.NXDOMAIN:
        raise StartError(f"{server.name} does not apply the block list")


def read_counters(server: Server) -> Counter[str]:
    """Return the metrics `dns_node_recursion_*` without that prefix; a peer has none."""
    if server.name != OWN:
        return Counter()
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with until(lambda: opener.open(f"http://{_METRICS_LOC}/metrics", timeout=10)) as response:
        found = re.findall(r"(?m)^dns_node_recursion_(\S+) (\S+)$", response.read().decode())
    return Counter({name: int(float(value)) for name, value in found})


def count_logged(server: Server) -> int:
    """Return the number of queries about sites in the query log of *server*."""
    kept = kept_queries.list_files(server.directory / "data" / kept_queries.DIRECTORY)
    paths = [path for path in (server.directory / _QUERY_LOG, *kept) if path.exists()]
    mark = b" query[" if server.name == "dnsmasq" else b""  # It also logs each step.
    lines = (line for path in paths for line in path.read_bytes().splitlines())
    return sum(b"site" in line and mark in line for line in lines)


def _configure_dns_node(server: Server, setup: Setup, environment: Environment) -> list[str]:
    recursion: dict[str, Any] = {
        "root_hints": str(environment.internet.hints),
        "trust_anchors": str(environment.internet.anchor),
        "ipv6": False,
    }
    node = {
        "raft_loc": f"127.0.0.1:{machine.free_port()}",
        "query_loc": f"127.0.0.1:{server.port}",
        "metrics_loc": _METRICS_LOC,
    }
    if setup.encryption:
        node[f"{setup.encryption}_loc"] = f"127.0.0.1:{encrypted_port(server)}"
    config = {
        "nodes": {"0": node},
        "workers": setup.workers,
        "data_dir": str(server.directory / "data"),
        "logging": {"keep_queries": setup.has_log},
        "recursion": recursion,
    }
    if not setup.is_distant:
        # Each client sends hours of browsing within a second.
        recursion["limits"] = {"negative_answers_per_s": 1_000_000}
    if setup.transport:
        suffix = f":853#{UPSTREAM_NAME}" if setup.transport == "tls" else ""
        recursion |= {
            "mode": "forwarding",
            "upstreams": [each + suffix for each in setup.upstreams],
        }
    if setup.has_list:
        hosts = write_file(server.directory / "hosts", environment.format_list("0.0.0.0 {}"))
        policy = {"block_lists": [f"file://{hosts}"]}
        if setup.has_views:
            config["views"] = [{"name": key, "networks": [VIEWS[key]], **policy} for key in VIEWS]
        else:
            recursion["policy"] = policy
    if setup.is_home:
        home.add_features(config, server.directory, setup.clients)
    if setup.has_device_rules:
        home.add_device_rules(config)
    path = write_file(server.directory / "dns-config.json", json.dumps(config))
    return [sys.executable, "-P", "-m", "dns_node", "-n", "0", "-c", path, "-s"]


def unbound_server_clause(server: Server, internet: Internet, workers: int = 1) -> str:
    """Return the configuration of an Unbound that resolves from the root."""
    return f"""server:
  interface: 127.0.0.1@{server.port}
  num-threads: {workers}
  username: ""
  chroot: ""
  directory: "{server.directory}"
  pidfile: ""
  use-syslog: no
  do-ip6: no
  module-config: "validator iterator"
  root-hints: "{internet.hints}"
  trust-anchor-file: "{internet.anchor}"
  prefetch: yes
  msg-cache-size: 64m
  rrset-cache-size: 128m
  key-cache-size: 16m
  outgoing-range: 8192
  num-queries-per-thread: 4096
  so-rcvbuf: 4m
"""


def _configure_unbound(server: Server, setup: Setup, environment: Environment) -> list[str]:
    lines = [unbound_server_clause(server, environment.internet, setup.workers)]
    if setup.encryption:
        lines += [
            f"interface: 127.0.0.1@{encrypted_port(server)}",
            f"{setup.encryption}-port: {encrypted_port(server)}",
            f'tls-service-key: "{environment.key}"',
            f'tls-service-pem: "{environment.certificate}"',
            "incoming-num-tcp: 200",
        ]
    if setup.has_log:
        lines += ["log-replies: yes", f'logfile: "{_QUERY_LOG}"']
    if setup.has_list:
        rules = environment.format_list('local-zone: "{}" always_nxdomain')
        if setup.has_views:
            lines += [f"access-control-view: {network} {name}" for name, network in VIEWS.items()]
            lines += [f'view:\nname: "{name}"\n{rules}' for name in VIEWS]
        else:
            lines.append(rules)
    if setup.transport:
        lines += ["forward-zone:", 'name: "."', *(f"forward-addr: {a}" for a in setup.upstreams)]
    if setup.transport == "tls":
        lines[-1] += f"@853#{UPSTREAM_NAME}"
        lines += [
            "forward-tls-upstream: yes",
            f'server: tls-cert-bundle: "{environment.certificate}"',
        ]
    return ["unbound", "-d", "-c", _write_config(server, lines)]


# Knot Resolver 5 has no query log of its own, other than dnstap and debug output.
_KRESD_LOG = f"""
local file = io.open('{_QUERY_LOG}', 'w')
package.preload['kres_modules.query_log'] = function ()
  return {{ layer = {{ finish = function (state, request)
    if request.qsource.addr ~= nil and request.answer ~= nil then
      local answer = request.answer
      file:write(os.time(), ' ', tostring(request.qsource.addr), ' ',
        kres.dname2str(answer:qname()), ' ', answer:qtype(), ' ', answer:rcode(), '\\n')
    end
    return state
  end }} }}
end
modules.load('query_log')
"""


def _configure_kresd(server: Server, setup: Setup, environment: Environment) -> list[str]:
    lines = [
        f"net.listen('127.0.0.1', {server.port}, {{ kind = 'dns' }})",
        "net.ipv6 = false",
        "cache.size = 192 * MB",
        "trust_anchors.remove('.')",
        f"trust_anchors.add_file('{environment.internet.anchor}', true)",
        "modules.load('hints > iterate')",
        f"hints.root_file('{environment.internet.hints}')",
    ]
    if setup.has_log:
        lines.append(_KRESD_LOG)
    if setup.has_list:
        rules = write_file(server.directory / "rpz", environment.format_list("{}. 300 CNAME ."))
        lines.append(f"local list = policy.rpz(policy.DENY, '{rules}', false)")
        if setup.has_views:
            lines += ["modules.load('view')", *(f"view:addr('{n}', list)" for n in VIEWS.values())]
        else:
            lines.append("policy.add(list)")
    if setup.transport == "udp":
        upstreams = ", ".join(map(repr, setup.upstreams))
        lines.append(f"policy.add(policy.all(policy.FORWARD({{ {upstreams} }})))")
    elif setup.transport == "tls":
        identity = f"hostname = '{UPSTREAM_NAME}', ca_file = '{environment.certificate}'"
        action = f"policy.TLS_FORWARD({{{{ '{UPSTREAM_ADDRESS}', {identity} }}}})"
        lines.append(f"policy.add(policy.all({action}))")
    if setup.is_distant:
        lines.append("cache.min_ttl(1)")  # The default of 5 seconds would prolong the short TTLs.
    words = ["kresd", "-n", "-c", _write_config(server, lines), str(server.directory)]
    if setup.workers == 1:
        return words
    # Each worker is a program of its own. The first creates the cache that they share.
    others = '"$@" & ' * (setup.workers - 1)
    script = f"""trap 'kill $(jobs -p); wait; exit' TERM; "$@" & sleep 1; {others}wait"""
    return ["bash", "-c", script, "kresd", *words]


def _configure_bind(server: Server, setup: Setup, environment: Environment) -> list[str]:
    tag, algorithm, digest_type, digest = environment.ds_fields
    forwarding = f"forward only; forwarders {{ {'; '.join(setup.upstreams)}; }};"
    text = f"""options {{
  directory "{server.directory}";
  pid-file none;
  session-keyfile none;
  listen-on port {server.port} {{ 127.0.0.1; }};
  allow-recursion {{ 127.0.0.0/8; }};
  dnssec-validation yes;
  max-cache-size 192m;
  {forwarding if setup.transport else ""}
}};
controls {{ }};
zone "." {{ type hint; file "{environment.internet.hints}"; }};
trust-anchors {{ . static-ds {tag} {algorithm} {digest_type} "{digest}"; }};"""
    return ["named", "-4", "-g", "-n", str(setup.workers), "-c", _write_config(server, [text])]


def _configure_recursor(server: Server, setup: Setup, environment: Environment) -> list[str]:
    lua = _write_config(server, ["clearTA()", f"addTA('.', '{' '.join(environment.ds_fields)}')"])
    words = [
        "pdns_recursor", f"--config-dir={server.directory}", f"--socket-dir={server.directory}",
        f"--local-port={server.port}", f"--threads={setup.workers}", "--dont-query=",
        f"--hint-file={environment.internet.hints}", f"--lua-config-file={lua}",
        "--dnssec=validate", "--security-poll-suffix=", "--disable-syslog",
    ]  # fmt: skip
    if setup.transport:
        words.append(f"--forward-zones-recurse=.={';'.join(setup.upstreams)}")
    return words


def _configure_dnsmasq(server: Server, setup: Setup, environment: Environment) -> list[str]:
    ds = ",".join(environment.ds_fields)
    lines = [
        f"port={server.port}", "listen-address=127.0.0.1", "bind-interfaces", "pid-file=",
        "no-resolv", "no-hosts", *(f"server={each}" for each in setup.upstreams),
        "dnssec", f"trust-anchor=.,{ds}", "cache-size=200000", "cache-rr=ANY",
        "dns-forward-max=4096",
    ]  # fmt: skip
    if setup.has_log:
        lines += ["log-queries", f"log-facility={server.directory / _QUERY_LOG}"]
    else:
        lines.append("log-facility=-")
    if setup.has_list:
        lines.append(environment.format_list("address=/{}/"))
    return ["dnsmasq", "-k", "-C", _write_config(server, lines)]


def _write_config(server: Server, lines: list[str]) -> str:
    return write_file(server.directory / "config", "\n".join([*lines, ""]))


class Peer(NamedTuple):
    """A resolver to compare with."""

    title: str
    version_option: str
    configure: Callable[[Server, Setup, Environment], list[str]]
    """Writes the configuration, and returns the command line."""
    transports: tuple[str | None, ...] = (None, "udp", "tls")
    has_workers: bool = True
    has_encrypted_listeners: bool = False

    def supports(self, setup: Setup) -> bool:
        """Return whether `configure` can give the peer *setup*."""
        if setup.encryption and not self.has_encrypted_listeners:
            return False
        if setup.workers > 1 and not self.has_workers:
            return False
        return setup.transport in self.transports


PEERS = {
    "unbound": Peer("Unbound", "-V", _configure_unbound, has_encrypted_listeners=True),
    "kresd": Peer("Knot Resolver", "-V", _configure_kresd),
    "dnsmasq": Peer("dnsmasq", "-v", _configure_dnsmasq, ("udp",), has_workers=False),
    "named": Peer("BIND", "-v", _configure_bind, (None, "udp")),
    "pdns_recursor": Peer("PowerDNS Recursor", "--version", _configure_recursor, (None, "udp")),
}
"""By the name of the program."""
TRAFFIC_PEERS = ["unbound", "kresd", "dnsmasq"]
"""The peers that can be configured for `SETUPS`."""
WAITING_PEERS = ["unbound", "named", "pdns_recursor", "kresd"]
"""The default peers for measuring the clients' waits."""
