"""Decides which zones to remove because their DirectAdmin server no longer lists them. No I/O.

A zone is removed only if two consecutive checks agree, and the first check of a server only
reports.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from dns_node.service.requests.mass_removal import Loss, check_mass_removal
from dns_node.wire.rrset import WireName

Version = tuple[int, int]
"""The (zone id, serial) of a zone."""
Owned = Mapping[WireName, Version]


@dataclass(frozen=True, slots=True)
class Memory:
    """The state carried between checks: the *missing* zones with their versions at the last check.
    *is_reviewed* is true once the first check has run."""

    is_reviewed: bool = False
    missing: Owned = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Finding:
    """The result of one check: the zones to *remove*, and the zones that are *missing* for the
    first time. *problem* explains why missing zones are not removed, by this check or the next.
    *held* is the number of zones that the guard against mass deletion keeps."""

    memory: Memory
    remove: Owned = field(default_factory=dict)
    missing: tuple[WireName, ...] = ()
    problem: str = ""
    held: int = 0


def compare(memory: Memory, owned: Owned, listed: frozenset[WireName], percent: int) -> Finding:
    """Compare the zones that a server has sent (*owned*) with the domains that it reports
    (*listed*).

    A zone that was sent again since the previous check is not removed yet. While more than
    *percent* of the zones are missing, none is removed.
    """
    if not listed:
        problem = "it has no domains at all, which is probably an error" if owned else ""
        return Finding(memory, problem=problem)
    missing = {apex: version for apex, version in owned.items() if apex not in listed}
    if not memory.is_reviewed:
        return Finding(Memory(is_reviewed=True), missing=tuple(missing))
    agreed = {apex: at for apex, at in missing.items() if memory.missing.get(apex) == at}
    new = tuple(apex for apex in missing if apex not in agreed)
    now = Memory(is_reviewed=True, missing=missing)
    # Guard even a single zone: the list may have come from the wrong server.
    if guarded := check_mass_removal(Loss(len(missing), len(owned)), percent, zones_min=1):
        return Finding(now, missing=new, problem=str(guarded.what).rstrip("."), held=len(missing))
    return Finding(now, agreed, new)
