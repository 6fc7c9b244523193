"""The commands that JOIN-TOKEN prints in the image start nodes that join and can be found.

tests/image runs them with the real image, published ports and NAT.
"""

import io
import shlex
from itertools import pairwise

import pytest

from dns_node.interfaces.console.ctl import run_ctl
from tests.deploy.containers import IMAGE, Containers, ctl
from tests.end_to_end.cluster import ROOT
from tests.end_to_end.dns_client import NOT_YET
from tests.end_to_end.waiting import eventually
from tests.worlds import WORLD

NAMES = ["first", "voter", "edge"]


def reply_to(data_dir, line):
    out = io.StringIO()
    run_ctl(str(data_dir), [line], out, out, world=WORLD)
    return out.getvalue()


def printed_variables(data_dir, line, address):
    (command,) = (each for each in reply_to(data_dir, line).splitlines() if "docker run" in each)
    words = shlex.split(command.replace("ADDRESS", address))
    return dict(value.split("=", 1) for option, value in pairwise(words) if option == "-e")


@pytest.mark.slow
def test_nodes_join_with_the_printed_variables_and_a_wrong_address_is_reported(cleanup, tmp_path):
    configs = [{"source": "image", "target": IMAGE["DNS_NODE_CONFIG"]}]
    variables = {name: {"DNS_NODE_WORKERS": "1"} for name in NAMES}
    services = {name: {"configs": configs, "environment": variables[name]} for name in NAMES}
    content = (ROOT / "deploy/docker/dns-config.json").read_text()
    project = {"services": services, "configs": {"image": {"content": content}}}
    containers = Containers(project, NAMES, tmp_path, cleanup)
    variables["first"]["DNS_NODE_RAFT_LOC"] = f"{containers.address('first')}:4321"
    containers.start("first")
    first = tmp_path / "volumes/of-first/node-0"
    eventually(lambda: ctl(first, "ADD: www.example.com A 192.0.2.7"), 90)

    variables["edge"] |= printed_variables(first, "JOIN-TOKEN many edge", "")
    variables["voter"] |= printed_variables(first, "JOIN-TOKEN", containers.address("voter"))
    # The health check does not see the container's command line.
    services["voter"]["command"] = ["-n", variables["voter"].pop("DNS_NODE_ID")]
    for name in NAMES[1:]:
        containers.start(name)

    def all_answer():
        return all(containers.ask(name, "www.example.com") == ["192.0.2.7"] for name in NAMES)

    eventually(all_answer, 90, ignore=NOT_YET)
    eventually(lambda: not any(map(containers.find_illness, NAMES)), 60)

    def restart_voter_at(address):
        containers.end("voter")
        variables["voter"]["DNS_NODE_RAFT_LOC"] = f"{address}:4321"
        containers.start("voter")

    def has_alarm():
        return "DNS_NODE_RAFT_LOC" in reply_to(first, "STATUS")

    assert not has_alarm()
    restart_voter_at(containers.address("voter").rpartition(".")[0] + ".99")
    eventually(has_alarm, 120, poll_s=1)
    restart_voter_at(containers.address("voter"))
    eventually(lambda: ctl(first, "ADD: mail.example.com A 192.0.2.8") and not has_alarm(), 90)
