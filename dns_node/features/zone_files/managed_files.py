"""Loads zone files on request, and keeps the files listed in the configuration loaded."""

import os
import shutil
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, BinaryIO, Final

from msgspec import structs
from twisted.internet.defer import DeferredSemaphore

from dns_node.cluster.operations.conditions import ZoneIsFrom
from dns_node.cluster.operations.members import Trim
from dns_node.cluster.operations.staging import PublishRows, StageRows
from dns_node.cluster.operations.zone_files import Import
from dns_node.cluster.operations.zones import DropZone
from dns_node.cluster.replication.store_machine import StoreMachine
from dns_node.config.launch import Launch
from dns_node.config.nodes import ZoneFile
from dns_node.config.schema import Settings
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import InputError, NeedsForce, Problem, StoreError
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.printable import counted
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.owner import Panel, upload_path
from dns_node.dns.zone.record_template import ZoneTemplate
from dns_node.dns.zone.sent_files import NOT_SENT, SentFiles
from dns_node.dns.zone.table_file import TableDefaults
from dns_node.features.zone_files.listing import Listing
from dns_node.features.zone_files.load_run import ZonePush
from dns_node.features.zone_files.loader import Atomicity, Loader
from dns_node.features.zone_files.readings import FILE_NAME, FileReadings
from dns_node.features.zone_files.report import LoadReport
from dns_node.features.zone_files.view_file import file_limits, load_view_files
from dns_node.service.alarms import AlarmKind, Alarms, Audience, Place
from dns_node.service.changes.replicated_store import ReplicatedStore
from dns_node.service.jobs import ProgressCallback, ignore_progress
from dns_node.service.reports.answer import Answer, Refused
from dns_node.service.requests.mass_removal import HINT, NO_LOSS
from dns_node.service.requests.request import NO_OPTIONS, Actor, Edits, Options
from dns_node.service.requests.rights import find_forbidden_import
from dns_node.service.requests.zone_templates import file_template
from dns_node.store.reader import LmdbReader
from dns_node.system.threads import run_in_pool
from dns_node.system.world import World
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

NOT_LOADED: Final = AlarmKind("zone files", Audience.CLUSTER, Place("zones")).about()

_NOTHING: Final = Edits(())
UPLOADS_MAX: Final = 8
"""Maximum number of uploaded zone files that this node loads concurrently; others wait."""

Submit = Callable[[Edits, Options], Awaitable[Answer]]
"""Applies the edits that load a zone, possibly with more edits in the same change."""


