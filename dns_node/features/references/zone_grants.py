"""Finds the parts of rules that grant access to one zone by name, and takes them out."""

from collections.abc import Callable, Iterator, Sequence

from dns_node.cluster.operations.needs import plain
from dns_node.config.patterns import matches
from dns_node.service.access.rules import Rule, known_rules, plain_pattern, split_clauses
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ParseError, ancestors, parse_name
from dns_node.wire.rrset import WireName


def named_zones(snapshot: StoreSnapshot, rule: Rule) -> Iterator[WireName]:
    """Yield the zones, present or not, that *rule* grants by their name or by names in them.

    A pattern for zones is meant for future zones too, so it does not count. Neither do the rights
    to send NOTIFY and to change keys, which give no access to records.
    """
    if rule.is_denial or rule.verbs <= {"notify", "keys"}:
        return
    yield from filter(None, (_parse(zone) for zone in rule.zones if "*" not in zone))
    for apex in (apex for name in rule.names for apex in _possible_zones(snapshot, name)):
        if not rule.zones or any(matches(each, plain(apex)) for each in rule.zones):
            yield apex


def _possible_zones(snapshot: StoreSnapshot, name: str) -> Iterator[WireName]:
    """Yield the domains above all names that match the pattern *name*, up to their present zone."""
    _, star, end = plain_pattern(name).rpartition("*")
    domain = _parse(end.partition(".")[2] if star else end)
    for apex in ancestors(domain) if domain else ():
        yield apex
        if snapshot.zone(apex):
            return


def _parse(text: str) -> WireName | None:
    try:
        return parse_name(text) if text else None
    except ParseError:
        return None


def split_grants(
    snapshot: StoreSnapshot, texts: Sequence[str], apex: WireName, is_kept: Callable[[Rule], bool]
) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Return the rules *texts* without their grants for the zone at *apex*, and these grants as
    rules of their own. Denials stay as they are, and so do the rules that pass *is_kept*."""
    rest: list[str] = []
    grants: list[str] = []
    for text in texts:
        rule = next(iter(known_rules((text,))), None)
        if rule is None or apex not in named_zones(snapshot, rule) or is_kept(rule):
            rest.append(text)
            continue
        clauses, _ = split_clauses(text)
        own = {
            "on": [each for each in clauses.get("on", ()) if plain_pattern(each) == plain(apex)],
            "names": [each for each in rule.names if apex in _possible_zones(snapshot, each)],
        }
        own = {clause: words for clause, words in own.items() if words}
        others = {c: [word for word in clauses[c] if word not in own[c]] for c in own}
        if all(others.values()):  # An empty clause would mean no restriction.
            rest.append(_compose(clauses | others))
        grants.append(_compose(clauses | ({"on": own["on"]} if "on" in own else own)))
    return tuple(rest), tuple(grants)


def _compose(clauses: dict[str, list[str]]) -> str:
    return " ".join(f"{clause} {', '.join(words)}" for clause, words in clauses.items())
