"""What tests of whole installations share."""

from collections.abc import Callable, Iterator
from typing import Any

import pytest

from tests.chaos.cleanup import Cleanup
from tests.deploy.api_server import ApiServer, start_server
from tests.deploy.operated import Operated
from tests.end_to_end.cluster import environment
from tests.end_to_end.processes import NodeProcess
from tests.needs import need


@pytest.fixture
def cleanup() -> Iterator[Cleanup]:
    """Undoes what a test has made."""
    need("root", "netns", "mounts", "nft", "setpriv")
    with Cleanup() as made:
        yield made


@pytest.fixture(scope="module")
def start(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[..., NodeProcess]]:
    """Starts processes; all of them end with the module."""
    running = []

    def begin(*words: object, **variables: str) -> NodeProcess:
        folder = tmp_path_factory.mktemp("run")
        running.append(NodeProcess(list(map(str, words)), folder, environment(**variables)))
        return running[-1]

    yield begin
    for each in reversed(running):
        each.end()


@pytest.fixture(scope="module")
def operated(start: Any, tmp_path_factory: pytest.TempPathFactory) -> Operated:
    """An API server and a node, for an operator."""
    pytest.importorskip("kopf")
    return Operated(start, tmp_path_factory.mktemp("operated"))


@pytest.fixture(scope="module")
def api_server(start: Any, tmp_path_factory: pytest.TempPathFactory) -> ApiServer:
    """A real API server of Kubernetes."""
    return start_server(start, tmp_path_factory.mktemp("kubernetes"))
