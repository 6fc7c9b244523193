"""``dns-node ctl``: runs console verbs on the running node, over its UNIX socket or, from
another machine, over its HTTP interface (`remote_node`).

The protocol is one JSON object per line. Requests:

- ``{"line": …, "cwd": …, "output": "text"|"json"}`` runs a line. ``"progress": true`` asks for
  progress reports, and ``"typed": true`` means that the user typed the line after seeing all
  earlier replies. ``"arguments": […]`` are shell arguments that follow the line, and
  ``"terminal": {"columns": …, "has_colour": …}`` asks for a reply that fits a terminal. With
  ``"sends_files": true``, the node may ask for the files that the line names (`file_transfer`).
  ``"waiting": […]`` offers the next lines. If the node starts some of them too, it first sends
  ``{"taken": …}`` with their number, and then answers each line. With
  ``"asks_first": true``, the node may refuse a risky line with a warning and
  ``"needs_confirmation": true``. If the user agrees, the line is sent again without that field.
  ``"interactive": true`` marks a line that is not from a script (`final_semicolon`).
- ``{"complete": …}`` completes an unfinished line.
- ``{"account": …}`` sets up an account with a password.
- ``{"zone": …, "disabled": […]}`` adds disabled records to a zone.
- ``{"notes": {…}, "replace": …}`` stores imported attributes of zones and details of comments.
- ``"end": true`` marks the end of a script inside a transaction, and returns the resulting error.
- ``"sudo_user": …`` in any request of root names the person for the history.

The node replies with ``{"text": …}`` for each output line, then ``{"exit": 0|1|2|4}``. That has
``"transaction": true`` while a transaction is open, with ``"failed": true`` once it has failed.
In a long reply for a script, one text may have several lines.
If requested, ``{"progress": …}`` is sent every few seconds until then.
``"closed": true`` beside the status means that the node has ended the session.

This module imports nothing heavy, so that it starts quickly.
"""

import contextlib
import json
import os
import re
import socket
import struct
import sys
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Any, NamedTuple, TextIO

from dns_node.config.image import image_name
from dns_node.diagnostics.printable import fit_to_terminal, say
from dns_node.interfaces.console.ctl_output import Output
from dns_node.interfaces.console.ctl_words import with_options
from dns_node.interfaces.console.failed_lines import FailedLines
from dns_node.interfaces.console.script_position import INTERRUPTED, Position
from dns_node.interfaces.console.script_reader import ScriptReader
from dns_node.interfaces.console.shell_question import confirm_in_shell, is_typed_command
from dns_node.system.unix_socket import path_to_connect
from dns_node.system.world import World
lazy from dns_node.interfaces.console.file_transfer import answer_node
lazy from dns_node.interfaces.console.line_reader import LineReader, open_reader, prompt_for
lazy from dns_node.interfaces.console.remote_node import RemoteNode, TokenRefusedError
lazy from dns_node.system.systemd_service import STATE_DIRECTORY, why_unreachable

DONE, REFUSED, UNKNOWN, NO_NODE, DIFFERS = 0, 1, 2, 3, 4
HISTORY_FILE = "~/.dns-node-history"
REPLY_TIMEOUT_S = 120.0
"""Timeout for any message from the node. A working node reports progress every few seconds."""
COMPLETION_TIMEOUT_S = 2.0
OFFERED_AT_FIRST = 32
"""Number of waiting lines that are offered to a node that has taken none of the last ones."""
SENT_CHARACTERS_MAX = (13 << 20) + 1
"""Length to which lines are truncated before they are sent. It is just over the node's limit, so
the node still rejects a truncated line as too long."""


class _Outcome(NamedTuple):
    """The outcome of a request; *is_answered* is false if the connection is no longer usable."""

    exit_status: int
    is_in_transaction: bool = False
    is_answered: bool = True
    has_failed_transaction: bool = False
    needs_confirmation: bool = False


class _Line(NamedTuple):
    """A line of input. *is_typed*: the user has seen all earlier replies. *reader* may have further
    lines waiting. *confirm* asks the user whether to make a risky change; scripts have none."""

    text: str
    is_typed: bool = False
    reader: "ScriptReader | LineReader | None" = None  # noqa: UP037  # NamedTuple would load them.
    confirm: Callable[[], bool] | None = None


