"""Plans the policy zones, and the lists of each group as differences from the common lists."""

import re
from collections.abc import Sequence
from typing import Final

from dns_node.integrations.importing.model.differences import Gap
from dns_node.integrations.importing.resolvers.other_resolver import (
    Filters,
    Keys,
    OtherResolver,
    Rules,
)
from dns_node.integrations.importing.resolvers.policy_zone import compose_policy_zone
from dns_node.resolver.policy.list_rules import EXEMPT
from dns_node.resolver.policy.rpz_rules import RuleKey, Trigger
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName

_EXCEPTIONS: Final = "group.exceptions"
"""Part of the name of the zone with the exceptions of all groups. No view has a dot in its name."""


class GroupLists:
    """Collects the policy *zones* of *found*: the text of each, by apex.

    A view's further lists follow the common ones, and the first match decides. So the exceptions of
    groups go into one zone before the common lists, as rules that are limited to their clients.
    """

    def __init__(self, found: OtherResolver):
        self._found = found
        self.zones: dict[WireName, str] = {}
        self._for_all = self._add_zone("common", found.common_rules)
        self._default = self._add_zone("rules", found.filters.rules)
        self._exceptions = Rules()

    def common_lists(self) -> list[str]:
        """Return the cluster's `block_lists`, once all groups have their keys. The user's rules
        come first, so that their exceptions hold for the subscribed lists."""
        exceptions = self._add_zone(_EXCEPTIONS, self._exceptions)
        subscribed = dict.fromkeys(self._found.filters.block_lists)
        return [*self._for_all, *exceptions, *self._default, *subscribed]

    def layered_keys(self, name: str, filters: Filters, devices: Sequence[str] = ()) -> Keys:
        """Return the keys that give *filters* to the view *name*, or else to *devices*."""
        general = self._found.filters
        if filters == Filters():
            return {"block_lists": self._for_all}  # Later lists must not filter these clients.
        rules = filters.rules
        disabled = _without(general.block_lists, filters.block_lists)
        if _includes(rules, general.rules):
            actions = {k: v for k, v in rules.actions.items() if general.rules.actions.get(k) != v}
            rules = Rules(actions, _without(rules.lines, general.rules.lines))
        else:
            disabled = [*self._default, *disabled]
        disabled += _without(general.allow_lists, filters.allow_lists)
        has_options = general != Filters() and any(line.startswith("@@") for line in rules.lines)
        # One switch covers a URL both as a block list and as an allow list.
        if has_options or {*disabled} & {*filters.block_lists, *filters.allow_lists}:
            what = f"{name} needs its own copy of the lists, so later lists don't apply to it."
            self._found.leave("Lists", what, "Add them to its view too.")
            return self.copied_keys(name, filters)
        exempt = [key for key, action in rules.actions.items() if action == EXEMPT]
        self._exceptions.lines += (_exception(key, name, devices) for key in exempt)
        blocking = {key: action for key, action in rules.actions.items() if action != EXEMPT}
        own = self._add_zone(name, Rules(blocking, rules.lines))
        extra = [*own, *_without(filters.block_lists, general.block_lists)]
        keys = {
            "extra_block_lists": extra,
            "allow_lists": self._own_allow_lists(filters, has_own_lists=bool(extra)),
            "disabled_lists": disabled,
        }
        return {key: value for key, value in keys.items() if value}

    def copied_keys(self, name: str, filters: Filters) -> Keys:
        """Return the keys with which the view *name* has *filters* in place of the common lists."""
        general = self._found.filters
        own = self._default
        if filters.rules != general.rules:
            own = self._add_zone(name, filters.rules)
        keys = {"block_lists": [*self._for_all, *own, *dict.fromkeys(filters.block_lists)]}
        has_own_lists = own != self._default or _without(filters.block_lists, general.block_lists)
        if extra := self._own_allow_lists(filters, has_own_lists=bool(has_own_lists)):
            keys["allow_lists"] = extra
        if keys["block_lists"] and _without(general.allow_lists, filters.allow_lists):
            self._found.leave(
                "Lists",
                f"the general allow lists also apply in the view {name}.",
                gap=Gap.BLOCKS_LESS,
            )
        return keys

    def _own_allow_lists(self, filters: Filters, *, has_own_lists: bool) -> list[str]:
        """Return a group's allow lists. A common one lifts own lists only if it is repeated."""
        common = self._found.filters.allow_lists
        off = [each for each in common if each in self._found.disabled_lists]
        return _without(filters.allow_lists, off if has_own_lists else common)

    def _add_zone(self, label: str, rules: Rules) -> list[str]:
        name = f"{self._found.name}-{label}.rpz"
        if text := compose_policy_zone(self._found, name, rules):
            self.zones[parse_name(name)] = text
        return [name] if text else []


def _without(items: Sequence[str], others: Sequence[str]) -> list[str]:
    unwanted = set(others)
    return [each for each in dict.fromkeys(items) if each not in unwanted]


def _includes(rules: Rules, others: Rules) -> bool:
    """Return whether *rules* have each of the *others*, or an exception in its place."""
    has_actions = all(
        rules.actions.get(key) in (each, EXEMPT) for key, each in others.actions.items()
    )
    return has_actions and not _without(others.lines, rules.lines)


def _exception(key: RuleKey, view: str, devices: Sequence[str]) -> str:
    """Return a filter rule that exempts the names of *key* for *devices*, or else in *view*."""
    if key[0] == Trigger.PATTERN:
        pattern = f"/{key[1:].decode()}/"
    else:
        pattern = f"|{name_text(key[1:]).removesuffix('.')}^"
    if not devices:
        return f"@@{pattern}$ctag={view}"
    escaped = (re.sub(r"""[\\'",|#$]""", r"\\\g<0>", name) for name in devices)
    return f"@@{pattern}$client=" + "|".join(f"'{name}'" for name in escaped)
