"""The jobs, in parts. Each part is a generator, which prepares a job's data before it yields the
job, and goes on when the job is done. All counts are those of the usual size."""

import functools
import json
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

from scripts.benchmarks.everyday.site import KNOT_PORT, PDNS_HTTP_PORT, PDNS_PORT, Site, Work

_API = "/api/v1/servers/localhost"
_ADDRESS = "192.0.2.77"
_SCREENS = {
    "start": "session status alarms setup history?limit=10&lines=5&automatic=false "
    "statistics?span=24h statistics/blocks zones?limit=8",
    "zones": "zones?limit=500 zones?limit=500&sort=records deleted-zones?limit=500",
    "large zone": "zones/big.example zones/big.example/rrsets?limit=500&disabled=true views "
    "zones/big.example/dnssec",
    "search": "zones?search=h77&limit=8 entries?search=h77&limit=30 "
    "records?search=h77&disabled=true&limit=500",
    "activity": "history?limit=50&lines=5&automatic=false",
    "blocking": "blocking blocking/rules blocking/catalog resolver/policy devices lan",
    "device": "blocking/rules?device=device0",
    "family": "blocking/family",
    "resolver": "resolver/upstreams resolver/negative-trust-anchors local-names",
    "settings": "settings setting-topics setting-authors",
    "cluster and access": "members stats backups certificate accounts pools",
}
"""The requests below `/v1` that the screens of the web page send."""


class Job(NamedTuple):
    """The work of dns-node and of each peer. A job with lasting effects is not *is_repeatable*."""

    name: str
    own: Work
    knot: Work | None = None
    pdns: Work | None = None
    is_repeatable: bool = True


def _once(name: str, own: Work, pdns: Work | None = None) -> Job:
    return Job(name, own, pdns=pdns, is_repeatable=False)


def load(site: Site) -> Iterator[Job]:
    """Give all servers the zones that the other parts need."""
    named, big = (
        site.write_zones("z", 100),
        site.write_zone("big", "big.example", site.scaled(5000)),
    )
    site.configure_peers()
    convert = f"zone2sql --gsqlite --transactions --named-conf={named}"
    yield _once(
        "load the small zones",
        site.ctl(f"LOAD '{site.directory}/z/*.zone'"),
        site.shell(f"{convert} | sqlite3 {site.directory}/pdns.db"),
    )
    load_big = site.shell(f"{site.pdnsutil} load-zone big.example {big}")
    yield _once("load the large zone", site.ctl(f"LOAD {big}"), load_big)
    site.start_peers()


def shell(site: Site) -> Iterator[Job]:
    """Commands, beside knotc and pdnsutil."""
    run, ctl, program, folder = site.shell, site.ctl, site.program, site.directory

    def knotc(*commands: str) -> Work:
        return run(" && ".join(f"{site.knotc} {each}" for each in commands))

    def pdnsutil(words: str) -> Work:
        return run(f"{site.pdnsutil} {words}")

    def transfer(port: int) -> Work:
        return run(f"kdig +noidn @127.0.0.1 -p {port} big.example AXFR")

    yield Job("--version", run(f"{program} --version"), run("knotc --version"))
    yield Job("ctl --help", ctl("--help"))
    yield Job("STATUS", ctl("STATUS", (0, 1)), knotc("status"))
    yield Job("ZONE list", ctl("ZONE list"), knotc("zone-status"), pdnsutil("list-all-zones"))
    yield Job("SHOW", ctl("SHOW h7.big.example"), knotc("zone-read big.example h7"))
    add = "zone-set big.example n{n} 300 A 192.0.2.1"
    yield Job(
        "ADD:",
        ctl("ADD: n{n}.big.example A 192.0.2.1"),
        knotc("zone-begin big.example", add, "zone-commit big.example"),
        pdnsutil("add-record big.example n{n} A 300 192.0.2.1"),
    )
    exports = knotc("zone-read big.example"), pdnsutil("list-zone big.example")
    yield Job("EXPORT", ctl("EXPORT big.example"), *exports)
    search = knotc(f"zone-read -- | grep -F {_ADDRESS} || :")
    yield Job("SEARCH", ctl(f"SEARCH {_ADDRESS}", (0, 1)), search)
    check = run(f"knotc -c {folder}/knot.conf conf-check")
    yield Job("check", run(f"{program} check -c {site.config}", (0, 1)), check)
    query = "@127.0.0.1 -p {} ns1.big.example".format
    yield Job("query", run(f"{program} query {query(site.port)}"), run(f"kdig {query(KNOT_PORT)}"))
    copy = run(f"sqlite3 {folder}/pdns.db '.backup {folder}/{{n}}.sqlite'")
    yield Job("backup", run(f"{program} backup {site.node} {folder}/{{n}}.backup"), pdns=copy)
    if "knot" in site.peers:
        yield Job("AXFR with kdig", *map(transfer, (site.port, KNOT_PORT, PDNS_PORT)))


