"""The console on standard input: a terminal with line editing, or a pipe with plain lines.

Reading and printing happen in a separate thread, so that neither a slow reader nor a terminal
stopped with ctrl-S can block the reactor. The commands themselves run on the reactor's thread.
"""

import contextlib
import os
import queue
import signal
import sys
import threading
from collections import deque
from collections.abc import Awaitable, Callable, Iterator
from itertools import chain
from typing import Any, TextIO

from twisted.internet.defer import ensureDeferred

from dns_node.diagnostics.logs import CONSOLE_VARIABLE
from dns_node.diagnostics.printable import fit_to_terminal, printable_lines, tolerate_encoding
from dns_node.interfaces.console.completion import complete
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
from dns_node.interfaces.console.script_reader import ScriptReader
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

BACKGROUND_POLL_S = 1.0
COMPLETION_S = 1.0
LINES_PER_WRITE = 32
CLOSED = (
    "The console is closed; the node keeps running until you press Ctrl-C or close",
    "this terminal. A node that is started with nohup outlives its terminal.",
)


class Console:
    """Reads lines until the end of the input, QUIT, or `stop`.

    *on_quit* is called on the reactor's thread after QUIT has been answered, or when the user
    has confirmed a Ctrl-C.
    """

    def __init__(
        self,
        reactor: Any,
        session: Session,
        *,
        on_quit: Callable[[], None],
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
        self._script = ScriptReader(descriptor, LONG_LINE_OCTETS_MAX, world=self._world)
        self._failed = FailedLines()
        self._terminal_state: Any = None
        self._replies: queue.SimpleQueue[list[VerbReply]] = self._world.new_queue()
        """The replies of each reactor iteration. An empty list means that the console stops."""
        self._unsent: list[VerbReply] = []
        self._counts: queue.SimpleQueue[int] = self._world.new_queue()
        self._is_stopped = self._world.new_event()
        self._reader: LineReader | None = None
        self._logs: LogListener | None = None
        self._thread: threading.Thread | None = None

    def start(self) -> None:
        """Start the thread that reads console input. Call this from the main thread."""
        if self._is_terminal:
            import termios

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

    def stop(self) -> None:
        """Stop answering and put the terminal back as it was."""
        self._is_stopped.set()
        self._session.talk.interrupt()
        self._counts.put(1)
        self._replies.put([])
        if self._reader is not None:
            self._reader.close()
        if self._logs is not None:
            self._logs.stop()
        if self._terminal_state is not None and self._is_foreground():
            import termios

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

    async def _handle(self, lines: list[str]) -> None:
        self._counts.put(count := await self._session.start(lines))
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
        from dns_node.system.process import set_title

        set_title("console")
        try:
            self._answer_lines(self._typed_lines() if self._is_terminal else self._piped_lines())
        except KeyboardInterrupt:
            self._reactor.callFromThread(self._on_quit)
        finally:
            if self._reader is not None:
                self._reader.close()

    def _answer_lines(self, lines: Iterator[str]) -> None:
        for line in lines:
            if self._is_stopped.is_set() or not self._answer_from(line):
                return
        if self._is_stopped.is_set():
            return
        self._summarize()
        if self._reader is not None:
            self._reader.close()
        if self._session.talk.transaction is not None:
            self._reactor.callFromThread(lambda: ensureDeferred(self._reply(self._session.end())))
            self._print_replies(self._next_replies())
        if self._is_terminal and not self._session.talk.is_silent:
            self._print(("", *self._session.lay_out(CLOSED)))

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
        self._reactor.callFromThread(lambda: ensureDeferred(self._handle(lines)))
        count = self._counts.get()
        reader.skip(count - 1)
        unanswered = deque(lines[:count])
        while unanswered:
            replies = self._next_replies()
            if talk.failed_line is not None and self._is_idle():
                # The user sees this reply before the next line.
                talk.failed_line = None
            if not replies or not self._print_replies(replies):
                self._reactor.callFromThread(talk.interrupt)
                return False
            if is_relayed:
                self._print((NEEDS_CONFIRMATION if replies[0].needs_confirmation else ANSWERED,))
            elif replies[0].needs_confirmation and self._reader and self._reader.confirm_change():
                return self._answer_from(first, is_confirmed=True)
            for reply in replies:
                line, status = unanswered.popleft(), reply.exit_status
                self._failed.note(line, has_failed=status != DONE, is_unknown=status == UNKNOWN)
            if replies[-1].is_quit:
                self._summarize()
                self._reactor.callFromThread(self._on_quit)
                return False
            self._poll_interrupt()
        if self._is_idle():
            self._summarize()
        return True

    def _poll_interrupt(self) -> bool:
        """Return whether Ctrl-C was pressed, which stops the lines that are not under way yet."""
        if self._reader is None or not self._reader.poll_interrupt():
            return False
        self._reactor.callFromThread(self._session.talk.interrupt)
        return True

    def _summarize(self) -> None:
        """Name the lines that have failed. Scripts read standard output, so it stays as it is."""
        is_pasted = self._session.talk.terminal is not None
        lines = self._failed.take_summary(restarts_numbers=is_pasted)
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

    def _print_replies(self, replies: list[VerbReply]) -> bool:
        stale = tuple(self._session.lay_out([STALE]))
        shown = (stale * each.is_stale + each.lines for each in replies)
        return self._print(tuple(chain.from_iterable(shown)))

    def _print(self, lines: tuple[str, ...]) -> bool:
        """Print the lines; return False if the output is closed."""
        try:
            for at in range(0, len(lines), LINES_PER_WRITE):
                self._out.write("\n".join(lines[at : at + LINES_PER_WRITE]) + "\n")
            self._out.flush()
        except (OSError, ValueError):
            return False
        return True

    def _piped_lines(self) -> Iterator[str]:
        """Yield the lines of a pipe or file. A read error is treated as the end of input."""
        with contextlib.suppress(OSError):
            yield from self._script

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
                except (EOFError, ValueError):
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
        except (EOFError, KeyboardInterrupt):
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
