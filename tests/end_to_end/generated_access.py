"""Generates configurations with random access lists for BIND, Knot DNS, NSD and PowerDNS."""

import contextlib
import sqlite3
from collections.abc import Callable
from pathlib import Path
from random import Random

from tests.end_to_end.other_servers import OldServer
from tests.end_to_end.ports import free_ports
from tests.end_to_end.test_moving_in import KNOT_CONF, NSD_CONF, PDNS_CONF, SECRET

ZONES = tuple(f"zone{n}.example" for n in range(6))
KEYS = ("red", "blue")
SOURCES = ("127.0.1.1", "127.0.1.2", "127.0.2.1", "127.1.0.1")
NETWORKS = ("127.0.1.1", "127.0.1.0/24", "127.0.2.0/24", "127.0.0.0/16", "127.0.0.0/8")
RANGES = ("127.0.1.2-127.0.1.9", "127.0.1.2-127.0.2.1")
OPEN_ZONE = "open.example"
"""A zone that everybody may query."""
RECORDS = (("SOA", "ns.invalid. admin.invalid. 1 3600 600 86400 60"), ("NS", "ns.invalid."))

Generated = tuple[OldServer, list[str]]
"""A server that is not started yet, and the arguments that import it."""


def _with_files(folder: Path, file: str, text: str) -> Generated:
    for zone in (*ZONES, OPEN_ZONE):
        (folder / f"{zone}.zone").write_text(
            "".join(f"@ 60 IN {rrtype} {value}\n" for rrtype, value in RECORDS)
        )
    server = OldServer(folder, file, text, awaited=OPEN_ZONE)
    return server, [str(server.file)]


def match_list(rng: Random, depth: int = 2) -> str:
    """Return an address match list for BIND, nested at most *depth* times."""
    elements = []
    for _ in range(rng.randint(1, 3)):
        element = rng.choice((*NETWORKS, "any", "none", *(f"key {key}" for key in KEYS)))
        if depth and rng.random() < 0.25:
            element = match_list(rng, depth - 1)
        elements.append(f"!{element};" if rng.random() < 0.25 else f"{element};")
    return f"{{ {' '.join(elements)} }}"


def _update_policy(rng: Random, zone: str) -> str:
    choices = (
        ("grant", "grant", "deny"),
        KEYS,
        ("zonesub", f"name www.{zone}", f"subdomain www.{zone}", f"wildcard *.www.{zone}"),
        ("", "A", "TXT", "ANY"),
    )
    rules = (" ".join(map(rng.choice, choices)) for _ in range(rng.randint(1, 3)))
    return f"update-policy {{ {'; '.join(rules)}; }}"


def bind(rng: Random, folder: Path) -> Generated:
    """Return a BIND with nested and negated lists, and update policies."""
    lines = [f'key {key} {{ algorithm hmac-sha256; secret "{SECRET}"; }};' for key in KEYS]
    lines += [
        'controls { }; options { directory "FOLDER"; pid-file none; session-keyfile none;',
        "listen-on port PORT { 127.0.0.1; }; listen-on-v6 { none; };",
        "recursion no; dnssec-validation no; notify no; allow-transfer { none; }; };",
    ]
    for zone in ZONES:
        update = rng.choice((f"allow-update {match_list(rng)}", _update_policy(rng, zone)))
        query = f"allow-query {match_list(rng)};" if rng.random() < 0.3 else ""
        access = f"allow-transfer {match_list(rng)}; {update}; {query}"
        lines.append(f'zone {zone} {{ type primary; file "{zone}.zone"; {access} }};')
    lines.append(f'zone {OPEN_ZONE} {{ type primary; file "{OPEN_ZONE}.zone"; }};')
    return _with_files(folder, "named.conf", "\n".join(lines))


def _some_lines(rng: Random, odds: dict[str, float]) -> str:
    return "".join(f"    {line}\n" for line, each in odds.items() if rng.random() < each)


def _knot_acl(rng: Random, remotes: list[str]) -> str:
    clients = {f"address: {rng.choice((*NETWORKS, *RANGES))}": 0.8, f"key: {rng.choice(KEYS)}": 0.6}
    if rng.random() < 0.3:
        clients = {f"remote: [{', '.join(rng.sample(remotes, 2))}]": 1}
    options = {
        f"action: {rng.choice(('transfer', 'update', '[transfer, update]'))}": 0.9,
        "deny: on": 0.3,
        "update-type: TXT": 0.2,
        f"update-owner: {rng.choice(('name', 'name', 'zone', 'key'))}": 0.4,
        "update-owner-name: www": 0.9,
        f"update-owner-match: {rng.choice(('sub', 'equal'))}": 0.6,
    }
    return _some_lines(rng, clients | options)


