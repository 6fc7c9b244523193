"""`dns-node import-keys`: which files it takes."""

import pytest

from dns_node.diagnostics.errors import InputError
from dns_node.integrations.importing.signing_keys import import_keys
from tests.worlds import WORLD


def test_a_key_of_another_zone_is_refused_by_the_name_of_its_file():
    with pytest.raises(InputError, match=r"is a key of example\.com, not of example\.org"):
        import_keys(["example.org", "keys/Kexample.com.+013+31718.private"], WORLD)
