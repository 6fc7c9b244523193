"""The servers of each set-up, in a network namespace with an upstream and a block list."""

import contextlib
import json
import os
import shutil
import subprocess
import sys
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path

from scripts.benchmarks import machine
from scripts.benchmarks.browsing.network import enter_namespace
from scripts.benchmarks.server import Server, make_directory, published, write_file

PORTS = {"query": 5300, "http": 5380, "raft": 4321}
ENCRYPTED_PORTS = {"tls": 8530, "https": 4430}
ZONES = [f"zone{number}.example" for number in range(100)]
HOSTS = [f"host{number}" for number in range(18)]

_UPSTREAM = "127.0.0.20"
_APEX = "$TTL 3600\n@ SOA ns hostmaster 1 3600 600 864000 3600\n@ NS ns\nns A 127.0.0.1\n"
_UNBOUND = """server:
  username: ""
  chroot: ""
  directory: "."
  pidfile: ""
  use-syslog: no
  do-not-query-localhost: no
  root-hints: ../hints
"""


@dataclass(frozen=True)
class Site:
    """The surroundings of the servers. The list of the *blocked* names is at *list_url*."""

    directory: Path
    blocked: list[str]
    list_url: str

    def publish_list(self, *more: str) -> None:
        """Publish a new version of the list, with *more* names."""
        path, draft = self.directory / "hosts", self.directory / "hosts.new"
        draft.write_text(_lines("0.0.0.0 {}", [*self.blocked, *more]))
        if path.exists():  # If-Modified-Since compares whole seconds.
            modified_s = path.stat().st_mtime + 1
            os.utime(draft, (modified_s, modified_s))
        draft.replace(path)

    def new_server(self, name: str, port: int = PORTS["query"]) -> Server:
        """Return a server with an empty directory, which may use all processors."""
        processors = ",".join(map(str, os.sched_getaffinity(0)))
        return Server(name, port, processors, make_directory(self.directory / name))


@contextlib.contextmanager
def open_site(blocked_count: int) -> Iterator[Site]:
    """Enter a network namespace, and yield a site whose upstream has an address for every name."""
    for program in ("dnsperf", "ip", "openssl", "unbound"):
        if not shutil.which(program):
            sys.exit(f"bench: {program} is not installed")
    enter_namespace()
    blocked = [f"ads{number}.tracker{number // 3}.example" for number in range(blocked_count)]
    with machine.workplace() as directory, published(directory / "hosts") as url:
        site = Site(directory, blocked, url)
        site.publish_list()
        write_file(directory / "hints", f". 3600 NS ns.\nns. 3600 A {_UPSTREAM}\n")
        upstream = site.new_server("upstream", machine.free_port())
        with running(upstream, _upstream(upstream)):
            yield site


@contextlib.contextmanager
def running(server: Server, words: list[str], **environment: str) -> Iterator[None]:
    """Run *server* with the command *words*. After a failure, show the end of its log."""
    try:
        server.start(words, f"{HOSTS[0]}.{ZONES[-1]}", environment)
        yield
    except Exception:
        print((server.directory / "log").read_text()[-3000:], file=sys.stderr)
        raise
    finally:
        server.stop()


def write_zone(directory: Path, zone: str) -> str:
    """Write a zone file with the `HOSTS`, and return its path."""
    text = f"$ORIGIN {zone}.\n{_APEX}" + _lines("{} A 192.0.2.1", HOSTS)
    return write_file(directory / zone, text)


def dns_node(
    site: Site, server: Server, setup: str, workers: int, ports: dict[str, int] = PORTS
) -> list[str]:
    """Configure dns-node for *setup*, and return its command."""
    is_home = setup.startswith("home")
    config = {
        "nodes": {"0": {f"{kind}_loc": f"127.0.0.1:{port}" for kind, port in ports.items()}},
        "data_dir": str(server.directory / "data"),
        "workers": workers,
        "recursion": {
            "mode": "forwarding",
            "upstreams": [f"{_UPSTREAM}:853" if setup == "home+devices" else _UPSTREAM],
            "validation": False,
            "fallback": False,
            "root_hints": str(site.directory / "hints"),
            "policy": {"block_lists": [site.list_url] if is_home else []},
        },
        "logging": {"keep_queries": is_home},
        "transfers": {"notify_ns": False},
        "zone_files": [write_zone(server.directory, zone) for zone in ZONES if setup == "zones"],
    }
    path = write_file(server.directory / "dns-config.json", json.dumps(config))
    return [str(machine.HOME / "dns-node"), "-n", "0", "-c", path]


def unbound(site: Site, server: Server, _setup: str, workers: int) -> list[str]:
    """Configure Unbound for the set-up ``home``, and return its command."""
    text = f"""{_UNBOUND}
  interface: 127.0.0.1@{server.port}
  num-threads: {workers}
  log-replies: yes
"""
    text += _lines('  local-zone: "{}" always_nxdomain', site.blocked)
    text += f'forward-zone:\n  name: "."\n  forward-addr: {_UPSTREAM}\n'
    return ["unbound", "-d", "-c", write_file(server.directory / "config", text)]


def named(site: Site, server: Server, setup: str, workers: int) -> list[str]:
    """Configure BIND for *setup*, and return its command."""
    if setup == "zones":
        options = ""
        for zone in ZONES:
            write_zone(server.directory, zone)
        signed = 'type primary; file "{0}"; dnssec-policy default; inline-signing yes;'
        zones = _lines('zone "{0}" {{ ' + signed + " }};", ZONES)
    else:
        options = 'querylog yes; response-policy { zone "rpz"; };'
        write_file(server.directory / "rpz", _APEX + _lines("{} CNAME .", site.blocked))
        zones = 'zone "rpz" { type primary; file "rpz"; };'
    text = f"""controls {{ }};
options {{
  directory "{server.directory}"; pid-file none; session-keyfile none;
  listen-on port {server.port} {{ 127.0.0.1; }}; listen-on-v6 {{ none; }};
  forward only; forwarders {{ {_UPSTREAM}; }}; dnssec-validation no; notify no;
  {options}
}};
zone "." {{ type hint; file "../hints"; }};
{zones}
"""
    return ["named", "-g", "-n", str(workers), "-c", write_file(server.directory / "config", text)]


def dnsmasq(site: Site, server: Server, _setup: str, _workers: int) -> list[str]:
    """Configure dnsmasq for the set-up ``home``, and return its command."""
    text = f"""port={server.port}
listen-address=127.0.0.1
bind-interfaces
user=root
pid-file=
no-resolv
no-hosts
server={_UPSTREAM}
cache-size=10000
log-facility=-
log-queries
"""
    text += _lines("address=/{}/", site.blocked)
    return ["dnsmasq", "-k", "-C", write_file(server.directory / "config", text)]


def _upstream(server: Server) -> list[str]:
    request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
    request += " -subj /CN=upstream -keyout key -out certificate"
    subprocess.run(request.split(), cwd=server.directory, capture_output=True, check=True)
    text = f"""{_UNBOUND}
  interface: 127.0.0.1@{server.port}
  interface: {_UPSTREAM}@53
  interface: {_UPSTREAM}@853
  incoming-num-tcp: 200
  tls-service-key: key
  tls-service-pem: certificate
  local-zone: "." redirect
  local-data: ". 300 A 192.0.2.99"
  local-data: ". 300 AAAA 2001:db8::1"
"""
    return ["unbound", "-d", "-c", write_file(server.directory / "config", text)]


def _lines(template: str, names: Iterable[str]) -> str:
    return "".join(template.format(name) + "\n" for name in names)
