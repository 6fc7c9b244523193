"""Outputs that can't be written, and edits of the file that a variable overrides, are found."""

import json

import pytest

from dns_node.cli.check_command import check_command
from dns_node.config.launch import Arguments, prepare
from dns_node.diagnostics.errors import InputError
from dns_node.features.configuration.acceptance import prepare_reload
from dns_node.features.configuration.overridden_edits import (
    find_overridden_edits,
    record_overridden,
)
from tests.interfaces.fake_node import WORLD

NODE = {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053", "data_dir": "data"}
VARIABLE, OPEN = "DNS_NODE_HTTP_LOC", "127.0.0.1:8443"


def write(folder, own=None, **keys) -> str:
    path = folder / "dns-config.json"
    path.write_text(json.dumps({"nodes": {"0": NODE | (own or {})}, **keys}))
    return str(path)


def start(folder, value=OPEN):
    (folder / "data").mkdir(exist_ok=True)
    config = str(folder / "dns-config.json")
    launch = prepare(Arguments(node_id="0", config=config, environment={VARIABLE: value}))
    record_overridden(launch)
    return launch


@pytest.mark.parametrize(
    ("section", "key", "good", "bad"),
    [
        ("logging", "query_log", "queries.json", "missing/queries.json"),
        ("logging", "query_log", "/dev/null", "."),
        ("backups", "directory", "new/backups", "dns-config.json/backups"),
        ("backends", "directory", "new", "dns-config.json"),
    ],
)
def test_check_finds_an_output_that_cannot_be_written(tmp_path, capsys, section, key, good, bad):
    words = ["-c", write(tmp_path, **{section: {key: bad}})]
    assert check_command(words, WORLD) == 0  # The file may be for another machine.
    assert f"{section}.{key}" in capsys.readouterr().out
    (tmp_path / "data").mkdir()
    with pytest.raises(InputError, match=f"{section}.{key}"):
        check_command(words, WORLD)
    write(tmp_path, **{section: {key: good}})
    assert check_command(words, WORLD) == 0


@pytest.mark.parametrize("edited", [{}, {"http_loc": []}, {"http_loc": "127.0.0.1:9000"}])
def test_an_edit_that_a_variable_overrides_is_refused_and_found_after_a_restart(tmp_path, edited):
    write(tmp_path, {"http_loc": "127.0.0.1:8080"})
    running = start(tmp_path)
    assert not find_overridden_edits(running)
    write(tmp_path, edited)
    with pytest.raises(InputError, match=VARIABLE):
        prepare_reload(running)
    for _ in range(2):
        assert find_overridden_edits(running := start(tmp_path))
    prepare_reload(running)
    assert not find_overridden_edits(start(tmp_path, "127.0.0.1:8080"))


def test_the_file_may_take_over_the_value_of_a_variable(tmp_path):
    write(tmp_path)
    running = start(tmp_path)
    write(tmp_path, {"http_loc": [OPEN]}, default_ttl_s=5)
    assert prepare_reload(running)[0].settings.default_ttl_s == 5
