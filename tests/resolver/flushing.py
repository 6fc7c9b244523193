"""Flushes caches that belong to no worker."""

from dns_node.resolver.cache.invalidations import Invalidation, Invalidations
from dns_node.wire.names import ROOT
from dns_node.wire.rrtypes import CNAME, NS, A


def flush(invalidations: Invalidations, what="all", name=ROOT, rrtype=None) -> None:
    invalidations.apply(invalidations.applied.adding(Invalidation(what, name, rrtype)))


def change_randomly(invalidations: Invalidations, rng, name) -> None:
    """Flush something, begin or end the use of a reserve, or enter a recent generation."""
    listed = invalidations.applied
    match what := rng.choice(["all", "name", "name", "subtree", "type", "reserve", "enter"]):
        case "reserve":
            change = listed.ending_reserve if listed.on_reserve else listed.starting_reserve
            invalidations.apply(change(0))
        case "enter":
            invalidations.enter(rng.choice([None, None, max(0, listed.generation - 1)]))
        case "type":
            flush(invalidations, what, rrtype=rng.choice([A, CNAME, NS]))
        case _:
            flush(invalidations, what, name)
