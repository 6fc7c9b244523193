"""A cluster takes over from directdnsonly: its DirectAdmin servers notice nothing."""

from pathlib import Path

import pytest

from tests.end_to_end.cluster import run_program
from tests.end_to_end.panel import Panel, zone_text
from tests.end_to_end.test_directadmin import Hosting
from tests.integrations.directadmin.test_gateway import fill_database

pytestmark = [pytest.mark.simulated, pytest.mark.long]

CONFIGURATION = """
app:
  auth_username: directdnsonly
  auth_password: kept-secret
datastore:
  db_location: ./data/directdns.db
reconciliation:
  enabled: true
  directadmin_servers:
    - {hostname: da1.hoster.test, port: 9, username: admin, password: "p w", ssl: false}
"""


def run(command: list[object], folder: Path) -> str:
    """Return what an import prints."""
    done = run_program(command, folder)
    assert done.status == 0, done.err
    return done.out


def test_zones_credentials_and_servers_are_taken_over(tmp_path: Path) -> None:
    hosting = Hosting(tmp_path / "cluster")
    cluster = hosting.cluster
    (tmp_path / "data").mkdir()
    (tmp_path / "config").mkdir()
    (tmp_path / "config" / "app.yml").write_text(CONFIGURATION)
    zones: dict[str, int | None] = {f"z{n}.test": 7 for n in range(30)}
    fill_database(tmp_path / "data" / "directdns.db", {**zones, "lost.test": None})
    command = ["import", "-n", "1", "-c", cluster.config_file, "--directdnsonly", "config/app.yml"]
    try:
        cluster.start_all(zones=False)
        assert "\n30 zones taken over.\n" in (first := run(command, tmp_path))
        assert "lost.test" in first
        cluster.wait_equal()
        panel = Panel("directdnsonly", "kept-secret", "da1.test")
        assert panel.push(hosting.ports[0], "z7.test", zone_text("z7.test", 8, "192.0.2.8")) == (
            "error=0"
        )
        cluster.wait_answer(2, "www.z7.test", "A", ["192.0.2.8"])
        cluster.wait_answer(2, "www.z8.test", "A", ["192.0.2.1"])
        again = run(command, tmp_path)
        assert "\n0 zones taken over.\n30 zones left alone" in again
        cluster.wait_answer(1, "www.z7.test", "A", ["192.0.2.8"])
        shown = cluster.done(2, "SETTINGS").out
        assert "http://da1.hoster.test:9" in shown and "p w" not in shown
    finally:
        cluster.stop()
