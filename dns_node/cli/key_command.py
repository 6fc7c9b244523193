"""``dns-node key``: exports and imports the keys that encrypt the cluster's secrets, so that the
secrets survive the loss of all nodes.

Only Raft voters hold these keys.
"""

import io
import os
import sys
from pathlib import Path

from dns_node.cluster.members.key_file import (
    FILE_OCTETS_MAX,
    SALT_SIZE_OCTETS,
    compose_key_file,
    open_key_file,
)
from dns_node.cluster.members.local_keys import read_keys, write_keys
from dns_node.cluster.operations.keyring import voters_keys
from dns_node.cluster.operations.sealing import NONCE_SIZE_OCTETS
from dns_node.config.secret_input import STANDARD_INPUT, SecretSpec, read_secret
from dns_node.diagnostics.errors import DnsNodeError, InputError, Problem
from dns_node.diagnostics.utf8 import decode_text_file
from dns_node.features.backups.awaited_key import NoKeyYetError, with_key
from dns_node.features.backups.backup import enclosed_keys
from dns_node.interfaces.console.ctl import run_ctl
from dns_node.store.backup_file import read_tail
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import Keyring
from dns_node.system.privileges import acting_as, service_user
from dns_node.system.world import World

PASSPHRASE = SecretSpec("passphrase", "--passphrase-file", "DNS_NODE_PASSPHRASE")
PASSPHRASE_LENGTH_MIN = 8


def export(
    world: World,
    data_dir: str,
    node: str,
    file: str,
    passphrase_file: str | None,
    user: str | None = None,
) -> list[str]:
    """Write the cluster's keys, encrypted with a passphrase, to the new file *file* (``-``:
    standard output), and record the export in the cluster. Return the lines to print.

    When run as root, *data_dir* is read as the configured *user*. Raises InputError if this node
    lacks the keys, the passphrase is too short, or *file* exists or can't be written.
    """
    keyring, cluster_uuid, keys = with_key(world.clock, lambda: _find_keys(data_dir, node, user))
    if file != STANDARD_INPUT and os.path.lexists(file):
        raise InputError([Problem(file, "exists already, and is not overwritten.")])
    passphrase = read_secret(PASSPHRASE, passphrase_file, is_new=True)
    if len(passphrase) < PASSPHRASE_LENGTH_MIN:
        what = f"The passphrase is shorter than {PASSPHRASE_LENGTH_MIN} characters."
        raise InputError([Problem("", what, "Use several random words.")])
    salt, nonce = world.rng.randbytes(SALT_SIZE_OCTETS), world.rng.randbytes(NONCE_SIZE_OCTETS)
    _write_new(file, compose_key_file(keys, cluster_uuid, passphrase, salt, nonce))
    output = io.StringIO()
    if run_ctl(data_dir, ["KEY-EXPORTED", keyring.voters], output, output, world=world) == 0:
        reminder = "New backups do not contain the key, so you need this file to restore them."
    else:
        reminder = f"No node runs here. To record the export, run KEY-EXPORTED {keyring.voters}"
    return [
        f"{file}: key {keyring.voters} of cluster {cluster_uuid}, encrypted with the passphrase.",
        "Store it away from the nodes, and keep the passphrase in a separate place.",
        reminder,
    ]


def _find_keys(data_dir: str, node: str, user: str | None) -> tuple[Keyring, str, dict[str, bytes]]:
    """Return the keyring, the cluster's uuid and its encryption keys by id. Raises InputError if
    this node does not have the keys."""
    directory = Path(data_dir)
    with acting_as(service_user(data_dir, user)):
        keyring, cluster_uuid, voters = _keyring_in(directory)
        keys = None if keyring is None else voters_keys(keyring, read_keys(directory))
    if keyring is not None and keys is not None:
        return keyring, cluster_uuid, keys
    is_awaited = keyring is None or node in voters
    what = "does not have the cluster key."
    hint = f"Run this on a voter ({', '.join(voters)}) while it runs."
    problems = [Problem(f"node {node}", what, hint)]
    raise NoKeyYetError(problems) if is_awaited else InputError(problems)


def import_keys(
    data_dir: str, file: str, passphrase_file: str | None, user: str | None = None
) -> list[str]:
    """Copy the key that the store in *data_dir* needs from *file*, an export or a backup, into that
    directory, acting as the configured *user*. Return the lines to print. Raises InputError if
    *file* does not contain that key."""
    directory, owner = Path(data_dir), service_user(data_dir, user)
    with acting_as(owner):
        keyring, cluster_uuid, _ = _keyring_in(directory)
    try:
        tail = read_tail(Path(file))
    except InputError:
        exported = read_exported(file, passphrase_file)
    else:
        exported = enclosed_keys(file, tail) if tail.manifest.cluster_key else {}
    if keyring is None or keyring.voters not in exported:
        what = f"does not contain the current key of cluster {cluster_uuid or '(none)'}."
        raise InputError([Problem(file, what, "Use a later export, or one of that cluster.")])
    key = {keyring.voters: exported[keyring.voters]}
    with acting_as(owner):
        write_keys(directory, read_keys(directory) | key)
    return [f"Key {keyring.voters} is in {data_dir}; a running node uses it within seconds."]


def read_exported(file: str, passphrase_file: str | None) -> dict[str, bytes]:
    """Decrypt an exported key *file*, and return the cluster's keys by id, with the current key
    last. Raises InputError if the file can't be read or decrypted."""
    try:
        with open(file, "rb") as opened:
            octets = opened.read(FILE_OCTETS_MAX)
    except OSError as error:
        what = f"cannot be read: {(error.strerror or str(error)).lower()}."
        raise InputError([Problem(file, what)]) from error
    octets = decode_text_file(octets, file).encode(errors="replace")
    return open_key_file(octets, read_secret(PASSPHRASE, passphrase_file), file)


def local_keys(data_dir: str) -> dict[str, bytes] | None:
    """Return the cluster keys of the node in *data_dir* by id, with the current key last; None if
    there is no node or it lacks the keys."""
    directory = Path(data_dir)
    try:
        with acting_as(service_user(data_dir, None)):
            keys = read_keys(directory)
            keyring = _keyring_in(directory)[0] if keys else None
    except DnsNodeError:
        return None
    return None if keyring is None else voters_keys(keyring, keys)


def _keyring_in(directory: Path) -> tuple[Keyring | None, str, list[str]]:
    """Return the store's keyring, the cluster's uuid and the ids of the voters. Raises StoreError
    if the store in *directory* can't be read."""
    reader = LmdbReader(directory)
    try:
        voters = [member.node for member in reader.members() if member.role == "voter"]
        return reader.keyring(), reader.cluster_uuid(), voters
    finally:
        reader.close()


def _write_new(file: str, octets: bytes) -> None:
    try:
        if file == STANDARD_INPUT:
            # Flush now: if the pipe is broken, the export must not count as successful.
            sys.stdout.write(octets.decode())
            sys.stdout.flush()
            return
        descriptor = os.open(file, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_NOFOLLOW, 0o600)
        with open(descriptor, "wb") as out:
            out.write(octets)
            out.flush()
            os.fsync(descriptor)
    except OSError as error:
        what = f"cannot be written: {(error.strerror or str(error)).lower()}."
        raise InputError([Problem(file, what)]) from error
