"""A trace of questions as studies describe them, and the share that a cache can answer.

Popularity follows Zipf's law with the exponent 0.91, over 302,032 names: the trace from MIT in
Jung et al., "DNS Performance and the Effectiveness of Caching" (2002), as Ramasubramanian and Sirer
summarize it in "Beehive" (2004).  That trace has 7 questions per second.

TTLs are from Frank Denis, "On the distribution of DNS TTLs" (2012): 6.3 million names at OpenDNS.
He gives the shares up to some bounds; here each name has the bound itself, and a day if it is above
an hour.  Questions are independent of each other, TTLs are independent of popularity, and all names
exist.  Real clients repeat themselves more, and popular names have shorter TTLs.
"""

import itertools
import math
import random
from dataclasses import dataclass
from pathlib import Path

from scripts.benchmarks.zones import BenchZone

EXPONENT = 0.91
NAMES = 302_032
TTL_SHARES = {0: 0.0016, 60: 0.0968, 120: 0.0648, 300: 0.2356, 3600: 0.3019, 86_400: 0.2993}

SPEED = 6
"""The trace is played this much faster, with TTLs this much shorter.  The shortest is then 10 s, so
that its last tenth is still a whole second.  Unbound counts whole seconds, and keeps an answer for
up to one more than its TTL: at this speed, that gives it a few more hits."""

PREFETCH_SHARE = 0.1
"""A question in this last part of the TTL refreshes the answer, in dns-node and in Unbound."""

ORIGIN = "trace.bench"


@dataclass(frozen=True)
class Trace:
    """*rate* questions per second of the trace's own time.  Names are numbered by their rank."""

    rate: int
    ttls_s: list[int]
    """By name."""
    questions: list[int]

    def write_zone(self, directory: Path) -> BenchZone:
        """Return the zone, with shortened TTLs."""
        path = directory / f"{ORIGIN}.zone"
        with open(path, "w") as file:
            file.write(f"$ORIGIN {ORIGIN}.\n$TTL 86400\n@ SOA ns1 host 1 7200 3600 1209600 300\n")
            file.write("@ NS ns1\nns1 A 127.0.0.1\n")
            for number, ttl_s in enumerate(self.ttls_s):
                file.write(f"n{number:07d} {ttl_s // SPEED} A 192.0.2.1\n")
        return BenchZone(ORIGIN, len(self.ttls_s), path, {})

    def ideal_hit_rate(self, first: int, prefetch_share: float) -> float:
        """Return the share of the questions from the *first* on that a cache answers which begins
        empty, has room for everything, and fetches without delay."""
        fetched_s: dict[int, float] = {}
        hits = 0
        for place, name in enumerate(self.questions):
            now_s, ttl_s = place / self.rate, self.ttls_s[name]
            age_s = now_s - fetched_s.get(name, -math.inf)
            hits += place >= first and age_s < ttl_s
            if age_s >= ttl_s * (1 - prefetch_share):
                fetched_s[name] = now_s
        return hits / (len(self.questions) - first)


def make(rate: int, names: int, duration_s: int) -> Trace:
    """Return the trace, always the same one."""
    dice = random.Random(1)
    ttls_s = dice.choices(list(TTL_SHARES), list(TTL_SHARES.values()), k=names)
    weights = list(itertools.accumulate(rank**-EXPONENT for rank in range(1, names + 1)))
    return Trace(rate, ttls_s, dice.choices(range(names), cum_weights=weights, k=rate * duration_s))


def steady_hit_rate(rate: float, names: int, prefetch_share: float) -> float:
    """Return the hit rate of the same ideal cache after it has run for days.

    After a fetch, all questions hit until the last part of the TTL begins.  The next question
    causes the next fetch, and misses only if none came during that part.
    """
    bands, rank = [], 1  # neighbouring ranks are taken together: (their number, the weight of one)
    while rank <= names:
        count = min(1 + rank // 100, names + 1 - rank)
        bands.append((count, (rank + (count - 1) / 2) ** -EXPONENT))
        rank += count
    total = sum(count * weight for count, weight in bands)
    misses = 0.0
    for (count, weight), (ttl_s, share) in itertools.product(bands, TTL_SHARES.items()):
        per_ttl = rate * weight / total * ttl_s
        missed = math.exp(-per_ttl * prefetch_share) / (1 + per_ttl * (1 - prefetch_share))
        misses += count * weight / total * share * missed
    return 1 - misses
