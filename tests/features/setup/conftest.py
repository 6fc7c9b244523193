"""Starts the fake node with other options, and keeps its settings in force."""

from pathlib import Path

import pytest

from dns_node.config.launch import Arguments, prepare, with_shared
from dns_node.service.actions.replies import DONE
from tests.interfaces.fake_node import ask

DEPLOY = Path(__file__).parents[3] / "deploy"


def stored(node):
    with node.store.snapshot() as snapshot:
        return dict(snapshot.settings())


@pytest.fixture
def run(node, console):
    """Run a line that must succeed, and put the settings into force."""

    def run(line):
        reply = ask(console, line)
        assert reply.exit_status == DONE, reply.lines
        node.launch = with_shared(node.launch, stored(node))
        return "\n".join(reply.lines)

    return run


def start_with(node, **arguments):
    folder = node.launch.node.data_dir
    node.launch = prepare(Arguments(data_dir=folder, home=folder, **arguments))


def state(client):
    return client.ask("GET", "/v1/setup")[1]
