"""Keeps one backend in sync with the cluster's current zones."""

import logging
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.printable import counted, first_few
from dns_node.integrations.backends.last_known import LastKnown
from dns_node.integrations.backends.ledger import UNKNOWN, Ledger, Work
from dns_node.integrations.backends.retries import Retry, after_failure
from dns_node.integrations.backends.store_source import StoreSource
from dns_node.integrations.backends.target import NewerContentsError, Target, TargetError
from dns_node.system.world import Clock
from dns_node.transfers.backend_state import ERROR_CHARACTERS_MAX, BackendState

CLOCK_STEP_MS: Final = 1000
"""Smaller changes of the system clock are ignored, so that they don't count as a new state."""
PROBE_S: Final = 5.0
"""Interval between probes of an unreachable backend."""
NAMES_SHOWN: Final = 5

_log = logging.getLogger("dns_node.backends")


@dataclass(slots=True)
class _Batch:
    """Statistics of the writes since the backend was last up to date."""

    began_s: float
    written: int = 0
    failed: int = 0


class Feeder:
    """Writes the zones of *source* to *target*. Call `turn` about once a second.

    All contents are verified every *check_s* seconds. *last_known* supplies the backend's zone
    versions if it is unreachable at startup. *on_state* is called with every new state.
    """

    def __init__(
        self,
        about: BackendState,
        source: StoreSource,
        target: Target,
        check_s: float,
        clock: Clock,
        last_known: LastKnown,
        *,
        removes_others: bool = False,
        on_state: Callable[[BackendState], None] = lambda _: None,
    ):
        self._about, self._source, self._target = about, source, target
        self._check_s, self._removes_others = check_s, removes_others
        self._clock, self._on_state = clock, on_state
        self._offset_ms = self._read_offset_ms()
        self._last_known = last_known
        self.ledger = Ledger()
        self._is_known = False
        """Whether the ledger knows which zone versions the backend has."""
        self.state = about
        self._has_reported = False
        self._is_open = False
        self._failure: Retry | None = None
        self._was_away = False
        self._probe_s = self._next_check_s = float("-inf")
        self._batch: _Batch | None = None
        self._written = self._repaired = 0
        self._rate = 0.0
        self._behind_since_s: float | None = None

    def turn(self) -> None:
        """Run one iteration: pick up zone changes, write the zones that are due, and report the
        state. Raises StoreError if the store can't be read."""
        self._source.follow(self.ledger)
        if self._may_try():
            try:
                self._feed_with_reconnect()
            except NewerContentsError as error:
                # This node will soon catch up, or learn that it is no longer the leader.
                _log.debug("backend %s: %s", self._about.name, error)
                self._close()
            except TargetError as error:
                self._fail(error)
        self._report_state()

    def _may_try(self) -> bool:
        if self._failure is None:
            return True
        now_s = self._clock.monotonic()
        if now_s >= self._failure.next_s:
            return True
        if now_s < self._probe_s:
            return False
        self._probe_s = now_s + PROBE_S
        is_there = self._target.is_there()
        is_back = is_there and self._was_away
        self._was_away = not is_there
        return is_back

    def _feed_with_reconnect(self) -> None:
        was_open = self._is_open
        try:
            self._feed()
        except NewerContentsError:
            raise
        except TargetError:
            if not was_open:
                raise
            # The connection may be stale; reconnect to find out whether the backend is down.
            self._close()
            self._feed()

    def _feed(self) -> None:
        if not self._is_open:
            self.ledger.begin(self._target.open())
            self._is_open = self._is_known = True
            self._last_known.clear()
            self._next_check_s = self._clock.monotonic()
        if self._clock.monotonic() >= self._next_check_s:
            self._inspect()
        while work := self.ledger.find_due(self._clock.monotonic(), self._target.zones_at_once):
            self._do(work)
            self._recover()
            self._report_state()
            self._source.follow(self.ledger)
        self._recover()
        self._end_batch()

    def _inspect(self) -> None:
        """Verify all contents of the backend, and mark the zones that differ for rewriting."""
        found = self._target.inspect()
        for name in found.damaged:
            self.ledger.acknowledge(name, UNKNOWN)
        if found.damaged:
            self._repaired += len(found.damaged)
            _log.warning(
                "backend %s: somebody else has changed %s; repairing: %s",
                self._about.name, counted(len(found.damaged), "zone"),
                first_few(found.damaged, NAMES_SHOWN),
            )  # fmt: skip
        for name in found.others if self._removes_others else ():
            if name not in self.ledger.held:
                self.ledger.acknowledge(name, UNKNOWN)
        self._next_check_s = self._clock.monotonic() + self._check_s

    def _do(self, work: Work) -> None:
        if self._batch is None:
            self._batch = _Batch(self._clock.monotonic())
        copies = self._source.read(work.fresh)
        refused = self._target.write(copies, work.gone, self._source.revision)
        done = {copy.name: copy.version for copy in copies} | dict.fromkeys(work.gone)
        for name, version in done.items():
            if name in refused:
                self.ledger.fail(name, refused[name], self._clock.monotonic())
            else:
                self.ledger.acknowledge(name, version)
        self._written += len(done) - len(refused)
        self._batch.written += len(done) - len(refused)
        self._batch.failed += len(refused)

    def _end_batch(self, why: str = "") -> None:
        """Log a summary of the batch; *why* is the reason if it was aborted."""
        batch, self._batch = self._batch, None
        if batch is None or not batch.written + batch.failed:
            return
        elapsed_s = max(self._clock.monotonic() - batch.began_s, 0.001)
        self._rate = round(batch.written / elapsed_s, 1)
        why = why or (self._find_refusal() if batch.failed else "")
        _log.log(
            logging.WARNING if why else logging.INFO,
            "backend %s: %s written, %s, in %.2f s (%.0f zones/s)%s",
            self._about.name, counted(batch.written, "zone"), counted(batch.failed, "failure"),
            elapsed_s, self._rate, f": {why}" if why else "",
        )  # fmt: skip

    def _find_refusal(self) -> str:
        failures = self.ledger.failures.items()
        return next((AlarmText.of(f"{name} ", one.why) for name, one in failures), "")

    def _fail(self, error: TargetError) -> None:
        self._close()
        if self._is_known:
            self._last_known.keep(self.ledger.held)
        elif (held := self._last_known.read()) is not None:
            self.ledger.begin(held)
            self._is_known = True
        self._end_batch(str(error))
        self._failure = after_failure(self._failure, str(error), self._clock.monotonic())
        self._was_away = error.is_away
        self._probe_s = self._clock.monotonic()
        if self._failure.failures == 1:
            _log.warning("backend %s can't be fed: %s", self._about.name, error)

    def _recover(self) -> None:
        if self._failure is not None:
            _log.info("backend %s can be fed again", self._about.name)
            self._failure = None

    def _close(self) -> None:
        self._target.close()
        self._is_open = False

    def _report_state(self) -> None:
        """Call *on_state* if the state has changed."""
        if not self.ledger.pending and self._failure is None:
            self._behind_since_s = None
        elif self._behind_since_s is None:
            self._behind_since_s = self._clock.monotonic()
        refusals = self.ledger.failures.values()
        retry = self._failure or min(refusals, key=lambda one: one.next_s, default=None)
        why = AlarmText.of(self._failure.why if self._failure else self._find_refusal())
        state = BackendState(
            self._about.name,
            self._about.type,
            self._about.node,
            len(self.ledger.held) if self._is_known else None,
            self.ledger.pending if self._is_known else None,
            len(refusals),
            self._unix_ms(self._behind_since_s),
            why[:ERROR_CHARACTERS_MAX],
            None if retry is None else self._unix_ms(retry.next_s),
            self._written,
            self._repaired,
            self._rate,
            why.summary[:ERROR_CHARACTERS_MAX],
        )
        if state != self.state or not self._has_reported:
            self.state, self._has_reported = state, True
            self._on_state(state)

    def _read_offset_ms(self) -> int:
        return self._clock.time_ns() // 1_000_000 - int(self._clock.monotonic() * 1000)

    def _unix_ms(self, at_s: float | None) -> int | None:
        offset_ms = self._read_offset_ms()
        if abs(offset_ms - self._offset_ms) > CLOCK_STEP_MS:
            self._offset_ms = offset_ms
        return None if at_s is None else max(0, self._offset_ms + int(at_s * 1000))
