"""Checks an SPF record as a receiver evaluates it for a sender that nothing matches (RFC 7208)."""

import ipaddress
import re
from collections.abc import Awaitable, Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from dns_node.dns.zone.entered_values import strings_of
from dns_node.features.zone_checks.findings import (
    Finding,
    FindingKind,
    UncheckedError,
    finding,
    host_text,
)
from dns_node.wire.names import NAME_OCTETS_MAX, from_labels, is_wildcard, labels
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, MX, TXT, A

LOOKUPS_MAX: Final = 10
VOID_LOOKUPS_MAX: Final = 2
MAIL_SERVERS_MAX: Final = 10
"""The limits of section 4.6.4."""

LookUp = Callable[[WireName, int], Awaitable[Sequence[bytes]]]
"""Returns the data of the records with a name and a type. Raises UncheckedError."""

# The grammar of section 12.
_EXPAND: Final = r"%\{[slodiphv](?:0*[1-9][0-9]{0,2})?r?[-.+,/_=]*\}|%[%_-]"
_MACRO_STRING: Final = re.compile(rf"(?:{_EXPAND}|%\{{[crt][0-9]*r?[-.+,/_=]*\}}|[!-$&-~])*", re.I)
_DOMAIN_SPEC: Final = re.compile(rf"(?:{_EXPAND}|[!-$&-~])+", re.I)
_ENDS_WITH_MACRO: Final = re.compile(rf"(?:{_EXPAND})\Z", re.I)
_TOP_LABEL: Final = re.compile(r"(?![0-9]+\Z)(?!-)[a-z0-9-]+(?<!-)", re.I)
_MODIFIER: Final = re.compile(r"([a-z][a-z0-9_.-]*)=(.*)", re.I)
_MECHANISM: Final = re.compile(r"[-+?~]?([a-z0-9]+)(.*)", re.I)
_PREFIXES: Final = re.compile(
    r"(?:/(?:3[0-2]|[12]?[0-9]))?(?://(?:12[0-8]|1[01][0-9]|[1-9]?[0-9]))?\Z"
)
_NETWORK: Final = re.compile(r":[0-9a-f:.]+(?:/(?:0|[1-9][0-9]*))?", re.I)
_DOMAIN_MACRO: Final = re.compile(r"%\{d([0-9]*)(r?)([-.+,/_=]*)\}", re.I)
_TERM_CHARACTERS_MAX: Final = 1000
_TERMS_SHOWN_MAX: Final = 5
_AS_MODIFIER: Final = re.compile(r"(?<= )(ip4|ip6|include|a|mx|ptr|exists)=[^ ]*", re.I)
_ADDRESS_TERM: Final = re.compile(r"[-+?~]?ipv?[46]", re.I)


@dataclass(frozen=True, slots=True)
class Term:
    """A mechanism or a modifier. *domain* is its domain-spec, or '' if it has none."""

    name: str
    domain: str = ""


class _PermanentError(Exception):
    """The evaluation ends with "permerror". The arguments are the kind, a clause and a hint."""

    def as_finding(self, owner: WireName) -> Finding:
        """Return the finding for the SPF record of *owner*."""
        kind, clause, hint = self.args
        text = f"The SPF record of {host_text(owner)} is invalid: {clause}."
        return finding(kind, "spf", owner, text, hint)


def text_of(rdata: bytes) -> str:
    """Return the strings of a TXT record joined without spaces (section 3.3)."""
    return b"".join(strings_of(rdata)).decode("latin-1")


def is_meant_as_spf(rdata: bytes) -> bool:
    """Return whether a TXT record is an SPF record, or would be one with the right spaces."""
    return text_of(rdata).lstrip(' "').lower().startswith("v=spf1")


def _spf_records(rdatas: Sequence[bytes]) -> list[str]:
    """Return the texts of those TXT records that receivers select (section 4.5)."""
    return [text for text in map(text_of, rdatas) if text.partition(" ")[0].lower() == "v=spf1"]


