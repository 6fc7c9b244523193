"""References to devices (``$client=``) and views (``$ctag=``) in the rules of lists."""

import re
from collections.abc import Iterator
from contextlib import suppress
from hashlib import sha256
from itertools import takewhile
from typing import Final

from dns_node.cluster.operations.conditions import ZoneIs
from dns_node.cluster.operations.needs import Need, plain
from dns_node.cluster.operations.records import Remove, Replace
from dns_node.config.block_lists import is_zone
from dns_node.config.views_section import all_block_lists
from dns_node.dns.zone.owner import BlockList, Cluster, File, owner_of
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.references.changed_names import ChangedNames, NameKind
from dns_node.features.references.draft import READ_SETTINGS, ReferenceDraft
from dns_node.resolver.policy.ad_filters import read_filter
from dns_node.resolver.policy.filters import parse_network
from dns_node.resolver.policy.list_rules import LeftOut
from dns_node.resolver.policy.rpz_rules import RuleError, filter_rule, read_filter_line
from dns_node.service.requests.view_zones import search_view_zones
from dns_node.service.signing.zone_signing import is_ours
from dns_node.wire.names import is_subdomain
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import TXT

_FILTERS: Final = b"\x0arpz-filter"
_APEX_OCTETS_MAX: Final = 255 - 33 - len(_FILTERS)
_MODIFIER: Final = re.compile(r"(?<!\\)([$,]\s*(client|ctag)=)((?:\\,|[^,])+)", re.IGNORECASE)


def follow_in_lists(draft: ReferenceDraft, changed: ChangedNames) -> None:
    """Give renamed devices and views their new names in the lists that are zones of the cluster,
    and report the rules that keep an old name."""
    new_names = [*changed.gone[NameKind.DEVICE].values(), *changed.gone[NameKind.VIEW].values()]
    if not new_names:
        return
    change = draft.change
    undone = {each.owner for each in change.edits.operations if isinstance(each, Replace)}
    for apex, header in filter(None, search_view_zones(change.snapshot)):
        for owner, ttl_s, line in _search_filters(draft, apex, header):
            if owner not in undone:
                _follow_rule(draft, changed, (apex, header), (owner, ttl_s, line))
    lists = all_block_lists(change.settings.recursion, change.settings.groups)
    if any(new_names) and not all(map(is_zone, lists)):
        draft.tell(READ_SETTINGS, "if a list from a file or URL has the old name, change it there")


def _search_filters(
    draft: ReferenceDraft, apex: WireName, header: ZoneHeader
) -> Iterator[tuple[WireName, int, str]]:
    """Yield (owner, TTL, line) for each rule in a zone that applies only to some clients."""
    top = _FILTERS + apex
    rows = draft.change.snapshot.walk(header.zone_id, top) if len(apex) <= _APEX_OCTETS_MAX else ()
    for owner, node in takewhile(lambda row: is_subdomain(row[0], top), rows):
        with suppress(RuleError, LeftOut):
            line = read_filter_line(node)
            if _MODIFIER.search(line) and read_filter(line).filter.is_personal:
                yield owner, node[TXT].ttl_s, line


def _follow_rule(
    draft: ReferenceDraft,
    changed: ChangedNames,
    zone: tuple[WireName, ZoneHeader],
    rule: tuple[WireName, int, str],
) -> None:
    (apex, header), (owner, ttl_s, line) = zone, rule
    new_line, found = _rename(line, changed)
    has_followed = (
        new_line != line
        and _is_editable(draft, apex, header)
        and draft.add(
            ZoneIs(apex, header.zone_id, header.serial),
            Remove(owner, TXT, zone=apex),
            _put_filter(apex, ttl_s, new_line),
        )
    )
    need, subject = Need("read", plain(apex)), f"rules of the list {plain(apex)}"
    for old, new in found.items():
        if new and has_followed:
            draft.tell(need, f"{subject} now name {new}; change your own copy of the list too")
        else:
            report = draft.break_reference if new else draft.warn
            report(need, f"{subject} name {old}, and no longer match it. Change them.")


def _is_editable(draft: ReferenceDraft, apex: WireName, header: ZoneHeader) -> bool:
    snapshot, keys = draft.change.snapshot, draft.change.keys
    is_unsigned = not is_signed(snapshot.node(header.zone_id, apex))
    return isinstance(owner_of(header), BlockList | Cluster | File) and (
        is_unsigned or is_ours(snapshot, apex, header, keys)
    )


def _put_filter(apex: WireName, ttl_s: int, line: str) -> Replace:
    """Return the operation that stores *line* at the owner name that an upload would give it."""
    label, octets = sha256(filter_rule(line)[0]).hexdigest()[:32].encode(), line.encode()
    parts = (octets[at : at + 255] for at in range(0, len(octets), 255))
    rdata = b"".join(bytes((len(part),)) + part for part in parts)
    owner = bytes((len(label),)) + label + _FILTERS + apex
    return Replace.of(owner, TXT, ttl_s, (rdata,)).in_zone(apex)


def _rename(line: str, changed: ChangedNames) -> tuple[str, dict[str, str | None]]:
    """Return *line* with the new names, and the new name (or None) for each old one in it."""
    devices = {old.casefold(): new for old, new in changed.gone[NameKind.DEVICE].items()}
    views = {old.replace("-", "_"): new for old, new in changed.gone[NameKind.VIEW].items()}
    found: dict[str, str | None] = {}

    def rename_item(modifier: str, item: str) -> str:
        rule = read_filter(f"||example.com^${modifier}={item}").filter
        choice, renames = (rule.views, views) if rule.views else (rule.clients, devices)
        (old,) = (*choice.included, *choice.excluded)
        if old.casefold() not in renames or (rule.clients and parse_network(old)):
            return item
        new = renames[old.casefold()]
        if new and rule.clients and parse_network(new):
            new = None  # The rule would take this name for a network.
        found[f"the {'view' if rule.views else 'device'} {old}"] = new
        return "~" * bool(choice.excluded) + _quoted(new) if new else item

    def rename_items(modifier: re.Match[str]) -> str:
        items = re.split(r"(?<!\\)\|", modifier[3])
        return modifier[1] + "|".join(rename_item(modifier[2], each) for each in items)

    try:
        read_filter(new_line := _MODIFIER.sub(rename_items, line))
    except LeftOut:
        return line, found
    return new_line, found


def _quoted(name: str) -> str:
    escaped = re.sub(r"[^\w .-]", r"\\\g<0>", name)
    return name if re.fullmatch(r"[\w.-]+", name) else f"'{escaped}'"
