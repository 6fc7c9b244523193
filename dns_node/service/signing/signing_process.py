"""Helper processes that sign a large zone: one reader, and one signer per CPU.

The reader reads the zone from the store and distributes its parts to the signers. Each process gets
its parameters as JSON in the environment (see `system.process`)::

    {"parent": PID, "store": "/…"}

*store* is the LMDB environment for the reader, and '' for a signer. The private keys are sent on
standard input (`signing_messages`).
"""

import os
import sys
from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import IO, Final

from dns_node.config.budget import read_budget
from dns_node.dns.dnssec.signing import Signer, keyless_signer
from dns_node.dns.zone.node_row import FLAG_NSEC3, compose_node, parse_node, parse_owner_key
from dns_node.dns.zone.nsec_chain import SignedZone, without_signing
from dns_node.dns.zone.zone_parts import (
    denial_owner,
    join_hashes,
    sign_chain,
    sign_part,
    split_zone,
)
from dns_node.service.keys.zone_keys import own_rrsets, parse_keys
from dns_node.service.signing.signature_life import lifetime_for
from dns_node.service.signing.signing_messages import (
    Begun,
    Part,
    Signed,
    SigningProcess,
    SigningRequest,
    encode_slices,
    read_message,
    write_message,
)
from dns_node.store.changed_zone import changed_rows
from dns_node.store.lmdb_snapshot import LmdbSnapshot, Tables
from dns_node.store.reader import LmdbReader
from dns_node.system.process import init_helper
from dns_node.system.world import World
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import SOA

NICENESS: Final = 10
"""Signing runs at a lower priority than answering queries, unless the zone has only one part. On a
busy machine, that priority would stretch a second of work to half a minute."""
PART_NAMES: Final = 500
PROCESSES_MAX: Final = 32
PROCESS_MIB: Final = 128
"""Memory to allow for each signing process, with a margin for the workers and their caches."""
CHAIN_OCTETS_MAX: Final = 32 * 1024
"""Maximum size of a slice of NSEC3 records. They are slower to write than other rows, and other
changes wait meanwhile."""

_Row = tuple[bytes, bytes]


class PartSigner:
    """Signs batches of names of the zone described by *order*."""

    def __init__(self, order: SigningRequest):
        self._apex, self._apex_node = order.apex, parse_node(order.apex_row)
        self._keys = parse_keys(order.keys) if order.keys else None
        keys = self._keys.signing if self._keys else ()
        lifetime = lifetime_for(self._apex_node[SOA])
        self._signer = Signer(order.apex, keys, order.now, lifetime, is_afresh=order.is_afresh)

    def sign(self, part: Part) -> Signed:
        """Return the rows of *part*, signed."""
        if part.is_chain:
            assert part.following is not None
            entries = [(entry, parse_node(row) if row else {}) for entry, row in part.rows]
            assert self._keys is not None
            chain = sign_chain(
                self._signer, self._apex_node, entries, part.following[0],
                has_opt_out=self._keys.has_opt_out,
            )  # fmt: skip
            return Signed(len(entries), list(encode_slices(chain, CHAIN_OCTETS_MAX)))
        nodes = dict(map(_parse_row, part.rows))
        if self._keys is None:
            plain = ((owner, without_signing(node)) for owner, node in nodes.items())
            kept = {owner: node for owner, node in plain if node}
            return Signed(len(nodes), list(encode_slices(kept)))
        following = None if part.following is None else _parse_row(part.following)
        own = own_rrsets(self._apex, self._keys)
        signed, hashes = sign_part(
            self._signer, own, self._apex_node, nodes, following,
            is_hashed=self._keys.is_hashed, has_opt_out=self._keys.has_opt_out,
        )  # fmt: skip
        return Signed(len(nodes), list(encode_slices(signed)), hashes)


def _parse_row(row: _Row) -> tuple[WireName, Node]:
    return parse_owner_key(row[0]), parse_node(row[1])


