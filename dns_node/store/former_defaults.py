"""The migration of blocking rules to schema 20, which spells out the defaults that they had.

Before that schema, schedules without a time zone ran in UTC, and an exception lifted the rules of
higher layers unless it ended in `keep-own-rules`.
"""

from typing import Any, Final

from dns_node.config.block_lists import LIFT_OWN_RULES, without_reach
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.device_rules import DEVICE_RULES
from dns_node.config.schedules import TIME_ZONE
from dns_node.store.lifted_blocks import ALLOWED, Settings, read_list, write_list

_LIFTABLE: Final = ("schedule", "blocked_services", "block_lists", "extra_block_lists")


def state_former_defaults(transaction: Settings) -> None:
    """Keep the hours of the schedules, and the reach of each exception that may lift a rule now.
    The other exceptions get the new default, so they will not lift a later bedtime."""
    views, devices = read_list(transaction, VIEWS), read_list(transaction, DEVICE_RULES)
    if _any_has("schedule", views, devices) and transaction.setting(TIME_ZONE) is None:
        transaction.put_setting(TIME_ZONE, '"UTC"')
    allowed = read_list(transaction, ALLOWED)
    if any(_any_has(key, views, devices) for key in _LIFTABLE) and _lifting(allowed) != allowed:
        write_list(transaction, ALLOWED, _lifting(allowed))
    if any(_any_has(key, devices) for key in _LIFTABLE) and _any_has("allowed_names", views):
        for view in (each for each in views if _any_has("allowed_names", [each])):
            view["allowed_names"] = _lifting(view["allowed_names"])
        write_list(transaction, VIEWS, views)


def _any_has(key: str, *lists: Any) -> bool:
    groups = (group for each in lists if isinstance(each, list) for group in each)
    return any(isinstance(group, dict) and group.get(key) for group in groups)


def _lifting(entries: Any) -> Any:
    if not isinstance(entries, list):
        return entries
    return [
        f"{each} {LIFT_OWN_RULES}"
        if isinstance(each, str) and without_reach(each) == each
        else each
        for each in entries
    ]
