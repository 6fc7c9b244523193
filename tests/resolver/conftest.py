"""Runs tests of the resolver with and without the native core."""

import pytest

from dns_node.native_module import CHOICE_VARIABLE, PYTHON, load_module
from tests.needs import need


@pytest.fixture(scope="module", params=[PYTHON, "native"])
def both_paths(request):
    """Run a test twice: `find_module` returns None first, and then the native module."""
    if request.param != PYTHON:
        need("native")
        load_module(request.param)  # An outdated build would silently test Python again.
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv(CHOICE_VARIABLE, request.param)
        yield
