"""What all sources of policy zones share: refreshing, writing tables, reporting problems.

When a zone can't be read or refreshed, its last table remains: an old policy is better than none.
"""

import errno
import logging
import os
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path
from typing import BinaryIO, Final

from dns_node.cluster.event import Event
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.resolver.feeds.feed_messages import Refresh, Refreshed
from dns_node.resolver.feeds.list_sources import temporary_file
from dns_node.resolver.feeds.policy_tables import (
    FeedProblem,
    file_checksum,
    open_table,
    problem_path,
    table_path,
    verify_table,
    write_problem,
)
from dns_node.resolver.policy.ad_filters import without_wide
from dns_node.resolver.policy.list_text import BlockListError, read_pieces
from dns_node.resolver.policy.name_lists import ListRules, make_soa
from dns_node.resolver.policy.rpz_rules import Action, RuleKey, SkippedRules
from dns_node.resolver.policy.rpz_table import Table
from dns_node.resolver.policy.table_writer import TableWriter
from dns_node.store.private_files import atomic_write
from dns_node.system.world import World
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.soa import soa_serial

FILE_CHECK_S: Final = 1.0
"""The shortest time after which a file is read again."""

FAULT_RETRY_S: Final = 60.0

_log = logging.getLogger("dns_node.policy")

ReadRules = Callable[[SkippedRules], Iterable[tuple[RuleKey, Action]]]
"""A function that yields the rules of a policy zone, and records the invalid ones in the
`SkippedRules` that it is given."""


def publish(
    directory: Path, apex: WireName, soa: RRset, read: ReadRules, *, may_be_wide: bool = True
) -> int:
    """Write the table of a policy zone for the workers; return the number of its rules.

    Unless *may_be_wide* is set, wide rules (those that match every name or a whole public suffix)
    are skipped. Raises OSError.
    """
    left_out = SkippedRules()
    rules = read(left_out)
    if not may_be_wide:
        rules = without_wide(apex, rules, left_out)
    with new_table(directory, apex) as target, temporary_file(directory) as scratch:
        writer = TableWriter(apex, left_out, scratch)
        writer.add(rules)
        count = writer.finish(soa, target)
    _warn(left_out, f"the policy zone {name_text(apex)}")
    return count


def _warn(left_out: SkippedRules, subject: str) -> None:
    for reason in left_out.reasons:
        _log.warning("%s: skipped a rule: %s", subject, reason)
    if left_out.count > len(left_out.reasons):
        more = left_out.count - len(left_out.reasons)
        _log.warning("%s: %d more rules were skipped", subject, more)


def new_table(directory: Path, apex: WireName) -> AbstractContextManager[BinaryIO]:
    """Return a `new_file` for the table of the policy zone *apex*."""
    return new_file(table_path(directory, apex))


def new_file(path: Path) -> AbstractContextManager[BinaryIO]:
    """Give a file that atomically replaces *path* if the block ends without an exception. Raises
    OSError."""
    path.parent.mkdir(mode=0o700, exist_ok=True)
    return atomic_write(path, sync="file", is_shared=True)


class FeedContext:
    """What the feeds of one process share. *directory* has their tables."""

    def __init__(self, world: World, directory: Path):
        self.world, self.directory = world, directory
        self.compile_lock = world.new_lock()


