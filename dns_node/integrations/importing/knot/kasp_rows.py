"""Prints the rows of Knot DNS's KASP database in hexadecimal. They hold no private keys.

This is a process of its own, because LMDB crashes on a damaged file.
"""

import sys

import lmdb


def print_rows(path: str) -> None:
    """Print the key and value of each row in the ``data.mdb`` at *path*."""
    with lmdb.open(path, subdir=False, readonly=True, lock=False, max_dbs=1) as environment:
        table = environment.open_db(b"keys_db", create=False)
        with environment.begin(db=table) as transaction:
            for key, value in transaction.cursor():
                sys.stdout.write(f"{key.hex()} {value.hex()}\n")


if __name__ == "__main__":
    print_rows(sys.argv[1])
