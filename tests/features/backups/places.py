"""Data directories for the tests of backup, restore and recover."""

from contextlib import contextmanager
from hashlib import sha256

from msgspec.structs import replace

from dns_node.cluster.members.identity import NodeIdentity, replace_identity
from dns_node.cluster.members.key_file import compose_key_file
from dns_node.cluster.members.local_keys import write_keys
from dns_node.cluster.members.node_key import open_key
from dns_node.cluster.operations.members import FormCluster
from dns_node.cluster.operations.sealing import authentication_key
from dns_node.cluster.replication.journal_reconciliation import reconcile_journal
from dns_node.cluster.replication.recovery_journal import begin_journal
from dns_node.cluster.replication.store_machine import StoreMachine
from dns_node.features.backups import backup
from dns_node.features.backups import restore as restoring
from dns_node.features.backups.backup import back_up
from dns_node.features.backups.restore import FirstNode
from dns_node.store.audit import audit
from dns_node.store.backup_file import compose_tail, read_tail
from dns_node.store.layout import STORE_SCHEMA
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import Member
from tests.cluster.operations.commands import Store
from tests.cluster.operations.keyrings import first_keyring, first_keys
from tests.cluster.replication.test_journal import open_journal
from tests.worlds import WORLD

CLUSTER = "the-old-cluster"
KEYS = first_keyring()[1]
"""The keys of the old cluster, including the voters' key."""
VOTERS_KEY = first_keyring()[0].voters
MEMBERS = tuple(Member(n, f"key-{n}", "voter", f"127.0.0.1:432{n}") for n in "012")


def form(store):
    """Make *store* that of a cluster of three, with keys."""
    store.do(FormCluster(CLUSTER, MEMBERS), first_keys())


@contextmanager
def store_in(directory, schema=STORE_SCHEMA):
    """Yield a store of a formed cluster in *directory*, which is closed at the end."""
    directory.mkdir(exist_ok=True)
    store = Store(directory)
    store.schema = schema
    form(store)
    write_keys(directory, KEYS)
    try:
        yield store
    finally:
        store.close()


def make_node(directory, node="0"):
    """Add identity and journal to the store in *directory*, as beside a stopped node."""
    replace_identity(directory, NodeIdentity(CLUSTER, node))
    open_key(directory, WORLD.rng)
    with reading(directory) as snapshot:
        index, term = snapshot.applied()
    begin_journal(directory, node, max(index, 2), term, WORLD.rng)


def backup_of(directory, file):
    """Back up the stopped store in *directory*; return the file."""
    back_up(str(directory), "0", str(file), world=WORLD)
    return file


def altered(file, change, keys=KEYS):
    """Make the backup *file* one of a damaged store, as release 1.2.0 would write it; return it.
    *change(octets)* returns the damaged store."""
    manifest = read_tail(file).manifest
    octets = change(file.read_bytes()[: manifest.size_octets])
    digest = sha256(octets).hexdigest()
    manifest = replace(manifest, size_octets=len(octets), sha256=digest, chunks=(digest,))
    file.write_bytes(octets + compose_tail(manifest, authentication_key(keys[manifest.key])))
    return file


def verify(file):
    """Verify the backup *file* with the keys of the old cluster; return the report."""
    return backup.verify(str(file), {VOTERS_KEY: KEYS[VOTERS_KEY]})


def restore(file, where, as_of, keys=KEYS, *, is_forced=False):
    """Restore as the command does with the voters' key of the old cluster, or with --unverified."""
    keys = keys and {VOTERS_KEY: keys[VOTERS_KEY]}
    return restoring.restore(
        str(file), where, as_of, keys, world=WORLD, is_unverified=not keys, is_forced=is_forced
    )


def exported(folder):
    """Write the exported key of the old cluster; return the options that name it."""
    keys = {VOTERS_KEY: KEYS[VOTERS_KEY]}
    octets = compose_key_file(keys, CLUSTER, "correct horse", bytes(16), bytes(12), log2_n=10)
    (folder / "exported").write_bytes(octets)
    (folder / "passphrase").write_text("correct horse\n")
    return "--key", folder / "exported", "--passphrase-file", folder / "passphrase"


def place(directory, **options):
    """Return a FirstNode for node 0 in *directory*."""
    return FirstNode("0", str(directory), "127.0.0.1:4321", **options)


@contextmanager
def reading(directory):
    """Yield a view of the store in *directory*."""
    reader = LmdbReader(directory)
    try:
        yield reader
    finally:
        reader.close()


@contextmanager
def starting(directory):
    """Yield (store machine, journal) opened as a node does at its start; StoreError if it would
    refuse."""
    machine = StoreMachine(directory)
    try:
        journal = open_journal(directory / "journal")
        try:
            reconcile_journal(journal, machine)
            yield machine, journal
        finally:
            journal.close()
    finally:
        machine.close()


def is_sound(directory):
    """Assert that every row of the store is accounted for."""
    with reading(directory) as snapshot:
        assert audit(snapshot) == []
    return True
