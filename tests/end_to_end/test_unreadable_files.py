"""A node without root's rights loads each file that was asked for, or names what it leaves out."""

import os
from pathlib import Path

import pytest

from dns_node.interfaces.console.file_transfer import file_messages
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.test_sent_files import HEAD

pytestmark = pytest.mark.needs("root", "setpriv")


def write_zone(path: Path, zone: str, more: str = "") -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"$ORIGIN {zone}.\n{HEAD}{more}")
    return path


@pytest.fixture(scope="module")
def followed(tmp_path_factory):
    folder = tmp_path_factory.mktemp("followed")
    write_zone(folder / "open/a.zone", "followed.test")
    (folder / "lost+found").mkdir(0)
    return folder


@pytest.fixture(scope="module")
def one(tmp_path_factory, followed):
    """A node to which the permissions of files apply, unlike to `ctl`."""
    settings = {"limits": {"zone_file_mib": 1}, "zone_files": [f"{followed}/*/*.zone"]}
    cluster = Cluster(tmp_path_factory.mktemp("one"), nodes=1, settings=settings)
    cluster.wrapper = ["setpriv", "--bounding-set=-all", "--inh-caps=-all"]
    try:
        yield cluster.start_all()
    finally:
        cluster.stop()


@pytest.mark.parametrize(
    ("zone", "pattern", "closed", "mode"),
    [
        ("folder.test", "*/in/*.zone", "b/in", 0),
        ("parent.test", "*/in/z.zone", "b", 0),
        ("names-only.test", "*/*/*.zone", "b", 0o400),
        ("tree.test", "**/*.zone", "b", 0o100),
        ("file.test", "*/in/*.zone", "b/in/z.zone", 0),
        ("include.test", "b/in/z.zone", "b/in/part", 0),
    ],
)
def test_the_console_names_what_is_closed_and_ctl_sends_it(
    one, tmp_path, zone, pattern, closed, mode
):
    padding = f";{'x' * 999}\n" * 600  # Both files together would be too large to send.
    write_zone(tmp_path / "a/in/z.zone", f"open-{zone}", padding)
    write_zone(tmp_path / "b/in/z.zone", zone, f"{padding}$INCLUDE part\n")
    (tmp_path / "b/in/part").write_text("www A 192.0.2.1\n")
    (tmp_path / closed).chmod(mode)
    line = f"LOAD {tmp_path}/{pattern}"
    assert f"{tmp_path}/{closed}" in "".join(one.console(0, f"{line} dry-run", "REFUSED"))
    one.done(0, line)
    assert one.values(0, f"www.{zone}") == ["192.0.2.1"]
    assert bool(one.values(0, f"open-{zone}", "SOA")) == ("*" in pattern)


@pytest.mark.parametrize("mode", [0o700, 0])
def test_skipped_files_and_dangling_links_are_named(one, tmp_path, mode):
    write_zone(tmp_path / "a/db", f"kept{mode}.test")
    for name in "a/db.orig", "a/.db", ".old/db":
        write_zone(tmp_path / name, "skipped.test")
    (tmp_path / "unmounted").symlink_to("nowhere")
    tmp_path.chmod(mode)
    said = one.done(0, f"LOAD {tmp_path}/*/*").out
    for name in "a/db.orig", "a/.db", ".old", "unmounted":
        assert f"{tmp_path}/{name}" in said
    assert not one.values(0, "skipped.test", "SOA")
    (tmp_path / "a/link").symlink_to("nowhere")
    write_zone(tmp_path / "a/latin\udce4", "latin.test")
    said = one.say(0, f"LOAD {tmp_path}/*/*").out
    assert "a/link" in said and "a/latin" in said and "REFUSED" in said


@pytest.mark.parametrize("mode", ["", "replace"])
def test_a_second_file_for_a_zone_is_named(one, tmp_path, mode):
    for name in "ab":
        write_zone(tmp_path / name, f"twice{mode}.test", f"{name} A 192.0.2.1\n")
    assert f"{tmp_path}/b" in one.say(0, f"LOAD {tmp_path}/* {mode}").out


def test_a_name_with_brackets_means_the_file_that_has_it(one, tmp_path):
    write_zone(tmp_path / "db1", "plain.test")
    one.done(0, f"LOAD {write_zone(tmp_path / 'db[1]', 'brackets.test')}")
    assert one.values(0, "brackets.test", "SOA") and not one.values(0, "plain.test", "SOA")


def test_a_tree_with_a_circle_of_links_is_loaded_once(one, tmp_path):
    write_zone(tmp_path / "a/db", "circle.test")
    (tmp_path / "a/up").symlink_to("..")
    assert len(one.document(0, f"LOAD {tmp_path}/**")["changes"]) == 1


def test_a_closed_folder_of_followed_files_raises_an_alarm(one, followed):
    closed = write_zone(followed / "closed/b.zone", "late.test").parent
    closed.chmod(0)
    for verb in "RELOAD", "STATUS":
        assert str(closed) in one.say(0, verb).out
    closed.chmod(0o700)
    one.done(0, "RELOAD")
    assert one.values(0, "late.test", "SOA")
    assert str(closed) not in one.say(0, "STATUS").out


def test_ctl_reports_a_folder_of_the_nodes_user_but_nothing_in_it(tmp_path):
    write_zone(tmp_path / "own/secret/secret.zone", "a.test")
    os.chown(tmp_path / "own", 65534, -1)
    pattern = f"{tmp_path}/**/*.zone"
    messages = list(file_messages(f"LOAD {pattern}", pattern, 1000, node_uid=65534))
    assert [each["path"] for each in messages if each.get("omission")] == [f"{tmp_path}/own"]
    assert "secret" not in str(messages)
