"""Changes to pools quote the earlier addresses only to accounts that may read them."""

import pytest

from tests.interfaces.fake_node import made, session_at
from tests.interfaces.http.conftest import Client


@pytest.mark.parametrize("verbs", ["update", "read, update"])
def test_a_new_pool_names_the_replaced_addresses_only_to_readers(node, verbs):
    made(session_at(node))
    client = Client(node, f"allow {verbs} on example.com")
    pool = {"members": [{"address": "192.0.2.7"}]}
    status, reply = client.ask("PUT", "/v1/pools/www.example.com", pool)
    assert (status, "192.0.2.1" in str(reply)) == (200, "read" in verbs)
