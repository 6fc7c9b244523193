"""Fetching a block list from the web."""

import zlib
from http import HTTPStatus
from typing import Final

from dns_node.resolver.policy.name_lists import decode_list
from dns_node.transports.http.client import fetch

TIMEOUT_S: Final = 30.0
SECONDS_MAX: Final = 300.0
OCTETS_MAX: Final = 256 << 20
CUT_OFF: Final = "the connection ended before the download was complete"


def fetch_list(url: str, version: str) -> tuple[str, str] | None:
    """Download the block list at *url*. Return its text and its ETag, or None if the ETag still
    equals *version*.

    Raises OSError if the download fails, ValueError if the list is too large, and zlib.error if it
    can't be decompressed.
    """
    headers = {"User-Agent": "dns-node", "Accept-Encoding": "gzip"}
    if version:
        headers["If-None-Match"] = version
    reply = fetch(
        url, headers, timeout_s=TIMEOUT_S, total_s=SECONDS_MAX, size_octets_max=OCTETS_MAX,
        uses_proxy=True, follows_redirects=True,
    )  # fmt: skip
    if reply.status == HTTPStatus.NOT_MODIFIED:
        return None
    if not 200 <= reply.status < 300:
        raise OSError(f"{reply.status} {reply.reason}")
    if reply.is_cut:
        raise OSError(CUT_OFF)
    octets = reply.body
    if reply.headers.get("Content-Encoding") == "gzip":
        packed = zlib.decompressobj(31)
        octets = packed.decompress(octets, OCTETS_MAX + 1)
        if not packed.eof and len(octets) <= OCTETS_MAX:
            raise OSError(CUT_OFF)
    if len(octets) > OCTETS_MAX:
        raise ValueError(f"it is larger than {OCTETS_MAX >> 20} MiB")
    return decode_list(octets), reply.headers.get("ETag", "")
