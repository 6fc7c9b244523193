"""The request of an HTTP check, and what its reply means (RFC 9112).  Pure.

A reason never quotes the reply: people who may read the zone see it.
"""

import re
from typing import Final

from dns_node.control.pools.votes import Result
from dns_node.dns.zone.pool import CheckedUrl, PoolCheck

REPLY_OCTETS_MAX: Final = 64 * 1024
"""So much of a reply is read, with its header."""

_STATUS: Final = re.compile(rb"HTTP/1\.\d ([1-5]\d\d)[ \r\n]")
_HEADER_END: Final = re.compile(rb"\n\r?\n")
_CHUNKED: Final = re.compile(rb"\ntransfer-encoding:[ \t]*chunked", re.IGNORECASE)
_LENGTH: Final = re.compile(rb"\ncontent-length:[ \t]*(\d{1,18})", re.IGNORECASE)
_CHUNK: Final = re.compile(rb"(?:\r?\n)?([0-9a-fA-F]{1,8})[^\n]{0,200}\n")
_STATUS_OCTETS: Final = len("HTTP/1.1 200 ")


def compose_request(url: CheckedUrl) -> bytes:
    """Return the request for *url*."""
    return (
        f"GET {url.target} HTTP/1.1\r\nHost: {url.authority}\r\nUser-Agent: dns-node pool check\r\n"
        "Accept: */*\r\nAccept-Encoding: identity\r\nConnection: close\r\n\r\n"
    ).encode()


def judge_reply(check: PoolCheck, octets: bytes) -> Result | None:
    """Return the result of *check* for a reply that begins with *octets*; None if it depends on
    what follows."""
    start = 0
    while True:
        found = _STATUS.match(octets, start)
        if found is None:
            is_short = len(octets) - start < _STATUS_OCTETS
            return None if is_short else Result("down", "the reply is not HTTP")
        status, end = int(found[1]), _HEADER_END.search(octets, start)
        if status >= 200 and not (status in check.status if check.status else status < 300):
            return Result("down", f"status {status}")
        if end is None:
            return None
        if status >= 200:
            break
        start = end.end()  # An interim reply (RFC 9110 section 15.2).
    body, is_whole = _read_body(octets[start : end.start()], octets[end.end() :])
    if check.text.encode() in body:
        return Result("up")
    return Result("down", "the reply lacks the text") if is_whole else None


def judge_end(check: PoolCheck, octets: bytes, why: str) -> Result:
    """Return the result when nothing follows *octets*; *why* is the reason if there are none."""
    octets = octets[:REPLY_OCTETS_MAX]
    if result := judge_reply(check, octets):
        return result
    if not octets:
        return Result("down", why)
    has_body = check.text and _HEADER_END.search(octets)
    return Result("down", "the reply lacks the text" if has_body else "the reply is incomplete")


def _read_body(header: bytes, rest: bytes) -> tuple[bytes, bool]:
    """Return the body so far, and whether that is all of it."""
    if not _CHUNKED.search(header):
        length = _LENGTH.search(header)
        return (rest[: int(length[1])], len(rest) >= int(length[1])) if length else (rest, False)
    parts, at = list[bytes](), 0
    while chunk := _CHUNK.match(rest, at):
        at = chunk.end() + int(chunk[1], 16)
        if at == chunk.end():
            return b"".join(parts), True
        parts.append(rest[chunk.end() : at])
    return b"".join(parts), False
