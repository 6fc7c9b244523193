"""The store that workers share returns a whole value or none, with and without the native core."""

import itertools
import mmap
import os
import random
import subprocess
import sys

import pytest

from dns_node.resolver.cache.shared_memory import STORE_AT, SharedMemory
from dns_node.resolver.cache.shared_store import Kind
from dns_node.system.memory_file import create_memory_file
from tests.model.native import native
from tests.resolver.rrset_cache.caches import needs_native

pytestmark = needs_native

SIZE_OCTETS = 256 << 10
WRITER = f"""
import random, sys
from dns_node.resolver.cache.shared_memory import SharedMemory
from dns_node.resolver.cache.shared_store import Kind
from tests.model.native import native
memory = SharedMemory(int(sys.argv[1]), bytes(16), {SIZE_OCTETS})
table = memory.table(Kind.RRSET, native=native if sys.argv[2] == "native" else None)
print(flush=True)
for _ in range(5_000_000):
    key = bytes([random.randrange(8)])
    table.put(key, key + random.randbytes(1) * random.choice((8000, 9000)))
"""


@pytest.fixture
def descriptor():
    made = create_memory_file("resolver")
    yield made
    os.close(made)


@pytest.fixture
def memory(descriptor):
    return SharedMemory(descriptor, bytes(16), SIZE_OCTETS)


@pytest.fixture(params=["Python writes", "the core writes"])
def tables(request, memory):
    both = [memory.table(Kind.RRSET), memory.table(Kind.RRSET, native=native)]
    return both if request.param == "Python writes" else both[::-1]


def test_the_latest_value_is_read_whatever_its_size(tables):
    writer, reader = tables
    for number, size in enumerate((*range(20), 19, 19, 65_536, 3, 65_536, 65_000, 65_536)):
        writer.put(b"key", bytes([number]) * size)
        assert reader.get(b"key") == bytes([number]) * size
    writer.put(b"too large", bytes(70_000))
    assert reader.get(b"too large") is None


@pytest.mark.parametrize("module", [None, native])
def test_other_kinds_groups_and_sizes_see_nothing(descriptor, memory, module):
    memory.table(Kind.RRSET).put(b"key", b"value")
    assert memory.table(Kind.ADDRESS, native=module).get(b"key") is None
    assert memory.table(Kind.RRSET, b"a stored", module).get(b"key") is None
    larger = SharedMemory(descriptor, bytes(16), 2 * SIZE_OCTETS)
    assert larger.table(Kind.RRSET, native=module).get(b"key") is None


@pytest.mark.parametrize("count", [999, 5000])
def test_records_are_listed_in_batches_and_counted(descriptor, count):
    memory = SharedMemory(descriptor, bytes(16), 32 * SIZE_OCTETS)
    python, core = memory.table(Kind.RRSET), memory.table(Kind.RRSET, native=native)
    for number in range(count):
        core.put(b"%d" % number, b"value")
    memory.table(Kind.ADDRESS).put(b"other", b"kind")
    first = python.items(0, 500)
    assert first + core.items(first[-1][0] + 1, count) == python.items(0, count + 1)
    assert python.size() == core.size()
    assert python.size()[0] == pytest.approx(count, rel=0.1 if count > 1000 else 0)


def test_a_smaller_store_frees_memory(descriptor):
    larger = SharedMemory(descriptor, bytes(16), 16 * SIZE_OCTETS).table(Kind.RRSET)
    for number in range(200):
        larger.put(b"%d" % number, bytes(20_000))
    SharedMemory(descriptor, bytes(16), SIZE_OCTETS)
    assert os.fstat(descriptor).st_blocks * 512 <= STORE_AT + 4 * SIZE_OCTETS
    assert larger.get(b"150") is None, "a worker with the old settings may go on reading"


def test_a_flood_displaces_only_the_records_that_are_not_read(tables):
    writer, reader = tables
    writer.put(b"idle", b"value")
    writer.put(b"busy", b"value")
    for number in range(3000):
        writer.put(b"%d" % number, bytes(500))
        assert number % 100 or reader.get(b"busy") == b"value"
    assert reader.get(b"idle") is None


def test_a_record_with_any_damaged_octet_is_missing(descriptor, tables):
    writer, reader = tables
    writer.put(b"key", b"value")
    octets = mmap.mmap(descriptor, 0)
    end = octets.find(b"value") + 5
    for at in range(end - 33, end):
        octets[at] ^= 0xFF
        assert reader.get(b"key") is None
        octets[at] ^= 0xFF
    assert reader.get(b"key") == b"value"


def test_a_store_full_of_garbage_is_empty_and_usable(descriptor, tables):
    writer, reader = tables
    os.pwrite(descriptor, random.Random(1).randbytes(SIZE_OCTETS), STORE_AT)
    assert not reader.items(0, 10)
    for key in (b"%d" % number for number in range(500)):
        assert reader.get(key) is None
        writer.put(key, key)
        assert reader.get(key) == key


@pytest.mark.slow
def test_writers_that_collide_and_are_killed_leave_no_mixed_value(descriptor, tables):
    command = sys.executable, "-c", WRITER, str(descriptor)
    writers = [
        subprocess.Popen([*command, path], pass_fds=[descriptor], stdout=subprocess.PIPE)
        for path in ("native", "Python", "native")
    ]
    keys, found = [bytes([number]) for number in range(8)], 0
    try:
        assert all(writer.stdout.readline() for writer in writers)
        for writer in writers:
            for key in itertools.islice(itertools.cycle(keys), 5000):
                if value := tables[1].get(key):
                    assert value == key + value[-1:] * (len(value) - 1)
                    found += 1
            writer.kill()
    finally:
        for writer in writers:
            writer.kill()
            writer.communicate()
    assert found
    for key in keys:
        tables[0].put(key, b"after")
        assert tables[1].get(key) == b"after"
