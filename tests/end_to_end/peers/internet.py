"""Generates an Internet from a seed, and knows the right answers in it."""

import time
from collections.abc import Iterable
from dataclasses import dataclass

import dns.name
from dns.rdatatype import CNAME, DS

from tests.end_to_end.peers.kinds import KINDS
from tests.end_to_end.peers.kinds.registry import Builder
from tests.end_to_end.peers.questions import FAILURE, Question, Result, result_of
from tests.end_to_end.peers.servers import correct_reply
from tests.end_to_end.peers.sites import NSEC_SIGNED, TOP_LEVEL_DOMAINS, Site, add
from tests.resolver.scenario import signed
from tests.resolver.scenario.zones import Zone, parent_of


@dataclass(frozen=True)
class Line:
    """The resolvers' connection to the Internet. Address families are 4 and 6."""

    name: str
    unrouted_family: int | None = None
    dropped_family: int | None = None
    delay_s: float = 0.0


LINES = (
    Line("both families"),
    Line("no route for IPv6", unrouted_family=6),
    Line("no route for IPv4", unrouted_family=4),
    Line("both families, 80 ms away", delay_s=0.08),
    Line("IPv6 is dropped", dropped_family=6),
    Line("IPv4 is dropped", dropped_family=4),
)
"""Consecutive seeds take these in turn."""


def _build_kind(site: Site) -> None:
    KINDS[site.kind].build(site)


def delegate_and_sign(site: Site, above: list[Zone]) -> None:
    """Sign the zones of *site*, and delegate each from its parent in the site or in *above*."""
    # Children come first, because a parent signs their DS records.
    for zone in sorted(site.zones, key=lambda zone: -len(zone.apex)):
        parent = parent_of(zone, site.zones + above)
        if parent:
            add(parent, *site.delegations[zone.apex])
        if "signed" not in zone.options:
            continue
        signed.sign(zone, time.time())
        if parent and "no-ds" not in zone.options:
            for rdata in signed.ds_records(zone):
                parent.put(zone.apex, 3600, DS, rdata.to_text())


class Internet:
    """A backbone with the root, the top-level domains and a CDN, and a site for each kind."""

    def __init__(
        self,
        seed: int,
        kinds: Iterable[str],
        build: Builder = _build_kind,
        line: Line | None = None,
    ):
        self.line = line or LINES[seed % len(LINES)]
        self.backbone = Site("backbone", seed, 1)
        root = self.backbone.zone(".", signing=NSEC_SIGNED)
        for apex, signing in TOP_LEVEL_DOMAINS.items():
            self.backbone.zone(apex, signing=signing)
        self.backbone.zone("cdn.beta.", "edge A 192.0.2.9", "*.pool A 192.0.2.9")
        self.sites = [Site(kind, seed, number) for number, kind in enumerate(kinds, 2)]
        for site in self.sites:
            build(site)
            delegate_and_sign(site, self.backbone.zones)
        delegate_and_sign(self.backbone, [])
        self.hints = "".join(f"{line}\n" for line in self.backbone.delegations[dns.name.root])
        self.anchor = signed.ds_records(root)[0]

    def right_answer(self, site: Site, question: Question) -> Result:
        """Return the result that follows from the zones, whatever their servers send."""
        name = question.name
        seen = set()
        while name not in seen and not site.is_bogus:
            seen.add(name)
            reply = correct_reply(site.zones + self.backbone.zones, name, question.rrtype, False)
            alias = reply.get_rrset(reply.answer, name, 1, CNAME)
            if alias is None or question.rrtype == CNAME:
                return result_of(reply)
            name = alias[0].target
        return FAILURE
