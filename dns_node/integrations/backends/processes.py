"""Supervises the helper processes that write zones to backends, and collects their status."""

from collections.abc import Mapping
from typing import Any, Final

from dns_node.transfers.backend_state import BackendState, parse_state
from dns_node.transports.channel_processes import ChannelProcesses, ProcessStart

_MODULE: Final = "dns_node.integrations.backends.feed_process"


class FeedProcesses:
    """The feeder processes, by backend name. Call `look` once a second."""

    def __init__(self, reactor: Any):
        self._processes = ChannelProcesses(reactor, _MODULE, "feeds", self._take)
        self._states: dict[str, BackendState] = {}

    def look(self, wanted: Mapping[str, ProcessStart]) -> None:
        """Start and stop processes so that exactly those in *wanted* run."""
        self._processes.look(wanted)
        self._states = {name: state for name, state in self._states.items() if name in wanted}

    def _take(self, name: str, message: dict[str, Any]) -> None:
        state = parse_state(message.get("state"))
        if state is not None:
            self._states[name] = state

    @property
    def pids(self) -> dict[str, int]:
        """The ids of the running processes, by the names of the backends."""
        return self._processes.pids

    def states(self) -> dict[str, BackendState]:
        """Return the state that each process last reported, by backend name."""
        return dict(self._states)

    def failing(self) -> list[str]:
        """Return the names of the backends whose processes keep exiting."""
        return self._processes.failing()

    def stop(self) -> None:
        """Stop all feeder processes."""
        self.look({})