def run_ctl(
    node: str | RemoteNode,
    words: Sequence[str],
    out: TextIO | None = None,
    err: TextIO | None = None,
    lines: Iterator[str] | None = None,
    output: str = "text",
    options: Sequence[str] = (),
    *,
    world: World,
) -> int:
    """Run the command in *words*, print the reply to *out*, and return the exit status: 0 done, 1
    refused, 2 outcome unknown, 3 no node answers (reported on *err*). A local *node* is given as
    its data directory.

    If *words* is just ``-``, all lines of standard input (or *lines*) run in one session, which
    allows transactions, and the worst status is returned. If *output* is ``json``, each reply is
    one JSON document, as in the HTTP interface. Without *words*, the user types lines into the line
    editor. *options*, such as ``--dry-run``, apply to every line.
    """
    printer = Output(out, err, is_json=output == "json")
    try:
        link = _connect(world, node, REPLY_TIMEOUT_S)
    except OSError as error:
        return _report_connect_error(node, error, printer, is_json=output == "json")
    with link, link.makefile("rb") as replies:
        client = _Client(link, replies, printer, options)
        if not words:
            client.run_script(_read_typed_lines(world, node, client))
            return DONE if client.last.is_answered else client.last.exit_status
        if list(words) != ["-"]:
            return client.run_command(words)
        script = _read_standard_input(world) if lines is None else map(_Line, lines)
        try:
            return client.run_script(script, is_piped=True)
        except _UnreadableError as error:
            printer.notify(str(error))
            return REFUSED
        except OSError as error:
            printer.notify(f"cannot go on with the script: {error.strerror}.")
            return UNKNOWN


class _Client:
    """One session with a node. *options* are added to every line outside of a transaction, so a
    transaction gets them at its BEGIN."""

    def __init__(
        self, link: socket.socket, replies: Any, output: Output, options: Sequence[str] = ()
    ):
        self._link, self._replies, self._output = link, replies, output
        self.options = tuple(dict.fromkeys(options))
        self.last = _Outcome(DONE)
        self._failed = FailedLines()
        self._position = Position()
        self._taken = 0
        """How many of the waiting lines the node has started with the last request."""

    def run_command(self, words: Sequence[str]) -> int:
        """Run the verb and the shell arguments in *words*; return the exit status."""
        if re.match(
            r"\s*(begin|start\s+transaction)\b(?![\s:]+\?\s*$)", " ".join(words), re.IGNORECASE
        ):
            self._output.notify(
                "A transaction can't span several calls of ctl. Put its lines, BEGIN to COMMIT, "
                "into a file, and run them with: dns-node ctl - <FILE"
            )
            return REFUSED
        confirm = confirm_in_shell if is_typed_command() else None
        return self.run_script(iter([_Line(words[0], confirm=confirm)]), words[1:])

    def run_script(
        self, script: Iterator[_Line], arguments: Sequence[str] = (), *, is_piped: bool = False
    ) -> int:
        """Run each line of *script*, followed by *arguments*; return the worst exit status. If
        anything interrupts a script that *is_piped*, or a paste, say how far it got."""
        is_complete = False
        try:
            worst = self._run_lines(script, arguments)
            is_complete = self.last.is_answered
            return worst
        finally:
            position = self._position
            self.summarize()
            if not is_complete and (is_piped or position.started > 1):
                self._output.notify(f"{INTERRUPTED} {position.describe()}")

    def _run_lines(self, script: Iterator[_Line], arguments: Sequence[str]) -> int:
        worst = DONE
        for line in script:
            worst = _worse(worst, self._run_from(line, self._request_for(line, arguments)))
            if not self.last.is_answered:
                break
        if self.last.is_in_transaction:
            self._run({"line": "", "end": True})
            worst = _worse(worst, REFUSED)
        return worst

    def _run_from(self, line: _Line, request: dict[str, Any]) -> int:
        """Run the *request* for *line*, and the waiting lines that the node takes with it. Return
        the worst exit status."""
        is_typed_transaction = self.last.is_in_transaction and line.confirm is not None
        waiting = line.reader.waiting() if line.reader and not is_typed_transaction else []
        if not self._taken:
            del waiting[OFFERED_AT_FIRST:]
        if waiting:
            options = () if self.last.is_in_transaction else self.options
            request["waiting"] = [with_options(each, options) for each in waiting]
        self._taken = 0
        self._position = self._position.start(1 + len(waiting))
        worst = self._run_confirmed(line, request)
        if self.last.is_answered:
            self._position = self._position.start(1 + self._taken)
        self._note(line.text)
        if line.reader:
            line.reader.skip(self._taken)
        for text in waiting[: self._taken]:
            if self.last.is_answered:
                worst = _worse(worst, self._print_reply(_replies(self._link, self._replies, {})))
                self._note(text)
        return worst

    def _run_confirmed(self, line: _Line, request: dict[str, Any]) -> int:
        """Like `_run`, but ask the user first if the node finds *line* risky."""
        if line.confirm and self._output.is_terminal:
            status = self._run({**request, "asks_first": True})
            if not (self.last.needs_confirmation and line.confirm()):
                return status
        return self._run(request)

    def _note(self, text: str) -> None:
        if self.last.is_answered:
            status = self.last.exit_status
            self._failed.note(text, has_failed=_has_failed(status), is_unknown=status == UNKNOWN)
            self._position = self._position.answer(is_in_transaction=self.last.is_in_transaction)

    def summarize(self) -> None:
        """Name the lines that have failed since the last summary, on standard error."""
        for line in self._failed.take_summary():
            self._output.notify(line)
        if not self._position.is_in_transaction:
            self._position = Position()

    def _request_for(self, line: _Line, arguments: Sequence[str]) -> dict[str, Any]:
        text = line.text.rstrip("\r\n")[:SENT_CHARACTERS_MAX]
        options = () if self.last.is_in_transaction else self.options
        is_interactive = line.confirm is not None
        return {
            "line": with_options(text, options, is_interactive=is_interactive and not arguments),
            "arguments": list(arguments),
            "typed": line.is_typed,
            "interactive": is_interactive,
        }

    def _run(self, request: dict[str, Any]) -> int:
        session = {"cwd": os.getcwd(), "progress": True, "sends_files": True}
        return self.ask({**request, **session, **self._output.format()})

    def ask(self, request: dict[str, Any]) -> int:
        """Send *request*, print the reply, and return its exit status."""
        if user := os.environ.get("SUDO_USER"):
            request = {**request, "sudo_user": user}
        return self._print_reply(_replies(self._link, self._replies, request))

    def _print_reply(self, messages: Iterator[dict[str, Any]]) -> int:
        try:
            for reply in messages:
                if "exit" in reply:
                    self.last = _Outcome(
                        int(reply["exit"]),
                        is_in_transaction=bool(reply.get("transaction")),
                        is_answered=not reply.get("closed"),
                        has_failed_transaction=bool(reply.get("failed")),
                        needs_confirmation=bool(reply.get("needs_confirmation")),
                    )
                    break
                if "taken" in reply:
                    self._taken = reply["taken"]
                else:
                    self._output.show(reply)
        except _NoOutcomeError as error:
            self._output.show({"text": str(error), "stderr": True})
            self.last = _Outcome(UNKNOWN, is_answered=False)
        self._output.end_reply(
            has_failed=self.last.is_answered and _has_failed(self.last.exit_status)
        )
        return self.last.exit_status


