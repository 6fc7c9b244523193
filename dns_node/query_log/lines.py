"""The query log: one JSON line per answered query."""

import contextlib
import fcntl
import json
import os
from collections.abc import Sequence
from datetime import UTC, datetime
from typing import Final

import dns.edns
import dns.rcode

from dns_node.diagnostics.errors import WireError
from dns_node.dns.answer.query import parse
from dns_node.query_log.events import Event, Lines
from dns_node.query_log.logged_answer import summarize_answer, until_ignored
from dns_node.query_log.privacy import LogPrivacy
from dns_node.query_log.query_filter import BLOCKED, REDIRECTING_ZONE
from dns_node.wire.codes import AA, NOERROR, NXDOMAIN, REFUSED, SERVFAIL
from dns_node.wire.messages import parse as parse_message
from dns_node.wire.names import name_text
from dns_node.wire.rdata import type_text
from dns_node.wire.rrtypes import SOA

OLD_FILES: Final = 4
"""Number of rotated files to keep; ``FILE.1`` is the newest."""


class QueryLog:
    """Appends to the file at *path*, which all workers may share.

    The file and its `OLD_FILES` predecessors take at most *size_octets_max* together (0: no
    limit).  A file that was renamed is created again, so logrotate needs no signal.
    """

    def __init__(self, path: str, node: str, worker: int, size_octets_max: int = 0):
        self._path, self._node, self._worker = path, node, worker
        self._file_octets_max = size_octets_max // (OLD_FILES + 1)
        self._file = -1
        self._is_torn = False

    def write(self, events: Sequence[Event | Lines]) -> None:
        """Append a line per event; raises OSError."""
        self._open()
        octets = b"\n" * self._is_torn + _compose_lines(events, self._node, self._worker)
        # One write per batch: O_APPEND keeps the lines of several workers whole.
        while octets:
            written = os.write(self._file, octets)
            # On a full disk the next write may fail; the next batch then starts a new line.
            self._is_torn = octets[written - 1 : written] != b"\n"
            octets = octets[written:]
        if self._file_octets_max:
            self._rotate()

    def close(self) -> None:
        """Close the file."""
        if self._file >= 0:
            os.close(self._file)
            self._file = -1

    def _open(self) -> None:
        if self._file >= 0:
            if self._is_current():
                return
            self.close()
        # O_NONBLOCK: if nobody reads a pipe, drop the events rather than block the thread.
        flags = os.O_WRONLY | os.O_APPEND | os.O_CREAT | os.O_NONBLOCK | os.O_NOCTTY | os.O_CLOEXEC
        if not _is_trusted(os.path.dirname(self._path)):
            flags |= os.O_NOFOLLOW
        self._file = os.open(self._path, flags, 0o600)

    def _is_current(self) -> bool:
        try:
            return os.path.samestat(os.stat(self._path), os.fstat(self._file))
        except FileNotFoundError:
            return False

    def _rotate(self) -> None:
        """Rotate the file if it has reached its size limit, unless another worker is doing so."""
        status = os.fstat(self._file)
        # A link such as /dev/stdout leads to a file that is not ours to move.
        if status.st_size < self._file_octets_max or os.path.islink(self._path):
            return
        try:
            fcntl.flock(self._file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            return
        try:
            if self._is_current():
                self._retire()
        except PermissionError:
            # Nothing can be renamed in this directory, so the one file starts over.
            os.ftruncate(self._file, 0)
        finally:
            self.close()

    def _retire(self) -> None:
        """Rename the full file, and delete the oldest one."""
        for number in range(OLD_FILES - 1, 0, -1):
            with contextlib.suppress(FileNotFoundError):
                os.replace(f"{self._path}.{number}", f"{self._path}.{number + 1}")
        os.replace(self._path, f"{self._path}.1")


def _compose_lines(events: Sequence[Event | Lines], node: str, worker: int) -> bytes:
    return b"".join(
        one.octets if isinstance(one, Lines) else line_of(one, node, worker).encode()
        for one in events
    )


def allowed_lines(
    privacy: LogPrivacy, node: str, worker: int, events: Sequence[Event | Lines]
) -> list[Lines]:
    """Return the lines for *events*, with only what *privacy* allows."""
    lines = _compose_lines(events, node, worker).splitlines(keepends=True)
    return [Lines(line, 1) for line in map(privacy.redact, lines) if line]


def rotated_files(path: str) -> list[str]:
    """Return *path* and the paths of its predecessors, newest first."""
    return [path, *(f"{path}.{number}" for number in range(1, OLD_FILES + 1))]


def _is_trusted(directory: str) -> bool:
    """Return whether only root and this user can create a symbolic link in *directory*."""
    status = os.stat(directory or ".")
    return status.st_uid in (0, os.geteuid()) and not status.st_mode & 0o022


def may_be_rewritten(event: Event, has_opt: bool) -> bool:
    """Return whether a policy zone may have rewritten the reply of *event*, without parsing the
    reply. That is possible only if the reply comes from the resolver and has an additional record
    other than OPT."""
    return event.is_resolved and int.from_bytes(event.reply[10:12]) > has_opt


def _extended_error(reply: bytes) -> str | None:
    """Return the first extended DNS error (RFC 8914) of a SERVFAIL or REFUSED *reply* as text, or
    None if there is none."""
    if reply[3] & 15 not in (SERVFAIL, REFUSED) or reply[10:12] == b"\0\0":
        return None
    try:
        edns = parse_message(reply).edns
    except WireError:
        return None
    value = edns.options.get(dns.edns.OptionType.EDE, b"") if edns else b""
    if len(value) < 2:
        return None
    return extended_error_text(int.from_bytes(value[:2]), value[2:202].decode(errors="replace"))


def extended_error_text(code: int, text: str) -> str:
    """Return an extended error (RFC 8914) in words: the name of *code*, and its extra *text*."""
    name = dns.edns.EDECode.to_text(dns.edns.EDECode.make(code))
    return name.replace("_", " ").lower() + f" ({text})" * bool(text)


def _policy_zone(event: Event, *, has_opt: bool) -> str | None:
    """Return the name of the policy zone that rewrote the reply of *event*, or None if it was not
    rewritten. A rewritten reply, even a cached one, has the policy zone's SOA in its additional
    section."""
    if not may_be_rewritten(event, has_opt):
        return None
    try:
        records = parse_message(event.reply).additional
    except WireError:
        return None
    return next((name_text(record.owner) for record in records if record.rrtype == SOA), None)


def is_blocked(event: Event) -> bool:
    """Return whether a policy zone has blocked the query of *event*."""
    return _policy_zone(event, has_opt=False) not in (None, REDIRECTING_ZONE)


def _source(event: Event, blocked_by: str | None) -> str | None:
    """Return where the answer of *event* came from, or None if the client got an error."""
    if blocked_by not in (None, REDIRECTING_ZONE):
        return BLOCKED
    return event.source if event.reply[3] & 15 in (NOERROR, NXDOMAIN) else None


def line_of(event: Event, node: str, worker: int) -> str:
    """Format *event* as a JSON log line: time, client, question, answer, source and sizes.
    `native/core/src/query_lines.rs` composes the same line for common answers."""
    try:
        query = parse(event.query, event.client.transport.has_keepalive)
        name, qtype, qclass = name_text(query.qname), type_text(query.qtype), query.qclass
        blocked_by = _policy_zone(event, has_opt=query.edns is not None)
    except WireError:
        name, qtype, qclass, blocked_by = None, None, None, None
    rcode = event.reply[3] & 15
    answer, source = summarize_answer(event.reply), _source(event, blocked_by)
    values = {
        "time": datetime.fromtimestamp(event.at_s, UTC).isoformat(timespec="milliseconds"),
        "node": node,
        "worker": worker,
        "client": event.client.real_address,
        "port": event.client.port,
        "view": event.view_name or None,
        "transport": event.client.transport.name,
        "name": name,
        "type": qtype,
        "class": qclass,
        "rcode": dns.rcode.to_text(dns.rcode.Rcode.make(rcode)),
        "blocked_by": blocked_by,
        "authoritative": bool(int.from_bytes(event.reply[2:4]) & AA),
        "extended_error": None
        if (source, rcode) == (BLOCKED, REFUSED)
        else _extended_error(event.reply),
        "answers": event.reply[6] << 8 | event.reply[7],
        "truncated": bool(event.reply[2] & 2),
        "query_octets": len(event.query),
        "reply_octets": len(event.reply),
        "answer": until_ignored(answer, event.is_ignored) if event.is_ignored else answer,
        "source": source,
        "duration_us": int((event.resolving_s or 0) * 1_000_000),
    }
    if event.upstream:
        values["upstream"] = event.upstream
    if event.client.mac:
        values["mac"] = event.client.mac
    if event.client.device_id:
        values["device_id"] = event.client.device_id
    return json.dumps(values, separators=(",", ":")) + "\n"
