"""Damage to the simulated files of a node, which may be running or stopped."""

from dns_node.cluster.replication import write_ahead
from dns_node.cluster.replication.write_ahead import BLOCK_OCTETS, MARK_OCTETS
from dns_node.store.generation import current_generation, generation_path
from tests.simulation.cluster import Cluster
from tests.simulation.memory_file import File
from tests.simulation.memory_lmdb import Table

_MARK_AT = 4
_SEQUENCE_AT = _MARK_AT + MARK_OCTETS


class Damage:
    """Damages the disk of *node*."""

    def __init__(self, cluster: Cluster, node: str):
        self._cluster, self._rng = cluster, cluster.random
        self._host = cluster.hosts[node]
        self._disk = self._host.disk

    def store_row(self, name: bytes):
        """Change or remove a row in the store's table *name*."""
        directory = self._disk.directory
        path = generation_path(directory, current_generation(directory))
        if self._damage_row(self._disk.content(path, False).tables[name]):
            self._host.had_store_damage = True
            self._note(f"a row of {name.decode()} in the store")

    def journal_row(self, name: bytes, key: bytes = b""):
        """Change or remove the row *key*, or a random one, in the journal's table *name*."""
        if key := self._damage_row(self._journal_table(name), key):
            self._host.had_log_damage = True
            self._note(f"the row {key!r} of {name.decode()} in the journal")

    def whole_journal(self):
        """Leave nothing readable in the journal."""
        for table in map(self._journal_table, (b"log", b"meta")):
            for key, value in list(table.rows.items()):
                table.set(key, self._flip(value))
        self._overwrite(0, bytes(write_ahead.FILE_OCTETS))
        self._note("the whole journal")

    def record(self, *, is_last: bool):
        """Change the last record in the write-ahead file, or an earlier one.

        A last record without a trailer is left alone, because it can't be told from a torn one.
        """
        octets = self._file().octets
        mark = octets[:MARK_OCTETS]
        records, trailers = _find_blocks(octets, mark), _find_blocks(octets, mark[::-1])
        last = max(records, default=0)
        if last not in trailers or not any(mark):
            return
        number = last if is_last else last - self._rng.randint(1, 3)
        if offset := records.get(number):
            self._overwrite(offset, self._flip(octets[offset : offset + _MARK_AT]))
            self._note(f"record {number} of {last} in the write-ahead file")

    def _journal_table(self, name: bytes) -> Table:
        return self._disk.content(self._disk.directory / "journal", False).tables[name]

    def _file(self) -> File:
        return self._disk.files[self._disk.directory / "journal" / write_ahead.FILE_NAME]

    def _overwrite(self, offset: int, octets: bytes):
        file = self._file()
        file.octets = file.octets[:offset] + octets + file.octets[offset + len(octets) :]
        file.durable = file.octets
        self._host.had_log_damage = True

    def _damage_row(self, table: Table, key: bytes = b"") -> bytes:
        if not table.rows:
            return b""
        key = key or self._rng.choice(table.keys())
        is_removed = not table.rows[key] or self._rng.random() < 0.2
        table.set(key, None if is_removed else self._flip(table.rows[key]))
        return key

    def _flip(self, octets: bytes) -> bytes:
        changed = bytearray(octets)
        changed[self._rng.randrange(len(octets))] ^= 1 << self._rng.randrange(8)
        return bytes(changed)

    def _note(self, what: str):
        self._cluster.corruptions += 1
        self._cluster.note(f"{what} of {self._host.node} is damaged")


def _find_blocks(octets: bytes, mark: bytes) -> dict[int, int]:
    """Return the offsets of the blocks with *mark*, by sequence number."""
    return {
        int.from_bytes(octets[offset + _SEQUENCE_AT : offset + _SEQUENCE_AT + 8]): offset
        for offset in range(BLOCK_OCTETS, len(octets), BLOCK_OCTETS)
        if octets.startswith(mark, offset + _MARK_AT)
    }
