"""Keys of the configuration from environment variables."""

import json
import re
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.config.environment import own_variables, read_environment, variables
from dns_node.config.launch import Arguments, prepare
from dns_node.diagnostics.errors import InputError

CONTAINER = {
    "DNS_NODE_RAFT_LOC": "dns-1.example.com:4321",
    "DNS_NODE_RAFT_LISTEN": "0.0.0.0:4321",
    "DNS_NODE_QUERY_LOC": "0.0.0.0:53, [::]:53",
    "DNS_NODE_LOGGING_LEVEL": "warning",
    "DNS_NODE_WORKERS": "2",
}


def test_a_node_without_a_file_takes_its_settings_from_the_environment(tmp_path):
    launch = prepare(Arguments(environment=CONTAINER, home=str(tmp_path)))
    assert str(launch.node.raft_loc) == "dns-1.example.com:4321"
    assert str(launch.node.raft_listen) == "0.0.0.0:4321"
    assert [str(each) for each in launch.node.query_loc] == ["0.0.0.0:53", "[::]:53"]
    assert (launch.settings.logging.level, launch.settings.workers) == ("warning", 2)


def test_they_count_more_than_the_file_and_less_than_the_command_line(tmp_path):
    file = tmp_path / "c.json"
    nodes = {
        str(n): {"raft_loc": f"192.0.2.{n + 1}:1", "query_loc": "127.0.0.1:53"} for n in range(2)
    }
    file.write_text(json.dumps({"nodes": nodes, "workers": 1, "logging": {"format": "json"}}))
    arguments = Arguments(node_id="1", config=str(file), environment=CONTAINER, workers=3)
    launch = prepare(arguments)
    assert str(launch.node.raft_loc) == "dns-1.example.com:4321"
    assert str(launch.settings.nodes["0"].raft_loc) == "192.0.2.1:1"
    logging = launch.settings.logging
    assert (logging.level, logging.format, launch.settings.workers) == ("warning", "json", 3)


def test_a_value_can_come_from_a_file_and_every_problem_is_named(tmp_path):
    (tmp_path / "value").write_text("192.0.2.7:53\n")
    found = read_environment({"DNS_NODE_QUERY_LOC_FILE": str(tmp_path / "value")}, "/")
    assert found.node == {"query_loc": ["192.0.2.7:53"]} or found.node == {
        "query_loc": "192.0.2.7:53"
    }
    wrong = {"DNS_NODE_WORKERS": "many", "DNS_NODE_USER_FILE": str(tmp_path / "none")}
    with pytest.raises(InputError) as error:
        read_environment(wrong, "/")
    assert "DNS_NODE_WORKERS" in str(error.value) and "DNS_NODE_USER_FILE" in str(error.value)


def test_variables_of_others_are_left_alone():
    theirs = {"DNS_NODE_SERVICE_HOST": "10.0.0.1", "DNS_NODE_PORT": "udp://10.0.0.1:53", "PATH": ""}
    assert own_variables(theirs) == {}
    assert read_environment(theirs, "/").general == {}


SOURCES = ("", ".py", ".md", ".yaml", ".service", ".sh", ".ts", ".tsx", ".rs")
SERVICES = {
    "DNS_NODE_SERVICE_HOST": "10.0.0.1",
    "DNS_NODE_SERVICE_PORT": "53",
    "DNS_NODE_SERVICE_PORT_DNS_TCP": "53",
    "DNS_NODE_PORT": "udp://10.0.0.1:53",
    "DNS_NODE_PORT_53_UDP": "udp://10.0.0.1:53",
    "DNS_NODE_PORT_53_UDP_ADDR": "10.0.0.1",
    "DNS_NODE_HTTP_SERVICE_HOST": "10.0.0.2",
    "DNS_NODE_HTTP_PORT": "tcp://10.0.0.2:443",
    "DNS_NODE_HTTP_PORT_443_TCP_PROTO": "tcp",
}


def test_variables_that_kubernetes_makes_of_services_are_left_alone():
    assert own_variables(SERVICES) == {}
    assert read_environment(SERVICES, "/") == read_environment({}, "/")


def test_a_misspelt_variable_is_refused_with_the_nearest_right_one(tmp_path):
    wrong = {"DNS_NODE_ACCESS_QUERIES": "127.0.0.1", "DNS_NODE_HTTP_PORT": "8080"}
    assert own_variables(wrong) == wrong
    with pytest.raises(InputError) as error:
        prepare(Arguments(environment=own_variables(wrong), home=str(tmp_path)))
    first, second = error.value.problems
    assert (first.where, second.where) == tuple(wrong)
    assert "DNS_NODE_ACCESS_QUERY?" in first.hint


def test_a_setting_of_the_whole_cluster_is_refused_with_the_way_to_set_it():
    with pytest.raises(InputError, match=r"SETTINGS limits\.types_per_name"):
        read_environment({"DNS_NODE_LIMITS_TYPES_PER_NAME": "5"}, "/")


def test_each_variable_that_the_project_uses_is_known():
    root = Path(__file__).parents[2]
    folders = ("deploy", "dns_node", "docs", "metrics", "native/binding", "scripts", "web/src")
    files = [root / "dns-node", *(path for name in folders for path in (root / name).rglob("*"))]
    used = set()
    for path in files:
        if path.is_file() and path.suffix in SOURCES:
            used |= set(re.findall(r"\bDNS_NODE_[A-Z_]*[A-Z]\b", path.read_text()))
    assert len(used) > 20
    assert own_variables(dict.fromkeys(used, "x")).keys() <= own_names()


def own_names():
    """Return the names of all variables that set a key."""
    return {f"{name}{end}" for name in variables() for end in ("", "_FILE")}


def test_each_variable_is_read_and_so_is_the_file_that_it_may_name():
    ours = {f"{name}{end}": "x" for name in variables() for end in ("", "_FILE")}
    assert own_variables(ours) == ours


def test_each_variable_means_one_key():
    assert len({path for path, _ in variables().values()}) == len(variables())


@given(st.dictionaries(st.sampled_from([*variables()]), st.text(max_size=12)))
def test_no_value_breaks_the_start_without_saying_why(environment):
    try:
        read_environment(environment, "/")
    except InputError as error:
        assert all(problem.where.startswith("DNS_NODE_") for problem in error.problems)
