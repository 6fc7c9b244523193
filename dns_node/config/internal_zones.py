"""Lists the zones that the settings use as catalogs or as policy zones."""

from operator import attrgetter

from dns_node.config.block_lists import is_zone
from dns_node.config.schema import Settings
from dns_node.config.views_section import all_block_lists


def list_internal_zones(settings: Settings) -> tuple[str, ...]:
    """Return the sorted names of the catalogs that the cluster follows, and of the cluster's zones
    that are policy zones. See `dns.answer.internal_zones` for the effect."""
    recursion, secondaries = settings.recursion, settings.transfers.secondaries
    lists = all_block_lists(recursion, (*settings.views, *settings.device_rules))
    names = set(filter(is_zone, lists))
    names.update(each.name for each in recursion.policy.zones if not (each.file or each.primaries))
    for key in ("catalog", "own_catalog"):  # The list can be too long for a loop in Python.
        names.update(each.zone for each in filter(attrgetter(key), secondaries))
    return tuple(sorted(names))
