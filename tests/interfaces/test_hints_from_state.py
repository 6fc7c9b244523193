"""A line that finds nothing to act on is told what does exist."""

import pytest

from dns_node.interfaces.console.session import Session
from tests.interfaces.fake_node import ask


@pytest.mark.parametrize(
    ("setup", "line", "meant"),
    [
        ("DEVICE add Tablet 192.0.2.2", "DEVICE show Tablt", "Tablet"),
        ("ADD: w.a.example A 10.0.0.1 view=kids", "REMOVE: w.a.example A 10.0.0.1", "view=kids"),
        ("BLOCK add ads.a.example", "REMOVE: ads.a.example A", "BLOCK remove ads.a.example"),
        *(
            ("ADD: w.garden.example TXT x", f"ACCOUNT team zone {typed}.example", "garden.example")
            for typed in ("gardden", "agrden", "harden", "garen")
        ),
    ],
)
def test_the_answer_names_what_exists(console: Session, setup: str, line: str, meant: str) -> None:
    for each in ("ADD: w.a.example A 192.0.2.1", "VIEW add kids 192.0.2.0/24", setup):
        assert ask(console, each).exit_status == 0
    assert meant in " ".join(ask(console, line).lines)
