"""The line editor of the node's terminal, of ``scripts/cluster`` and of an interactive ``ctl``.

Get it from `line_reader.open_reader`, which imports prompt_toolkit only when it is needed.
"""

import asyncio
import contextlib
import os
import signal
import sys
import termios
import threading
from collections.abc import Callable
from functools import partial
from typing import Final

from prompt_toolkit import PromptSession
from prompt_toolkit.application import Application, in_terminal
from prompt_toolkit.data_structures import Size
from prompt_toolkit.filters import is_done, is_searching
from prompt_toolkit.history import DummyHistory, History, InMemoryHistory
from prompt_toolkit.input.typeahead import get_typeahead
from prompt_toolkit.input.vt100 import Vt100Input
from prompt_toolkit.key_binding import KeyBindings, KeyPress, KeyPressEvent
from prompt_toolkit.key_binding.bindings.search import accept_search_and_accept_input
from prompt_toolkit.keys import Keys
from prompt_toolkit.layout.processors import TabsProcessor
from prompt_toolkit.output import ColorDepth
from prompt_toolkit.output.vt100 import Vt100_Output

from dns_node.interfaces.console.history_file import read_history
from dns_node.interfaces.console.plain_reader import (
    Completer,
    LineReader,
    is_background,
    terminal_columns,
)
from dns_node.interfaces.console.script_reader import has_input, split_lines
from dns_node.interfaces.console.tab_key import (
    PASTE_GAP_MS,
    last_word,
    list_candidates,
    replacements,
)

JOB_POLL_S: Final = 0.5
"""Interval at which the editor checks whether its job is in the foreground."""
CLOSE_TIMEOUT_S: Final = 2.0
DEFAULT_ROWS: Final = 24


class _SuspendedError(Exception):
    """Editing has to pause, because of Ctrl-Z or because the job is in the background."""


class _Keyboard(Vt100Input):
    """Standard input, whose mode only `acquire` and `release` change.

    prompt_toolkit would leave raw mode after each line and for each message above the prompt. A
    Ctrl-C at such a moment would be a signal, and stop the server.
    """

    def __init__(self) -> None:
        super().__init__(sys.stdin)
        self.typed_ahead: list[KeyPress] = []
        self._raw: contextlib.AbstractContextManager[None] | None = None

    def acquire(self) -> None:
        """Switch to raw mode."""
        self._raw = raw = self._raw or super().raw_mode()
        with contextlib.suppress(termios.error):
            raw.__enter__()

    def release(self) -> None:
        """Restore the earlier mode, unless another job has the terminal by now."""
        raw, self._raw = self._raw, None
        if raw is not None and not is_background():
            raw.__exit__(None, None, None)

    def raw_mode(self) -> contextlib.AbstractContextManager[None]:
        """Leave the mode as it is."""
        return contextlib.nullcontext()

    cooked_mode = raw_mode

    def read_keys(self) -> list[KeyPress]:
        """Return the keys that were typed ahead and those that have arrived since."""
        keys, self.typed_ahead = self.typed_ahead, []
        return keys + super().read_keys() if self._raw and not is_background() else keys


