"""DNSSEC: what people type, and what they read."""

import base64

import pytest

from dns_node.diagnostics.errors import InputError
from dns_node.dns.dnssec.keys import ED25519, P256, RSASHA256
from dns_node.dns.dnssec.signing import ZSK, make_key
from dns_node.features.dnssec.actions import key_options_of
from dns_node.features.dnssec.key_options import ANY_KEYS, KeyOptions
from tests.worlds import WORLD

KEY = make_key(WORLD.rng, P256)
TEXT = base64.b64encode(KEY.private).decode()


@pytest.mark.parametrize(
    ("words", "order", "wish"),
    [
        ("", "", ANY_KEYS),
        ("status", "", ANY_KEYS),
        ("on", "on", ANY_KEYS),
        ("ON ed25519", "on", KeyOptions(ED25519)),
        ("on 8 separate", "on", KeyOptions(RSASHA256, is_separate=True)),
        ("roll combined 13", "roll", KeyOptions(P256, is_separate=False)),
        ("roll zsk", "roll", KeyOptions(only=ZSK)),
        (f"on ECDSAP256SHA256:{TEXT}", "on", KeyOptions(given=(KEY,))),
        ("step", "step", ANY_KEYS),
    ],
)
def test_orders_are_read(console, words, order, wish):
    asked = console.table.parse(f"DNSSEC example.com {words}").invocation.body
    assert ((asked.order, key_options_of(asked)) if asked else ("", ANY_KEYS)) == (order, wish)


@pytest.mark.parametrize(
    "words",
    ["maybe", "statusoff", "on sha", "on 5", "on zsk", "off 13", "step now", f"roll ED25519:{TEXT}",
     "on ED25519:?", f"on ED25519:{TEXT}", "on RSASHA256:AAAA", "on ECDSAP256SHA256:"],
)  # fmt: skip
def test_others_are_refused(console, words):
    with pytest.raises(InputError):
        console.table.parse(f"DNSSEC example.com {words}")
