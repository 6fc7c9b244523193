"""A dry run of RELOAD previews the zone files that the changed configuration lists."""

import pytest

from tests.end_to_end.conftest import ClusterOf

pytestmark = pytest.mark.simulated


def test_a_dry_run_names_the_zones_that_a_new_list_creates_and_deletes(
    cluster_of: ClusterOf,
) -> None:
    cluster = cluster_of(nodes=1, settings={"zone_files": ["1.zone"]})
    for file, zone in ("1.zone", "old.example"), ("2.zone", "new.example"):
        (cluster.folder / file).write_text(f"$ORIGIN {zone}.\n@ 60 SOA a. h 1 2 3 4 5\n@ NS a.\n")
    cluster.start_all(zones=False)
    before = cluster.done(0, "ZONE", "list").out
    cluster.config["zone_files"] = ["2.zone"]
    cluster.write_config()

    preview = cluster.done(0, "RELOAD", "dry-run").out
    assert "old.example." in preview and "new.example." in preview
    assert cluster.done(0, "ZONE", "list").out == before

    cluster.done(0, "RELOAD")
    after = cluster.done(0, "ZONE", "list").out
    assert "new.example." in after and "old.example." not in after
