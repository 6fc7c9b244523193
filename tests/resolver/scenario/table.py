"""The table of attacks: each class, what it may cost, and the most that its scenario measured.

`python -m tests.resolver.scenario` writes it; a test compares it with what is measured.
"""

import re
from pathlib import Path

from dns_node.resolver.settings import Limits
from tests.resolver.scenario.elsewhere import ELSEWHERE
from tests.resolver.scenario.script import Limit, Script

PLACE = Path(__file__).resolve().parents[3] / "docs" / "development/resolver-limits.md"

HEAD = """# Limits of the resolver

The resolver limits the work for each question, so that a hostile zone or client can't exhaust it.
This page lists the attacks that are tested. `python -m tests.resolver.scenario` generates it.

## Limits for one question

Where a limit is a key, the [configuration](../reference/configuration.md#recursionlimits)
gives its default.
The last three measures have no general limit, but some scenarios set a bound for them.

| measure | counts | limit for any question |
|---|---|---|
| queries | queries to servers | `recursion.limits.queries`, \
plus `recursion.limits.queries_per_alias` for each restart |
| octets | the size of their replies | `recursion.limits.received_kib` |
| seconds | the time until the answer | `recursion.limits.time_ms` |
| checks | signatures that are checked | {limits.checks_max} |
| hashes | rounds of NSEC3 hashing | {limits.nsec3_hashes_max:,} |
| restarts | further names to resolve, such as the target of an alias | {limits.restarts_max} |
| queries-to-ADDRESS | queries to a victim | |
| per-second-at-ADDRESS | queries per second to a server | |
| outstanding-at-ADDRESS | queries to a server that wait for a reply | |

## The cost of known attacks

Each attack has a [scenario](../../tests/scenarios/README.md). The table shows the highest cost of
one question in that scenario. For example, "queries 4 (10)" means that the resolver sent 4 queries,
and that the test fails above 10. The costs are measured in Python, and the native core must stay
within the same bounds.

| attack | cost (bound) |
|---|---|
"""

MORE = """
## Other limits

These limits have separate tests, which `tests/resolver/scenario/elsewhere.py` names. A row with an
empty first column belongs to the attack above it.

| attack | limit |
|---|---|
"""

TAIL = """
## Validated algorithms

| The DS records of a zone have | The zone is |
|---|---|
| RSA with SHA-256 or SHA-512, ECDSA P-256 or P-384, Ed25519, Ed448 | validated |
| only other algorithms, including RSA with SHA-1 (RFC 9905) | treated as unsigned |
| the digest SHA-256 or SHA-384 | validated |
| the digest SHA-1 | validated (RFC 9904). If there is also a usable record with a \
stronger digest, the SHA-1 record is ignored (RFC 4509) |
| only other digests | treated as unsigned |
"""

_MEASURED = re.compile(r"([\d,.]+)(?= \([\d,.]+\))")
"""A measured cost, which is followed by its bound in parentheses."""


def measures_of(script: Script) -> list[Limit]:
    """Return the limits of a script; one that names a setting has that setting's default."""
    for limit in script.limits:
        if limit.setting:
            default = getattr(Limits(), limit.setting)
            assert limit.most == default, (
                f"{script.name}: {limit.setting} is {default}, and the scenario says {limit.most}"
            )
    return script.limits


def compose(results: list[tuple[Script, dict[str, float]]]) -> str:
    """Return the document from the scripts and what was measured."""
    lines = []
    for script, measured in sorted(results, key=lambda result: result[0].attack.lower()):
        costs = ", ".join(
            f"{limit.measure} {_number(measured[limit.measure])} ({_number(limit.most)})"
            for limit in measures_of(script)
        )
        lines.append(
            f"| [{script.attack}](../../tests/scenarios/{script.name}.scenario) | {costs} |"
        )
    rows = [f"| {attack} | {limit} |" for attack, limit, _ in ELSEWHERE]
    head = HEAD.format(limits=Limits())
    return head + "\n".join(lines) + "\n" + MORE + "\n".join(rows) + "\n" + TAIL


def measured_in(line: str) -> list[float]:
    """Return the measured costs in a line of the document."""
    return [float(number.replace(",", "")) for number in _MEASURED.findall(line)]


def without_measured(line: str) -> str:
    """Return a line of the document without what was measured."""
    return _MEASURED.sub("", line)


def _number(value: float) -> str:
    return f"{value:,.0f}" if value == int(value) else f"{value:.1f}"
