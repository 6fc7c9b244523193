"""Policy zones from files and primaries to tables, and their tables into a worker."""

import json
import os
import subprocess
import sys
import threading
import time
from contextlib import closing
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest
from msgspec import structs

from dns_node.dns.zone.owner import Secondary, compose_owner
from dns_node.resolver.feeds.feeds import FeedContext
from dns_node.resolver.feeds.list_feed import LIST_RETRY_S, ListFeed
from dns_node.resolver.feeds.policy_settings import list_name
from dns_node.resolver.feeds.policy_tables import (
    PolicyTables,
    problem_path,
    read_problem,
    table_path,
)
from dns_node.resolver.feeds.zone_feeds import FileFeed, StoreFeed, TransferFeed
from dns_node.resolver.policy.rpz_match import PolicyZone
from dns_node.resolver.policy.rpz_rules import Action, ActionKind
from dns_node.resolver.policy.rpz_table import Table
from dns_node.resolver.policy.table_writer import make_table
from dns_node.store.reader import LmdbReader
from dns_node.store.suspension import UNLISTED_SECONDARY_NOTE, suspension_key
from dns_node.store.writer import StoreWriter
from dns_node.system.launch import START_VARIABLE
from dns_node.transfers.client import Primary
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import RRset
from tests.dns.answer.dict_view import zone_from_text
from tests.resolver.pipeline.policy_primary import PolicyPrimary
from tests.transports.worker_process import fill
from tests.worlds import WORLD

APEX = parse_name("rpz.example.")
HEAD = "$ORIGIN rpz.example.\n$TTL 60\n@ SOA ns.example. h.example. {} 3600 600 86400 60\n@ NS .\n"


@pytest.fixture(scope="module")
def data_path():
    """These tests answer no questions."""
    return ""


def context_in(directory):
    return FeedContext(WORLD, directory)


def write(path, serial, *rules):
    path.write_text(HEAD.format(serial) + "\n".join(rules) + "\n")
    os.utime(path, ns=(serial * 10**9, serial * 10**9))


def drop_zone(data_directory, apex):
    writer = StoreWriter(data_directory)
    with writer.begin() as transaction:
        transaction.put_zone(apex, None)
    writer.close()


def qname_kind(table, text):
    action = table.find(b"\x02" + parse_name(text))
    return None if action is None else action.kind


def table_in(directory):
    return Table(table_path(directory, APEX).read_bytes())


def problem_of(feed):
    """Return what the node raises an alarm about, '' for nothing."""
    path = problem_path(feed.directory, feed.apex)
    return read_problem(path).alarm if path.exists() else ""


def test_a_file_is_read_and_read_again_when_it_changes(tmp_path):
    path = tmp_path / "rpz.zone"
    write(path, 1, "bad.example CNAME .")
    feed = FileFeed(context_in(tmp_path / "policy"), "rpz.example.", str(path))
    feed.turn()
    assert qname_kind(table_in(feed.directory), "bad.example.") is ActionKind.NXDOMAIN
    before = table_path(feed.directory, APEX).stat().st_ino
    feed.turn()
    assert table_path(feed.directory, APEX).stat().st_ino == before, "nothing changed"
    write(path, 2, "worse.example CNAME rpz-drop.")
    feed.turn()
    table = table_in(feed.directory)
    assert qname_kind(table, "bad.example.") is None
    assert qname_kind(table, "worse.example.") is ActionKind.DROP


def test_rules_that_are_left_out_are_logged_up_to_a_number_and_counted(tmp_path, caplog):
    path = tmp_path / "rpz.zone"
    write(path, 1, "good.example CNAME .", *(f"w{n}.bad.example. CNAME ." for n in range(30)))
    feed = FileFeed(context_in(tmp_path / "policy"), "rpz.example.", str(path))
    feed.turn()
    told = [record.getMessage() for record in caplog.records if record.levelname == "WARNING"]
    assert len(told) == 21 and "w0.bad.example.: the name is outside" in told[0]
    assert told[-1] == "the policy zone rpz.example.: 10 more rules were skipped"
    assert (len(table_in(feed.directory)), table_in(feed.directory).header.left_out) == (1, 30)


