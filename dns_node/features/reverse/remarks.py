"""The lines of a reply that say which PTR records a change makes, and which it does not."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from ipaddress import ip_address
from itertools import islice
from typing import Final

from dns_node.diagnostics.printable import counted
from dns_node.diagnostics.stored_messages import Note
from dns_node.features.reverse.marks import marked_name
from dns_node.features.reverse.plan import Plan, Step
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

LINES_MAX: Final = 10
"""Maximum number of records that are named, of those that change and of those that are missing."""


def compose_remarks(
    plan: Plan, steps: Sequence[Step], postponed: int, may_read: Callable[[WireName], bool]
) -> Iterator[str]:
    """Yield the remarks on a change that takes these *steps* of *plan*, and leaves the number
    *postponed* to the leader. They name only records in the zones that pass *may_read*."""
    changes = ((ip_address(step.address), _describe(plan, step, may_read)) for step in steps)
    lines = (Note.PTR_CHANGED.line(str(address), how) for address, how in changes if how)
    yield from _shortened(lines, Note.MORE_PTR_CHANGED)
    if postponed:
        yield Note.PTR_POSTPONED.line(counted(postponed, "PTR record"))
    missing = (
        Note.NO_PTR.line(str(ip_address(address)), name_text(name), obstacle.value)
        for address, names in sorted(plan.gained.items())
        for name in sorted(names)
        if _is_readable(plan, name, may_read) and (obstacle := plan.explain(name, address))
    )
    yield from _shortened(missing, Note.MORE_WITHOUT_PTR)


def offer_adoption(plan: Plan, apexes: Iterable[WireName]) -> Iterator[str]:
    """Yield a remark for each of these zones to which ordinary PTR records point back."""
    for apex in apexes:
        if count := len(plan.adoptable_in(apex)):
            yield describe_adoptable(count, name_text(apex), map(str, plan.hosts.zones[apex]))


def describe_adoptable(count: int, zone: str, networks: Iterable[str]) -> str:
    """Return the line that says how to adopt *count* PTR records."""
    command = " ".join(("REVERSE", zone, "on", *networks, "adopt"))
    records = counted(count, "matching PTR record")
    return Note.PTR_BY_HAND.line(records, command)


def _shortened(lines: Iterable[str], rest: Note) -> Iterator[str]:
    lines = iter(lines)
    yield from islice(lines, LINES_MAX)
    if count := sum(1 for _ in lines):
        yield rest.line(f"{count:,}")


def _is_readable(plan: Plan, name: WireName | None, may_read: Callable[[WireName], bool]) -> bool:
    return (apex := name and plan.hosts.zone_of(name)) is not None and may_read(apex)


def _describe(plan: Plan, step: Step, may_read: Callable[[WireName], bool]) -> str:
    """Return what *step* does to its record, or '' if there is nothing to say to this account."""
    old = step.now.followed
    before = marked_name(plan.store.snapshot.value(step.place.key))

    def may_name(name: WireName | None) -> bool:
        return may_read(step.place.apex) or _is_readable(plan, name, may_read)

    if step.name is None:
        if old is None:
            return "is no longer kept automatically" if may_name(None) else ""
        return f"to {name_text(old)} was removed" if may_name(old) else ""
    if step.name == old:
        return ""
    if not may_name(step.name):
        return "now points to another name" if may_name(old) else ""
    if step.name == before:
        return f"stays: it follows the address of {name_text(step.name)}"
    return f"now points to {name_text(step.name)}"