def _has_failed(status: int) -> bool:
    return status not in (DONE, DIFFERS)


def _worse(one: int, other: int) -> int:
    """Return the worse of two exit statuses. A plan that differs must not hide a failure."""
    return max(one, other, key=lambda status: (_has_failed(status), status))


def _read_typed_lines(world: World, node: str | RemoteNode, client: _Client) -> Iterator[_Line]:
    """Yield the lines of the line editor as `_read_standard_input` does, until QUIT or Ctrl-D."""
    greeting = "HELP lists the verbs. Ctrl-D or QUIT leaves this console; the node keeps running."
    say(fit_to_terminal(greeting, sys.stdout))
    name, history = " ".join(("ctl", *client.options)), os.path.expanduser(HISTORY_FILE)
    complete = partial(completions, node, world=world)
    with contextlib.closing(open_reader(complete, history)) as reader:
        while True:
            is_typed = reader.is_idle()
            if is_typed:
                client.summarize()
            prompt = prompt_for(
                name,
                is_in_transaction=client.last.is_in_transaction,
                has_failed=client.last.has_failed_transaction,
            )
            try:
                line = reader.read(prompt)
            except KeyboardInterrupt:
                continue
            except EOFError:
                return
            if line.strip(" \t:;").upper() in ("QUIT", "EXIT"):
                return
            yield _Line(line, is_typed, reader, reader.confirm_change)


class _UnreadableError(Exception):
    """Standard input can't be read."""


def _read_standard_input(world: World) -> Iterator[_Line]:
    """Yield the lines of standard input."""
    reader = ScriptReader(0, SENT_CHARACTERS_MAX, world=world)
    is_terminal, is_typed = os.isatty(0), False
    try:
        for line in reader:
            yield _Line(line, is_typed, reader)
            is_typed = is_terminal and reader.is_idle()
    except OSError as error:
        raise _UnreadableError(f"cannot read standard input: {error.strerror}.") from None


