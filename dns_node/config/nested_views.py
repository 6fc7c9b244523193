"""Gives a view that lies within another the settings of that one."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import fields, replace
from itertools import filterfalse
from math import inf
from typing import Any, Final

from dns_node.config.block_lists import has_list, parse_allowed_name
from dns_node.config.stored_views import nesting_of
from dns_node.config.temporary_rules import TemporaryRule
from dns_node.config.views_section import CLIENT_KEYS, ViewSection

_OWN_KEYS: Final = (
    "name", "within", *CLIENT_KEYS, "paused_until", "pause_keeps_own_rules", "bedtime_lifted_until",
)  # fmt: skip
"""The keys that are not inherited. A pause of the outer view would lift the inner one's rules."""
_INHERITED: Final = [each for each in fields(ViewSection) if each.name not in _OWN_KEYS]


def outer_views(views: Sequence[ViewSection], view_name: str) -> tuple[str, ...]:
    """Return the names of the *views* from which *view_name* inherits, outermost first."""
    return nesting_of({each.name: each.within for each in views}).get(view_name, ())


def outer_sections(views: Sequence[ViewSection], view: ViewSection | None) -> list[ViewSection]:
    """Like `outer_views`, but return the sections."""
    names = outer_views(views, view.name) if view and view.within else ()
    return [each for name in names for each in views if each.name == name]


def with_own_names(view: ViewSection, outer: ViewSection) -> ViewSection:
    """Return *view* without the allowed and blocked names that it has inherited from *outer*."""
    allowed = Counter(view.allowed_names) - Counter(outer.allowed_names)
    blocked = filterfalse(set(outer.blocked_names).__contains__, view.blocked_names)
    return replace(view, allowed_names=tuple(allowed), blocked_names=tuple(blocked))


def with_inherited(views: tuple[ViewSection, ...]) -> tuple[ViewSection, ...]:
    """Return *views*, each with what it inherits."""
    nesting = nesting_of({each.name: each.within for each in views})
    found = {each.name: each for each in views}
    for name in sorted(nesting, key=lambda each: len(nesting[each])):
        found[name] = _inherit(found[nesting[name][-1]], found[name])
    return tuple(found[each.name] if each.name in nesting else each for each in views)


def _inherit(outer: ViewSection, view: ViewSection) -> ViewSection:
    """Return *view* with the values that it does not set, and with the entries of the outer lists
    that it does not contradict."""
    own_lists = (*(view.block_lists or ()), *view.extra_block_lists, *view.allow_lists)
    outer = replace(
        outer,
        allowed_names=_without_names(outer.allowed_names, view.blocked_names),
        blocked_names=_without_names(outer.blocked_names, view.allowed_names),
        blocked_services=tuple(s for s in outer.blocked_services if s not in view.exempt_services),
        exempt_services=tuple(s for s in outer.exempt_services if s not in view.blocked_services),
        disabled_lists=tuple(e for e in outer.disabled_lists if not has_list(own_lists, e)),
        temporary_rules=tuple(r for r in outer.temporary_rules if not _is_overruled(r, view)),
    )
    values: dict[str, Any] = {}
    for key in _INHERITED:
        own, inherited = getattr(view, key.name), getattr(outer, key.name)
        if key.metadata["default"] is None:
            values[key.name] = inherited if own is None else own
        elif key.name in ("allowed_names", "temporary_rules"):
            # A repeated exception also lifts the view's own rules, and the last rule decides.
            values[key.name] = (*inherited, *own)
        else:
            values[key.name] = tuple(dict.fromkeys((*inherited, *own))) if own else inherited
    return replace(view, **values)


def _is_overruled(rule: TemporaryRule, view: ViewSection) -> bool:
    """Return whether *view* has a lasting rule against the temporary *rule* of an outer view."""
    kind, value = rule.subject
    if kind == "service":
        scheduled = (one for each in view.schedule for one in each.blocked_services)
        blocked = (*view.blocked_services, *scheduled)
        return value in (view.exempt_services if rule.enabled else blocked)
    if kind == "list":
        own = sum(view.block_lists_by_key.values(), view.allow_lists)
        return has_list(view.disabled_lists if rule.enabled else own, value)
    return rule.value in view.filter_aaaa_names if value else getattr(view, kind) is not None


def _without_names(entries: tuple[str, ...], opposite: tuple[str, ...]) -> tuple[str, ...]:
    """Return *entries* without the names that *opposite* has for good. A temporary entry takes
    precedence by itself."""
    names = {name for name, until_s in map(parse_allowed_name, opposite) if until_s == inf}
    return tuple(e for e in entries if parse_allowed_name(e)[0] not in names) if names else entries