def test_a_file_with_a_bad_line_or_no_file_leaves_the_rules_as_they_are(tmp_path):
    path = tmp_path / "rpz.zone"
    write(path, 1, "bad.example CNAME .")
    feed = FileFeed(context_in(tmp_path / "policy"), "rpz.example.", str(path))
    feed.turn()
    write(path, 2, "bad.example CNAME", "x A 1.2.3")
    feed.turn()
    assert f"{path}:5" in problem_of(feed)
    path.unlink()
    feed.turn()
    assert "No such file" in problem_of(feed)
    assert qname_kind(table_in(feed.directory), "bad.example.") is ActionKind.NXDOMAIN
    write(path, 1, "bad.example CNAME .")
    feed.turn()
    assert problem_of(feed) == ""


def test_a_worker_takes_up_a_table_and_says_so_once(tmp_path):
    path, directory, calls = tmp_path / "rpz.zone", tmp_path / "policy", []
    zone = PolicyZone(APEX)
    tables = PolicyTables(directory, (zone,), lambda: calls.append(1))
    tables.check()
    assert zone.table is None and not calls
    feed = FileFeed(context_in(directory), "rpz.example.", str(path))
    for serial, rule, kind in (
        (1, "CNAME .", ActionKind.NXDOMAIN),
        (2, "CNAME *.", ActionKind.NODATA),
    ):
        write(path, serial, f"bad.example {rule}")
        feed.turn()
        tables.check()
        tables.check()
        assert qname_kind(zone.table, "bad.example.") is kind and len(calls) == serial


def test_octets_that_are_no_table_leave_a_worker_with_the_last_one(tmp_path):
    zone = PolicyZone(APEX)
    tables = PolicyTables(tmp_path, (zone,), lambda: None)
    table_path(tmp_path, APEX).write_bytes(b"")
    tables.check()
    table_path(tmp_path, APEX).write_bytes(b"something else that is long enough for a header")
    tables.check()
    assert zone.table is None


def test_a_hundred_thousand_rules_are_taken_up_without_reading_them(tmp_path):
    drop, zone = Action(ActionKind.DROP, 60), PolicyZone(APEX)
    rules = ((b"\x02" + parse_name(f"h{number}.bad.example."), drop) for number in range(100_000))
    soa = RRset(6, 60, (bytes(22),))
    started_s = time.thread_time()
    table_path(tmp_path, APEX).write_bytes(make_table(APEX, soa, rules))
    made_s = time.thread_time() - started_s
    started_s = time.thread_time()
    PolicyTables(tmp_path, (zone,), lambda: None).check()
    taken_s = time.thread_time() - started_s
    assert len(zone.table) == 100_000
    assert qname_kind(zone.table, "h99999.bad.example.") is ActionKind.DROP
    assert taken_s < made_s / 20


def test_a_zone_of_our_own_is_followed_as_it_changes(tmp_path):
    feed = StoreFeed(context_in(tmp_path / "policy"), "rpz.example.", lambda: LmdbReader(tmp_path))
    feed.turn()
    assert "there is no store" in problem_of(feed)
    head = "@ SOA ns.example. h.example. 1 2 3 4 5\n@ NS ns.example.\n"
    fill(tmp_path, zone_from_text("other.", head, 9))
    feed.turn()
    assert "neither file nor primaries" in problem_of(feed)
    rules = {"CNAME .": ActionKind.NXDOMAIN, "CNAME rpz-drop.": ActionKind.DROP}
    for number, (rule, kind) in enumerate(rules.items()):
        fill(tmp_path, zone_from_text("rpz.example.", f"{head}bad.example {rule}\n", number))
        feed.turn()
        assert qname_kind(table_in(feed.directory), "bad.example.") is kind
    before = table_path(feed.directory, APEX).stat().st_ino
    feed.turn()
    assert table_path(feed.directory, APEX).stat().st_ino == before, "nothing changed"
    for note, rules_left in (UNLISTED_SECONDARY_NOTE, 0), (None, 1):
        with closing(StoreWriter(tmp_path)) as writer, writer.begin() as transaction:
            transaction.put_value(suspension_key(APEX), note)
        feed.turn()
        assert len(table_in(feed.directory)) == rules_left, "the rules follow the zone's entry"
    drop_zone(tmp_path, APEX)
    feed.turn()
    assert len(table_in(feed.directory)) == 0, "a zone that was dropped has no rules"
    assert "neither file nor primaries" in problem_of(feed), "and somebody still wants its rules"


