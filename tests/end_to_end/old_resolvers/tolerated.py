"""Intended differences. Each is in the import's report or docs/reference/resolver-imports.md."""

import re
from dataclasses import dataclass

from tests.end_to_end.old_resolvers.configurations import SERVICES, Configuration

Answer = tuple[str, list[str]]
_EMPTY: Answer = "NOERROR", []
_ABSENT: Answer = "NXDOMAIN", []
_NULL = ("NOERROR", ["0.0.0.0"]), ("NOERROR", ["::"])
BLOCKED = _ABSENT, *_NULL


@dataclass(frozen=True)
class Difference:
    """A question with the answers of the old resolver (*there*) and of the node (*here*)."""

    configuration: Configuration
    report: str
    is_paused: bool
    site: str
    name: str
    rrtype: str
    client: str
    there: Answer
    here: Answer
    has_local_address: bool
    """Whether the node gives the client a local address for the name."""

    @property
    def statements(self) -> list[str]:
        """The statements about the site."""
        return self.configuration.sites[self.site]

    def __str__(self) -> str:
        pause = " in a pause" if self.is_paused else ""
        question = f"{self.name} {self.rrtype} from {self.client}{pause}"
        return f"{self.statements}: {question}: {self.there} there, {self.here} here"


def find_reason(difference: Difference) -> str:
    """Return why *difference* is intended, or ''."""
    is_hidden = difference.rrtype == "AAAA" and difference.there == _EMPTY
    if is_hidden and difference.configuration.filters_aaaa and not _is_public(difference.here):
        return "the AAAA filter applies only to resolved names"
    if difference.configuration.file == "dnsmasq.conf":
        return _dnsmasq_reason(difference)
    return _adguard_reason(difference)


def _dnsmasq_reason(each: Difference) -> str:
    if any(_gives_null(line, each.name) for line in each.statements):
        # A hosts line blocks only IPv4 there, so the name may still have a local IPv6 address.
        has_line = f"0.0.0.0 {each.name}" in each.statements
        is_blocked = not is_local(each.there) or (has_line and each.rrtype == "AAAA")
        if each.here in (_ABSENT, _EMPTY) and is_blocked:
            return "a blocked name gets the cluster's blocking answer for all types"
        if each.is_paused and _is_public(each.here) and is_blocked:
            return "dnsmasq has no pause"
        if each.has_local_address and has_line:
            return "local records go before a block of the same name"
    is_closed = each.there in (_ABSENT, _EMPTY)
    if is_closed and each.here in (_ABSENT, _EMPTY):
        return "both have no records, but only one denies the name"
    if is_closed and _is_public(each.here):
        if each.is_paused and each.site.endswith(".example"):
            return "dnsmasq has no pause"
        if any(_has_records(each, domain) for domain in _domains(each, r".*/")):
            return "a local domain's own records leave no room for its NXDOMAIN entry"
    is_hidden = each.rrtype in ("A", "AAAA") or each.site.endswith(".lan")
    if is_hidden and _is_public(each.there) and each.here == _EMPTY and each.has_local_address:
        return "a local address hides public addresses, and keeps a private name private"
    is_routed = any(_has_records(each, domain) for domain in _domains(each, "server=.*"))
    if is_routed and _is_public(each.there) and not _is_public(each.here):
        return "a routed domain's own records leave no room for its exception from a wildcard"
    return ""


def _adguard_reason(each: Difference) -> str:
    is_scheduled = (each.client, each.site) in each.configuration.scheduled
    if each.is_paused and is_scheduled and each.here in BLOCKED:
        return "a pause for everybody lifts no schedule"
    rules = [line.removeprefix("rule ") for line in each.statements]
    reported = [rule for rule in rules if f" {rule} " in each.report]
    if each.client in each.configuration.unfiltered:
        is_allowed = each.there in BLOCKED and any(rule.startswith("@@") for rule in rules)
        if each.has_local_address or is_allowed:
            return "rewrites and allowed names also apply to clients without filtering"
    hosts = [rule for rule in rules if rule.startswith("10.") and rule.endswith(f" {each.name}")]
    if hosts and each.has_local_address and (each.is_paused or each.there in BLOCKED or reported):
        return "a hosts line is a local name, which no pause, list or rule of a client overrides"
    if any(rule in reported for rule in hosts):
        return "the report names a hosts line that a rewrite overrides"
    has_exception = any(rule.startswith("@@") for rule in reported)
    if has_exception and each.site in SERVICES.values() and each.here in BLOCKED:
        return "the report names an exception that lifts no service"
    return ""


def _gives_null(line: str, name: str) -> bool:
    """Return whether the statement *line* gives the unspecified address to *name*."""
    if line.startswith("address=") and line.endswith("/#"):
        return _is_within(name, line.split("/")[1])
    return line == f"0.0.0.0 {name}"


def _domains(each: Difference, pattern: str) -> list[str]:
    """Return the domains around the name from the options that match *pattern*."""
    domains = (line.split("/")[1] for line in each.statements if re.fullmatch(pattern, line))
    return [domain for domain in domains if _is_within(each.name, domain)]


def _has_records(each: Difference, domain: str) -> bool:
    """Return whether a statement gives records to *domain* itself that match the name."""
    pattern = rf"address=/(\*\.)?{domain}/\w"
    if each.name == domain:
        pattern += rf"|.*={domain},|10\S+ {domain}$"
    return any(re.match(pattern, line) for line in each.statements)


def _is_within(name: str, domain: str) -> bool:
    return f".{name}".endswith(f".{domain}")


def _is_public(answer: Answer) -> bool:
    return any(text.startswith(("192.0.2.", "2001:")) or "public" in text for text in answer[1])


def is_local(answer: Answer) -> bool:
    """Return whether *answer* has records from the configuration, or through its aliases."""
    return bool(answer[1]) and not _is_public(answer) and answer not in _NULL
