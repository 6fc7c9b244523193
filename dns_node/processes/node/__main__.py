"""The node process: wires the components together, starts them in order and stops them in reverse.

Its start parameters come from the supervisor (`system.launch`); its stdin is the console.
"""

import contextlib
import gc
import logging
import mmap
import os
import signal
import sys
from collections.abc import Callable, Sequence
from functools import partial
from inspect import iscoroutine
from pathlib import Path
from typing import Any, Final

from twisted.internet.error import ReactorNotRunning

from dns_node.config.cluster_settings import RECURSION
from dns_node.config.shared_settings import is_in_file
from dns_node.system.world import World

if __name__ == "__main__":
    gc.disable()  # Imports create little garbage. `NodeProcess.run` enables the collector again.

from twisted.internet.defer import Deferred, ensureDeferred
from twisted.internet.task import LoopingCall, deferLater

from dns_node import __version__
from dns_node.build_notes import page_problem
from dns_node.cluster.members.any_address import ShufflingResolver
from dns_node.cluster.members.found_or_join import FoundOrJoin
from dns_node.cluster.members.local_member import LocalMember
from dns_node.cluster.replication.executor import ThreadExecutor
from dns_node.cluster.replication.housekeeping import ReplicaSettings
from dns_node.config.child_arguments import launch_from
from dns_node.config.launch import Launch
from dns_node.control.control_channel import Channel
from dns_node.diagnostics import logs, sd_notify
from dns_node.diagnostics.errors import DamageError, DnsNodeError, StoreError
from dns_node.diagnostics.printable import counted, fit_to_terminal, printable, say
from dns_node.dns.answer.shared_block import SharedBlock
from dns_node.features.monitoring.health import Readiness
from dns_node.features.monitoring.resources import Resources
from dns_node.features.setup.sample_zones import SampleZones
from dns_node.features.transfers.secondary_zones import SecondaryZones
from dns_node.features.zone_files.managed_files import ManagedFiles
from dns_node.features.zone_files.report import LoadReport
from dns_node.features.zone_files.verbs import reply_to_load
from dns_node.interfaces.console import checkpoint, history_file
from dns_node.interfaces.console.console import Console
from dns_node.interfaces.console.conversation import Conversation
from dns_node.interfaces.console.ctl_listener import ControlListener
from dns_node.interfaces.console.plain_reader import is_background
from dns_node.interfaces.console.session import Session
from dns_node.interfaces.console.shared_terminal import is_run_by_cluster_script
from dns_node.processes.node import next_steps
from dns_node.processes.node.features import FEATURES
from dns_node.processes.node.interfaces import Listeners
from dns_node.processes.node.rescue import Rescue, find_damage
from dns_node.processes.node.siblings import Siblings, is_any_in_cluster
from dns_node.processes.node.startup import (
    STARTING,
    WAITING_AT_TERMINAL_S,
    WAITING_S,
    Startup,
    waiting_text,
)
from dns_node.service.actions.replies import OkLine
from dns_node.service.alarms import AlarmKind
from dns_node.service.changes.validation import Validation
from dns_node.service.features import Features
from dns_node.service.lifecycle import Hooks, NodeEvent
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Done, Refused, Unknown, refusal_text
from dns_node.service.requests.host import read_host
from dns_node.service.requests.request import Actor
from dns_node.service.scheduler import BackgroundTasks, Scheduler
from dns_node.service.status import NodeStatus, ReportedFields, describe_copying, describe_lag
from dns_node.service.workers import Workers
from dns_node.system import gc_pauses, out_of_memory, unused_memory
from dns_node.system.launch import (
    EXIT_CONFIGURATION,
    EXIT_DAMAGED,
    EXIT_REPAIRED,
    EXIT_RESTART,
    read_start,
)
from dns_node.system.process import has_crashed, set_title

STOP_S: Final = 8.0
"""Time limit for an orderly stop. The supervisor kills the process after ten seconds."""

