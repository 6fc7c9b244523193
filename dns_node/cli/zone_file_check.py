"""Finds the mistakes in zone files for ``dns-node check``, with the readers that a node uses."""

import os
from collections.abc import Iterable, Iterator, Sequence

from dns_node.config.nodes import ZoneFile
from dns_node.config.schema import Settings
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.contents import ZoneContents
from dns_node.dns.zone.file_formats import read_zone_file
from dns_node.dns.zone.reading_limits import FileLimits, ReadBudget
from dns_node.dns.zone.table_file import TableDefaults
from dns_node.dns.zone.zone_name import NeedsOrigin
from dns_node.features.plans.folder import FolderReader
from dns_node.features.zone_files.listing import Listing
from dns_node.native_module import find_module
from dns_node.resolver.validator.whole_zone import verify_zone
from dns_node.system.file_patterns import FileSearch, is_pattern
from dns_node.system.zone_folders import list_folder
from dns_node.wire.names import parse_name


def check_paths(paths: Iterable[str]) -> tuple[int, list[Problem]]:
    """Return the number of zones in the files and folders at *paths*, and the warnings about them.
    Raises InputError with the mistakes of all."""
    zones, warnings, problems = 0, list[Problem](), list[Problem]()
    for path in paths:
        try:
            if os.path.isdir(path):
                folder = FolderReader(path).read(list_folder(path).zone_files)
                found = [file.contents for files in folder.values() for file in files.values()]
            else:
                found = _read(path, None, None, FileLimits())
        except InputError as error:
            problems += error.problems
        except OSError as error:
            problems.append(Problem(error.filename or path, f"cannot list it: {error.strerror}."))
        else:
            zones += len({zone.origin for zone in found})
            warnings += (each for zone in found for each in zone.warnings)
    if problems:
        raise InputError(problems)
    return zones, warnings


def check_listed(
    lists: Iterable[Sequence[ZoneFile]], settings: Settings, *, is_here: bool
) -> list[Problem]:
    """Return the warnings about the zone files in the nodes' *lists*. A file that can't be opened
    gets one if a node *is_here*, and may otherwise be on another machine. Raises InputError with
    all mistakes."""
    warnings, problems = list[Problem](), list[Problem]()
    limits = settings.limits
    allowed = FileLimits(limits.zone_file_records, limits.zone_file_mib << 20)
    for path, origins in dict.fromkeys(pair for files in lists for pair in _expand(files)):
        if not os.access(path, os.R_OK):
            warnings += [Problem(path, "this zone file can't be read here.")] if is_here else []
            continue
        for origin in origins:
            try:
                found = _read(path, origin, settings.zone_dir, allowed)
                warnings += (each for zone in found for each in zone.warnings)
            except InputError as error:
                # Another entry may name the zones of the file.
                problems += (
                    p for p in error.problems if not (any(origins) and isinstance(p, NeedsOrigin))
                )
    if problems:
        raise InputError(list(dict.fromkeys(problems)))
    return list(dict.fromkeys(warnings))


def _expand(files: Sequence[ZoneFile]) -> Iterator[tuple[str, tuple[str | None, ...]]]:
    """Yield the path of each file that *files* stand for, and the origins to read it with."""
    listing, search = Listing(files), FileSearch(str)
    for name in (os.path.abspath(each.file) for each in files):
        paths = [name]
        if is_pattern(name):
            found = search.expand(name, lambda folder, _: ((n, None) for n in os.listdir(folder)))
            paths = sorted(path for path, _ in found) or paths
        yield from ((path, listing.origins(path) or (None,)) for path in paths)


def _read(
    path: str, origin: str | None, zone_dir: str | None, limits: FileLimits
) -> list[ZoneContents]:
    native = find_module()
    zones = read_zone_file(
        path, parse_name(origin) if origin else None, zone_dir, allowance=ReadBudget(limits),
        records=None if native is None else native.ZoneRecords(), tables=TableDefaults(),
    )  # fmt: skip
    for zone in zones:
        verify_zone(zone.origin, zone.nodes, path)
    return zones
