"""Importing zone files and other nameservers on the page."""

import pytest

from tests.integrations.importing.resolver_files import dhcp_teleporter, gravity, teleporter_6
from tests.integrations.importing.test_uploads import ZONE, zone_statement
from tests.page.browser import Ask, Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]

EXPORT = (
    "{0}\t3600\tIN\tSOA\ta.example.net. b.example.net. 1 9 9 9 9\n{0}.\t9\tIN\tNS\ta.example.net.\n"
)


def test_exports_without_a_final_dot_are_imported_and_found_in_unicode(
    person: Person, api: Ask
) -> None:
    page = person.page
    person.open("zones")
    person.click("Import")
    files = {
        "shop.example.txt": EXPORT.format("shop.example").encode(),
        "export.txt": EXPORT.format("xn--bcher-kva.example").encode("utf-16"),
        "unknown.txt": b"@ 9 SOA a.example.net. b.example.net. 1 9 9 9 9\n@ NS a.example.net.\n",
    }
    page.locator(".imports [type=file]").set_input_files(
        [{"name": name, "mimeType": "text/plain", "buffer": data} for name, data in files.items()]
    )
    page.locator(".imports .ready").nth(1).wait_for()
    names = [field.input_value() for field in page.locator(".imports article input").all()]
    assert names == ["shop.example", "bücher.example", ""]
    page.get_by_label("Zone of unknown.txt").fill(" https://www.third.example/ ")
    page.keyboard.press("Tab")
    person.click("Publish 3 zones")
    page.locator(".imports .done").nth(2).wait_for()
    assert api("GET", "/v1/zones/third.example")["records"] == 2
    page.keyboard.press("Escape")
    page.locator(".zones [type=search]").fill("Büch")
    page.get_by_role("link", name="shop.example.").wait_for(state="detached")
    page.get_by_role("link", name="bücher.example.").wait_for()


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


def test_the_configuration_for_dnsmasq_is_downloaded(person, tmp_path):
    archive = tmp_path / "teleporter.zip"
    archive.write_bytes(dhcp_teleporter("00:00:5e:00:53:01,192.168.1.10,nas"))
    person.open("zones")
    person.click("Import")
    person.click("Import a whole server")
    dialog = person.page.locator("dialog")
    dialog.get_by_label("Add files").set_input_files(archive)
    dialog.get_by_label("DHCP machine").fill("192.168.1.7")
    person.click("Check")
    button = dialog.get_by_role("button", name="dhcp.conf")
    button.wait_for(timeout=60_000)
    assert not person.find_barriers()
    with person.page.expect_download() as download:
        button.click()
    assert download.value.suggested_filename == "dhcp.conf"
    lines = download.value.path().read_text().splitlines()
    assert "dhcp-host=00:00:5e:00:53:01,192.168.1.10,nas" in lines
    assert "192.168.1.7" in dialog.inner_text()
