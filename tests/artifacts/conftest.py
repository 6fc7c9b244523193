"""Fixtures for the tests of the packages."""

import pytest

from tests.artifacts.installations import install_python


@pytest.fixture(scope="session")
def python(tmp_path_factory):
    """A Python that needs no library of this machine but the C library."""
    return install_python(tmp_path_factory.mktemp("python") / "python")
