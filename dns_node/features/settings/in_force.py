"""Applies changes to the configuration file and to cluster-wide settings while the node runs."""

import logging
import zlib
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Final

from dns_node.config.cached_settings import (
    CHANGES_NAME,
    FILE_NAME,
    WHILE_DAMAGED,
    compose_cached_settings,
    compose_change,
    parse_cached_settings,
    read_cached_settings,
)
from dns_node.config.cluster_settings import VALUE_CHARACTERS_MAX
from dns_node.config.devices_section import HASH_PREFIX
from dns_node.config.launch import Launch, with_shared
from dns_node.config.list_passwords import HIDDEN
from dns_node.config.reload import plan
from dns_node.config.secondary_list import SECONDARIES
from dns_node.config.setting_secrets import may_have_secrets
from dns_node.config.shared_settings import (
    LIVE,
    find_unreadable,
)
from dns_node.diagnostics import logs
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import InputError, Problem, StoreError
from dns_node.diagnostics.messages import Hint, warning_line
from dns_node.diagnostics.printable import printable
from dns_node.features.blocking.local_changes import local_values
from dns_node.features.blocking.policy_feeds import PolicyFeeds
from dns_node.features.configuration.acceptance import find_unusable_settings, prepare_reload
from dns_node.features.configuration.overridden_edits import (
    find_overridden_edits,
    record_overridden,
)
from dns_node.features.resolver.orders import ResolverOrders
from dns_node.features.serving.worker_keeper import WorkerManager
from dns_node.features.settings.validation import find_warnings
from dns_node.service.alarms import AlarmKind, Place, Urgency
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.node import NodeApi
from dns_node.store import write_behind
from dns_node.system.world import World

UNREADABLE: Final = AlarmKind("setting", place=Place("setting"))
UNUSABLE: Final = AlarmKind("settings", place=Place("setting")).about()
INEFFECTIVE: Final = AlarmKind(
    "ineffective settings", place=Place("setting"), urgency=Urgency.MINOR
).about()
RELOAD_REFUSED: Final = AlarmKind(
    "configuration", ended="the configuration file is valid again"
).about()

_PROBLEMS_MAX = 3
_LOGGED_CHARACTERS_MAX = 100
"""A longer change is logged by its name only; HISTORY has the values."""
_log = logging.getLogger("dns_node")
SMALL_OCTETS_MAX: Final = 4096
"""A copy of this size is as cheap to rewrite as to extend."""


class CacheWriter:
    """Writes the files of `config.cached_settings` in *data_dir*."""

    def __init__(self, data_dir: str, world: World):
        self._directory, self._world = Path(data_dir), world
        self._saved: Mapping[str, str] = {}
        self._checksum = 0
        self._room_octets = 0

    def save(self, shared: Mapping[str, str]) -> None:
        """Save the values in *shared* (JSON by name). Raises OSError."""
        if len(shared.get(SECONDARIES, "")) > VALUE_CHARACTERS_MAX:
            # The supervisor reads the copy, and all processes would inherit the list.
            shared = {name: text for name, text in shared.items() if name != SECONDARIES}
        line = compose_change(self._checksum, self._saved, shared)
        room_octets = self._room_octets - len(line)
        self._room_octets = 0  # After a failure, the next call writes a new copy.
        if room_octets > 0 and _count_hidden(shared) <= _count_hidden(self._saved):
            write_behind.append(self._directory / CHANGES_NAME, line, self._world)
            self._saved = shared
            self._room_octets = room_octets
            return
        copy = compose_cached_settings(shared)
        write_behind.replace(self._directory / FILE_NAME, copy, self._world)
        (self._directory / CHANGES_NAME).unlink(missing_ok=True)
        self._saved = parse_cached_settings(copy)
        self._checksum = zlib.crc32(copy)
        self._room_octets = len(copy) - SMALL_OCTETS_MAX


