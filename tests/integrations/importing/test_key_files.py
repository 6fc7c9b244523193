"""Reading the private keys of other nameservers.  `tests.end_to_end.test_taking_over_keys` does it
with files that they have written."""

import base64

import pytest

from dns_node.dns.dnssec.keys import ED25519, P256
from dns_node.features.dnssec.key_files import parse_key_files

SECRET = base64.b64encode(bytes(range(32))).decode()
BIND = f"""Private-key-format: v1.3
Algorithm: 15 (ED25519)
PrivateKey: {SECRET}
Created: 20260101000000
"""
DAY_S = 86_400
JANUARY_S = 1_767_225_600  # 2026-01-01 00:00 UTC
KNOT = (
    "MIGUAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBHoweAIBAQQhAMGWgXiKeak7/nJNnx667onfsiqi+XmxjTGb6EWTgaHK"
    "oAoGCCqGSM49AwEHoUQDQgAE1kS2gHM1BTBL5sO18DCh3Leia/zq9SlyxHqNKkkzR5unF6idWrqemppIJ+UTClgvAJJa"
    "P6SKntjq8AMOhcnK/A=="
)
"""A key of GnuTLS with 33 octets in place of 32."""


@pytest.mark.parametrize(
    ("times", "days"),
    [
        ("", []),
        ("Activate: 20260103000000\n", [2, 3, 4]),
        ("Activate: 20260102000000\nInactive: 20260104000000\nDelete: 20260105000000\n", [1, 2]),
        ("Activate: 20260102000000\nDelete: 20260103000000\n", [1]),
    ],
    ids=["not yet used", "from then on", "until it is inactive", "until it is deleted"],
)
def test_a_key_signs_at_its_times(times, days):
    [key] = parse_key_files(BIND + times)
    assert [day for day in range(5) if key.signs_at(JANUARY_S + day * DAY_S)] == days


def test_several_files_in_one_are_all_read_and_keys_without_times_sign():
    text = BIND.replace("Created: 20260101000000\n", "")
    kind = "PRIVATE KEY"
    pem = f"-----BEGIN {kind}-----\n{KNOT}\n-----END {kind}-----\n"
    keys = parse_key_files(text + pem + text)
    assert sorted(key.pair.algorithm for key in keys) == [P256, ED25519, ED25519]
    assert all(key.signs_at(0) for key in keys)


@pytest.mark.parametrize(
    ("text", "why"),
    [
        ("example.com. IN DNSKEY 257 3 15 AAAA", "no private key"),
        (BIND.replace("15 (", "3 ("), "algorithm 3"),
        (BIND.replace("PrivateKey", "Label"), "missing"),
        (BIND.replace(SECRET, "?"), "damaged"),
        ("-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----", "damaged"),
    ],
)
def test_what_is_no_key_is_refused_with_the_reason(text, why):
    with pytest.raises(ValueError, match=why):
        parse_key_files(text)
