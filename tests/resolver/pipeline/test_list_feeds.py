"""Subscribed lists: when they are downloaded, and what their URLs may be."""

import gzip
import io
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from dns_node.resolver.feeds.feeds import FeedContext
from dns_node.resolver.feeds.list_feed import ListFeed
from dns_node.resolver.feeds.list_sources import ListTooLargeError, unpacked
from dns_node.resolver.feeds.policy_settings import list_name
from dns_node.resolver.feeds.policy_tables import open_table, read_state, table_path
from dns_node.system.launch import passed_start
from tests.worlds import WORLD

DATE = "Mon, 01 Jan 2024 00:00:00 GMT"


@pytest.fixture(scope="module")
def data_path():
    """These tests answer no questions."""
    return ""


@pytest.fixture
def web():
    """A server with one gzipped list. It redirects /to/URL, and notes each login and status."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):  # noqa: N802
            is_same = self.headers["If-Modified-Since"] == DATE
            status = 302 if self.path.startswith("/to/") else 304 if is_same else 200
            status = 404 if self.path == "/gone" else status
            server.seen.append((self.headers["Authorization"], status))
            self.send_response(status)
            self.send_header("Location", self.path[4:])
            self.send_header("Last-Modified", DATE)
            self.end_headers()
            if status == 200:
                self.wfile.write(gzip.compress(b"ads.example\n"))

        def log_message(self, *_):
            """Say nothing."""

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        server.seen = []
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()


def feed_of(tmp_path, url, **options):
    (tmp_path / "data").mkdir(exist_ok=True)
    return ListFeed(
        FeedContext(WORLD, tmp_path / "data" / "policy"), list_name(url), url, 3600, **options
    )


def test_a_restart_neither_downloads_a_list_nor_forgets_its_version(tmp_path, web):
    url = f"http://127.0.0.1:{web.server_port}/list"
    first = feed_of(tmp_path, url)
    assert first.first_wait_s() == 0 and first.turn() == 3600
    assert feed_of(tmp_path, url).first_wait_s() > 0
    asked = feed_of(tmp_path, url, update_request="1")
    assert asked.first_wait_s() == 0 and asked.turn() == 3600 and asked.first_wait_s() > 0
    table_path(first.directory, first.apex).unlink()
    assert asked.first_wait_s() == 0 and asked.turn() == 3600
    assert [status for _, status in web.seen] == [200, 304, 200]


@pytest.mark.parametrize(("host", "is_sent"), [("127.0.0.1", True), ("localhost", False)])
def test_a_password_follows_a_redirect_only_to_the_same_server(tmp_path, web, host, is_sent):
    port = web.server_port
    url = f"http://me:***@127.0.0.1:{port}/to/http://{host}:{port}/list"
    assert feed_of(tmp_path, url, password="a%2Fb").turn() == 3600
    assert web.seen == [("Basic bWU6YS9i", 302), ("Basic bWU6YS9i" if is_sent else None, 200)]


def test_the_mirror_is_used_only_when_the_list_fails(tmp_path, web):
    good = f"http://127.0.0.1:{web.server_port}/list"
    gone = good.replace("/list", "/gone")
    for url, mirror, has_problem in ((good, gone, False), (gone, good, False), (gone, gone, True)):
        feed = feed_of(tmp_path, url, mirror=mirror)
        feed.turn()
        loaded_s, problem, _ = read_state(feed.directory, feed.apex)
        assert loaded_s and bool(problem) == has_problem
    assert [status for _, status in web.seen] == [200, 404, 200, 404, 404]


def test_a_local_file_must_be_public_and_is_not_quoted(tmp_path):
    path = tmp_path / "hosts"
    feed = feed_of(tmp_path, path.as_uri())

    def problem():
        feed.turn()
        return read_state(feed.directory, feed.apex)[1]

    assert problem(), "it is missing"
    path.write_text("secret words here = 1\n")
    path.chmod(0o644)
    assert "secret" not in problem() and problem()
    path.write_text("secret words here = 1\nads.example\n")
    path.chmod(0o600)
    assert problem()
    path.chmod(0o644)
    assert not problem()
    header = open_table(table_path(feed.directory, feed.apex)).header
    assert header.left_out == 1 and "secret" not in header.example


def test_a_compressed_list_is_bounded_and_must_be_whole(tmp_path):
    packed = gzip.compress(bytes(2 << 20))
    with pytest.raises(ListTooLargeError), unpacked(io.BytesIO(packed), tmp_path, 1 << 20):
        pass
    with pytest.raises(ValueError), unpacked(io.BytesIO(packed[:-9]), tmp_path):
        pass


def test_a_password_in_a_url_stays_out_of_the_environment_of_a_child():
    value, (file,) = passed_start({"block_lists": ["https://me:sesame@lists.example/"]})
    with open(file) as passed:
        assert "sesame" not in value and "sesame" in passed.read()
