"""A node's own defaults: the modes that its lists imply, and `access.recursion_default`.

The container image sets the latter. Images up to 1.2 set `access.recursion` itself, so their stores
may hold a value that has never been in force. An upgrade must not admit its clients. Therefore only
a stored value with `CONFIRMED` replaces the node's default.
"""

import json
from collections.abc import Iterator
from dataclasses import replace

from dns_node.config.cluster_settings import CONFIRMED, RECURSION, ClusterSetting
from dns_node.config.implied_modes import implied_by_file
from dns_node.config.schema import Settings
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.messages import Hint


def uses_own_default(settings: Settings, name: str, stored: str | None) -> bool:
    """Return whether the node's own default stands in for the *stored* value of the key *name*."""
    if name != RECURSION:
        return stored is None and implied_by_file(settings, name) is not None
    if name in settings.given:
        return False
    has_default = settings.access.recursion_default is not None
    return has_default and not (stored or "").endswith(CONFIRMED)


def stored_or_own_default(settings: Settings, name: str, stored: str | None) -> str | None:
    """Return the JSON *stored* for the key *name*, or the node's own default if that applies."""
    if uses_own_default(settings, name, stored):
        return json.dumps(implied_by_file(settings, name) or settings.access.recursion_default)
    return stored


def with_own_default(settings: Settings, setting: ClusterSetting) -> ClusterSetting:
    """Return *setting* with the default that it has on this node, for display."""
    text = stored_or_own_default(settings, setting.name, None)
    return setting if text is None else replace(setting, default=json.loads(text))


def find_unconfirmed(settings: Settings, stored: str | None) -> Iterator[Problem]:
    """Yield a warning if this node ignores the *stored* value of `access.recursion`."""
    if stored is not None and uses_own_default(settings, RECURSION, stored):
        yield Problem(
            RECURSION,
            f"this node uses its default, not {stored[:200]}, which an earlier release stored.",
            Hint(
                f"Confirm who may ask: SETTINGS {RECURSION} NETWORKS",
                page="Save the setting again to confirm who may ask.",
            ),
        )
