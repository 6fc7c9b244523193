"""``$GENERATE range lhs [ttl] [class] type rhs``: many records from one line."""

import re
from collections.abc import Iterator

from dns_node.wire.names import ParseError

GENERATED_MAX = 65_536
"""Maximum number of records that all ``$GENERATE`` directives of one file may produce."""

GENERATED_CHARACTERS_MAX = GENERATED_MAX * 128
"""Maximum total length of the generated text.  Without this limit, a 6 kB file could keep the node
busy for an hour."""

_RANGE = re.compile(r"(\d{1,10})-(\d{1,10})(?:/(\d{1,10}))?", re.ASCII)
_COUNTER = re.compile(r"\\.|\$\$|\$\{([^}]{0,40})\}|\$")
_MODIFIER = re.compile(r"([+-]?\d{1,10})(?:,(\d{1,3})(?:,([doxXnN]))?)?", re.ASCII)
_WIDTH_MAX = 127


def generated_lines(
    text: str, left: int = GENERATED_MAX, characters_left: int = GENERATED_CHARACTERS_MAX
) -> Iterator[str]:
    """Yield a record line for each number of the range in *text* (the part after ``$GENERATE``).

    In owner and data, ``$`` stands for the number, and ``${offset,width,base}`` for the number plus
    offset, zero-padded to width, in base d, o, x, X, n or N (nibbles); ``$$`` and ``\\$`` are a
    dollar sign.  Raises ParseError when *text* is malformed, or would generate more than *left*
    records or *characters_left*.
    """
    fields = text.split(None, 1)
    match = _RANGE.fullmatch(fields[0]) if len(fields) == 2 else None
    if match is None:
        raise ParseError("$GENERATE looks like: $GENERATE 1-254 host-$ A 192.0.2.$")
    start, stop, step = int(match[1]), int(match[2]), int(match[3] or 1)
    if stop < start or step < 1:
        raise ParseError(f"$GENERATE {fields[0]}: the range must ascend in steps of 1 or more")
    count = (stop - start) // step + 1
    if count > left:
        raise ParseError(
            f"$GENERATE {fields[0]} makes {count} records; {left} are left for this file"
        )
    # Larger numbers don't make shorter lines.
    length = count * len(substitute(fields[1], stop))
    if length > characters_left:
        raise ParseError(
            f"$GENERATE {fields[0]} makes {length} characters; {characters_left} are left for this"
            " file. Write the records out, or use several files."
        )
    for number in range(start, stop + 1, step):
        yield substitute(fields[1], number)


def substitute(template: str, number: int) -> str:
    """Return *template* with *number* in place of each ``$`` form; raises ParseError."""

    def replace(match: re.Match[str]) -> str:
        found = match[0]
        if found[0] == "\\":
            return found
        if found == "$$":
            # Escape it, so that it is neither a counter nor a directive.
            return r"\$"
        return str(number) if match[1] is None else _modified(match[1], number)

    return _COUNTER.sub(replace, template)


def _modified(modifier: str, number: int) -> str:
    match = _MODIFIER.fullmatch(modifier)
    if match is None or int(match[2] or 0) > _WIDTH_MAX:
        raise ParseError(
            f"$GENERATE: ${{{modifier}}} must be ${{offset,width,base}}, like ${{0,3,d}}"
        )
    value, width, base = number + int(match[1]), int(match[2] or 0), match[3] or "d"
    if value < 0 and base != "d":
        value &= 0xFFFFFFFF  # as in BIND
    if base not in "nN":
        return format(value, base).zfill(width)
    # The width counts digits and dots, as in BIND.
    digits = format(value, "x" if base == "n" else "X").zfill((width + 1) // 2)
    return ".".join(reversed(digits)) + ("." if width and len(digits) * 2 == width else "")
