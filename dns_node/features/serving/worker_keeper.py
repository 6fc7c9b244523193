"""Controls when the workers serve, how many of them run, and with which settings."""

from typing import Any, Final

from dns_node.config.child_arguments import private_parts, settings_for_workers
from dns_node.config.launch import Launch
from dns_node.config.worker_count import describe_shortfall, worker_count
from dns_node.control.control_channel import Channel
from dns_node.control.worker_control import LAN_SETTINGS, OpenGeneration
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.features.members.health_rules import describe_absent
from dns_node.service.alarms import AlarmKind, Place, Subject, Urgency, alarm_check
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.workers import Workers

ABSENT: Final = AlarmKind(
    "workers",
    place=Place("cluster"),
    urgency=Urgency.NO_ANSWERS,
    delay_s=10.0,
    ended="all workers answer again",
).about()
NO_NETLINK: Final = AlarmKind("netlink", urgency=Urgency.OUTAGE).about()
UNAPPLIED: Final = AlarmKind("worker settings", place=Place("history")).about()


class WorkerManager:
    """Manages *workers* through *supervisor*, the channel to the process that starts and stops
    them."""

    def __init__(self, reactor: Any, workers: Workers, supervisor: Channel):
        self._reactor, self._workers, self._supervisor = reactor, workers, supervisor
        self._since_s: float | None = None
        """The time at which serving started or the number of workers last changed; None before
        serving starts."""
        workers.ready.add_listener(lambda number: supervisor.send({"ready": number}))

    @on(NodeEvent.SERVE)
    def serve(self) -> None:
        """Tell the workers to start answering queries. Safe to call more than once."""
        if self._since_s is None:
            self._since_s = self._reactor.seconds()
            if not len(self._workers):  # a witness
                self._workers.answering.callback(None)
        self._supervisor.send({"serve": True})

    def apply(self, launch: Launch) -> str:
        """Apply the settings and the worker count of *launch* to the running workers. The
        supervisor gets them too, for the processes that it starts later.

        Return a message if the configured number of workers can't run now, otherwise ''.
        """
        # Without steering, the supervisor closes the sockets of workers that stop.
        room = self._workers.room if launch.budget.can_steer else len(self._workers)
        number = min(worker_count(launch), room)
        self._workers.send_settings(settings_for_workers(launch))
        self._tell_supervisor(launch, number)
        if number != len(self._workers):
            self._workers.use(number)
            if self._since_s is not None:
                self._since_s = self._reactor.seconds()
        wanted = launch.settings.workers or worker_count(launch)
        return describe_shortfall(launch, number) if number < wanted else ""

    def follow_sets(self) -> None:
        """Have the workers look for changes of the domain sets, as they also do in `apply`."""
        self._workers.tell(OpenGeneration())

    def _tell_supervisor(self, launch: Launch, workers: int) -> None:
        for child, part in private_parts(launch).items():
            self._supervisor.send({"keep_for": child}, part)
        logs = launch.settings.logging
        self._supervisor.send({"workers": workers, "log": [logs.level, logs.time_zone]})

    def replace(self, worker: int, why: str) -> None:
        """Ask the supervisor to kill and restart a worker."""
        self._supervisor.send({"replace": worker, "why": why})

    @alarm_check(may_begin=lambda self: self._workers.absent() or self._workers.unapplied)
    def problems(self) -> dict[Subject, str]:
        """Return the alarms about absent workers and unapplied settings, by subject."""
        return {
            ABSENT: self.find_problem(),
            UNAPPLIED: self.find_unapplied(),
            NO_NETLINK: self._netlink_problem(),
        }

    def _netlink_problem(self) -> str:
        if LAN_SETTINGS not in self._workers.unapplied:
            return ""
        return (
            "the workers can't read the kernel's networks and neighbours. Devices are not "
            'recognized by their MAC addresses, and clients in "connected" may be refused. The log '
            "has the reason. Under systemd, RestrictAddressFamilies must include AF_NETLINK."
        )

    def find_unapplied(self) -> str:
        """Return the alarm text for settings that the workers failed to apply, or ''."""
        names = "; ".join(each for each in self._workers.unapplied if each != LAN_SETTINGS)
        if not names:
            return ""
        return AlarmText.with_hints(
            f"the workers fail to apply these settings: {names}. All others are in force. The log "
            "has the reason; undo the last change to them",
            console="(HISTORY).",
        )

    def find_problem(self) -> str:
        """Return the alarm text for workers that are not running, or ''."""
        if self._since_s is None:
            return ""
        workers, serving_s = self._workers, self._reactor.seconds() - self._since_s
        return describe_absent(workers.absent(), workers.starting(), len(workers), serving_s)
