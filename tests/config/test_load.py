"""Reading a configuration, and reporting all of its problems at once."""

import json
import os
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.config.load import embedded, load, parse_settings
from dns_node.diagnostics.errors import InputError

NODE = {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}


def problems_of(value):
    with pytest.raises(InputError) as caught:
        parse_settings(value)
    return [str(problem) for problem in caught.value.problems]


def with_general(**general):
    return {"nodes": {"0": NODE}, **general}


def test_the_shipped_configuration_has_three_nodes_and_no_advice():
    settings = load(os.path.join(os.path.dirname(__file__), "../../dns-config.json"))
    assert list(settings.nodes) == ["0", "1", "2"]
    assert str(settings.node("2").query_loc[0]) == "127.0.0.1:10073"
    assert settings.advice == ()
    for number, node in enumerate(settings.nodes.values()):
        # For many programs, localhost is ::1 first.
        assert {address.host for address in node.query_loc} == {"127.0.0.1", "::1"}
        assert [str(address) for address in node.kv_loc] == [
            f"127.0.0.1:{8300 + number}", f"[::1]:{8300 + number}"
        ]  # fmt: skip


def test_a_file_with_only_nodes_takes_every_default():
    settings = parse_settings(with_general(), base_dir="/srv/dns")
    assert settings.node("0").data_dir == "/srv/dns/data/node-0"
    assert settings.default_ttl_s == 3600
    assert settings.access.query == ("any",)
    assert settings.auto_zones.enabled
    assert not settings.leave_on_stop


def test_query_loc_is_one_address_or_a_list_and_may_be_ipv6_or_a_wildcard():
    entry = {**NODE, "query_loc": ["0.0.0.0:53", "[::]:53", "[2001:db8::1]:5353"]}
    settings = parse_settings({"nodes": {"0": entry}})
    assert [str(one) for one in settings.nodes["0"].query_loc] == entry["query_loc"]


def test_an_unknown_key_is_refused_with_its_path_and_the_nearest_key():
    entry = {**NODE, "qurey_loc": "127.0.0.1:1"}
    [problem] = problems_of({"nodes": {"1": entry}})
    assert problem.startswith("nodes.1.qurey_loc: ")
    assert 'Did you mean "query_loc"?' in problem


def test_a_cluster_setting_in_a_file_is_refused_with_the_verb_that_sets_it():
    [problem] = problems_of(with_general(limits={"records_per_type": 500}))
    assert problem.startswith("limits.records_per_type: is a setting of the whole cluster")
    assert "SETTINGS limits.records_per_type" in problem


@pytest.mark.parametrize(
    ("misspelt", "nearest"),
    [("node", "nodes"), ("worker", "workers"), ("zonefiles", "zone_files"), ("Limits", "limits")],
)
def test_a_misspelt_key_of_the_top_level_names_the_nearest(misspelt, nearest):
    assert any(f'"{nearest}"' in problem for problem in problems_of(with_general(**{misspelt: 1})))


def test_every_wrong_value_is_said_at_once_with_its_path_and_what_was_expected():
    found = problems_of(
        {
            "nodes": {"0": {"raft_loc": "here, there:1"}, "no space": NODE},
            "workers": True,
            "limits": {"tcp_idle_s": "ten"},
            "access": {"query": ["any", "300.1.1.1"]},
            "logging": {"level": "loud"},
            "zone_files": [{"origin": "example.com"}, 7],
        }
    )
    paths = [problem.split(": ")[0] for problem in found]
    assert sorted(paths) == sorted(
        [
            "nodes.0.raft_loc",
            "nodes.0.query_loc",
            "nodes.no space",
            "workers",
            "limits.tcp_idle_s",
            "access.query.1",
            "logging.level",
            "zone_files.0.file",
            "zone_files.1",
        ]
    )
    assert any('expected one of "debug", "info"' in problem for problem in found)


@pytest.mark.parametrize(
    "address",
    ["10053", "127.0.0.1", "::1:53", "[127.0.0.1]:53", "a.b:53", "127.0.0.1:0", "127.0.0.1:65536",
     "127.0.0.1:\u0663", 53, None],
)  # fmt: skip
def test_what_is_no_address_is_refused(address):
    [problem] = problems_of({"nodes": {"0": {**NODE, "query_loc": address}}})
    assert problem.startswith("nodes.0.query_loc: expected an address like")


