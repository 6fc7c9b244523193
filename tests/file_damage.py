"""The ways in which a disk damages a small file."""


def flipped(octets, step=1):
    """Yield *octets* with one flipped bit, for every *step*-th bit."""
    for bit in range(0, 8 * len(octets), step):
        changed = bytearray(octets)
        changed[bit // 8] ^= 1 << bit % 8
        yield bytes(changed)


def ruined(octets):
    """Return *octets* truncated and zeroed, in whole and in part."""
    start = octets[: len(octets) // 2]
    return [b"", start, bytes(len(octets)), start.ljust(len(octets), b"\0")]


def damaged(octets, step=1):
    """Return the results of both `flipped` and `ruined`."""
    return [*flipped(octets, step), *ruined(octets)]


def kept_aside(directory):
    """Return the contents of the files that were set aside in the data *directory*."""
    return [path.read_bytes() for path in directory.glob("damaged/*")]
