"""The founding secret: shared by all nodes that start beside each other, and by no others."""

import os
import pwd
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from dns_node.cluster.members.founding_secret import (
    forget_founding_secret,
    founding_path,
    open_founding_secret,
)
from dns_node.diagnostics.errors import InputError
from tests.worlds import WORLD


def test_nodes_that_start_at_once_find_the_same_secret(tmp_path):
    path = founding_path(tmp_path / "data" / "node-0")
    assert path == founding_path(tmp_path / "data" / "node-1")
    with ThreadPoolExecutor(8) as pool:
        secrets = set(pool.map(open_founding_secret, [path] * 8, [WORLD.rng] * 8))
    assert len(secrets) == 1 and len(secrets.pop()) == 32
    assert path.stat().st_mode & 0o777 == 0o600
    assert os.listdir(path.parent) == [path.name]
    assert forget_founding_secret(path) == forget_founding_secret(path) == ""
    assert not path.exists()


def test_a_secret_that_can_not_be_deleted_is_named(tmp_path, monkeypatch):
    def refuse(path, missing_ok):
        raise PermissionError(13, "Permission denied")

    monkeypatch.setattr(Path, "unlink", refuse)
    path = tmp_path / "founding-secret"
    assert forget_founding_secret(path) == (
        f"{path}: cannot be deleted: permission denied. It is no longer needed; delete it."
    )


def test_a_copy_that_belongs_to_root_is_refused_with_the_cure(tmp_path, monkeypatch):
    def refuse(*_):
        raise PermissionError(13, "Permission denied")

    path = tmp_path / "founding-secret"
    with monkeypatch.context() as patched, pytest.raises(InputError) as caught:
        patched.setattr(os, "open", refuse)
        open_founding_secret(path, WORLD.rng)
    user = pwd.getpwuid(os.geteuid()).pw_name
    assert str(caught.value) == (
        f"{path}: cannot be read: permission denied. Make {user} its owner: chown {user}: {path}"
    )


def test_where_a_node_may_not_write_beside_its_directory_the_secret_is_in_it(tmp_path, monkeypatch):
    data = tmp_path / "data"
    data.mkdir()
    monkeypatch.setattr(os, "access", lambda path, mode: path != tmp_path)
    assert founding_path(data) == data / "founding-secret"
    (tmp_path / "founding-secret").touch()
    assert founding_path(data) == tmp_path / "founding-secret"


def test_a_secret_that_others_can_read_or_have_put_there_is_refused(tmp_path):
    path = tmp_path / "founding-secret"
    open_founding_secret(path, WORLD.rng)
    path.chmod(0o644)
    with pytest.raises(InputError, match="read by others"):
        open_founding_secret(path, WORLD.rng)
    path.rename(tmp_path / "elsewhere")
    path.symlink_to(tmp_path / "elsewhere")
    with pytest.raises(InputError, match="cannot be read"):
        open_founding_secret(path, WORLD.rng)


@pytest.mark.parametrize("text", ["", "no secret", "5" * 63, "5" * 66])
def test_what_is_no_secret_is_named_and_kept(tmp_path, text):
    path = tmp_path / "founding-secret"
    path.write_text(text)
    path.chmod(0o600)
    with pytest.raises(InputError, match="64 hexadecimal digits"):
        open_founding_secret(path, WORLD.rng)
    assert path.read_text() == text
