"""Patterns of searches, which any reader may send."""

from fnmatch import fnmatchcase
from urllib.parse import quote

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.integrations.powerdns.server import compile_pattern
from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.interfaces.programs import ZONES, Program, rrset
from tests.work import count_calls


@given(st.text("ab.*?", max_size=10), st.text("ab.", max_size=12))
def test_stars_and_question_marks_match_as_in_a_shell(pattern, text):
    assert bool(compile_pattern(pattern).fullmatch(text)) == fnmatchcase(text, pattern)


def test_no_pattern_takes_long():
    # With one group for each star, this would not end.
    assert not compile_pattern("*a" * 100 + "!").fullmatch("a" * 1000)
    assert compile_pattern("A" + "*" * 100 + "B").fullmatch("a" * 1000 + "b")


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    views = [{"name": "lan", "networks": ["10.0.0.0/8"]}]
    node = FakeNode(tmp_path_factory.mktemp("search"), views=views)
    made, comments = Program(node, "allow all"), [{"content": "The Shop", "account": ""}]
    rrsets = [
        *(rrset(f"h{n}.a.example.", "A", f"192.0.2.{n}") for n in range(100)),
        rrset("www.a.example.", "AAAA", "2001:db8::1", comments=comments),
        rrset("a.example.", "MX", "10 Mail.b.example."),
        rrset(r"my\032tv.a.example.", "TXT", '"v=spf1 -all" "Grüße"'),
        rrset("off.a.example.", "A", records=[{"content": "192.0.2.200", "disabled": True}]),
    ]
    assert (
        made.ask("POST", ZONES, {"name": "a.example.", "kind": "Native", "rrsets": rrsets})[0]
        == 201
    )
    for line in "ADD: h7.a.example A 10.0.0.7 view=lan", "HIDE h8.a.example view=lan":
        assert ask(session_at(node), line).exit_status == 0
    yield made
    node.close()


def search(program, glob):
    return program.ask("GET", f"/api/v1/servers/localhost/search-data?max=999&q={quote(glob)}")[1]


def test_a_search_finds_all_names_records_and_comments_that_match(program):
    everything = search(program, "*")
    for glob in (
        *("H7.A.example", "h8.*", "192.0.2.7", "10.0.?.7", "*DB8::1", "10 mail.*", "*e sho*"),
        *("www*", "off*", "*.200", '"v=spf1 -all" *', "*grüße*", "*032*", "*32tv*"),
    ):
        is_match = compile_pattern(glob).fullmatch
        expected = [
            x for x in everything if is_match(x["name"][:-1]) or is_match(x.get("content", ""))
        ]
        assert search(program, glob) == expected != [], glob


def test_records_that_do_not_match_are_not_formatted(program):
    def cost(glob):
        search(program, glob)
        return count_calls(lambda: search(program, glob))

    assert cost("*nowhere*") < cost("?") / 3
