"""The requests in the manual's recipe for Home Assistant work with the rights that it grants."""

import json
import re
from pathlib import Path

from ruamel.yaml import YAML

from tests.interfaces.http.conftest import Client

PAGE = (Path(__file__).parents[3] / "docs/guides/monitoring.md").read_text()
RIGHTS = re.search(r'ACCOUNT add home-assistant "(.*) from ', PAGE)[1]
RECIPE = YAML().load(re.search(r"```yaml\n(rest:.*?)```", PAGE, re.S)[1])


def target(url):
    return url[url.index("/v1/") :]


def test_each_sensor_reads_a_number_even_without_the_right_to_pause(client):
    reader = Client(client.node, RIGHTS.replace(", settings", ""), name="home-assistant")
    (resource,) = RECIPE["rest"]
    for sensor in resource["sensor"]:
        value = reader.ask("GET", target(resource["resource"]))[1]
        for key in re.fullmatch(r"{{ value_json\.(\S+) }}", sensor["value_template"])[1].split("."):
            value = value[key]
        assert isinstance(value, int)


def test_the_command_pauses_blocking_except_for_own_rules(client):
    account = Client(client.node, RIGHTS, name="home-assistant")
    (command,) = RECIPE["rest_command"].values()
    body = json.loads(command["payload"])
    assert account.ask(command["method"].upper(), target(command["url"]), body)[0] == 200
    state = client.ask("GET", "/v1/blocking")[1]["everybody"]
    assert state["paused_until"] and state["pause_keeps_own_rules"]
