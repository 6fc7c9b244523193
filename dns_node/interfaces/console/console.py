"""The console on standard input: a terminal with line editing, or a pipe with plain lines.

Reading and printing happen in a separate thread, so that neither a slow reader nor a terminal
stopped with ctrl-S can block the reactor. The commands themselves run on the reactor's thread.
"""

import contextlib
import io
import logging
import os
import queue
import signal
import sys
import threading
from collections import deque
from collections.abc import Callable, Coroutine, Iterator
from functools import partial
from typing import Any, TextIO

from twisted.internet.defer import ensureDeferred

from dns_node.diagnostics.printable import printable_lines, tolerate_encoding
from dns_node.interfaces.console.completion import complete
from dns_node.interfaces.console.script_reader import ScriptReader, has_input, split_lines
from dns_node.interfaces.console.session import LONG_LINE_OCTETS_MAX, Session
from dns_node.interfaces.console.tab_key import replacements
from dns_node.service.actions.progress import SHOWN_EVERY_S, ProgressLine
from dns_node.service.actions.replies import STALE, VerbReply

HISTORY_LINES = 1000
PROMPT = "dns-node> "
BACKGROUND_POLL_S = 1.0
COMPLETION_S = 1.0

Answering = Callable[[], Coroutine[Any, Any, VerbReply]]


