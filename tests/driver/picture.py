"""Reads all that a store holds for people into one flat table of facts."""

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any, NamedTuple

from dns_node.config.shared_settings import LIVE
from dns_node.dns.zone.owner import Cluster, File, owner_of
from dns_node.dns.zone.pool import parse_pool
from dns_node.dns.zone.pool_choices import POOL, POOLS
from dns_node.store.domain_sets import read_sets
from dns_node.wire.names import name_text
from dns_node.wire.rdata import rdata_text, type_text
from tests.driver.names import is_within

OF_SIGNER = {"RRSIG", "DNSKEY", "CDS", "CDNSKEY", "NSEC", "NSEC3", "NSEC3PARAM", "ZONEMD"}
"""The types that the rules about signatures cover."""
ADDRESS_TYPES = "A", "AAAA"
OF_CLUSTER = re.compile(
    r"secret (cookies|former |dnssec |acme )|key (dns-node/|dnssec (?!delegation ))"
    r"|setting (id |private|resolver\.(flush|update-lists|learnt-keys)|domain_sets |.*time_zone)"
)
"""Data that a cluster makes for itself, or that is read in another way."""
BY_VIEW = {"views": "name", "local_names": "view", "device_rules": "device", "devices": "name"}
"""The settings whose entries belong to a view or a device, and the field that names it."""


class Key(NamedTuple):
    """Identifies a fact. Names are text without the final dot. The value depends on *kind*:

    - zone: its owner; signing, suspended: True; grant: its access list
    - records, and derived for those that the cluster makes from other facts: `Records`
    - hidden, or unpointed for a derived PTR record that *view* does not get: True
    - note: the comments and disabled records of an RRset; state: a note about the zone
    - pool: the `Pool`; managed: True, for the delegation of *name*
    - private, reverse: how the zone *name* is private, or has PTR records
    - setting: the value of *name*. That of a view or a device has its field as *rrtype*
    - account, secret, key, domain: the stored value
    """

    kind: str
    zone: str = ""
    name: str = ""
    rrtype: str = ""
    view: str = ""

    def __repr__(self) -> str:
        return f"<{' '.join(filter(None, self))}>"


class Records(NamedTuple):
    """An RRset. The serial of a SOA record is left out."""

    ttl_s: int
    values: frozenset[str]

    def __repr__(self) -> str:
        return f"{self.ttl_s} {' '.join(sorted(self.values))}"


Facts = dict[Key, Any]


@lru_cache(maxsize=4096)
def text_of(name: bytes) -> str:
    """Return a name in the form of facts."""
    return name_text(name).removesuffix(".")


@lru_cache(maxsize=16_384)
def records_of(rrtype: int, ttl_s: int, rdatas: tuple[bytes, ...]) -> Records:
    """Return an RRset in the form of facts."""
    if type_text(rrtype) == "SOA":
        rdatas = tuple(each[:-20] + bytes(4) + each[-16:] for each in rdatas)
    return Records(ttl_s, frozenset(rdata_text(rrtype, each) for each in rdatas))


@dataclass
class Picture:
    """The *facts* at one *revision*. *zones* has those of each zone again, and *versions* something
    that changes whenever the zone does."""

    revision: int = 0
    facts: Facts = field(default_factory=dict)
    zones: dict[str, Facts] = field(default_factory=dict)
    versions: dict[str, tuple] = field(default_factory=dict)
    serials: dict[str, int] = field(default_factory=dict)
    settings: tuple[tuple, Facts] = (), None

    def keys(self, kind: str) -> list[Key]:
        """Return the keys of one *kind*."""
        return [key for key in self.facts if key.kind == kind]

    def has_zone(self, zone: str) -> bool:
        """Return whether *zone* is stored."""
        return zone in self.zones

    def zone_of(self, name: str) -> str:
        """Return the closest zone at or above *name*, or ''."""
        while name and name not in self.zones:
            name = name.partition(".")[2]
        return name

    def setting(self, name: str, field: str = "", view: str = "", default: Any = ()) -> Any:
        """Return the value of a setting."""
        return self.facts.get(Key("setting", "", name, field, view), default)

    def views(self) -> list[str]:
        """Return the names of the views, in their order."""
        return list(self.setting("views"))


def read_picture(snapshot, last: Picture) -> Picture:
    """Return the picture of *snapshot*. It shares with the *last* one what has not changed."""
    picture, notes = Picture(snapshot.revision()), {}
    for key, value in snapshot.values():
        if found := re.fullmatch(r"(?:powerdns|dnssec delegation) (\S+)\.(\S*) ?(.*)", key):
            notes.setdefault(found[1], []).append((key[0] == "d", found[2][1:], found[3], value))
        elif not OF_CLUSTER.match(f"key {key}"):
            picture.facts[Key("key", name=key)] = value
    for apex, header in snapshot.zones():
        zone = text_of(apex)
        picture.serials[zone] = header.serial
        picture.versions[zone] = version = header, notes.get(zone, ())
        is_same = last.versions.get(zone) == version
        picture.zones[zone] = last.zones[zone] if is_same else _read_zone(snapshot, zone, *version)
        picture.facts |= picture.zones[zone]
    rows = (
        (*snapshot.settings(), *snapshot.access_lists()),
        snapshot.privacy(),
        list(read_sets(snapshot.setting)),
    )
    picture.settings = last.settings
    if rows != last.settings[0] or last.settings[1] is None:
        picture.settings = rows, dict(_read_settings(*rows))
    settings = picture.settings[1].items()
    picture.facts |= {k: v for k, v in settings if v != "inherited" or k.name in picture.zones}
    picture.facts |= {Key("account", name=name): row for name, row in snapshot.accounts()}
    secrets = (name for name, _ in snapshot.secrets() if not OF_CLUSTER.match(f"secret {name}"))
    picture.facts |= {Key("secret", name=name): True for name in secrets}
    return picture