def http(site: Site) -> Iterator[Job]:
    """The HTTP API and the PowerDNS API, beside PowerDNS."""

    def both(name: str, target: str, method: str = "GET", body: Any = None) -> Job:
        request = functools.partial(site.http, f"{_API}/{target}", method, body)
        return Job(f"PowerDNS API: {name}", request(), pdns=request(PDNS_HTTP_PORT))

    for name, own, theirs in (
        ("list the zones", "zones", "zones?dnssec=false"),
        ("the large zone's file", "zones/big.example/file", "zones/big.example./export"),
    ):
        pdns = site.http(f"{_API}/{theirs}", port=PDNS_HTTP_PORT)
        yield Job(name, site.http(f"/v1/{own}"), pdns=pdns)
    body = {"records": ["192.0.2.1"], "ttl": 300}
    yield Job("set a record", site.http("/v1/rrsets/n{n}.z0.example/A", "PUT", body))
    yield Job("metrics", site.http("/metrics"))
    yield both("list the zones", "zones")
    yield both("read a small zone", "zones/z0.example.")
    yield both("read the large zone", "zones/big.example.")
    rrset = {"name": "n{n}.z0.example.", "type": "A", "ttl": 300, "changetype": "REPLACE"}
    rrsets = [rrset | {"records": [{"content": "192.0.2.1", "disabled": False}]}]
    yield both("set a record", "zones/z0.example.", "PATCH", {"rrsets": rrsets})
    zone = {"name": "new{n}.example.", "kind": "Native", "nameservers": ["ns1.big.example."]}
    yield both("new zone", "zones", "POST", zone)
    yield both("search", f"search-data?q={_ADDRESS}&max=10000")


def history(site: Site) -> Iterator[Job]:
    """Large changes, and reading and reversing them after many small ones."""

    def transaction(lines: Iterator[str], statuses: tuple[int, ...] = (0,)) -> Work:
        return site.script(["BEGIN", *lines, "COMMIT force"], statuses)

    def additions(label: str, usual_count: int) -> Iterator[str]:
        return (f"ADD: {label}{n}.big.example A 192.0.2.1" for n in site.scaled(usual_count))

    first = site.revision()
    yield _once("a large transaction", transaction(additions("t", 400)))
    added = site.revision()
    yield _once("a transaction over the limit", transaction(additions("u", 5001), (0, 1)))
    removals = (f"ZONE remove z{n}.example" for n in site.scaled(40))
    yield _once("remove many zones", transaction(removals))
    removed = site.revision()
    yield _once("a script of single changes", site.script(additions("s", 400)))
    yield Job("HISTORY", site.ctl("HISTORY"))
    yield Job("HISTORY of a name", site.ctl("HISTORY h7.big.example"))
    yield Job("HISTORY of a small zone", site.ctl("HISTORY z0.example"))
    earlier = site.http(f"/v1/zones/big.example/differences?from={first}")
    yield Job("compare with an earlier version", earlier)
    yield _once("UNDO of the removal of zones", site.ctl(f"UNDO {removed} force"))
    yield _once("UNDO of the single changes", site.ctl(f"UNDO big.example {added} force"))
    yield _once("UNDO of the large transaction", site.ctl(f"UNDO {added} force"))