def parse_record(text: str) -> list[Term]:
    """Return the terms of the SPF record *text* in the order in which they are evaluated. Raises
    ValueError with all invalid terms as its arguments."""
    mechanisms, modifiers, invalid = [], {}, []
    for word in filter(None, text.split(" ")[1:]):
        if len(word) > _TERM_CHARACTERS_MAX:
            invalid.append(word)
        elif modifier := _MODIFIER.fullmatch(word):
            name, value = modifier[1].lower(), modifier[2]
            if name in ("redirect", "exp"):
                is_valid = name not in modifiers and _is_domain_spec(value)
            else:
                is_valid = bool(_MACRO_STRING.fullmatch(value))
            if not is_valid:
                invalid.append(word)
            modifiers[name] = value
        elif term := _parse_mechanism(word):
            mechanisms.append(term)
        else:
            invalid.append(word)
    if invalid:
        raise ValueError(*invalid)
    if Term("all") in mechanisms:  # Section 5.1: nothing after it counts, nor does a redirect.
        return mechanisms[: mechanisms.index(Term("all"))]
    redirect = [Term("redirect", modifiers["redirect"])] if "redirect" in modifiers else []
    return mechanisms + redirect


def _parse_mechanism(word: str) -> Term | None:
    parts = _MECHANISM.fullmatch(word)
    name, rest = (parts[1].lower(), parts[2]) if parts else ("", "")
    if name in ("ip4", "ip6"):
        try:
            version = ipaddress.ip_network(rest[1:], strict=False).version
        except ValueError:
            return None
        return Term(name) if name == f"ip{version}" and _NETWORK.fullmatch(rest) else None
    if name in ("a", "mx"):
        rest = _PREFIXES.sub("", rest)
    if not rest:
        return Term(name) if name in ("all", "a", "mx", "ptr") else None
    takes_domain = name in ("a", "mx", "ptr", "include", "exists")
    is_valid = takes_domain and rest[0] == ":" and _is_domain_spec(rest[1:])
    return Term(name, rest[1:]) if is_valid else None


def _is_domain_spec(text: str) -> bool:
    _, dot, last = text.removesuffix(".").rpartition(".")
    has_end = _ENDS_WITH_MACRO.search(text) or dot and _TOP_LABEL.fullmatch(last)
    return bool(has_end and _DOMAIN_SPEC.fullmatch(text))


def expand(spec: str, domain: WireName) -> WireName | None:
    """Return the name that *spec* stands for in the record of *domain*, or None if that depends on
    the message (section 7.3). Raises ValueError if it is not a valid name."""

    def substitute(macro: re.Match[str]) -> str:
        text = b".".join(labels(domain)).decode("latin-1")
        parts = re.split(f"[{re.escape(macro[3] or '.')}]", text)
        return ".".join((parts[::-1] if macro[2] else parts)[-int(macro[1] or 0) :])

    text = spec if is_wildcard(domain) else _DOMAIN_MACRO.sub(substitute, spec)
    if "%" in text:
        return None
    parts = text.removesuffix(".").encode("latin-1").lower().split(b".")
    if not all(0 < len(part) < 64 for part in parts):
        raise ValueError(spec)
    while sum(len(part) + 1 for part in parts) >= NAME_OCTETS_MAX:
        del parts[0]
    return from_labels(parts)


async def check_spf(owner: WireName, rdatas: Sequence[bytes], look_up: LookUp) -> list[Finding]:
    """Return the findings for the TXT records *rdatas* at *owner*: the wrong terms of each SPF
    record, and the first reason why receivers reject it, or else what could not be checked."""
    subject = f"The SPF record of {host_text(owner)}"
    if not _spf_records(rdatas):
        text = f'{subject} is ignored, because it does not begin with "v=spf1" and a space.'
        hint = "Correct its beginning. The strings of a TXT record are joined without spaces."
        return [finding(FindingKind.SPF_SYNTAX, "spf", owner, text, hint)]
    findings = [each for text in _spf_records(rdatas) for each in _check_terms(owner, text)]
    evaluation = _Evaluation(look_up)
    try:
        await evaluation.evaluate((owner,), rdatas)
    except _PermanentError as error:
        return list(dict.fromkeys([error.as_finding(owner), *findings]))
    unchecked = sorted(evaluation.unchecked, key=lambda each: not each.is_failure)[:1]
    return findings + [
        each.as_finding(FindingKind.RECORD_UNCHECKED, "spf", owner, subject) for each in unchecked
    ]


def _check_terms(owner: WireName, record: str) -> Iterator[Finding]:
    """Yield the findings for the terms of *record*, even if an evaluation never gets to them."""
    try:
        parse_record(record)
    except ValueError as error:
        yield _invalid_terms(owner, error.args).as_finding(owner)
    # Receivers ignore unknown modifiers (section 6).
    if term := _AS_MODIFIER.search(record):
        text = f"Receivers ignore {term[0][:80]!a} in the SPF record of {host_text(owner)}."
        hint = f'Write "{term[1]}:" instead of "{term[1]}=".'
        yield finding(FindingKind.SPF_TERM_IGNORED, "spf", owner, text, hint)


