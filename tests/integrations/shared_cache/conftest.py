"""A Redis, and a store with one of our zones for each worker."""

import shutil

import pytest

from tests.integrations.shared_cache.servers import RedisServer
from tests.needs import need
from tests.resolver.pipeline.conftest import data_path, own_zones

__all__ = ["data_path", "own_zones"]


@pytest.fixture(scope="module")
def redis(tmp_path_factory):
    need("redis-server")
    server = RedisServer(tmp_path_factory.mktemp("redis"))
    yield server
    server.stop()


@pytest.fixture
def places(own_zones, tmp_path, request):
    """Two data directories, as of two nodes."""
    made = [tmp_path / "one", tmp_path / "two"]
    for place in made:
        shutil.copytree(own_zones, place)
    return made