def knot(rng: Random, folder: Path) -> Generated:
    """Return a Knot DNS with ordered and automatic ACLs, remotes and the module queryacl."""
    text = KNOT_CONF.partition("include:")[0]
    text += f"server:\n    automatic-acl: {rng.choice(('on', 'on', 'off'))}\nkey:\n"
    for key in KEYS:
        text += f"  - id: {key}\n    algorithm: hmac-sha256\n    secret: {SECRET}\n"
    text += "remote:\n"
    for source in SOURCES:
        text += f"  - id: {source}\n    address: {source}@PORT\n"
        text += _some_lines(rng, {f"key: {rng.choice(KEYS)}": 0.5, "automatic-acl: off": 0.2})
    text += f"remotes:\n  - id: group\n    remote: [{', '.join(rng.sample(SOURCES, 2))}]\n"
    text += f"mod-queryacl:\n  - id: some\n    address: {rng.choice((*NETWORKS, *RANGES))}\n"
    remotes = [*SOURCES, "group"]
    acls, zones = "acl:\n", "zone:\n"
    for zone in ZONES:
        names = [f"{zone}-{n}" for n in range(rng.randint(1, 4))]
        acls += "".join(f"  - id: {name}\n{_knot_acl(rng, remotes)}" for name in names)
        zones += f"  - domain: {zone}\n    acl: [{', '.join(names)}]\n"
        options = {f"notify: {rng.choice(remotes)}": 0.4, "module: mod-queryacl/some": 0.2}
        zones += _some_lines(rng, options)
    return _with_files(folder, "knot.conf", f"{text}{acls}{zones}  - domain: {OPEN_ZONE}\n")


def nsd(rng: Random, folder: Path) -> Generated:
    """Return an NSD with keys and blocked networks."""
    masked = "127.0.1.0&255.255.255.0", "127.0.0.1&255.255.0.255"
    text = NSD_CONF.partition("include:")[0]
    for key in KEYS:
        text += f'key:\n  name: {key}\n  algorithm: hmac-sha256\n  secret: "{SECRET}"\n'
    for zone in ZONES:
        text += f"zone:\n  name: {zone}\n  include-pattern: ours\n"
        for _ in range(rng.randint(1, 4)):
            option = "allow-query" if rng.random() < 0.15 else "provide-xfr"
            key = rng.choice((*KEYS, "NOKEY", "NOKEY", "BLOCKED"))
            clients = rng.choice((*NETWORKS, *NETWORKS, *RANGES, *masked, "127.0.1.1@5300"))
            text += f"  {option}: {clients} {key}\n"
        if rng.random() < 0.2:
            text += "  allow-query: 0.0.0.0/0 NOKEY\n  allow-query: 127.0.1.2 BLOCKED\n"
    text += f"zone:\n  name: {OPEN_ZONE}\n  include-pattern: ours\n"
    return _with_files(folder, "nsd.conf", text)


def powerdns(rng: Random, folder: Path) -> Generated:
    """Return a PowerDNS with rights in its settings and in the metadata of its zones."""
    (api,) = free_ports(1)
    text = PDNS_CONF.replace("API", str(api))
    text += f"allow-axfr-ips={rng.choice(NETWORKS)}{rng.choice(('', ',!127.0.1.2'))}\n"
    text += f"dnsupdate={rng.choice(('yes', 'yes', 'no'))}\n"
    text += f"allow-dnsupdate-from={rng.choice(NETWORKS)}\n"
    kinds = {
        "ALLOW-AXFR-FROM": (*NETWORKS, "nowhere"),
        "ALLOW-DNSUPDATE-FROM": NETWORKS,
        "TSIG-ALLOW-AXFR": KEYS,
        "TSIG-ALLOW-DNSUPDATE": KEYS,
    }
    schema = Path("/usr/share/pdns-backend-sqlite3/schema/schema.sqlite3.sql").read_text()
    with contextlib.closing(sqlite3.connect(folder / "zones.db")) as database, database:
        database.executescript(schema)

        def insert(table: str, **row: object) -> None:
            marks = ", ".join("?" * len(row))
            database.execute(
                f"INSERT INTO {table} ({', '.join(row)}) VALUES ({marks})", [*row.values()]
            )

        for key in KEYS:
            insert("tsigkeys", name=key, algorithm="hmac-sha256", secret=SECRET)
        for n, zone in enumerate((*ZONES, OPEN_ZONE), 1):
            insert("domains", id=n, name=zone, type="NATIVE")
            for rrtype, value in RECORDS:
                content = value.replace("invalid.", "invalid")
                insert("records", domain_id=n, name=zone, type=rrtype, content=content, ttl=60)
            for kind in rng.sample(list(kinds), rng.randint(0, 4)):
                insert("domainmetadata", domain_id=n, kind=kind, content=rng.choice(kinds[kind]))
    (folder / "policy.lua").write_text("function updatepolicy(request) return false end")
    script = f"lua-dnsupdate-policy-script={folder}/policy.lua\n"
    text += rng.choice((script, "disable-axfr=yes\n", "disable-axfr=false\n", "", ""))
    (folder / "key").write_text("of-the-tests\n")
    server = OldServer(folder, "pdns.conf", text, awaited=OPEN_ZONE)
    return server, [f"http://127.0.0.1:{api}", "--key", str(folder / "key")]


GENERATORS: dict[str, Callable[[Random, Path], Generated]] = {
    "named": bind,
    "knotd": knot,
    "nsd": nsd,
    "pdns_server": powerdns,
}
