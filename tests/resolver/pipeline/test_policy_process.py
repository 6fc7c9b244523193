"""The process that feeds policy zones runs only while one is due, and backs off after a crash."""

import os
import signal
import socket

import pytest
from twisted.internet.task import Clock

from dns_node.resolver.feeds.feed_schedule import RESTART_S, VERIFY_S
from dns_node.resolver.feeds.policy_process import LOOK_S, PolicyProcess
from dns_node.resolver.feeds.policy_tables import policy_directory, read_state, table_path
from dns_node.wire.names import from_labels, parse_name
from tests.dns.answer.dict_view import zone_from_text
from tests.end_to_end.waiting import eventually
from tests.resolver.pipeline.conftest import OURS
from tests.resolver.pipeline.test_policy_feed import APEX, drop_zone, table_in, write
from tests.transports.worker_process import fill
from tests.worlds import WORLD


@pytest.fixture(scope="module")
def data_path():
    """These tests answer no questions."""
    return ""


@pytest.fixture
def clock():
    return Clock()


@pytest.fixture
def versions():
    """The versions of the stored zones, by apex."""
    return {}


@pytest.fixture
def process(tmp_path, clock, versions):
    made = PolicyProcess(WORLD, clock, str(tmp_path), "0", versions.get, pytest.fail)
    yield made
    made.stop()


def zones(path):
    return [{"name": "rpz.example.", "file": str(path), "primaries": [], "refresh_max_s": 60}]


def is_alive(pid):
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return False
    return True


def test_without_zones_there_is_no_process(process):
    process.feed([], "info", "text")
    assert process.pid is None


def run_until(clock, condition):
    eventually(lambda: clock.advance(LOOK_S) or condition(), 30, "the feed process", 0.02)


def test_it_runs_only_for_a_new_source_or_a_damaged_table(process, clock, tmp_path):
    path, directory = tmp_path / "rpz.zone", policy_directory(tmp_path)
    directory.mkdir()
    (directory / "00.rules").write_bytes(b"of a zone that is configured no more")
    process.feed(zones(path), "error", "text")
    first = process.pid
    process.feed(zones(path), "error", "text")
    assert process.pid == first, "nothing changed"
    run_until(clock, lambda: process.pid is None)
    assert process.problems() and not is_alive(first) and not (directory / "00.rules").exists()
    write(path, 1, "bad.example CNAME .")
    run_until(clock, lambda: not process.problems() and process.pid is None)
    for _ in range(10):
        clock.advance(VERIFY_S)
        assert process.pid is None
    table = table_path(directory, APEX)
    good = table.read_bytes()
    table.write_bytes(good[:-5] + b"wrong")
    clock.advance(VERIFY_S)
    run_until(clock, lambda: process.pid)
    run_until(clock, lambda: process.pid is None)
    assert table.read_bytes() == good
    process.feed([], "error", "text")
    assert not clock.getDelayedCalls()


def test_a_zone_that_is_deleted_between_two_processes_loses_its_rules(
    process, clock, versions, tmp_path
):
    fill(tmp_path, zone_from_text("rpz.example.", "@ SOA . . 1 2 3 4 5\nbad.example CNAME .\n", 1))
    process.feed([zones("")[0] | {"file": None}], "error", "text")
    run_until(clock, lambda: process.pid is None)
    assert len(table_in(policy_directory(tmp_path))) == 1
    drop_zone(tmp_path, APEX)
    versions[APEX] = "deleted"
    run_until(clock, process.problems)
    assert len(table_in(policy_directory(tmp_path))) == 0


def test_a_list_that_kills_the_process_backs_off_and_stops_no_other(process, clock, tmp_path):
    def kill():
        os.kill(process.pid, signal.SIGKILL)
        os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT)
        clock.advance(LOOK_S)

    path, directory = tmp_path / "rpz.zone", policy_directory(tmp_path)
    write(path, 1, "bad.example CNAME .")
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"http://127.0.0.1:{silent.getsockname()[1]}/hosts"
        large = {"name": "large.", "url": url, "refresh_max_s": 60}
        process.feed([large], "error", "text")
        pauses_s = []
        while len(pauses_s) < 6:
            kill()
            killed_s = clock.seconds()
            while process.pid is None:
                clock.advance(RESTART_S)
            pauses_s.append(clock.seconds() - killed_s)
        assert pauses_s == sorted(set(pauses_s)) and pauses_s[-1] > 3600
        (directory / "half.new").touch()
        kill()
        assert not list(directory.glob("*.new"))
        process.feed([large, *zones(path)], "error", "text")
        run_until(clock, lambda: process.pid is None)
    (alarm,) = process.problems().values()
    assert url in alarm and "memory" in alarm and len(table_in(directory)) == 1
    assert large["name"] not in alarm


def test_the_alarm_about_a_crash_ends_with_the_next_refresh(process, clock, tmp_path):
    write(tmp_path / "rpz.zone", 1, "bad.example CNAME .")
    process.feed(zones(tmp_path / "rpz.zone"), "error", "text")
    os.kill(process.pid, signal.SIGKILL)
    run_until(clock, process.problems)
    run_until(clock, lambda: not process.problems())
    assert len(table_in(policy_directory(tmp_path))) == 1
    last = process.pid
    process.feed([], "error", "text")
    assert process.pid is None and not is_alive(last)


def test_other_zones_get_another_process(process, tmp_path):
    process.feed(zones(tmp_path / "a"), "error", "text")
    first = process.pid
    process.feed(zones(tmp_path / "b"), "error", "text")
    assert process.pid != first and not is_alive(first)


def test_every_name_of_a_zone_makes_a_file_name(tmp_path):
    odd = [
        parse_name("."),
        from_labels([b"/../", b"\0\n", b"A" * 63]),
        from_labels([b"x" * 60] * 4),
    ]
    paths = {table_path(tmp_path, name) for name in odd}
    assert len(paths) == len(odd)
    for path in paths:
        assert path.parent == tmp_path and len(path.name) < 200
        path.write_bytes(b"")


def test_the_page_is_not_told_to_edit_a_key_of_the_configuration(process, tmp_path):
    fill(tmp_path, zone_from_text("ours.", OURS, 1))
    process.feed([zones("")[0] | {"file": None}], "error", "text")
    eventually(process.problems, 30)
    (text,) = process.problems().values()
    assert "recursion.policy" in text and "recursion.policy" not in text.summary
    assert "rpz.example" in text.summary
    assert text.endswith(read_state(policy_directory(tmp_path), APEX)[1])