class ZoneReader:
    """Reads the zone named in *order* from *snapshot* and splits it into parts."""

    def __init__(self, snapshot: LmdbSnapshot, order: SigningRequest):
        self._snapshot, self._order = snapshot, order
        self._changed: dict[WireName, Node] = {
            owner: parse_node(row) if row else {} for owner, row in order.changed.items()
        }
        self._zone = SignedZone(
            snapshot, order.zone_id, keyless_signer(order.apex), self._changed, ()
        )

    def parts(self) -> Iterator[Part]:
        """Yield the zone's rows in parts, omitting NSEC3 records, which are regenerated."""
        for rows, following in split_zone(self._rows(), PART_NAMES, self._is_member):
            yield Part(rows, following)

    def _rows(self) -> Iterator[_Row]:
        for some in changed_rows(self._snapshot, self._order.zone_id, self._changed):
            for key, row in some:
                # Skip rows whose only RRset is an NSEC3 record.
                if not (row[0] & FLAG_NSEC3 and row[2:4] == b"\0\1"):
                    yield key[4:], row

    def _is_member(self, row: _Row) -> bool:
        return self._zone.is_member(parse_owner_key(row[0]))

    def chain(self, entries: list[bytes]) -> Iterator[Part]:
        """Yield the NSEC3 chain *entries* in parts, each entry with its existing row, if any."""
        snapshot, order = self._snapshot, self._order
        for at in range(0, len(entries), PART_NAMES):
            rows = []
            for entry in entries[at : at + PART_NAMES]:
                owner = denial_owner(entry, order.apex)
                is_changed = owner in self._changed
                known = self._changed[owner] if is_changed else snapshot.node(order.zone_id, owner)
                rows.append((entry, compose_node(owner, known) if known else b""))
            after = entries[(at + PART_NAMES) if at + PART_NAMES < len(entries) else 0]
            yield Part(rows, (after, b""), is_chain=True)


def sign_in_parallel(processes: list[SigningProcess], parts: Iterable[Part]) -> Iterator[Signed]:
    """Distribute *parts* over *processes*, one part per process at a time, and yield the results in
    the original order."""
    waiting, busy = deque(processes), deque[SigningProcess]()
    for part in parts:
        if not waiting:
            yield _take(busy[0])
            waiting.append(busy.popleft())
        busy.append(waiting.popleft())
        busy[-1].give(part)
    for process in busy:
        yield _take(process)


def _take(process: SigningProcess) -> Signed:
    signed = process.take(Signed)
    assert signed is not None, "signers outlive the reader"
    return signed


def read_zone(world: World, store: str, order: SigningRequest, output: IO[bytes]) -> None:
    """Read the zone from *store*, sign it in child processes, and write the results to *output*."""
    tables = Tables(Path(store), may_write=False)
    view = LmdbReader.over(lambda: tables)
    apex_node = view.node(order.zone_id, order.apex)
    assert apex_node is not None, "the node has checked that the zone exists"
    order.apex_row = order.changed.get(order.apex) or compose_node(order.apex, apex_node)
    write_message(output, Begun(view.revision()))
    budget = read_budget()
    affordable = min(budget.processors, budget.processes_in_memory(PROCESS_MIB))
    number = min(affordable, PROCESSES_MAX, order.names // PART_NAMES + 1)
    reader, hashes = ZoneReader(view, order), list[bytes]()
    order.changed = {}  # The signers receive the changes within their parts.
    processes = [SigningProcess(world, order) for _ in range(number)]
    for signed in sign_in_parallel(processes, reader.parts()):
        hashes += signed.hashes
        signed.hashes = []
        write_message(output, signed)
    for signed in sign_in_parallel(processes, reader.chain(join_hashes(hashes))):
        write_message(output, signed)
    for process in processes:
        process.stop()


def main(world: World) -> int:
    """Serve one signing request from standard input; return the exit status."""
    start = init_helper("dns-sign")
    order = read_message(sys.stdin.buffer, SigningRequest)
    if order is None:
        return 1
    if start["store"]:
        if order.names > PART_NAMES:
            os.nice(NICENESS)
        read_zone(world, start["store"], order, sys.stdout.buffer)
        return 0
    signer = PartSigner(order)
    with suppress(BrokenPipeError):
        while (part := read_message(sys.stdin.buffer, Part)) is not None:
            write_message(sys.stdout.buffer, signer.sign(part))
    return 0


if __name__ == "__main__":
    sys.exit(main(World()))
