"""Generates the zones of a small Internet.

A signed root and three signed top-level domains delegate to many small sites. The name servers of
the sites belong to hosters, and many names are aliases into CDNs.
"""

import ipaddress
import random
import subprocess
from collections import defaultdict
from dataclasses import dataclass, field
from pathlib import Path

NETWORK = ipaddress.ip_network("198.18.0.0/16")
"""The addresses of the name servers, from the range for benchmarks (RFC 2544)."""
SHORT_TTL_S = 2
SIGNED_NAME = "ns0.tla"

_TTL_S = 3600
_DOMAINS = ["tla.", "tlb.", "tlc."]
_HOSTERS = [f"hoster{number}.tlc." for number in range(40)]
_CDNS = {
    "cdns": [f"cdn{number}.tlb." for number in range(7)],
    "edges": [f"edge{number}.tla." for number in range(3)],
}
"""By host. A host that had both ends of an alias would add the target to its reply."""
_LABELS = ["api", "static", "img.assets", "login"]
_SECOND_ALIAS_SHARE = 0.3
_IPV6_SHARE = 0.4
_FIRST_IPV4 = ipaddress.ip_address("240.0.0.1")
_FIRST_IPV6 = ipaddress.ip_address("2001:db8::1")
_NSEC3 = ("-n", "-t", "0")
_OPT_OUT = (*_NSEC3, "-p")


@dataclass(frozen=True)
class Shares:
    """The make-up of the Internet. The defaults are assumptions, not taken from a trace."""

    aliases: float = field(default=0.5, metadata={"of": "subdomains that are aliases into a CDN"})
    signed: float = field(default=0.05, metadata={"of": "sites that are signed"})
    rsa: float = field(default=0.3, metadata={"of": "signed sites with RSA keys"})
    expiring: float = field(default=0.1, metadata={"of": "names whose addresses expire in a run"})
    broken: float = field(default=0.02, metadata={"of": "sites with a dead or lame name server"})


@dataclass
class Host:
    """An authoritative server: its addresses, and its zone files by origin."""

    addresses: list[str] = field(default_factory=list)
    zones: dict[str, Path] = field(default_factory=dict)


@dataclass
class Internet:
    """The generated files, and the names that clients can ask for."""

    hints: Path
    anchor: Path
    hosts: dict[str, Host] = field(default_factory=lambda: defaultdict(Host))
    dead_addresses: list[str] = field(default_factory=list)
    sites: list[list[str]] = field(default_factory=list)
    """The names of each site, beginning with its apex."""
    slow_names: set[str] = field(default_factory=set)
    """The names of the sites with a dead name server."""
    expiring_names: set[str] = field(default_factory=set)
    signed_sites: set[str] = field(default_factory=set)
    addresses: dict[str, set[str]] = field(default_factory=dict)
    """The addresses of each name of a site. No two names have one in common."""


def generate(directory: Path, site_count: int, shares: Shares, seed: int) -> Internet:
    """Write the zones to *directory*. The *seed* determines everything but the keys."""
    return _Builder(directory, shares, random.Random(seed)).build(site_count)


