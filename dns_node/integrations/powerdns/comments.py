"""Keeps comments with their records.

PowerDNS-Admin pairs the nth comment of an RRset with its nth record. The store sorts records, so
each comment names the record that was at its position when it was written.
"""

from collections.abc import Iterable, Sequence
from itertools import chain, repeat
from typing import Final
from zlib import crc32

from msgspec.structs import replace

from dns_node.cluster.operations.note_values import Comment

_BLANK: Final = Comment("", "", 0)


def _checksum(rdata: bytes) -> str:
    return f"{crc32(rdata):08x}"


def paired(comments: Iterable[Comment], rdatas: Iterable[bytes]) -> tuple[Comment, ...]:
    """Return *comments*, each naming the record at its position in the canonical *rdatas*."""
    records = chain(map(_checksum, rdatas), repeat(""))
    return tuple(replace(each, record=next(records)) for each in comments)


def in_pairs(
    comments: Sequence[Comment], rdatas: Sequence[bytes]
) -> tuple[list[Comment], list[bytes]]:
    """Order *comments* and *rdatas* so that each comment has the position of its record.

    Comments on removed records come after the last record's position. If no comment has its record
    any more, they all count as comments on the RRset.
    """
    named = {each.record for each in comments}
    own = {checksum: rdata for rdata in rdatas if (checksum := _checksum(rdata)) in named}
    if not own or len(rdatas) == len(named - {""}) == 1:
        return list(comments), list(rdatas)
    free = [rdata for rdata in rdatas if own.get(_checksum(rdata)) != rdata]
    pairs, rest = {}, []
    for comment in comments:
        if comment.record in own:
            pairs[own.pop(comment.record)] = comment
        elif free and not comment.record:
            pairs[free.pop(0)] = comment
        elif comment.content or not comment.record:
            rest.append(comment)
    padding = [_BLANK] * len(free) if rest else []
    return [*pairs.values(), *padding, *rest], [*pairs, *free]
