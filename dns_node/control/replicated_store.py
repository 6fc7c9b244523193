"""The one write path: every change of what the cluster holds goes through `ReplicatedStore.change`.

Doors and duties say what they want as values, and get values back; only doors make text of them.
"""

import os
from collections.abc import Callable, Collection, Mapping
from contextlib import AbstractContextManager, suppress
from operator import itemgetter
from typing import Any, Final, Protocol, TypeVar
from weakref import WeakValueDictionary

from msgspec import structs
from twisted.internet import reactor as _reactor
from twisted.internet.defer import DeferredLock
from twisted.internet.task import deferLater
from twisted.internet.threads import deferToThread

from dns_node.cluster.operations import command as log
from dns_node.cluster.operations.command import OPERATION_ID_OCTETS, Command, new_operation_id
from dns_node.cluster.operations.conditions import RIGHTS, find_unmet
from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.operations.undo import is_undone
from dns_node.cluster.operations.zones import PutSigned
from dns_node.cluster.replication.replica import Replica
from dns_node.cluster.replication.store_machine import StoreMachine
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import in_force
from dns_node.control.answer import Answer, Done, Refused, Visibility, answer_to
from dns_node.control.collisions import Collisions, Proposed, Tried, Zones
from dns_node.control.consequences import (
    Consequence,
    NamesHidden,
    RecordsHidden,
    find_heirs,
    find_items_gone,
    find_missing_upstreams,
    find_routed,
    find_unnamed_servers,
    find_unseen,
)
from dns_node.control.domain_guard import Known, find_new_zones, may_make_zones, refuse_hiding
from dns_node.control.extent import Extent, find_extent
from dns_node.control.hidden_records import find_hidden_records, may_hide_records
from dns_node.control.host import Host
from dns_node.control.jobs import NoteProgress, note_nothing
from dns_node.control.large_work import LargeWork
from dns_node.control.ordinary import is_ordinary
from dns_node.control.preparation import (
    Circumstances,
    is_quick,
    prepare,
    prepare_ordinary,
    prepare_usual,
)
from dns_node.control.request import NO_OPTIONS, Actor, Edits, Options, Request, Undo
from dns_node.control.rivals import Rivals
from dns_node.control.sealed_settings import has_passwords
from dns_node.control.signing.large_signing import LargeSigning
from dns_node.control.signing.under_way import UnderWay
from dns_node.control.signing.zone_signing import concerns_signed_zone
from dns_node.control.tries import find_final_outcome
from dns_node.control.view_guard import find_view_effects
from dns_node.diagnostics.errors import InputError, StoreError
from dns_node.dns.dnssec.signing import BadSignatureError
from dns_node.dns.wire.names import name_text, parse_name
from dns_node.dns.wire.rrset import WireName
from dns_node.store.reader import LmdbReader

reactor: Any = _reactor

BEGINNING_S: Final = 5.0
"""A cluster whose nodes are there has formed, and its voters have its keys, within this time."""
LOOK_S: Final = 0.05

IDS_AT_ONCE: Final = 64

_serial_of: Final = itemgetter(1)

Planned = TypeVar("Planned")


class FindKnown(Protocol):
    """See `KnownDomains.find`."""

    async def __call__(self, apexes: Collection[WireName], *, is_needed: bool) -> Known:
        """Return the domains that exist."""
        ...


async def _know_nothing(apexes: Collection[WireName], *, is_needed: bool) -> Known:
    return {}


def _with_hidden(answer: Answer | Edits, hidden: tuple[Consequence, ...]) -> Answer | Edits:
    """Return *answer*, with what the change has *hidden*."""
    if not hidden or not isinstance(answer, Done):
        return answer
    return structs.replace(answer, consequences=(*answer.consequences, *hidden))


