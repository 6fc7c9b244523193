"""Combining the command line and the configuration."""

import json
import os
from dataclasses import replace

import pytest

from dns_node.config.child_arguments import launch_from, private_parts, worker_settings
from dns_node.config.launch import Arguments, data_dir_of, prepare
from dns_node.diagnostics.errors import InputError
from dns_node.system.pipe import LONG_MESSAGE_OCTETS_MAX

CONFIG = {
    "nodes": {
        "0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"},
        "1": {"raft_loc": "127.0.0.1:4322", "query_loc": "127.0.0.1:10063", "zone_files": ["a"]},
    },
}


@pytest.fixture
def config(tmp_path):
    path = tmp_path / "dns-config.json"
    path.write_text(json.dumps(CONFIG))
    return str(path)


def refusal(arguments):
    with pytest.raises(InputError) as caught:
        prepare(arguments)
    return str(caught.value)


def test_without_arguments_it_is_a_cluster_of_one(tmp_path):
    launch = prepare(Arguments(home=str(tmp_path)))
    assert launch.node.id == "0"
    assert launch.node.data_dir == str(tmp_path / "data" / "alone")
    assert launch.join is None
    assert [str(address) for address in launch.node.http_loc] == ["127.0.0.1:8080"]
    assert launch.node.kv_loc


def test_a_zone_file_takes_the_place_of_the_sample(tmp_path):
    (tmp_path / "zone-files").mkdir()
    sample = tmp_path / "zone-files" / "zf0.txt"
    sample.touch()
    alone = Arguments(home=str(tmp_path))
    assert [one.file for one in prepare(alone).node.zone_files] == [str(sample)]
    given = prepare(replace(alone, zone_files=("/my.zone",)))
    assert [one.file for one in given.node.zone_files] == ["/my.zone"]


def test_a_cluster_of_one_may_have_a_name(tmp_path):
    named = Arguments(node_id="id0", home=str(tmp_path), query_loc=("127.0.0.1:8600",))
    launch = prepare(named)
    assert (launch.node.id, str(launch.node.query_loc[0])) == ("id0", "127.0.0.1:8600")
    assert launch.node.data_dir != prepare(Arguments(home=str(tmp_path))).node.data_dir
    os.makedirs(launch.node.data_dir)
    assert data_dir_of(Arguments(node_id="id0", home=str(tmp_path))) == launch.node.data_dir


def test_the_name_of_a_node_that_has_joined_starts_no_cluster(tmp_path):
    joined = prepare(Arguments(node_id="3", join="127.0.0.1:4321", home=str(tmp_path)))
    os.makedirs(joined.node.data_dir)
    assert "--join" in refusal(Arguments(node_id="3", home=str(tmp_path)))


def test_the_command_line_overrides_the_file(config, tmp_path):
    arguments = Arguments(
        node_id="1", config=config, zone_files=("/z",), data_dir=str(tmp_path / "d"), workers=2
    )
    launch = prepare(arguments)
    assert [one.file for one in launch.node.zone_files] == [str(tmp_path / "a"), "/z"]
    assert launch.node.data_dir == str(tmp_path / "d")
    assert launch.settings.workers == 2


def node_arguments(launch):
    return json.loads(private_parts(launch)["node"])["arguments"]


def test_a_launch_survives_the_hand_over_to_a_child(config):
    joiner = Arguments(node_id="3", join="127.0.0.1:1")
    for arguments in Arguments(), Arguments(node_id="1", config=config), joiner:
        launch = prepare(arguments)
        assert launch_from(node_arguments(launch)) == launch


def test_a_launch_survives_a_configuration_that_was_broken_since(config, tmp_path):
    launch = prepare(Arguments(node_id="1", config=config))
    handed = node_arguments(launch)
    (tmp_path / "dns-config.json").write_text("{")
    assert launch_from(handed) == launch


def test_ten_thousand_zone_files_still_fit_a_start_description(tmp_path):
    files = [f"zones/a-rather-long-file-name-{number}.zone" for number in range(10_000)]
    path = tmp_path / "dns-config.json"
    path.write_text(json.dumps({**CONFIG, "zone_files": files}))
    launch = prepare(Arguments(node_id="1", config=str(path)))
    handed = json.dumps(node_arguments(launch))
    assert len(handed) < LONG_MESSAGE_OCTETS_MAX
    assert launch_from(json.loads(handed)) == launch


def test_workers_are_told_plain_json_values(config):
    told = worker_settings(prepare(Arguments(node_id="1", config=config)))
    assert json.loads(json.dumps(told)) == told
    assert told["access"]["query"] == ["any"]
    assert told["identity"]["server_id"] == "1"


