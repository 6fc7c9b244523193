"""Writes the blocking rules of another resolver as a policy zone. No I/O."""

from typing import Final

from dns_node.integrations.importing.resolvers.other_resolver import OtherResolver, Rules
from dns_node.resolver.policy.name_lists import compose_list
from dns_node.resolver.policy.rpz_rules import SkippedRules, compose_rules
from dns_node.wire.names import parse_name

HEADER: Final = "@ 60 SOA localhost. nobody.invalid. 1 3600 1200 604800 60\n@ 60 NS localhost.\n"


class _ReportedRules(SkippedRules):
    """Reports every skipped rule, since the user wrote each of them."""

    def __init__(self, found: OtherResolver):
        super().__init__()
        self._found = found

    def add(self, rule: str, why: str) -> None:
        self._found.leave("Rules", f"{rule} has no effect: {why}.")


def compose_policy_zone(found: OtherResolver, name: str, rules: Rules) -> str:
    """Return the file of the policy zone *name* with *rules*, or '' if none has an effect."""
    apex, text = parse_name(name), "\n".join(rules.lines)
    listed = "".join(compose_list(apex, [text], _ReportedRules(found))) if text else ""
    owners = {line.partition(" ")[0] for line in listed.splitlines()}
    own = compose_rules(apex, rules.actions.items())
    lines = "".join(each for each in own if each.partition(" ")[0] not in owners) + listed
    return lines and HEADER + lines