SWITCH_S: Final = 0.001
"""Maximum time that another thread may hold the GIL while the reactor waits for it. With the
default of five milliseconds, busy threads would delay the reactor too much."""

LOAD_AGAIN_S: Final = 10.0
DISK_WAIT_S: Final = 1.0
LOADED_SHOWN_MAX: Final = 20
"""If more zones than this are loaded at once, only their number is printed."""

UPGRADE_REFUSED: Final = AlarmKind("upgrade").about()

_log = logging.getLogger("dns_node")


class NodeProcess:
    """The lifecycle of one node, from startup to shutdown; `run` returns the exit status."""

    def __init__(self, world: World, reactor: Any, start: dict[str, Any], launch: Launch):
        self._world, self._reactor, self._launch = world, reactor, launch
        self._exit_status = 0
        self._last_returncode: int = start.get("last_returncode", 0)
        self._is_stopping = False
        self._addresses = [(host, port) for host, port in start["addresses"]]
        self._supervisor = Channel(start["supervisor"], self._on_supervisor)
        self._workers = Workers(
            start["workers"], start["running"], lambda path: self._print(f"data path: {path}")
        )
        node, settings = launch.node, launch.settings
        configured = {name: str(entry.raft_loc) for name, entry in settings.nodes.items()}
        others = (settings.node(name) for name in settings.nodes if name != node.id)
        places = {other.id: (other.data_dir, str(other.raft_loc)) for other in others}
        secret_files = () if launch.join else launch.arguments.found_or_join
        self._member = LocalMember(
            reactor,
            node.id,
            Path(node.data_dir),
            str(node.raft_loc),
            {} if launch.join else configured,
            ReplicaSettings(
                log_octets_max=settings.cluster.log_size_max_mib << 20,
                absent_s_max=settings.cluster.log_age_max_h * 3600.0,
            ),
            self._on_new_store,
            lambda name: ThreadExecutor(name, lambda: set_title(f"dns-{name}"), world=world),
            launch.roles,
            str(node.raft_listen),
            world=world,
            has_local_cluster=lambda: is_any_in_cluster(
                data_dir for data_dir, _ in places.values()
            ),
            snapshot_rate_octets_s=self._snapshot_rate_octets_s,
            found_or_join=FoundOrJoin(reactor, *secret_files) if secret_files else None,
        )
        siblings = Siblings(self._member, places, world, reactor)
        self._member.members.turned_away.add_listener(siblings.ask)
        self._api = NodeApi(
            launch,
            self._member,
            self._workers,
            Validation(FEATURES),
            world=world,
            reactor=reactor,
            host=read_host(),
            waiting=self._waiting_status,
            reported=lambda: self._reported.read() | {"page_problem": page_problem()},
        )
        self._startup = Startup(
            reactor, self._member.replica, self._api.store.is_formed, self._begin
        )
        self._files = ManagedFiles(
            node.id,
            self._api.store,
            lambda: self._api.settings,
            self._api.alarms,
            node.zone_files,
            self._reload_settings,
            node.data_dir,
            world=world,
            reactor=reactor,
        )
        self._scheduler = Scheduler(reactor)
        self._features = Features(
            FEATURES,
            world=world,
            clock=world.clock,
            rng=world.rng,
            reactor=reactor,
            seconds=reactor.seconds,
            scheduler=self._scheduler,
            api=self._api,
            alarms=self._api.alarms,
            data_dir=node.data_dir,
            member=self._member,
            replica=self._member.replica,
            is_leading=self._member.log.is_leading,
            workers=self._workers,
            supervisor=self._supervisor,
            block=SharedBlock(mmap.mmap(start["limits"], 0)),
            inherited=start["doors"],
            files=self._files,
            say=self._print,
        )
        self._features.build_all()
        self._reported = ReportedFields(self._features, NodeStatus)
        self._hooks = Hooks(self._features)
        self._tasks = BackgroundTasks(
            self._scheduler,
            self._api,
            self._member.replica,
            self._features,
            lambda: self._member.log.is_leading() and self._api.store.is_upgraded(),
        )
        if (interval_s := sd_notify.watchdog_interval_s()) is not None:
            self._scheduler.add(partial(sd_notify.notify, "WATCHDOG=1"), interval_s)
        self._scheduler.add(self._api.store.clear_idle_caches, unused_memory.INTERVAL_MIN_S)
        memory = unused_memory.MemoryReclaimer(world.clock)
        self._scheduler.add(memory.assist_collector, unused_memory.INTERVAL_MIN_S)
        self._listener = ControlListener(reactor, self._api, self._features, node.data_dir)
        self._console: Console | None = None

    # Lifecycle

    def run(self) -> int:
        """Start everything, and return when it has stopped."""
        for number in (signal.SIGTERM, signal.SIGINT):
            signal.signal(number, lambda which, _: self._reactor.callFromThread(self.stop, which))
        restart = partial(self._restart, EXIT_RESTART)
        signal.signal(signal.SIGUSR2, lambda *_: self._reactor.callFromThread(restart))
        signal.signal(signal.SIGHUP, lambda *_: self._reactor.callFromThread(self._on_hangup))
        self._reactor.callWhenRunning(lambda: self._watch(ensureDeferred(self._start())))
        gc_pauses.exclude_existing_objects()
        gc_pauses.raise_gc_threshold()
        gc.enable()
        self._reactor.run(installSignalHandlers=False)
        return self._exit_status

    async def _start(self) -> None:
        damage = await self._audit_after_failure() or self._open_store()
        self._reactor.addReader(self._supervisor)
        self._workers.start(self._reactor)
        if damage:
            await self._rescue(damage)
            return
        self._member.replica.store_unusable.add_listener(self._give_up_store)
        self._hooks.run(NodeEvent.STORE_OPENED)
        if (zones := self._api.count_zones()) and self._addresses:
            self._hooks.run(NodeEvent.SERVE)
            places = self._listening()
            self._print(f"Serving {counted(zones, 'zone')} from the store on {places} already.")
        self._print("Initializing raft...")
        self._startup.start()
        self._member.replica.settings_changed.add_listener(self._follow_cluster)
        await self._member.start()
        is_watched = os.isatty(0) and not self._launch.is_silent
        delay_s = WAITING_AT_TERMINAL_S if is_watched else WAITING_S
        self._reactor.callLater(delay_s, self._print_waiting_status)
        self._open_listeners()
        self._scheduler.start()
        self._hooks.run(NodeEvent.STARTED)
        if self._launch.join is not None:
            await self._member.join(self._launch.join.member, self._launch.join.token)

    async def _audit_after_failure(self) -> str:
        """Return the damage to the store, if that may have ended the last process."""
        if has_crashed(self._last_returncode) or self._last_returncode == EXIT_DAMAGED:
            with contextlib.suppress(StoreError):
                data_dir = Path(self._launch.node.data_dir)
                return await find_damage(data_dir, self._world, self._reactor)
        return ""

    def _open_store(self) -> str:
        """Open journal and store. If the store is unusable, return its damage."""
        try:
            self._member.open(has_crashed=has_crashed(self._last_returncode))
        except DamageError as error:
            return error.what
        return ""

    async def _rescue(self, damage: str) -> None:
        rescue = Rescue(self._reactor, self._api, self._member, damage)
        if rescue.is_alone and not self._member.has_opened_store and not self._last_returncode:
            raise StoreError(rescue.alarm())  # The workers can't open it either.
        self._member.replica.failure = "the store is damaged; the log of the node has the remedy."
        self._member.replica.proposer.stop(f"REPLICATION STOPPED: {self._member.replica.failure}")
        if (interval_s := sd_notify.watchdog_interval_s()) is not None:
            watchdog = LoopingCall(sd_notify.notify, "WATCHDOG=1")
            watchdog.clock = self._reactor
            watchdog.start(interval_s)
        self._open_listeners()
        await rescue.run(self._open_store)
        self._restart(EXIT_REPAIRED)

    def _give_up_store(self, error: DamageError) -> None:
        if not self._is_stopping:
            _log.error("%s", error)
            self._reactor.callLater(0, self._restart, EXIT_DAMAGED)

    def _restart(self, exit_status: int) -> None:
        """End this process, without leaving the cluster; the supervisor starts another one."""
        if not self._is_stopping:
            self._exit_status = exit_status
            self.stop(signal.SIGUSR2)

    def _follow_cluster(self) -> None:
        self._hooks.run(NodeEvent.SETTINGS_CHANGED)
        self._tasks.follow_settings()

    def _open_listeners(self) -> None:
        node = self._launch.node
        self._listener.start()
        self._features.get(Listeners).start()
        actor = Actor("console", os.environ.get("USER", ""))
        talk = Conversation(self._api, self._features, actor, is_silent=self._launch.is_silent)
        self._console = Console(
            self._reactor,
            Session(talk),
            on_quit=self.stop,
            checkpoint_file=os.path.join(node.data_dir, checkpoint.NAME),
            history_file=os.path.join(node.data_dir, history_file.NAME),
        )
        self._console.start()

    def _begin(self, cluster_index: int) -> None:
        self._api.start_index = cluster_index
        self._watch(ensureDeferred(self._begin_serving()))

    def _print_waiting_status(self) -> None:
        """Print what this node is waiting for, and report readiness to systemd anyway, because the
        wait may last until an operator starts the other nodes."""
        text = self._waiting_status()
        if text and not self._startup.has_begun and not self._is_stopping:
            self._print(text, is_always=True)
            sd_notify.notify(f"READY=1\nSTATUS={text}")
            self._reactor.callLater(WAITING_S, self._refresh_waiting_status)
            if not self._member.is_majority_connected():
                if not self._api.is_answering():
                    self._print(next_steps.NO_ANSWERS_YET)
                self._print_start_hint()

    def _refresh_waiting_status(self) -> None:
        """Keep the text of ``systemctl status`` current for as long as this node waits."""
        if not self._startup.has_begun and not self._is_stopping:
            sd_notify.notify(f"STATUS={self._waiting_status()}")
            self._reactor.callLater(WAITING_S, self._refresh_waiting_status)

    def _print_start_hint(self) -> None:
        hint = next_steps.start_hint(self._launch, self._member.missing_voters())
        if hint and not is_run_by_cluster_script() and not self._member.links.clones.own_refusal():
            self._print(hint)

    def _waiting_status(self) -> str:
        """Return a message saying what this node is waiting for; '' once it is serving."""
        if self._startup.has_begun:
            return "" if self._workers.answering.called else STARTING
        node, member, join = self._launch.node, self._member, self._launch.join
        if join is not None and not member.identity.cluster_uuid:
            return f"Waiting for the cluster at {join.member}."
        if obstacle := member.founding_obstacle():
            return obstacle
        status = member.replica.status()
        progress = member.snapshot_progress()
        if status.leader is not None:
            is_late = status.revision and status.lag and not progress
            return str(describe_lag(status.lag)) if is_late else describe_copying(progress)
        missing = {} if member.is_majority_connected() else member.missing_voters()
        return waiting_text(str(node.raft_loc), missing, member.founding_file, node.data_dir)

    async def _begin_serving(self) -> None:
        background = list(filter(iscoroutine, self._hooks.run(NodeEvent.CAUGHT_UP)))
        self._print("Raft initialized!")
        if self._console is not None:
            self._watch(ensureDeferred(self._console.narrow_report()))
        for coroutine in background:
            self._watch(ensureDeferred(coroutine))
        self._print("Loading zonefile...")
        if not self._launch.node.zone_files and not is_run_by_cluster_script():
            self._print(next_steps.NO_ZONE_FILE)
        await self._features.get(SampleZones).withdraw()
        await self._reload()
        await self._features.get(SecondaryZones).learn_ages()
        self._hooks.run(NodeEvent.SERVE)
        await self._features.get(Readiness).announce()
        for _, port in dict.fromkeys((0, port) for _, port in self._addresses):
            self._print(f"Starting DNS server on port {port}...")
        settings = self._api.settings
        views = [f"the view {view.name}" for view in settings.views if view.recursion]
        clients = ", ".join((*settings.access.recursion, *views)) or "nobody"
        how = f"use SETTINGS {RECURSION}"
        if is_in_file(settings, RECURSION):
            how = f"set {RECURSION} in the configuration, or DNS_NODE_ACCESS_RECURSION"
        self._print(f"Other names are resolved for {clients}. To change that, {how}.")
        if not self._launch.is_silent and not is_run_by_cluster_script():
            self._print_next_steps()

    def _print_next_steps(self) -> None:
        self._print_start_hint()
        if not os.isatty(0):
            _log.info("ready; try: %s", next_steps.first_command(self._api))
        elif is_background():
            self._print(next_steps.IN_BACKGROUND)
            self._print(f"Ready. Try:\n    {next_steps.first_command(self._api)}")
        else:
            self._print(next_steps.console_hint(self._api))

    def stop(self, by: int = signal.SIGTERM) -> None:
        """Begin an orderly shutdown; later calls do nothing. SIGUSR2 means a restart for an
        upgrade, so the node then stays in the cluster."""
        if not self._is_stopping:
            self._is_stopping = True
            self._startup.stop()
            self._reactor.callLater(STOP_S, self._end)
            ensureDeferred(self._stop(by)).addErrback(self._failed).addBoth(lambda _: self._end())

    async def _stop(self, by: int) -> None:
        self._hooks.run(NodeEvent.STOPPING)
        if self._console is not None:
            await self._console.finish(is_restart=by == signal.SIGUSR2)
        if by != signal.SIGUSR2 and self._launch.settings.leave_on_stop and self._startup.has_begun:
            self._print(await self._leave_cluster(), is_always=True)
        self._files.stop()
        self._hooks.run(NodeEvent.STOP)
        self._api.store.large_signing.stop()
        self._tasks.stop()
        if self._console is not None:
            self._console.stop()
        await self._features.get(Listeners).stop()
        await self._listener.stop()
        await self._member.stop()

    async def _leave_cluster(self) -> str:
        """Remove this node from its cluster, and return a message with the outcome."""
        answer = await self._api.remove_member(self._launch.node.id, Actor("stop"))
        if not isinstance(answer, Done):
            return f"This node may still be a member of the cluster: {refusal_text(answer)}"
        return " ".join(note.text for note in answer.notes) or "This node has left the cluster."

    def _end(self) -> None:
        with contextlib.suppress(ReactorNotRunning):
            self._reactor.stop()

    # Events

    def _on_supervisor(self, message: dict[str, Any]) -> None:
        match message:
            case {"event": "stop"}:
                self.stop()
            case {"event": "upgrade", "refusal": str() as text}:
                self._api.alarms.note(UPGRADE_REFUSED, printable(text))
            case {"event": "incidents", "current": dict() as incidents}:
                self._features.get(Resources).show_incidents(incidents)
            case {"event": "worker", "state": "ended", "worker": int() as number}:
                self._workers.ended(number)
                self._hooks.run(NodeEvent.WORKER_ENDED)

    def _on_new_store(self, done: Callable[[], None]) -> None:
        self._supervisor.send({"new_store": True})
        self._workers.follow_store(self._reactor, done)

    def _snapshot_rate_octets_s(self) -> int:
        return self._api.settings.cluster.snapshot_rate_mib_s << 20

    def _on_hangup(self) -> None:
        if self._member.has_opened_store and not self._is_stopping:
            self._watch(ensureDeferred(self._reload()))

    async def _reload(self) -> None:
        await self._follow_files(await self._files.reload(None))

    async def _follow_files(self, report: LoadReport) -> None:
        """Print the result of loading zone files, and retry later if the cluster was not ready."""
        is_transient = any(
            isinstance(each, Unknown) or (isinstance(each, Refused) and each.is_temporary)
            for each in (*report.answers, report.refusal)
        )
        await self._print_report(report)
        if is_transient:
            self._reactor.callLater(
                LOAD_AGAIN_S, lambda: self._watch(ensureDeferred(self._load_again()))
            )

    async def _load_again(self) -> None:
        while self._api.alarms.is_on("disk"):  # Each attempt would fail and print an error.
            await deferLater(self._reactor, DISK_WAIT_S)
        if not self._is_stopping:
            await self._features.get(SampleZones).withdraw()
            await self._follow_files(await self._files.load_listed())

    def _reload_settings(self) -> Sequence[str]:
        lines = [line for each in self._hooks.run(NodeEvent.REREAD_CONFIGURATION) for line in each]
        self._files.files = self._features.get(SampleZones).files_to_load()
        return lines

    # Output

    def _print(self, text: str, *, is_always: bool = False) -> None:
        if self._launch.is_silent and not is_always:
            return
        text = fit_to_terminal(text, sys.stdout)
        if self._console is not None:
            self._console.say(text)
            return
        with contextlib.suppress(OSError, ValueError):
            say(text)

    async def _print_report(self, report: LoadReport) -> None:
        if report == LoadReport():
            return
        lines = (await reply_to_load(report, "zone files", reactor=self._reactor)).lines
        if report.loaded > LOADED_SHOWN_MAX:
            lines = tuple(line for line in lines if not isinstance(line, OkLine))
            lines += (f"OK {counted(report.loaded, 'zone')} loaded from files; see ZONE list",)
        for line in lines:
            self._print(line, is_always=True)

    def _listening(self) -> str:
        ports = dict.fromkeys(port for _, port in self._addresses)
        return "port " + ", ".join(map(str, ports))

    def _watch(self, done: Deferred[Any]) -> None:
        done.addErrback(self._failed)

    def _failed(self, failure: Any) -> None:
        """Print a DnsNodeError and stop the node. Other errors, and errors during shutdown, are
        logged as bugs."""
        if failure.check(DamageError):
            self._give_up_store(failure.value)
            return
        if failure.check(DnsNodeError) and not self._is_stopping:
            say(failure.value, sys.stderr)
            self._exit_status = EXIT_CONFIGURATION
            self.stop()
            return
        _log.error("internal error", exc_info=failure.value)


def main(world: World) -> int:
    """Run the node process with the supervisor's start parameters; return the exit status."""
    start = read_start(os.environ)  # type: ignore[arg-type]
    set_title("dns-node")
    out_of_memory.raise_oom_score(out_of_memory.NODE_OOM_SCORE)
    out_of_memory.report_failed_allocations()
    unused_memory.configure_allocator()
    try:
        launch = launch_from(start["arguments"])
        logs.set_time_zone(launch.settings.logging.time_zone)
        logs.begin_logging(
            launch.settings.logging.level, launch.settings.logging.format, f"node {launch.node.id}"
        )
        logs.redirect_twisted()
        _log.debug("dns-node %s, node %s", __version__, launch.node.id)
        sys.setswitchinterval(SWITCH_S)
        reactor = world.install_reactor()
        reactor.installNameResolver(ShufflingResolver(reactor.nameResolver, world.rng))
        return NodeProcess(world, reactor, start, launch).run()
    except DnsNodeError as error:
        say(error, sys.stderr)
        return EXIT_CONFIGURATION


if __name__ == "__main__":
    sys.exit(main(World()))