def test_only_a_zone_of_our_own_may_have_a_rule_for_everything(tmp_path):
    text = "@ SOA ns.example. h.example. 1 2 3 4 5\n* CNAME .\nbad.example CNAME .\n"
    fill(tmp_path, ours := zone_from_text("rpz.example.", text, 1))
    feed = StoreFeed(context_in(tmp_path / "policy"), "rpz.example.", lambda: LmdbReader(tmp_path))
    feed.turn()
    assert len(table_in(feed.directory)) == 2
    ours.header = structs.replace(ours.header, origin=compose_owner(Secondary()), serial=2)
    fill(tmp_path, ours)
    feed.turn()
    table = table_in(feed.directory)
    assert (len(table), table.header.left_out) == (1, 1) and table.header.example
    has_wide = StoreFeed(
        context_in(feed.directory), feed.name, lambda: LmdbReader(tmp_path), has_wide=True
    )
    has_wide.turn()
    assert len(table_in(feed.directory)) == 2


@pytest.mark.needs("named")
def test_a_transferred_zone_has_no_rule_for_everything_unless_it_is_trusted(tmp_path):
    with PolicyPrimary(tmp_path) as primary:
        wide = "* CNAME .", "*.com CNAME .", "com.rpz-nsdname CNAME ."
        primary.serve("bad.example CNAME .", *wide)
        found = []
        for has_wide in False, True:
            feed = TransferFeed(
                context_in(tmp_path / f"policy-{has_wide}"), "rpz.example.",
                (Primary("127.0.0.1", primary.port),), str(primary.key_path), 3600,
                has_wide=has_wide,
            )  # fmt: skip
            feed.turn()
            found.append(len(table_in(feed.directory)))
        assert found == [1, 4]


@pytest.mark.needs("named")
def test_a_zone_comes_by_axfr_and_then_by_ixfr_with_tsig(tmp_path):
    with PolicyPrimary(tmp_path) as primary:
        primary.serve("bad.example CNAME .", "32.1.2.0.192.rpz-ip CNAME .")
        feed = TransferFeed(
            context_in(tmp_path / "policy"), "rpz.example.", (Primary("127.0.0.1", primary.port),),
            str(primary.key_path), 3600,
        )  # fmt: skip
        assert feed.turn() == 1.0, "the refresh of the SOA"
        table = table_in(feed.directory)
        assert qname_kind(table, "bad.example.") is ActionKind.NXDOMAIN and len(table) == 2
        primary.serve("worse.example CNAME rpz-drop.", "32.1.2.0.192.rpz-ip CNAME .")
        feed.turn()
        table = table_in(feed.directory)
        assert qname_kind(table, "bad.example.") is None and len(table) == 2
        assert qname_kind(table, "worse.example.") is ActionKind.DROP
        assert "AXFR started" in primary.log() and "IXFR started" in primary.log()

        again = TransferFeed(
            context_in(tmp_path / "policy"),
            "rpz.example.",
            feed.primaries,
            str(primary.key_path),
            3600,
        )
        started = primary.log().count("XFR started")
        again.turn()
        assert primary.log().count("XFR started") == started, "the table of last time is good"
        full = primary.log().count("AXFR started")
        primary.serve("worse.example CNAME rpz-drop.")
        assert again.turn() == 1.0 and len(table_in(feed.directory)) == 1
        assert primary.log().count("AXFR started") == full, "a new process continues with IXFR"


