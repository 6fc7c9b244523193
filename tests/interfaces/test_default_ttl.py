"""A record without a TTL gets the cluster's default, even at a node that lags behind."""

from dataclasses import replace

from tests.interfaces.fake_node import FakeNode, ask, session_at


def test_a_default_that_arrives_while_the_node_catches_up_applies(tmp_path):
    node = FakeNode(tmp_path)
    session = session_at(node)

    async def catch_up(timeout_s):
        node.settings = replace(node.settings, default_ttl_s=777)

    node.replica.access.catch_up = catch_up
    ask(session, "ADD: www.example.com A 192.0.2.1")
    assert "777" in " ".join(ask(session, "SHOW www.example.com").lines).split()
