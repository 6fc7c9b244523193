"""The base of the clients: each sends a request to one node, and classifies the reply."""

import base64
import http.client
import select
import socket
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Any

import dns.edns
import dns.message
import dns.rcode
import dns.tsig
import dns.update

from dns_node.config.shared_settings import find_setting
from tests.chaos.linearizability.history import (
    ABSENT,
    FOREIGN,
    Change,
    Clause,
    Key,
    Kind,
    Read,
    Reply,
    Request,
    Result,
    Values,
)

TTL_S = 60
CONNECT_S = 2.0
REPLY_S = 20.0
"""Longer than a node takes to say that the outcome is unknown."""
STALE_HEADER, STALE_LINE = "DNS-Node-Stale", "MAY BE BEHIND:"

_NO_KEYS = "does not have the keys"
"""An edge may refuse any change of a signed zone for this reason, whatever the state is."""


@dataclass(frozen=True, slots=True)
class Target:
    """How to reach one node.  *tsig_keys* has the key for each view, and for "" that of the base
    zones."""

    address: str
    data_dir: str
    token: str
    tsig_keys: dict[str, dns.tsig.Key]


class NotSentError(Exception):
    """There is no connection, so the node can't have received the request."""


class Client:
    """Sends one request at a time, over a connection that it keeps."""

    def __init__(self, target: Target):
        self._target = target

    def send_all(self, requests: Sequence[Request]) -> list[Reply]:
        """Return the replies to *requests*, which must take effect in their order."""
        return [self.send(each) for each in requests]

    def send(self, request: Request) -> Reply:
        """Return the reply to *request*.  A fault is a result, not an exception."""
        try:
            reply = self._read(request) if isinstance(request, Read) else self._change(request)
        except NotSentError as error:
            self.close()
            return Reply(Result.NOT_SENT, str(error))
        except (OSError, http.client.HTTPException) as error:
            self.close()
            result = Result.NOT_MADE if isinstance(request, Read) else Result.UNKNOWN
            return Reply(result, f"no reply: {type(error).__name__}")
        if reply.result is Result.REFUSED and _NO_KEYS in reply.text:
            return replace(reply, result=Result.NOT_MADE)
        if reply.result is Result.DONE and request.keys[0].kind in (Kind.POOL, Kind.TSIG):
            # The model has neither the order of a pool's members nor the nonce of a sealed secret.
            return replace(reply, result=Result.ACCEPTED)
        return reply

    def close(self) -> None:
        """Close the connection; the next request opens another."""

    def _read(self, read: Read) -> Reply:
        raise NotImplementedError

    def _change(self, change: Change) -> Reply:
        raise NotImplementedError


# ---- values as the product writes them


def text_of(key: Key, value: int) -> str:
    """Return the address, the list item, the secret or the number that *value* stands for."""
    if key.kind is Kind.TSIG:
        return base64.b64encode(bytes([value]) * 32).decode()
    if key.kind is Kind.SETTING:
        return str(100 + value)
    return f"i{value}{key.suffix}" if key.kind is Kind.LIST else f"192.0.2.{value}"


def values_of(key: Key, texts: Iterable[str]) -> Values:
    """Return the values that *texts* stand for; the reverse of `text_of`."""
    known = {text_of(key, value): value for value in range(FOREIGN)}
    return frozenset(known.get(text, FOREIGN) for text in texts)


def texts_of(clause: Clause) -> list[str]:
    return [text_of(clause.key, value) for value in sorted(clause.values)]


def names_ttl(edit: Clause) -> bool:
    """Return whether the request for *edit* gives `TTL_S`. Other requests rely on the cluster's
    default, which is the same, so that the leader has to verify what the node has read."""
    return sum(edit.values) % 2 == 0


def setting_json(clause: Clause) -> Any:
    return int(texts_of(clause)[0]) if clause.values else find_setting(clause.key.name).default


def setting_values(key: Key, value: Any) -> Values:
    if key.kind is Kind.LIST:
        return values_of(key, (item for item in value if item.endswith(key.suffix)))
    return ABSENT if value == find_setting(key.name).default else values_of(key, [str(value)])


def is_closed(link: socket.socket) -> bool:
    """Return whether the node has closed an idle connection: nothing else makes it readable."""
    poll = select.poll()
    poll.register(link, select.POLLIN)
    return bool(poll.poll(0))