@pytest.mark.needs("named")
def test_without_its_key_there_is_no_zone_and_the_next_primary_is_asked(tmp_path):
    with PolicyPrimary(tmp_path) as primary:
        primary.serve("bad.example CNAME .")
        place = Primary("127.0.0.1", primary.port)
        feed = TransferFeed(context_in(tmp_path / "policy"), "rpz.example.", (place,), None, 3600)
        feed.turn()
        assert "REFUSED" in problem_of(feed) and not table_path(feed.directory, APEX).exists()
        dead = Primary("127.0.0.1", 1)
        key = str(primary.key_path)
        feed = TransferFeed(
            context_in(tmp_path / "policy"), "rpz.example.", (dead, place), key, 3600
        )
        feed.turn()
        assert len(table_in(feed.directory)) == 1


@pytest.mark.needs("named")
def test_a_zone_that_is_not_there_is_no_new_version(tmp_path):
    with PolicyPrimary(tmp_path) as primary:
        primary.serve("bad.example CNAME .")
        place = Primary("127.0.0.1", primary.port)
        feed = TransferFeed(
            context_in(tmp_path / "policy"), "other.example.", (place,), str(primary.key_path), 3600
        )
        assert feed.turn() == 60.0
        assert "is not updated: 127.0.0.1 port" in problem_of(feed)


def test_the_process_ends_at_once_if_its_parent_is_gone():
    ended = subprocess.run(
        [sys.executable, "-P", "-m", "dns_node.resolver.feeds.policy_feed"],
        env=os.environ | {START_VARIABLE: json.dumps({"parent": 1}), "PYTHONPATH": os.getcwd()},
        capture_output=True,
        timeout=20,
        check=False,
    )
    assert (ended.returncode, ended.stderr) == (1, b"")


