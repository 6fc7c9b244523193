"""A client of the console."""

import json
import re
import socket
from collections.abc import Iterator, Sequence
from typing import BinaryIO

from dns_node.system.unix_socket import path_to_connect
from tests.chaos.linearizability.client import (
    REPLY_S,
    STALE_LINE,
    TTL_S,
    Client,
    NotSentError,
    is_closed,
    names_ttl,
    setting_values,
    texts_of,
    values_of,
)
from tests.chaos.linearizability.history import Change, Clause, Key, Kind, Read, Reply, Result, Verb

_TEMPORARY = re.compile(
    r"was not made|REPLICATION STOPPED|store is closed|is starting|too many connections"
    r"|reply was lost"
)
"""The console has one exit status for all refusals; these make no claim about the state."""


class ConsoleClient(Client):
    """The console, over the socket that `ctl` uses."""

    _link: socket.socket | None = None
    _replies: BinaryIO
    _taken = 0
    """The number of further lines that the node has taken, and has yet to answer."""

    def close(self) -> None:
        if self._link is not None:
            self._replies.close()
            self._link.close()
            self._link = None

    def _read(self, read: Read) -> Reply:
        (key,) = read.keys
        verb = {Kind.RRSET: f"SHOW {key.name} A{_view_option(key)}", Kind.POOL: f"POOL {key.name}"}
        status, lines = self._run([verb.get(key.kind, f"SETTINGS {key.name}")])
        text = "\n".join(line for line in lines if not line.startswith(STALE_LINE))
        is_stale = any(line.startswith(STALE_LINE) for line in lines)
        if status != 0 and not (key.zone and re.match(r"(there is )?no (pool|.*records)", text)):
            return Reply(Result.NOT_MADE, text)
        if key.kind is Kind.RRSET:
            seen = values_of(key, re.findall(r"^[^;\s]+ \d+ IN A (\S+)", text, re.MULTILINE))
        elif key.kind is Kind.POOL:
            seen = values_of(key, re.findall(r"^([\d.]+):", text, re.MULTILINE))
        else:
            (value,) = re.findall(r"^SETTINGS \S+ (.*)", text, re.MULTILINE)
            seen = setting_values(key, json.loads(value))
        return Reply(Result.STALE if is_stale else Result.READ, seen=(seen,))

    def _change(self, change: Change) -> Reply:
        script = [line for edit in change.edits for line in _console_lines(edit)]
        if change.undoes is not None:
            script = [f"UNDO {change.undoes}"]
        status, lines = self._run(script if len(script) == 1 else ["BEGIN", *script, "COMMIT"])
        if status == 0:
            revision, *_ = re.findall(r"revision (\d+)", lines[-1])
            result = Result.UNCHANGED if lines[-1].startswith("OK nothing") else Result.DONE
            return Reply(result, f"revision {revision}", revision=int(revision))
        if len(script) > 1:
            self.close()  # After a transaction has failed, a script may make no more changes.
        text = " ".join(line for line in lines if line.startswith((" ", "REFUSED", "UNKNOWN")))
        text = re.sub(r"^(REFUSED .*?: nothing changed\.|UNKNOWN .*?:) ", "", text or lines[-1])
        if "is no account" in text and not change.edits[0].values:
            return Reply(Result.UNCHANGED, text)
        if status == 2:
            return Reply(Result.UNKNOWN, text)
        return Reply(Result.NOT_MADE if _TEMPORARY.search(text) else Result.REFUSED, text)

    def _run(self, script: list[str]) -> tuple[int, list[str]]:
        """Send *script*; return the exit status and the reply of its last line."""
        link = self._connect()
        link.sendall("".join(f"{json.dumps({'line': line})}\n" for line in script).encode())
        return [self._receive() for _ in script][-1]

    def _receive(self) -> tuple[int, list[str]]:
        lines = []
        while (raw := self._replies.readline()).endswith(b"\n"):
            reply = json.loads(raw)
            self._taken += reply.get("taken", 0)
            if "text" in reply:
                lines.append(reply["text"])
            elif "exit" in reply:
                return reply["exit"], lines
        raise ConnectionResetError

    def _connect(self) -> socket.socket:
        if self._link is not None and not is_closed(self._link):
            return self._link
        self.close()
        self._link = socket.socket(socket.AF_UNIX)
        self._link.settimeout(REPLY_S)
        self._replies, self._taken = self._link.makefile("rb"), 0
        try:
            with path_to_connect(self._target.data_dir) as path:
                self._link.connect(path)
        except OSError as error:
            raise NotSentError(type(error).__name__) from None
        return self._link


class PipeClient(ConsoleClient):
    """Sends each line together with those that wait behind it, as ``ctl -`` does."""

    def send_all(self, requests: Sequence[Change]) -> list[Reply]:
        self._waiting = [line for each in requests for line in _console_lines(*each.edits)]
        replies: list[Reply] = []
        for request in requests:
            # A lost connection leaves the remaining lines in the same state as the last one.
            replies.append(replies[-1] if replies and self._link is None else self.send(request))
        return replies

    def _run(self, script: list[str]) -> tuple[int, list[str]]:
        line = self._waiting.pop(0)
        if self._link is not None and self._taken:
            self._taken -= 1
        else:
            request = {"line": line, "waiting": self._waiting}
            self._connect().sendall(f"{json.dumps(request)}\n".encode())
        return self._receive()


def _view_option(key: Key) -> str:
    return f" view={key.view}" if key.view else ""


def _console_lines(edit: Clause) -> Iterator[str]:
    key, texts = edit.key, texts_of(edit)
    order = "" if edit.verb is Verb.REPLACE else f"{edit.verb} "
    if key.kind is Kind.POOL and edit.verb is Verb.ADD:
        yield f"POOL set {key.name} {' '.join(texts)}"
    elif key.kind is Kind.POOL:
        yield f"POOL {key.name} {order}{' '.join(texts) or 'remove'}"
    elif key.kind is Kind.TSIG:
        change = f"tsig hmac-sha256:{texts[0]} allow update" if texts else "delete"
        yield f"ACCOUNT {key.name} {change}"
    elif key.kind is not Kind.RRSET:
        yield f"SETTINGS {key.name} {order}{' '.join(texts) or 'default'}"
    elif not texts:
        yield f"REMOVE: {key.name} A{_view_option(key)}"
    else:
        ttl = f" {TTL_S}" if edit.verb is not Verb.REMOVE and names_ttl(edit) else ""
        for n, text in enumerate(texts):
            verb = Verb.ADD if n and edit.verb is Verb.REPLACE else edit.verb
            yield f"{verb.upper()}: {key.name}{ttl} A {text}{_view_option(key)}"
