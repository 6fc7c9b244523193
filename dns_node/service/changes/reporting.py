"""Adds to the answer of an applied change what the change replaced, hid or broke.

The store may already have later changes, so zones are read as of the answer's revision.
"""

import logging
from collections.abc import Callable
from contextlib import suppress
from operator import itemgetter
from pathlib import Path
from typing import Any, Final, NamedTuple

from msgspec import structs

from dns_node.cluster.operations import command as log
from dns_node.cluster.operations.command import Command
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.replication.store_machine import StoreMachine
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.schema import Settings
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.zone.pool_choices import POOL_INTERFACE
from dns_node.service.changes.domain_guard import may_make_zones
from dns_node.service.changes.large_signing import SIGNER
from dns_node.service.changes.validation import AcceptedChange, Occasion, RecordChange, Validation
from dns_node.service.reports.answer import Done
from dns_node.service.reports.changed_answers import has_changed_answers
from dns_node.service.reports.consequences import (
    Consequence,
    Hiding,
    NewMistake,
    RecordsHidden,
    check_default_servers,
    find_inheriting_zones,
    find_items_gone,
    find_unseen,
)
from dns_node.service.reports.extent import Extent, compute_extent
from dns_node.service.reports.hiding_warnings import describe_hiding
from dns_node.service.reports.replaced import as_in_force, find_replaced
from dns_node.service.reports.unanswered import find_hiding, is_harmless, is_quick
from dns_node.service.requests.host import Host
from dns_node.service.requests.request import OWN_INTERFACES, Actor, Options
from dns_node.service.requests.routed_names import ROUTES, read_routes
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.reader import LmdbReader
from dns_node.store.recent_history import RecentHistory
from dns_node.store.shared_reader import SharedReader
from dns_node.system.threads import run_in_pool
from dns_node.system.world import World
from dns_node.wire.rrset import WireName

_UNEXAMINED_INTERFACES: Final = frozenset({SIGNER.interface, POOL_INTERFACE, "alias", "kv"})
"""Interfaces whose changes are not checked for hidden records, because they only maintain existing
records or don't touch records at all."""
_CONSOLES: Final = frozenset({"console", "ctl"})
_BASE_EDITS: Final = frozenset({Add, Remove, Replace})

_log = logging.getLogger("dns_node.changes")

_serial_of: Final = itemgetter(1)


class _RoutedDomains(NamedTuple):
    """The *domains* that follow from *settings* and from the store's last structural *revision*.
    *path* is another object each time that a store is opened."""

    path: Path
    revision: int
    settings: Settings
    domains: frozenset[WireName]


