"""Trust anchors that can't validate anything are pointed out."""

import pytest

from dns_node.config.trust_anchors import advise_anchors
from dns_node.resolver.from_config import read

DIGEST = "ab" * 32
GOOD = f". DS 1 13 2 {DIGEST}"
SHA1_SIGNED = f". DS 2 7 2 {DIGEST}"


@pytest.mark.parametrize(
    ("lines", "validation", "warnings"),
    [
        ([GOOD], True, 0),
        ([GOOD, SHA1_SIGNED], True, 0),
        ([SHA1_SIGNED], False, 0),
        ([SHA1_SIGNED], True, 1),
        ([f". DS 1 13 3 {DIGEST}"], True, 1),
        ([". DNSKEY 257 3 5 AwEAAQ=="], True, 1),
        ([GOOD, f"corp{SHA1_SIGNED}"], True, 1),
        ([f"corp{GOOD}"], True, 1),
    ],
)
def test_the_root_and_each_listed_zone_need_a_supported_anchor(
    tmp_path, lines, validation, warnings
):
    (path := tmp_path / "anchors").write_text("\n".join(lines) + "\n")
    section = read({"trust_anchors": str(path), "validation": validation})
    assert len(list(advise_anchors(section))) == warnings
