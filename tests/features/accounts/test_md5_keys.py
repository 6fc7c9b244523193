"""hmac-md5 is available for a key that asks for it, with a warning."""

import pytest

from dns_node.features.accounts.tsig_keys import open_key, tsig_accounts
from dns_node.transfers.tsig_key import TsigKeyText
from dns_node.wire.tsig import HMAC_MD5
from tests.cluster.operations.keyrings import first_keyring
from tests.interfaces.fake_node import ask, session_at
from tests.interfaces.programs import Program

SECRET = "MDEyMzQ1Njc4OWFiY2RlZg=="


@pytest.mark.parametrize(
    "secret", ["", "hmac-md5", f"hmac-md5:{SECRET}", f"HMAC-MD5.SIG-ALG.REG.INT.:{SECRET}"]
)
def test_only_a_key_that_asks_for_md5_gets_it_and_a_warning(node, secret):
    node.store.keys = lambda: first_keyring()[1]
    is_md5, admin = bool(secret), Program(node, "allow all")
    reply = ask(session_at(node), f"ACCOUNT add typed tsig {secret} allow update")
    assert any(line.startswith("warning") for line in reply.lines) is is_md5
    body = {"rules": ["allow update"], "tsig": secret}
    sent = admin.raw("PUT", "/v1/accounts/sent", body, authorization=f"Bearer {admin.token}")
    assert (b'"warnings":["' in sent.octets) is is_md5
    with node.store.snapshot() as snapshot:
        keys = [open_key(snapshot, *each, node.store.keys()) for each in tsig_accounts(snapshot)]
    assert [key.algorithm == HMAC_MD5 for key in keys] == [is_md5, is_md5]


def test_a_key_file_may_use_the_short_name():
    assert TsigKeyText("a", "hmac-md5", SECRET).parse().algorithm == HMAC_MD5
