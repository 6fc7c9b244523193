"""Transferred zones share changes, but not their failures."""

import asyncio
import socket
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from dns_node.features.transfers.processes.commits import Commits
from dns_node.features.transfers.processes.handover import Handover, read_handover
from dns_node.system import pipe
from dns_node.transfers.client import TransferError
from dns_node.wire.names import parse_name
from tests.features.transfers.test_secondary_zone_changes import BASE

ZONES = [parse_name(f"z{n}.example.") for n in range(20)]


def commit_all(folder: Path, pair: pipe.Pair, refused: bytes = b""):
    """Return the result for each zone, and the zones in each change that was made."""
    changes = []

    async def run():
        def take(end: socket.socket):
            while message := pipe.receive(end):
                zones = [each.apex for each in read_handover(Path(message["path"]))[0]]
                changes.extend([] if refused in zones else [zones])
                commits.on_taken(message["take"], "refused" if refused in zones else "")

        asyncio.get_running_loop().add_reader(pair.near, take, pair.near)
        work = (commits.commit(Handover(apex, "", 1, None, "copy", BASE), ()) for apex in ZONES)
        return await asyncio.gather(*work, return_exceptions=True)

    with pair.near, pair.far, ThreadPoolExecutor(1) as threads:
        commits = Commits(folder, pair.far, threads, asyncio.create_task)
        return asyncio.run(run()), changes


def test_small_zones_share_one_change(tmp_path):
    assert commit_all(tmp_path, pipe.make_pair()) == ([None] * len(ZONES), [ZONES])
    assert not list(tmp_path.iterdir())


def test_a_refused_zone_does_not_hold_back_the_others(tmp_path):
    (first, *others), changes = commit_all(tmp_path, pipe.make_pair(), ZONES[0])
    assert isinstance(first, TransferError) and not any(others)
    assert sorted(apex for each in changes for apex in each) == sorted(ZONES[1:])
