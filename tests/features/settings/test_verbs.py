"""SETTINGS: the values that it reads."""

from tests.interfaces.fake_node import FakeNode, ask, session_at


def test_a_key_that_appears_twice_in_a_value_is_refused(tmp_path):
    node = FakeNode(tmp_path, data_dir=str(tmp_path))
    reply = ask(session_at(node), 'SETTINGS zone_templates {"a": [], "a": ["@ TXT b"]}')
    node.close()
    assert reply.exit_status == 1
