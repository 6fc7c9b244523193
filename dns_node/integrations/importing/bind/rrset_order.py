"""Converts BIND's ``rrset-order`` into the setting `round_robin`."""

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from dns_node.integrations.importing.bind.named_syntax import Statement
from dns_node.integrations.importing.model.configuration import ProblemReporter

_VARYING: Final = frozenset(("cyclic", "random"))
_ADDRESS_TYPES: Final = ("a", "aaaa")
_ANY: Final = ("", "any")


def has_round_robin(statements: Sequence[Statement], leave: ProblemReporter) -> bool:
    """Return whether BIND varies the order of any addresses, as it does by default. *leave* records
    the rules that one setting for all names and views can't express."""
    general = _find_option(one for one in statements if one.name == "options")
    of_views = [_find_option([one]) or general for one in statements if one.name == "view"]
    orders = {option: set(_address_orders(option)) for option in of_views or [general]}
    is_on = any(found & _VARYING for found in orders.values())
    for option, found in orders.items():
        if option is None:
            continue
        if is_on and not found <= _VARYING:
            leave(option.where, "rrset-order: round_robin applies to all names and views.")
        if "fixed" in found:
            leave(option.where, "rrset-order: the order of records in a zone file is not kept.")
        for rule in option.items:
            is_other_type = rule.word_after("type").lower() not in (*_ANY, *_ADDRESS_TYPES)
            if is_other_type and rule.word_after("order").lower() != "none":
                leave(rule.where, "rrset-order: records other than A and AAAA are always sorted.")
    return is_on


def _find_option(sections: Iterable[Statement]) -> Statement | None:
    return next(
        (item for one in sections for item in one.items if item.name == "rrset-order"), None
    )


def _address_orders(option: Statement | None) -> Iterator[str]:
    """Yield each order that *option* gives to some addresses. The first matching rule applies."""
    if option is None:
        yield "random"
        return
    for rrtype in _ADDRESS_TYPES:
        for rule in option.items:
            is_class_in = rule.word_after("class").lower() in (*_ANY, "in")
            if is_class_in and rule.word_after("type").lower() in (*_ANY, rrtype):
                yield rule.word_after("order").lower()
                if rule.word_after("name") in ("", "*", "*."):
                    break
        else:
            yield "none"  # BIND's default does not apply once the option is set.
