"""Supervises helper processes of the node, each with a control channel, and restarts them when they
exit."""

import logging
import os
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any

from dns_node.control.control_channel import Channel
from dns_node.system.pipe import make_pair
from dns_node.system.process import exit_reason
from dns_node.system.restart_backoff import RestartBackoff
from dns_node.system.world import World

RECOVERED_S = 60.0
"""A restarted process that has run for this long no longer counts as failing."""

_log = logging.getLogger("dns_node.processes")


@dataclass(frozen=True, slots=True)
class ProcessStart:
    """The start parameters of a process: its *description*, which other processes may be able to
    read and so holds no secrets, the first *message* on its channel, and the *descriptors* that it
    inherits."""

    description: dict[str, Any]
    message: dict[str, Any]
    descriptors: tuple[int, ...] = ()


class _ChannelProcess:
    """One supervised helper process. *on_message* is called with each message that the process
    sends."""

    def __init__(
        self, world: World, reactor: Any, module: str, start: ProcessStart, on_message: Any
    ):
        self.start = start
        self._reactor = reactor
        # Both ends stay open here: the reactor never sees an end of file.
        self._pair = make_pair()
        self.channel = Channel(os.dup(self._pair.near.fileno()), on_message)
        descriptor = self._pair.far.fileno()
        description = {**start.description, "channel": descriptor}
        self._process = world.start_helper(module, description, [descriptor, *start.descriptors])
        self.channel.send(start.message)
        reactor.addReader(self.channel)

    @property
    def pid(self) -> int:
        """The process ID."""
        return self._process.pid

    def poll(self) -> int | None:
        """Return the exit status, or None while the process runs."""
        return self._process.poll()

    def end(self) -> None:
        """Kill the process. The process that replaces it repeats any unfinished work."""
        self._reactor.removeReader(self.channel)
        self._process.kill()
        self._process.wait()
        self._pair.near.close()
        self._pair.far.close()


class ChannelProcesses:
    """Supervises named processes that run *module*; call `look` once a second.

    *purpose* is a verb phrase for log messages, which read "the process that PURPOSE NAME".
    *on_message* is called with a process's name and each message from it.
    """

    def __init__(
        self,
        reactor: Any,
        module: str,
        purpose: str,
        on_message: Callable[[str, dict[str, Any]], None],
        *,
        world: World,
    ):
        self._reactor, self._module, self._purpose = reactor, module, purpose
        self._world, self._on_message = world, on_message
        self._running: dict[str, _ChannelProcess] = {}
        self._plans: dict[str, RestartBackoff] = {}
        self._next_s: dict[str, float] = {}

    def look(self, wanted: Mapping[str, ProcessStart]) -> None:
        """Start, restart and stop processes so that exactly those in *wanted* run."""
        for name, process in list(self._running.items()):
            if name not in wanted or wanted[name] != process.start:
                self._end(name)
                self._next_s.pop(name, None)
            elif (status := process.poll()) is not None:
                self._end(name)
                delay_s = self._plans[name].on_death(self._reactor.seconds())
                self._next_s[name] = self._reactor.seconds() + delay_s
                what = f"{self._purpose} {name}"
                _log.error("the process that %s ended: %s", what, exit_reason(status))
        for name, start in wanted.items():
            if name not in self._running and self._reactor.seconds() >= self._next_s.get(name, 0.0):
                self._begin(name, start)

    def _begin(self, name: str, start: ProcessStart) -> None:
        plan = self._plans.setdefault(name, RestartBackoff())
        plan.on_start(self._reactor.seconds())
        on_message = partial(self._take, name)
        try:
            self._running[name] = _ChannelProcess(
                self._world, self._reactor, self._module, start, on_message
            )
        except OSError as error:
            _log.error("the process that %s %s can't be started: %s", self._purpose, name, error)
            self._next_s[name] = self._reactor.seconds() + plan.on_death(self._reactor.seconds())

    def _end(self, name: str) -> None:
        self._running.pop(name).end()

    def _take(self, name: str, message: dict[str, Any]) -> None:
        if name in self._running:
            self._on_message(name, message)

    def tell(self, name: str, message: dict[str, Any]) -> bool:
        """Send *message* to the process *name*, if it runs; return whether it was sent."""
        return name in self._running and self._running[name].channel.send(message)

    @property
    def pids(self) -> dict[str, int]:
        """The ids of the running processes, by their names."""
        return {name: process.pid for name, process in self._running.items()}

    def failing(self) -> list[str]:
        """Return the names of the processes that keep exiting."""
        since_s = self._reactor.seconds() - RECOVERED_S
        recent = (name for name, start_s in self._next_s.items() if start_s > since_s)
        return [name for name in recent if self._plans[name].is_failing]
