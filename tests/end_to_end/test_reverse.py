"""Random changes of addresses through all interfaces of three nodes, against a model."""

import random
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from ipaddress import ip_address

import dns.name
import dns.rcode
import dns.tsigkeyring
import dns.update
import dns.zone
import pytest

from tests.end_to_end import powerdns_server
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.dns_client import exchange
from tests.end_to_end.http_client import Http
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.interfaces.programs import ZONES, rrset

pytestmark = pytest.mark.simulated

PLAIN, SIGNED, PRIVATE, UNFOLLOWED = FORWARD = "a.test.", "b.test.", "private.test.", "other.test."
NET, CHILD = "2.0.192.in-addr.arpa.", "shop.2.0.192.in-addr.arpa."
CLASSLESS, INNER = "0/28.100.51.198.in-addr.arpa.", "10.in-addr.arpa."
SIX = "8.b.d.0.1.0.0.2.ip6.arpa."
REVERSE = NET, CHILD, CLASSLESS, INNER, SIX
PLACES = {
    **{f"192.0.2.{n}": f"{n}.{NET}" for n in (1, 2, 3)},
    "192.0.2.200": f"200.{CHILD}",
    **{f"198.51.100.{n}": f"{n}.{CLASSLESS}" for n in (1, 2)},
    **{f"10.0.0.{n}": f"{n}.0.0.{INNER}" for n in (1, 2)},
    **{f"2001:db8::{n}": f"{ip_address(f'2001:db8::{n}').reverse_pointer}." for n in (1, 2, 3)},
}
"""The name of the PTR record of each address."""
ADDRESSES = (*PLACES, "198.51.100.99", "203.0.113.1")
HEAD = "@ 300 SOA ns.example.net. h.example.net. 1 3600 600 86400 300\n@ 300 NS ns.example.net.\n"

Records = dict[tuple[str, str], tuple[int, frozenset[str]]]
"""TTL and data, by name and type."""


@dataclass
class Model:
    """The records that users have *entered*, and the name that holds each address."""

    entered: Records = field(default_factory=dict)
    holders: dict[str, str] = field(default_factory=dict)

    def candidates(self, address: str) -> dict[str, int]:
        """Return the names that may have the PTR record of *address*, with their TTLs."""
        zones = (PLAIN, SIGNED, PRIVATE) if address.startswith("10.") else (PLAIN, SIGNED)
        return {
            name: ttl
            for (name, _), (ttl, data) in self.entered.items()
            if address in data and name.endswith(zones) and not name.startswith("*")
        }

    def after(self, entered: Records, restored: dict[str, str] | None = None) -> Model:
        """Return the model with other records. UNDO gives addresses back to the *restored*."""
        new = Model(entered)
        for address in (a for a, place in PLACES.items() if (place, "PTR") not in entered):
            names = sorted(new.candidates(address), key=dns.name.from_text)
            newcomers = [name for name in names if name not in self.candidates(address)]
            first = (restored or {}).get(address), self.holders.get(address)
            if ranked := [*(name for name in first if name in names), *newcomers, *names]:
                new.holders[address] = ranked[0]
        return new

    def served(self) -> Records:
        """Return all address and PTR records."""
        return self.entered | {
            (PLACES[address], "PTR"): (self.candidates(address)[name], frozenset([name]))
            for address, name in self.holders.items()
        }


