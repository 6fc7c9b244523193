"""Compares the resolvers on Internets, confirms the differences, and describes them."""

from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field

from tests.end_to_end.peers.comparison import Comparison
from tests.end_to_end.peers.internet import LINES
from tests.end_to_end.peers.kinds import KINDS
from tests.end_to_end.peers.resolvers import RESOLVERS
from tests.end_to_end.peers.rules import Violation, evaluate
from tests.end_to_end.peers.run import Visit, run
from tests.end_to_end.peers.tolerated import Tolerated


@dataclass(frozen=True)
class Finding:
    """A site at which the node broke rules."""

    seed: int
    workers: int
    visit: Visit
    violations: list[tuple[Violation, Comparison]]

    @property
    def may_be_chance(self) -> bool:
        """Whether bad timing could explain all violations. It never explains accepted forgeries."""
        return all(rule is not Violation.ACCEPTS_ALTERED for rule, _ in self.violations)

    def describe(self, shows_queries: bool = False) -> str:
        """Return the site, the command that runs it alone, and each violation."""
        site = self.visit.site
        lines = [
            f"{site.kind}: {KINDS[site.kind].description}",
            f"  python -m {__package__} {self.seed} --kind {site.kind} --workers {self.workers}",
            f"  {LINES[self.seed % len(LINES)].name}; losses per step: {site.losses_per_step}; "
            + "; ".join(site.notes),
        ]
        for rule, each in self.violations:
            client = each.question.client.value
            lines.append(f"  {each.question} {client}, {each.cache_state}: {rule.value}")
            lines.append(f"    {'right':9}{each.right}")
            for resolver, result in zip(RESOLVERS, (each.node, *each.peers), strict=True):
                lines.append(f"    {resolver.name:9}{result}")
        if shows_queries:
            for name, queries in self.visit.log.items():
                lines += [f"  queries from {name}:", *(f"    {query}" for query in queries)]
        return "\n".join(lines)


@dataclass
class Report:
    """The totals of all Internets that were compared so far."""

    rule: Callable[[Comparison], Violation | Tolerated | None] = evaluate
    counts: Counter[str] = field(default_factory=Counter)
    tolerated: Counter[str] = field(default_factory=Counter)
    findings: list[Finding] = field(default_factory=list)
    unconfirmed: list[Finding] = field(default_factory=list)
    """Findings that did not recur. Resolvers choose servers at random, and have real timers."""

    def compare(self, seed: int, kinds: Iterable[str], workers: int, repeats: int) -> None:
        """Add the Internet of *seed*. A finding must recur in *repeats* runs with new resolvers."""
        visits = run(seed, kinds, workers)
        self._count(visits)
        suspects = _findings(seed, workers, visits, self.rule)
        for _ in range(repeats):
            self.findings += [each for each in suspects.values() if not each.may_be_chance]
            doubtful = {kind: each for kind, each in suspects.items() if each.may_be_chance}
            if not doubtful:
                return
            suspects = _findings(seed, workers, run(seed, doubtful, workers), self.rule)
            self.unconfirmed += [each for kind, each in doubtful.items() if kind not in suspects]
        self.findings += suspects.values()

    def summary(self) -> str:
        """Return the totals as lines of text."""
        lines = [f"{count:7} {what}" for what, count in self.counts.items()]
        lines += [f"{count:7} tolerated: {reason}" for reason, count in self.tolerated.items()]
        lines.append(f"{len(self.unconfirmed):7} sites with differences that did not recur")
        lines.append(f"{len(self.findings):7} sites with differences")
        return "\n".join(lines)

    def _count(self, visits: list[Visit]) -> None:
        comparisons = [each for visit in visits for each in visit.comparisons]
        self.counts.update(Internets=1, sites=len(visits), questions=len(comparisons))
        for each in comparisons:
            for resolver, result in zip(RESOLVERS, (each.node, *each.peers), strict=True):
                self.counts[f"right answers from {resolver.name}"] += result == each.right
            if isinstance(row := evaluate(each), Tolerated):
                self.tolerated[row.reason] += 1


def _findings(seed: int, workers: int, visits: list[Visit], rule: Callable) -> dict[str, Finding]:
    findings = {}
    for visit in visits:
        verdicts = [(rule(each), each) for each in visit.comparisons]
        if violations := [pair for pair in verdicts if isinstance(pair[0], Violation)]:
            findings[visit.site.kind] = Finding(seed, workers, visit, violations)
    return findings
