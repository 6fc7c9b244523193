"""How many workers each of several clusters gets.  Pure."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from types import MappingProxyType
from typing import Any

INERTIA = 1.25


@dataclass(frozen=True, slots=True)
class Site:
    """A registered cluster.  It gets at least *least* and at most *most* workers, and of the rest a
    part that follows its *weight*."""

    name: str
    weight: float = 1.0
    least: int = 0
    most: int = 1 << 30
    region: str = ""
    zone: str = ""


def place(
    total: int,
    sites: Sequence[Site],
    key: str = "",
    skew_max: int = 1 << 30,
    before: Mapping[str, int] = MappingProxyType({}),
) -> dict[str, int]:
    """Return {name of the site: workers}.

    Their sum is *total*, more if the least numbers need more, and less if all sites are full.  With
    *key* (``region`` or ``zone``), no region or zone gets more than *skew_max* workers above the
    one with the fewest, as long as others have room.  The parts are those of Webster's method, so
    they are exact wherever whole numbers allow it.  But workers that a site had *before* stay
    unless another site needs them more by the factor `INERTIA`.
    """

    def need(site: Site) -> float:
        count = placed[site.name]
        has_it = count < before.get(site.name, 0)
        return site.weight / (2 * count + 1) * (INERTIA if has_it else 1)

    placed = {site.name: min(site.least, site.most) for site in sites}
    while sum(placed.values()) < total:
        free = [site for site in sites if placed[site.name] < site.most and site.weight > 0]
        if not free:
            break
        even = _least_loaded(free, sites, placed, key, skew_max) or free
        placed[max(even, key=need).name] += 1
    return placed


def _least_loaded(
    free: Sequence[Site],
    sites: Sequence[Site],
    placed: Mapping[str, int],
    key: str,
    skew_max: int,
) -> list[Site]:
    if not key:
        return list(free)
    groups: dict[str, int] = {}
    for site in sites:
        group = getattr(site, key)
        groups[group] = groups.get(group, 0) + placed[site.name]
    fewest = min(groups[getattr(site, key)] for site in free)
    return [site for site in free if groups[getattr(site, key)] < fewest + skew_max]


def read_sites(spec: Mapping[str, Any], registered: Mapping[str, Mapping[str, Any]]) -> list[Site]:
    """Return the sites in the *spec* of a DNSCluster.  *registered* has the spec of each
    ClusterRegistration."""
    several = spec.get("multiCluster", {})
    distribution = several.get("globalDistribution", {})
    strategy = distribution.get("strategy", "Balanced")
    near = distribution.get("regionAffinity", ())
    sites = []
    for wanted in several.get("workerPlacements", ()):
        name = wanted["clusterRef"]
        known = registered.get(name)
        if known is None:
            continue
        room = known.get("capacity", {}).get("maxWorkers", 1 << 30)
        fixed = wanted.get("replicas")
        least = wanted.get("minReplicas", 0) if fixed is None else fixed
        most = wanted.get("maxReplicas", room) if fixed is None else fixed
        weight = 1.0
        if strategy == "Weighted":
            weight = float(wanted.get("weight", 100))
        elif strategy == "Geographic" and near:
            # Others get workers only when the regions that were named are full.
            weight = 1.0 if known.get("region") in near else 1e-6
        region, zone = known.get("region", ""), known.get("zone", "")
        sites.append(Site(name, weight, least, min(most, room), region, zone))
    return sites


def read_spread(spec: Mapping[str, Any]) -> tuple[str, int]:
    """Return over what the *spec* of a DNSCluster spreads workers first (``region``, ``zone``, or
    '' for nothing), and by how many workers these may differ."""
    distribution = spec.get("multiCluster", {}).get("globalDistribution", {})
    rule = distribution.get("antiAffinity", {})
    is_geographic = distribution.get("strategy") == "Geographic"
    if is_geographic and not rule and not distribution.get("regionAffinity"):
        return "region", 1
    return rule.get("topologyKey", ""), rule.get("maxSkew", 1 << 30)


def without(sites: Sequence[Site], away: Collection[str]) -> list[Site]:
    """Return *sites* so that those in *away* get nothing and the others take over."""
    return [
        Site(site.name, 0.0, 0, 0, site.region, site.zone) if site.name in away else site
        for site in sites
    ]
