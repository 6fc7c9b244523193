"""The results of a check: the kinds of findings, and the report that users get."""

import enum
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from hashlib import sha256
from typing import Final, Literal, get_args

from msgspec import Struct

from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

SHOWN_PER_KIND: Final = 20

Severity = Literal["error", "warning", "unchecked", "note"]
Part = Literal["delegation", "servers", "targets", "spf", "dmarc"]


class FindingKind(enum.Enum):
    """What a check has found."""

    NOT_DELEGATED = "not_delegated"
    DELEGATED_ELSEWHERE = "delegated_elsewhere"
    NS_ONLY_IN_PARENT = "ns_only_in_parent"
    NS_ONLY_IN_ZONE = "ns_only_in_zone"
    ONE_NAME_SERVER = "one_name_server"
    GLUE_MISSING = "glue_missing"
    GLUE_DIFFERS = "glue_differs"
    DS_MISMATCH = "ds_mismatch"
    DS_MISSING = "ds_missing"
    DS_NOT_DUE = "ds_not_due"
    DS_UNUSED = "ds_unused"
    SIGNED_ELSEWHERE = "signed_elsewhere"
    DELEGATION_HIDDEN = "delegation_hidden"
    PARENT_UNCHECKED = "parent_unchecked"
    SERVER_WITHOUT_ADDRESS = "server_without_address"
    SERVER_INTERNAL = "server_internal"
    SERVER_SILENT = "server_silent"
    SERVER_LAME = "server_lame"
    SERVER_BOGUS = "server_bogus"
    SERVER_WITHOUT_TCP = "server_without_tcp"
    SERVER_RESTRICTED = "server_restricted"
    SERIAL_BEHIND = "serial_behind"
    SERIAL_AHEAD = "serial_ahead"
    SERIAL_IN_TRANSIT = "serial_in_transit"
    SERVER_UNCHECKED = "server_unchecked"
    ALIAS_DANGLING = "alias_dangling"
    ALIAS_UNUSED = "alias_unused"
    MX_DANGLING = "mx_dangling"
    SRV_DANGLING = "srv_dangling"
    NS_DANGLING = "ns_dangling"
    PTR_DANGLING = "ptr_dangling"
    CHILD_GLUE_MISSING = "child_glue_missing"
    INVALID_HOST_NAME = "invalid_host_name"
    FINAL_DOT_MISSING = "final_dot_missing"
    NULL_MX_INVALID = "null_mx_invalid"
    TARGET_IS_ALIAS = "target_is_alias"
    SPF_MULTIPLE = "spf_multiple"
    SPF_SYNTAX = "spf_syntax"
    SPF_TERM_IGNORED = "spf_term_ignored"
    SPF_TOO_MANY_LOOKUPS = "spf_too_many_lookups"
    SPF_VOID_LOOKUPS = "spf_void_lookups"
    SPF_LOOP = "spf_loop"
    SPF_TARGET_MISSING = "spf_target_missing"
    DMARC_MULTIPLE = "dmarc_multiple"
    DMARC_SYNTAX = "dmarc_syntax"
    DMARC_TAG_IGNORED = "dmarc_tag_ignored"
    DMARC_MISPLACED = "dmarc_misplaced"
    DMARC_REPORTS_REFUSED = "dmarc_reports_refused"
    RECORD_UNCHECKED = "record_unchecked"
    LOOKUP_FAILED = "lookup_failed"
    INTERNAL_ZONE = "internal_zone"


_SEVERITIES: Final[dict[FindingKind, Severity]] = {
    FindingKind.NS_ONLY_IN_PARENT: "warning",
    FindingKind.NS_ONLY_IN_ZONE: "warning",
    FindingKind.ONE_NAME_SERVER: "warning",
    FindingKind.GLUE_DIFFERS: "warning",
    FindingKind.DS_MISSING: "warning",
    FindingKind.SIGNED_ELSEWHERE: "warning",
    FindingKind.SERVER_WITHOUT_TCP: "warning",
    FindingKind.SERVER_RESTRICTED: "warning",
    FindingKind.SERIAL_BEHIND: "warning",
    FindingKind.SERIAL_AHEAD: "warning",
    FindingKind.PTR_DANGLING: "warning",
    FindingKind.TARGET_IS_ALIAS: "warning",
    FindingKind.INVALID_HOST_NAME: "warning",
    FindingKind.FINAL_DOT_MISSING: "warning",
    FindingKind.SPF_TERM_IGNORED: "warning",
    FindingKind.DMARC_TAG_IGNORED: "warning",
    FindingKind.DMARC_MISPLACED: "warning",
    FindingKind.DMARC_REPORTS_REFUSED: "warning",
    FindingKind.DELEGATION_HIDDEN: "unchecked",
    FindingKind.PARENT_UNCHECKED: "unchecked",
    FindingKind.SERVER_UNCHECKED: "unchecked",
    FindingKind.RECORD_UNCHECKED: "unchecked",
    FindingKind.LOOKUP_FAILED: "unchecked",
    FindingKind.INTERNAL_ZONE: "unchecked",
    FindingKind.ALIAS_UNUSED: "note",
    FindingKind.DS_NOT_DUE: "note",
    FindingKind.DS_UNUSED: "note",
    FindingKind.SERIAL_IN_TRANSIT: "note",
}
"""The severity of each kind that is not an error."""


