"""The queries of clients by HTTP."""

import csv
from contextlib import closing
from urllib.parse import quote

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.features.statistics.cluster_log import ClusterLog
from dns_node.features.statistics.history import Report, Step, Top
from dns_node.features.statistics.log_pages import merge_results, parse_cursor
from dns_node.features.statistics.spreadsheet import compose_csv
from dns_node.features.statistics.summary import summarize
from dns_node.query_log.query_filter import LoggedQuery
from dns_node.query_log.query_search import Found
from tests.interfaces.fake_node import FakeNode
from tests.interfaces.http.conftest import Client

ROW = {"time": "2027-01-31T18:00:00.000+00:00", "client": "192.0.2.7", "transport": "udp",
       "name": "ads.example.", "type": "A", "rcode": "NXDOMAIN", "answers": 0,
       "blocked_by": "ads.rpz."}  # fmt: skip


def test_the_workers_filter_and_the_reason_names_the_list(client):
    client.node.workers.replies = {0: {"queries": [ROW]}}
    _, found = client.ask("GET", "/v1/queries?client=192.0.2.7&name=ADS&result=nxdomain")
    asked = client.node.workers.asked[0]
    assert (asked["client"], asked["name"], asked["result"]) == ("192.0.2.7/32", "ads", "NXDOMAIN")
    assert found["node"] == "0" and "ads.rpz" in found["queries"][0]["reason"]


@pytest.mark.parametrize(
    "text",
    ["client=192.0.2.300", "result=fine", "since=night", "until=0001-01-01T00:00Z", "after=x"],
)
def test_a_filter_that_can_match_nothing_is_refused(client, text):
    assert client.ask("GET", f"/v1/queries?{text}")[0] in (400, 422)


def test_past_queries_need_a_log_and_the_right_to_see_the_caches(client):
    status, problem = client.ask("GET", "/v1/queries?stored=true")
    assert status == 409 and "logging.keep_queries" in str(problem)
    viewer = Client(client.node, "allow read", name="viewer")
    assert viewer.ask("GET", "/v1/queries?stored=true")[0] == 403
    assert viewer.ask("GET", "/v1/queries/csv")[0] == 403


def test_a_pasted_web_address_or_a_unicode_name_is_searched_as_clients_ask_for_it(client):
    client.node.workers.replies = {0: {"queries": []}}
    client.ask("GET", f"/v1/queries?name={quote('https://Bücher.example/a?b', safe='')}")
    assert client.node.workers.asked[-1]["name"] == "xn--bcher-kva.example"


@pytest.mark.parametrize("text", ["=1+1", "+1", "-1", "@SUM(A1)", "\t=1", " =1", "a;=1", 'a;"=1'])
def test_no_cell_of_the_export_is_a_formula(text):
    written = compose_csv([[text, 'a "b",\nc', None, 7]]).decode()
    for separator in ",;":
        (cells,) = csv.reader(written.splitlines(), delimiter=separator)
        assert not any(cell.lstrip(' "').startswith(tuple("=+-@")) for cell in cells)
    assert next(csv.reader([written]))[1:] == ['a "b", c', "", "7"]


@given(
    st.dictionaries(st.sampled_from("abc"), st.lists(st.integers(10, 99), max_size=12), min_size=1),
    st.integers(1, 5),
    st.integers(1, 5),
)
def test_pages_have_the_matches_of_all_nodes_once_and_in_order(logs, limit, read_max):
    logs = {node: sorted(times) for node, times in logs.items()}

    def search(node: str, position: str | None) -> Found:
        """Read up to *read_max* lines; those with an even time match."""
        end = int(position[2:]) if position else len(logs[node])
        found = Found([], None)
        for at in range(end - 1, max(0, end - read_max) - 1, -1):
            found.reached, found.next = str(logs[node][at]), f"0-{at}" if at else None
            if logs[node][at] % 2 == 0:
                found.queries.append(LoggedQuery(found.reached, str(at), "udp", "", "", "", 0))
                found.positions.append(f"0-{at + 1}")
        return found

    cursor, seen = dict.fromkeys([*logs, "down"]), []
    while cursor:
        answers = {node: search(node, at) if node in logs else "off" for node, at in cursor.items()}
        page = merge_results(answers, cursor, limit)
        assert len(page.queries) <= limit
        assert [node.id for node in page.nodes if node.problem] == ["down"]
        seen += [(int(query.time), query.node, int(query.client)) for query in page.queries]
        cursor = parse_cursor(page.next, "a") if page.next else {}
    every = [(time, node, at) for node in logs for at, time in enumerate(logs[node])]
    assert sorted(seen) == sorted(each for each in every if each[0] % 2 == 0)
    assert seen == sorted(seen, key=lambda each: -each[0])


def test_the_sample_needs_the_right_to_see_the_caches(client):
    facts = {"answer": ["TXT \\# 3 026869"], "source": "upstream", "upstream": "https://a.test/id"}
    client.node.workers.replies = {0: {"queries": [ROW | facts, ROW]}}
    new, old = client.ask("GET", "/v1/queries")[1]["queries"]
    assert (new["answer"], new["upstream"]) == (['TXT "hi"'], "https://a.test/id")
    assert (old["answer"], old["source"], old["duration_us"]) == (None, None, None)
    viewer = Client(client.node, "allow read", name="viewer")
    assert viewer.ask("GET", "/v1/queries")[0] == 403


@pytest.mark.parametrize("matches", [0, 1])
def test_a_search_goes_on_until_it_has_results_or_the_log_ends(client, matches):
    async def search(wanted, cursor):
        left = int((cursor["0"] or "0-9")[2:])
        last = Found([LoggedQuery(**ROW)] * matches, None, positions=["0-0"] * matches)
        answers = dict.fromkeys(cursor, Found([], None))
        answers["0"] = Found([], None, ROW["time"], f"0-{left - 1}") if left else last
        return merge_results(answers, cursor, wanted.limit)

    client.node.features.get(ClusterLog).search = search
    found = client.ask("GET", "/v1/queries?stored=true")[1]
    assert (len(found["queries"]), found["next"]) == (matches, None)


@pytest.mark.parametrize(
    "counts",
    [
        {"nxdomain": 7},
        {"noerror": 15, "blocked_noerror": 5},
        {"refused": 6, "blocked_refused": 5},
        {"blocked_other": 5},
    ],
)
def test_blocked_queries_count_under_no_other_result(counts):
    base = {"queries_udp": 18, "recursion_blocked": 5, "noerror": 10, "nxdomain": 2, "refused": 1}
    report = Report(0, {3600: Step(60, base | counts)}, Top(), False)
    results = summarize("1h", 3659, {"0": report}).sum.results
    assert msgspec.structs.astuple(results) == (5, 10, 2, 0, 1, 0)


@pytest.mark.parametrize(
    ("choice", "text"),
    [
        ("without_clients", "client=192.0.2.7"),
        ("without_clients", "view=kids"),
        ("only_blocked", "result=noerror"),
    ],
)
def test_a_search_for_what_is_not_kept_is_refused(tmp_path, choice, text):
    with closing(FakeNode(tmp_path, logging={choice: True, "keep_queries": True})) as node:
        client = Client(node, "allow all")
        for path in ("queries?", "queries?stored=true&", "queries/csv?"):
            status, problem = client.ask("GET", f"/v1/{path}{text}")
            assert status in (400, 422) and f"logging.{choice}" in str(problem)
