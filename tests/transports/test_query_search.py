"""Searches in the files of the query log, and filters for the queries of the moment."""

import json
import os
from datetime import UTC, datetime

import dns.edns
import dns.message
import dns.rcode
import dns.rrset
import pytest
from twisted.internet.task import Clock

from dns_node.config.worker_settings import Logging
from dns_node.dns.answer.client import Client
from dns_node.processes.worker.query_sample import PARSED_MAX, QuerySample
from dns_node.query_log import query_search
from dns_node.query_log.events import Event
from dns_node.query_log.ignored_queries import Ignored
from dns_node.query_log.lines import QueryLog, line_of, rotated_files
from dns_node.query_log.query_filter import QueryFilter
from dns_node.query_log.query_search import NoFile, Search, search_log
from tests.worlds import WORLD

BEGIN_S = 1_700_000_000
ALL = QueryFilter()


def event(name: str, at_s: int = 0, client: str = "192.0.2.9", result: str = "NOERROR") -> Event:
    query = dns.message.make_query(name, "A", use_edns=0)
    reply = dns.message.make_response(query, recursion_available=True)
    reply.set_rcode(dns.rcode.from_text(result.replace("blocked", "NXDOMAIN")))
    if result == "blocked":
        reply.additional = [dns.rrset.from_text("ads.rpz.", 1, "IN", "SOA", "a. b. 1 1 1 1 1")]
    if result == "SERVFAIL":
        reply.use_edns(0, options=[dns.edns.EDEOption(7, "old")])
    local = ("192.0.2.1", 53)
    return Event(BEGIN_S + at_s, Client(client, 4711), local, query.to_wire(), reply.to_wire())


def at(seconds: int) -> datetime:
    return datetime.fromtimestamp(BEGIN_S + seconds, UTC)


def numbers(found) -> list[int]:
    return [int(query.name.split(".")[0]) for query in found.queries]


@pytest.fixture
def path(tmp_path) -> str:
    """A log in three files, with one query a second."""
    log = QueryLog(str(tmp_path / "q"), "0", 1, 5 * 140_000)
    for first in range(0, 1000, 50):
        log.write([event(f"{n}.example", n) for n in range(first, first + 50)])
    log.close()
    return str(tmp_path / "q")


def test_pages_have_each_query_once_also_when_the_log_rotates_between_them(path):
    found = search_log(rotated_files(path), Search("0", ALL), clock=WORLD.clock)
    for old, new in ((".2", ".3"), (".1", ".2"), ("", ".1")):
        os.rename(path + old, path + new)
    seen = numbers(found)
    while found.next:
        found = search_log(
            rotated_files(path), Search("0", ALL, after=found.next), clock=WORLD.clock
        )
        seen += numbers(found)
    assert seen == list(range(999, -1, -1))
    assert datetime.fromisoformat(found.oldest) == at(0)


def test_a_search_ends_at_its_bound_and_says_how_far_it_came(path, monkeypatch):
    monkeypatch.setattr(query_search, "READ_OCTETS_MAX", 50_000)
    found = search_log(
        rotated_files(path), Search("0", QueryFilter(name="nowhere")), clock=WORLD.clock
    )
    assert found.next and at(700) < datetime.fromisoformat(found.reached) < at(999)
    for first in range(0, 950, 37):  # Lines outside the times cost nothing.
        found = search_log(
            rotated_files(path), Search("0", ALL, at(first), at(first + 50)), clock=WORLD.clock
        )
        assert (numbers(found), found.next) == (list(range(first + 50, first - 1, -1)), None)


def test_torn_lines_and_those_of_other_nodes_are_skipped(tmp_path):
    lines = [line_of(event(f"{n}.example"), node, 0).encode() for n, node in enumerate("010")]
    (tmp_path / "q").write_bytes(b"".join([lines[0], b"\xff" * 200_000, b"\n", *lines[1:], b'{"t']))
    assert sorted(numbers(search_log([tmp_path / "q"], Search("0", ALL), clock=WORLD.clock))) == [
        0,
        2,
    ]


def test_a_pipe_is_not_read(tmp_path):
    os.mkfifo(tmp_path / "q")
    with pytest.raises(NoFile):
        search_log([tmp_path / "q"], Search("0", ALL), clock=WORLD.clock)


def test_a_failure_is_logged_with_its_extended_error():
    assert "signature expired (old)" in line_of(event("a.example", result="SERVFAIL"), "0", 0)


@pytest.mark.parametrize(
    ("wanted", "expected"),
    [
        (QueryFilter(client="2001:db8::/32"), [1]),
        (QueryFilter(name="ads.exam"), [2]),
        (QueryFilter(result="blocked"), [2]),
        (QueryFilter(result="NXDOMAIN"), [3]),
    ],
)
def test_file_and_sample_find_the_same_among_many_others(tmp_path, wanted, expected):
    class Answering:
        sinks, ignored = (), Ignored(Logging())

    events = [event("0.example")] * PARSED_MAX + [
        event("1.example", client="2001:db8::1"),
        event("2.ADS.example", result="blocked"),
        event("3.example", result="NXDOMAIN"),
    ]
    (tmp_path / "q").write_text("".join(line_of(each, "0", 0) for each in events))
    assert numbers(search_log([tmp_path / "q"], Search("0", wanted), clock=WORLD.clock)) == expected
    clock, rows = Clock(), []
    sample = QuerySample(clock, Answering(), 1, rows.extend, wanted)
    for each in events:
        sample.put(each)
    clock.advance(1)
    assert [int(row["name"][0]) for row in rows] == expected


def test_a_logged_answer_ends_before_a_name_that_was_ignored_later(tmp_path):
    answer = ["CNAME cdn.example.", "CNAME www.bank.example.", "A 192.0.2.1"]
    line = json.loads(line_of(event("a.example"), "0", 0)) | {"answer": answer}
    (tmp_path / "q").write_text(json.dumps(line))
    ignored = Ignored(Logging(ignored_names=("bank.example.",)))
    assert (
        search_log([tmp_path / "q"], Search("0", ALL), ignored, clock=WORLD.clock).queries[0].answer
        == answer[:1]
    )