class Console:
    """Reads lines until the end of the input, QUIT, or `stop`.

    *on_quit* is called on the reactor's thread after QUIT has been answered.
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
        self._reactor = reactor
        self._session = session
        self._on_quit = on_quit
        self._history_file = history_file
        self._descriptor = descriptor
        self._out = out or sys.stdout
        tolerate_encoding(self._out)
        self._progress = ProgressLine(self._out)
        self._is_terminal = os.isatty(descriptor)
        self._script = ScriptReader(descriptor, LONG_LINE_OCTETS_MAX)
        self._pasted: deque[str] = deque()
        self._terminal_state: Any = None
        self._replies: queue.SimpleQueue[VerbReply | None] = queue.SimpleQueue()
        self._candidates: list[str] = []
        self._is_stopped = threading.Event()
        self._is_prompting = False
        self._readline: Any = None
        self._has_hook = False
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
        # Use a daemon thread: a thread blocked in read() cannot be stopped, and must not delay the
        # exit.
        self._thread = threading.Thread(target=self._run, name="console", daemon=True)
        self._thread.start()

    def stop(self) -> None:
        """Stop answering and put the terminal back as it was."""
        self._is_stopped.set()
        self._replies.put(None)
        if self._terminal_state is not None and self._is_foreground():
            import termios

            with contextlib.suppress(termios.error):
                termios.tcsetattr(self._descriptor, termios.TCSANOW, self._terminal_state)

    def take_logs(self) -> None:
        """Route this process's log output through `say`, if both stdin and stderr are terminals."""
        if self._is_terminal and os.isatty(2):
            for handler in logging.getLogger().handlers:
                if isinstance(handler, logging.StreamHandler):
                    handler.setStream(_LogStream(self))

    def say(self, text: str) -> None:
        """Print a message from the node. On a terminal, it appears above the line being typed."""
        text = printable_lines(text)
        self._progress.clear()
        if self._is_prompting and self._is_stopped.is_set():
            text = f"\r\x1b[K{text}\n"
        elif self._is_prompting:
            typed = self._readline.get_line_buffer() if self._readline is not None else ""
            text = f"\r\x1b[K{text}\n{PROMPT}{typed}"
        else:
            text += "\n"
        with contextlib.suppress(OSError, ValueError):
            self._out.write(text)
            self._out.flush()

    # ---- the console's thread

    def _run(self) -> None:
        from dns_node.system.process import set_title

        set_title("console")
        lines = self._typed_lines() if self._is_terminal else self._piped_lines()
        for line in lines:
            if self._is_stopped.is_set():
                return
            reply = self._ask(partial(self._session.handle, line))
            if self._session.talk.failed_line is not None and self._is_idle():
                # The user sees this reply before the next line.
                self._session.talk.failed_line = None
            if reply is None or not self._print((STALE,) * reply.is_stale + reply.lines):
                return
            if reply.is_quit:
                self._reactor.callFromThread(self._on_quit)
                return
        if not self._is_stopped.is_set() and self._session.talk.transaction is not None:
            self._print((self._ask(self._session.end) or VerbReply()).lines)
        if self._is_terminal and not self._session.talk.is_silent:
            self._print(("", "The console is closed, the node keeps running; ctrl-C stops it."))

    def _is_idle(self) -> bool:
        """Return whether no further input is pending, which indicates that no script is running."""
        if self._is_terminal:
            return not self._pasted and not has_input(self._descriptor)
        return self._script.is_idle()

    def _ask(self, answer: Answering) -> VerbReply | None:
        self._reactor.callFromThread(self._begin, answer)
        while True:
            try:
                reply = self._replies.get(timeout=SHOWN_EVERY_S)
            except queue.Empty:
                if not self._session.talk.is_silent:
                    self._progress.show(self._session.talk.progress.describe())
                continue
            self._progress.clear()
            return reply

    def _begin(self, answer: Answering) -> None:
        done = ensureDeferred(answer())
        done.addCallbacks(self._replies.put, lambda failure: self._replies.put(VerbReply()))

    def _print(self, lines: tuple[str, ...]) -> bool:
        """Print the lines; return False if the output is closed."""
        try:
            for line in lines:
                self._out.write(line + "\n")
            self._out.flush()
        except (OSError, ValueError):
            return False
        return True

    def _piped_lines(self) -> Iterator[str]:
        """Yield the lines of a pipe or file. A read error is treated as the end of input."""
        with contextlib.suppress(OSError):
            yield from self._script

    def _typed_lines(self) -> Iterator[str]:
        """Yield the lines typed at the terminal, with editing and history if readline is
        available."""
        readline = self._readline = self._set_up_readline()
        if isinstance(sys.stdin, io.TextIOWrapper):
            sys.stdin.reconfigure(errors="surrogateescape")  # Survive invalid UTF-8.
        prompt = "" if self._session.talk.is_silent else PROMPT
        while not self._is_stopped.is_set():
            if not self._is_foreground():
                self._is_stopped.wait(BACKGROUND_POLL_S)
                continue
            try:
                # With readline, the pre-input hook sets this flag once the prompt is shown; setting
                # it earlier would print the prompt twice.
                self._is_prompting = bool(prompt) and not self._has_hook
                line = input(prompt)
            except (EOFError, ValueError):
                return
            except OSError:  # EIO: sent to the background while reading
                self._is_stopped.wait(BACKGROUND_POLL_S)
                continue
            finally:
                self._is_prompting = False
            if readline is not None and ('"password"' in line or "password=" in line.lower()):
                readline.remove_history_item(readline.get_current_history_length() - 1)
            self._pasted += split_lines(line)
            while self._pasted:
                yield self._pasted.popleft()
            if readline is not None and self._history_file:
                with contextlib.suppress(OSError):
                    readline.write_history_file(self._history_file)

    def _set_up_readline(self) -> Any:
        try:
            import readline
        except ImportError:  # Python without readline: no line editing.
            return None
        readline.set_history_length(HISTORY_LINES)
        readline.set_completer_delims(" \t")
        readline.set_completer(self._complete)
        readline.parse_and_bind("tab: complete")
        # Else a tab in pasted text would complete the word before it, and be lost.
        readline.parse_and_bind("set enable-bracketed-paste on")
        if hasattr(readline, "set_pre_input_hook"):
            readline.set_pre_input_hook(self._on_prompt)
            self._has_hook = True
        if self._history_file:
            with contextlib.suppress(OSError):
                readline.read_history_file(self._history_file)
        return readline

    def _on_prompt(self) -> None:
        self._is_prompting = not self._session.talk.is_silent

    def _complete(self, text: str, state: int) -> str | None:
        """Return candidate number *state* for the word before the cursor; None after the last."""
        if state == 0:
            line = self._readline.get_line_buffer()[: self._readline.get_endidx()]
            found: queue.SimpleQueue[list[str]] = queue.SimpleQueue()
            api, interface = self._session.talk.api, self._session.talk.actor.interface
            table = self._session.table
            self._reactor.callFromThread(lambda: found.put(complete(table, api, line, interface)))
            candidates: list[str] = []
            with contextlib.suppress(queue.Empty):  # A busy node offers no completions.
                candidates = found.get(timeout=COMPLETION_S)
            self._candidates = replacements(text, candidates)
        return self._candidates[state] if state < len(self._candidates) else None

    def _is_foreground(self) -> bool:
        try:
            return os.tcgetpgrp(self._descriptor) == os.getpgrp()
        except OSError:
            return False


class _LogStream:
    """The stream for log handlers while the console shows a prompt."""

    def __init__(self, console: Console):
        self._console = console

    def write(self, text: str) -> None:
        """Print *text*, which is whole lines."""
        self._console.say(text.removesuffix("\n"))

    def flush(self) -> None:
        """Do nothing; `write` already flushes."""
