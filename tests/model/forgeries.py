"""The ways in which the servers of a generated Internet are broken, or their replies forged."""

import random
from dataclasses import dataclass

import dns.flags
import dns.message
import dns.name
import dns.rcode
import dns.rdata
import dns.rrset

from dns_node.wire.rrtypes import CNAME, DNAME, DNSKEY, DS, NS, NSEC, NSEC3, RRSIG, SOA, A
from tests.resolver import signing
from tests.resolver.scenario.zones import Zone
from tests.resolver.signing import DAY_S, NOW_S

POISON = "203.0.113.66"
"""The address in forged records. No zone contains it."""


@dataclass
class Forger:
    """Edits the honest *reply* that came from *zone*. Each public method is one forgery."""

    reply: dns.message.Message
    zone: Zone
    zones: list[Zone]
    rng: random.Random

    @property
    def _qname(self):
        return self.reply.question[0].name

    def _rrsets(self, *types):
        found = self.reply.answer + self.reply.authority
        return [rrset for rrset in found if rrset.rdtype in types]

    def _some(self, rrsets):
        """Return all of *rrsets*, or one of them."""
        return [self.rng.choice(rrsets)] if rrsets and self.rng.random() < 0.6 else rrsets

    def _remove(self, rrsets):
        """Remove *rrsets* and their signatures."""
        signatures = {(rrset.name, rrset.rdtype) for rrset in rrsets}
        for section in (self.reply.answer, self.reply.authority):
            section[:] = [
                rrset
                for rrset in section
                if rrset not in rrsets and (rrset.name, rrset.covers) not in signatures
            ]

    def _replay(self, section, rrset, owner=None):
        """Add a genuine RRset of the zone with its signatures, optionally under another name."""
        for each in (rrset, self.zone.signatures.get((rrset.name, rrset.rdtype))):
            if each is not None:
                section.append(dns.rrset.from_rdata_list(owner or each.name, rrset.ttl, list(each)))

    def _clear(self, rcode=dns.rcode.NOERROR):
        self.reply.answer, self.reply.authority, self.reply.additional = [], [], []
        self.reply.set_rcode(rcode)

    def _sign_again(self, begin_s, end_s, signer=None, role=None):
        for signatures in self._some(self._rrsets(RRSIG)):
            apex = signer or signatures[0].signer
            zone = next(zone for zone in self.zones if zone.apex == apex)
            used = role or ("ksk" if signatures.covers == DNSKEY else "zsk")
            algorithm = int(zone.options.get("alg", "13").split(",")[0])
            key = signing.key(algorithm, f"{zone.apex} {used}", 257 if used == "ksk" else 256)
            for rrset in self._rrsets(signatures.covers):
                if rrset.name == signatures.name:
                    rdata = signing.sign(rrset, key, apex, begin_s, end_s)
                    signatures.clear()
                    signatures.add(dns.rdata.from_wire(1, RRSIG, rdata, 0, len(rdata)), rrset.ttl)

    def changed_data(self):
        changes = {
            A: {"address": POISON},
            CNAME: {"target": dns.name.from_text("www.shop.org.")},
            DNAME: {"target": dns.name.from_text("shop.org.")},
            DS: {"algorithm": 200},
            SOA: {"minimum": 7200},
            NSEC: {"windows": ((0, b"\x20"),)},
            NSEC3: {"flags": 1},
        }
        for rrset in self._some(self._rrsets(*changes)):
            _change(rrset, **changes[rrset.rdtype])

    def changed_ttl(self):
        for rrset in self._some(self.reply.answer + self.reply.authority):
            rrset.ttl = self.rng.choice((0, 1, 10_000_000))

    def changed_rcode(self):
        self.reply.set_rcode(dns.rcode.NOERROR if self.reply.rcode() else dns.rcode.NXDOMAIN)

    def stripped_signatures(self):
        self._remove(self._some(self._rrsets(RRSIG)))

    def broken_signatures(self):
        for rrset in self._some(self._rrsets(RRSIG)):
            _change(rrset, signature=rrset[0].signature[::-1])

    def expired_signatures(self):
        self._sign_again(NOW_S - 9 * DAY_S, NOW_S - 2 * DAY_S)

    def expiring_signatures(self):
        self._sign_again(NOW_S - DAY_S, NOW_S + 45)

    def future_signatures(self):
        self._sign_again(NOW_S + 20 * DAY_S, NOW_S + 30 * DAY_S)

    def foreign_signatures(self):
        self._sign_again(NOW_S - DAY_S, NOW_S + DAY_S, signer=self.rng.choice(self.zones).apex)

    def keys_signed_without_the_ksk(self):
        self._sign_again(NOW_S - DAY_S, NOW_S + DAY_S, role="zsk")

    def stripped_ds(self):
        self._remove(self._rrsets(DS))

    def proof_in_place_of_ds(self):
        for ds in self._rrsets(DS):
            self._remove([ds])
            for proof in self.zone.denial.of_type(ds.name):
                self._replay(self.reply.authority, proof)

    def missing_proofs(self):
        self._remove(self._some(self._rrsets(NSEC, NSEC3)))

    def replayed_proofs(self):
        self.missing_proofs()
        proofs = self.zone.denial.rrsets()
        for proof in self.rng.sample(proofs, min(len(proofs), 2)):
            self._replay(self.reply.authority, proof)

    def false_denial(self):
        """Deny the name or type with the genuine proofs that come closest to doing so."""
        self._clear(self.rng.choice((dns.rcode.NOERROR, dns.rcode.NXDOMAIN)))
        self.reply.flags |= dns.flags.AA
        proofs = self.zone.denial.of_type(self._qname)
        if self._qname != self.zone.apex and self.reply.rcode():
            proofs = self.zone.denial.of_name(self._qname, self._qname.parent(), with_wildcard=True)
        for rrset in (self.zone.soa(), *proofs):
            self._replay(self.reply.authority, rrset)

    def replayed_wildcard(self):
        wildcard = self.zone.find(dns.name.from_text("*.wild", self.zone.apex), A)
        if wildcard is not None:
            self._clear()
            self._replay(self.reply.answer, wildcard, self._qname)
            for proof in self.zone.denial.of_type(self._qname):
                self._replay(self.reply.authority, proof)

    def missing_soa(self):
        self._remove(self._rrsets(SOA))

    def missing_glue(self):
        self.reply.additional = []

    def local_glue(self):
        for rrset in self.reply.additional:
            _change(rrset, address="127.0.0.1" if rrset.rdtype == A else "::1")

    def out_of_bailiwick(self):
        victim = self.rng.choice(self.zones[1:]).apex
        for rrset in self._rrsets(CNAME)[-1:]:
            self.reply.answer.append(_record(rrset[0].target, A, POISON))
        for rrset in self._rrsets(NS):
            self.reply.additional.append(_record(rrset[0].target, A, POISON))
        if self.reply.answer:
            self.reply.answer.append(_record(f"www.{victim}", A, POISON))
            self.reply.authority.append(_record(victim, NS, f"ns.{victim}"))
        self.reply.additional.append(_record(f"ns.{victim}", A, POISON))

    def other_name_servers(self):
        if self.reply.answer:
            self.reply.authority.append(_record(self.zone.apex, NS, "ns.host.org."))

    def false_referral(self):
        self._clear()
        self.reply.flags &= ~dns.flags.AA
        cut = self.rng.choice((self._qname, self.rng.choice(self.zones).apex))
        self.reply.authority.append(_record(cut, NS, "ns.host.org."))

    def lame(self):
        self._clear(dns.rcode.REFUSED)

    def error(self):
        self._clear(self.rng.choice((dns.rcode.SERVFAIL, dns.rcode.FORMERR, dns.rcode.NOTIMP)))

    def not_authoritative(self):
        self.reply.flags &= ~dns.flags.AA
        self.reply.flags |= self.rng.choice((0, dns.flags.RA))

    def without_edns(self):
        self.reply.use_edns(False)


FORGERIES = tuple(name for name in vars(Forger) if not name.startswith("_"))


def _record(owner, rrtype, text):
    return dns.rrset.from_text(owner, 3600, "IN", rrtype, text)


def _change(rrset, **fields):
    rdatas = [rdata.replace(**fields) for rdata in rrset]
    rrset.clear()
    for rdata in rdatas:
        rrset.add(rdata, rrset.ttl)
