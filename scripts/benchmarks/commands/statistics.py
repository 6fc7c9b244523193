"""Instructions per answer of the native core, with and without top lists; callgrind counts them.

The figures include Python's call for each batch, and leave out the kernel.
"""

import argparse
import importlib.util
import os
import socket
import subprocess
import sys
from pathlib import Path

from dns_node.query_log.top_sample import compute_top
from scripts.benchmarks import machine
from scripts.benchmarks.machine import HOME

ANSWERS = 128_000
"""They make one sample, as they would in a worker that answers 12,800 queries a second."""
BATCH = 32
NAMES = 1000


def answer(module: str, store: str, mode: str) -> None:
    """Send the queries, and answer them unless *mode* is ``idle``."""
    spec = importlib.util.spec_from_file_location("_native", module)
    assert spec and spec.loader
    native = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(native)
    core = native.Core()
    core.open(store)
    core.configure(b'{"logging":{"top_lists":%s}}' % (b"true" if mode == "on" else b"false"))
    server, client = socket.socket(type=socket.SOCK_DGRAM), socket.socket(type=socket.SOCK_DGRAM)
    server.bind(("127.0.0.1", 0))
    server.setblocking(False)
    client.connect(server.getsockname())
    queries = [b"\0\1\0\0\0\1\0\0\0\0\0\0\4h%03d\7example\0\0\1\0\1" % n for n in range(NAMES)]
    for first in range(0, ANSWERS, BATCH):
        for number in range(first, first + BATCH):
            client.send(queries[number % NAMES])
        if mode != "idle":
            assert core.serve(server.fileno(), False, 0.0, 0, False) == (BATCH, (None,) * 4)
    if mode != "idle":
        assert client.recv(512)[6:8] == b"\0\1"
    if mode == "on":
        assert compute_top([core.take_sample(False)], [])["names"]


def count(folder: Path, module: str, store: Path, mode: str) -> int:
    """Return the instructions of a process that runs `answer`."""
    out = folder / "callgrind.out"
    tool = ["valgrind", "-q", "--tool=callgrind", f"--callgrind-out-file={out}"]
    command = [*tool, sys.executable, "-P", __file__, module, str(store), mode]
    subprocess.run(command, check=True, env=os.environ | {"PYTHONHASHSEED": "0"})
    return int(out.read_text().rpartition("totals:")[2])


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Print the figures."""
    import lmdb

    from dns_node.store.generation import current_generation, generation_path
    from tests.dns.answer.dict_view import zone_from_text
    from tests.transports.worker_process import fill

    parser.add_argument("modules", nargs="*", metavar="MODULE",
                        help="the _native.abi3.so of another build to measure too")  # fmt: skip
    others = parser.parse_args(arguments).modules
    own = str(HOME / "dns_node" / "_native.abi3.so")
    text = "@ 300 SOA ns hostmaster 1 3600 600 86400 300\n@ 300 NS ns\n"
    text += "".join(f"h{n:03} 300 A 192.0.2.1\n" for n in range(NAMES))
    with machine.workplace() as folder:
        fill(folder, zone_from_text("example.", text, 1))
        path = generation_path(folder, current_generation(folder) or 0)
        (store := folder / "copy").mkdir()
        # valgrind can't map the terabyte that a store reserves.
        with lmdb.open(str(path), map_size=1 << 26, lib_version=0) as environment:
            environment.copy(str(store), compact=True)
        idle = count(folder, own, store, "idle")
        runs = [("with top lists", own, "on"), ("without top lists", own, "off")]
        for label, module, mode in (*runs, *((other, other, "off") for other in others)):
            each = (count(folder, module, store, mode) - idle) / ANSWERS
            print(f"{each:8.1f} instructions per answer: {label}", flush=True)


if __name__ == "__main__":
    answer(*sys.argv[1:])  # `count` runs this under callgrind.
