"""Imports keep apart the clients that are not logged and those that are not counted."""

import tarfile
from pathlib import Path

from tests.integrations.importing.test_resolvers import Imported

ADGUARD_HOME = """schema_version: 29
clients:
  persistent:
  - {name: Camera, ids: [cam, 10.1.0.0/16], ignore_statistics: true}
  - {name: Phone, ids: [10.0.0.2], ignore_querylog: true, ignore_statistics: false}
  - {name: TV, ids: ["00:00:5e:00:53:01"], ignore_querylog: true, ignore_statistics: true}
"""
PI_HOLE = r"""[dns]
ignoreLocalhost = true
[webserver.api]
excludeClients = ['^10\.0\.0\.2$']
"""


def test_the_two_options_of_adguard_home_are_independent(tmp_path: Path) -> None:
    settings = Imported(tmp_path, "AdGuardHome.yaml", ADGUARD_HOME).settings
    assert settings["logging.uncounted_clients"] == ["10.1.0.0/16", "Camera", "TV"]
    assert settings["logging.ignored_clients"] == ["Phone", "TV"]


def test_pi_hole_counts_excluded_clients_but_not_an_ignored_localhost(tmp_path: Path) -> None:
    settings = Imported(tmp_path, "pihole.toml", PI_HOLE).settings
    assert settings["logging.uncounted_clients"] == ["127.0.0.1", "::1"]
    assert settings["logging.ignored_clients"] == ["127.0.0.1", "::1", "10.0.0.2"]


def test_the_excluded_clients_of_pi_hole_5_are_reported(tmp_path: Path) -> None:
    (variables := tmp_path / "setupVars.conf").write_text("API_EXCLUDE_CLIENTS=camera\n")
    (lists := tmp_path / "adlist.json").write_text("[]")
    with tarfile.open(path := tmp_path / "teleporter.tar.gz", "w:gz") as archive:
        for file in (variables, lists):
            archive.add(file, file.name)
    assert "API_EXCLUDE_CLIENTS" in Imported(tmp_path, path.name, path.read_bytes()).report