class Reports:
    """Reports on changes to the store *machine()*, which raises StoreError while it is closed.
    *settings()* returns the effective settings, and *now_ms()* the time of the cluster."""

    def __init__(
        self,
        machine: Callable[[], StoreMachine],
        settings: Callable[[], Settings],
        now_ms: Callable[[], int],
        validation: Validation,
        host: Callable[[], Host],
        world: World,
        reactor: Any,
    ):
        self._world, self._reactor = world, reactor
        self._machine, self._settings, self._now_ms = machine, settings, now_ms
        self._validation, self._host = validation, host
        self.recent = RecentHistory()
        self._routed: _RoutedDomains | None = None

    def clear_idle_caches(self) -> None:
        """See `ReplicatedStore.clear_idle_caches`."""
        self.recent.clear_if_unused()
        self._routed = None

    def snapshot_at(self, revision: int) -> LmdbSnapshot:
        """See `ReplicatedStore.snapshot_at`."""
        return self.recent.snapshot_at(self._machine().shared_snapshot(), revision)

    async def complete(self, actor: Actor, answer: Done, options: Options) -> Done:
        """Return *answer* with the details that the interface of *actor* uses."""
        if not answer.has_changed:
            return answer
        if actor.interface not in _UNEXAMINED_INTERFACES:
            with suppress(StoreError):  # The change is already applied.
                answer = await self._examine(actor, answer, options)
            # The console's reply goes to the same screen as the log.
            if answer.consequences and actor.interface != "console":
                _log_warnings(actor, answer)
        if options.is_measured:
            with suppress(StoreError):
                answer = await self._measure(actor, answer)
        return answer

    async def _examine(self, actor: Actor, answer: Done, options: Options) -> Done:
        """Add to *answer* what follows from its history row, in another thread if that is slow."""
        settings, is_thorough = self._settings(), actor.has_console or actor.interface in _CONSOLES
        is_detailed = actor.interface in OWN_INTERFACES
        # Only rules depend on the time.
        now_ms = self._now_ms() if is_detailed and (actor.reader or actor).rules is not None else 0

        def examine(change: RecordChange, *, may_hide: bool) -> Done:
            snapshot, row = change.snapshot, change.history
            found, replaced = list(answer.consequences), None
            if may_hide:
                hidden = (each.zones for each in found if isinstance(each, RecordsHidden))
                reported = {zone.apex for zones in hidden for zone in zones}
                found += find_hiding(
                    snapshot, row, settings, is_name_only=options.is_name_only, reported=reported
                )
            shown = actor.read_filter(now_ms) if is_detailed else None
            found += self._validation.mistakes(structs.replace(change, shown=shown))
            if shown is not None:
                replaced = find_replaced(snapshot, row, shown, options, settings)
            has_effect = None
            if options.wait != "node" and actor.interface != "dns":
                has_effect = has_changed_answers(snapshot, row)
            return structs.replace(
                answer, consequences=tuple(found), replaced=replaced, has_changed_answers=has_effect
            )

        def examine_slowly(latest: LmdbReader) -> Done:
            if (row := latest.history(answer.revision)) is None:
                return answer
            snapshot = RecentHistory().snapshot_at(latest, answer.revision)
            return examine(
                RecordChange(snapshot, row, settings, self._world.clock, is_thorough), may_hide=True
            )

        latest = self._machine().shared_snapshot()
        snapshot = self.recent.snapshot_at(latest, answer.revision)
        row = self.recent.small_row(snapshot, answer.revision)
        if row is not None:
            may_hide = not is_harmless(snapshot, row, self._routed_domains(latest, settings))
            if not may_hide or is_quick(snapshot, row):
                change = RecordChange(
                    snapshot, row, settings, self._world.clock, is_thorough, recent=self.recent
                )
                return examine(change, may_hide=may_hide)
        return await self._in_thread(examine_slowly)

    def _routed_domains(self, latest: LmdbReader, settings: Settings) -> frozenset[WireName]:
        """Return the domains that any view forwards."""
        known, revision = self._routed, latest.last_change()
        if (
            not known
            or known.path is not latest.path
            or known.revision != revision
            or known.settings is not settings
        ):
            routes = read_routes(settings, latest.setting(ROUTES), latest.setting(VIEWS))
            domains: frozenset[WireName] = frozenset().union(*routes.values())
            known = self._routed = _RoutedDomains(latest.path, revision, settings, domains)
        return known.domains

    async def _measure(self, actor: Actor, answer: Done) -> Done:
        """Add the counts of affected zones and records to *answer*, if the history has them."""
        shown = actor.read_filter(self._now_ms())

        def measure(snapshot: LmdbReader) -> Extent | None:
            row = snapshot.history(answer.revision)
            return None if row is None else compute_extent(snapshot, row.zones, shown)

        return structs.replace(answer, extent=await self._in_thread(measure))

    async def _in_thread[Result](self, work: Callable[[LmdbReader], Result]) -> Result:
        def run() -> Result:
            with self._machine().writer.lend(self._world, SharedReader) as snapshot:
                return work(snapshot)

        return await run_in_pool(self._reactor, run)

    def find_consequences(
        self, command: Command, done: log.Applied, options: Options
    ) -> tuple[Consequence, ...]:
        """Return the side effects of *command* to report to the user; *done* is its outcome."""
        kinds = set(map(type, command.operations))
        has_dropped = done.zones and min(map(_serial_of, done.zones)) < 0
        if kinds <= _BASE_EDITS and not has_dropped and not command.candidates:
            return ()
        has_settings = PutSetting in kinds
        has_zones = has_dropped or may_make_zones(command)
        settings = self._settings()
        has_private = settings.views and any(each.zones for each in settings.views)
        if not has_settings and not has_zones and not has_private:
            return ()
        with suppress(StoreError):  # The change is already applied.
            if has_settings:
                return self._review_settings(command, done, settings)
            snapshot = self.snapshot_at(done.revision)
            found = list(find_inheriting_zones(snapshot, done, is_resolving=settings.is_resolving))
            # Single-name zones only serve clients of the resolver, so their name servers don't
            # matter.
            if not options.is_name_only:
                found += check_default_servers(snapshot, command, done, settings)
            found += find_unseen(snapshot, command, settings)
            accepted = AcceptedChange(snapshot, command, None, settings, self._host())
            return (*found, *self._validation.warnings(Occasion.ZONES_CHANGED, accepted))
        return ()

    def _review_settings(
        self, command: Command, done: log.Applied, settings: Settings
    ) -> tuple[Consequence, ...]:
        with self._machine().writer.reader() as snapshot:
            row = snapshot.history(done.revision) if done.changed else None
            changes = row.setting_changes() if row else ()
            gone = find_items_gone([as_in_force(each, settings) for each in changes])
            whole = row and snapshot.with_whole_settings(row)
            accepted = AcceptedChange(snapshot, command, whole, settings, self._host())
            declared = self._validation.warnings(Occasion.SETTINGS_CHANGED, accepted)
            return (*gone, *declared)


def _log_warnings(actor: Actor, answer: Done) -> None:
    """Log the warnings about hidden or broken records, because many clients don't show them."""
    for each in answer.consequences:
        for warning in describe_hiding(each) if isinstance(each, Hiding) else ():
            _log.warning("revision %d by %s: %s", answer.revision, actor, warning.text)
        if isinstance(each, NewMistake) and actor.interface not in _CONSOLES:
            _log.warning("revision %d by %s: %s", answer.revision, actor, each.message.text)
