"""The node says which zone a file is for, and the list shows zones in Unicode."""

import pytest

from tests.page.browser import Ask, Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]
NODES = 1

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