class ManagedFiles:
    """Loads and reloads the zone files of *node_id* through *store*.

    *files* are the files from the configuration and the command line, which `reload` reads.
    *reread()* reloads the configuration and returns messages for the user, or raises InputError.
    *data_dir* overrides the data directory in the *settings*, as ``--data-dir`` does.
    """

    def __init__(
        self,
        node_id: str,
        store: ReplicatedStore,
        settings: Callable[[], Settings],
        alarms: Alarms,
        files: Sequence[ZoneFile] = (),
        reread: Callable[[], Sequence[str]] = lambda: (),
        data_dir: str | None = None,
        *,
        world: World,
        reactor: Any,
    ):
        self._world, self._reactor = world, reactor
        self._data_dir = Path(data_dir or settings().node(node_id).data_dir)
        self._node_id, self._store, self._settings = node_id, store, settings
        self._alarms, self._reread = alarms, reread
        self.files = tuple(files)
        self._unloaded: dict[str, str] = {}
        self._loader: Loader | None = None
        self._uploads: set[Path] = set()
        self._places = DeferredSemaphore(UPLOADS_MAX)
        self._loaded_from: StoreMachine | None = None

    async def load(
        self,
        path: str,
        mode: str | None,
        options: Options = NO_OPTIONS,
        actor: Actor | None = None,
        note_progress: ProgressCallback = ignore_progress,
        sent: SentFiles = NOT_SENT,
        *,
        others: Sequence[str] = (),
        atomicity: Atomicity = Atomicity.NONE,
    ) -> LoadReport:
        """Load the zone files at *path* and at the *others*, once, for *actor* (None: the node
        itself).  *mode* is ``merge``, ``replace`` or None; the rest is as for `Loader.load`.
        Raises StoreError while the store is closed."""
        files = [ZoneFile(each, None) for each in (path, *others)]
        report = await self._load(
            files, mode, options, actor, is_asked=True, note_progress=note_progress, sent=sent,
            listed=() if sent.is_exclusive else None, atomicity=atomicity,
        )  # fmt: skip
        if not options.is_dry_run and not (sent.contents or sent.is_exclusive):
            known = {path: why for path, why in report.files.items() if path in self._unloaded}
            self._note_unloaded(self._unloaded | known)
        return report

    async def load_view(
        self,
        paths: Sequence[str],
        view_name: str,
        options: Options,
        actor: Actor,
        note_progress: ProgressCallback = ignore_progress,
        sent: SentFiles = NOT_SENT,
    ) -> LoadReport:
        """Replace the records that the view *view_name* sees in zones with the zone files at
        *paths*. Raises StoreError while the store is closed."""
        files, listing = [], Listing(() if sent.is_exclusive else self.files)
        for path in paths:
            origins = listing.origins(path)
            if len(origins) > 1:
                what = "zone_files lists this file for several zones, and a view takes only one."
                hint = "Load a copy that begins with the zone's $ORIGIN."
                return LoadReport(problems=(Problem(path, what, hint),))
            files.append(ZoneFile(path, origins[0] if origins else None))
        more = f" and {len(paths) - 1} more" if paths[1:] else ""
        options = structs.replace(options, reason=options.reason or f"zone file {paths[0]}{more}")
        settings = self._settings()
        return await load_view_files(
            self._store, settings, actor, options, files,
            None if sent.is_exclusive else settings.zone_dir, view_name, self._world.clock,
            note_progress, sent,
        )  # fmt: skip

    async def load_text(
        self,
        origin: WireName,
        text: str | BinaryIO,
        options: Options,
        actor: Actor,
        note_progress: ProgressCallback = ignore_progress,
        sending: ZonePush | None = None,
        beside: Edits = _NOTHING,
        view_name: str = "",
        submit: Submit | None = None,
    ) -> LoadReport:
        """Replace the contents of the zone *origin* with the zone file in *text*, which may not
        include local files.

        Nothing is written unless *actor* may change or create the whole zone. With *sending*, the
        sending server becomes the zone's owner, and a zone with another owner is not changed. The
        edits *beside* are applied in the same change, by *submit* if that is given. With
        *view_name*, only that view is changed, not the base zone. *note_progress* receives the
        progress for a large zone. Raises StoreError while the store is closed or the disk is full.
        """
        with self._store.snapshot() as snapshot:
            forbidden = find_forbidden_import(
                snapshot, actor, origin, self._store.now_ms(), is_forced=options.is_forced
            )
        if forbidden:
            return LoadReport(answers=(Refused(Code.FORBIDDEN, forbidden),))
        # Keep the temporary path out of the history.
        options = structs.replace(options, reason=options.reason or "zone file")
        # The store tracks files by path, so each zone has a fixed upload path.
        path = self._data_dir / upload_path(origin)
        if path in self._uploads:
            what = f"another file for {name_text(origin)} is being loaded here; try again."
            return LoadReport(problems=(Problem("", what),))
        self._uploads.add(path)
        await self._places.acquire()
        try:
            await run_in_pool(self._reactor, _write, path, text)
            file = ZoneFile(str(path), name_text(origin))
            if view_name:
                report = await load_view_files(
                    self._store, self._settings(), actor, options, [file], str(path.parent),
                    view_name, self._world.clock, note_progress,
                )  # fmt: skip
            else:
                report = await self._load(
                    (file,), "replace", options, actor, is_asked=True, zone_dir=str(path.parent),
                    note_progress=note_progress, sending=sending, beside=beside, submit=submit,
                )  # fmt: skip
        finally:
            self._places.release()
            self._uploads.discard(path)
            shutil.rmtree(path.parent, ignore_errors=True)
        return replace(
            report,
            warnings=tuple(_without_path(each, str(path)) for each in report.warnings),
            problems=tuple(_without_path(each, str(path)) for each in report.problems),
        )

    async def reload(
        self,
        path: str | None,
        options: Options = NO_OPTIONS,
        actor: Actor | None = None,
        note_progress: ProgressCallback = ignore_progress,
        sent: SentFiles = NOT_SENT,
    ) -> LoadReport:
        """Reread the file at *path* and propose its changes. If *path* is None, reread the
        reloadable configuration keys and all *files*. Raises StoreError while the store is
        closed."""
        if path is not None:
            return await self.load(path, None, options, actor, note_progress, sent)
        settings: tuple[str, ...] = ()
        problems: tuple[Problem, ...] = ()
        try:
            settings = () if options.is_dry_run else tuple(self._reread())
        except InputError as error:
            problems = tuple(error.problems)
        report = await self.load_listed(options, actor, note_progress)
        return replace(report, settings=settings, configuration_problems=problems)

    async def load_listed(
        self,
        options: Options = NO_OPTIONS,
        actor: Actor | None = None,
        note_progress: ProgressCallback = ignore_progress,
    ) -> LoadReport:
        """Read all *files* again, and propose what has changed.  Raises StoreError while the store
        is closed."""
        report = await self._load(
            self.files, None, options, actor, is_asked=False, note_progress=note_progress
        )
        if not options.is_dry_run:
            self._note_unloaded(report.files)
        return report

    async def preview(
        self, launch: Launch, options: Options, actor: Actor, note_progress: ProgressCallback
    ) -> LoadReport:
        """Return what a reload would do to the zones if the node had the zone files of *launch*.
        Raises StoreError while the store is closed."""
        assert options.is_dry_run
        return await self._load(
            launch.node.zone_files, None, options, actor, is_asked=False,
            note_progress=note_progress, listed=launch.settings.node(self._node_id).zone_files,
        )  # fmt: skip

    def _note_unloaded(self, files: Mapping[str, str]) -> None:
        """Raise or clear the alarm for zone files that failed to load. *files* maps each path to
        the reason, or to '' if it loaded."""
        self._unloaded = {path: why for path, why in files.items() if why}
        text = ""
        if self._unloaded:
            why = AlarmText.of(next(reversed(self._unloaded.values()))).without_stop()
            count = counted(len(self._unloaded), "file")
            facts = AlarmText.of("are not all loaded: ", why, f". Correct {count}")
            text = AlarmText(
                f"ZONE FILES {facts}, then RELOAD, which lists all failures.",
                f"The zone files {facts.summary} on the node's machine, then reload the node.",
            )
        self._alarms.note(NOT_LOADED, text, "all zone files are loaded")

    def stop(self) -> None:
        """Stop reading files, and abandon any that is being read."""
        if self._loader is not None:
            self._loader.stop()

    async def _load(
        self,
        files: Sequence[ZoneFile],
        mode: str | None,
        options: Options,
        actor: Actor | None,
        *,
        is_asked: bool,
        zone_dir: str | None = None,
        note_progress: ProgressCallback = ignore_progress,
        sending: ZonePush | None = None,
        beside: Edits = _NOTHING,
        submit: Submit | None = None,
        sent: SentFiles = NOT_SENT,
        listed: Sequence[ZoneFile] | None = None,
        atomicity: Atomicity = Atomicity.NONE,
    ) -> LoadReport:
        # A file that equals the zone leads to no change, so the zone must be current.
        if files and (refusal := await self._store.refuse_if_behind()):
            return LoadReport(answers=(refusal,))
        settings = self._settings()
        by = actor or Actor.of_node("file", self._node_id)

        async def propose(edits: Edits) -> Answer:
            if sending is not None and isinstance(sending.owner, Panel):
                edits = guard_owner(edits, sending.owner)
            if isinstance(edits.operations[0], StageRows):
                # Rows that are staged first take several commands, which can't share one operation
                # id.
                alone = structs.replace(options, operation=None, is_measured=False)
                return await self._store.change(by, edits, alone)
            whole = replace(
                edits,
                operations=(*edits.operations, *beside.operations),
                preconditions=(*edits.preconditions, *beside.preconditions),
            )
            return await (submit or partial(self._store.change, by))(whole, options)

        now_ms = self._store.now_ms()

        def find_forbidden(snapshot: LmdbReader, apex: WireName) -> Sequence[Problem]:
            return find_forbidden_import(snapshot, by, apex, now_ms, is_forced=options.is_forced)

        return await self._open_loader(settings).load(
            files,
            None if sent.is_exclusive else zone_dir or settings.zone_dir,
            mode,
            propose,
            listed=settings.node(self._node_id).zone_files if listed is None else listed,
            is_asked=is_asked,
            may_stage=not options.is_dry_run,
            note_progress=note_progress,
            sending=sending,
            is_forced=options.is_forced,
            sent=sent,
            atomicity=atomicity,
            find_forbidden=find_forbidden if sent.is_exclusive else None,
        )

    def _open_loader(self, settings: Settings) -> Loader:
        """Return the loader for the currently open store, configured with the current limits."""
        machine = self._store.open_machine()
        if self._loader is None or self._loaded_from is not machine:
            self._loaded_from = machine
            readings = FileReadings(self._data_dir / FILE_NAME)
            self._loader = Loader(
                self._node_id,
                machine.writer.reader,
                self._discard,
                readings,
                self._template,
                world=self._world,
                reactor=self._reactor,
            )
        for reader in self._loader.readers:
            reader.limits = file_limits(settings)
            reader.tables = TableDefaults(reader.tables.zones, settings.default_ttl_s)
        return self._loader

    def _template(self, reader: LmdbReader, apex: WireName) -> ZoneTemplate:
        return file_template(reader, apex, self._settings(), self._store.host)

    async def _discard(self, stage: bytes) -> None:
        """Delete the already uploaded chunks of a large zone whose import was refused."""
        by = Actor.of_node("file", self._node_id)
        await self._store.change(by, Edits((Trim(0, (), (stage,)),)))


