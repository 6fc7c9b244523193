"""Checks that the report of a device's rules shows what is in force."""

from datetime import datetime
from math import inf

from tests.driver.household import oracle, world
from tests.driver.household.oracle import Period, Rules, covers, matches
from tests.driver.verdicts import check

KINDS = {
    "pause": "pause", "more_time": "more_time", "allowed_name": "allow", "blocked_name": "block",
    "schedule": "period", "service": "service", "allow_list": "list", "block_list": "list",
}  # fmt: skip
"""The kinds of rows that stand for one fact each, and the kinds of these facts."""
PERIOD_KEYS = {"name": "blocked_names", "service": "blocked_services", "list": "block_lists"}
INVARIANT = "what is shown is in force"


def check_report(report: dict, rules: Rules) -> None:
    """Check that *report* has all *rules*, and that its reader would expect the right answers."""
    names = {each.owner: each.value for each in rules.of("name")}
    wanted = {(names.get(each.owner), *each[1:4]) for each in rules.of(*KINDS.values())}
    services = {each for each in wanted if each[1] == "service"}
    wanted -= {a for a in services for b in services if a[:3] == b[:3] and a[3] < b[3]}
    found = {_as_fact(row) for row in report["rules"] if row["kind"] in KINDS}
    details = f"{report['device']} lacks {wanted - found}, and has {found - wanted}"
    check(found == wanted, "every rule is shown with its source", details)
    active = [row for row in report["rules"] if _applies(row)]
    details = str(report)
    has_safe_search = any(row["kind"] == "safe_search" for row in active)
    check(has_safe_search == rules.is_on("safe_search"), INVARIANT, f"safe search: {details}")
    domains = [row["value"] for row in active if row["kind"] == "aaaa_filter"]
    for name in world.HOSTS:
        is_filtered = any(not each or covers(each, name) for each in domains)
        is_right = is_filtered == oracle.is_aaaa_filtered(rules, [name])
        check(is_right, INVARIANT, f"AAAA of {name}: {details}")
        rows = [row for row in active if row["kind"] in KINDS and matches(*_subject(row), name)]
        is_right = _explains(rows, name, is_blocked=oracle.is_blocked(rules, name, [name]))
        check(is_right, INVARIANT, f"{name}: {details}")


def _applies(row: dict) -> bool:
    """Return whether *row* has any effect. The block of a local name covers the names below it."""
    return row["state"] == "active" or row["obstacle"] == "local_name"


def check_answers(report: dict, answers: dict[str, frozenset[str]]) -> None:
    """Check *report* against the *answers* that its client got for AAAA queries, by name."""
    applying = [row for row in report["rules"] if row["kind"] in KINDS and _applies(row)]
    for name, answer in answers.items():
        rows = [row for row in applying if matches(*_subject(row), name)]
        is_blocked, details = answer == oracle.BLOCKED, f"{name} gets {set(answer)}: {report}"
        for row in rows:
            if (row["kind"], row["value"]) == ("blocked_name", name) and answer != oracle.NXDOMAIN:
                check(is_blocked == (row["state"] == "active"), INVARIANT, details)
        if is_blocked or answer == {world.PUBLIC_ADDRESSES["AAAA"]}:
            check(_explains(rows, name, is_blocked=is_blocked), INVARIANT, details)


def check_overview(overview: dict, report: dict) -> None:
    """Check that the list of devices shows the bedtimes that are in force according to *report*."""

    def bedtimes(rows: list[dict]) -> list[tuple]:
        periods = (row for row in rows if row["period"] and row["state"] == "active")
        return [_as_fact(row) for row in periods if row["period"]["block_all"]]

    for group in overview["devices"]:
        if group["device"] == report["device"]:
            check(
                bedtimes(group["timed_rules"]) == bedtimes(report["rules"]), INVARIANT, str(group)
            )


def _explains(rows: list[dict], name: str, *, is_blocked: bool) -> bool:
    """Return whether the active *rows* that match *name* agree with *is_blocked*. A rule that does
    not block the name must show the exception. For a list, the exception's own row is enough."""
    blocks = [row for row in rows if not row["kind"].startswith("allow")]
    if is_blocked:
        return bool(blocks)
    return all(
        any(covers(each["name"], name) for each in row["exceptions"])
        or (_subject(row)[0] == "list" and blocks != rows)
        for row in blocks
    )


def _subject(row: dict) -> tuple[str, str]:
    """Return what *row* blocks or allows, as a kind and a value. A list loses its folder."""
    if row["period"] is None:
        return KINDS[row["kind"]], row["value"].rpartition("/")[2]
    for kind, key in PERIOD_KEYS.items():
        if values := row["period"][key]:
            return kind, values[0].rpartition("/")[2].removesuffix(".")
    return "all", ""


def _as_fact(row: dict) -> tuple:
    kind, value = _subject(row)
    if period := row["period"]:
        value = Period(row["value"], tuple(period["days"] or oracle.DAYS), kind, value)
    until_s = datetime.fromisoformat(row["until"]).timestamp() if row["until"] else inf
    return row["source"]["name"], KINDS[row["kind"]], value, until_s
