"""The native core has the same layout of the shared block as Python."""

import math
import re
from pathlib import Path

import pytest

from dns_node.dns.answer import block_layout

SOURCE = Path(__file__).resolve().parents[3] / "native" / "core" / "src" / "shared_block.rs"


@pytest.mark.parametrize(
    ("native", "name"),
    [
        ("AREA_SIZE", "AREA_SIZE_OCTETS"),
        ("QUESTION_SLOTS", "SLOTS"),
        *((name, name) for name in ("FORMAT", "NOTICES", "NOTICE_SIZE_OCTETS")),
        *((f"{part}_AT",) * 2 for part in ("CELLS", "NOTICES", "QUESTIONS", "CLIENTS", "NAMES")),
        ("SECRETS_AT", "SECRETS_AT"),
    ],
)
def test_a_native_constant_has_the_value_of_the_definition(native: str, name: str) -> None:
    # The core counts in numbers of 8 octets, and writes "OCTETS / 8".
    found = re.search(rf"const {native}: \w+ = ([\d_ *]+)(/ 8)?;", SOURCE.read_text())
    assert found
    assert math.prod(map(int, found[1].split("*"))) == getattr(block_layout, name)