def _count_hidden(shared: Mapping[str, str]) -> int:
    """Return the number of hidden secrets. When it rises, the old copy may have one in clear."""
    texts = (text for name, text in shared.items() if may_have_secrets(name))
    return sum(text.count(HIDDEN) + text.count(HASH_PREFIX) for text in texts)


class SettingsManager:
    """Passes the effective settings to the workers and to the process that loads response policy
    zones."""

    def __init__(
        self, api: NodeApi, policy: PolicyFeeds, keeper: WorkerManager, orders: ResolverOrders
    ):
        self._orders = orders
        self._api, self._policy, self._workers = api, policy, keeper
        self._shared = read_cached_settings(api.launch.node.data_dir)
        self._cache = CacheWriter(api.launch.node.data_dir, api.world)
        self._members: set[str] = set()
        self._warnings: list[Problem] = []
        self._overridden_edits: list[Problem] = []
        self._is_joining = False
        api.local_journal.changed.add_listener(self._follow_journal)

    @on(NodeEvent.STORE_OPENED)
    def start(self) -> None:
        """Apply the startup settings, and load the stored cache flushes and negative trust
        anchors."""
        with self._api.store.snapshot() as snapshot:
            self._orders.follow(snapshot.settings())
            has_cluster = bool(snapshot.cluster_uuid())
        if self._shared == WHILE_DAMAGED:
            _log.warning("%s is damaged; the settings are taken from the store", FILE_NAME)
        if not has_cluster and self._api.launch.join is not None:
            self._is_joining = True
            self._apply(self._api.launch)
        if has_cluster or not self._shared:
            # The copy may be missing, damaged or incomplete. Correct it before the feeds start,
            # because they delete the tables of all lists that the settings don't name.
            self.follow()
        launch = self._api.launch
        if self._shared and (cached := with_shared(launch, self._shared)) != launch:
            self._apply(cached)  # The node process ended between saving and applying them.
        self._policy.feed()
        self._follow_overridden(self._api.launch)
        self._note_misuse()
        self._note_ineffective()

    @on(NodeEvent.REREAD_CONFIGURATION)
    def reload(self) -> Sequence[str]:
        """Reread the configuration file, and return messages for the user.  Raises InputError
        for an invalid file, which changes nothing."""
        try:
            new, changes, warnings = prepare_reload(self._api.launch)
        except InputError as error:
            text = AlarmText.of(
                "the configuration file is refused: ",
                AlarmText.of(*map(_printable, error.problems[:_PROBLEMS_MAX]), separator=" "),
                " The previous settings stay in force, but a restart may fail. Correct the file, "
                "and reload the node.",
            )
            self._api.alarms.note(RELOAD_REFUSED, text)
            raise
        self._api.alarms.note(RELOAD_REFUSED, "")
        self._follow_overridden(new)
        left = self._apply(with_shared(new, self._shared))
        self._note_unreadable(self._shared)
        lines = [f"changed: {change}" for change in changes.live]
        lines += [f"takes a restart: {change}" for change in changes.restart]
        lines += [warning_line(warning) for warning in (*warnings, *self._warnings)]
        return [*lines, left] if left else lines

    @on(NodeEvent.CAUGHT_UP)
    def admit_clients(self) -> None:
        """Apply the cluster's settings. A node that has joined refuses all clients until now,
        because its store has lacked the latest access lists and private zones."""
        self.follow()
        if self._is_joining:
            self._is_joining = False
            self._apply(self._api.launch)

    @on(NodeEvent.SETTINGS_CHANGED)
    def follow(self) -> None:
        """Apply the cluster-wide settings if they have changed, in the store or by this node's own
        temporary changes."""
        with self._api.store.snapshot() as snapshot:
            rows, members = dict(snapshot.settings()), {each.node for each in snapshot.members()}
            rows |= (local := local_values(self._api, snapshot))
        self._orders.follow(rows.items())
        self._note_unreadable(rows)
        shared = {name: value for name, value in rows.items() if name in LIVE}
        is_same_cluster, self._members = members == self._members, members
        if shared == self._shared:
            self._workers.follow_sets()
            if not is_same_cluster:
                self._note_ineffective()
            return
        before, self._shared = self._api.launch, shared
        try:
            self._cache.save(shared)
        except OSError as error:
            _log.warning("after a restart, older settings will apply briefly: %s", error)
        left = self._apply(with_shared(before, shared))
        after = self._api.launch.settings
        for change in plan(before.settings, after, before.node.id, _LOGGED_CHARACTERS_MAX).live:
            is_long = len(str(change)) > _LOGGED_CHARACTERS_MAX
            where = "on this node" if change.path in local else "for the cluster"
            _log.info("set %s: %s", where, change.path if is_long else change)
        if left:
            _log.warning("%s", left)

    def _follow_journal(self) -> None:
        with suppress(StoreError):  # `follow` runs again when another store has been opened.
            self.follow()

    def _follow_overridden(self, launch: Launch) -> None:
        """Find the edits in the file of *launch* that a variable or an option overrides."""
        record_overridden(launch)
        self._overridden_edits = find_overridden_edits(launch)

    def _note_unreadable(self, shared: Mapping[str, str]) -> None:
        """Raise an alarm for each of the cluster's *shared* settings that can't be used here."""
        found = find_unreadable(self._api.settings, shared)
        for name in LIVE:
            text = ""
            if name in found:
                text = AlarmText.of(
                    f"the setting {name} can't be used as it is, and this node ignores what is "
                    "wrong: ",
                    _printable(found[name]),
                    " All other settings are in force. Set it again",
                    Hint(f": SETTINGS {name} VALUE"),
                )
            self._api.alarms.note(UNREADABLE.about(name), text, f"the setting {name} is in force")

    def _note_misuse(self) -> None:
        """Raise an alarm if the configuration file or an earlier release has set an unusable
        value."""
        problems = find_unusable_settings(self._api.settings)
        more = f" (and {len(problems) - 1} more)" if len(problems) > 1 else ""
        text = ""
        if problems:
            text = f"the setting {problems[0].where} can't be used: {problems[0].what}{more}"
        self._api.alarms.note(UNUSABLE, printable(text), "all settings can be used again")

    def _note_ineffective(self) -> None:
        """Log each setting that has no effect, and keep an alarm on while there is one."""
        settings, own = self._api.settings, f"nodes.{self._api.launch.node.id}."
        found = [
            each
            for each in find_warnings(settings, self._shared)
            if each.where.startswith(own) or not each.where.startswith("nodes.")
        ]
        found += self._overridden_edits
        if self._members:
            found += settings.members.find_unknown_nodes(self._members | settings.nodes.keys())
        text = ""
        if found:
            more = f" ({len(found) - 1} more in the log)" if len(found) > 1 else ""
            text = AlarmText.of("a setting has no effect: ", _printable(found[0]), more)
        is_logged_as_alarm = not self._warnings
        for warning in found[is_logged_as_alarm:]:
            if warning not in self._warnings:
                _log.warning("%s", printable(str(warning)))
        self._warnings = found
        self._api.alarms.note(INEFFECTIVE, text, "all settings are effective")

    def _apply(self, launch: Launch) -> str:
        """Apply the settings of *launch*.  Return a message about those that need a restart, or
        ''."""
        self._api.launch = launch
        if self._is_joining:
            access = replace(launch.settings.access, query=())
            launch = replace(launch, settings=replace(launch.settings, access=access))
        left = self._workers.apply(launch)
        logs.set_level(launch.settings.logging.level)
        logs.set_time_zone(launch.settings.logging.time_zone)
        self._policy.feed()
        self._note_misuse()
        self._note_ineffective()
        return left


def _printable(cause: str | Problem) -> AlarmText:
    return AlarmText(printable(str(cause)), printable(AlarmText.of(cause).summary))
