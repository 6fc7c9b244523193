"""``ctl`` on another machine: the control protocol on an upgraded HTTP connection."""

from collections.abc import Callable
from functools import partial
from typing import Any, Final

from twisted.internet.defer import Deferred, ensureDeferred
from twisted.internet.protocol import connectionDone
from twisted.python.failure import Failure

from dns_node.diagnostics.errors import StoreError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.interfaces.console.conversation import Conversation
from dns_node.interfaces.console.ctl_listener import ControlProtocol
from dns_node.interfaces.console.remote_account import RemoteAccount, SessionEndedError
from dns_node.interfaces.console.remote_node import PATH, PROTOCOL_NAME
from dns_node.interfaces.console.session import Session
from dns_node.interfaces.http.router import HttpReply
from dns_node.interfaces.http.searches import RequestLimiter
from dns_node.interfaces.http.tunnel import Tunnel
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call, Text
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.progress import SHOWN_EVERY_S
from dns_node.service.features import Features

CHECK_EVERY_S: Final = 30.0
"""Interval at which the token of an idle session is checked. Each request checks it too."""
IDLE_S: Final = 3600.0


def _token_only(call: Call) -> list[Need]:
    """Require a token, but no particular right: each verb checks its own."""
    if call.session:
        raise ActionError.of(Code.FORBIDDEN, "ctl requires a token, not a login session.")
    return []


class RemoteSessions:
    """Opens console sessions with the verbs of *features* for accounts."""

    def __init__(self, features: Features):
        self._features, self._reads = features, RequestLimiter()

    @action(f"GET {PATH}", Text, right=_token_only, may_lag=True)
    async def open_session(self, call: Call) -> HttpReply:
        """Switch the connection to the protocol of `dns-node ctl`. Only that program uses this
        request."""
        if call.headers.get("upgrade", "").lower() != PROTOCOL_NAME:
            what = "This request is for dns-node ctl, and lacks its header Upgrade."
            raise ActionError.of(Code.MALFORMED, what, "A proxy has to pass that header on.")
        account = RemoteAccount(call.api, call.actor, self._reads.run)
        talk = Conversation(call.api, self._features, call.actor, interface="ctl", remote=account)
        protocol = RemoteProtocol(_OneSession(talk), account)
        return HttpReply(101, b"", "", (("Upgrade", PROTOCOL_NAME),), protocol=protocol)


class _OneSession:
    """The `ctl_listener.Host` of one connection."""

    def __init__(self, talk: Conversation):
        self._talk, self.reactor, self.progress_every_s = talk, talk.api.reactor, SHOWN_EVERY_S
        self.run: Callable[[Any], Deferred[Any]] = ensureDeferred

    def begin(self, protocol: ControlProtocol) -> Session:
        """Return the session."""
        return Session(self._talk)

    def end(self, protocol: ControlProtocol) -> None:
        """Do nothing, because the HTTP listener keeps track of the connections."""


class RemoteProtocol(ControlProtocol):
    """The control protocol for an *account*, whose requests take turns with those of HTTP."""

    transport: Tunnel
    _timer: Any = None

    def __init__(self, host: _OneSession, account: RemoteAccount):
        super().__init__(host)
        self._account, self._idle_s = account, 0.0

    def connectionMade(self) -> None:  # noqa: N802
        """Start the session, and its timer."""
        super().connectionMade()
        self._timer = self._interface.reactor.callLater(CHECK_EVERY_S, self._check_idle)

    def connectionLost(self, reason: Failure = connectionDone) -> None:  # noqa: N802
        """End the session, and its timer."""
        if self._timer.active():
            self._timer.cancel()
        super().connectionLost(reason)

    async def _serve(self, session: Session, raw: bytes) -> None:
        await self.transport.take_turn(partial(self._serve_account, session, raw))
        self._idle_s = 0.0
        if not self._waiting and session.talk.transaction is None:
            self.transport.release_input()

    async def _serve_account(self, session: Session, raw: bytes) -> None:
        try:
            session.talk.actor = self._account.authenticate()
        except (SessionEndedError, StoreError) as error:
            self.close(str(error))
            return
        await super()._serve(session, raw)

    def _check_idle(self) -> None:
        self._timer = self._interface.reactor.callLater(CHECK_EVERY_S, self._check_idle)
        if self._is_busy and self._file_lines is None:
            return
        self._idle_s += CHECK_EVERY_S
        try:
            self._account.authenticate()
        except (SessionEndedError, StoreError) as error:
            self.close(str(error))
            return
        if self._idle_s >= IDLE_S:
            self.close("The session has ended, because it was idle for an hour.")
