"""The response to an AXFR or IXFR request from one revision of the store."""

from collections.abc import Iterator
from typing import Final

import msgspec

from dns_node.diagnostics.errors import StoreError
from dns_node.dns.answer.closest_zone import served_zone
from dns_node.dns.zone.overlay import OverlayReader, seen_node
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.native_module import find_module
from dns_node.store.changed_zone import changed_rows
from dns_node.store.lmdb_snapshot import CHECKSUM_TAGS
from dns_node.store.reader import LmdbReader
from dns_node.transfers.differences import find_difference
from dns_node.transfers.outgoing import Record, add_opt, compose_messages, soa_record, zone_records
from dns_node.transports.framing import frame
from dns_node.wire.codes import HEADER_SIZE_OCTETS
from dns_node.wire.edns import Edns
from dns_node.wire.messages import Message
from dns_node.wire.names import end_of_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import IXFR, SOA
from dns_node.wire.soa import soa_serial
from dns_node.wire.transport import UDP

ROWS_AT_ONCE: Final = 5000
PART_OCTETS: Final = 1 << 20
UDP_OCTETS_MIN: Final = 512
OPT_OCTETS: Final = 11
DATAGRAM_REVISIONS_MAX: Final = 1000
"""Maximum number of revisions searched for an IXFR over UDP.  The source address may be spoofed,
and searching the whole history takes seconds."""


class TransferRequest(msgspec.Struct, frozen=True):
    """An AXFR or IXFR request, as raw *octets* and as the parsed *message*.

    *room_octets* is the maximum size of the single response datagram, or None for a stream
    transport.  *view_name* is the client's view.
    """

    octets: bytes
    message: Message
    room_octets: int | None = None
    view_name: str = ""

    @property
    def question(self) -> bytes:
        """The request's question section in wire format, exactly as the client sent it."""
        name_end = end_of_name(self.octets, HEADER_SIZE_OCTETS)
        return self.octets[HEADER_SIZE_OCTETS : name_end + 4]


class TransferResponse:
    """Builds the response to the transfer *request* from *snapshot*.

    *is_whole* is true if the whole zone is sent rather than a difference.  Raises StoreError if the
    zone no longer exists.
    """

    def __init__(self, snapshot: LmdbReader, request: TransferRequest):
        message = request.message
        assert message.question is not None
        self._snapshot, self._request, self._apex = snapshot, request, message.question.qname
        header = served_zone(snapshot, self._apex)
        if header is None:
            raise StoreError("the zone was removed meanwhile.")
        self._zone_id, self.serial = header.zone_id, header.serial
        self._overlay = header.overlay(request.view_name)
        self._records: list[Record] | None = None
        if message.question.qtype == IXFR:
            serial = soa_serial(message.authority[0].rdata)
            revisions_max = None if request.room_octets is None else DATAGRAM_REVISIONS_MAX
            self._records = find_difference(
                snapshot, self._apex, serial, revisions_max, request.view_name
            )
        self.is_whole = self._records is None

    def compose(self) -> Iterator[bytes]:
        """Yield the stream of length-prefixed response messages, in chunks of any size."""
        edns, is_first = self._request.message.edns, True
        for part in self._parts():
            if part and is_first and edns is not None:
                end = 2 + int.from_bytes(part[:2], "big")
                opt = Edns(UDP.size_octets_max, 0, edns.is_do, {})
                yield frame(add_opt(part[2:end], opt)) + part[end:]
            else:
                yield part
            is_first = is_first and not part

    def _parts(self) -> Iterator[bytes]:
        if self._request.room_octets is not None:
            yield self._datagram(self._request.room_octets)
        elif self._records is not None:
            yield from self._messages(self._records)
        else:
            yield from self._whole_zone()

    def _messages(self, records: list[Record]) -> Iterator[bytes]:
        request = self._request
        messages = compose_messages(request.message.message_id, request.question, records)
        return map(frame, messages)

    def _datagram(self, room_octets: int) -> bytes:
        """Return the IXFR reply for UDP: the changes if they fit in *room_octets*, or else only our
        SOA, which makes the client retry over TCP (RFC 1995 section 2)."""
        if self._records is not None and len(self._records) < room_octets:
            reply, *more = self._messages(self._records)
            if not more and len(reply) - 2 <= room_octets:
                return reply
        soa = (self._snapshot.node(self._zone_id, self._apex) or {})[SOA]
        return next(self._messages([soa_record(self._apex, soa)]))

    def _whole_zone(self) -> Iterator[bytes]:
        message_id, question = self._request.message.message_id, self._request.question
        native = getattr(find_module(), "ZoneTransfer", None)
        if native is None:
            seen = OverlayReader(self._snapshot, self._request.view_name)
            header = seen.zone(self._apex)
            assert header is not None
            yield from compose_whole_zone(seen, header.zone_id, self._apex, message_id, question)
            return
        transfer, snapshot = native(message_id, question), self._snapshot
        try:
            # The native core reads the base zone directly, unless there was another commit since.
            place = str(snapshot.path), snapshot.transaction_number(), self._zone_id
            if self._overlay is None and transfer.open(*place):
                if snapshot.has_checksums:
                    transfer.verify(CHECKSUM_TAGS["names"])
                while part := transfer.read(PART_OCTETS):
                    yield part
                return
            for rows in self._rows():
                yield transfer.add(rows)
            yield transfer.finish()
        except ValueError as error:
            raise snapshot.damage.report(str(error)) from error

    def _rows(self) -> Iterator[list[tuple[bytes, bytes]]]:
        """Yield the stored rows of the zone in batches, with the overlay of the client's view
        applied."""
        if self._overlay is None:
            return self._snapshot.stored_rows(self._zone_id, ROWS_AT_ONCE)
        rows = self._snapshot.walk(self._overlay.published_id)
        own = {owner: seen_node(None, row) or {} for owner, row in rows}
        return changed_rows(self._snapshot, self._zone_id, own)


def compose_whole_zone(
    snapshot: ZoneSnapshot, zone_id: int, apex: WireName, message_id: int, question: bytes
) -> Iterator[bytes]:
    """Yield the length-prefixed messages of an AXFR.  The native core produces the same octets."""
    records = zone_records(apex, snapshot.walk(zone_id))
    return map(frame, compose_messages(message_id, question, records))


def datagram_size_max(message: Message, signature_octets: int) -> int:
    """Return the maximum size of a UDP reply to *message*, leaving room for OPT and for a signature
    of up to *signature_octets*."""
    size = UDP_OCTETS_MIN
    if message.edns is not None:
        size = min(message.edns.payload_size_octets, UDP.size_octets_max) - OPT_OCTETS
    return size if message.tsig is None else size - signature_octets
