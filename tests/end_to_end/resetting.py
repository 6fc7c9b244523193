"""Empty a running node, so that the tests of a module need not each start their own."""

from dns_node.integrations.importing import import_state
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.waiting import eventually


def reset(cluster: Cluster) -> None:
    """Remove the zones, accounts and settings of a lone node, its caches and its notes on imports.

    The history stays, and so do the last serials and the signing keys of the zones.
    """
    # One thing may refer to another, and secondary zones are released in the background.
    eventually(lambda: _remove_all(cluster), 60, "an empty node", ignore=(AssertionError,))
    cluster.say(0, "FLUSH all")
    (cluster.data_dir(0) / import_state.FILE).unlink(missing_ok=True)


def _remove_all(cluster: Cluster) -> bool:
    answers = [cluster.say(0, line, "wait=all") for line in _removals(cluster)]
    assert not _removals(cluster), answers
    return True


def _removals(cluster: Cluster) -> list[str]:
    kinds = (
        ("ZONE list", "zones", "ZONE remove {} force"),
        ("SETTINGS list", "settings", "SETTINGS {} default --force"),
        ("ACCOUNT list", "accounts", "ACCOUNT remove {}"),
    )
    private = (line for line in cluster.say(0, "SETTINGS").lines if line.startswith("ZONE "))
    return [
        removal.format(each["name"])
        for listing, key, removal in kinds
        for each in cluster.document(0, listing)[key]
    ] + [line.replace("unpublish", "publish", 1) for line in private]
