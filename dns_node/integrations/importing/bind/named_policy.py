"""Converts the options ``response-policy`` and ``dns64`` into the section `recursion.policy`."""

from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Any, Final

from dns_node.integrations.importing.bind.match_lists import MatchLists
from dns_node.integrations.importing.bind.named_syntax import Statement
from dns_node.integrations.importing.model.clients import EVERYBODY
from dns_node.integrations.importing.model.configuration import ProblemReporter
from dns_node.integrations.importing.model.differences import Gap

_ACTIONS: Final = {
    "": "given", "given": "given", "disabled": "watch", "no-op": "passthru", "passthru": "passthru",
    "nxdomain": "nxdomain", "nodata": "nodata", "drop": "drop", "tcp-only": "tcp-only",
}  # fmt: skip


def read_policy(statements: Sequence[Statement], lists: MatchLists) -> dict[str, Any]:
    """Return the keys of `recursion.policy` for the top-level *statements*. These keys apply to all
    clients, so there are none if the configuration has views."""
    has_views = any(one.name == "view" for one in statements)
    options = (item for one in statements if one.name in ("options", "view") for item in one.items)
    policy: dict[str, Any] = {}
    for option in options:
        if option.name == "response-policy" and not has_views:
            policy["zones"] = list(_policy_zones(option, lists.leave))
        elif option.name == "dns64":
            if has_views or _has_conditions(option, lists):
                what = (
                    "dns64 is not imported with views or further conditions: no IPv6 addresses "
                    "are synthesized. See the setting recursion.policy.dns64."
                )
                lists.leave(option.where, what)
            else:
                policy.setdefault("dns64", []).append(option.value)
    return policy


def _has_conditions(dns64: Statement, lists: MatchLists) -> bool:
    return any(
        one.name not in ("clients", "mapped") or lists.allowed(one.items) != EVERYBODY
        for one in dns64.items
    )


def _policy_zones(option: Statement, leave: ProblemReporter) -> Iterator[dict[str, str]]:
    has_options = len(option.words) > 1
    for zone in option.items:
        words = [word.lower() for word in zone.words[2:]]
        stated = dict(pairwise(words)).get("policy", "")
        if stated in _ACTIONS:
            has_options |= any(word not in ("policy", stated) for word in words)
            yield {"name": zone.value, "action": _ACTIONS[stated]}
        else:
            what = f"policy {stated} has no counterpart, so the zone blocks nothing."
            leave(zone.where, f"response-policy {zone.value}: {what}", gap=Gap.BLOCKS_LESS)
    if has_options:
        leave(option.where, "response-policy: only the zones and their policies are imported.")