class _Builder:
    """Writes the zones from the bottom up, since a parent needs the DS records of its children."""

    def __init__(self, directory: Path, shares: Shares, rng: random.Random):
        self._directory = directory
        self._shares = shares
        self._rng = rng
        self._internet = Internet(directory / "hints", directory / "anchor")
        self._free_addresses = map(str, NETWORK.hosts())
        self._records: dict[str, list[str]] = defaultdict(list)
        self._glue: dict[str, str] = {}

    def build(self, site_count: int) -> Internet:
        hosters = {
            origin: self._add_servers(origin, "sites", self._rng.choice([2, 2, 3, 4]))
            for origin in _HOSTERS
        }
        broken = self._add_broken_servers()
        for number in range(site_count):
            servers = hosters[self._rng.choice(_HOSTERS)]
            if self._draw(self._shares.broken):
                servers = [*servers, self._rng.choice(broken)]
            self._add_site(f"site{number}.{self._rng.choice(_DOMAINS)}", servers)
        for origin, servers in hosters.items():
            self._write_zone(origin, "sites", servers)
        for host, origins in _CDNS.items():
            for origin in origins:
                self._write_zone(origin, host, self._add_servers(origin, host, 4))
        for origin in _DOMAINS:
            path = self._write_zone(origin, "domains", self._add_servers(origin, "domains", 4))
            self._records["."].append(_sign(path, origin, origin == "tlb.", _OPT_OUT))
        servers = self._add_servers(".", "root", 4)
        self._internet.hints.write_text("\n".join([*self._delegation(".", servers), ""]))
        self._internet.anchor.write_text(_sign(self._write_zone(".", "root", servers), ".", True))
        return self._internet

    def _draw(self, share: float) -> bool:
        return self._rng.random() < share

    def _add_server(self, label: str, origin: str, addresses: list[str]) -> str:
        """Return the name of a new name server, and append its address to *addresses*."""
        name = f"{label}.{origin.lstrip('.')}"
        addresses.append(next(self._free_addresses))
        self._glue[name] = f"{name} {_TTL_S} A {addresses[-1]}"
        self._records[origin].append(self._glue[name])
        return name

    def _add_servers(self, origin: str, host: str, count: int) -> list[str]:
        addresses = self._internet.hosts[host].addresses
        return [self._add_server(f"ns{number}", origin, addresses) for number in range(count)]

    def _add_broken_servers(self) -> list[str]:
        # The host of the CDNs has no zone above a site, so it answers REFUSED.
        kinds = {
            "dead": self._internet.dead_addresses,
            "lame": self._internet.hosts["cdns"].addresses,
        }
        return [
            self._add_server(kind, each, kinds[kind]) for each in _HOSTERS[:3] for kind in kinds
        ]

    def _add_site(self, origin: str, servers: list[str]) -> None:
        labels = ["www", *self._rng.sample(_LABELS, self._rng.randrange(3))]
        names = [origin, *(f"{label}.{origin}" for label in labels)]
        self._internet.sites.append(names)
        if any(server.startswith("dead.") for server in servers):
            self._internet.slow_names.update(names)
        for name in names:
            self._add_name(name, origin)
        path = self._write_zone(origin, "sites", servers)
        if self._draw(self._shares.signed):
            ds = _sign(path, origin, self._draw(self._shares.rsa), self._rng.choice([(), _NSEC3]))
            self._records[_parent(origin)].append(ds)
            self._internet.signed_sites.add(origin)

    def _add_name(self, name: str, origin: str) -> None:
        """Add the addresses of *name*, behind up to two aliases."""
        number = len(self._internet.addresses)
        addresses = {str(_FIRST_IPV4 + 2 * number + offset) for offset in (0, 1)}
        self._internet.addresses[name] = addresses
        ttl_s = _TTL_S
        if self._draw(self._shares.expiring):
            ttl_s = SHORT_TTL_S
            self._internet.expiring_names.add(name)
        if name != origin and self._draw(self._shares.aliases):
            label = name[:-1].replace(".", "-")
            name, origin = self._add_alias(name, origin, label, "cdns")
            if self._draw(_SECOND_ALIAS_SHARE):
                name, origin = self._add_alias(name, origin, f"{label}.a", "edges")
        self._records[origin] += [f"{name} {ttl_s} A {address}" for address in sorted(addresses)]
        if self._draw(_IPV6_SHARE):
            self._records[origin].append(f"{name} {ttl_s} AAAA {_FIRST_IPV6 + number}")
            addresses.add(str(_FIRST_IPV6 + number))

    def _add_alias(self, name: str, origin: str, prefix: str, host: str) -> tuple[str, str]:
        """Point *name* into a CDN at *host*; return the target and its zone."""
        cdn = self._rng.choice(_CDNS[host])
        self._records[origin].append(f"{name} {_TTL_S} CNAME {prefix}.{cdn}")
        return f"{prefix}.{cdn}", cdn

    def _delegation(self, origin: str, servers: list[str]) -> list[str]:
        glue = [self._glue[name] for name in servers if name.endswith(origin)]
        return [f"{origin} {_TTL_S} NS {name}" for name in servers] + glue

    def _write_zone(self, origin: str, host: str, servers: list[str]) -> Path:
        """Write the zone, add its delegation to the parent, and return its path."""
        delegation = self._delegation(origin, servers)
        soa = f"{origin} {_TTL_S} SOA {servers[0]} {servers[0]} 1 3600 600 864000 {_TTL_S}"
        lines = dict.fromkeys([f"$TTL {_TTL_S}", soa, *delegation, *self._records.pop(origin), ""])
        path = self._internet.hosts[host].zones[origin] = self._directory / f"db.{origin}zone"
        path.write_text("\n".join(lines))
        if origin != ".":
            self._records[_parent(origin)] += delegation
        return path


def _parent(origin: str) -> str:
    return origin.partition(".")[2] or "."


def _sign(path: Path, origin: str, is_rsa: bool, options: tuple[str, ...] = ()) -> str:
    """Sign the zone file in place with a new KSK and ZSK, and return the DS record."""

    def generate_key(rsa_bits: int, *flags: str) -> str:
        algorithm = ["RSASHA256", "-b", str(rsa_bits)] if is_rsa else ["ECDSAP256SHA256"]
        words = ["ldns-keygen", "-a", *algorithm, *flags, origin]
        return subprocess.check_output(words, cwd=path.parent, text=True).strip()

    ksk, zsk = generate_key(2048, "-k"), generate_key(2048 if origin == "." else 1024)
    words = ["ldns-signzone", *options, "-o", origin, "-f", str(path), str(path), ksk, zsk]
    subprocess.run(words, cwd=path.parent, check=True)
    return (path.parent / f"{ksk}.ds").read_text()