class LineEditor(LineReader):
    """Reads lines with completion and history search, and prints messages above the prompt."""

    def __init__(
        self, complete: Completer, history_file: str | None = None, *, keeps_keyboard: bool = False
    ):
        super().__init__(complete, history_file)
        self._keeps_keyboard = keeps_keyboard
        self._keyboard = _Keyboard()
        # The answer to a cursor position request could arrive after the exit, in the user's shell.
        self._screen = Vt100_Output(sys.stdout, _size, os.environ.get("TERM"), enable_cpr=False)
        self._commands = self._make_session(InMemoryHistory(read_history(history_file)))
        self._is_closed = threading.Event()
        self._lock = threading.Condition()
        self._messages: list[str] = []
        self._status = ""
        self._wake: Callable[[], object] | None = None
        """Wakes `_serve_prompt` from any thread; None while no prompt is shown."""
        if threading.current_thread() is threading.main_thread():
            for number in (signal.SIGTERM, signal.SIGHUP, signal.SIGQUIT):
                if signal.getsignal(number) == signal.SIG_DFL:
                    signal.signal(number, self._on_fatal_signal)

    def is_idle(self) -> bool:
        """Return whether no input is pending."""
        return not self._keyboard.typed_ahead and super().is_idle()

    def poll_interrupt(self) -> bool:
        """Return whether Ctrl-C was pressed since the last line was read. It discards whatever was
        typed or pasted before it and has not run yet."""
        keys = self._keyboard.read_keys()
        end = max((at for at, press in enumerate(keys, 1) if press.key == Keys.ControlC), default=0)
        self._keyboard.typed_ahead = keys[end:]
        if end:
            self._skip_pasted()
        return bool(end)

    def say(self, text: str) -> None:
        """Print *text*, which must be safe for a terminal, above the line being typed."""
        with self._lock:
            self._messages.append(text)
            if not self._notify_prompt():
                self._print_messages()

    def show_progress(self, text: str) -> None:
        """Replace the progress line, which is above the prompt if there is one; '' removes it."""
        with self._lock:
            self._status = text
            if not self._notify_prompt():
                super().show_progress(text)

    def close(self) -> None:
        """Restore the terminal. From now on, `read` raises EOFError."""
        with self._lock:
            self._is_closed.set()
            self._notify_prompt()
            self._lock.wait_for(lambda: self._wake is None, CLOSE_TIMEOUT_S)
            self._keyboard.release()

    def _on_fatal_signal(self, number: int, _: object) -> None:
        self._keyboard.release()
        with contextlib.suppress(OSError, RuntimeError):  # The signal may interrupt a write.
            self._screen.disable_bracketed_paste()
            self._screen.flush()
        signal.signal(number, signal.SIG_DFL)
        signal.raise_signal(number)

    # ---- the prompt

    def _make_session(self, history: History) -> PromptSession[str]:
        keys = KeyBindings()
        keys.add("tab", filter=~is_searching)(self._on_tab)
        keys.add("c-c", filter=~is_searching)(_on_ctrl_c)
        keys.add("enter")(accept_search_and_accept_input)
        keys.add("c-z")(lambda event: event.app.exit(exception=_SuspendedError()))
        return PromptSession(
            history=history,
            key_bindings=keys,
            input_processors=[TabsProcessor(char1=" ", char2=" ")],
            color_depth=ColorDepth.MONOCHROME,
            input=self._keyboard,
            output=self._screen,
        )

    def _read_text(self, prompt: str) -> str:
        return self._edit(self._commands, prompt)

    def _read_answer(self, prompt: str) -> str:
        return self._edit(self._make_session(DummyHistory()), prompt)

    def _read_new_answer(self, prompt: str) -> str:
        """Set earlier input aside while *prompt* is answered."""
        self._keyboard.acquire()
        earlier = self._keyboard.read_keys()
        while has_input(0, PASTE_GAP_MS) and not (self._keyboard.closed or is_background()):
            if self._is_closed.is_set():
                break
            earlier += self._keyboard.read_keys()
        try:
            answer = self._read_answer(prompt)
        except EOFError, KeyboardInterrupt:
            lines = split_lines("".join(press.data for press in earlier))
            self._skip_pasted(sum(map(bool, lines)))
            raise
        self._keyboard.typed_ahead[:0] = earlier
        return answer

    def _edit(self, session: PromptSession[str], prompt: str) -> str:
        """Return the entered text. A suspended job continues with its unfinished line."""
        text = ""
        while not self._is_closed.is_set():
            if is_background():
                self._is_closed.wait(JOB_POLL_S)
                continue
            try:
                return self._run_prompt(session, prompt, text)
            except OSError:  # The window was closed.
                break
            except _SuspendedError:
                text = session.default_buffer.text
                self._keyboard.release()
                if not is_background():
                    os.killpg(os.getpgrp(), signal.SIGTSTP)
                    self._is_closed.wait(JOB_POLL_S)  # Another thread may receive the signal.
        raise EOFError

    def _run_prompt(self, session: PromptSession[str], prompt: str, text: str) -> str:
        try:
            return session.prompt(
                lambda: f"{self._status}\n{prompt}" if self._status and not is_done() else prompt,
                default=text,
                pre_run=partial(self._begin_prompt, session.app),
                handle_sigint=False,
                set_exception_handler=False,
            )
        finally:
            self._keyboard.typed_ahead[:0] = get_typeahead(self._keyboard)
            with self._lock:
                if not self._keeps_keyboard or self._is_closed.is_set():
                    self._keyboard.release()
                self._wake = None
                self._print_messages()
                self._lock.notify_all()

    def _begin_prompt(self, app: Application[str]) -> None:
        woken = asyncio.Event()
        with self._lock:
            if self._is_closed.is_set():
                raise EOFError
            self._progress.clear()
            self._keyboard.acquire()
            self._wake = partial(asyncio.get_running_loop().call_soon_threadsafe, woken.set)
        app.create_background_task(self._serve_prompt(app, woken))

    async def _serve_prompt(self, app: Application[str], woken: asyncio.Event) -> None:
        """Replay the keys that were typed ahead, then handle the requests of other threads."""
        await asyncio.sleep(0)  # Let the history load first.
        if app.is_running and not app.is_done:
            app.key_processor.feed_multiple(self._keyboard.read_keys())
            app.key_processor.process_keys()
        while app.is_running and not app.is_done:
            if self._is_closed.is_set():
                app.erase_when_done = True
                app.exit(exception=EOFError())
            elif is_background():
                app.exit(exception=_SuspendedError())
            elif woken.is_set():
                woken.clear()
                with contextlib.suppress(OSError):
                    async with in_terminal():
                        self._print_messages()
            else:
                self._keyboard.acquire()  # A shell resets the mode when a signal stops the job.
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(JOB_POLL_S):
                    await asyncio.sleep(0)  # A flood of messages must not keep keys waiting.
                    await woken.wait()

    def _notify_prompt(self) -> bool:
        """Wake the prompt; return False if none is shown."""
        if self._wake is None:
            return False
        with contextlib.suppress(RuntimeError):  # Its event loop has just ended.
            self._wake()
        return True

    def _print_messages(self) -> None:
        with self._lock:
            messages, self._messages = self._messages, []
        if messages:
            super().say("\n".join(messages))

    def _on_tab(self, event: KeyPressEvent) -> None:
        """Complete the word as far as it is certain, or else list the candidates. A pasted Tab only
        separates fields.

        The library's completion runs in the background, so it would drop a Tab that more keys
        follow at once, and join the fields of a record.
        """
        buffer = event.current_buffer
        has_more_keys = any(press.key != Keys.Tab for press in event.key_processor.input_queue)
        if has_more_keys or has_input(0, PASTE_GAP_MS):
            buffer.insert_text("\t")
            return
        line = buffer.document.current_line_before_cursor
        word = last_word(line)
        found = replacements(word, self._complete(line))
        common = os.path.commonprefix(found)
        if len(found) == 1 or len(common) > len(word):
            buffer.delete_before_cursor(len(word))
            buffer.insert_text(common)
        else:
            self.say(list_candidates(found, terminal_columns()))


def _on_ctrl_c(event: KeyPressEvent) -> None:
    if event.current_buffer.text:
        event.current_buffer.reset()
    else:
        event.app.exit(exception=KeyboardInterrupt())


def _size() -> Size:
    rows = 0
    with contextlib.suppress(OSError):
        rows = os.get_terminal_size(1).lines
    return Size(rows or DEFAULT_ROWS, terminal_columns())
