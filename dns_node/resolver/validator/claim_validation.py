"""Validates one response: every RRset must be signed, and every negative answer proven."""

from collections.abc import Generator

from dns_node.dns.dnssec.denial import Absence, Proof
from dns_node.dns.dnssec.records import first_name
from dns_node.resolver.question import ExtendedError, OwnedRRset, Security
from dns_node.resolver.validator.chain_of_trust import ChainOfTrust
from dns_node.resolver.validator.claim import Claim, ValidationResult, Wanted
from dns_node.resolver.validator.proofs import Proofs, signer_of, signer_of_proofs, wildcard_proofs
from dns_node.resolver.validator.signature import describe_error, is_expanded
from dns_node.resolver.validator.zone_status import ZoneStatus
from dns_node.wire.codes import NOERROR, NXDOMAIN, YXDOMAIN
from dns_node.wire.edns_codes import (
    DNSSEC_BOGUS,
    NSEC_MISSING,
    RRSIGS_MISSING,
    UNSUPPORTED_NSEC3_ITERATIONS_VALUE,
)
from dns_node.wire.names import ROOT, is_subdomain, name_text, parent
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import ANY, CNAME, DNAME, DS, NSEC, NSEC3, RRSIG, SOA


class _BogusError(Exception):
    """The response is BOGUS; *error* says why."""

    def __init__(self, code: int, text: str):
        super().__init__(text)
        self.error = ExtendedError(code, text)


