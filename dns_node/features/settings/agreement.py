"""Raises an alarm if a configuration key that must be the same on all members differs on this node.

Members exchange checksums of their effective values. A cluster-wide setting is the same everywhere,
so only a node that sets the key in its own file or environment raises the alarm.

They also announce which of the keys that keep clients out they set by themselves, so that the
leader can refuse a new node that would admit these clients. And they announce all keys that they
override, so that a change of such a key is refused on every node.
"""

import zlib
from collections.abc import Callable, Mapping, Sequence
from typing import Final

from dns_node.cluster.members.local_member import LocalMember
from dns_node.config.schema import Settings
from dns_node.config.setting_origin import summarize_own_keys
from dns_node.config.shared_settings import is_in_file
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.service.alarms import AlarmKind, Place, Subject, alarm_check
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import never, task

DIFFERING: Final = AlarmKind("differing", place=Place("setting"))

_CONSEQUENCES: Final = {
    "views": "Clients of a view may not get its records and private zones from every node",
    "auto_zones.enabled": "Whether a change is accepted depends on which node leads",
    "limits.mass_delete_percent": "Whether a change is accepted depends on which node leads",
    "kv.size_max_mib": "Whether a change is accepted depends on which node leads",
}
_LIMITS: Final[dict[str, Callable[[Settings], bool]]] = {
    "access.query": lambda settings: "any" not in settings.access.query,
    "views": lambda settings: any(view.recursion is False for view in settings.views),
}
"""The keys whose defaults keep nobody out, each with a test of whether a node's value does."""


def compute_checksums(settings: Settings, *, may_lead: bool) -> dict[str, int]:
    """Return a checksum for each configuration key that must be the same on all members. Some keys
    count only if this node *may_lead*.

    The checksum of `views` covers only the views' names and private zones, because their clients
    and resolvers may differ from site to site.
    """
    values: dict[str, object] = {
        "views": sorted((view.name, sorted(view.zones)) for view in settings.views)
    }
    if may_lead:
        values["auto_zones.enabled"] = settings.auto_zones.enabled
        values["limits.mass_delete_percent"] = settings.limits.mass_delete_percent
        values["kv.size_max_mib"] = settings.kv.size_max_mib
    return {key: zlib.crc32(repr(value).encode()) for key, value in values.items()}


def describe_differences(
    own: Mapping[str, int], others: Mapping[str, Mapping[str, int]]
) -> dict[Subject, str]:
    """Return an alarm, by subject, for each of this node's *own* checksums that differs on a node
    in *others*.  A node that reports no checksum for a key counts as agreeing."""
    alarms: dict[Subject, str] = {}
    for key, checksum in own.items():
        nodes = sorted(n for n, theirs in others.items() if theirs.get(key, checksum) != checksum)
        if nodes:
            alarms[DIFFERING.about(key)] = AlarmText.with_hints(
                f"the setting {key} differs between this node's configuration and node "
                f"{', '.join(nodes)}. {_CONSEQUENCES[key]}. Set it for the whole cluster",
                console=f"with SETTINGS {key}, and remove it from the configuration files.",
                page="and remove it from the configuration files.",
            )
    return alarms


class SettingsAgreement:
    """Detects settings that must match on all members but differ, by comparing checksums."""

    def __init__(self, api: NodeApi, member: LocalMember):
        self._api, self._member = api, member
        self._source: tuple[Settings, bool] | None = None
        self._configured: dict[str, int] = {}

    @on(NodeEvent.STORE_OPENED)
    def announce_own_keys(self) -> None:
        """Tell the peers which settings this node's configuration overrides."""
        self._member.announce_own_keys(summarize_own_keys(self._api.launch))

    @on(NodeEvent.REREAD_CONFIGURATION)
    def reload(self) -> Sequence[str]:
        """Announce the keys of the file that `SettingsManager` has just reread."""
        self.announce_own_keys()
        return ()

    @task(
        "comparing settings with other nodes", interval_s=1.0, has_work=never, follows_settings=True
    )
    def look(self) -> None:
        """Send this node's checksums to its peers if they have changed."""
        settings = self._api.settings
        own = tuple(key for key in _LIMITS if is_in_file(settings, key))
        with self._api.store.snapshot() as snapshot:
            needed = [k for k in own if _LIMITS[k](settings) and snapshot.setting(k) is None]
        self._member.announce_limits(own, needed)
        may_lead = self._member.replica.progress.members.get(self._api.node_id) == "voter"
        if self._source and self._source[0] is settings and self._source[1] == may_lead:
            return
        self._source = settings, may_lead
        checksums = compute_checksums(settings, may_lead=may_lead)
        self._configured = {
            key: each for key, each in checksums.items() if is_in_file(settings, key)
        }
        self._member.announce_settings(checksums)

    @alarm_check(may_begin=lambda self: self.has_news)
    def problems(self) -> dict[Subject, str]:
        """Return an alarm, by subject, for each locally configured key that differs on a peer."""
        if not self._configured:
            return {}
        peers = self._member.links.peers()
        return describe_differences(
            self._configured, {node: dict(peer.settings) for node, peer in peers.items()}
        )

    @property
    def has_news(self) -> bool:
        """Whether a setting differs from a peer's, which can happen without a store change."""
        return bool(self.problems())
