"""Short commands load only what they use. They run in new interpreters here, as they do for users,
because only those import lazily and fork their helpers."""

import json
import os
import socket
import subprocess
import sys

import pytest

from dns_node.cli.subcommands import COMMANDS
from dns_node.features.backups.backup import HAS_KEY
from dns_node.store.lmdb_snapshot import SUSPECT
from tests.cluster.operations.commands import add, candidates
from tests.features.backups.places import is_sound, store_in, verify
from tests.fork_server import ROOT
from tests.other_user import nobody, reachable_folder

LISTING_MODULES = """
import sys
from dns_node.__main__ import main
try:
    sys.exit(main())
finally:
    print("\\n", *sys.modules, file=sys.stderr)
"""
HEAVY = {"OpenSSL", "aioquic", "asyncio", "cryptography", "dns", "lmdb", "prompt_toolkit",
         "pysyncobj", "twisted", "dns_node.config.schema", "dns_node.service.features"}  # fmt: skip
ADDRESS = bytes((203, 0, 113, 77))


def run(*words):
    """Return the exit status of a command, its output, and the names of its modules."""
    command = sys.executable, "-c", LISTING_MODULES, *map(str, words)
    done = subprocess.run(command, capture_output=True, text=True, cwd=ROOT, input="", timeout=60)
    return done.returncode, done.stdout, set(done.stderr.splitlines()[-1].split())


def store_with_record(directory):
    with store_in(directory) as store:
        store.do(add("www.example.com A 203.0.113.77"), candidates=candidates("example.com"))
    return directory


@pytest.mark.parametrize("line", ["--version", *(f"{name} --help" for name in COMMANDS)])
def test_help_and_version_load_nothing_heavy(line):
    status, output, modules = run(*line.split())
    assert status == 0 and output
    assert modules & HEAVY <= ({"dns"} if line.startswith("query") else set())


def test_ctl_loads_nothing_heavy(tmp_path):
    status, _, modules = run("ctl", "--data-dir", tmp_path, "STATUS")
    assert (status, modules & HEAVY) == (3, set())
    assert "dns_node.interfaces.console.line_reader" not in modules


def test_check_loads_only_the_configuration():
    status, _, modules = run("check", "-c", "dns-config.json")
    assert (status, modules & HEAVY) == (0, {"dns_node.config.schema"})


def test_a_query_loads_only_dnspython():
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind(("127.0.0.1", 0))
        port = server.getsockname()[1]
        status, _, modules = run("query", "@127.0.0.1", "-p", port, "+timeout=0.01", "example.com")
    assert (status, modules & HEAVY) == (2, {"dns"})


def test_a_backup_loads_neither_tls_nor_the_features(tmp_path):
    node = store_with_record(tmp_path / "node")
    status, _, modules = run("backup", "--data-dir", node, tmp_path / "b")
    assert status == 0
    assert not modules & {"OpenSSL", "aioquic", "dns", "pysyncobj", "dns_node.service.features"}


def test_check_knows_the_record_types_that_dnspython_lacks(tmp_path):
    config = {"nodes": {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}}}
    config["zone_templates"] = {"web": ["{zone} ALIAS host.example.net."]}
    (tmp_path / "c.json").write_text(json.dumps(config))
    assert run("check", "-c", tmp_path / "c.json")[0] == 0


def test_a_backup_is_made_verified_and_restored(tmp_path):
    node, file = store_with_record(tmp_path / "node"), tmp_path / "b"
    status, output, _ = run("backup", "--data-dir", node, file)
    assert (status, output.count(HAS_KEY)) == (0, 1)
    assert run("backup", "verify", file, "--data-dir", node)[0] == 0
    assert run("restore", file, "--data-dir", tmp_path / "new")[0] == 0
    assert is_sound(tmp_path / "new")


@pytest.mark.parametrize(
    "damage",
    [lambda octets: octets.replace(ADDRESS, bytes(4)), lambda octets: octets[: len(octets) // 4]],
    ids=["changed", "truncated"],
)
def test_a_damaged_store_is_reported_and_not_backed_up(tmp_path, damage):
    node = store_with_record(tmp_path / "node")
    file = node / "store/1/data.mdb"
    file.write_bytes(damage(file.read_bytes()))
    assert run("backup", "--data-dir", node, tmp_path / "b")[0] == 78
    assert list(tmp_path.iterdir()) == [node] and file.with_name(SUSPECT).exists()


@pytest.mark.needs("root")
def test_root_backs_up_the_store_of_another_user(tmp_path):
    with reachable_folder() as folder:
        node, user = store_with_record(folder / "node"), nobody()
        for path in node, *node.rglob("*"):
            os.chown(path, user.uid, user.gid)
        assert run("backup", "--data-dir", node, tmp_path / "b")[0] == 0
    assert (tmp_path / "b").stat().st_uid == 0 and verify(tmp_path / "b")[-1] == "good"