class ClaimValidation:
    """The validation of one response.  *wildcards* are the SECURE RRsets expanded from wildcards,
    as (zone, wildcard, RRset)."""

    def __init__(self, chain: ChainOfTrust, claim: Claim):
        self._chain, self._claim = chain, claim
        self._errors: list[ExtendedError] = []
        self._proofs: dict[WireName, Proofs] = {}
        self._extra_proofs: list[OwnedRRset] = []
        self.wildcards: list[tuple[WireName, WireName, OwnedRRset]] = []

    def result(self) -> Generator[Wanted, Claim | None, ValidationResult]:
        """Run the validation and return its result."""
        try:
            return (yield from self._evaluate())
        except _BogusError as bogus:
            self._chain.steps.append(("bogus: {why}", (bogus.error.text,)))
            return ValidationResult(
                Security.BOGUS,
                errors=(bogus.error,),
                rcode=self._claim.rcode,
                steps=tuple(self._chain.steps),
            )

    def _evaluate(self) -> Generator[Wanted, Claim | None, ValidationResult]:
        claim = self._claim
        answer: list[OwnedRRset] = []
        for owned in claim.answer:
            before = answer[-1] if answer else None
            answer.append((yield from self._positive(owned, before)))
        security = min([Security.SECURE, *[owned.security for owned in answer]])
        if claim.is_open and claim.authority:
            yield from self._note_insecure_target(_end_of_aliases(claim))
        authority = tuple(self._extra_proofs)
        rcode, denial_zone = claim.rcode, None
        target = _denied_name(claim)
        if target is not None:
            status, proof, absent = yield from self._negative(target)
            security = min(security, _security_of(status, proof))
            authority = tuple(dict.fromkeys((*absent, *authority)))
            if proof is not None:
                if proof.absence is Absence.TYPE and rcode == NXDOMAIN:
                    if proof.is_opt_out and not proof.is_too_costly:
                        # The absence of a wildcard must be proven too (RFC 5155 section 8.4).
                        text = f"nothing proves that {name_text(target)} does not exist"
                        raise _BogusError(NSEC_MISSING, text)
                    rcode = NOERROR
                if not proof.is_opt_out:
                    denial_zone = status.zone
        return ValidationResult(
            security,
            tuple(answer),
            authority,
            tuple(dict.fromkeys(self._errors)),
            rcode,
            denial_zone,
            tuple(self._chain.steps),
        )

    # Positive answers.

    def _positive(
        self, owned: OwnedRRset, before: OwnedRRset | None
    ) -> Generator[Wanted, Claim | None, OwnedRRset]:
        """Validate the answer RRset *owned*, and return it with its security status. *before* is
        the preceding RRset, possibly the DNAME that it was synthesized from. Raises _BogusError."""
        if owned.security in (Security.SECURE, Security.INSECURE):
            return owned
        rrtype = owned.rrset.rrtype
        if rrtype == RRSIG:
            return _with_security(owned, Security.INSECURE)  # signatures are not signed
        if _follows_from_dname(owned, before):
            assert before is not None
            return _with_security(owned, before.security)
        is_of_parent = rrtype == DS and owned.owner != ROOT
        signer = signer_of(owned, is_of_parent=is_of_parent, preferred=self._claim.zone)
        status = yield from self._status(signer, owned.owner, is_of_parent)
        if status.security is Security.INSECURE:
            # A client may validate this zone, with other trust anchors or algorithms.
            for proof in wildcard_proofs(owned, self._claim.authority):
                self._extra_proofs.append(_with_security(proof, Security.INSECURE))
            return _with_security(owned, Security.INSECURE)
        what = f"{name_text(owned.owner)} {type_text(rrtype)}"
        if signer is None:
            raise _BogusError(RRSIGS_MISSING, describe_error(RRSIGS_MISSING, what))
        checked = yield from self._chain.check(owned, status)
        if checked.owned is None:
            raise _BogusError(checked.error, checked.describe(what))
        if checked.wildcard is None:
            return checked.owned
        return (yield from self._expanded(checked.owned, checked.wildcard, status))

    def _expanded(
        self, owned: OwnedRRset, wildcard: WireName, status: ZoneStatus
    ) -> Generator[Wanted, Claim | None, OwnedRRset]:
        """Return the wildcard expansion *owned* with its security status, after checking the proof
        that no closer name exists. Raises _BogusError if that is not proven."""
        proofs = yield from self._proofs_of(status)
        proof = proofs.wildcard(owned.owner, wildcard, self._chain.budget)
        if proof is None:
            raise self._unproved(proofs, name_text(owned.owner))
        if owned.rrset.rrtype == DNAME:
            # A DNAME cannot be expanded from a wildcard (RFC 4592 section 4.4).
            text = f"the DNAME at {name_text(owned.owner)} comes from a wildcard"
            raise _BogusError(DNSSEC_BOGUS, text)
        self._extra_proofs.extend(proofs.owned)
        self._note(proof, status)
        if proof.is_opt_out:
            return _with_security(owned, Security.INSECURE)
        self.wildcards.append((status.zone, wildcard, owned))
        return owned

    def _note_insecure_target(self, target: WireName) -> Generator[Wanted, Claim | None]:
        """Check whether a response with an alias also proves that its *target* is below an insecure
        delegation, and cache that. A server that hosts both zones may never send this proof
        again."""
        signer = signer_of_proofs(self._claim.authority, target)
        status = self._chain.known(signer) if signer is not None else None
        if status is None or status.security is not Security.SECURE:
            return
        proofs = yield from self._proofs_of(status)
        if self._chain.note_delegation(target, proofs):
            self._extra_proofs.extend(proofs.owned)

    # Negative answers.

    def _negative(
        self, target: WireName
    ) -> Generator[Wanted, Claim | None, tuple[ZoneStatus, Proof | None, tuple[OwnedRRset, ...]]]:
        """Validate the negative answer for *target*. Return the status of its zone, the proof (None
        if the zone is insecure), and the RRsets of the authority section to keep."""
        claim, chain = self._claim, self._chain
        qtype = claim.question.qtype
        is_of_parent = qtype == DS and target != ROOT
        signer = signer_of_proofs(claim.authority, target, is_of_parent=is_of_parent)
        status = yield from self._status(signer, target, is_of_parent)
        if status.security is Security.INSECURE:
            return (
                status,
                None,
                tuple(_with_security(owned, Security.INSECURE) for owned in claim.authority),
            )
        what = f"{name_text(target)} {type_text(qtype)}"
        if signer is None:
            raise _BogusError(
                RRSIGS_MISSING, describe_error(RRSIGS_MISSING, f"the denial of {what}")
            )
        soa = [owned for owned in claim.authority if owned.rrset.rrtype == SOA]
        kept: list[OwnedRRset] = []
        for owned in soa[:1]:
            if not owned.rrset.signatures and (yield from self._is_opt_out(target, status)):
                kept.append(_with_security(owned, Security.INSECURE))
                continue
            checked = yield from chain.check(owned, status)
            if checked.owned is None or owned.owner != status.zone:
                raise _BogusError(
                    checked.error, checked.describe(f"the SOA in the denial of {what}")
                )
            kept.append(checked.owned)
        proofs = yield from self._proofs_of(status)
        proof = proofs.absence(target, qtype, chain.budget)
        if proof is None:
            raise self._unproved(proofs, what)
        is_of_name = proof.absence is Absence.NAME or proof.is_too_costly
        if claim.rcode == NXDOMAIN and not is_of_name and proof.is_opt_out:
            # There may be a wildcard whose record was left out.
            raise _BogusError(DNSSEC_BOGUS, f"nothing proves that {name_text(target)} is not there")
        self._note(proof, status)
        return status, proof, (*kept, *proofs.owned)

    def _is_opt_out(
        self, target: WireName, status: ZoneStatus
    ) -> Generator[Wanted, Claim | None, bool]:
        """Return whether the denial of *target* is insecure whatever its SOA says."""
        proofs = yield from self._proofs_of(status)
        proof = proofs.absence(target, self._claim.question.qtype, self._chain.budget)
        return proof is not None and proof.is_opt_out

    # Shared parts.

    def _status(
        self, signer: WireName | None, name: WireName, is_of_parent: bool
    ) -> Generator[Wanted, Claim | None, ZoneStatus]:
        """Return the status, SECURE or INSECURE, of the zone *signer*, or of the zone that contains
        *name* if there is no usable signer. Raises _BogusError if that zone is BOGUS."""
        held_by = parent(name) if is_of_parent else name
        if signer is not None and self._chain.may_speak_for(signer, held_by):
            status = yield from self._chain.status_of(signer, is_claimed=True)
            if status.security is Security.BOGUS:
                status = (yield from self._chain.private_status(signer, held_by)) or status
        else:
            status = yield from self._chain.enclosing(held_by, self._claim.zone)
        if status.security is Security.BOGUS:
            error = status.error
            assert error is not None
            raise _BogusError(error.code, error.text)
        if status.security is Security.INSECURE and status.error is not None:
            self._errors.append(status.error)
        return status

    def _proofs_of(self, status: ZoneStatus) -> Generator[Wanted, Claim | None, Proofs]:
        found = self._proofs.get(status.zone)
        if found is None:
            wildcards = sum(map(is_expanded, self._claim.answer))
            found = yield from self._chain.check_proofs(self._claim.authority, status, wildcards)
            self._proofs[status.zone] = found
        return found

    def _unproved(self, proofs: Proofs, what: str) -> _BogusError:
        """Return the error for *proofs* that do not show the absence of *what*."""
        if proofs.error is not None:
            return _BogusError(proofs.error, describe_error(proofs.error, f"the denial of {what}"))
        has_proofs = any(owned.rrset.rrtype in (NSEC, NSEC3) for owned in self._claim.authority)
        code = DNSSEC_BOGUS if has_proofs else NSEC_MISSING
        return _BogusError(code, f"nothing proves the absence of {what}")

    def _note(self, proof: Proof, status: ZoneStatus) -> None:
        if proof.is_too_costly:
            code, text = UNSUPPORTED_NSEC3_ITERATIONS_VALUE, name_text(status.zone)
            self._errors.append(ExtendedError(code, text))


