"""Evaluates NSEC3 denial-of-existence proofs (RFC 5155 section 8), with a limit on the hashing.

The cost of a hash is its number of SHA-1 rounds, which is charged to the question's budget. A
question that exhausts the budget fails.
"""

from collections.abc import Iterable, Sequence

from dns_node.dns.dnssec.denial import Absence, Proof, allows_absence
from dns_node.dns.dnssec.nsec3 import hash_name
from dns_node.dns.dnssec.records import Nsec3
from dns_node.resolver.budget import Budget
from dns_node.resolver.settings import Limits
from dns_node.wire.names import NAME_OCTETS_MAX, ancestors, is_subdomain
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import DNAME, DS, NS, SOA


def is_too_costly(records: Iterable[Nsec3], limits: Limits) -> bool:
    """Return whether *records* have so many iterations that their proofs count as insecure (RFC
    9276 section 3.2). Only signed data may decide this: an attacker can choose the question."""
    return any(record.iterations > limits.nsec3_iterations_max for record in records)


def covers(record: Nsec3, digest: bytes) -> bool:
    """Return whether *digest* lies in the gap after *record*; the gap of the last record wraps
    around."""
    if record.owner_hash < record.next_hash:
        return record.owner_hash < digest < record.next_hash
    return digest > record.owner_hash or digest < record.next_hash


class Nsec3Proofs:
    """The NSEC3 records of one zone in one response, with verified signatures.

    Only those with the parameters of the first record count (RFC 5155 section 8.2).  The methods
    raise BudgetExceeded when the budget has no hashes left.
    """

    def __init__(self, zone: WireName, records: Sequence[Nsec3], budget: Budget):
        self._zone, self._budget = zone, budget
        self._salt, self._iterations = records[0].salt, records[0].iterations
        self._records = [
            record
            for record in records
            if record.salt == self._salt and record.iterations == self._iterations
        ]
        self._hashes: dict[WireName, bytes] = {}

    def prove_absence(self, qname: WireName, qtype: int) -> Proof | None:
        """Return the proof that *qname* does not exist or has no records of *qtype*, or None if the
        NSEC3 records prove neither."""
        found = self._closest_encloser(qname)
        if found is None:
            return None
        encloser, record = found
        if encloser == qname:
            if not allows_absence(record, qname, qtype):
                return None
            return Proof(Absence.TYPE, encloser=qname, is_cut=record.has(NS))
        next_closer = self._covering(_next_closer(qname, encloser))
        if next_closer is None:
            return None
        wildcard = b"\1*" + encloser
        if qtype == DS and next_closer.is_opt_out:
            # An unsigned delegation may be here or above (RFC 5155 section 8.6).  Where there is
            # none, servers say NXDOMAIN and also prove that there is no wildcard.
            is_of_name = len(wildcard) <= NAME_OCTETS_MAX and self._covering(wildcard) is not None
            absence = Absence.NAME if is_of_name else Absence.TYPE
            return Proof(absence, is_opt_out=True, encloser=encloser, is_cut=True)
        if len(wildcard) > NAME_OCTETS_MAX:
            return None
        at_wildcard = self._matching(wildcard)
        if at_wildcard is not None:
            if allows_absence(at_wildcard, wildcard, qtype):
                return Proof(Absence.TYPE, next_closer.is_opt_out, encloser)
            return None
        across = self._covering(wildcard)
        if across is not None:
            return Proof(Absence.NAME, next_closer.is_opt_out, encloser)
        if next_closer.is_opt_out:
            # An empty non-terminal above only unsigned delegations has no record of its own.
            return Proof(Absence.TYPE, is_opt_out=True, encloser=encloser)
        return None

    def permits_wildcard(self, qname: WireName, wildcard: WireName) -> Proof | None:
        """Return the proof that *qname* may be answered from *wildcard* (RFC 5155 section 8.8)."""
        encloser = wildcard[2:]
        if qname == encloser or not is_subdomain(qname, encloser):
            return None
        covering = self._covering(_next_closer(qname, encloser))
        if covering is None:
            return None
        return Proof(Absence.NAME, covering.is_opt_out, encloser)

    def _closest_encloser(self, qname: WireName) -> tuple[WireName, Nsec3] | None:
        if not is_subdomain(qname, self._zone):
            return None
        for name in ancestors(qname):
            record = self._matching(name)
            if record is not None:
                # The zone has no authority below a delegation or a DNAME (section 8.3).
                is_hiding = record.has(DNAME) or (record.has(NS) and not record.has(SOA))
                return None if is_hiding and name != qname else (name, record)
            if name == self._zone:
                break
        return None

    def _matching(self, name: WireName) -> Nsec3 | None:
        digest = self._hash(name)
        return next((each for each in self._records if each.owner_hash == digest), None)

    def _covering(self, name: WireName) -> Nsec3 | None:
        digest = self._hash(name)
        return next((each for each in self._records if covers(each, digest)), None)

    def _hash(self, name: WireName) -> bytes:
        digest = self._hashes.get(name)
        if digest is None:
            self._budget.charge_hashes(self._iterations + 1)
            digest = self._hashes[name] = hash_name(name, self._salt, self._iterations)
        return digest


def _next_closer(qname: WireName, encloser: WireName) -> WireName:
    """Return the name one label longer than *encloser* towards *qname*."""
    names = ancestors(qname)
    return names[names.index(encloser) - 1]
