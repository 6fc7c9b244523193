"""Importing another nameserver on the page."""

import pytest

from tests.integrations.importing.resolver_files import gravity, teleporter_6
from tests.integrations.importing.test_uploads import ZONE, zone_statement

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]
NODES = 1


def test_a_folder_is_checked_and_then_imported(person, api, tmp_path):
    def has_zone() -> bool:
        return "moved.test." in [zone["name"] for zone in api("GET", "/v1/zones")["zones"]]

    (tmp_path / "zones").mkdir()
    (tmp_path / "zones" / "db.moved").write_text(ZONE)
    (tmp_path / "named.conf").write_text(
        zone_statement("moved.test", "/etc/bind/zones/db.moved")
        + zone_statement("lost.test", "/etc/bind/zones/db.lost")
    )
    person.open("zones")
    person.click("Import")
    person.click("Import a whole server")
    dialog = person.page.locator("dialog")
    dialog.get_by_label("Add a folder").set_input_files(tmp_path)
    person.click("Check")
    dialog.get_by_text("/etc/bind/zones/db.lost").wait_for(timeout=60_000)
    assert not has_zone()
    assert not person.find_barriers()
    person.click(dialog.get_by_role("button", name="Import", exact=True))
    dialog.get_by_role("status").get_by_text("1 zone imported").wait_for(timeout=60_000)
    assert has_zone()


def test_a_teleporter_archive_is_chosen_and_checked(person, tmp_path):
    archive = tmp_path / "pi-hole_home_teleporter_2026-12-20.zip"
    archive.write_bytes(teleporter_6(gravity()))
    person.open("zones")
    person.click("Import")
    person.click("Import a whole server")
    dialog = person.page.locator("dialog")
    dialog.get_by_label("Add files").set_input_files(archive)
    person.click("Check")
    dialog.get_by_text("pi-hole-rules.rpz").first.wait_for(timeout=60_000)
