"""The sessions that Pi-hole's clients get in exchange for a token."""

from collections.abc import Callable
from random import Random
from typing import Final, NamedTuple

from cachetools import TTLCache

from dns_node.features.accounts.accounts import SECRET_OCTETS, hash_of
from dns_node.features.accounts.login_limits import network_of

VALIDITY_S: Final = 300
"""The lifetime that clients are told. After a restart of the node, Homepage keeps sending its lost
session id for this long."""
GRACE_S: Final = 30
"""Added to the lifetime, because clients count it from the arrival of the reply."""
SESSIONS_MAX: Final = 1000
TOKEN_SESSIONS_MAX: Final = 50
"""Dashy logs in at every refresh and never logs out, which must not end the sessions of others."""


class _Session(NamedTuple):
    token: str
    network: str


class Sessions:
    """The open sessions, in this node's memory only. *seconds* is a monotonic clock."""

    def __init__(self, seconds: Callable[[], float], rng: Random):
        self._rng = rng
        self._open: TTLCache[str, _Session] = TTLCache(SESSIONS_MAX, VALIDITY_S + GRACE_S, seconds)
        """By the hash of the session id, the oldest first."""

    def begin(self, token: str, address: str) -> str:
        """Return the id of a new session that stands for *token* in requests from *address*."""
        own = [key for key, session in self._open.items() if session.token == token]
        if len(own) >= TOKEN_SESSIONS_MAX:
            self._open.pop(own[0], None)
        sid = self._rng.randbytes(SECRET_OCTETS).hex()
        self._open[hash_of(sid)] = _Session(token, network_of(address))
        return sid

    def token_of(self, sid: str, address: str) -> str:
        """Return the token of the session *sid*; '' unless it is open for *address*."""
        session = self._open.get(hash_of(sid))
        return session.token if session and session.network == network_of(address) else ""

    def end(self, sid: str) -> None:
        """End the session *sid*, if it is open."""
        self._open.pop(hash_of(sid), None)