class Driver:
    """Replaces records of one zone through one interface of node *n*."""

    def __init__(self, cluster: Cluster, ports: list[int]):
        self.cluster, self.http, self.n = cluster, Http(cluster, ports, "allow all"), 0
        for zone in (*FORWARD, *REVERSE):
            self.load(zone, {})
        cluster.done(0, "ADD", f"200.{NET}", "CNAME", f"200.{CHILD}")
        view = {"name": "office", "networks": ["10.0.0.0/8"], "zones": [PRIVATE, INNER]}
        assert self.http.ask(0, "PUT", "/v1/settings/views", {"value": [view]})[0] == 200
        clause = cluster.done_with_keys(0, "ACCOUNT", "ddns", "tsig", "allow update").lines[0]
        secret = clause.split('secret "')[1].split('"')[0]
        self.keyring = dns.tsigkeyring.from_text({"ddns": ("hmac-sha256", secret)})
        for zone in SIGNED, SIX:
            cluster.done(0, "DNSSEC", zone, "on")
        for zone in PLAIN, SIGNED, PRIVATE:
            cluster.done(0, "REVERSE", zone, "on")
        for self.n in cluster.ports:
            eventually(self._is_ready, 30, "the keys", 0.2, (Exception,))

    def _is_ready(self) -> bool:
        self.update(SIGNED, {(SIGNED, "TXT"): (60, frozenset([f"node{self.n}"]))})
        return True

    def console(self, zone: str, changed: Records) -> None:
        (((name, rrtype), (ttl, data)),) = changed.items()
        words = ("REPLACE", name, str(ttl), rrtype, *data) if data else ("REMOVE", name, rrtype)
        self.cluster.done(self.n, *words)

    def api(self, zone: str, changed: Records) -> None:
        changes = [
            {"do": "replace", "name": name, "type": rrtype, "ttl": ttl, "records": sorted(data)}
            if data
            else {"do": "remove", "name": name, "type": rrtype}
            for (name, rrtype), (ttl, data) in changed.items()
        ]
        reply = self.http.ask(self.n, "POST", "/v1/changes", {"changes": changes})
        assert reply[0] == 200, reply

    def update(self, zone: str, changed: Records) -> None:
        message = dns.update.UpdateMessage(zone, keyring=self.keyring)
        for (name, rrtype), (ttl, data) in changed.items():
            message.delete(name, rrtype)
            for each in data:
                message.add(name, ttl, rrtype, each)
        reply = exchange(self.cluster.ports[self.n], message, tcp=True, timeout_s=20)
        assert reply.rcode() == dns.rcode.NOERROR, reply

    def powerdns(self, zone: str, changed: Records) -> None:
        body = {"rrsets": [rrset(*key, *data, ttl=ttl) for key, (ttl, data) in changed.items()]}
        target = f"{ZONES}/{zone.replace('/', '=2F')}"
        reply = powerdns_server.ask(self.http.ports[self.n], self.http.token, "PATCH", target, body)
        assert reply[0] == 204, reply

    def load(self, zone: str, records: Records, *mode: str) -> None:
        lines = (
            f"{name} {ttl} {rrtype} {each}\n"
            for (name, rrtype), (ttl, data) in records.items()
            for each in data
            if name.endswith(zone)
        )
        path = self.cluster.folder / f"{zone.replace('/', '-')}zone"
        path.write_text(f"$ORIGIN {zone}\n{HEAD}{''.join(lines)}")
        self.cluster.done(0, "LOAD", str(path), *mode)

    def revision(self) -> int:
        """Return the last revision that a user has made."""
        rows = self.http.ask(self.n, "GET", "/v1/history?limit=5")[1]["revisions"]
        assert not any(row["door"] == "reverse" for row in rows), "the leader had to repair"
        return next(row["revision"] for row in rows if row["door"] != "signer")

    def read(self, n: int) -> Records:
        """Return the address and PTR records in the zones of node *n*."""
        found: Records = {}
        for zone in (*FORWARD, *REVERSE):
            lines = self.cluster.done(n, "EXPORT", zone).lines
            text = "\n".join(line for line in lines if "RRSIG" not in line and "NSEC" not in line)
            for name, each in dns.zone.from_text(text, zone, relativize=False).iterate_rdatasets():
                if each.rdtype.name in ("A", "AAAA", "PTR"):
                    found[str(name), each.rdtype.name] = each.ttl, frozenset(map(str, each))
        return found


def merged(records: Records, changed: Records) -> Records:
    return {key: value for key, value in (records | changed).items() if value[1]}


def random_addresses(rng: random.Random, zone: str, most: int) -> Records:
    """Return up to *most* new RRsets with up to *most* addresses each."""
    changed: Records = {}
    for _ in range(rng.randint(1, most)):
        rrtype = rng.choice(("A", "A", "AAAA"))
        pool = [each for each in ADDRESSES if (":" in each) == (rrtype == "AAAA")]
        data = frozenset(rng.sample(pool, rng.randint(0, min(most, 2))))
        name = rng.choice(("", "*.", "h1.", "h2.", "h3.", "a.h3.")) + zone
        changed[name, rrtype] = rng.choice((60, 300)), data
    return changed


