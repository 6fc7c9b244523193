"""The supervisor: creates the sockets, drops root, and starts and restarts node and workers.

Its children are forks that share its imported code. It has no threads, reactor, store or secrets,
so that they inherit none, and little in it can fail.  When it ends, even by ``kill -9``, the kernel
ends all other processes of the node.
"""

import os
import signal
import socket
import sys
from collections import deque
from collections.abc import Iterable
from functools import partial
from math import inf
from typing import Any, Final

from dns_node.config.budget import FILES_WANTED
from dns_node.diagnostics.logs import set_time_zone
from dns_node.processes.supervisor import succession
from dns_node.processes.supervisor.listener_sockets import ListenerSockets
from dns_node.processes.supervisor.log import SupervisorLog
from dns_node.processes.supervisor.preload import SharedCode
from dns_node.processes.supervisor.private_files import PrivateFiles
from dns_node.processes.supervisor.slots import NodeSlot, WorkerSlot, make_block, note_running
from dns_node.processes.supervisor.terminal import Terminal
from dns_node.processes.supervisor.upgrade_check import UpgradeCheck
from dns_node.processes.supervisor.worker_pool import WorkerPool
from dns_node.system import data_directory, out_of_memory, pipe, privileges, process
from dns_node.system.held_signals import RELOADING, STOPPING, hold_across_exec, read_signals
from dns_node.system.launch import EXIT_CONFIGURATION, EXIT_REPAIRED, EXIT_RESTART, SupervisedNode
from dns_node.system.memory_file import create_memory_file
from dns_node.system.out_of_memory import OomKills
from dns_node.system.process import exit_reason
from dns_node.system.world import World

__all__ = ["EXIT_CONFIGURATION", "SupervisedNode", "run"]

_HANDLED = (*STOPPING, *RELOADING, signal.SIGCHLD, out_of_memory.REPORT)
_TERMINAL_CLOSED = "its terminal was closed. To prevent that, start it with nohup or as a service"
INCIDENT_HOLD_S: Final = 300.0
"""How long an incident is reported."""

DEATHS_MIN: Final = 3
DEATHS_WINDOW_S: Final = 600.0
"""`DEATHS_MIN` deaths within this time are an incident."""


# Remembers recent deaths of processes and shortages of memory, for the node's alarms. The
# supervisor keeps them, because the node process may be the one that dies.
class Incidents:
    """The current incidents. The caller supplies the monotonic time."""

    def __init__(self, oom_kills: OomKills):
        self._oom_kills = oom_kills
        self._deaths_s: deque[float] = deque([-inf] * DEATHS_MIN, maxlen=DEATHS_MIN)
        self._latest: dict[str, tuple[str, float]] = {}
        """The text and the time of the latest incident of each kind."""

    def note_report(self, now_s: float) -> None:
        """Note that a child has reported a lack of memory."""
        self._latest["memory"] = "a process of this node ran out of memory", now_s

    def note_death(self, name: str, returncode: int, now_s: float) -> str:
        """Note the unexpected end of the process *name*, and return a description of it."""
        text = f"{name} ended by {exit_reason(returncode)}"
        if self._oom_kills.claim(returncode):
            text = f"the kernel killed {name} for lack of memory"
            self._latest["memory"] = text, now_s
        self._deaths_s.append(now_s)
        if now_s - self._deaths_s[0] <= DEATHS_WINDOW_S:
            self._latest["deaths"] = text, now_s
        return text

    def forget_deaths(self) -> None:
        """Count deaths anew, because their likely cause is gone."""
        self._deaths_s.extend([-inf] * DEATHS_MIN)
        self._latest.pop("deaths", None)

    def current(self, now_s: float) -> dict[str, str]:
        """Return the texts of the current incidents, by kind. Call this regularly."""
        self._oom_kills.forget_old(now_s)
        return {
            kind: text
            for kind, (text, at_s) in self._latest.items()
            if now_s < at_s + INCIDENT_HOLD_S
        }


