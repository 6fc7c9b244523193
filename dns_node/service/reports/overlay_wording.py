"""Describes changes to overlays (pools and views) for the history and for previews."""

from collections.abc import Iterator

from msgspec.structs import replace

from dns_node.dns.zone.differences import HIDDEN, hidden_types
from dns_node.dns.zone.pool import Pool, PoolMember, parse_pool
from dns_node.dns.zone.pool_checks import PoolCheck
from dns_node.store.history import RRsetDiff
from dns_node.wire.names import name_text
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import ANY


def describe_check(check: PoolCheck | None) -> str:
    """Return a pool's health *check* in console syntax."""
    if check is None:
        return "check=none"
    words = [f"check={check.kind.target}", *check.kind.options()]
    return " ".join(
        [*words, f"interval={check.interval_s}", f"timeout={check.effective_timeout_s:g}"]
    )


def describe_member(member: PoolMember) -> str:
    """Return a pool's *member* (an address with its options) in console syntax, omitting default
    values."""
    words = [member.address]
    if member.weight:
        words.append(f"weight={member.weight}")
    if member.priority != 1:
        words.append(f"priority={member.priority}")
    if member.view:
        words.append(f"place={member.view}")
    elif member.location:
        words.append(f"place={member.location[0]:g},{member.location[1]:g}")
    return " ".join(words)


def describe_pool_change(entry: RRsetDiff) -> str:
    """Describe the change of a pool in *entry* as one line of the history, such as ``pool
    www.example.com.: 192.0.2.7 paused``."""
    before, after = parse_pool(entry.before), parse_pool(entry.after)
    name = f"pool {name_text(entry.owner)}"
    if entry.after is None:
        return f"{name} removed"
    if after is None:
        return f"{name} changed"
    if before is None:
        members = ", ".join(map(describe_member, after.members))
        return f"{name} created: {members}; {describe_check(after.check)} ttl={after.ttl}"
    return f"{name}: {'; '.join(_find_differences(before, after)) or 'saved again'}"


def _find_differences(before: Pool, after: Pool) -> Iterator[str]:
    if before.paused != after.paused:
        yield "paused" if after.paused else "resumed"
    yield from (
        f"{each.address} removed" for each in before.members if not after.member(each.address)
    )
    for member in after.members:
        old = before.member(member.address)
        if old is None:
            yield f"{describe_member(member)} added"
        elif replace(old, paused=member.paused) != member:
            yield f"{describe_member(member)} (was {describe_member(old)})"
        if member.paused != (old is not None and old.paused):
            yield f"{member.address} {'paused' if member.paused else 'resumed'}"
    if before.check != after.check:
        yield f"{describe_check(after.check)} (was {describe_check(before.check)})"
    if before.ttl != after.ttl:
        yield f"ttl={after.ttl} (was {before.ttl})"


def in_view(view_name: str) -> str:
    """Return the suffix that marks a line as belonging to the view *view_name*."""
    return f" (view {view_name})"


def describe_hiding(entry: RRsetDiff) -> Iterator[tuple[str, str]]:
    """Yield (sign, text) for a change to the types that a view hides at a name: ``-`` for newly
    hidden types, ``+`` for types that are no longer hidden."""
    before, after = _types(entry.before), _types(entry.after)
    for sign, types, state in (("-", after - before, "is"), ("+", before - after, "is no longer")):
        # If the whole name is now hidden, no type becomes visible.
        for rrtype in () if sign == "+" and ANY in after else sorted(types):
            kind = "" if rrtype == ANY else f" {type_text(rrtype)}"
            yield sign, f"{name_text(entry.owner)}{kind} {state} hidden"


def _types(rrset: RRset | None) -> set[int]:
    return hidden_types({} if rrset is None else {HIDDEN: rrset})