def guard_owner(edits: Edits, panel: Panel) -> Edits:
    """Return *edits* with the precondition that each affected zone is new or belongs to the
    DirectAdmin server *panel*. The returned edits are exempt from the mass deletion limit."""
    apexes = [
        operation.source.origin if isinstance(operation, Import) else operation.apex
        for operation in edits.operations
        if isinstance(operation, Import | PublishRows | DropZone)
    ]
    conditions = tuple(ZoneIsFrom.of(apex, panel) for apex in apexes)
    return replace(edits, preconditions=(*edits.preconditions, *conditions), loss=NO_LOSS)


def _without_path(problem: Problem, path: str) -> Problem:
    """Return *problem* with its line number but without *path*, which the uploader never saw."""
    where = problem.where.replace(f"{path}:", "line ").replace(path, "")
    what = (
        str(problem.what)
        .removeprefix(f"{path}: ")
        .replace(f"{path}:", "line ")
        .replace(path, "the file")
        .replace(f"{os.path.dirname(path)}/", "")
    )
    hint = HINT if isinstance(problem, NeedsForce) and path in str(problem.hint) else problem.hint
    kind = NeedsForce if isinstance(problem, NeedsForce) else Problem
    if isinstance(problem.what, Message) and not problem.code:
        return kind(where, problem.what, hint)  # The read filter needs its arguments.
    return kind(where, what.replace(os.path.dirname(path), "here"), hint)


def _write(path: Path, text: str | BinaryIO) -> None:
    try:
        path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        with path.open("wb") as file:
            if isinstance(text, str):
                file.write(text.encode())
            else:
                shutil.copyfileobj(text, file)
    except OSError as error:
        what = f"This node can't save the file: {error.strerror}. Nothing was changed."
        raise StoreError(what) from error