class Finding(Struct, frozen=True):
    """One result of a check. *text* says what was found at *name*, and *hint* what to do.
    *address* is that of the name server concerned, or ''. *id* identifies the finding in later
    checks of the zone.

    Errors and warnings are mistakes. `unchecked` means that this node could not find out, and a
    note needs no action.
    """

    kind: FindingKind
    severity: Severity
    part: Part
    name: str
    address: str
    text: str
    hint: str
    id: str

    @property
    def is_mistake(self) -> bool:
        """Whether this is an error or a warning."""
        return self.severity in ("error", "warning")

    def leaves_open(self, mistake: Finding) -> bool:
        """Return whether this finding says that the place of the earlier *mistake* could not be
        checked, so that the mistake may still be there."""
        if self.kind is FindingKind.PARENT_UNCHECKED:
            return mistake.part in ("delegation", "servers")
        is_same_place = (self.part, self.name) == (mistake.part, mistake.name)
        is_same_place &= self.address in ("", mistake.address)
        return self.severity == "unchecked" and is_same_place


def finding(
    kind: FindingKind, part: Part, name: WireName, text: str, hint: str, address: str = ""
) -> Finding:
    """Return a finding with the severity of its *kind*."""
    severity, owner = _SEVERITIES.get(kind, "error"), name_text(name)
    # The text names the wrong value, so that another wrong value is a new finding. But the texts
    # about servers and failed lookups have details that vary, such as serials.
    detail = address or ("" if severity == "unchecked" else text)
    identifier = sha256(f"{kind.value} {part} {owner} {detail}".encode()).hexdigest()[:10]
    return Finding(kind, severity, part, owner, address, text, hint, identifier)


class Acknowledgement(Struct, frozen=True):
    """The account *by* has accepted the finding *id*, which said *text*. *note* gives a reason."""

    id: str = ""
    text: str = ""
    by: str = ""
    at_ms: int = 0
    note: str = ""


class UncheckedError(Exception):
    """This node can't find something out. *reason* is a clause that says why, and *hint* a sentence
    that says what to do. *is_failure* means that a lookup was made, and failed."""

    def __init__(self, reason: str, hint: str, *, is_failure: bool = False):
        super().__init__(reason)
        self.reason, self.hint, self.is_failure = reason, hint, is_failure

    def as_finding(
        self, kind: FindingKind, part: Part, name: WireName, what: str, address: str = ""
    ) -> Finding:
        """Return the finding that *what*, the subject of a sentence, was not checked."""
        text = f"{what} could not be checked: {self.reason}."
        if self.is_failure and kind is not FindingKind.PARENT_UNCHECKED:
            kind = FindingKind.LOOKUP_FAILED
        return finding(kind, part, name, text, self.hint, address)


class ZoneCheck(Struct):
    """The result of checking *zone* from *node*, the most severe findings first.

    *verdict* is `mistakes` if there are errors or warnings, otherwise `incomplete` if anything
    could not be checked, otherwise `fine`. *findings* has at most 20 of each kind, and *counts* the
    number of all findings by severity. *queries* is the number of DNS queries that were sent.
    The *acknowledged* findings are left out of the verdict, the findings and the counts.
    """

    zone: str
    node: str
    verdict: Literal["fine", "mistakes", "incomplete"]
    findings: list[Finding]
    counts: dict[Severity, int]
    queries: int
    acknowledged: list[Acknowledgement]


def by_severity(findings: Iterable[Finding]) -> list[Finding]:
    """Return *findings* without duplicates, the most severe first."""
    return sorted(dict.fromkeys(findings), key=lambda each: get_args(Severity).index(each.severity))


def summarize(
    apex: WireName,
    node: str,
    findings: Sequence[Finding],
    queries: int,
    acknowledged: Mapping[str, Acknowledgement],
) -> ZoneCheck:
    """Return the report for *findings*, which are sorted by severity."""
    counts = dict.fromkeys(get_args(Severity), 0)
    of_kind: Counter[FindingKind] = Counter()
    shown = []
    for each in (each for each in findings if each.id not in acknowledged):
        counts[each.severity] += 1
        of_kind[each.kind] += 1
        if of_kind[each.kind] <= SHOWN_PER_KIND:
            shown.append(each)
    report = ZoneCheck(
        name_text(apex), node, "fine", shown, counts, queries, [*acknowledged.values()]
    )
    if counts["error"] or counts["warning"]:
        report.verdict = "mistakes"
    elif counts["unchecked"]:
        report.verdict = "incomplete"
    return report


def host_text(name: WireName) -> str:
    """Return *name* for use in a sentence, without the final dot."""
    return name_text(name).removesuffix(".") or "the root zone"


def hosts_text(names: Iterable[WireName]) -> str:
    """Return *names* as a sorted list for use in a sentence."""
    return ", ".join(sorted(map(host_text, names)))