def _denied_name(claim: Claim) -> WireName | None:
    """Return the name for which *claim* is NXDOMAIN or NODATA, or None for a positive answer."""
    if claim.answer and (claim.is_open or claim.rcode == YXDOMAIN):
        return None
    name, qtype = _end_of_aliases(claim), claim.question.qtype
    for owned in claim.answer:
        if owned.owner == name and (owned.rrset.rrtype == qtype or qtype == ANY):
            return None
    return name


def _end_of_aliases(claim: Claim) -> WireName:
    """Return the name at which the alias chain of *claim* ends."""
    name, qtype = claim.question.qname, claim.question.qtype
    for owned in claim.answer:
        if owned.owner == name and owned.rrset.rrtype == CNAME and qtype not in (CNAME, ANY):
            name = first_name(owned.rrset.rdatas[0])
    return name


def _follows_from_dname(owned: OwnedRRset, before: OwnedRRset | None) -> bool:
    """Return whether *owned* is the CNAME synthesized from the DNAME *before* it (RFC 6672 section
    5.3).

    A CNAME with signatures or another target is validated like any other RRset.
    """
    if before is None or before.rrset.rrtype != DNAME or owned.rrset.rrtype != CNAME:
        return False
    owner, made = before.owner, owned.owner
    if owned.rrset.signatures or made == owner or not is_subdomain(made, owner):
        return False
    target = made[: len(made) - len(owner)] + first_name(before.rrset.rdatas[0])
    return owned.rrset.rdatas == (target,)


def _security_of(status: ZoneStatus, proof: Proof | None) -> Security:
    if proof is None or proof.is_opt_out:
        return Security.INSECURE
    return status.security


def _with_security(owned: OwnedRRset, security: Security) -> OwnedRRset:
    return OwnedRRset(owned.owner, owned.rrset, security)
