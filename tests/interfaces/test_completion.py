"""What the Tab key offers on a console line."""

import pytest

from dns_node.interfaces.console.completion import complete
from dns_node.interfaces.console.session import Session
from dns_node.interfaces.console.tab_key import last_word
from tests.interfaces.fake_node import VERBS, FakeNode, ask


@pytest.mark.parametrize(
    ("line", "found"),
    [
        ("sta", ["STATUS "]),
        ("rem", ["REMOVE ", "REMOVE-MEMBER "]),
        ("SHOW ", ["example.com ", "cats.net "]),
        ("show\tEX", ["example.com "]),
        ("SHOW w", ["www.example.com "]),
        ("DROP ", ["example.com ", "cats.net "]),
        ("DROP z", []),
        ("ADD: www.example.com AA", ["AAAA "]),
        ("ADD: www.example.com 300 in tx", ["TXT "]),
        ("ADD: www.example.com A ", []),
        ("REMOVE www.example.com ", ["A ", "TXT "]),
        ("ADD: www.example.com A 192.0.2.1 wa", ["wait="]),
        ("ADD: www.example.com A 192.0.2.1 dry", ["dry-run "]),
        ("LOAD file.zone m", ["merge "]),
        ("FLUSH subtree cat", ["cats.net "]),
        ("REMOVE-MEMBER ", ["0 ", "1 "]),
        ("KV g", ["get "]),
        ("help dr", ["DROP "]),
        ("DNSSEC example.com ns", ["nsec3 ", "nsec "]),
        ("nonsense ", []),
        ("ROLL-COOKIES now more", []),
    ],
)
def test_a_word_is_completed_by_its_place(
    console: Session, node: FakeNode, line: str, found: list[str]
) -> None:
    for record in ("www.example.com A 192.0.2.1", "www.example.com TXT x", "a.cats.net TXT x"):
        assert ask(console, f"ADD: {record}").exit_status == 0
    assert sorted(complete(VERBS, node, line, "console")) == sorted(found)


@pytest.mark.parametrize("word", ['"my', '"my ', '"my old z'])
def test_a_word_is_completed_inside_an_open_quote(node: FakeNode, tmp_path, word: str) -> None:
    (tmp_path / "my old zone").touch()
    assert complete(VERBS, node, f"LOAD {word}", "ctl", str(tmp_path)) == ['"my old zone" ']
    assert last_word(f"LOAD {word}") == word


def test_verbs_that_a_door_has_not_are_not_offered_there(node: FakeNode) -> None:
    assert complete(VERBS, node, "QUI", "console") == ["QUIT "]
    assert complete(VERBS, node, "QUI", "ctl") == []
