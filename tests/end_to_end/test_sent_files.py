"""`ctl LOAD` sends the files that the node can't see, and no others."""

import os

import pytest

from dns_node.interfaces.console.file_transfer import file_messages
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.waiting import eventually

pytestmark = pytest.mark.needs("root", "mounts")

HEAD = "$TTL 60\n@ SOA ns.example.net. admin 1 3600 600 86400 60\n@ NS ns.example.net.\n"


@pytest.fixture(scope="module")
def hidden(tmp_path_factory):
    return tmp_path_factory.mktemp("hidden")


@pytest.fixture(scope="module")
def one(tmp_path_factory, hidden):
    """A node that has its own folder in place of *hidden*."""
    settings = {"limits": {"zone_file_mib": 12}}
    cluster = Cluster(tmp_path_factory.mktemp("one"), nodes=1, settings=settings)
    script = f'mount --bind {cluster.folder} {hidden} && exec "$@"'
    cluster.wrapper = ["unshare", "--mount", "sh", "-c", script, "sh"]
    try:
        yield cluster.start_all()
    finally:
        cluster.stop()


def test_a_large_file_arrives_with_its_includes_and_can_be_reloaded(one, hidden):
    (hidden / "parts").mkdir()
    (hidden / "parts/first").write_text("$include second ; nested\n")
    comments = f";{'x' * 999}\n" * 9000
    (hidden / "a.test.zone").write_text(f'{HEAD}{comments}$INCLUDE "parts/first"\n')
    for verb, address in ("LOAD", "192.0.2.1"), ("RELOAD", "192.0.2.2"):
        (hidden / "parts/second").write_text(f"www A {address}\n")
        one.done(0, verb, f"{hidden}/a.test.zone")
        assert one.values(0, "www.a.test") == [address]


def test_a_pattern_and_a_view_take_sent_files(one, hidden):
    for name in "bc":
        (hidden / f"{name}.db").write_text(f"$ORIGIN {name}.test.\n{HEAD}")
    one.done(0, f"LOAD {hidden}/*.db")
    assert one.values(0, "c.test", "SOA")
    one.done(0, "VIEW add here 127.0.0.0/8")
    (hidden / "b.db").write_text(f"$ORIGIN b.test.\n{HEAD}www A 192.0.2.3\n")
    one.done(0, f"LOAD {hidden}/b.db view=here")
    eventually(lambda: one.values(0, "www.b.test") == ["192.0.2.3"], 20)


def test_the_file_of_the_node_comes_first(one, hidden):
    (one.folder / "d.test.zone").write_text(f"{HEAD}www A 192.0.2.4\n")
    (hidden / "d.test.zone").write_text(HEAD)
    one.done(0, f"LOAD {hidden}/d.test.zone")
    assert one.values(0, "www.d.test") == ["192.0.2.4"]


def test_a_refusal_names_the_line_or_the_limit(one, hidden):
    path = hidden / "e.test.zone"
    path.write_text(f"{HEAD}www A nonsense\n")
    assert f"{path}:4" in one.say(0, f"LOAD {path}").out
    os.truncate(path, 13 << 20)
    assert "zone_file_mib" in one.say(0, f"LOAD {path}").out


def test_only_named_files_and_includes_from_their_folder_are_sent(tmp_path):
    def sent(line, name):
        messages = file_messages(line, str(name), 1000, node_uid=65534)
        return [each["file"] for each in messages if "file" in each]

    other, zone = tmp_path / "other", tmp_path / "zones/zone"
    zone.parent.mkdir()
    other.write_text("text")
    zone.with_name("link").symlink_to(other)
    zone.write_text("$INCLUDE ../other\n$INCLUDE link\n")
    assert sent(f"LOAD {zone}", zone) == [str(zone)]
    assert sent(f"LOAD {zone}", other) == sent(f"KV SET key {other}", other) == []
    os.chown(zone.parent, 65534, -1)
    assert sent(f"LOAD {zone}", zone) == []
