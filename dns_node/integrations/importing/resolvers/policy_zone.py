"""Writes the blocking rules of another resolver as a policy zone. No I/O."""

from typing import Final

from dns_node.integrations.importing.model.differences import Gap
from dns_node.integrations.importing.resolvers.other_resolver import OtherResolver, Rules
from dns_node.resolver.policy.ad_filters import FOR_BROWSERS
from dns_node.resolver.policy.ineffective_rules import NEVER_MATCHES, can_match
from dns_node.resolver.policy.name_lists import ListRules, compose_list, make_soa
from dns_node.resolver.policy.rpz_rules import (
    Action,
    RuleKey,
    SkippedRules,
    Trigger,
    compose_rules,
    rule_text,
)
from dns_node.resolver.policy.table_writer import make_table
from dns_node.wire.names import parse_name

HEADER: Final = "@ 60 SOA localhost. nobody.invalid. 1 3600 1200 604800 60\n@ 60 NS localhost.\n"


class _ReportedRules(SkippedRules):
    """Reports every skipped rule, since the user wrote each of them."""

    def __init__(self, found: OtherResolver):
        super().__init__()
        self._found = found

    def add(self, rule: str, why: str) -> None:
        has_blocked = why not in (NEVER_MATCHES, *FOR_BROWSERS) and not rule.startswith("@@")
        gap = Gap.BLOCKS_LESS if has_blocked else None
        self._found.leave("Rules", f"{rule} has no effect: {why}.", gap=gap)


def compose_policy_zone(found: OtherResolver, name: str, rules: Rules) -> str:
    """Return the file of the policy zone *name* with *rules*, or '' if none has an effect."""
    apex, text = parse_name(name), "\n".join(rules.lines)
    left_out = _ReportedRules(found)
    actions: dict[RuleKey, Action] = {}
    for key, action in rules.actions.items():
        if can_match(key):
            actions[key] = action
        else:
            left_out.add(rule_text(apex, key), NEVER_MATCHES)
    # The nodes skip the patterns and filters that exceed the limits of a table.
    limited = {key: action for key, action in actions.items() if key[0] == Trigger.PATTERN}
    limited |= ListRules([text], SkippedRules(), may_be_wide=True).others
    make_table(apex, make_soa(1), limited.items(), left_out)
    listed = "".join(compose_list(apex, [text], left_out, may_be_wide=True))
    owners = {line.partition(" ")[0] for line in listed.splitlines()}
    own = compose_rules(apex, actions.items())
    lines = "".join(each for each in own if each.partition(" ")[0] not in owners) + listed
    return lines and HEADER + lines