@pytest.fixture
def web():
    """A web server whose *contents* the test sets; it knows one version.  So many octets are
    *missing* when it ends."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):  # noqa: N802
            """Send the list, or say that it is the same."""
            if self.path == "/moved":
                self.send_response(302)
                self.send_header("Location", "/hosts.txt")
                self.end_headers()
                return
            octets = self.server.contents.encode()
            is_same = self.headers.get("If-None-Match") == f'"{len(octets)}"'
            self.send_response(304 if is_same else 200 if octets else 404)
            self.send_header("ETag", f'"{len(octets)}"')
            if not is_same:
                self.send_header("Content-Length", str(len(octets) + self.server.missing))
            self.end_headers()
            if not is_same:
                self.wfile.write(octets)

        def log_message(self, *_):
            """Say nothing."""

    server = HTTPServer(("127.0.0.1", 0), Handler)
    server.missing = 0
    thread = threading.Thread(target=server.serve_forever)
    thread.start()
    yield server
    server.shutdown()
    thread.join()
    server.server_close()


def test_a_list_from_the_web_stays_until_there_is_a_better_one(tmp_path, web):
    url = f"http://127.0.0.1:{web.server_port}/hosts.txt"
    feed = ListFeed(context_in(tmp_path), list_name(url), url, 3600)
    path = table_path(tmp_path, feed.apex)
    web.contents = "0.0.0.0 ads.example\ntracker.example\n"
    assert feed.turn() == 3600 and len(Table(path.read_bytes())) == 2
    before = path.stat().st_ino
    assert feed.turn() == 3600 and path.stat().st_ino == before, "it is the same version"
    for contents, why in ("", "404"), ("<html>\nads.example", "web page"), ("# x", "no names"):
        web.contents = contents
        assert feed.turn() == LIST_RETRY_S and path.stat().st_ino == before
        assert why in problem_path(tmp_path, feed.apex).read_text()
    web.contents = "0.0.0.0 other.example\n*\n"
    assert feed.turn() == 3600 and len(Table(path.read_bytes())) == 1
    assert Table(path.read_bytes()).header.left_out == 1
    assert not problem_path(tmp_path, feed.apex).exists()


def test_a_list_that_was_cut_off_is_not_taken(tmp_path, web):
    url = f"http://127.0.0.1:{web.server_port}/hosts.txt"
    feed = ListFeed(context_in(tmp_path), list_name(url), url, 3600)
    web.contents, web.missing = "0.0.0.0 ads.example\n0.0.0.0 track", 20
    assert feed.turn() == LIST_RETRY_S and problem_of(feed)
    web.contents, web.missing = "0.0.0.0 ads.example\n", 0
    assert feed.turn() == 3600 and not problem_of(feed)


def test_a_file_may_be_a_list(tmp_path):
    path = tmp_path / "hosts.txt"
    feed = FileFeed(context_in(tmp_path / "policy"), "rpz.example.", str(path))
    path.write_bytes("0.0.0.0 ads.example\r\n".encode("utf-16"))
    feed.turn()
    assert qname_kind(table_in(feed.directory), "ads.example.") is ActionKind.NXDOMAIN
    path.write_text("<html>")
    feed.turn()
    assert problem_of(feed) and len(table_in(feed.directory)) == 1


def test_a_list_in_a_file_keeps_its_wide_rules_on_request(tmp_path):
    (path := tmp_path / "own.txt").write_text("ads.example\nco.uk\n")
    for has_wide in False, True:
        feed = FileFeed(
            context_in(tmp_path / "policy"), "rpz.example.", str(path), has_wide=has_wide
        )
        feed.turn()
        assert len(table_in(feed.directory)) == 1 + has_wide


def test_a_list_that_collapses_is_taken_only_if_it_is_added_again(tmp_path, web):
    url = f"http://127.0.0.1:{web.server_port}/hosts.txt"
    feed = ListFeed(context_in(tmp_path), list_name(url), url, 3600, 50)
    path = table_path(tmp_path, feed.apex)

    def offer(names):
        """Return how many rules are in force once the server has a list with so many names."""
        web.contents = "".join(f"0.0.0.0 h{n}.example\n" for n in range(names))
        feed.turn()
        return len(Table(path.read_bytes()))

    assert offer(500) == 500
    assert offer(240) == 500 and "240 rules" in problem_of(feed)
    assert offer(260) == 260 and not problem_of(feed)
    assert offer(170) == 170, "a small list may shrink as it likes"
    assert offer(1) == 170
    feed = ListFeed(context_in(tmp_path), list_name(url), url, 3600, 50)
    assert offer(1) == 170, "also after a restart"
    path.unlink()  # So does the process when the list is taken out.
    assert offer(1) == 1


def test_a_list_that_has_moved_is_followed(tmp_path, web):
    web.contents = "ads.example\n"
    url = f"http://127.0.0.1:{web.server_port}/moved"
    assert ListFeed(context_in(tmp_path), list_name(url), url, 3600).turn() == 3600


def test_a_zone_that_does_not_match_its_digest_leaves_the_rules_as_they_are(tmp_path):
    path = tmp_path / "rpz.zone"
    write(path, 1, "bad.example CNAME .")
    feed = FileFeed(context_in(tmp_path / "policy"), "rpz.example.", str(path))
    feed.turn()
    write(path, 2, f"@ ZONEMD 2 1 1 {'00' * 48}")
    feed.turn()
    assert "does not match" in problem_of(feed)
    assert qname_kind(table_in(feed.directory), "bad.example.") is ActionKind.NXDOMAIN


@pytest.mark.needs("named")
def test_a_transfer_that_does_not_match_its_digest_is_not_taken(tmp_path):
    with PolicyPrimary(tmp_path) as primary:
        place, key = Primary("127.0.0.1", primary.port), str(primary.key_path)
        feed = TransferFeed(context_in(tmp_path / "policy"), "rpz.example.", (place,), key, 3600)
        primary.serve("bad.example CNAME .")
        feed.turn()
        primary.serve(f"@ ZONEMD 2 1 1 {'00' * 48}")
        feed.turn()
        assert "does not match" in problem_of(feed)
        assert len(table_in(feed.directory)) == 1
