"""The control interface: console verbs over a UNIX socket that only the node's user may open."""

import contextlib
import json
import os
import re
import socket
import struct
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from typing import Any, Protocol

import msgspec
from twisted.internet.defer import Deferred, DeferredQueue, ensureDeferred
from twisted.internet.protocol import Factory, connectionDone
from twisted.internet.task import LoopingCall
from twisted.protocols.basic import LineOnlyReceiver
from twisted.python.failure import Failure

from dns_node.config.setting_origin import config_path
from dns_node.diagnostics.errors import user_name
from dns_node.dns.zone.contents import DisabledRRset
from dns_node.dns.zone.sent_files import NOT_SENT, FileRequest, SentFiles
from dns_node.features.accounts.verbs import import_account
from dns_node.features.records.disabled_records import add_disabled
from dns_node.features.records.imported_notes import plan_notes
from dns_node.interfaces.console.completion import complete
from dns_node.interfaces.console.continued_lines import first_whole_lines
from dns_node.interfaces.console.conversation import Conversation
from dns_node.interfaces.console.file_requests import fetch_files
from dns_node.interfaces.console.final_semicolon import without_final_semicolon
from dns_node.interfaces.console.json_session import JsonSession
from dns_node.interfaces.console.layout import Terminal
from dns_node.interfaces.console.node_selection import DATA_DIR_VARIABLE
from dns_node.interfaces.console.session import LINES_AT_ONCE, Session
from dns_node.service.actions.progress import SHOWN_EVERY_S
from dns_node.service.actions.replies import DONE, REFUSED, STALE, VerbReply, reply_to
from dns_node.service.features import Features
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Done
from dns_node.service.requests.request import Actor
from dns_node.service.slices import Slices
from dns_node.system.running_nodes import RunningNode, announce, withdraw
from dns_node.system.unix_socket import NAME, path_to_bind
from dns_node.wire.names import ParseError, parse_name

QUEUE_MAX = 1024
"""Maximum number of pipelined lines per client; reading pauses at this limit."""
CONNECTIONS_MAX = 256
REQUEST_OCTETS_MAX = 16 << 20
"""Maximum request size. It fits a line that sets `views` with its quotes escaped, and is more than
`ctl` ever sends, because `ctl` truncates overlong lines."""
_IMPORT_REQUESTS = frozenset({"account", "notes", "disabled"})
"""The requests of ``dns-node import``, which runs on the node's machine. They skip some checks."""
_USER_NAME = re.compile(r"[\w.@$\\-]{1,64}")


class Host(Protocol):
    """The listener of a `ControlProtocol`."""

    reactor: Any
    progress_every_s: float
    run: Callable[[Any], Deferred[Any]]

    def begin(self, protocol: ControlProtocol) -> Session | None:
        """Return the session for a new connection; None if there are too many."""

    def end(self, protocol: ControlProtocol) -> None:
        """Unregister a closed connection."""


