"""Root acts as the node's user only if that user can read the code."""

import os
import sys

import pytest

from dns_node.diagnostics.errors import InputError
from dns_node.system.privileges import acting_as
from tests.other_user import nobody


@pytest.mark.needs("root")
def test_an_environment_that_only_root_can_read_is_refused_by_name(tmp_path, monkeypatch):
    (private := tmp_path / "private").mkdir(mode=0o700)
    monkeypatch.setattr(sys, "prefix", str(private))
    with pytest.raises(InputError, match=str(private)), acting_as(nobody()):
        pytest.fail("the block ran")
    assert os.geteuid() == 0
