"""Signed requests and their replies (TSIG, RFC 8945 sections 5.2 and 5.3)."""

from collections.abc import Mapping

from dns_node.diagnostics.errors import WireError
from dns_node.dns.answer.edns import compose_opt
from dns_node.dns.answer.query import parse
from dns_node.wire import tsig
from dns_node.wire.codes import BADTIME, BADTRUNC, CD, OPCODE_MASK, QR, RD
from dns_node.wire.rrset import WireName
from dns_node.wire.tsig import FUDGE_S, Key, Tsig, TsigError


class ReplySigner:
    """Signs the messages that answer one request with *key*, in their order (section 5.3.1)."""

    def __init__(self, key: Key, request_mac: bytes):
        self.key, self._mac = key, request_mac
        self._is_continuation = False

    def sign(self, octets: bytes, now_s: int) -> bytes:
        """Return the next message with its TSIG record."""
        signed, self._mac = tsig.sign(
            octets, self.key, now_s, earlier_mac=self._mac, is_continuation=self._is_continuation
        )
        self._is_continuation = True
        return signed


class BadSignature(Exception):
    """The TSIG signature of a request is invalid.  *reply* is the error response for the client,
    and *reason* the explanation for the operator.  *key_name* is the request's key name, or None if
    it is unreadable."""

    def __init__(self, reply: bytes, reason: str, key_name: WireName | None = None):
        super().__init__(reason)
        self.reply, self.reason, self.key_name = reply, reason, key_name


def check_signature(
    octets: bytes, keys: Mapping[WireName, Key], now_s: int, found: Tsig | None = None
) -> ReplySigner:
    """Verify the TSIG of the request *octets* and return a signer for its replies.

    The request must be accepted by `query.parse` and end with a TSIG record. *found* is the result
    of `find_tsig`, if the caller has it already. Raises BadSignature.
    """
    try:
        found = found or tsig.find_tsig(octets)
        key = keys.get(found.key_name)
        tsig.check(octets, found, key, now_s)
    except TsigError as error:
        assert found is not None
        reply = _add_error(_compose_reply(octets, error.rcode), found, key, error.error, now_s)
        raise BadSignature(reply, str(error), found.key_name) from None
    except WireError as error:
        raise BadSignature(_compose_reply(octets, error.rcode), str(error)) from None
    assert key is not None, "check refuses unknown keys"
    return ReplySigner(key, found.mac)


def _compose_reply(octets: bytes, rcode: int) -> bytes:
    """Return an error reply with *rcode* to the request *octets*. It contains only the question as
    it was sent, and an OPT record if the request had one."""
    query = parse(octets)
    opt = b"" if query.edns is None else compose_opt(query.edns, rcode)
    flags = QR | query.flags & (OPCODE_MASK | RD | CD) | rcode
    counts = (1 if query.question else 0) << 48 | (1 if opt else 0)
    header = query.message_id << 80 | flags << 64 | counts
    return header.to_bytes(12, "big") + query.question + opt


def _add_error(reply: bytes, found: Tsig, key: Key | None, error: int, now_s: int) -> bytes:
    """Return *reply* with the TSIG record for *error*.  It is signed if the key and the MAC of the
    request were right (section 5.3.2)."""
    if key is None or error not in (BADTIME, BADTRUNC):
        message_id = int.from_bytes(reply[:2], "big")
        record = Tsig(
            found.key_name, found.algorithm, found.signed_at_s, FUDGE_S, b"", message_id, error
        )
        return tsig.append_tsig(reply, record)
    at_s, other = now_s, b""
    if error == BADTIME:
        # The client's own time is signed, so that it accepts the reply and learns ours.
        at_s, other = found.signed_at_s, now_s.to_bytes(6, "big")
    return tsig.sign(reply, key, at_s, earlier_mac=found.mac, error=error, other=other)[0]
