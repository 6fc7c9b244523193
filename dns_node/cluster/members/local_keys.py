"""The file in which a node keeps its cluster keys."""

from collections.abc import Mapping
from pathlib import Path

from dns_node.cluster.operations.sealing import compose_keys, parse_keys
from dns_node.store.file_repair import read_from_disk, replace_damaged
from dns_node.store.private_files import save_file

FILE_NAME = "cluster.keys"


def read_keys(directory: Path) -> dict[str, bytes]:
    """Return the keys in *directory* by id, the newest last; {} when there are none.  Raises
    InputError when they can't be read."""
    return parse_keys(read_from_disk(directory / FILE_NAME) or b"")


def write_keys(directory: Path, keys: Mapping[str, bytes]) -> None:
    """Write the file with *keys* (mode 0600) durably, after setting a malformed one aside. Raises
    InputError."""
    path = directory / FILE_NAME
    old = read_from_disk(path)
    if old is None or is_well_formed(old):
        save_file(path, compose_keys(keys))
    else:
        replace_damaged(path, compose_keys(keys))


def is_well_formed(octets: bytes) -> bool:
    """Return whether *octets* are an undamaged file of keys."""
    return octets == compose_keys(parse_keys(octets))
