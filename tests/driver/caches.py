"""Validates the signed zones as any cache might see them: with records of different ages."""

from collections import defaultdict
from functools import lru_cache
from itertools import product

import dns.dnssec
import dns.name
import dns.rdataclass
import dns.rdatatype
import dns.rrset
from dns.rdatatype import DNSKEY, DS, RRSIG

from tests.driver.requests import ZONES
from tests.driver.site import Site
from tests.simulator.running import world

DS_TTL_S = 3600


class Seen:
    """An RRset with its signatures, as one node has served it; both may be empty."""

    def __init__(self, name, rrtype, section):
        found = {(each.rdtype, each.covers): each for each in section if each.name == name}
        self.records = found.get((rrtype, 0), dns.rrset.RRset(name, dns.rdataclass.IN, rrtype))
        self.signatures = found.get((RRSIG, rrtype), ())
        self._text = f"{self.records} {self.signatures}"

    def __hash__(self):
        return hash(self._text)

    def __eq__(self, other):
        return self._text == other._text

    def __str__(self):
        tags = [each.key_tag for each in self.signatures]
        return f"{self.records.name} {dns.rdatatype.to_text(self.records.rdtype)} signed by {tags}"


@lru_cache(maxsize=4096)
def _valid_periods(data: Seen, keys: Seen, ds: Seen | None) -> list[tuple[int, int]]:
    """Return the periods of the signatures of *data* by those *keys* that *ds* names, if given."""
    apex, periods = keys.records.name, []
    trusted = [
        key
        for key in keys.records
        if not ds or dns.dnssec.make_ds(apex, key, "SHA256") in ds.records
    ]
    for signature in data.signatures if trusted else ():
        try:
            by = {apex: dns.rrset.from_rdata_list(apex, 0, trusted)}
            dns.dnssec.validate_rrsig(data.records, signature, by, now=signature.inception)
        except dns.dnssec.ValidationFailure:
            continue
        periods.append((signature.inception, signature.expiration))
    return periods


def _is_valid(data: Seen, keys: Seen, ds: Seen | None = None) -> bool:
    now_s = world().clock.time()
    return any(start_s <= now_s < end_s for start_s, end_s in _valid_periods(data, keys, ds))


class Caches:
    """Remembers what the nodes have served until its TTL ends. It is also the zones' registry,
    which follows their CDS records."""

    def __init__(self, site: Site):
        self._site = site
        self._until_s: dict[str, dict[Seen, float]] = defaultdict(dict)

    def forget(self, zone: str) -> None:
        """Start afresh with *zone*, whose operator has knowingly broken it."""
        self._until_s.pop(zone, None)
        self._site.root.ds.pop(dns.name.from_text(zone), None)

    def look(self) -> None:
        """Ask all running nodes."""
        for zone, n in product(ZONES, filter(self._site.is_up, self._site.nodes)):
            questions = [(zone, "DNSKEY"), (zone, "SOA"), (f"home.{zone}", "A"), (zone, "CDS")]
            replies = [self._site.ask(n, *each, want_dnssec=True) for each in questions]
            if None in replies:
                continue
            if not replies[1].answer:
                self.forget(zone)
                continue
            *cached, cds = (
                Seen(each.question[0].name, each.question[0].rdtype, each.answer)
                for each in replies
            )
            for seen in filter(lambda each: each.records, (*cached, self._follow(cds.records))):
                until_s = world().clock.time() + seen.records.ttl
                ends = [each.expiration for each in seen.signatures]
                self._until_s[zone][seen] = min(until_s, max(ends, default=until_s))

    def _follow(self, cds) -> Seen:
        ds = self._site.root.ds
        if wanted := [each.to_text() for each in cds if each.algorithm]:
            ds[cds.name] = dns.rrset.from_text(cds.name, DS_TTL_S, "IN", "DS", *wanted)
        elif cds:
            ds.pop(cds.name, None)
        return Seen(cds.name, DS, ds.values())

    def find_bogus(self, zone: str) -> str:
        """Describe records of *zone* that a cache may hold together and can't validate, or ''."""
        now_s, by_type = world().clock.time(), defaultdict(list)
        self._until_s[zone] = {seen: s for seen, s in self._until_s[zone].items() if s > now_s}
        for seen in self._until_s[zone]:
            by_type[seen.records.rdtype].append(seen)
        all_ds, all_keys = by_type.pop(DS, []), by_type.pop(DNSKEY, [])
        if all_ds and not all_keys:
            return f"{zone} has a DS record and no keys"
        for keys in all_keys:
            tags = [dns.dnssec.key_id(key) for key in keys.records]
            for ds in all_ds:
                if not _is_valid(keys, keys, ds):
                    return f"{keys} does not fit {ds.records}"
            for data in (each for found in by_type.values() for each in found):
                if (data.signatures or all_ds) and not _is_valid(data, keys):
                    return f"{data} does not validate with the keys {tags}"
        return ""