@pytest.mark.parametrize("nodes", [{}, [], None, "0"])
def test_a_configuration_without_nodes_is_refused(nodes):
    assert problems_of({"nodes": nodes})[0].startswith("nodes: expected an object")


def test_a_raft_address_that_nobody_could_reach_is_refused():
    [problem] = problems_of({"nodes": {"0": {**NODE, "raft_loc": "0.0.0.0:4321"}}})
    assert "wildcard" in problem


def test_kv_off_loopback_needs_a_list_of_who_may_use_it():
    entry = {**NODE, "kv_loc": "192.0.2.1:8300"}
    [problem] = problems_of({"nodes": {"0": entry}})
    assert "access.kv" in problem
    assert parse_settings({"nodes": {"0": entry}, "access": {"kv": ["192.0.2.0/24"]}})


def test_two_listeners_on_one_port_are_refused():
    one = {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:53"}
    two = {"raft_loc": "127.0.0.1:4322", "query_loc": "127.0.0.1:53"}
    [problem] = problems_of({"nodes": {"a": one, "b": two}})
    assert problem.startswith("nodes.b.query_loc: 127.0.0.1:53 is taken by nodes.a.query_loc")


def test_quic_shares_a_port_with_tcp_but_not_with_udp_and_never_has_53():
    def node(**places):
        entry = {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:5353"}
        return {"nodes": {"a": entry | {key: f"127.0.0.1:{port}" for key, port in places.items()}}}

    assert parse_settings(node(tls_loc=853, quic_loc=853, https_loc=443, http3_loc=443))
    for wrong in (node(quic_loc=5353), node(quic_loc=53), node(quic_loc=853, http3_loc=853)):
        assert len(problems_of(wrong)) == 1


@pytest.mark.parametrize("shared", ["0.0.0.0:53", "192.0.2.53:53"])
def test_wildcards_and_floating_addresses_conflict_on_one_machine_only(shared):
    def cluster(host_of_b):
        return {
            "nodes": {
                "a": {"raft_loc": "192.0.2.1:4321", "query_loc": shared},
                "b": {"raft_loc": f"{host_of_b}:4322", "query_loc": shared},
                "c": {"raft_loc": "192.0.2.3:4321", "query_loc": shared},
            },
        }

    assert parse_settings(cluster("192.0.2.2"))
    assert problems_of(cluster("192.0.2.1"))


def test_nodes_on_different_machines_may_have_the_same_loopback_addresses():
    def cluster(host_of_a, host_of_b):
        return {
            "nodes": {
                name: {
                    "raft_loc": f"{host}:{port}",
                    "query_loc": [f"{host}:{port + 1}", "127.0.0.1:53", "[::1]:53"],
                    "kv_loc": "127.0.0.1:8300",
                }
                for name, host, port in (("a", host_of_a, 4321), ("b", host_of_b, 4331))
            }
        }

    assert parse_settings(cluster("192.0.2.1", "192.0.2.2"))
    assert len(problems_of(cluster("192.0.2.1", "192.0.2.1"))) == 3
    assert len(problems_of(cluster("127.0.0.1", "127.0.0.2"))) == 3


def test_an_edge_alone_is_told_that_it_can_only_join():
    [advice] = parse_settings({"nodes": {"3": {**NODE, "role": "edge"}}}).advice
    assert "can join a cluster but not form one" in advice


def test_nodes_may_not_share_a_data_directory():
    two = {"raft_loc": "127.0.0.1:4322", "query_loc": "127.0.0.1:10063"}
    [problem] = problems_of({"nodes": {"0": NODE, "1": two}, "data_dir": "data"})
    assert problem.startswith("nodes.1.data_dir: ")


def test_two_voters_get_the_advice_that_they_tolerate_no_failure():
    two = {"raft_loc": "127.0.0.1:4322", "query_loc": "127.0.0.1:10063"}
    [advice] = parse_settings({"nodes": {"0": NODE, "1": two}}).advice
    assert "tolerate no failure" in advice
    assert parse_settings({"nodes": {"0": NODE, "1": {**two, "role": "learner"}}}).advice == ()


def test_a_user_that_does_not_exist_is_refused():
    assert "no user" in problems_of(with_general(user="no-such-user-here"))[0]


def test_auto_zones_false_means_that_none_is_made():
    assert not parse_settings(with_general(auto_zones=False)).auto_zones.enabled


def test_zone_files_are_paths_globs_or_objects_and_those_of_the_node_come_last():
    entry = {**NODE, "zone_files": ["own.zone"]}
    value = {"nodes": {"0": entry}, "zone_files": ["z/*.zone", {"origin": "a.", "file": "/b"}]}
    files = parse_settings(value, base_dir="/srv").node("0").zone_files
    assert [(one.file, one.origin) for one in files] == [
        ("/srv/z/*.zone", None),
        ("/b", "a."),
        ("/srv/own.zone", None),
    ]


def test_relative_paths_count_from_the_file(tmp_path):
    path = tmp_path / "conf.json"
    path.write_text(json.dumps(with_general(logging={"query_log": "q.log"})))
    assert load(str(path)).logging.query_log == str(tmp_path / "q.log")


def test_a_configuration_may_be_yaml(tmp_path):
    path = tmp_path / "conf.yaml"
    path.write_text(
        "nodes:\n  a: {raft_loc: '127.0.0.1:4321', query_loc: '127.0.0.1:10053'}\nworkers: 3\n"
    )
    assert load(str(path)).workers == 3
    path.write_text("nodes:\n  a: [\n")
    with pytest.raises(InputError, match=r"conf.yaml:3:1: this is not YAML"):
        load(str(path))


def test_names_in_yaml_need_no_quotes(tmp_path):
    path = tmp_path / "conf.yaml"
    node = "{raft_loc: '127.0.0.1:%d', query_loc: '127.0.0.1:%d'}"
    names = ["0", "010", "no", "null", "1.50", "2027-01-31"]
    lines = [f"  {name}: {node % (4321 + n, 5300 + n)}" for n, name in enumerate(names[:4])]
    lines += ["members:", "  sites: {1.50: [], 2027-01-31: []}"]
    path.write_text("\n".join(["nodes:", *lines]))
    found = load(str(path))
    assert [*found.nodes, *found.members.sites] == names


def test_a_text_in_yaml_that_needs_quotes_says_so(tmp_path):
    path = tmp_path / "conf.yaml"
    path.write_text("nodes: {0: {raft_loc: '[::1]:1', query_loc: '[::1]:2'}}\n"
                    "members: {preferred_leaders: [0, 2027-01-31]}\n")  # fmt: skip
    with pytest.raises(InputError) as caught:
        load(str(path))
    assert all("quotes" in problem.what for problem in caught.value.problems)
    assert len(caught.value.problems) == 2


@pytest.mark.parametrize("written", ["? [nodes]\n: {}\n", "nodes: {? {a: 1} : {}}\n"])
def test_a_name_in_yaml_that_is_no_text_is_refused_by_line(tmp_path, written):
    path = tmp_path / "conf.yaml"
    path.write_text(written)
    with pytest.raises(InputError, match="conf.yaml:1:"):
        load(str(path))


def test_text_that_is_not_utf_8_is_refused_by_key(tmp_path):
    path = tmp_path / "conf.json"
    path.write_text(json.dumps(with_general(zone_templates={"\udcff": [], "a": ["\ud800"]})))
    with pytest.raises(InputError) as caught:
        load(str(path))
    places = [problem.where.rpartition(": ")[2] for problem in caught.value.problems]
    assert sorted(places) == ["zone_templates.a.0", "zone_templates.\udcff"]


@pytest.mark.parametrize(
    ("written", "said"),
    [
        ('{"nodes": {\n  "0" 7}}', "conf.json:2:7: this is not JSON"),
        ("", "conf.json:1:1: this is not JSON"),
        ("[]", "conf.json: expected an object"),
        ('{"workers": 1, "workers": 2}', 'the key "workers" appears twice'),
        ("[" * 100_000, "nested too deeply"),
        ('{"workers": ' + "9" * 5000 + "}", "too many digits"),
    ],
)
def test_a_file_that_is_no_configuration_says_where(tmp_path, written, said):
    path = tmp_path / "conf.json"
    path.write_text(written)
    with pytest.raises(InputError, match="conf.json") as caught:
        load(str(path))
    assert said in str(caught.value)


def test_a_file_that_is_absent_or_no_text_says_so(tmp_path):
    with pytest.raises(InputError, match="No such file"):
        load(str(tmp_path / "absent.json"))
    (tmp_path / "binary.json").write_bytes(b"\xff\xfe\x00")
    with pytest.raises(InputError, match="UTF-8"):
        load(str(tmp_path / "binary.json"))


def test_the_embedded_default_is_a_cluster_of_one_beside_the_launcher(tmp_path):
    (tmp_path / "zone-files").mkdir()
    (tmp_path / "zone-files" / "zf0.txt").touch()
    node = embedded(str(tmp_path)).node("0")
    assert str(node.query_loc[0]) == "127.0.0.1:10053"
    assert str(node.raft_loc) == "127.0.0.1:4321"
    assert node.data_dir == str(tmp_path / "data" / "alone")
    assert [one.file for one in node.zone_files] == [str(tmp_path / "zone-files" / "zf0.txt")]


json_values = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.text(max_size=20),
    lambda inner: (
        st.lists(inner, max_size=3) | st.dictionaries(st.text(max_size=8), inner, max_size=3)
    ),
    max_leaves=8,
)
keys = st.sampled_from(
    ["nodes", "workers", "data_dir", "zone_files", "auto_zones", "access", "limits", "cluster"]
)


@given(st.dictionaries(keys, json_values) | json_values)
def test_any_json_is_read_or_refused_with_input_error(value):
    try:
        parse_settings(value)
    except InputError as error:
        assert all(str(problem) for problem in error.problems)


@given(json_values)
def test_any_node_entry_is_read_or_refused_with_paths_below_it(value):
    try:
        parse_settings({"nodes": {"0": value}})
    except InputError as error:
        assert all(problem.where.startswith("nodes.0") for problem in error.problems)


def written(folder, name, octets):
    path = folder / name
    path.write_bytes(octets)
    return str(path)


CLEAN = b"""{
  "nodes": {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}},
  "workers": 2
}
"""


@pytest.mark.parametrize(
    ("name", "octets"),
    [
        ("bom.json", b"\xef\xbb\xbf" + CLEAN),
        ("utf-16.json", CLEAN.decode().encode("utf-16")),
        ("windows.json", CLEAN.replace(b"\n", b"\r\n")),
        ("comments.json", b"# ours\n" + CLEAN.replace(b" 2\n", b" 2 /* of\n4 */ , // cores\n")),
        ("comma.json", CLEAN.replace(b"}}", b"}, /* , */ }").replace(b"10053\"}", b"10053\",}")),
        ("CAPITALS.YAML", b"\xef\xbb\xbfworkers: 2\nnodes:\n"
                          b"  0: {raft_loc: '127.0.0.1:4321', query_loc: '127.0.0.1:10053'}\n"),
    ],
)  # fmt: skip
def test_a_file_as_editors_save_it_says_the_same_as_a_clean_one(name, octets, tmp_path):
    clean = load(written(tmp_path, "clean.json", CLEAN))
    assert replace(load(written(tmp_path, name, octets)), source=clean.source) == clean


def test_what_looks_like_a_comment_in_a_text_is_text(tmp_path):
    octets = CLEAN.replace(b"2\n", b'2, "identity": {"version": "a // b, /* c */ #}"},\n')
    found = load(written(tmp_path, "c.json", octets))
    assert found.identity.version == "a // b, /* c */ #}"


@pytest.mark.parametrize("comment", [b'# "a": [1],\n', b"// {}\n", b"/* a */ /* ] */\n"])
def test_a_bracket_in_a_comment_does_not_end_the_object(comment, tmp_path):
    octets = CLEAN.replace(b"2\n", b"2,\n" + comment + b'"identity": {"version": "a"} /* b */\n')
    assert load(written(tmp_path, "c.json", octets)).identity.version == "a"


def test_a_mistake_after_comments_is_named_with_its_place(tmp_path):
    path = written(
        tmp_path, "c.json", b"// one\n/* two\n three */\n" + CLEAN.replace(b"2\n", b"two")
    )
    with pytest.raises(InputError) as caught:
        load(path)
    assert caught.value.problems[0].where == f"{path}:6:14"


@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be"])
def test_utf_16_without_its_mark_is_called_by_its_name(encoding, tmp_path):
    with pytest.raises(InputError, match="UTF-16"):
        load(written(tmp_path, "c.json", CLEAN.decode().encode(encoding)))


def test_an_octet_that_is_not_utf_8_is_named_with_its_line(tmp_path):
    path = written(tmp_path, "c.json", CLEAN.replace(b"workers", b"w\xf6rkers"))
    with pytest.raises(InputError) as caught:
        load(path)
    assert caught.value.problems[0].where == f"{path}:3"