class ControlProtocol(LineOnlyReceiver):
    """One connection of ``dns-node ctl``: reads JSON requests and answers them in order."""

    delimiter = b"\n"
    MAX_LENGTH = REQUEST_OCTETS_MAX
    transport: Any

    def __init__(self, interface: Host):
        self._interface = interface
        self._session: Session | None = None
        self._waiting: list[bytes] = []
        self._is_busy = False
        self._file_lines: DeferredQueue[bytes] | None = None

    def connectionMade(self) -> None:  # noqa: N802
        """Start a session, or reject the connection if there are too many."""
        self._session = self._interface.begin(self)
        if self._session is None:
            why = "too many connections to the control socket; try again"
            self._answer(VerbReply((why,), REFUSED))
            self.transport.loseConnection()

    def connectionLost(self, reason: Failure = connectionDone) -> None:  # noqa: N802
        """Discard the session, including any uncommitted transaction."""
        self._waiting.clear()
        if self._session is not None:
            self._session.talk.interrupt()
        if self._file_lines is not None:
            self._file_lines.put(b"")
        self._interface.end(self)

    def lineReceived(self, line: bytes) -> None:  # noqa: N802
        """Queue a request; requests run one at a time, in order."""
        if self._file_lines is not None:
            self._file_lines.put(line)
            return
        self._waiting.append(line)
        if len(self._waiting) >= QUEUE_MAX:
            self.transport.pauseProducing()
        if not self._is_busy and self._session is not None:
            self._is_busy = True
            self._interface.run(self._work(self._session))

    def lineLengthExceeded(self, line: bytes) -> None:  # noqa: N802
        """Reply with an error and close, because the start of the next line cannot be found."""
        self._answer(VerbReply(("the line is too long",), REFUSED))
        self.transport.loseConnection()

    def close(self, why: str) -> None:
        """End the session. The client's next request gets the refusal *why*."""
        self._waiting.clear()
        self._send_notice(why)
        self.transport.write(f"{json.dumps({'exit': REFUSED, 'closed': True})}\n".encode())
        self.transport.loseConnection()

    async def _work(self, session: Session) -> None:
        try:
            while self._waiting:
                line = self._waiting.pop(0)
                if len(self._waiting) == QUEUE_MAX // 2:
                    self.transport.resumeProducing()
                await self._serve(session, line)
        finally:
            self._is_busy = False

    async def _serve(self, session: Session, raw: bytes) -> None:
        request = await _read_request(session, raw)
        if isinstance(request, VerbReply):
            await self._send_in_chunks(request)
            return
        talk = session.talk
        talk.fetch_files = self._fetch_files if request.get("sends_files") else None
        is_json = request.get("output") == "json"
        talk.asks_first = bool(request.get("asks_first")) and not is_json
        if is_json:
            session = JsonSession(talk)
        if request.get("end"):
            await self._send_in_chunks(await session.end())
            return
        if request.get("typed"):
            talk.failed_line = None
        wants_progress = request.get("progress")
        with self._reporting_progress(session) if wants_progress else contextlib.nullcontext():
            await self._run_lines(session, request["lines"], request["cwd"], request["arguments"])

    async def _run_lines(
        self, session: Session, lines: list[str], working_dir: str, arguments: list[str]
    ) -> None:
        if (count := await session.start(lines)) > 1:
            self.transport.write(f"{json.dumps({'taken': count - 1})}\n".encode())
        slices = Slices(self._interface.reactor)
        for line in lines[:count]:
            if session.talk.transaction is not None:  # Collecting a line waits for nothing.
                await slices.rest()
            reply = await session.handle(line, working_dir, arguments)
            if session.talk.reading and session.talk.terminal is None:
                self._send_notice(f"# {session.talk.reading}")
            session.talk.reading = ""
            is_bulk = reply.exit_status == DONE and session.talk.terminal is None
            await self._send_in_chunks(reply, may_join_lines=is_bulk)

    async def _fetch_files(self, wanted: FileRequest) -> SentFiles:
        """Ask the client for the *wanted* files. A transfer that breaks off yields no files."""
        self._file_lines = DeferredQueue()
        try:
            reactor, write = self._interface.reactor, self.transport.write
            return await fetch_files(reactor, write, self._file_lines, wanted)
        except ValueError, msgspec.ValidationError:
            self.transport.loseConnection()
            return NOT_SENT
        finally:
            self._file_lines = None

    @contextlib.contextmanager
    def _reporting_progress(self, session: Session) -> Iterator[None]:
        """Report progress every few seconds, so that the client knows that the node is alive."""

        def tell() -> None:
            progress = {"progress": session.talk.progress.describe()}
            self.transport.write(f"{json.dumps(progress)}\n".encode())

        telling = LoopingCall(tell)
        telling.clock = self._interface.reactor
        telling.start(self._interface.progress_every_s, now=False)
        try:
            yield
        finally:
            telling.stop()

    async def _send_in_chunks(self, reply: VerbReply, *, may_join_lines: bool = False) -> None:
        """Send *reply* like `_answer`, but in chunks, so that a long reply does not block the
        reactor. With *may_join_lines*, each chunk but the last is one message, which the client
        prints many times as fast."""
        if reply.is_stale:
            self._send_notice(STALE)
        slices, last = Slices(self._interface.reactor), reply.lines[-LINES_AT_ONCE:]
        for start in range(0, len(reply.lines) - len(last), LINES_AT_ONCE):
            await slices.rest()
            end = min(start + LINES_AT_ONCE, len(reply.lines) - len(last))
            lines = reply.lines[start:end]
            self.transport.write(_compose_lines(["\n".join(lines)] if may_join_lines else lines))
        self._answer(msgspec.structs.replace(reply, lines=last))

    def _send_notice(self, text: str) -> None:
        self.transport.write(f"{json.dumps({'text': text, 'stderr': True})}\n".encode())

    def _answer(self, reply: VerbReply) -> None:
        end: dict[str, Any] = {"exit": reply.exit_status}
        if reply.needs_confirmation:
            end["needs_confirmation"] = True
        if self._session is not None and self._session.talk.transaction is not None:
            end["transaction"] = True
            if self._session.talk.has_failed_transaction:
                end["failed"] = True
        self.transport.write(_compose_lines(reply.lines) + f"{json.dumps(end)}\n".encode())


