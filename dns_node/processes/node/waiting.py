"""Status messages for a node that is not ready yet."""

from collections.abc import Mapping
from pathlib import Path

WAITING_S = 5.0
"""Delay before the waiting message is printed; nodes on one machine have connected by then."""

STARTING = "The workers are starting: DNS queries are not answered yet."


def waiting_text(
    own: str, missing: Mapping[str, str], founding_file: Path | None, data_dir: str
) -> str:
    """Return the status message for a node without a leader; *own* is its raft address.

    *missing* maps the disconnected voters to their raft addresses. *founding_file* is set while the
    cluster is being founded; other machines need a copy of that file.
    """
    if not missing:
        return "Waiting for a leader."
    nodes = ", ".join(f"{node} ({location})" for node, location in missing.items())
    text = f"Waiting for a majority of the voters. Not connected: {nodes}."
    if founding_file is None or all(_host(each) == _host(own) for each in missing.values()):
        return text
    is_inside = founding_file.parent == Path(data_dir)
    place = "into the data directory of its node" if is_inside else "to the same path there"
    return (
        f"{text} For each other machine, copy {founding_file} {place}, make the user that runs the "
        "node the owner of the copy, then start the node."
    )


def _host(location: str) -> str:
    return location.rpartition(":")[0]