def change_at_random(rng: random.Random, driver: Driver, model: Model) -> tuple[str, Records]:
    """Make one change; return the interface, and the entered records afterwards."""
    interface = rng.choice(("console", "api", "update", "powerdns", "file"))
    zone = rng.choice((PLAIN, PLAIN, SIGNED, SIGNED, PRIVATE, UNFOLLOWED))
    changed = random_addresses(rng, zone, 1 if interface == "console" else 3)
    if interface != "file" and rng.random() < 0.2:
        place = rng.choice(list(PLACES.values()))
        zone = max((each for each in REVERSE if place.endswith(each)), key=len)
        is_set = (place, "PTR") not in model.entered and rng.random() < 0.4
        names = [rng.choice(("own.example.", f"h1.{PLAIN}"))] * is_set
        changed = {(place, "PTR"): (900, frozenset(names))}
    if interface == "update" and zone in (PRIVATE, INNER):
        interface = "api"  # The key is in no view.
    entered = merged(model.entered, changed)
    if interface != "file":
        getattr(driver, interface)(zone, changed)
    elif rng.random() < 0.5:
        driver.load(zone, entered, "replace")
    else:
        driver.load(zone, model.entered, "replace")
        driver.load(zone, entered)  # Only the difference is sent.
    return interface, entered


def undo(driver: Driver, model: Model, revision: int, before: Model, after: Model) -> list[Model]:
    """Undo a revision; return the possible results. Names get their addresses back, unless those
    have changed hands since."""
    keys = [
        k for k in before.entered | after.entered if before.entered.get(k) != after.entered.get(k)
    ]
    status = driver.cluster.say(driver.n, "UNDO", str(revision)).status
    if any(model.entered.get(key) != after.entered.get(key) for key in keys):
        assert status == 1
        return [model]
    if status and keys[0][1] == "PTR":
        return [model]  # An automatic record has taken the place, or has changed.
    assert status == 0
    entered = merged(model.entered, {k: before.entered.get(k, (0, frozenset())) for k in keys})
    moved = {a: name for a, name in before.holders.items() if after.holders.get(a) != name}
    return [model.after(entered, moved), *([] if model is after else [model.after(entered)])]


def play(driver: Driver, count: int) -> Model:
    """Make *count* effective changes, and compare all zones with the model after each."""
    model, rng = Model(), random.Random(count)
    past: list[tuple[int, Model, Model]] = []
    made: Counter[str] = Counter()
    while made.total() < count:
        driver.n = rng.randrange(3)
        if past and rng.random() < 0.2:
            interface, results = "undo", undo(driver, model, *rng.choice([past[-1], *past[-4:]]))
        else:
            interface, entered = change_at_random(rng, driver, model)
            results = [model.after(entered)]
        found = driver.read(rng.randrange(3))
        for key in {*found, *results[0].served()}:
            assert found.get(key) in [each.served().get(key) for each in results], (made, key)
        if results[0].entered != model.entered:
            holders = {a: min(found[PLACES[a], "PTR"][1]) for a in results[0].holders}
            past.append((driver.revision(), model, model := Model(results[0].entered, holders)))
            made[interface] += 1
    print(made)
    return model


@pytest.mark.parametrize(
    "count", [pytest.param(60, marks=pytest.mark.long), pytest.param(1000, marks=pytest.mark.soak)]
)
def test_forward_and_reverse_zones_agree(cluster_of: Callable[..., Cluster], count: int) -> None:
    ports = free_ports(3)
    cluster = cluster_of(
        node_settings={n: {"http_loc": f"127.0.0.1:{port}"} for n, port in enumerate(ports)}
    )
    cluster.start_all(zones=False)
    model = play(driver := Driver(cluster, ports), count)
    cluster.wait_equal()
    for n in cluster.ports:
        for address, place in PLACES.items():
            served = () if place.endswith(INNER) else model.served().get((place, "PTR"), (0, ()))[1]
            assert cluster.values(n, place, "PTR") == sorted(served), address
    # An exported zone still tells which records follow.
    exported = cluster.folder / "exported.zone"
    exported.write_text(cluster.done(0, "EXPORT", NET).out)
    cluster.done(0, "LOAD", str(exported), "replace")
    for zone in PLAIN, SIGNED, PRIVATE:
        cluster.done(1, "REVERSE", zone, "off")
    assert driver.read(2) == model.entered
