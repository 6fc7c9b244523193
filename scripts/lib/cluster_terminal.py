"""The terminal of ``scripts/cluster``: the line editor, and the choice of lines worth showing.

Where standard input or output is no terminal there is no prompt, no Tab and no question.
"""

import contextlib
import re
import sys
import threading
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator

from dns_node.diagnostics.printable import fit_to_terminal, printable
from dns_node.diagnostics.printable import say as say_lines
from dns_node.interfaces.console.ctl import SENT_CHARACTERS_MAX
from dns_node.interfaces.console.line_reader import STILL_RUNNING, Completer, open_reader
from dns_node.interfaces.console.script_reader import ScriptReader
from dns_node.system.world import World

_INFO = r"\d{4}-\S+ info [\w.]+: "
_SETTING = re.compile(rf"{_INFO}(set for the cluster: .*)")
_ROUTINE = re.compile(
    rf"{_INFO}|Initializing raft|Raft initialized|Loading zonefile|Starting DNS server|"
    r"Serving \d+ zones? from the store|OK "
)
_SAME_ON_ALL = re.compile("Other names are resolved for |data path: ")
_LOG = re.compile(r"\d{4}-\S+ (?:debug|info|warning|error) ")


def labelled(node_id: str, line: str) -> str:
    """Return a node's *line* after its id. The node fits its replies to the terminal itself, but
    sends the lines that `OutputFilter` reads whole, so those are wrapped here."""
    text = f"[{node_id}] {line}"
    if _LOG.match(line) or _SAME_ON_ALL.match(line):
        return fit_to_terminal(text, sys.stdout)
    return text


class OutputFilter:
    """Drops the lines that every node repeats and, if *is_brief*, the routine steps of a start and
    the log lines about changed settings."""

    def __init__(self, *, is_brief: bool):
        self._is_brief = is_brief
        self.is_starting = True
        self._counts: defaultdict[str, Counter[str]] = defaultdict(Counter)
        self._lock = threading.Lock()

    def is_shown(self, node_id: str, line: str) -> bool:
        """Return whether to print this *line* of a node."""
        is_routine = self._is_brief and self.is_starting and _ROUTINE.match(line)
        if setting := _SETTING.match(line):
            return not self._is_brief and self._is_first(node_id, setting[1])
        if self._is_brief and _SAME_ON_ALL.match(line):
            return self._is_first(node_id, line)
        return not is_routine

    def _is_first(self, node_id: str, text: str) -> bool:
        """Return whether no other node has reported this occurrence of *text* yet."""
        with self._lock:
            counts = self._counts[text]
            shown = max(counts.values(), default=0)
            counts[node_id] += 1
            return counts[node_id] > shown


class Terminal:
    """Reads lines in the main thread; any thread may `say` something meanwhile."""

    def __init__(self, complete: Completer, history_file: str):
        self.is_interactive = sys.stdin.isatty() and sys.stdout.isatty()
        self._lock = threading.Lock()
        self._progress: dict[str, str] = {}
        self._reader = None
        if self.is_interactive:
            self._reader = open_reader(complete, history_file, keeps_keyboard=True)

    def say(self, line: str) -> None:
        """Print one whole line, above the one that is being typed."""
        if self._reader is not None:
            self._reader.say(line)
            return
        with self._lock, contextlib.suppress(OSError):
            say_lines(line)

    def notify(self, text: str) -> None:
        """Like `say`, for a sentence that has to be fitted to the terminal."""
        self.say(fit_to_terminal(text, sys.stdout))

    def show_progress(self, node_id: str, text: str) -> None:
        """Show the progress of a node's command; '' means that it has ended."""
        with self._lock:
            self._progress[node_id] = text and printable(f"[{node_id}] {text}")
            if self._reader is not None:
                self._reader.show_progress("  ".join(filter(None, self._progress.values())))

    def lines(self, prompt: Callable[[], str]) -> Iterator[str]:
        """Yield the lines that are typed, up to the end of the input."""
        if self._reader is None:
            yield from ScriptReader(sys.stdin.fileno(), SENT_CHARACTERS_MAX, world=World())
            return
        while True:
            try:
                yield self._reader.read(prompt())
            except EOFError:
                return
            except KeyboardInterrupt:
                if not any(self._progress.copy().values()):
                    raise
                self.notify(f"{STILL_RUNNING} EXIT stops all nodes.")

    def agrees(self, question: str) -> bool:
        """Return whether the answer is yes; another ctrl-C or ctrl-D is one too."""
        assert self._reader is not None
        try:
            return self._reader.confirm(question)
        except EOFError, KeyboardInterrupt:
            return True

    def confirm_change(self) -> bool:
        """Return whether the user wants the change that a node has just warned of."""
        return self._reader is not None and self._reader.confirm_change()

    def poll_interrupt(self) -> bool:
        """Return whether ctrl-C was pressed since the last line was read."""
        return self._reader is not None and self._reader.poll_interrupt()

    def close(self) -> None:
        """Restore the terminal; `say` keeps working."""
        if self._reader is not None:
            self._reader.close()