def _read_zone(snapshot, zone: str, header, notes) -> Facts:
    facts: Facts = {Key("zone", zone): header.origin}
    if not isinstance(owner_of(header), Cluster | File):
        facts[Key("foreign", zone)] = True
    if header.is_suspended:
        facts[Key("suspended", zone)] = True
    marks = _read_notes(zone, notes, facts)
    for view, zone_id in (
        *((each.name, each.zone_id) for each in header.overlays),
        ("", header.zone_id),
    ):
        for owner, node in snapshot.walk(zone_id):
            name = text_of(owner)
            if view == POOLS:
                facts[Key("pool", zone, name)] = parse_pool(node[POOL])
                continue
            for rrtype, rrset in node.items():
                key = Key("records", zone, name, type_text(rrtype), view)
                if rrtype == 0:
                    types = (type_text(int.from_bytes(each)) for each in rrset.rdatas)
                    facts |= {key._replace(kind="hidden", rrtype=each): True for each in types}
                elif key.rrtype not in OF_SIGNER:
                    facts[key] = records_of(rrtype, rrset.ttl_s, rrset.rdatas)
                elif key.rrtype in ("DNSKEY", "NSEC3PARAM", "ZONEMD"):
                    facts[Key("signing", zone, rrtype=key.rrtype)] = True
    for key in [each for each in facts if _is_derived(each, facts, marks)]:
        facts[key._replace(kind="derived" if key.kind == "records" else "unpointed")] = facts.pop(
            key
        )
    return facts


def _read_notes(zone: str, notes, facts: Facts) -> set[Key]:
    """Add the *notes* to *facts*, and return the RRsets that are marked as derived."""
    marks = set()
    for is_delegation, view, rest, value in notes:
        name, _, rrtype = rest.partition(". ")
        if is_delegation:
            facts[Key("managed", zone, rest.removesuffix("."))] = True
        elif rrtype:
            note, key = json.loads(value), Key("note", zone, name, rrtype, view)
            if note.pop("derived", None):
                marks.add(key._replace(kind="records"))
            comments = [each["content"] for each in note.get("comments", ())]
            if comments or note.get("disabled"):
                facts[key] = comments, note.get("disabled")
        elif rest != "suspended":
            facts[Key("state", zone, rest, view=view)] = re.sub(r',"expire_at_ms":\d+', "", value)
    return marks


def _is_derived(key: Key, facts: Facts, marks: set[Key]) -> bool:
    if key.kind == "hidden":
        return key.rrtype == "PTR" and key._replace(kind="records", view="") in marks
    if key.kind != "records":
        return False
    if key.rrtype == "DS":
        return Key("managed", key.zone, key.name) in facts
    if key.rrtype in ADDRESS_TYPES and (pool := facts.get(Key("pool", key.zone, key.name))):
        own = {each.address for each in pool.members if each.view == key.view}
        return not key.view or facts[key].values <= own
    return key in marks


def _read_settings(rows, privacy, sets) -> Iterator[tuple[Key, Any]]:
    yield from ((Key("private", name=text_of(each)), "own") for each in privacy.own)
    yield from ((Key("private", name=text_of(each)), "inherited") for each in privacy.inherited)
    for name, domains in sets:
        yield from ((Key("domain", name=each, view=name), True) for each in domains)
    for name, text in rows:
        kind, _, zone = name.removesuffix(".").partition(" ")
        if kind == "zone_access":
            yield Key("grant", zone), text
        elif name == "reverse_records":
            yield from ((Key("reverse", name=each["zone"]), each) for each in json.loads(text))
        elif name in BY_VIEW:
            yield from _split_setting(name, json.loads(text))
        elif not OF_CLUSTER.match(f"setting {name}"):
            yield Key("setting", name=name), json.loads(text) if name in LIVE else text


def _split_setting(name: str, entries: list[dict]) -> Iterator[tuple[Key, Any]]:
    if name == "views":
        yield Key("setting", name=name), tuple(each["name"] for each in entries)
    for entry in entries:
        key = Key("setting", name=name, view=entry.get(BY_VIEW[name]) or "")
        if name == "local_names":
            yield (
                key._replace(rrtype=f"{entry['name']} {entry.get('type')} {entry['value']}"),
                entry,
            )
        else:
            fields = (each for each in entry.items() if each[0] != BY_VIEW[name])
            yield from ((key._replace(rrtype=part), value) for part, value in fields)


def find_changes(before: Facts, after: Facts) -> dict[Key, tuple[Any, Any]]:
    """Return the old and the new value of each fact that differs. None stands for no fact."""
    changes = {key: (old, None) for key, old in before.items() if key not in after}
    for key, new in after.items():
        if (old := before.get(key)) is not new and old != new:
            changes[key] = old, new
    return changes


def is_below(key: Key, domain: str) -> bool:
    """Return whether *key* is about a name of a zone at or below *domain*."""
    return bool(key.zone) and is_within(key.name or key.zone, domain)
