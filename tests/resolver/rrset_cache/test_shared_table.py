"""Workers with and without the native core read each other's answers in the shared table."""

import pytest

from dns_node.resolver.cache.credibility import Credibility
from dns_node.resolver.cache.rrset_entry import key_of
from dns_node.resolver.question import OwnedRRset, Question
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import TXT
from tests.resolver.rrset_cache.caches import (
    WWW,
    native_cache,
    needs_native,
    new_block,
    python_cache,
)

pytestmark = needs_native


@pytest.fixture(params=[(python_cache, native_cache), (native_cache, python_cache)])
def workers(request):
    """The shared block, the cache that writes, and the cache that reads."""
    block, caches = new_block(), [cache_of() for cache_of in request.param]
    for cache in caches:
        cache.share_answers(block, b"group", 0, needs_validated=False)
    return block, *caches


def learn(cache, now_s, *rdatas):
    cache.put(OwnedRRset(WWW, RRset(TXT, 10, rdatas)), Credibility.ANSWER, now_s)
    cache.note_learnt(key_of(WWW, TXT))


def read(cache, now_s):
    cache.read_shared_answers(Question(WWW, TXT), now_s)
    found = cache.find(WWW, TXT, now_s, allows_stale=True)
    return found and found.kept.rrset.rdatas


def test_data_is_shared_if_it_fits_into_a_slot(workers):
    _, writer, reader = workers
    for size in range(1, 260):
        learn(writer, size * 20, b"x" * size)
        assert read(reader, size * 20) == ((b"x" * size,) if size <= 227 else None)


def test_large_data_stays_valid_if_only_its_case_has_changed(workers):
    _, writer, reader = workers
    learn(reader, 0, b"B" * 200, b"a" * 200)
    learn(writer, 20, b"A" * 200, b"b" * 200)
    assert read(reader, 40) == (b"B" * 200, b"a" * 200)


def test_an_older_answer_does_not_overwrite_a_newer_one(workers):
    _, writer, reader = workers
    learn(writer, 20, b"new")
    learn(reader, 0, b"old")
    assert read(reader, 40) == (b"new",)


def test_answers_of_another_group_are_ignored(workers):
    block, writer, reader = workers
    reader.share_answers(block, b"other", 0, needs_validated=False)
    learn(writer, 0, b"text")
    assert read(reader, 1) is None


def test_a_slot_with_any_damaged_octet_is_ignored(workers):
    block, writer, reader = workers
    learn(writer, 0, b"text")
    table = block.shared_answers
    text_at = bytes(table).index(b"text")
    for at in range(text_at - text_at % 256, text_at + 4):
        table[at] ^= 0xFF
        assert read(reader, 1) is None
        table[at] ^= 0xFF
    assert read(reader, 1) == (b"text",)