def ask_node(data_dir: str, request: dict[str, Any], out: TextIO, *, world: World) -> int:
    """Send one *request*, which may hold secrets, and print the reply to *out*; return the exit
    status as `run_ctl` does."""
    try:
        link = _connect(world, data_dir, REPLY_TIMEOUT_S)
    except OSError as error:
        say(_describe_connect_error(data_dir, error), out)
        return NO_NODE
    with link, link.makefile("rb") as replies:
        return _Client(link, replies, Output(out, out)).ask(request)


def _report_connect_error(
    node: str | RemoteNode, error: OSError, printer: Output, *, is_json: bool
) -> int:
    """Say why the connection to *node* has failed, and return the exit status."""
    if isinstance(node, str):
        printer.notify(_describe_connect_error(node, error))
        return NO_NODE
    printer.notify(node.describe(error))
    if not isinstance(error, TokenRefusedError):
        return NO_NODE
    if is_json:
        printer.show({"text": error.document})
    return REFUSED


def _describe_connect_error(data_dir: str, error: OSError) -> str:
    """Return the error message for a connection to the node on *data_dir* that failed with
    *error*."""
    is_unused_default = data_dir.endswith("/data/alone") and not os.path.isdir(data_dir)
    if (is_unused_default or data_dir.startswith(STATE_DIRECTORY)) and (why := why_unreachable()):
        return why
    if isinstance(error, PermissionError):
        return (
            f"cannot ask the node on data directory {data_dir}: permission denied. Only root and "
            "the user that runs the node may."
        )
    if image_name():
        return (
            f"no node answers on data directory {data_dir}. Try again in a few seconds, or read "
            "the container's log."
        )
    if not os.path.isdir(data_dir):
        return (
            f"there is no data directory {data_dir}. Start the node, or select it with "
            "-n ID -c FILE. If it runs as a service, run this command as root; if you did, "
            "the service is stopped or still starting: see systemctl status dns-node."
        )
    return (
        f"no node answers on data directory {data_dir}: it is stopped, or still starting. Start "
        "it, or try again in a few seconds."
    )


def completions(
    node: str | RemoteNode, line: str, interface: str = "ctl", *, world: World
) -> list[str]:
    """Return the completions that *node* offers for the last word of *line*,
    including their trailing space. Empty if no node answers."""
    found = []
    try:
        request = json.dumps({"complete": line, "door": interface, "cwd": os.getcwd()})
        with (
            _connect(world, node, COMPLETION_TIMEOUT_S) as link,
            link.makefile("rb") as replies,
        ):
            link.sendall(f"{request}\n".encode())
            for reply in map(json.loads, replies):
                if "exit" in reply:
                    break
                found.append(str(reply["text"]))
    except OSError, ValueError:
        return []
    return found


def _connect(world: World, node: str | RemoteNode, timeout_s: float) -> socket.socket:
    if not isinstance(node, str):
        return node.connect(world, timeout_s)
    link = world.new_socket(socket.AF_UNIX, socket.SOCK_STREAM)
    link.settimeout(timeout_s)
    try:
        with path_to_connect(node) as path:
            link.connect(path)
    except OSError:
        link.close()
        raise
    return link


class _NoOutcomeError(Exception):
    """The request was sent, but the node did not report its outcome."""


def _send_files(link: socket.socket, request: dict[str, Any], wanted: dict[str, Any]) -> None:
    node_uid = 0  # A remote node controls no path on this machine.
    if link.family == socket.AF_UNIX:
        peer = link.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, struct.calcsize("3I"))
        _, node_uid, _ = struct.unpack("3I", peer)
    line = " ".join([request.get("line", ""), *request.get("arguments", ())])
    for message in answer_node(line, wanted, node_uid):
        link.sendall(f"{json.dumps(message)}\n".encode())


def _replies(
    link: socket.socket, replies: Any, request: dict[str, Any]
) -> Iterator[dict[str, Any]]:
    """Send *request*, unless it is empty, and yield the node's messages."""
    octets = json.dumps(request, ensure_ascii=False).encode(errors="surrogatepass")
    try:
        # A node that has closed the connection may have said why.
        with contextlib.suppress(ConnectionError):
            if request:
                link.sendall(octets + b"\n")
        for reply in map(json.loads, replies):
            if "send" in reply:
                _send_files(link, request, reply)
            else:
                yield reply
    except TimeoutError:
        why = f"the node has not responded for {REPLY_TIMEOUT_S:.0f} s, and may still be working"
        raise _NoOutcomeError(f"{why}; HISTORY shows whether the change was made") from None
    except (OSError, ValueError) as error:
        raise _NoOutcomeError(f"the connection to the node failed: {error}") from None
    raise _NoOutcomeError(
        "the node exited before it answered; try again, unless STATUS reports a lack of memory"
    )
