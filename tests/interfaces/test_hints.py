"""The answer to a plausible mistake names what the user meant."""

import pytest

from dns_node.interfaces.console.session import Session
from tests.interfaces.fake_node import ask


@pytest.mark.parametrize(
    ("line", "meant"),
    [
        ("update add a.example 300 A 192.0.2.1", "ADD"),
        ("ROLLBACK;", "ABORT"),
        ("ACCOUNT add bob", "operator"),
        ("BLOCK add https://lists.example/hosts.txt", "LIST add"),
        ("ROUTE add 192.0.2.3 lan", "ROUTE add lan"),
        ("ROUTE add lan 192.0.2.3 5353", ":5353"),
        ("HIDE www.example.com kids", "view=NAME is missing"),
        ("HELP ADD", "[zone=ZONE] NAME"),
    ],
)
def test_the_answer_names_what_was_meant(console: Session, line: str, meant: str) -> None:
    assert meant in " ".join(ask(console, line).lines)