def _compose_lines(lines: Iterable[str]) -> bytes:
    # Calling json.dumps on the whole object would take three times as long.
    return "".join([f'{{"text": {json.dumps(line)}}}\n' for line in lines]).encode()


async def _read_request(session: Session, raw: bytes) -> dict[str, Any] | VerbReply:
    """Return the fields of a request that has console lines, or the reply to any other request."""
    try:
        request = json.loads(raw.decode("utf-8", "surrogatepass"))
        is_remote = session.talk.remote is not None
        if is_remote and not _IMPORT_REQUESTS.isdisjoint(request):
            return VerbReply(("this request works only on the node's machine",), REFUSED)
        session.talk.actor = _behind_sudo(session.talk.actor, str(request.get("sudo_user", "")))
        working_dir = str(request.get("cwd", ""))
        if "complete" in request:
            interface = str(request.get("door", session.talk.actor.interface))
            line = str(request["complete"])
            found = complete(
                session.table,
                session.talk.api,
                line,
                interface,
                working_dir,
                has_values=not is_remote,
            )
            return VerbReply(tuple(found))
        if "account" in request:
            name, password = str(request["account"]), str(request["password"])
            rules = tuple(request["rules"])
            talk = session.talk
            return await import_account(talk.api, talk.actor, name, password, rules)
        if "notes" in request:
            notes = msgspec.convert(request["notes"], dict[str, str])
            return await _add_notes(session.talk, notes, bool(request["replace"]))
        if "disabled" in request:
            rrsets = msgspec.convert(request["disabled"], list[DisabledRRset])
            return await _add_disabled(session.talk, str(request["zone"]), rrsets)
        line, arguments = str(request["line"]), [*map(str, request.get("arguments", ()))]
        if request.get("interactive") and not arguments:
            line = without_final_semicolon(session.table, line)
        waiting = [] if arguments else first_whole_lines(map(str, request.get("waiting", ())))
        session.talk.terminal = msgspec.convert(request.get("terminal"), Terminal | None)
    except ValueError, KeyError, TypeError, AttributeError, RecursionError:
        if session.talk.transaction is not None:
            session.talk.transaction.problems.append("a request could not be read")
        return VerbReply(('a request is one line: {"line": "…", "cwd": "…"}',), REFUSED)
    return {**request, "lines": [line, *waiting], "cwd": working_dir, "arguments": arguments}


def _behind_sudo(actor: Actor, user: str) -> Actor:
    """Return *actor* under the name of the *user* who has run ``sudo``. Only root is believed."""
    is_root = actor.rules is None and actor.name == "root"
    return replace(actor, name=user) if is_root and _USER_NAME.fullmatch(user) else actor


