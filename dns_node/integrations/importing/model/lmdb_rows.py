"""Reads the rows of another nameserver's LMDB database, without writing to its directory.

LMDB trusts the pages of a file, and the file may be damaged or uploaded. So an unprivileged process
reads it, by running this module as a script.
"""

import os
import stat
import sys
from typing import IO, Final, cast

import lmdb
import msgspec

from dns_node.features.backups.untrusted_reader import give_up_rights
from dns_node.system.process import start_isolated

SIZE_OCTETS_MAX: Final = 1 << 30
_ATTEMPTS: Final = 5

Rows = list[tuple[bytes, bytes]]


def read_rows(path: str, table: str = "") -> Rows:
    """Return the keys and values of *table* ('' for the main one) in the ``data.mdb`` at *path*.
    Raises OSError if the file can't be opened, and ValueError if it can't be read."""
    # O_NONBLOCK: opening a named pipe must not wait for a writer.
    with open(os.open(path, os.O_RDONLY | os.O_NONBLOCK), "rb") as file:
        status = os.fstat(file.fileno())
        if not stat.S_ISREG(status.st_mode) or status.st_blocks * 512 > SIZE_OCTETS_MAX:
            raise ValueError("it is not a regular file of at most 1 GiB")
        with start_isolated(__name__, file.fileno(), table) as process:
            output = cast(IO[bytes], process.stdout).read(min(status.st_size, SIZE_OCTETS_MAX))
            process.kill()
    try:
        return msgspec.msgpack.decode(output, type=Rows)
    except msgspec.DecodeError:
        raise ValueError("it is damaged, or changes faster than it can be read") from None


def _write_rows(descriptor: int, table: str) -> None:
    path = f"/proc/self/fd/{descriptor}"
    environment = lmdb.open(path, subdir=False, readonly=True, lock=False, max_dbs=1)
    give_up_rights(os.fstat(descriptor).st_size)
    database = environment.open_db(table.encode(), create=False) if table else None
    for _ in range(_ATTEMPTS):
        # Without the lock file, a running server may reuse the pages that are being read.
        before = environment.info()["last_txnid"]
        with environment.begin(db=database) as transaction:
            rows = list(transaction.cursor())
        if environment.info()["last_txnid"] == before:
            sys.stdout.buffer.write(msgspec.msgpack.encode(rows))
            return


if __name__ == "__main__":
    _write_rows(int(sys.argv[1]), sys.argv[2])
