"""The console on standard input: a terminal with line editing, or a pipe with plain lines.

Reading and printing happen in a separate thread, so that neither a slow reader nor a terminal
stopped with ctrl-S can block the reactor. The commands themselves run on the reactor's thread.
"""

import contextlib
import errno
import logging
import os
import queue
import select
import signal
import stat
import sys
import threading
from collections import deque
from collections.abc import Awaitable, Callable, Iterator
from itertools import batched, chain
from typing import Any, TextIO
lazy import termios

from twisted.internet.defer import ensureDeferred
from twisted.internet.task import deferLater

from dns_node.diagnostics.logs import CONSOLE_VARIABLE
from dns_node.diagnostics.printable import (
    fit_to_terminal,
    flush_output,
    printable_lines,
    tolerate_encoding,
)
from dns_node.interfaces.console.checkpoint import (
    CheckpointFile,
    UnsavedError,
    is_named_pipe,
    line_id,
)
from dns_node.interfaces.console.completion import complete
from dns_node.interfaces.console.conversation import Transaction
from dns_node.interfaces.console.failed_lines import FailedLines
from dns_node.interfaces.console.final_semicolon import without_final_semicolon
from dns_node.interfaces.console.layout import Terminal
from dns_node.interfaces.console.line_reader import (
    STILL_RUNNING,
    LineReader,
    has_colour,
    open_reader,
    prompt_for,
    terminal_columns,
)
from dns_node.interfaces.console.log_listener import LogListener
from dns_node.interfaces.console.script_position import INTERRUPTED, Position
from dns_node.interfaces.console.script_reader import READ_OCTETS, ScriptReader, poll_events
from dns_node.interfaces.console.session import LONG_LINE_OCTETS_MAX, Session
from dns_node.interfaces.console.shared_terminal import (
    ANSWERED,
    ASK_MARK,
    NEEDS_CONFIRMATION,
    PROGRESS_MARK,
    is_run_by_cluster_script,
    shared_columns,
)
from dns_node.service.actions.progress import SHOWN_EVERY_S, ProgressLine
from dns_node.service.actions.replies import DONE, STALE, UNKNOWN, VerbReply
from dns_node.service.alarms import AlarmKind
lazy from dns_node.system.process import set_title

BACKGROUND_POLL_S = 1.0
COMPLETION_S = 1.0
FINISH_S = 3.0
"""How long a stopping node waits for the replies to the lines that are under way."""
FINISH_POLL_S = 0.01
PASTE_END_S = 0.5
"""A pause of this length ends a paste."""
LINES_PER_WRITE = 32
CLOSED = (
    "The console is closed; the node keeps running until you press Ctrl-C or close",
    "this terminal. A node that is started with nohup outlives its terminal.",
)
INPUT_IGNORED = AlarmKind(
    "standard input", ended="nothing writes to standard input any more"
).about()
_EARLIER = "that was interrupted before this start"
_IGNORED = (
    "This node no longer reads its standard input. Run the remaining lines with dns-node ctl -, or "
    "stop the node and the programs that write to it, and start them again."
)
_GOES_ON = "It still runs the lines of its input, and names those that fail on standard error."

_log = logging.getLogger("dns_node.control")


