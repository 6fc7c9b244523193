"""Files of other resolvers, laid out as these programs write them."""

import io
import json
import sqlite3
import tarfile
import zipfile
from collections.abc import Mapping
from contextlib import closing
from typing import Any

TABLET, TV, LAPTOP = "127.0.0.23", "127.0.0.20", "127.0.0.30"
LEASES = f"1798500000 aa:bb:cc:00:00:30 {LAPTOP} laptop *\n"
SYSTEM_HOSTS = "127.0.0.1 localhost\n::1 localhost ip6-localhost\n127.0.1.1 raspberrypi\n"
_COLUMNS = {
    "group": "id enabled name",
    "adlist": "id address enabled",
    "adlist_by_group": "adlist_id group_id",
    "domainlist": "id type domain enabled",
    "domainlist_by_group": "domainlist_id group_id",
    "client": "id ip comment",
    "client_by_group": "client_id group_id",
}


def gravity(lists: str = "https://lists.example") -> dict[str, list[dict[str, Any]]]:
    """Return the tables of a household's Pi-hole, whose lists are below the URL *lists*."""
    domains = [
        (0, "cdn.shop.example", 0),
        (1, "telemetry.tv.example", 0),
        (3, r"^ad[[:digit:]]+\.", 0),
        (3, r"(\.|^)zip$", 0),
        (3, r"^v4\.shop\.example$;querytype=A", 0),
        (2, r"^ad7\.;querytype=A", 0),
        (3, r"(\.|^)games\.example$", 1),
        (2, r"(\.|^)school\.example$", 1),
    ]
    rows: dict[str, list[tuple[Any, ...]]] = {
        "group": [(0, 1, "Default"), (1, 1, "Kids"), (2, 1, "Unfiltered")],
        "adlist": [(1, f"{lists}/ads", 1), (2, f"{lists}/kids", 1), (3, f"{lists}/old", 0)],
        "adlist_by_group": [(1, 0), (2, 1), (3, 0)],
        "domainlist": [(n, kind, text, 1) for n, (kind, text, _) in enumerate(domains)],
        "domainlist_by_group": [(n, group) for n, (_, _, group) in enumerate(domains)],
        "client": [(1, TABLET, "Kim's tablet"), (2, TV, "TV"), (3, "laptop", None)],
        "client_by_group": [(1, 0), (1, 1), (2, 0), (3, 2)],
    }
    return {
        name: [dict(zip(_COLUMNS[name].split(), row, strict=True)) for row in table]
        for name, table in rows.items()
    }


def dhcp_teleporter(
    *hosts: str, clients: Mapping[str, str] | None = None, leases: str = "", **changed: Any
) -> bytes:
    """Return the archive of a Pi-hole 6 that serves DHCP with the reservations *hosts*. *clients*
    are names by address, and *changed* are further keys, such as ``dhcp_active``."""
    keys = {
        "dhcp_active": True, "dhcp_start": "192.168.1.100", "dhcp_end": "192.168.1.199",
        "dhcp_router": "192.168.1.1", "dhcp_netmask": "", "dhcp_leaseTime": "24h",
        "dhcp_hosts": hosts, "dns_domain_name": "lan", "dns_domain_local": True,
        "dns_domainNeeded": True, "dns_upstreams": ["127.0.0.1#5399"],
    } | changed  # fmt: skip
    dotted = {x.replace("_", ".", 1).replace("domain_", "domain."): keys[x] for x in keys}
    settings = "".join(f"{key} = {json.dumps(value)}\n" for key, value in dotted.items())
    rows = [{"id": n, "ip": x[0], "comment": x[1]} for n, x in enumerate((clients or {}).items())]
    return zipped({
        "etc/pihole/pihole.toml": settings, "etc/pihole/dhcp.leases": leases,
        "etc/pihole/gravity.db": _database({"client": rows}),
    })  # fmt: skip


def _database(tables: Mapping[str, list[dict[str, Any]]]) -> bytes:
    with closing(sqlite3.connect(":memory:")) as database:
        for name, rows in tables.items():
            columns = _COLUMNS[name].split()
            database.execute(f'CREATE TABLE "{name}" ({", ".join(columns)})')
            database.executemany(f'INSERT INTO "{name}" VALUES (:{", :".join(columns)})', rows)
        return database.serialize()


