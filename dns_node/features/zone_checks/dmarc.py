"""Checks DMARC records as a mail receiver reads them (RFC 7489)."""

import re
from collections.abc import Iterator, Sequence
from typing import Final

from dns_node.features.zone_checks.findings import (
    Finding,
    FindingKind,
    UncheckedError,
    finding,
    host_text,
)
from dns_node.features.zone_checks.spf import LookUp, text_of
from dns_node.wire.names import ParseError, labels, parent, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import TXT

TAGS_MAX: Final = 30
DESTINATIONS_MAX: Final = 4
"""Maximum numbers of tags, and of domains that get reports, that are examined in a record."""

_VERSION: Final = re.compile(r"[vV][ \t]*=[ \t]*DMARC1[ \t]*(;|\Z)")
_MEANT: Final = re.compile(r'[\s"]*v\s*=\s*dmarc', re.I)
_URI: Final = r"(?:mailto:[^\s,@:]+@[^\s,@]+|https?://[^\s,]+)"
_POLICY: Final = "none|quarantine|reject", "none, quarantine or reject"
_ADDRESSES: Final = rf"{_URI}(?:\s*,\s*{_URI})*", "a list of addresses such as mailto:a@example.com"
_TAGS: Final = {
    **dict.fromkeys(("p", "sp", "np"), _POLICY),
    **dict.fromkeys(("rua", "ruf"), _ADDRESSES),
    **dict.fromkeys(("adkim", "aspf"), ("[rs]", "r or s")),
    "pct": ("100|0?[0-9]{1,2}", "a number from 0 to 100"),
    "ri": ("[0-9]+", "a number of seconds"),
    "fo": (r"[01ds](?:\s*:\s*[01ds])*", "0, 1, d or s, separated by colons"),
    "rf": (r"[\w-]+(?:\s*:\s*[\w-]+)*", "afrf"),
    "psd": ("[ynu]", "y, n or u"),
    "t": ("[yn]", "y or n"),
}
"""The pattern and the description of each tag's value. np, psd and t are newer than RFC 7489."""


def is_meant_as_dmarc(owner: WireName, rdata: bytes) -> bool:
    """Return whether a TXT record at *owner* is a DMARC record, or a failed attempt at one."""
    text = text_of(rdata)
    has_policy = is_policy_name(owner) and re.search(r"dmarc1|\bp\s*=", text, re.I)
    return bool(has_policy or _MEANT.match(text))


def is_policy_name(owner: WireName) -> bool:
    """Return whether receivers look for a DMARC policy at *owner*."""
    return labels(owner)[:1] == (b"_dmarc",)


async def check_dmarc(
    apex: WireName, owner: WireName, rdatas: Sequence[bytes], look_up: LookUp
) -> list[Finding]:
    """Return the findings for the TXT records *rdatas* that a query for *owner* gets."""
    if not is_policy_name(owner):
        # Below the apex, it may be the target of an alias, or a permission to send reports.
        return await _check_misplaced(apex, look_up) if owner == apex else []
    records = _records(rdatas)
    if not records:
        predicate = 'is ignored, because it does not begin with "v=DMARC1;"'
        hint = "Correct its beginning; the capital letters matter."
        return [_finding(FindingKind.DMARC_SYNTAX, owner, predicate, hint)]
    if len(records) > 1:
        predicate = f"is ignored, because there are {len(records)} of them"
        return [_finding(FindingKind.DMARC_MULTIPLE, owner, predicate, "Keep only one.")]
    parts = [part.partition("=") for part in records[0].split(";")[1:TAGS_MAX] if part.strip()]
    tags = [(name.strip().lower(), value.strip()) for name, _, value in parts]
    findings = list(_check_tags(owner, tags))
    addresses = ",".join(value.lower() for name, value in tags if name in ("rua", "ruf"))
    for host in sorted(set(re.findall(r"@([a-z0-9.-]+)", addresses)))[:DESTINATIONS_MAX]:
        findings += await _check_destination(owner, host, look_up)
    return findings


def _records(rdatas: Sequence[bytes]) -> list[str]:
    """Return the texts of those TXT records that receivers select (section 6.6.3)."""
    return [text for text in map(text_of, rdatas) if _VERSION.match(text)]


def _finding(kind: FindingKind, owner: WireName, predicate: str, hint: str) -> Finding:
    return finding(kind, "dmarc", owner, f"{_subject(owner)} {predicate}.", hint)


def _subject(owner: WireName) -> str:
    return f"The DMARC record at {host_text(owner)}"


async def _check_misplaced(apex: WireName, look_up: LookUp) -> list[Finding]:
    place = f"_dmarc.{host_text(apex)}"
    try:
        if _records(await look_up(parse_name(place), TXT)):
            return []
    except ParseError, UncheckedError:
        return []
    predicate = "has no effect, because receivers don't look there"
    return [_finding(FindingKind.DMARC_MISPLACED, apex, predicate, f"Move it to {place}.")]


def _check_tags(owner: WireName, tags: list[tuple[str, str]]) -> Iterator[Finding]:
    invalid, ignored = FindingKind.DMARC_SYNTAX, FindingKind.DMARC_TAG_IGNORED
    names = [name for name, _ in tags]
    if "p" not in names and "rua" not in names:  # With rua, receivers assume p=none.
        hint = "Add p=none, p=quarantine or p=reject after the version."
        yield _finding(invalid, owner, "has no policy", hint)
    for name, value in dict(tags).items():
        if name not in _TAGS:
            hint = "Receivers ignore it. Correct its spelling, or remove it."
            yield _finding(ignored, owner, f"has the unknown tag {name[:80]!a}", hint)
        elif names.count(name) > 1:
            yield _finding(invalid, owner, f"repeats the tag {name}", "Keep only one.")
        elif not re.fullmatch(_TAGS[name][0], value, re.I):
            hint = f"The value must be {_TAGS[name][1]}. Separate tags with semicolons."
            kind = invalid if name in ("p", "sp") else ignored
            yield _finding(kind, owner, f"has the invalid value {value[:80]!a} for {name}", hint)


async def _check_destination(owner: WireName, host: str, look_up: LookUp) -> list[Finding]:
    """Check that *host* agrees to get the reports, if it is another organization (section 7.1)."""
    domain = parent(owner)
    permission = f"{host_text(domain)}._report._dmarc.{host}"
    try:
        # Two labels stand in for the public suffix list. That can only miss a finding.
        is_related = labels(parse_name(host))[-2:] == labels(domain)[-2:]
        if is_related or _records(await look_up(parse_name(permission), TXT)):
            return []
    except ParseError:
        pass  # Nobody can publish the permission.
    except UncheckedError as error:
        return [error.as_finding(FindingKind.RECORD_UNCHECKED, "dmarc", owner, _subject(owner))]
    predicate = f"sends reports to {host[:255]}, which has not agreed to get them"
    hint = f'Use another address, or have the TXT record "v=DMARC1" added at {permission[:255]}.'
    return [_finding(FindingKind.DMARC_REPORTS_REFUSED, owner, predicate, hint)]