class Feed(ABC):
    """The source of one policy zone."""

    is_local = True
    """Whether the source is on this machine, where the node watches it for changes."""

    def __init__(self, context: FeedContext, name: str):
        self._world, self._clock = context.world, context.world.clock
        self._compile_lock = context.compile_lock
        self.directory, self.name = context.directory, name
        self.apex = parse_name(name)
        self.compiling: Event[[]] = Event()
        self._needs_retry = False
        """Whether the last `turn` failed in a way that may end without a change of the source."""

    @abstractmethod
    def turn(self) -> float:
        """Load the zone if it has changed; return the seconds until the next call."""

    def first_wait_s(self) -> float:
        """Return the seconds until the first call of `turn`."""
        return 0.0

    def resume(self, age_s: float) -> None:  # noqa: B027
        """Continue after another process, whose last successful refresh was *age_s* ago."""

    def refresh(self, request: Refresh) -> Refreshed:
        """Carry out *request*. Raises MemoryError."""
        self._needs_retry = False
        try:
            is_due = self.discard_if_damaged() or request.is_due
            if is_due or not (wait_s := self.first_wait_s()):
                wait_s = self.turn()
        except MemoryError:
            raise
        except Exception as error:
            _log.exception("internal error while updating the policy zone %s", self.name)
            self._report_problem(f"internal error ({error!r}); see the log")
            wait_s, self._needs_retry = FAULT_RETRY_S, True
        return Refreshed(
            self.name,
            wait_s if self._needs_retry or not self.is_local else None,
            self._needs_retry or os.path.exists(problem_path(self.directory, self.apex)),
            file_checksum(self._written_path()),
        )

    @contextmanager
    def _compile_alone(self) -> Iterator[None]:
        """Keep other feeds from building their tables, so that the memory does not add up."""
        with self._compile_lock:
            self.compiling.emit()
            yield

    def _note_error(self, error: Exception) -> None:
        """Ask for a retry if *error* is a failed system call, other than for a missing file."""
        self._needs_retry = isinstance(error, OSError) and error.errno not in (None, errno.ENOENT)

    def discard_if_damaged(self) -> bool:
        """Delete the feed's file if it is damaged, so that the next `turn` writes it again. Return
        whether it was damaged."""
        path = self._written_path()
        try:
            self._verify(path)
        except (OSError, ValueError) as error:
            if isinstance(error, OSError) and error.errno != errno.EIO:
                return False
            _log.warning("%s is damaged, and is loaded again from its source: %s", path, error)
            path.unlink(missing_ok=True)
            self._forget_version()
            return True
        return False

    def _written_path(self) -> Path:
        return table_path(self.directory, self.apex)

    def _verify(self, path: Path) -> None:
        verify_table(path)

    @abstractmethod
    def _forget_version(self) -> None:
        """Make the next `turn` load the source even if it is unchanged."""

    def _publish(self, soa: RRset, read: ReadRules, *, may_be_wide: bool = True) -> None:
        """Write the table. Call this within `_compile_alone`."""
        started_s = self._clock.monotonic()
        count = publish(self.directory, self.apex, soa, read, may_be_wide=may_be_wide)
        serial = soa_serial(soa.rdatas[0])
        _log.info(
            "the policy zone %s has %d rules, serial %d (%.1f s)",
            self.name, count, serial, self._clock.monotonic() - started_s,
        )  # fmt: skip

    def _write_list(
        self, source: BinaryIO, target: BinaryIO, subject: str, left_out: SkippedRules, *,
        is_allow_list: bool = False, may_be_wide: bool = False,
    ) -> int:  # fmt: skip
        """Write the table for the list in *source* to *target*; return the number of rules. Skipped
        lines are logged, with *subject* as the list's name. Raises BlockListError and OSError."""
        rules = ListRules(
            read_pieces(source), left_out, is_allow_list=is_allow_list, may_be_wide=may_be_wide
        )
        with temporary_file(self.directory) as scratch:
            writer = TableWriter(self.apex, left_out, scratch, may_repeat=True)
            writer.add(rules.others.items())
            for keys in rules.take_keys():
                writer.add_names(keys, rules.action)
            count = writer.finish(make_soa(int(self._clock.time())), target)
        if not count:
            why = f"; the first line that is left out: {left_out.example}" if left_out.count else ""
            raise BlockListError(f"the list has no names that can be blocked{why}")
        _warn(left_out, subject)
        return count

    def _report_problem(self, cause: str | Exception, url: str = "") -> None:
        """Report why the zone is not being updated, by writing *cause* to a file. The node raises
        an alarm for as long as that file exists."""
        problem = FeedProblem(self.name, AlarmText.of(cause).as_hint(), url)
        write_problem(problem_path(self.directory, self.apex), problem)

    def _clear_problem(self) -> None:
        """End the alarm about this zone, if there is one, by removing the file that reports it."""
        problem_path(self.directory, self.apex).unlink(missing_ok=True)


def last_table(path: Path) -> Table | None:
    """Return the rule table stored at *path*, or None if it is missing or invalid."""
    try:
        return open_table(path)
    except OSError, ValueError:
        return None