class ReplicatedStore:
    """What the cluster holds: read in this node's store, changed through the log.

    *machine()* returns the store that is open now, or None; *settings()* those in force.  Use it on
    the reactor's thread only.
    """

    def __init__(
        self,
        replica: Replica,
        machine: Callable[[], StoreMachine | None],
        settings: Callable[[], Settings],
    ):
        self._replica, self._machine, self._settings = replica, machine, settings
        self._large_work = LargeWork()
        self._under_way = UnderWay(reactor)
        rivals = Rivals(replica.node, self._find_author, reactor)
        replica.on_outcomes = rivals.note
        self._collisions = Collisions(
            self._try_change, self._try_on_top, self._under_way, rivals, self.shared_view, reactor
        )
        self._turns: WeakValueDictionary[WireName, DeferredLock] = WeakValueDictionary()
        self.large_signing = LargeSigning(self)
        self._chance = b""
        self.keys: Callable[[], Mapping[str, bytes]] = dict
        """Returns the keys of the cluster that this node has, by id."""
        self.find_known: FindKnown = _know_nothing
        """Finds out which domains exist for the clients of this node's resolver."""
        self.awaits_keys: Callable[[], bool] = lambda: False
        """Returns whether this node will have the keys that it lacks in a moment."""
        self.is_mute: Callable[[str], bool] = lambda node: False
        """Returns whether a member is known to answer no DNS, whatever its store holds."""
        self.host = Host()
        """The machine of this node."""
        self._has_begun = False

    def open_machine(self) -> StoreMachine:
        """Return the store; raises StoreError while it is closed."""
        machine = self._machine()
        if machine is None:
            raise StoreError("the store is closed at the moment; STATUS says why.")
        return machine

    def view(self) -> AbstractContextManager[LmdbReader]:
        """Return a view of the newest revision for a ``with`` block; leave it soon, since it pins
        pages.  Raises StoreError while the store is closed."""
        return self.open_machine().writer.reader()

    def shared_view(self) -> LmdbReader:
        """Return a view of the newest revision for use at once: it is good until the next ``await``
        (`StoreMachine.shared_view`).  Raises StoreError while the store is closed."""
        return self.open_machine().shared_view()

    def is_formed(self) -> bool:
        """Return whether this node's store knows its cluster."""
        with self.view() as view:
            return bool(view.cluster_uuid())

    async def begin(self, *, with_keys: bool = True) -> None:
        """Wait until the cluster has formed and, *with_keys*, this node has its keys: requests
        that come in the first seconds need not fail.  Return after `BEGINNING_S` in any case; then
        the request is refused with the reason.  Raises StoreError while the store is closed."""
        until_s = reactor.seconds() + BEGINNING_S
        while self._is_beginning(with_keys) and reactor.seconds() < until_s:
            await deferLater(reactor, LOOK_S)

    def _is_beginning(self, with_keys: bool) -> bool:
        self._has_begun = self._has_begun or self.is_formed()
        return not self._has_begun or (with_keys and self.awaits_keys())

    def now_ms(self) -> int:
        """Return the time of the cluster (Unix, milliseconds)."""
        return self._replica.progress.now_ms()

    def environment(self) -> str:
        """Return the path of the open LMDB environment.  Raises StoreError."""
        return str(self.open_machine().writer.path)

    async def change(
        self,
        actor: Actor,
        request: Request,
        options: Options = NO_OPTIONS,
        note_progress: NoteProgress = note_nothing,
    ) -> Answer:
        """Make one atomic change and return the answer; a dry run is judged here and changes
        nothing.

        The answer comes when the change is applied on this node, or as ``options.wait`` says.  A
        change that would remove much is refused unless it is forced.  Never raises for a request
        that can't be carried out.  *note_progress* hears of the names of large zones that are
        signed.
        """
        if self._replica.failure:  # The store can still be read, but it may be behind.
            why = self._replica.status().obstacle or f"REPLICATION STOPPED: {self._replica.failure}"
            return Refused.because(why, is_temporary=True)
        answer, options = await self._collisions.change(actor, request, options)
        if isinstance(answer, Edits):
            answer = await self.large_signing.change(actor, answer, options, note_progress)
        if options.operation is not None and not (isinstance(answer, Done) and answer.has_changed):
            answer = await self._find_earlier(options) or answer
        if isinstance(request, Undo) and isinstance(answer, Refused):
            return await self._explain_undo(actor, request.revision, answer)
        is_measured = options.is_measured and not options.is_dry_run
        if is_measured and isinstance(answer, Done) and answer.has_changed:
            return await self._measure(actor, answer)
        return answer

    async def _find_earlier(self, options: Options) -> Answer | None:
        """Return the answer to a request with the same id that has made its change meanwhile.  A
        repetition that is judged by this node would find nothing to do, or a conflict."""
        earlier = None
        with suppress(StoreError):
            earlier = find_final_outcome(self.shared_view(), options)
        if options.is_dry_run or not (isinstance(earlier, log.Applied) and earlier.changed):
            return None
        return answer_to(earlier, (), await self.wait_visible(earlier.revision, options.wait))

    async def _explain_undo(self, actor: Actor, revision: int, answer: Refused) -> Refused:
        """Return *answer*; if *revision* is undone already, with that in place of the conflicts."""
        if answer.is_forbidden or answer.is_temporary:
            return answer
        with suppress(StoreError):
            if await self.plan(actor.name, lambda view: is_undone(view, revision)):
                return Refused.because(f"revision {revision} is undone already.")
        return answer

    async def _measure(self, actor: Actor, answer: Done) -> Done:
        """Return *answer* with how much its revision has changed, if the store can still tell."""

        may_read = actor.zone_reader(self.now_ms())

        def look() -> Extent | None:
            with self.open_machine().writer.lend() as view:
                row = view.history(answer.revision)
                return None if row is None else find_extent(view, row.zones, may_read=may_read)

        with suppress(StoreError):  # It is done, whatever happens now.
            extent = await deferToThread(look) if reactor.running else look()
            return structs.replace(answer, extent=extent)
        return answer

    def _find_author(self, revision: int) -> str | None:
        """Return the node that took the change of *revision*; None if the store can't tell."""
        with suppress(StoreError):
            row = self.shared_view().history(revision)
            return None if row is None else row.node
        return None

    def find_turn(self, apex: WireName) -> DeferredLock:
        """Return the lock for doors that try changes of the zone at *apex* again by themselves."""
        return self._turns.setdefault(apex, DeferredLock())

    async def wait_visible(self, revision: int, wait: str) -> Visibility | None:
        """Wait for *revision* as `Options.wait` says; return where it is served, None for
        ``node``."""
        if wait == "node":
            return None
        deadline_s = float(self._settings().cluster.command_timeout_s)
        stored, late, silent = await self._replica.wait_visible(revision, wait, deadline_s)
        mute = [node for node in stored if self.is_mute(node)]
        served = tuple(node for node in stored if node not in mute)
        return Visibility(served, late, tuple(sorted((*silent, *mute))))

    async def change_once(self, actor: Actor, edits: Edits, options: Options) -> Answer:
        """Make a change, and don't try it again if others were quicker.  One that has other large
        zones signed than those that are ready is refused."""
        answer, _ = await self._try_change(actor, edits, options)
        if isinstance(answer, Edits):
            names = ", ".join(name_text(each.apex) for each in answer.large)
            why = f"the change concerns too many names of {names} to be made with others"
            return Refused.because(f"{why}. Change that zone by itself.")
        return answer

    async def _try_on_top(
        self, actor: Actor, edits: Edits, options: Options, apex: WireName, proposed: Proposed
    ) -> Tried | None:
        """Try a change on top of those that the zone at *apex* has under way.  Return None if it
        has to wait for them, as one that takes long to prepare does."""

        def prepare_at_once(ahead: LmdbReader) -> Command | Answer | Edits | None:
            usual = self._prepare_usual(ahead, actor, edits, options)
            if usual is not None or not is_quick(self.shared_view(), edits, options):
                return usual
            return prepare(ahead, actor, edits, options, self._find_circumstances())

        try:
            await self.large_signing.let_pass(edits)
            command = self._under_way.sign_on_top(self.shared_view(), edits, apex, prepare_at_once)
        except (InputError, StoreError, BadSignatureError):
            return None  # The next try reports them.
        if command is None:
            return None
        return await self._propose(command, options, (apex,), proposed), (apex,)

    async def _try_change(
        self, actor: Actor, request: Request, options: Options, proposed: Proposed | None = None
    ) -> Tried:
        """Try a change once.  A refusal is worth another try if a signed zone may have changed, or
        what the actor may do."""
        hidden: Refused | tuple[Consequence, ...] = ()
        prepared: Command | Answer | Edits | None
        try:
            if (prepared := self._prepare_ordinary(actor, request, options)) is None:
                prepared = await self._prepare(actor, request, options)
                hidden = await self._find_hidden(actor, request, prepared, options)
        except InputError as error:
            return Refused(error.problems), None
        except (StoreError, BadSignatureError) as error:
            return Refused.because(str(error), is_temporary=True), None
        if isinstance(hidden, Refused):
            return hidden, None
        if not isinstance(prepared, Command):
            return _with_hidden(prepared, hidden), None
        signed = tuple([each.apex for each in prepared.operations if isinstance(each, PutSigned)])
        answer = await self._propose(prepared, options, signed, proposed)
        if not isinstance(answer, Refused):
            return _with_hidden(answer, hidden), None
        return answer, signed if signed or self._is_outdated(prepared) else None

    def _is_outdated(self, command: Command) -> bool:
        """Return whether rights have changed since the unsigned *command* was prepared, or another
        node has begun to sign its zone."""
        rights = tuple(each for each in command.preconditions if isinstance(each, RIGHTS))
        with self.view() as view:
            is_unmet = bool(find_unmet(view, rights))
            return is_unmet or concerns_signed_zone(view, command.operations, self.keys())

    async def _find_hidden(
        self, actor: Actor, request: Request, prepared: Command | Answer | Edits, options: Options
    ) -> Refused | tuple[Consequence, ...]:
        """Return what the new zones that *request* names hide: domains from the clients of the
        resolver, and records of the zones above.  Return a refusal if they would lose a domain to a
        zone that is only made for a new name."""
        is_done = isinstance(prepared, Done) and prepared.has_changed  # A dry run.
        if not is_done and not (isinstance(prepared, Command) and may_make_zones(prepared)):
            return ()
        if not isinstance(request, Edits):
            return ()  # UNDO brings back what was there.
        operations, found = request.operations, list[Consequence]()
        with self.view() as view:
            may_hide = may_hide_records(view, operations)
        if may_hide:
            records = await self.plan(
                actor.name, lambda view: tuple(find_hidden_records(view, operations))
            )
            found += [RecordsHidden(records)] if records else []
        if options.is_forced or not self._settings().is_resolving:
            return tuple(found)
        with self.view() as view:
            new = find_new_zones(view, request.operations, is_name_only=options.is_name_only)
        known = await self.find_known(new.added, is_needed=True)
        if refusal := refuse_hiding(new, known, request.operations):
            return refusal
        if domains := tuple(await self.find_known(new.named, is_needed=False)):
            found.append(NamesHidden(domains))
        return tuple(found)

    def _new_id(self) -> bytes:
        """Return an operation id.  Random octets are fetched for many at once, because other
        threads may run during each system call, and this one then waits for its turn."""
        if not self._chance:
            self._chance = os.urandom(OPERATION_ID_OCTETS * IDS_AT_ONCE)
        found = new_operation_id(self._replica.progress.own_applied, self._chance)
        self._chance = self._chance[OPERATION_ID_OCTETS:]
        return found

    async def plan(self, name: str, work: Callable[[LmdbReader], Planned]) -> Planned:
        """Return what *work* makes of a view of the store, in another thread: for what takes long.
        *name* says who asks."""

        def look() -> Planned:
            with self.open_machine().writer.lend() as view:
                return work(view)

        return await self._large_work.run(name, look)

    def _prepare_ordinary(
        self, actor: Actor, request: Request, options: Options
    ) -> Command | Refused | None:
        """Return what `prepare_ordinary` or `prepare_usual` does; None for other changes."""
        view = self.shared_view()
        if not isinstance(request, Edits):
            return None
        if not is_ordinary(view, request, options):
            return self._prepare_usual(view, actor, request, options)
        now_ms = self._replica.progress.now_ms()
        return prepare_ordinary(
            view, actor, request, options, self._settings(), now_ms, self._new_id()
        )

    def _prepare_usual(
        self, view: LmdbReader, actor: Actor, edits: Edits, options: Options
    ) -> Command | None:
        if (native := self.open_machine().native) is None:
            return None
        return prepare_usual(native, view, actor, edits, options, self._find_circumstances())

    def _find_circumstances(self) -> Circumstances:
        settings, now_ms = self._settings(), self.now_ms()
        return Circumstances(settings, now_ms, self._new_id(), self.keys(), self.host)

    async def _prepare(
        self, actor: Actor, request: Request, options: Options
    ) -> Command | Answer | Edits:
        """Return what `prepare` does; what takes long is done in another thread, so that the node
        goes on."""
        has_secrets = isinstance(request, Edits) and has_passwords(request.operations)
        await self.begin(with_keys=has_secrets)
        given = self._find_circumstances()
        await self.large_signing.let_pass(request)
        view = self.shared_view()
        if is_quick(view, request, options):
            return prepare(view, actor, request, options, given)

        def work() -> Command | Answer | Edits:
            with self.open_machine().writer.lend() as view:
                return prepare(view, actor, request, options, given)

        return await self._large_work.run(actor.name, work)

    async def _propose(
        self, command: Command, options: Options, signed: Zones, proposed: Proposed | None
    ) -> Answer:
        """Return the answer to *command*, which has rows for the *signed* zones."""
        deadline_s = float(self._settings().cluster.command_timeout_s)
        is_new = options.operation is None
        outcome = None
        if signed:
            self._under_way.begin(signed, command)
        try:
            waiting = self._replica.propose(command, deadline_s, is_new=is_new)
            if proposed is not None:
                proposed()
            outcome = await waiting
        finally:
            if signed:
                self._under_way.end(signed, is_made=isinstance(outcome, log.Applied))
        if not isinstance(outcome, log.Applied):
            return answer_to(outcome)
        visibility = await self.wait_visible(outcome.revision, options.wait)
        found = self._find_consequences(command, outcome, options)
        return answer_to(outcome, found, visibility)

    def _find_consequences(
        self, command: Command, done: log.Applied, options: Options
    ) -> tuple[Consequence, ...]:
        has_settings = PutSetting in map(type, command.operations)
        has_zones = command.candidates or (done.zones and min(map(_serial_of, done.zones)) < 0)
        settings = self._settings()
        routes = settings.recursion.routes
        if routes and not settings.is_resolving:
            routes = ()
        has_private = settings.views and any(each.zones for each in settings.views)
        if not has_settings and not has_zones and not routes and not has_private:
            return ()
        with suppress(StoreError), self.view() as view:  # It is done, whatever happens now.
            if has_settings:
                recursion = in_force(settings, dict(view.settings())).recursion
                row = view.history(done.revision)
                gone = find_items_gone(row.settings if row else ())
                of_views = find_view_effects(view, row.settings if row else ())
                return (*gone, *of_views, *find_missing_upstreams(command, recursion))
            found = list(find_heirs(view, done, is_resolving=settings.is_resolving))
            # Zones of single names are for the clients of the resolver: nobody else looks for their
            # servers.
            if not options.is_name_only:
                found += find_unnamed_servers(view, command, done, settings)
            suffixes = frozenset(parse_name(route.suffix) for route in routes)
            found += find_unseen(view, command, settings)
            return (*found, *find_routed(view, command, suffixes))
        return ()
