"""The table of attacks: each class, what it may cost, and the most that its scenario measured.

`python -m tests.resolver.scenario` writes it; a test compares it with what is measured.
"""

from pathlib import Path

from dns_node.resolver.settings import Limits
from tests.resolver.scenario.elsewhere import ELSEWHERE
from tests.resolver.scenario.script import Limit, Script

PLACE = Path(__file__).resolve().parents[3] / "docs" / "resolver-limits.md"

HEAD = """# Limits of the resolver

These tables show how much one question of a client can cost in each known attack.
`python -m tests.resolver.scenario` writes them from the [scenarios](../tests/scenarios/README.md)
that simulate the attacks.

*Measured* is the highest cost of a question in the scenario. *Set by* is a key of
[`recursion.limits`](configuration.md#recursionlimits); limits without a key are fixed.

| measure | counts |
|---|---|
| queries | queries to servers |
| octets | the size of their replies together |
| seconds | the time until the client has its answer |
| checks | signatures that are checked |
| hashes | rounds of NSEC3 hashing |
| restarts | further names to resolve, such as the target of an alias |
| queries-to-ADDRESS | queries to a victim |
| per-second-at-ADDRESS | queries per second to this server |
| outstanding-at-ADDRESS | queries to this server that wait for a reply |

| attack | measure | limit | set by | measured | scenario |
|---|---|---|---|---|---|
"""

MORE = """
## Other limits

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
| the digest SHA-1 | validated (RFC 9904). Beside a usable record with a \
stronger digest, this one is ignored (RFC 4509) |
| only other digests | treated as unsigned |
"""

KEYS = {"queries_max": "queries", "octets_max": "received_kib", "time_max_s": "time_ms"}
"""The keys of `recursion.limits` that set a limit of the resolver; the other limits are fixed."""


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
        for number, limit in enumerate(measures_of(script)):
            attack = script.attack if not number else ""
            key = KEYS.get(limit.setting)
            setting = f"`{key}`" if key else ""
            scenario = f"[{script.name}](../tests/scenarios/{script.name}.scenario)"
            lines.append(
                f"| {attack} | {limit.measure} | {_number(limit.most)} | {setting} "
                f"| {_number(measured[limit.measure])} | {scenario if not number else ''} |"
            )
    rows = [f"| {attack} | {limit} |" for attack, limit, _ in ELSEWHERE]
    return HEAD + "\n".join(lines) + "\n" + MORE + "\n".join(rows) + "\n" + TAIL


def measured_in(line: str) -> float:
    """Return what a line of the document says was measured, 0 where it is no line of the table."""
    columns = line.split("|")
    return float(columns[5].replace(",", "")) if _is_row(columns) else 0.0


def without_measured(line: str) -> str:
    """Return a line of the document without what was measured."""
    columns = line.split("|")
    return "|".join(columns[:5] + columns[6:]) if _is_row(columns) else line


def _is_row(columns: list[str]) -> bool:
    return len(columns) == 8 and columns[5].strip()[:1].isdigit()


def _number(value: float) -> str:
    return f"{value:,.0f}" if value == int(value) else f"{value:.1f}"
