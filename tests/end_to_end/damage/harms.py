"""What a bad disk does to a file."""

import os
import re

PAGE_OCTETS = 4096


def _used_offset(file, rng):
    """Prefer octets other than zero, since large files are mostly empty."""
    octets = file.read_bytes()
    offsets = (rng.randrange(len(octets)) for _ in range(100_000))
    return next((offset for offset in offsets if octets[offset]), 0)


def overwrite(file, offset, octets):
    with open(file, "r+b") as opened:
        opened.seek(offset)
        opened.write(octets)


def flip_bit(file, rng):
    offset = _used_offset(file, rng)
    overwrite(file, offset, bytes([file.read_bytes()[offset] ^ 1 << rng.randrange(8)]))
    return offset


def zero_page(file, rng):
    offset = _used_offset(file, rng) // PAGE_OCTETS * PAGE_OCTETS
    overwrite(file, offset, bytes(min(PAGE_OCTETS, file.stat().st_size - offset)))
    return offset


def cut_end(file, rng):
    offset = _used_offset(file, rng)
    if rng.random() < 0.5:
        offset -= offset % PAGE_OCTETS
    os.truncate(file, offset)
    return offset


HARMS = flip_bit, zero_page, cut_end


def offsets_of(file, octets):
    """Return every offset of *octets* in *file*; there must be one."""
    found = [match.start() for match in re.finditer(re.escape(octets), file.read_bytes())]
    assert found, f"{file} does not contain {octets}"
    return found


def replace_octets(file, good, bad):
    for offset in offsets_of(file, good):
        overwrite(file, offset, bad)


def zero_pages_with(file, octets):
    for offset in offsets_of(file, octets):
        overwrite(file, offset - offset % PAGE_OCTETS, bytes(PAGE_OCTETS))
