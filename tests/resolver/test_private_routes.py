"""Which routes are exempt from validation without a proof from the Internet."""

import pytest

from dns_node.resolver.from_config import read, resolver_settings
from dns_node.resolver.validator.anchors import ROOT_ANCHORS
from dns_node.wire.rdata import rdata_text

PUBLIC_ROOT = f". IN DS {rdata_text(*ROOT_ANCHORS[0][1:])}\n"
OWN_KEY = f"IN DS 1 13 2 {'ab' * 32}\n"


@pytest.mark.parametrize(
    ("suffix", "anchors", "is_exempt"),
    [
        ("corp.internal", "", True),
        ("192.168.1.0/24", "", True),
        ("corp.example.com", "", False),
        ("corp.internal", f"{PUBLIC_ROOT}example.com. {OWN_KEY}", True),
        ("corp.internal", f"{PUBLIC_ROOT}internal. {OWN_KEY}", False),
        ("corp.internal", f"{PUBLIC_ROOT}corp.internal. {OWN_KEY}", False),
        ("corp.internal", f". {OWN_KEY}", False),
    ],
)
def test_only_the_public_root_is_known_to_lack_private_domains(
    tmp_path, suffix, anchors, is_exempt
):
    (file := tmp_path / "anchors").write_text(anchors)
    keys = {"trust_anchors": str(file)} if anchors else {}
    section = read({"routes": [{"suffix": suffix, "servers": ["10.0.0.53"]}], **keys})
    assert bool(resolver_settings(section).negative_anchors) == is_exempt
