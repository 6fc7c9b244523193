"""A node's part of the cluster's query log: its limits, what it leaves out, and its two writers."""

import json
from datetime import UTC, datetime
from itertools import product

import dns.message
import dns.query
import msgspec
import pytest

from dns_node.control.worker_control import RunRequest
from dns_node.query_log.kept_queries import KeptLog, delete_log, enforce_limits, list_files
from dns_node.query_log.query_filter import QueryFilter
from dns_node.query_log.query_search import Search, search_log
from dns_node.system import pipe
from tests.system_clock import YEAR_S
from tests.transports.test_logs import until
from tests.transports.test_query_search import BEGIN_S, event, numbers
from tests.transports.worker_process import DEADLINE_S, WorkerProcess
from tests.worlds import WORLD

DAY_S = 86_400


def kept(directory) -> list[int]:
    return numbers(
        search_log(
            list_files(directory), Search("0", QueryFilter(), limit=10_000), clock=WORLD.clock
        )
    )


def size_of(directory) -> int:
    return sum(path.stat().st_size for path in directory.iterdir())


def test_workers_keep_the_newest_queries_within_the_size_limit(tmp_path):
    directory = tmp_path / "queries"
    logs = [KeptLog(directory, "0", worker, 100_000) for worker in (0, 1)]
    for number in range(1000):
        logs[number % 2].write([event(f"{number}.example", number)])
        assert size_of(directory) <= 100_000
    found = kept(directory)
    assert found == list(range(999, 999 - len(found), -1)) and size_of(directory) > 85_000
    enforce_limits(directory, BEGIN_S + 1000, DAY_S, 50_000)
    assert 40_000 < size_of(directory) <= 50_000 and kept(directory)[0] == 999
    for log in logs:
        log.close()


def test_no_query_outlives_the_age_limit_even_when_no_more_come(tmp_path):
    log = KeptLog(tmp_path, "0", 0, 0)
    for hour in range(100):
        if hour < 60:
            log.write([event(f"{hour}.example", hour * 3600)])
        enforce_limits(tmp_path, BEGIN_S + hour * 3600 + 1, DAY_S, 0)
        allowed, needed = (set(range(max(0, hour - n), min(hour, 59) + 1)) for n in (23, 22))
        assert needed <= set(kept(tmp_path)) <= allowed
    log.close()


@pytest.mark.parametrize("ahead_s", [YEAR_S, -YEAR_S])
def test_the_age_limit_holds_for_queries_under_a_clock_that_was_wrong(tmp_path, ahead_s):
    log = KeptLog(tmp_path, "0", 0, 0)
    for hour in range(30):
        at_s = hour * 3600 + (ahead_s if hour == 1 else 0)
        log.write([event(f"{hour}.example", at_s)])
        enforce_limits(tmp_path, BEGIN_S + at_s + 3601, DAY_S, 0)
        if hour == 2 and ahead_s < 0:
            assert 0 in kept(tmp_path)
    assert kept(tmp_path) == list(range(29, 6, -1))
    log.close()


def test_the_log_gives_way_on_a_full_disk_and_can_be_deleted(tmp_path):
    log = KeptLog(tmp_path, "0", 0, 0)
    log.write([event("1.example")])
    enforce_limits(tmp_path, BEGIN_S, DAY_S, 0, free_octets_min=1 << 62)
    log.write([event("2.example")])
    assert kept(tmp_path) == [2]
    delete_log(tmp_path)
    assert not list(tmp_path.iterdir())
    log.close()


def read_lines(data_directory, count: int) -> list[dict]:
    path = data_directory / "queries" / "current"
    until(lambda: path.exists() and path.read_text().count("\n") >= count)
    return [json.loads(line) for line in path.read_text().splitlines()]


def ask(worker, name, rrtype="A", talk=dns.query.udp, source="127.0.0.1", **options) -> None:
    query = dns.message.make_query(name, rrtype, **options)
    talk(query, "127.0.0.1", DEADLINE_S, worker.port, source=source)


def test_ignored_queries_are_in_neither_the_log_nor_the_top_lists(data_directory):
    logging = {
        "keep_queries": True, "ignored_clients": ["127.0.0.2/32"], "ignored_names": ["b.example."]
    }  # fmt: skip
    delete_log(data_directory / "queries")
    with WorkerProcess(data_directory, logging=logging) as worker:
        for talk in (dns.query.udp, dns.query.tcp):
            ask(worker, "web.example", talk=talk, source="127.0.0.2")
            ask(worker, "refused.test", talk=talk, source="127.0.0.2")
            for name in ("B.example", "www.b.example", "a\\.b.b.example", "web.example"):
                ask(worker, name, talk=talk)
        assert [line["name"] for line in read_lines(data_directory, 2)] == ["web.example."] * 2
        pipe.send(worker.pair.far, msgspec.to_builtins(RunRequest(1)) | {"verb": "top"})
        top = json.dumps(worker.receive())
    assert '{"127.0.0.1": 2}' in top and '{"web.example.": 2}' in top


def test_the_native_core_writes_the_same_lines_as_python(data_directory, tmp_path):
    settings = {"views": [{"name": "lab", "networks": ["127.0.0.2/32"]}]}
    questions = list(product(
        ("web.example", "WEB.Example", "no.example", "a\\.\\200.example", "*.example", ".", "test"),
        ("A", "HTTPS", "TYPE999"), (dns.query.udp, dns.query.tcp), ("127.0.0.1", "127.0.0.2"),
    ))  # fmt: skip
    began = datetime.now(UTC).isoformat(timespec="seconds")[:19]
    delete_log(data_directory / "queries")
    # With dnstap, Python sees every answer and composes every line.
    for dnstap in (None, str(tmp_path / "tap")):
        logging = {"keep_queries": True, "dnstap": dnstap}
        with WorkerProcess(data_directory, logging=logging, **settings) as worker:
            for number, question in enumerate(questions):
                ask(worker, *question, use_edns=number % 3 - 1)
            assert worker.terminate() == 0
    lines = read_lines(data_directory, 2 * len(questions))
    for line in lines:
        assert began <= line.pop("time") <= datetime.now(UTC).isoformat() and line.pop("port")
    assert lines[: len(questions)] == lines[len(questions) :]
