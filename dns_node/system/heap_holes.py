"""Uses up the free blocks between long-lived objects, before a process forks.

Otherwise a child puts its new objects there, and copies a whole shared page for each of them.
"""

import ctypes
import resource
from collections.abc import Callable
from typing import Final

_C_BLOCK_OCTETS: Final = (4096, 1024, 256, 64, 24)
_PYTHON_BLOCK_OCTETS: Final = range(512, 0, -16)
"""The size classes of Python's allocator for small objects."""
_NEW_PAGES: Final = 3
_BLOCKS_MAX: Final = 10_000


def fill_holes() -> None:
    """Allocate the free blocks of Python and of the C library, and never free them."""
    if not _page_faults():
        return  # Some sandboxes don't count them.
    ctypes.pythonapi.PyType_ClearCache()  # A child would free its entries, all over the heap.
    for size_octets in _C_BLOCK_OCTETS:
        _fill(ctypes.pythonapi.PyMem_RawMalloc, size_octets)
    for size_octets in _PYTHON_BLOCK_OCTETS:
        _fill(ctypes.pythonapi.PyObject_Malloc, size_octets)


def _fill(allocate: Callable[[ctypes.c_size_t], object], size_octets: int) -> None:
    """Allocate blocks until they come from new pages."""
    last_fault = _page_faults() + _NEW_PAGES
    for _ in range(_BLOCKS_MAX):
        if _page_faults() >= last_fault:
            return
        allocate(ctypes.c_size_t(size_octets))


def _page_faults() -> int:
    return resource.getrusage(resource.RUSAGE_SELF).ru_minflt