def test_a_node_that_is_not_in_the_file_is_refused_with_those_that_are(config):
    assert "it has 0, 1" in refusal(Arguments(node_id="7", config=config))


def test_a_configuration_without_a_node_and_a_join_without_a_name_are_refused(config):
    assert "Add -n ID" in refusal(Arguments(config=config))
    assert "no id" in refusal(Arguments(join="127.0.0.1:4321"))


def test_a_node_that_joins_needs_no_configuration(tmp_path):
    launch = prepare(Arguments(node_id="3", join="127.0.0.1:4321", home=str(tmp_path)))
    assert launch.join.member == "127.0.0.1:4321"
    assert str(launch.node.raft_loc) == "127.0.0.1:4324"
    assert str(launch.node.query_loc[0]) == "127.0.0.1:10083"
    assert launch.node.role == "voter"
    assert launch.node.data_dir == str(tmp_path / "data" / "node-3")


def test_a_node_that_joins_another_machine_needs_an_address_that_can_be_reached(tmp_path):
    joiner = Arguments(node_id="3", join="192.0.2.1:4321", home=str(tmp_path))
    assert refusal(joiner) == (
        "--raft-loc: the cluster at 192.0.2.1:4321 cannot reach this node at 127.0.0.1:4324. "
        "Use an address of this machine, for example 192.0.2.4:4324."
    )
    assert str(prepare(replace(joiner, raft_loc="192.0.2.4:1")).node.raft_loc) == "192.0.2.4:1"
    assert data_dir_of(replace(joiner, join=None)) == str(tmp_path / "data" / "node-3")


def test_so_does_one_that_has_its_addresses_in_the_configuration(config):
    joiner = Arguments(node_id="1", config=config, join="192.0.2.1:4321")
    assert refusal(joiner).startswith("nodes.1.raft_loc: the cluster at 192.0.2.1:4321 cannot")


def test_a_cluster_of_one_listens_where_the_command_line_says(tmp_path):
    alone = prepare(Arguments(home=str(tmp_path), query_loc=("0.0.0.0:53", "[::]:53")))
    assert [str(address) for address in alone.node.query_loc] == ["0.0.0.0:53", "[::]:53"]
    assert str(alone.node.raft_loc) == "127.0.0.1:4321"
    moved = prepare(Arguments(home=str(tmp_path), raft_loc="192.0.2.4:4321"))
    assert str(moved.node.raft_loc) == "192.0.2.4:4321"
    assert launch_from(node_arguments(moved)) == moved
    assert "query_loc" in refusal(Arguments(home=str(tmp_path), query_loc=("0.0.0.0:DNS",)))


def test_addresses_on_the_command_line_are_for_nodes_that_the_file_lacks(config):
    assert "--raft-loc" in refusal(Arguments(node_id="1", config=config, raft_loc="127.0.0.1:9"))


def test_a_join_address_that_is_none_is_refused():
    assert refusal(Arguments(node_id="3", join="example")).startswith("--join: ")


def test_ctl_finds_the_data_directory_of_any_node(config, tmp_path):
    assert data_dir_of(Arguments(data_dir="/d")) == "/d"
    assert data_dir_of(Arguments(node_id="1", config=config)) == str(tmp_path / "data" / "node-1")
    assert data_dir_of(Arguments(home=str(tmp_path))) == str(tmp_path / "data" / "alone")
    joined = Arguments(node_id="3", home=str(tmp_path))
    assert data_dir_of(joined) == str(tmp_path / "data" / "node-3")


def test_a_data_directory_whose_name_is_not_utf_8_is_refused(tmp_path):
    with pytest.raises(InputError, match="0xff"):
        prepare(Arguments(home=str(tmp_path), data_dir="/data/\udcff"))


def test_a_built_in_address_gives_way_to_one_that_the_user_has_chosen(tmp_path):
    launch = prepare(Arguments(raft_loc="127.0.0.1:8300", home=str(tmp_path)))
    assert (launch.node.kv_loc, len(launch.node.http_loc)) == ((), 1)
    assert len(launch.settings.advice) == 1
    launch = prepare(Arguments(query_loc=("0.0.0.0:8080",), home=str(tmp_path)))
    assert (len(launch.node.kv_loc), launch.node.http_loc) == (2, ())
    launch = prepare(Arguments(raft_loc="127.0.0.2:8300", home=str(tmp_path)))
    assert len(launch.node.kv_loc) == 2