def _invalid_terms(domain: WireName, words: Sequence[str]) -> _PermanentError:
    shown = ", ".join(ascii(word[:80]) for word in words[:_TERMS_SHOWN_MAX])
    verdict = "is not a valid term" if len(words) == 1 else "are not valid terms"
    hint = "Correct the record. The strings of a TXT record are joined without spaces."
    if any(map(_ADDRESS_TERM.match, words)):
        hint += " Write addresses as in ip4:192.0.2.1, ip4:192.0.2.0/24 or ip6:2001:db8::/32."
    clause = f"{shown} in the record of {host_text(domain)} {verdict}"
    return _PermanentError(FindingKind.SPF_SYNTAX, clause, hint)


class _Evaluation:
    """One evaluation, whose limits apply to a record together with all that it includes."""

    def __init__(self, look_up: LookUp):
        self._look_up = look_up
        self._lookups = 0
        self._void: list[WireName] = []
        self.unchecked: list[UncheckedError] = []

    async def evaluate(self, path: tuple[WireName, ...], rdatas: Sequence[bytes]) -> None:
        """Evaluate the TXT records *rdatas* of the last domain in *path*, which the earlier ones
        include. Raises _PermanentError."""
        domain, records = path[-1], _spf_records(rdatas)
        name = host_text(domain)
        if not records:
            clause = f"it refers to {name}, which has no SPF record"
            hint = (
                f"Correct or remove the include or redirect in the record of {host_text(path[-2])}."
            )
            raise _PermanentError(FindingKind.SPF_TARGET_MISSING, clause, hint)
        if len(records) > 1:
            clause = f"{name} has {len(records)} SPF records, and only one is allowed"
            raise _PermanentError(FindingKind.SPF_MULTIPLE, clause, "Merge them into one record.")
        try:
            for term in parse_record(records[0]):
                if term.name not in ("ip4", "ip6"):
                    await self._evaluate_term(path, term)
        except ValueError as error:
            raise _invalid_terms(domain, error.args) from None

    async def _evaluate_term(self, path: tuple[WireName, ...], term: Term) -> None:
        self._lookups += 1
        if self._lookups > LOOKUPS_MAX:
            clause = f"it needs more than {LOOKUPS_MAX} DNS lookups, with those that it includes"
            hint = "Remove includes that you don't need, and replace a and mx with ip4 and ip6."
            raise _PermanentError(FindingKind.SPF_TOO_MANY_LOOKUPS, clause, hint)
        target = expand(term.domain, path[-1]) if term.domain else path[-1]
        try:
            if term.name in ("include", "redirect"):
                await self._include(path, term, target)
            elif target is not None and term.name != "ptr":
                await self._look_up_hosts(term, target)
        except UncheckedError as error:
            self.unchecked.append(error)

    async def _include(
        self, path: tuple[WireName, ...], term: Term, target: WireName | None
    ) -> None:
        if target is None:
            reason = f"the name {term.domain[:80]} depends on the message"
            raise UncheckedError(reason, "Test the record with a message from each sender.")
        if target in path:
            clause = f"{host_text(path[-1])} refers back to {host_text(target)}, which is a loop"
            raise _PermanentError(FindingKind.SPF_LOOP, clause, f"Remove that {term.name}.")
        await self.evaluate((*path, target), await self._look_up(target, TXT))

    async def _look_up_hosts(self, term: Term, target: WireName) -> None:
        found = await self._look_up(target, MX if term.name == "mx" else A)
        if not found and term.name == "a":
            found = await self._look_up(target, AAAA)
        if term.name == "mx" and len(found) > MAIL_SERVERS_MAX:
            clause = f"{host_text(target)} has more than {MAIL_SERVERS_MAX} MX records to look up"
            hint = "Replace mx with the addresses of the servers that send mail."
            raise _PermanentError(FindingKind.SPF_TOO_MANY_LOOKUPS, clause, hint)
        if not found:
            self._void.append(target)
        if len(self._void) > VOID_LOOKUPS_MAX:
            names = ", ".join(map(host_text, self._void))
            clause = f"more than {VOID_LOOKUPS_MAX} of its lookups find nothing ({names})"
            hint = "Remove the terms with these names, or add their records."
            raise _PermanentError(FindingKind.SPF_VOID_LOOKUPS, clause, hint)
