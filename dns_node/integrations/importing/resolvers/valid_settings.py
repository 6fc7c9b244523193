"""Makes imported values valid as cluster settings, and reports each adjustment. No I/O."""

from bisect import bisect_left
from collections.abc import Mapping
from typing import Any, Final

from dns_node.config.shared_settings import find_setting
from dns_node.integrations.importing.resolvers.other_resolver import (
    OtherResolver,
    check_shape,
    shown_url,
)
from dns_node.integrations.importing.setting_gaps import gap_without

NAMING_KEYS: Final = ("suffix", "name", "device", "zone")
"""The keys that name an item of a list setting, such as a route or a device."""


def check_value(name: str, value: Any) -> str:
    """Return why the node would refuse *value* for the setting *name*, or ''."""
    return check_shape(find_setting(name).shape, value)


def make_valid(found: OtherResolver, settings: Mapping[str, Any]) -> dict[str, Any]:
    """Return *settings* with numbers moved into their ranges, and without other invalid values or
    list items. The differences are reported in *found*."""
    valid = {}
    for name, value in settings.items():
        if not (why := check_value(name, value)):
            valid[name] = value
        elif isinstance(value, list):
            valid[name] = [item for item in value if _check_item(found, name, item)]
        elif type(value) is type(find_setting(name).default) is int:
            valid[name] = _nearest(name, value)
            found.leave(
                name, f"{value} is out of range, so the nearest value is used: {valid[name]}."
            )
        else:
            found.leave(name, f"the value is left out: {why}", gap=gap_without(name))
    return valid


def _check_item(found: OtherResolver, name: str, item: Any) -> bool:
    if why := check_value(name, [item]):
        label = str(item)
        if isinstance(item, Mapping):
            label = str(next(filter(None, map(item.get, NAMING_KEYS)), None))
        reason = "it can't be used here." if "://" in str(item) else why  # URLs may hold secrets.
        what = f"{shown_url(label)} is left out: {reason}"
        found.leave(name, what, gap=gap_without(name), is_loss=name != "access.recursion")
    return not why


def _nearest(name: str, number: int) -> int:
    """Return the last valid value on the way from the default of the setting *name* to *number*."""
    default = find_setting(name).default
    way = range(default, max(-1, min(number, 1 << 30)), 1 if number > default else -1)
    return way[bisect_left(way, True, key=lambda each: bool(check_value(name, each))) - 1]
