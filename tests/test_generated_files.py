"""Files that are made from tables in the code agree with them."""

import pytest

from scripts.lib.generated_files import FILES, ROOT


@pytest.mark.parametrize("name", FILES)
def test_generated_files_are_up_to_date(name):
    text = (ROOT / name).read_text()
    assert FILES[name](text) == text, "run scripts/generate"
