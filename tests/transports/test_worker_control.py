"""A worker understands the control messages of released nodes and supervisors."""

import pytest

from dns_node.control.worker_control import NodeStarted, OpenGeneration, Ping, Stop, ToWorker
from dns_node.system.typed_messages import parse_message


@pytest.mark.parametrize(
    ("message", "meaning"),
    [
        ({"do": "ping"}, Ping()),
        ({"do": "generation", "token": 3, "later": 1}, OpenGeneration(3)),
        ({"do": "stop"}, Stop()),
        ({"event": "node", "state": "started"}, NodeStarted("node", "started")),
        ({"do": "later"}, None),
        ({}, None),
    ],
)
def test_a_message_is_recognized_or_ignored(message: dict[str, object], meaning: object) -> None:
    assert parse_message(message, ToWorker) == meaning