async def _add_disabled(talk: Conversation, zone: str, rrsets: list[DisabledRRset]) -> VerbReply:
    try:
        return reply_to(await add_disabled(talk.api, talk.actor, parse_name(zone), rrsets), zone)
    except ParseError as error:
        return VerbReply((f"{error}.",), REFUSED)


async def _add_notes(talk: Conversation, notes: dict[str, str], is_replacing: bool) -> VerbReply:
    with talk.api.store.snapshot() as snapshot:
        edits, warnings = plan_notes(snapshot, notes, is_replacing=is_replacing)
    if edits.operations:
        answer = await talk.api.store.change(talk.actor, edits)
        if not isinstance(answer, Done):
            return reply_to(answer, "notes")
    return VerbReply(tuple(warnings))


def _peer(transport: Any) -> tuple[int, str]:
    """Return the process id and the user at the other end, from the kernel (SO_PEERCRED)."""
    try:
        credentials = transport.socket.getsockopt(
            socket.SOL_SOCKET, socket.SO_PEERCRED, struct.calcsize("3i")
        )
        pid, uid, _ = struct.unpack("3i", credentials)
        return pid, user_name(uid)
    except OSError, AttributeError:
        return 0, ""


class ControlListener(Factory):
    """Listens on ``control.sock`` in the data directory, mode 0600."""

    noisy = False

    def __init__(self, reactor: Any, api: NodeApi, features: Features, data_dir: str):
        self.reactor = reactor
        self._api, self._features = api, features
        self._data_dir = data_dir
        self._open: set[ControlProtocol] = set()
        self.progress_every_s = SHOWN_EVERY_S
        self._port: Any = None
        self._path = contextlib.ExitStack()
        self.run: Callable[[Any], Deferred[Any]] = ensureDeferred

    def buildProtocol(self, addr: Any) -> ControlProtocol:  # noqa: N802
        """Return the protocol for a new connection."""
        return ControlProtocol(self)

    def start(self) -> None:
        """Start listening; raises twisted.internet.error.CannotListenError or OSError.

        The data directory's lock is held, so any existing socket file is stale and is removed.
        """
        with contextlib.suppress(FileNotFoundError):
            os.unlink(os.path.join(self._data_dir, NAME))
        self._announce()
        # The path is kept usable: Twisted removes the socket by the name that it was bound under.
        path = self._path.enter_context(path_to_bind(self._data_dir))
        # Twisted applies the mode with chmod after bind; the umask stops others from connecting in
        # between.
        old = os.umask(0o177)
        try:
            self._port = self.reactor.listenUNIX(path, self, backlog=64, mode=0o600)
        finally:
            os.umask(old)

    def _announce(self) -> None:
        launch = self._api.launch
        variable = launch.arguments.environment.get(DATA_DIR_VARIABLE, "")
        has_option = launch.arguments.data_dir is not None
        config = config_path(launch)
        announce(RunningNode(self._data_dir, launch.node.id, config, variable, has_option))
        self._path.callback(withdraw, self._data_dir)

    async def stop(self) -> None:
        """Stop listening, close all connections, and remove the socket file."""
        port, self._port = self._port, None
        for protocol in list(self._open):
            protocol.transport.loseConnection()
        if port is not None:
            await port.stopListening()
        self._path.close()

    def begin(self, protocol: ControlProtocol) -> Session | None:
        """Register a new connection and return its session; None if there are too many."""
        if len(self._open) >= CONNECTIONS_MAX:
            return None
        self._open.add(protocol)
        pid, user = _peer(protocol.transport)
        actor = self._api.helper_actors.get(pid) or Actor("ctl", user)
        return Session(Conversation(self._api, self._features, actor, interface="ctl"))

    def end(self, protocol: ControlProtocol) -> None:
        """Unregister a closed connection."""
        self._open.discard(protocol)
