"""Settings in words: topics, forms, and where the value in force comes from."""

import json
from pathlib import Path
from typing import Any

from dns_node.config.launch import Arguments, prepare
from dns_node.config.setting_topics import SCREENS, TITLES, TOPICS, find_topic, title_of, unit_of
from dns_node.config.shared_settings import ALL, node_local_keys
from tests.interfaces.fake_node import FakeNode
from tests.interfaces.http.conftest import Client


def in_force(client: Client) -> dict[str, Any]:
    status, found = client.ask("GET", "/v1/setting-topics")
    assert status == 200
    settings = [each for topic in found["topics"] for each in topic["settings"]]
    assert sorted(each["form"]["name"] for each in settings) == sorted(ALL)
    return {each["form"]["name"]: each for each in settings}


def test_every_setting_has_one_place_and_a_form_that_fits_its_default(client: Client) -> None:
    types = {"switch": bool, "number": int | float, "lists": dict, "json": object}
    types |= dict.fromkeys(("list", "numbers", "entries"), list)
    for name, each in in_force(client).items():
        form = each["form"]
        assert form["title"] and "_" not in form["title"], name
        assert form["default"] is None or isinstance(form["default"], types.get(form["kind"], str))
        assert (each["origin"], each["value"]) == ("default", form["default"]), name


def test_choices_and_the_keys_of_entries_come_from_the_schema(client: Client) -> None:
    found = in_force(client)
    assert found["rate_limit.mode"]["form"]["choices"] == ["on", "log", "off"]
    kinds = {part["name"]: part["kind"] for part in found["backends.servers"]["form"]["parts"]}
    wanted = {"type": "choice", "port": "number", "zones": "list", "password": "password"}
    assert wanted.items() <= kinds.items()


def test_a_new_key_gets_a_place_and_a_title_without_a_row() -> None:
    assert find_topic("recursion.cache.tcp_wait_ms") == find_topic("recursion.cache.prefetch")
    assert (title_of("a.tcp_wait_ms"), unit_of("a.tcp_wait_ms")) == ("TCP wait", "milliseconds")
    assert find_topic("new_section.size") == (len(TOPICS), 0, "New section")


def test_titles_and_screens_are_for_settings_that_exist() -> None:
    assert set(SCREENS) <= set(ALL)
    assert set(TITLES) <= {*ALL, *dict(node_local_keys())}


def test_a_value_names_its_file_variable_or_option(
    node: FakeNode, client: Client, tmp_path: Path
) -> None:
    backend = {"name": "db", "type": "coredns_mysql"}
    general = {
        "auto_zones": False,
        "default_ttl_s": 5,
        "recursion": {"upstreams": ["127.0.0.1:9"]},
        "backends": {"servers": [{**backend, "password": "hush"}]},
        "alarms": {"webhook": "http://127.0.0.1:9/hush"},
    }
    own = {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}
    file = tmp_path / "dns-config.json"
    file.write_text(json.dumps({"nodes": {"0": own}, **general}))
    client.ask("PUT", "/v1/settings/default_ttl_s", {"value": 6})
    client.ask("PUT", "/v1/settings/backups.keep", {"value": 3})
    variables = {"DNS_NODE_DEFAULT_TTL_S": "7"}
    node.launch = prepare(
        Arguments(node_id="0", config=str(file), workers=2, environment=variables)
    )
    found = in_force(client)
    assert "hush" not in json.dumps(found)
    wanted = {
        "default_ttl_s": (7, "environment", "DNS_NODE_DEFAULT_TTL_S"),
        "workers": (2, "option", "--workers"),
        "auto_zones.enabled": (False, "file", str(file)),
        "recursion.upstreams": (["127.0.0.1:9"], "file", str(file)),
        "backends.servers": ([backend], "file", str(file)),
        "backups.keep": (3, "cluster", ""),
    }
    for name, expected in wanted.items():
        assert tuple(found[name][key] for key in ("value", "origin", "place")) == expected


def test_the_author_of_a_setting_is_who_changed_it_last(node: FakeNode, client: Client) -> None:
    for name in ("backups.keep", "default_ttl_s", "kv.idle_s"):
        client.ask("PUT", f"/v1/settings/{name}", {"value": 3})
    anna = Client(node, "allow all", name="anna")
    anna.ask("PUT", "/v1/settings/backups.keep", {"value": 4})
    anna.ask("PUT", "/v1/settings/kv.idle_s", {"value": None})
    authors = client.ask("GET", "/v1/setting-authors")[1]["authors"]
    found = {each["name"]: each["actor"] for each in authors}
    assert found == {"backups.keep": "anna", "default_ttl_s": "tester"}
