"""What a node that waits for others says."""

from pathlib import Path

from dns_node.processes.node.startup import waiting_text

FILE = Path("/var/lib/dns-node/founding-secret")
DATA = "/var/lib/dns-node/node-0"


def test_a_founder_names_whom_it_waits_for_and_the_file_that_they_need() -> None:
    assert waiting_text("192.0.2.1:4321", {"1": "192.0.2.2:4321"}, FILE, DATA) == (
        "Waiting for a majority of the voters. Not connected: 1 (192.0.2.2:4321). "
        "For each other machine, copy /var/lib/dns-node/founding-secret to the same path there, "
        "make the user that runs the node the owner of the copy, then start the node."
    )
    inside = Path(DATA, FILE.name)
    said = waiting_text("192.0.2.1:4321", {"1": "192.0.2.2:4321"}, inside, DATA)
    assert f"copy {inside} into the data directory of its node" in said


def test_nodes_of_one_machine_and_members_need_no_file() -> None:
    said = "Waiting for a majority of the voters. Not connected: 1 (127.0.0.1:2), 2 (127.0.0.1:3)."
    missing = {"1": "127.0.0.1:2", "2": "127.0.0.1:3"}
    assert waiting_text("127.0.0.1:1", missing, FILE, DATA) == said
    assert waiting_text("192.0.2.1:1", missing, None, DATA) == said
    assert waiting_text("192.0.2.1:1", {}, None, DATA) == "Waiting for a leader."