def run(world: World, launch: SupervisedNode, files: PrivateFiles) -> int:
    """Run the node until it ends; return the process's exit status.

    That is 0 after SIGTERM, SIGINT or a regular end of the node, and 78 when the node has reported
    a problem that a restart can't fix.  Raises InputError, before anything was started, when the
    data directory, the user or an address can't be used.
    """
    # Libraries create files as well, and those must be private too.
    os.umask(0o077)
    process.avoid_huge_pages()
    process.allow_descriptors(FILES_WANTED)
    user = privileges.service_user(launch.data_dir, launch.user)
    data_directory.make(launch.data_dir, user)
    if user is not None:
        privileges.become(user)
    process.check_runnable(launch.node_command[0])
    data_directory.check_writable(launch.data_dir)
    notes = SupervisorLog(sys.stderr, launch.log_format)
    held = succession.take_over(os.environ, launch, notes)
    held = held or succession.begin(world.clock, launch, notes)
    data_directory.note(held.lock, held.addresses if held.sockets else ())
    try:
        supervisor = Supervisor(world, launch, files, held)
        privileges.confine()
        process.allow_inspection()
        return supervisor.run()
    finally:
        os.close(held.lock)


class Supervisor:
    """The supervisor's main loop: waits for signals and for messages from the node process, and
    starts, restarts and stops the children."""

    def __init__(
        self, world: World, launch: SupervisedNode, files: PrivateFiles, held: succession.Holdings
    ):
        self._world, self._clock = world, world.clock
        self._launch = launch
        self._addresses = held.addresses
        self._lock = held.lock
        self._predecessors = held.workers
        set_time_zone(launch.log_time_zone)
        self._notes = SupervisorLog(sys.stderr, launch.log_format, launch.log_level)
        self._node = NodeSlot(pipe.make_pair(), ListenerSockets(launch.listeners, held.listeners))
        self._block = make_block(len(held.sockets), rng=world.rng)
        self._workers = WorkerPool(held.sockets, launch.workers, self._notes)
        self._resolver_memory = create_memory_file("dns-node-resolver")
        note_running(self._block, self._workers.running)
        self._files = files
        self._code = SharedCode()
        self._is_serving = data_directory.has_store(launch.data_dir)
        self._upgrade_check: UpgradeCheck | None = None
        self._upgrade_refusal = ""
        self._incidents = Incidents(out_of_memory.OomKills())
        self._sent_incidents: dict[str, str] = {}
        self._is_successor = held.is_inherited
        self._has_successor = False
        self._stop_stage = ""
        self._stop_deadline_s = 0.0
        self._exit_status = 0
        self._terminal = Terminal()
        self._terminal.route_logs(launch.data_dir)

    # ---- the loop

    def run(self) -> int:
        """Start everything, keep it running, and return the exit status when everything has
        ended."""
        process.set_title("dns-supervisor")
        wake_read, wake_write = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
        old_wakeup = signal.set_wakeup_fd(wake_write, warn_on_full_buffer=False)
        old = {number: signal.signal(number, lambda *_: None) for number in _HANDLED}
        old_mask = signal.pthread_sigmask(signal.SIG_UNBLOCK, _HANDLED)
        try:
            for advice in self._launch.advice:
                self._notes.say("warning", advice)
            if self._terminal.take_recorded_loss(self._launch.data_dir):
                self._notes.say("info", f"this node last stopped because {_TERMINAL_CLOSED}")
            if self._workers.running:
                self._code.load(name for name, places in self._launch.encrypted.items() if places)
            self._on_signals(read_signals(wake_read))
            self._start_workers(self._clock.monotonic())
            self._await_first_worker(wake_read)
            self._predecessors.retire(self._world, self._workers, self._launch.stop_workers_s)
            self._start_due(self._clock.monotonic())
            self._loop(wake_read)
            if self._has_successor:
                hold_across_exec(wake_read)
                succession.hand_over(
                    self._lock, self._addresses, self._workers, self._node.listeners,
                    self._files.read_invocation().environment,
                )  # fmt: skip
            return self._exit_status
        finally:
            self._kill_all()
            self._terminal.restore()
            signal.pthread_sigmask(signal.SIG_SETMASK, old_mask)
            signal.set_wakeup_fd(old_wakeup)
            for number, handler in old.items():
                signal.signal(number, handler)
            os.close(wake_read)
            os.close(wake_write)
            for worker in self._workers:
                worker.close()
            self._node.close()
            os.close(self._block)
            os.close(self._resolver_memory)

    def _loop(self, wake: int) -> None:
        channel = self._node.pair.near
        timeout_s = 0.0  # A child may have ended before the loop began.
        while self._stop_stage != "ended":
            timeout_s = max(0.0, min(timeout_s, 60.0)) + 0.001
            for descriptor in self._world.await_input((wake, channel.fileno()), timeout_s):
                if descriptor == wake:
                    self._on_signals(read_signals(wake))
                else:
                    self._on_node_messages(channel)
            now_s = self._clock.monotonic()
            self._reap(now_s)
            self._advance_upgrade(now_s)
            self._start_due(now_s)
            self._report_incidents(now_s)
            self._advance_stop(now_s)
            timeout_s = self._next_due_s() - self._clock.monotonic()

    @property
    def _slots(self) -> tuple[NodeSlot | WorkerSlot, ...]:
        return (self._node, *self._workers)

    def _next_due_s(self) -> float:
        due = [slot.due_s for slot in self._slots if slot.child is None and self._may_start(slot)]
        if self._stop_stage:
            due.append(self._stop_deadline_s)
        if self._upgrade_check is not None:
            due.append(self._upgrade_check.deadline_s)
        return min(*due, self._predecessors.due_s, self._clock.monotonic() + 60.0)

    # ---- starting

    def _may_start(self, slot: NodeSlot | WorkerSlot) -> bool:
        if self._stop_stage:
            return False
        return isinstance(slot, NodeSlot) or (self._is_serving and not slot.is_spare)

    def _await_first_worker(self, wake: int) -> None:
        """Wait until a worker answers, or a signal arrives, before starting the node process.  The
        node process is larger, and starting both at once would double the time to the first
        answer."""
        if any(worker.child is not None for worker in self._workers):
            channels = (worker.pair.far.fileno() for worker in self._workers)
            self._world.await_input((wake, *channels), self._launch.first_worker_s)

    def _start_workers(self, now_s: float) -> None:
        for worker in self._workers:
            if worker.child is None and worker.due_s <= now_s and self._may_start(worker):
                self._start_worker(worker, now_s)

    def _start_due(self, now_s: float) -> None:
        self._start_workers(now_s)
        node = self._node
        if node.child is None and node.due_s <= now_s and self._may_start(node):
            self._start_node(now_s)

    def _start_node(self, now_s: float) -> None:
        node = self._node
        node.pair.drain(node.pair.far)
        for worker in self._workers:
            worker.pair.drain(worker.pair.far)
        start = {
            "node": self._launch.node,
            "config": self._launch.config,
            "data_dir": self._launch.data_dir,
            "addresses": [list(address) for address in self._addresses],
            "workers": [
                {"control": worker.pair.far.fileno(), "counters": worker.counters}
                for worker in self._workers
            ],
            "supervisor": node.pair.far.fileno(),
            "doors": node.listeners.hand_over(),
            "lock": self._lock,
            "limits": self._block,
            "running": self._workers.running,
            "starts": node.starts,
            "last_returncode": node.last_returncode,
        }
        descriptors = [
            node.pair.far.fileno(),
            self._lock,
            self._block,
            *node.listeners.descriptors(),
        ]
        for worker in self._workers:
            descriptors += worker.pair.far.fileno(), worker.counters
        node.plan.on_start(now_s)
        try:
            node.child = self._world.start_child(
                self._launch.node_command, partial(self._files.prepare, "node", start),
                descriptors, is_foreground=True, shares_code=self._code.is_current(),
            )  # fmt: skip
        except OSError as error:
            node.due_s = now_s + max(0.5, node.plan.on_death(now_s))
            self._notes.say("error", f"the node process can't be started: {error}")
            return
        node.starts += 1
        self._sent_incidents = {}
        self._report_refusal()
        for worker in self._workers:
            pipe.send(worker.pair.far, {"event": "node", "state": "started"})
            if worker.child is not None:
                self._tell_node(worker, "started")

    def _start_worker(self, worker: WorkerSlot, now_s: float) -> None:
        self._workers.wake(worker)
        worker.plan.on_start(now_s)
        try:
            worker.pair.drain(worker.pair.near)
            worker.sockets.listen()
            start = {
                **worker.description(),
                "limits": self._block,
                "resolver_memory": self._resolver_memory,
                "store": os.path.join(self._launch.data_dir, "store"),
                "node": self._launch.node,
            }
            descriptors = [*worker.descriptors(), self._lock, self._block, self._resolver_memory]
            worker.child = self._world.start_child(
                self._launch.worker_command, partial(self._files.prepare, "worker", start),
                descriptors, shares_code=self._code.is_current(),
            )  # fmt: skip
        except OSError as error:
            worker.due_s = now_s + max(0.5, worker.plan.on_death(now_s))
            self._workers.rest(worker)
            self._notes.say("error", f"worker {worker.number} can't be started: {error}")
            return
        self._tell_node(worker, "started")

    # ---- deaths

    def _reap(self, now_s: float) -> None:
        self._predecessors.reap(now_s)
        for worker in self._workers:
            if worker.child is not None and (returncode := worker.child.poll()) is not None:
                self._on_worker_end(worker, returncode, now_s)
        node = self._node
        if node.child is not None and (returncode := node.child.poll()) is not None:
            self._on_node_end(returncode, now_s)

    def _on_worker_end(self, worker: WorkerSlot, returncode: int, now_s: float) -> None:
        self._tell_node(worker, "ended", process.exit_reason(returncode))
        worker.child = None
        if self._stop_stage:
            return
        if worker.is_spare:
            self._workers.rest(worker)
            return
        delay_s = worker.plan.on_death(now_s)
        worker.due_s = now_s + delay_s
        what = f"{self._incidents.note_death(worker.name, returncode, now_s)}; "
        if worker.plan.is_failing:
            self._workers.rest(worker)
            what += f"restarting it in {delay_s:g} s"
        else:
            what += "restarting it"
        self._notes.say("error", what)

    def _on_node_end(self, returncode: int, now_s: float) -> None:
        self._on_node_messages(self._node.pair.near)
        self._node.child, self._node.last_returncode = None, returncode
        self._node.has_reported = False
        self._terminal.restore()
        if self._stop_stage:
            return
        # A failure at a later start, for example a port in use, must not stop DNS.
        is_first = self._node.starts == 1 and not self._is_successor
        if returncode == 0 or (returncode == EXIT_CONFIGURATION and is_first):
            self._exit_status = returncode
            self._begin_stop(now_s)
            return
        if returncode in (EXIT_RESTART, -signal.SIGUSR2):  # The whole process group was signalled.
            self._notes.say("info", "restarting the node process, which got SIGUSR2")
            return
        if returncode == EXIT_REPAIRED:
            self._incidents.forget_deaths()
            self._notes.say("info", "restarting the node process with the repaired store")
            return
        delay_s = self._node.plan.on_death(now_s)
        self._node.due_s = now_s + delay_s
        when = f"in {delay_s:g} s" if delay_s else "at once"
        what = self._incidents.note_death(self._node.name, returncode, now_s)
        self._notes.say("error", f"{what}; restarting it {when}; the workers keep answering")

    def _report_incidents(self, now_s: float) -> None:
        current = self._incidents.current(now_s)
        message = {"event": "incidents", "current": current}
        if current != self._sent_incidents and pipe.send(self._node.pair.near, message):
            self._sent_incidents = current

    # ---- messages and signals

    def _tell_node(self, worker: WorkerSlot, state: str, how: str = "") -> None:
        message = {"event": "worker", "worker": worker.number, "state": state}
        if worker.child is not None:
            message["pid"] = worker.child.pid
        if how:
            message["how"] = how
        pipe.send(self._node.pair.near, message)

    def _on_node_messages(self, channel: socket.socket) -> None:
        while (received := pipe.receive_with_attachment(channel)) is not None:
            message, attachment = received
            self._node.note_report()
            if attachment is not None and message.get("keep_for") in self._files.parts:
                self._files.replace_part(message["keep_for"], attachment)
            elif attachment is not None:
                os.close(attachment)
            if message.get("serve"):
                self._is_serving = True
            if message.get("new_store"):  # A damaged store crashes its readers.
                self._incidents.forget_deaths()
            if "log" in message:
                self._notes.threshold, time_zone = message["log"]
                set_time_zone(time_zone)
            if isinstance(number := message.get("workers"), int) and not self._stop_stage:
                self._workers.use(number)
                note_running(self._block, self._workers.running)
            if isinstance(number := message.get("ready"), int):
                self._workers.admit(number)
            replaced = message.get("replace")
            for worker in self._workers:
                if worker.number == replaced and worker.child is not None:
                    self._notes.say("error", f"worker {worker.number} is replaced: "
                                             f"{message.get('why', 'it hangs')}")  # fmt: skip
                    worker.child.kill()

    def _on_signals(self, numbers: bytes) -> None:
        for number in numbers:
            if number in STOPPING:
                if self._has_successor:
                    self._has_successor = False  # the node is stopping already
                elif self._stop_stage:
                    is_node = self._stop_stage == "node"
                    slots: Iterable[Any] = [self._node] if is_node else self._workers
                    self._kill(
                        slots, "is killed after a second stop signal", self._clock.monotonic()
                    )
                else:
                    pipe.send(self._node.pair.near, {"event": "stop"})
                    self._begin_stop(self._clock.monotonic())
            elif number == signal.SIGHUP and self._terminal.is_lost():
                # SIGHUP means "reload", but also "the terminal window was closed", and a node must
                # not outlive its window.
                self._on_terminal_closed()
            elif number == signal.SIGHUP and not self._stop_stage:
                self._node.reload()  # During a switch, the successor reads all files anyway.
            elif number == signal.SIGUSR2 and not self._stop_stage:
                self._begin_upgrade(self._clock.monotonic())
            elif number == out_of_memory.REPORT:
                self._incidents.note_report(self._clock.monotonic())

    def _on_terminal_closed(self) -> None:
        if self._has_successor or not self._stop_stage:
            self._has_successor = False
            self._notes.say("warning", f"this node stops because {_TERMINAL_CLOSED}")
            self._terminal.record_loss(self._launch.data_dir)
            self._begin_stop(self._clock.monotonic())

    # ---- upgrading

    def _begin_upgrade(self, now_s: float) -> None:
        """Check the installed release while the node keeps running."""
        self._cancel_upgrade()  # The installation may have changed since an earlier signal.
        self._notes.notify("RELOADING=1")
        try:
            self._upgrade_check = UpgradeCheck(self._world, self._launch, self._files, now_s)
        except OSError as error:
            self._refuse_upgrade(str(error))

    def _advance_upgrade(self, now_s: float) -> None:
        check = self._upgrade_check
        if check is None or not check.is_over(now_s):
            return
        if self._predecessors.is_any_running:  # The next release would not know of them.
            return
        self._upgrade_check = None
        if problem := check.finish():
            self._refuse_upgrade(problem)
            return
        self._notes.say("info", "switching to the installed release")
        self._has_successor = True
        self._begin_stop(now_s)

    def _refuse_upgrade(self, problem: str) -> None:
        if not problem.endswith((".", "?")):
            problem += "."
        # deploy/debian/postinst looks for the first four words.
        text = (
            f"the upgrade is refused, because the new release can't start: {problem} "
            "The node keeps running. Correct this before any restart, and repeat the upgrade."
        )
        self._notes.say("error", text)
        self._notes.notify(f"READY=1\nSTATUS={text}")
        self._upgrade_refusal = text
        self._report_refusal()

    def _report_refusal(self) -> None:
        if self._upgrade_refusal:
            pipe.send(self._node.pair.near, {"event": "upgrade", "refusal": self._upgrade_refusal})

    def _cancel_upgrade(self) -> None:
        if self._upgrade_check is not None:
            self._upgrade_check.finish()
            self._upgrade_check = None

    # ---- stopping

    def _begin_stop(self, now_s: float) -> None:
        """Stop the node first, while the workers still answer; then stop the workers."""
        if self._stop_stage:
            return
        self._cancel_upgrade()
        if self._has_successor:
            self._workers.save_cache()
        else:
            self._notes.notify("STOPPING=1")
        self._stop_stage = "node"
        self._stop_deadline_s = now_s + self._launch.stop_node_s
        if self._node.child is not None:
            # On SIGTERM, some nodes leave their cluster.
            kind = signal.SIGUSR2 if self._has_successor else signal.SIGTERM
            self._node.child.send_signal(kind)
        self._advance_stop(now_s)

    def _advance_stop(self, now_s: float) -> None:
        if self._stop_stage == "node":
            if self._node.child is not None:
                self._kill_late([self._node], now_s)
                return
            if self._has_successor:  # the old workers serve until the new ones are ready
                self._stop_stage = "ended"
                return
            self._stop_stage = "workers"
            self._stop_deadline_s = now_s + self._launch.stop_workers_s
            for worker in self._workers:
                if worker.child is not None:
                    worker.child.terminate()
        if self._stop_stage == "workers":
            has_workers = any(worker.child is not None for worker in self._workers)
            if has_workers or self._predecessors.is_any_running:
                self._kill_late(self._workers, now_s)
                return
            self._stop_stage = "ended"

    def _kill_late(self, slots: Iterable[Any], now_s: float) -> None:
        if now_s >= self._stop_deadline_s:
            self._kill(slots, "did not stop in time and is killed", now_s)

    def _kill(self, slots: Iterable[Any], what: str, now_s: float) -> None:
        for slot in slots:
            if slot.child is not None:
                self._notes.say("warning", f"{slot.name} {what}")
                slot.child.kill()
        self._stop_deadline_s = now_s + 5.0

    def _kill_all(self) -> None:
        for slot in self._slots:
            if slot.child is not None:
                slot.child.kill()
                slot.child.wait()
                slot.child = None