def files(site: Site) -> Iterator[Job]:
    """Zone files that the configuration lists, imports, and restoring a backup."""
    folder, program = site.directory, site.program
    site.write_zones("listed", 30)
    large = Path(site.write_zone("listed", "listed.example", site.scaled(2000)))
    listed = {"zone_files": [str(path) for path in folder.glob("listed/*.zone")]}
    site.config.write_text(json.dumps(json.loads(site.config.read_text()) | listed))
    yield _once("RELOAD of new files", site.ctl("RELOAD"))
    yield Job("RELOAD without a change", site.ctl("RELOAD"))
    large.write_text(large.read_text() + "added A 192.0.2.1\n")
    yield _once("RELOAD of one new record", site.ctl("RELOAD"))
    for path in folder.glob("listed/listed?*.example.zone"):
        path.write_text(path.read_text() + "added A 192.0.2.1\n")
    yield _once("RELOAD of many edited files", site.ctl("RELOAD"))
    yield _once("UNDO of that RELOAD", site.ctl(f"UNDO {site.revision()}"))
    named = site.write_zones("imported", 30)
    yield _once("import from BIND", site.shell(f"{program} import {site.node} {named}"))
    text = "".join(f"10.1.{n >> 8}.{n & 255} imported{n}.lan\n" for n in site.scaled(100))
    hosts = site.write("hosts", text)
    yield _once("import a hosts file", site.shell(f"{program} import {site.node} {hosts}"))
    site.shell(f"{program} backup {site.node} {folder}/backup")()
    restore = (
        f"{program} restore -n 0 -c {site.config} --data-dir {folder}/restored {folder}/backup"
    )
    yield _once("restore", site.shell(restore))


@functools.cache
def _add_rules(site: Site) -> None:
    """Add devices with rules of their own, blocked and allowed names, and local names."""
    bedtime = {"from": "21:00", "to": "07:00", "block_all": True}
    devices = [f"device{n}" for n in site.scaled(100)]
    settings = {
        "devices": [
            {"name": name, "addresses": [f"10.2.{n >> 8}.{n & 255}"]}
            for n, name in enumerate(devices)
        ],
        "device_rules": [
            {"device": name, "blocked_names": [f"{name}.example.org"], "schedule": [bedtime]}
            for name in devices
        ],
        "recursion.policy.blocked_names": [f"ads{n}.example.com" for n in site.scaled(2000)],
        "recursion.policy.allowed_names": [f"ok.ads{n}.example.com" for n in site.scaled(200)],
        "local_names": [
            {"name": f"host{n}.lan", "value": f"10.3.{n >> 8}.{n & 255}"} for n in site.scaled(200)
        ],
    }
    for name, items in settings.items():
        site.run(f"SETTINGS {name} add {json.dumps(items)}")


def blocking(site: Site) -> Iterator[Job]:
    """Blocking rules, devices and local names."""
    yield _once("set all rules", lambda: _add_rules(site))
    for line in (
        "BLOCK list",
        "BLOCK add new{n}.example.net",
        "ALLOW add new{n}.example.org device=device0",
        "BLOCKING",
        "DEVICE list",
        "DEVICE show device0",
        "DEVICE add new{n} 2001:db8::{n}",
        "LOCAL list",
        "LOCAL add new{n}.lan 10.4.0.1",
        "WHY ads0.example.com",
        "SETTINGS",
    ):
        yield Job(line.split(" new{n}")[0], site.ctl(line))


def queries(site: Site) -> Iterator[Job]:
    """The query log."""
    site.run("SETTINGS logging.keep_queries true")
    names = [f"h{n}.big.example" for n in site.scaled(100)]
    site.send_queries(names, len(site.scaled(5000)))
    yield Job("QUERIES", site.ctl("QUERIES"))
    yield Job("the newest queries", site.http("/v1/queries?stored=true"))
    yield Job("search for a rare name", site.http("/v1/queries?stored=true&name=rare.example"))
    yield Job("export as CSV", site.http("/v1/queries/csv"))


def page(site: Site) -> Iterator[Job]:
    """The requests of each screen of the web page, one after the other."""
    _add_rules(site)
    for screen, targets in _SCREENS.items():
        requests = [site.http(f"/v1/{target}") for target in targets.split()]
        yield Job(screen, lambda requests=requests: [request() for request in requests])


def accounts(site: Site) -> Iterator[Job]:
    """An account whose rule names zones that don't exist yet."""
    zones = ",".join(f"customer{n}-with-a-rather-long-name.example" for n in site.scaled(8))
    yield Job("ACCOUNT add", site.ctl(f"ACCOUNT add a{{n}} allow read, update on {zones}"))


def signing(site: Site) -> Iterator[Job]:
    """Signing the large zone, and changing it afterwards."""
    yield _once("DNSSEC on", site.ctl("DNSSEC big.example on"))
    yield Job("ADD:", site.ctl("ADD: n{n}.big.example A 192.0.2.1"))


PARTS: dict[str, Callable[[Site], Iterator[Job]]] = {
    part.__name__: part
    for part in (load, shell, http, history, files, accounts, blocking, queries, page, signing)
}
