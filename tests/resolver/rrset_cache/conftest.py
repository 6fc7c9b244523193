"""Runs the tests of the RRset cache against both implementations."""

import pytest

from tests.resolver.rrset_cache.caches import native_cache, needs_native, python_cache


@pytest.fixture(
    scope="module", params=[python_cache, pytest.param(native_cache, marks=needs_native)]
)
def cache_of(request):
    """A function that returns an empty cache."""
    return request.param
