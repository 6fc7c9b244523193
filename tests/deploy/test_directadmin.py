"""deploy/directadmin: the Compose files name what exists, and their configurations are good."""

import json
import re
from pathlib import Path

import pytest
from ruamel.yaml import YAML

from dns_node.config.load import parse_settings

ROOT = Path(__file__).resolve().parents[2]
FILES = sorted((ROOT / "deploy" / "directadmin").glob("*.yml"))
each_file = pytest.mark.parametrize("path", FILES, ids=lambda path: path.name)


@each_file
def test_services_use_volumes_configurations_networks_and_files_that_exist(path):
    project = YAML(typ="safe").load(path)
    for service in project["services"].values():
        volumes = {volume.partition(":")[0] for volume in service.get("volumes", ())}
        assert volumes <= project["volumes"].keys()
        sources = {each["source"] for each in service.get("configs", ())}
        assert sources <= project["configs"].keys()
        assert set(service.get("networks", ())) <= project.get("networks", {}).keys()
        assert set(service.get("depends_on", ())) <= project["services"].keys()
        if build := service.get("build"):
            assert (path.parent / build["context"] / build["dockerfile"]).is_file()


@each_file
def test_the_configurations_of_the_nodes_are_good(path):
    project = YAML(typ="safe").load(path)
    text = re.sub(r"\$\{\w+:-([^}]*)\}", r"\1", project["configs"]["dns-node"]["content"])
    settings = json.loads(text)
    for node in settings["nodes"].values():
        assert node["directadmin_loc"] == "0.0.0.0:2222"
    found = parse_settings(settings, base_dir="/base")
    assert {server.host for server in found.backends.servers} <= project["services"].keys()


@each_file
def test_a_service_that_runs_another_program_has_its_own_health_check(path):
    for service in YAML(typ="safe").load(path)["services"].values():
        assert "entrypoint" not in service or "healthcheck" in service
