"""`temporary_rules`: services, lists and switches that are on or off until some time.

They lie on top of the lasting rules of their layer, which they never change. A temporary name has
its end in its own entry of `blocked_names` or `allowed_names`.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import Any, Final

from dns_node.config.block_lists import allow_list, block_list, service_id, whole_domain
from dns_node.config.list_passwords import has_password, hide_secrets
from dns_node.config.schedules import instant, parse_instant
from dns_node.config.section import read_section
from dns_node.config.typed_values import (
    UNREADABLE,
    ParseContext,
    Shape,
    boolean,
    choice,
    list_of,
    optional,
    setting,
    text,
)

TEMPORARY_RULES: Final = "temporary_rules"

Subject = tuple[str, str]
"""The kind of a rule, and its value in one spelling."""

_VALUES: Final = {
    "service": service_id(),
    "list": block_list(),
    "block_list": block_list(),
    "allow_list": allow_list(),
    "filter_aaaa": optional(whole_domain()),
    "safe_search": None,
    "safe_search_youtube": None,
}
"""The parser for the value of each kind of rule, if it has a value."""
_PHRASES: Final = {
    "service": ("the service {} is allowed", "the service {} is blocked"),
    "list": ("the list {} is switched off", "the list {} is switched on"),
    "block_list": ("", "the block list {} is added"),
    "allow_list": ("", "the allow list {} is added"),
    "filter_aaaa": ("IPv6 addresses of {} are not hidden", "IPv6 addresses of {} are hidden"),
    "safe_search": ("safe search is off", "safe search is on"),
    "safe_search_youtube": ("safe search on YouTube is off", "safe search on YouTube is on"),
}


@dataclass(frozen=True, slots=True)
class TemporaryRule:
    """One of `temporary_rules`."""

    kind: str = setting(choice(*_VALUES))
    """The kind of item that the rule switches. `list` switches a list that is in use;
    `block_list` and `allow_list` add one."""
    until: str = setting(instant())
    """The end of the rule."""
    value: str | None = setting(optional(text("a service, a list or a domain")), None)
    """The service, the list, or the domain of the AAAA filter."""
    enabled: bool = setting(boolean(), True)
    """Whether the block, the list or the filter is on."""

    @property
    def until_s(self) -> float:
        """The Unix time at which the rule ends."""
        return parse_instant(self.until)

    @property
    def subject(self) -> Subject:
        """Identifies the rules that decide the same thing."""
        return subject_of(self.kind, self.value)

    @property
    def effect(self) -> str:
        """A phrase such as "the service youtube is blocked"."""
        return _PHRASES[self.kind][self.enabled].format(self.subject[1] or "all names")


def subject_of(kind: str, value: str | None = None) -> Subject:
    """Return the `TemporaryRule.subject` of the rules of *kind* for *value*."""
    value = value or ""
    return kind, hide_secrets(value) if "://" in value else value.lower().removesuffix(".")


def by_precedence(rules: Iterable[TemporaryRule]) -> tuple[TemporaryRule, ...]:
    """Return *rules* with the deciding ones last. As with names, the rule that ends first decides,
    and of two that end together, the one that is off."""
    return tuple(sorted(rules, key=lambda each: (each.until_s, each.enabled), reverse=True))


def temporary_rule() -> Shape:
    """Return the parser for a temporary rule."""

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        found = read_section(TemporaryRule, value, path, reading)
        if found is UNREADABLE:
            return found
        if not found.effect:
            return reading.refuse(path, "an added list can't be off.", 'Use the kind "list".')
        if (shape := _VALUES[found.kind]) is None:
            return reading.refuse(path, f"{found.kind} takes no value.") if found.value else found
        if found.kind != "list" and has_password(found.value or ""):
            hint = "Add it for good and disable it. It can then be enabled for a time."
            return reading.refuse(path, "a temporary list can't have a password.", hint)
        parsed = shape.read(found.value, f"{path}.value", reading)
        return parsed if parsed is UNREADABLE else replace(found, value=parsed)

    return Shape("a temporary rule", read)


def temporary_rules_setting() -> Any:
    """Return the field `temporary_rules` of a layer."""
    inner = list_of(temporary_rule())

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        found = inner.read(value, path, reading)
        return found if found is UNREADABLE else by_precedence(found)

    return setting(
        Shape(inner.expected, read, is_list=True),
        [],
        document="Services, lists and switches that are on or off until some time. Of "
        "several rules for the "
        "same thing, the one that ends first decides.",
    )


def turned_on(rules: Iterable[TemporaryRule], *kinds: str) -> tuple[str, ...]:
    """Return the services or lists that *rules* of these *kinds* turn on, now or in the past."""
    return tuple(each.value for each in rules if each.kind in kinds and each.enabled and each.value)
