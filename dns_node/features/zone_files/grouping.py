"""Batches small zones from files into shared commands."""

from collections.abc import Iterable, Iterator
from typing import Final

from dns_node.features.zone_files.reader import ReadZone
from dns_node.service.requests.mass_removal import NO_LOSS

ZONES_AT_ONCE: Final = 100
"""Maximum number of zones imported in one command, with at most `RECORDS_AT_ONCE` records in total.
Preparing such a command blocks the reactor for a few milliseconds."""
RECORDS_AT_ONCE: Final = 2000


def group_zones(reads: Iterable[ReadZone]) -> Iterator[list[ReadZone]]:
    """Yield *reads* in batches, one for each command. Small zones share a batch if they are new or
    already equal their files; every other zone is a batch of its own."""
    together: list[ReadZone] = []
    records = 0
    for read in reads:
        operation = read.plan.operation
        if not _may_batch(read) or operation is None or len(operation.adds) > RECORDS_AT_ONCE:
            yield [read]
            continue
        records += len(operation.adds)
        if len(together) == ZONES_AT_ONCE or records > RECORDS_AT_ONCE:
            yield together
            together, records = [], len(operation.adds)
        together.append(read)
    if together:
        yield together


def _may_batch(read: ReadZone) -> bool:
    """Return whether the zone can be batched. It must be new or already equal its file (the mode
    ``adopt``), and have no warnings, problems, preconditions or staged rows."""
    plan, operation = read.plan, read.plan.operation
    creates_zone = operation is not None and operation.mode in ("new", "adopt")
    has_more = plan.warning or plan.problem or read.conditions or read.loss != NO_LOSS
    return creates_zone and not plan.is_staged and not has_more
