"""Keep the cyclic garbage collector from blocking the reactor.

A full collection visits every object while no other thread runs.  That takes a tenth of a second or
more while a large zone file is in memory.
"""

import gc
from collections.abc import Iterator
from contextlib import contextmanager

LARGE_OBJECTS = 2000
"""Number of new objects above which `without_collection` freezes them. Visiting this many, and all
that they refer to, takes about a millisecond."""
YOUNG_OBJECTS = 5000
"""Threshold for collecting the youngest generation. A hundred concurrent changes hold about this
many objects, so they finish without triggering a collection."""


def raise_gc_threshold() -> None:
    """Begin a collection only when `YOUNG_OBJECTS` have been added since the last one."""
    gc.set_threshold(YOUNG_OBJECTS, 2)


def exclude_existing_objects() -> None:
    """Exclude all current objects from later collections: they live as long as the process."""
    gc.collect()
    gc.freeze()


@contextmanager
def without_collection() -> Iterator[None]:
    """Disable the collector within the block.  If the block created very many objects, exclude them
    from later collections too; they contain no cycles, so reference counting frees them."""
    before = gc.get_count()[0]
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if gc.get_count()[0] > before + LARGE_OBJECTS:
            gc.freeze()
        if was_enabled:
            gc.enable()
