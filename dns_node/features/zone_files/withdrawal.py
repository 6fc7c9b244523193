"""Plans the withdrawal of zones whose files are no longer listed in the configuration."""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field

from dns_node.cluster.operations.zone_files import ForgetSource, sources_of_members
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.messages import Hint
from dns_node.dns.zone.owner import is_foreign, owner_of
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.features.zone_files.load_run import LoadRun
from dns_node.service.requests.mass_removal import NO_LOSS, Loss
from dns_node.store.reader import LmdbReader
from dns_node.store.zone_totals import count_zones
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName


@dataclass(frozen=True, slots=True)
class Withdrawal:
    """The plan for zone files that are no longer configured.

    *operations* stop tracking the files, and *loss* counts the zones that this deletes. *missing*
    has a problem for each file that is still configured but no longer exists."""

    operations: tuple[ForgetSource, ...] = ()
    loss: Loss = NO_LOSS
    warnings: tuple[Problem, ...] = ()
    missing: Mapping[str, Problem] = field(default_factory=dict)


def plan_withdrawal(
    snapshot: LmdbReader, node: str, load: LoadRun, is_unlisted: Callable[[SourceKey], bool]
) -> Withdrawal:
    """Return the zone files that *node* has to stop tracking after the reload *load*.

    *is_unlisted* decides about a zone whose file was read, but gave only other zones.

    A zone is kept if its file is missing or unreadable. A zone whose file has moved is kept until
    it has been loaded from the new path.
    """
    listing, read, unchanged = load.managed, load.read, load.unchanged
    provided = {path: set(zones) for path, zones in read.items() if len(zones) > 1}

    def is_unseen(path: str, origin: WireName) -> bool:
        if not load.has_seen(path) or not listing.covers(path):
            return True
        zones = provided.get(path) or read.get(path) or (origin,)
        return origin not in zones and is_unlisted(SourceKey(node, path, origin))

    # This passes over all files twice at most: there may be half a million.
    unseen = sorted(
        SourceKey(node, row.path, row.origin) for _, row in snapshot.imported_files()
        if row.is_listed and row.node == node and is_unseen(row.path, row.origin)
    )  # fmt: skip
    if not unseen:
        return Withdrawal()
    loaded, known = _find_others(snapshot, node, read, unchanged, {key.origin for key in unseen})
    unread = next((path for path, zones in read.items() if not zones and path not in known), "")
    waiting = {
        zone for path, zones in read.items() for zone in zones
        if snapshot.source(SourceKey(node, path, zone)) is None
    }  # fmt: skip
    loaded -= waiting
    warnings: list[Problem] = []
    missing: dict[str, Problem] = {}
    gone: list[SourceKey] = []
    for key in unseen:
        still_served = f"zone {name_text(key.origin)} is still served"
        if listing.covers(key.path) and not load.has_seen(key.path):
            if not snapshot.has_zone(key.origin):
                continue
            if key.origin in loaded:
                gone.append(key)  # The file has moved, or was one of two.
            elif key.origin not in waiting:
                hint = Hint(
                    f"Restore the file, or run ZONE remove {name_text(key.origin)}",
                    page="Restore the file, or delete the zone.",
                )
                missing[key.path] = Problem("", f"{key.path} is missing; {still_served}.", hint)
        elif unread:
            what = f"{still_served} until {unread} can be read, which may be its new file."
            warnings.append(Problem("", what))
        elif key.origin not in waiting:
            gone.append(key)
    # A zone that has another owner by now stays.
    kept = {key for key in gone if _is_foreign(snapshot, key.origin)}
    going = [key for key in gone if key not in kept]
    unlisted = _find_unlisted(snapshot, going)
    # Unlisted files come first, because a zone is deleted along with its last file.
    operations = (
        *(ForgetSource(key, is_kept=True) for key in unlisted),
        *(ForgetSource(key, key in kept) for key in gone),
    )
    return Withdrawal(operations, _count_loss(snapshot, going + unlisted), tuple(warnings), missing)


def _find_unlisted(snapshot: LmdbReader, gone: Collection[SourceKey]) -> list[SourceKey]:
    """Return the manually loaded files to withdraw together with the files in *gone*.

    When the last configured file of a zone is withdrawn, the zone's manually loaded files are
    withdrawn too, because they alone do not keep the zone alive.
    """
    if not gone:
        return []
    sources = sources_of_members(snapshot)
    found = []
    for origin in {key.origin for key in gone}:
        others = sources.get(origin, {}).items() - {(key, True) for key in gone}
        if not any(is_listed for _, is_listed in others):
            found += [key for key, _ in others]
    return sorted(found)


def _is_foreign(snapshot: LmdbReader, apex: WireName) -> bool:
    zone = snapshot.zone(apex)
    return zone is not None and is_foreign(owner_of(zone))


def _find_others(
    snapshot: LmdbReader,
    node: str,
    read: Mapping[str, Collection[WireName]],
    unchanged: Collection[str],
    origins: Collection[WireName],
) -> tuple[set[WireName], set[str]]:
    """Return two sets: the zones among *origins* that a *read* or *unchanged* file of *node* still
    provides, and the paths in *read* that were imported before."""
    loaded = {zone for zones in read.values() for zone in zones if zone in origins}
    known = set()
    for _, row in snapshot.imported_files():
        if row.node != node:
            continue
        if row.path in read:
            known.add(row.path)
        elif row.origin in origins and row.path in unchanged:
            loaded.add(row.origin)
    return loaded, known


def _count_loss(snapshot: LmdbReader, gone: Collection[SourceKey]) -> Loss:
    if not gone:
        return NO_LOSS
    remaining = sources_of_members(snapshot)
    for key in gone:
        remaining.get(key.origin, {}).pop(key, None)
    origins = {key.origin for key in gone if not remaining.get(key.origin)}
    return Loss(sum(map(snapshot.has_zone, origins)), count_zones(snapshot).zones)
