"""The rule about exports: they are complete, or they say what they lack."""

import re
from collections.abc import Iterator

import dns.message

from dns_node.dns.zone.owner import is_foreign, owner_of
from dns_node.store.domain_sets import read_sets
from dns_node.store.shared_store import SharedStore
from dns_node.wire.names import name_text
from tests.driver.requests import NAMES, ZONES
from tests.driver.rules import list_zones
from tests.driver.site import Site, make_cluster
from tests.end_to_end import dns_client
from tests.end_to_end.cluster import Cluster
from tests.simulator.namespace import FOLDER

NOT_IMPORTED = "transfers", "members", "quiet"
"""With these settings, the copy would talk to the servers of the original."""
ZONES_MAX = 12
ZONE = r"(?P<zone>\S+?\.)"
REMARKS = {
    "zone ": "zones",
    "account ": "accounts",
    "secret (tsig|totp) ": "accounts",
    r"secret \S+ password of ": "passwords",
    "secret acme ": "ACME",
    "setting resolver.nta ": "NTA",
    f"overlay {ZONE} /pools": "pools",
    f"overlay {ZONE} ": "views",
    f"foreign {ZONE}$": "manages",
    f"private {ZONE}$": "private",
    f"secret dnssec {ZONE}$": "DNSSEC",
    f"setting zone_access {ZONE}$": "access list",
    f"key dnssec delegation {ZONE} ": "delegations",
    f"key powerdns {ZONE} suspended$": "suspended",
    rf"key powerdns {ZONE}(\.\S+)? ttls:": "TTLs",
    f"key powerdns {ZONE} acknowledged:": "acknowledged",
    rf"key powerdns {ZONE}\.\S+ ": "views",
    rf"key powerdns {ZONE}(\.\S+)?$": "PowerDNS",
    f"disabled {ZONE}$": "disabled",
    f"comment {ZONE}$": "comment",
    "key (?!powerdns |dnssec |dns-node/)": "key-value",
}
"""For each kind of stored data, a word in the comments of the export that lacks it. That is the
file of the *zone* if there is one, and otherwise the output of SETTINGS."""
DERIVED = (
    "secret cookies$",
    "secret former |key dnssec tenures ",
    "key dns-node/refused/",
    r"setting (id |resolver\.(flush|update-lists|learnt-keys))",
    r"key dnssec \S+$",
    r"key powerdns \S+ \S+ \S+$",
)
"""Data that a cluster makes for itself, and notes on records, which are checked by their parts."""


def stored_data(cluster: Cluster) -> dict[str, object]:
    """Return everything in the store of node 0 that is not a record or about members."""
    with SharedStore(cluster.data_dir(0)).snapshot() as snapshot:
        return dict(_read(snapshot))


def _read(snapshot) -> Iterator[tuple[str, object]]:
    for name, value in snapshot.settings():
        if not name.startswith(("domain_sets ", *NOT_IMPORTED)):
            yield f"setting {name}", value
    for name, domains in read_sets(snapshot.setting):
        yield from ((f"domain {each}", name) for each in domains)
    for key, value in snapshot.values():
        yield f"key {key}", value
        for kind in "disabled", "comment":
            if re.fullmatch(r"powerdns \S+\. \S+ \S+", key) and f'"{kind}' in value:
                yield f"{kind} {key.split()[1]}", True
    yield from ((f"secret {name}", value) for name, value in snapshot.secrets())
    yield from ((f"account {name}", row) for name, row in snapshot.accounts())
    private = {*snapshot.privacy().own, *snapshot.privacy().inherited}
    for apex, header in snapshot.zones():
        name = name_text(apex)
        yield f"zone {name}", True
        yield from ((f"overlay {name} {each.name}", True) for each in header.overlays)
        if is_foreign(owner_of(header)):
            yield f"foreign {name}", True
        if apex in private:
            yield f"private {name}", True


def find_unmentioned(old: dict, new: dict, exports: dict[str, list[str]]) -> str:
    """The copy has each item of the *old* data, or else its export names the kind of the item.
    *exports* has the lines by zone, and those of the settings under ''."""
    for item in (each for each in old if old[each] != new.get(each)):
        found = [(hit, word) for kind, word in REMARKS.items() if (hit := re.match(kind, item))]
        if not found and not re.match("|".join(DERIVED), item):
            return f"the copy lacks {item}: {old[item]}"
        for hit, word in found[:1]:
            lines = exports.get(hit.groupdict().get("zone", ""), [f"; {word}"])
            if not any(line.startswith((";", "#")) and word in line for line in lines):
                return f"the export does not say that it lacks {item}"
    return ""


def find_export_difference(site: Site, own_names: list[str]) -> str:
    """A new node that loads the exported settings and zones has the same data, unless the exports
    say otherwise. It gives the same answers, for *own_names* and for names that it resolves."""
    copy = make_cluster(FOLDER / "imported", 1, "10.1.0")
    copy.start_all(zones=False)
    asked = *own_names, *(name for name in NAMES if not name.endswith(ZONES))
    zones = list(list_zones(site))
    enclosing = [zone for zone in zones if any(f"{n}.".endswith(zone) for n in asked)]
    exports = {"": site.cluster.say(0, "SETTINGS").lines}
    for zone in sorted({*enclosing, *zones[:ZONES_MAX]}):
        exports[zone] = site.cluster.say(0, f"EXPORT {zone}").lines
    skipped = tuple(f"SETTINGS {each}" for each in NOT_IMPORTED)
    lines = [line for line in exports[""] if not line.startswith(skipped)]
    for zone in filter(lambda each: site.serial(0, each), enclosing):
        (file := FOLDER / f"{zone}export").write_text("\n".join([*exports[zone], ""]))
        lines.insert(0, f"LOAD {file} force")
    site.transcript += (f"    copy> {line[:200]}" for line in lines)
    status, said = site.run_script(copy, 0, lines)
    if status:
        return f"the import fails: {said[-500:]}"
    site.cluster.say(0, "FLUSH all")
    for name in asked:
        query = dns.message.make_query(name, "A", id=0)
        replies = [
            dns_client.exchange(each.ports[0], query, timeout_s=30) for each in (site.cluster, copy)
        ]
        old, new = ((dns_client.rcode_text(each), dns_client.values(each)) for each in replies)
        if old != new:
            return f"{name} has {old}, and {new} after the import"
    return find_unmentioned(stored_data(site.cluster), stored_data(copy), exports)