class Console:
    """Reads lines until the end of the input, QUIT, or `stop`.

    *on_quit* is called on the reactor's thread after QUIT has been answered, or when the user
    has confirmed a Ctrl-C. After a restart, a script goes on only if *checkpoint_file* shows that
    the previous process was idle.
    """

    def __init__(
        self,
        reactor: Any,
        session: Session,
        *,
        on_quit: Callable[[], None],
        checkpoint_file: str,
        history_file: str | None = None,
        descriptor: int = 0,
        out: TextIO | None = None,
    ):
        self._world, self._reactor = session.talk.api.world, reactor
        self._session = session
        self._on_quit = on_quit
        self._history_file = history_file
        self._descriptor = descriptor
        self._out = out or sys.stdout
        tolerate_encoding(self._out)
        self._progress = ProgressLine(self._out)
        self._is_terminal = os.isatty(descriptor)
        self._is_typed = self._is_terminal or shared_columns() is not None
        """Whether a person types the input, possibly through ``scripts/cluster``."""
        self._is_output_closed = False
        self._is_answering = False
        self._has_ended = False
        """Whether the script is over, so that a stop does not interrupt it."""
        self._script = self._new_script()
        self._checkpoints = CheckpointFile(checkpoint_file, descriptor, is_typed=self._is_typed)
        is_continued = self._checkpoints.is_same_input and not self._is_typed
        self._position = self._checkpoints.previous.position if is_continued else Position()
        self._batch_id = b""
        self._is_saved_idle = True
        self._failed = FailedLines(self._position.answered)
        session.talk.lines = self._position.answered
        self._terminal_state: Any = None
        self._replies: queue.SimpleQueue[list[VerbReply]] = self._world.new_queue()
        """The replies of each reactor iteration. An empty list means that the console stops."""
        self._unsent: list[VerbReply] = []
        self._is_stopped = self._world.new_event()
        self._reader: LineReader | None = None
        self._logs: LogListener | None = None
        self._thread: threading.Thread | None = None

    def start(self) -> None:
        """Start the thread that reads console input. Call this from the main thread."""
        if self._is_terminal:
            # A node in the background must not be stopped by the kernel because its console
            # touches the terminal; reads fail instead, and are tried again.
            signal.signal(signal.SIGTTIN, signal.SIG_IGN)
            signal.signal(signal.SIGTTOU, signal.SIG_IGN)
            with contextlib.suppress(termios.error):
                self._terminal_state = termios.tcgetattr(self._descriptor)
            if path := os.environ.get(CONSOLE_VARIABLE):
                with contextlib.suppress(OSError):  # Each process then prints its own lines.
                    self._logs = LogListener(self._world, path, self._show)
        self._thread = self._world.start_thread("console", self._run)

    async def narrow_report(self) -> None:
        """Log how far the lines got that the previous process left under way. Call this once the
        node has caught up."""
        store, previous = self._session.talk.api.store, self._checkpoints.previous
        if previous.batch_id and await store.is_current():
            position = previous.narrow_position(store.shared_snapshot())
            if position != previous.position:
                script = "on standard input" if self._checkpoints.is_same_input else _EARLIER
                _log.error("The script %s, according to the store: %s", script, position.describe())

    async def finish(self, *, is_restart: bool) -> None:
        """Start no more lines, and let those that are under way get their replies. Log how far an
        unfinished script got; if this *is_restart*, the next process does that."""
        self._is_stopped.set()
        end_s = self._reactor.seconds() + FINISH_S
        while self._is_answering and self._reactor.seconds() < end_s:
            await deferLater(self._reactor, FINISH_POLL_S)
        if is_restart or self._has_ended:
            return
        is_unreported = self._is_output_closed or self._has_octets()
        if not self._is_saved_idle or (is_unreported and not self._is_typed):
            _log.error("%s %s", INTERRUPTED, self._position.describe())

    def stop(self) -> None:
        """Stop answering and put the terminal back as it was."""
        self._is_stopped.set()
        self._session.talk.interrupt()
        self._replies.put([])
        if self._reader is not None:
            self._reader.close()
        if self._logs is not None:
            self._logs.stop()
        if self._terminal_state is not None and self._is_foreground():
            with contextlib.suppress(termios.error):
                termios.tcsetattr(self._descriptor, termios.TCSANOW, self._terminal_state)

    def say(self, text: str) -> None:
        """Print a message from the node. On a terminal, it appears above the line being typed."""
        if self._logs is not None:
            self._logs.enqueue(printable_lines(text))
        else:
            self._show(text)

    def _show(self, text: str) -> None:
        text = printable_lines(text)
        if self._reader is not None:
            self._reader.say(text)
        else:
            self._progress.clear()
            self._print((text,))

    async def _handle(self, lines: list[str], counts: queue.SimpleQueue[int]) -> None:
        def id_of(index: int) -> bytes:
            return line_id(self._batch_id, self._position.answered + 1 + index)

        count = 0 if self._is_stopped.is_set() else await self._session.start(lines, id_of)
        counts.put(count)
        for line in lines[:count]:
            await self._reply(self._session.handle(line))

    async def _reply(self, answering: Awaitable[VerbReply]) -> None:
        try:
            reply = await answering
        except Exception:
            reply = VerbReply()
        self._unsent.append(reply)
        if len(self._unsent) == 1:
            self._reactor.callLater(0, self._send_replies)

    def _send_replies(self) -> None:
        replies, self._unsent = self._unsent, []
        self._replies.put(replies)

    # ---- the console's thread

    def _run(self) -> None:
        set_title("console")
        try:
            if not self._resume():
                self._ignore_input()
            elif self._is_terminal:
                self._answer_lines(self._typed_lines())
            else:
                self._answer_scripts()
        except UnsavedError as error:
            _log.error("%s", error)
            self._ignore_input()
        except KeyboardInterrupt:
            self._reactor.callFromThread(self._on_quit)
        finally:
            if self._reader is not None:
                self._reader.close()

    def _resume(self) -> bool:
        """Take over from the previous process. Return whether the input can be read."""
        previous, talk = self._checkpoints.previous, self._session.talk
        report = f"{INTERRUPTED} {previous.position.describe()}"
        if not self._checkpoints.is_same_input:
            if not (previous.is_idle or previous.is_typed):
                _log.error("The script %s: %s", _EARLIER, previous.position.describe())
        elif previous.is_idle:
            if talk.lines:
                _log.info("Standard input goes on after line %d.", talk.lines)
        elif self._is_typed:
            if previous.position.is_in_transaction:  # The user may not notice the restart.
                talk.transaction = Transaction(1, problems=["The node process has restarted."])
                self._position = Position(0, 1, 1)
                report += " Type ABORT to go on."
            self._print((fit_to_terminal(report, self._out),))
            self._discard_input(PASTE_END_S)
            self._save(is_idle=talk.transaction is None)
        else:
            return False
        return True

    def _discard_input(self, timeout_s: float | None) -> None:
        with contextlib.suppress(OSError):
            while self._world.await_input([self._descriptor], timeout_s):
                if not os.read(self._descriptor, READ_OCTETS):
                    return

    def _ignore_input(self) -> None:
        """Say that the script stops here. Keep an alarm on while it can be written to."""
        self._has_ended = True
        report = f"{INTERRUPTED} {self._position.describe()} {_IGNORED}"
        _log.error("%s", report)
        # A program that waits for a reply takes this line for it.
        self._print((f"{'UNKNOWN' if self._position.is_under_way else 'REFUSED'} {report}",))
        if stat.S_ISREG(os.fstat(self._descriptor).st_mode):
            return
        note, may_reopen = self._session.talk.api.alarms.note, is_named_pipe(self._descriptor)
        while may_reopen or not poll_events(self._descriptor) & select.POLLHUP:
            self._reactor.callFromThread(note, INPUT_IGNORED, f"{INTERRUPTED} {_IGNORED}")
            if self._is_stopped.wait(BACKGROUND_POLL_S):
                return
        self._reactor.callFromThread(note, INPUT_IGNORED, "")

    def _answer_scripts(self) -> None:
        """Answer the lines of a pipe or a file, or those of each writer of a FIFO in turn."""
        while self._answer_lines(self._piped_lines()) and is_named_pipe(self._descriptor):
            if self._position.is_in_transaction:  # The next writer might send the rest of it.
                self._ignore_input()
                return
            while not self._has_octets():
                if self._is_stopped.wait(BACKGROUND_POLL_S):
                    return
            self._script, self._has_ended = self._new_script(), False
            self._session.talk.failed_line = None

    def _has_octets(self) -> bool:
        return bool(poll_events(self._descriptor) & select.POLLIN)

    def _new_script(self) -> ScriptReader:
        def before_read() -> None:
            if self._is_stopped.is_set():
                raise InterruptedError  # The input belongs to the next process.
            self._save(is_idle=False)

        return ScriptReader(
            self._descriptor, LONG_LINE_OCTETS_MAX, world=self._world, before_read=before_read
        )

    def _save(self, *, is_idle: bool) -> None:
        self._is_saved_idle = is_idle
        self._checkpoints.save(self._position, self._batch_id, is_idle=is_idle)

    def _answer_lines(self, lines: Iterator[str]) -> bool:
        """Answer *lines*, and return whether their end was reached."""
        for line in lines:
            self._is_answering = True
            try:
                if not self._answer_from(line):
                    return False
            finally:
                self._is_answering = False
        if self._is_stopped.is_set():
            return False
        self._has_ended = True
        self._save(is_idle=self._is_typed or not self._position.is_in_transaction)
        self._summarize()
        if self._reader is not None:
            self._reader.close()
        if self._session.talk.transaction is not None:
            self._reactor.callFromThread(lambda: ensureDeferred(self._reply(self._session.end())))
            self._print_replies(self._next_replies())
        if self._is_terminal and not self._session.talk.is_silent:
            self._print(("", *self._session.lay_out(CLOSED)))
        return True

    def _answer_from(self, first: str, *, is_confirmed: bool = False) -> bool:
        """Answer the line *first*, and the waiting lines that are sent together with it. Return
        whether the console goes on."""
        talk, reader = self._session.talk, self._reader or self._script
        talk.terminal = self._describe_terminal()
        is_relayed = first.startswith(ASK_MARK) and is_run_by_cluster_script()
        is_watched = talk.terminal is not None and self._reader is not None and not talk.is_silent
        talk.asks_first = (is_relayed or is_watched) and not is_confirmed
        if is_relayed:
            first = first.removeprefix(ASK_MARK)
        lines = [first, *(reader.waiting() if talk.transaction is None else ())]
        unanswered = deque(lines[: self._start(lines)])
        if not unanswered:
            return False
        reader.skip(len(unanswered) - 1)
        while unanswered:
            replies = self._next_replies()
            if talk.failed_line is not None and self._is_idle():
                # The user sees this reply before the next line.
                talk.failed_line = None
            if not replies:
                return False
            self._print_replies(replies)
            if is_relayed:
                self._print((NEEDS_CONFIRMATION if replies[0].needs_confirmation else ANSWERED,))
            elif replies[0].needs_confirmation and self._reader and self._reader.confirm_change():
                return self._answer_from(first, is_confirmed=True)
            for reply in replies:
                line, status = unanswered.popleft(), reply.exit_status
                self._failed.note(line, has_failed=status != DONE, is_unknown=status == UNKNOWN)
                is_open = talk.transaction is not None
                self._position = self._position.answer(is_in_transaction=is_open)
            self._poll_interrupt()
            self._save(is_idle=not self._holds_state())
            if replies[-1].is_quit:
                self._has_ended = True
                self._summarize()
                self._reactor.callFromThread(self._on_quit)
                return False
        if self._is_idle() or self._is_output_closed or self._is_stopped.is_set():
            self._summarize()
        return not self._is_stopped.is_set()

    def _start(self, lines: list[str]) -> int:
        """Start the first *lines*, and return their number; 0 if the console has stopped."""
        self._batch_id = self._session.talk.api.store.new_batch_id() if len(lines) > 1 else b""
        offered = lines if self._batch_id else lines[:1]
        self._position = self._position.start(len(offered))
        self._save(is_idle=False)
        counts: queue.SimpleQueue[int] = self._world.new_queue()
        self._reactor.callFromThread(lambda: ensureDeferred(self._handle(offered, counts)))
        self._position = self._position.start(count := counts.get())
        if count < len(offered):
            self._save(is_idle=False)
        return count

    def _holds_state(self) -> bool:
        """Return whether this process has anything that the next lines depend on."""
        position, reader = self._position, self._reader
        if position.done < position.started or self._session.talk.failed_line is not None:
            return True
        return not (self._script.is_empty() if reader is None else reader.is_idle())

    def _poll_interrupt(self) -> bool:
        """Return whether Ctrl-C was pressed, which stops the lines that are not under way yet."""
        if self._reader is None or not self._reader.poll_interrupt():
            return False
        self._reactor.callFromThread(self._session.talk.interrupt)
        return True

    def _summarize(self) -> None:
        """Name the lines that have failed. Scripts read standard output, so it stays as it is."""
        is_pasted = self._session.talk.terminal is not None
        lines = self._failed.take_summary(
            restarts_numbers=is_pasted, is_unseen=self._is_output_closed
        )
        if is_pasted and not self._position.is_in_transaction:
            self._position = Position()
        if is_pasted:
            self._print(tuple(self._session.lay_out(lines)))
        elif lines:
            with contextlib.suppress(OSError, ValueError):
                sys.stderr.write("\n".join(lines) + "\n")

    def _is_idle(self) -> bool:
        """Return whether no further input is pending, which indicates that no script is running."""
        return (self._reader or self._script).is_idle()

    def _describe_terminal(self) -> Terminal | None:
        """Return the terminal on which the reply to a typed line appears; None for scripts."""
        is_typed = self._is_terminal and self._out.isatty()
        columns = terminal_columns(self._out.fileno()) if is_typed else shared_columns()
        return None if columns is None else Terminal(columns, has_colour())

    def _next_replies(self) -> list[VerbReply]:
        with contextlib.suppress(queue.Empty):
            return self._replies.get(timeout=SHOWN_EVERY_S)
        while True:
            if self._poll_interrupt():
                self._show(fit_to_terminal(STILL_RUNNING, self._out))
            self._show_progress(self._session.talk.progress.describe())
            with contextlib.suppress(queue.Empty):
                replies = self._replies.get(timeout=SHOWN_EVERY_S)
                self._show_progress("")
                return replies

    def _show_progress(self, text: str) -> None:
        if self._session.talk.is_silent:
            return
        if self._reader is not None:
            self._reader.show_progress(text)
        elif shared_columns() is not None:
            self._print((PROGRESS_MARK + text,))
        else:
            self._progress.show(text)

    def _print_replies(self, replies: list[VerbReply]) -> None:
        stale = tuple(self._session.lay_out([STALE]))
        shown = (stale * each.is_stale + each.lines for each in replies)
        self._print(tuple(chain.from_iterable(shown)))

    def _print(self, lines: tuple[str, ...]) -> None:
        """Print the lines, unless the output is closed."""
        try:
            for batch in batched(lines, LINES_PER_WRITE):
                self._out.write("\n".join(batch) + "\n")
            self._out.flush()
        except (OSError, ValueError) as error:
            with contextlib.suppress(OSError, ValueError):
                flush_output()
            if not self._is_output_closed:
                self._is_output_closed = True
                _log.warning("The console can't write its output (%s). %s", error, _GOES_ON)

    def _piped_lines(self) -> Iterator[str]:
        """Yield the lines of a pipe or file. A read error is treated as the end of input."""
        try:
            yield from self._script
        except OSError as error:
            if error.errno == errno.EILSEQ:
                self._print((f"REFUSED {error.strerror}. The rest of the script is ignored.",))
                self._discard_input(None)  # Otherwise a FIFO's rest would count as a new script.

    def _typed_lines(self) -> Iterator[str]:
        """Yield the typed lines. Raises KeyboardInterrupt if the user chooses to stop the node."""
        while not self._is_stopped.is_set():
            if not self._is_foreground():
                self._is_stopped.wait(BACKGROUND_POLL_S)
            elif self._reader is None:
                self._reader = open_reader(self._complete, self._history_file, keeps_keyboard=True)
            else:
                try:
                    line = self._reader.read(self._prompt())
                    line = without_final_semicolon(self._session.table, line)
                    # People type "exit" to leave a console, without meaning to stop DNS.
                    if line.strip(" \t:").lower() != "exit" or self._confirm_stop(self._reader):
                        yield line
                except KeyboardInterrupt:
                    if self._confirm_stop(self._reader):
                        raise
                except EOFError, ValueError:
                    return
                except OSError:  # EIO: sent to the background while reading
                    self._is_stopped.wait(BACKGROUND_POLL_S)

    def _prompt(self) -> str:
        talk = self._session.talk
        prompt = prompt_for(
            "dns-node",
            is_in_transaction=talk.transaction is not None,
            has_failed=talk.has_failed_transaction,
        )
        return "" if talk.is_silent else prompt

    def _confirm_stop(self, reader: LineReader) -> bool:
        """Ask whether to stop. Another Ctrl-C means no, so a repeating key never stops DNS."""
        loss = " and discard the open transaction" if self._session.talk.transaction else ""
        try:
            return reader.confirm(f"Stop this node{loss}?")
        except EOFError, KeyboardInterrupt:
            return False

    def _complete(self, line: str) -> list[str]:
        """Return the completions for the last word of *line*; a busy node offers none."""
        found: queue.SimpleQueue[list[str]] = self._world.new_queue()
        api, interface = self._session.talk.api, self._session.talk.actor.interface
        table = self._session.table
        self._reactor.callFromThread(lambda: found.put(complete(table, api, line, interface)))
        try:
            return found.get(timeout=COMPLETION_S)
        except queue.Empty:
            return []

    def _is_foreground(self) -> bool:
        try:
            return os.tcgetpgrp(self._descriptor) == os.getpgrp()
        except OSError:
            return False
