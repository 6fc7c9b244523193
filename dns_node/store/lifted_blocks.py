"""The migration of blocked names to schema 11.

Before that schema, an exception always beat a block of the same name. Now the entry that ends first
decides, so a block that ends before its exception would gain an effect that it never had.
"""

import json
from contextlib import suppress
from typing import Any, Final, Protocol

from dns_node.config.block_lists import parse_allowed_name
from dns_node.config.cluster_settings import VIEWS
from dns_node.wire.rrset import WireName

_BLOCKED: Final = "recursion.policy.blocked_names"
ALLOWED: Final = "recursion.policy.allowed_names"
SETTINGS_WITH_BLOCKS: Final = (_BLOCKED, ALLOWED, VIEWS)


class Settings(Protocol):
    """The part of a `WriteTransaction` that the migration needs."""

    def setting(self, name: str) -> str | None:
        """Return a setting as JSON, or None if it has its default."""
        ...

    def put_setting(self, name: str, value: str | None) -> None:
        """Write a setting."""
        ...


def drop_lifted_blocks(transaction: Settings) -> None:
    """Remove each blocked name that an exception in the same section outlasts."""
    blocked, allowed, views = (read_list(transaction, name) for name in SETTINGS_WITH_BLOCKS)
    if (kept := _effective_blocks(blocked, allowed)) != blocked:
        write_list(transaction, _BLOCKED, kept)
    if isinstance(views, list) and (migrated := list(map(_migrate_view, views))) != views:
        write_list(transaction, VIEWS, migrated)


def read_list(transaction: Settings, name: str) -> Any:
    """Return the JSON value of the list setting *name*, or None if it is unreadable."""
    with suppress(ValueError, RecursionError):
        return json.loads(transaction.setting(name) or "[]")
    return None


def write_list(transaction: Settings, name: str, items: list[Any]) -> None:
    """Store *items* as the list setting *name*."""
    transaction.put_setting(name, json.dumps(items, separators=(",", ":")) if items else None)


def _migrate_view(view: Any) -> Any:
    if not isinstance(view, dict) or "blocked_names" not in view:
        return view
    kept = _effective_blocks(view["blocked_names"], view.get("allowed_names"))
    return view | {"blocked_names": kept}


def _effective_blocks(blocked: Any, allowed: Any) -> Any:
    if not isinstance(blocked, list) or not isinstance(allowed, list):
        return blocked
    last_ends = dict(sorted(filter(None, map(_parse, allowed))))

    def is_lifted(entry: Any) -> bool:
        found = _parse(entry)
        return found is not None and last_ends.get(found[0], found[1]) > found[1]

    return [each for each in blocked if not is_lifted(each)]


def _parse(entry: Any) -> tuple[WireName, float] | None:
    with suppress(ValueError, OverflowError):
        return parse_allowed_name(str(entry))
    return None