def teleporter_6(tables: Mapping[str, list[dict[str, Any]]], port: int = 5335) -> bytes:
    """Return the archive of a Pi-hole 6 with the gravity *tables*, and an upstream at *port*."""
    settings = f"""# Pi-hole configuration file
[dns]
  upstreams = [
    "127.0.0.1#{port}"
  ] ### CHANGED, default = []
  hosts = ["192.168.1.10 nas.lan"]
  cnameRecords = ["photos.lan,nas.lan"]
  revServers = ["true,192.168.7.0/24,127.0.0.1#{port},office.internal"]
  dnssec = false
  [dns.domain]
    name = "lan"
    local = false
[webserver.api]
  pwhash = "a-secret"
[database]
  maxDBdays = 30
"""
    return zipped({
        "etc/pihole/pihole.toml": settings, "etc/hosts": SYSTEM_HOSTS,
        "etc/pihole/dhcp.leases": LEASES, "etc/pihole/gravity.db": _database(tables),
    })  # fmt: skip


def zipped(files: Mapping[str, str | bytes]) -> bytes:
    """Return a ZIP archive of *files*."""
    with zipfile.ZipFile(octets := io.BytesIO(), "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return octets.getvalue()


def teleporter_5(tables: Mapping[str, list[dict[str, Any]]]) -> bytes:
    """Return the archive of a Pi-hole 5 that does the same as that of `teleporter_6`."""
    files = {f"{name}.json": json.dumps(tables[name]) for name in tables.keys() - {"domainlist"}}
    kinds = "whitelist.exact", "blacklist.exact", "whitelist.regex", "blacklist.regex"
    for kind, name in enumerate(kinds):
        files[f"{name}.json"] = json.dumps([x for x in tables["domainlist"] if x["type"] == kind])
    files |= {
        "setupVars.conf": "PIHOLE_INTERFACE=eth0\nWEBPASSWORD=a-secret\nDNSSEC=false\n"
        "PIHOLE_DNS_1=127.0.0.1#5335\nREV_SERVER=true\nREV_SERVER_CIDR=192.168.7.0/24\n"
        "REV_SERVER_TARGET=127.0.0.1#5335\nREV_SERVER_DOMAIN=office.internal\n",
        "pihole-FTL.conf": "#; Pi-hole FTL config file\nMAXDBDAYS=30\n",
        "custom.list": "192.168.1.10 nas.lan\n",
        "dhcp.leases": LEASES,
        "etc/hosts": SYSTEM_HOSTS,
        "dnsmasq.d/01-pihole.conf": "addn-hosts=/etc/pihole/local.list\nserver=127.0.0.1#5335\n",
        "dnsmasq.d/05-pihole-custom-cname.conf": "cname=photos.lan,nas.lan\n",
    }
    with tarfile.open(fileobj=(octets := io.BytesIO()), mode="w:gz") as archive:
        for name, text in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(text.encode())
            archive.addfile(member, io.BytesIO(text.encode()))
    return octets.getvalue()


ADGUARD_HOME = """http:
  address: 0.0.0.0:80
users:
  - name: admin
    password: a-secret
dns:
  bind_hosts:
    - 0.0.0.0
  port: 53
  ratelimit: 20
  upstream_dns:
    - '# A comment'
    - https://dns.example/dns-query
    - tls://dns.example
    - '[/office.internal/]192.168.7.1'
  upstream_dns_file: ""
  bootstrap_dns:
    - 192.0.2.9
    - 2001:db8::9
  fallback_dns: [192.0.2.10]
  allowed_clients: []
  disallowed_clients:
    - 192.168.1.66
  blocked_hosts:
    - version.bind
  trusted_proxies:
    - 127.0.0.0/8
    - ::1/128
  enable_dnssec: true
  edns_client_subnet:
    custom_ip: ""
    enabled: false
querylog:
  ignored:
    - '||private.example^'
    - '|.^'
  interval: 2160h
  enabled: true
filters:
  - enabled: true
    url: https://lists.example/ads
    id: 1
whitelist_filters:
  - enabled: true
    url: https://lists.example/allowed
user_rules:
  - '! A comment'
  - '||tracker.example^'
  - '@@||cdn.shop.example^$important'
  - '||games.example^$client=Tablet'
  - ""
filtering:
  blocked_services:
    schedule:
      time_zone: UTC
    ids: []
  safe_search:
    enabled: false
    bing: true
  rewrites:
    - domain: '*.apps.lan'
      answer: 192.168.1.10
      enabled: true
  filtering_enabled: true
  protection_enabled: true
clients:
  runtime_sources:
    arp: true
  persistent:
    - name: Tablet
      ids:
        - 192.168.1.23
        - tablet
      safe_search:
        enabled: true
      use_global_settings: false
      filtering_enabled: true
      use_global_blocked_services: true
schema_version: 29
"""
