"""A change that an expired rule allowed is refused with the date of that rule."""

from contextlib import closing

from tests.interfaces.fake_node import FakeNode
from tests.interfaces.programs import Program


def test_a_refused_change_gives_the_last_day_of_the_rule(tmp_path):
    with closing(FakeNode(tmp_path)) as node:
        late = Program(node, "allow all until 2020-01-31")
        edit = {"do": "add", "name": "a.example", "type": "A", "records": ["192.0.2.1"]}
        reply = late.raw(
            "POST", "/v1/changes", {"changes": [edit]}, authorization=f"Bearer {late.token}"
        )
    assert reply.status == 403 and b"2020-01-31" in reply.octets
