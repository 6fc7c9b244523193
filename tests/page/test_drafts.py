"""Unpublished changes in a real browser: slow and lost replies, colleagues, reloads and logins.

Most edits are made in the Text tab.  The rules themselves have property tests in web/test.
"""

from collections.abc import Iterator
from itertools import count
from typing import Any

import pytest

from tests.page.browser import Ask, Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]

CHANGES = "**/v1/changes"
_zone_numbers = count()


class Tab:
    """A browser tab with the text of a new zone, in which www has the address 192.0.2.1."""

    def __init__(self, person: Person, api: Ask):
        self.person, self.api, self.zone = person, api, f"z{next(_zone_numbers)}.test."
        person.start_afresh()
        self.put("www", "192.0.2.1")
        self.page = person.page
        self.area = self.page.locator("main textarea")
        person.open("zones", self.zone, "text")

    def put(self, name: str, *records: str, ttl: int = 300, **more: Any) -> None:
        """Change addresses as a colleague."""
        change = {"name": f"{name}.{self.zone}", "type": "A", "records": records, "ttl": ttl}
        self.api("POST", "/v1/changes", {"changes": [{"do": "replace", **change, **more}]})

    def stored(self, name: str) -> Any:
        return self.api("GET", f"/v1/rrsets/{name}.{self.zone}/A?disabled=true")

    def answers(self, name: str) -> list[str]:
        return sorted(self.person.cluster.values(0, f"{name}.{self.zone}"))

    def edit(self, old: str, new: str) -> None:
        """Replace text, or without *old* append it, and make that a pending change."""
        text = self.area.input_value()
        self.area.fill(text.replace(old, new) if old else f"{text}{new}\n")
        self.person.click("Add to pending changes")
        self.page.get_by_role("button", name="Discard my edits").wait_for(state="detached")

    def publish_slowly(self) -> Any:
        """Click Publish, and return the request, which has not reached the node yet."""
        held: list[Any] = []

        def hold(route: Any) -> None:
            if held or route.request.post_data_json.get("dry_run"):
                route.continue_()
            else:
                held.append(route)

        self.page.route(CHANGES, hold)
        self.person.click("Publish")
        while not held:
            self.page.get_by_role("button", name="Publishing").wait_for()
        return held[0]


@pytest.fixture
def tab(admin: Person, api: Ask) -> Iterator[Tab]:
    yield Tab(admin, api)
    assert not admin.faults


def test_an_edit_during_publishing_stays_pending_on_top_of_what_was_sent(tab: Tab) -> None:
    tab.edit("192.0.2.1", "192.0.2.2")
    request = tab.publish_slowly()
    tab.edit("192.0.2.2", "192.0.2.1")
    request.continue_()
    tab.person.wait_live()
    assert tab.answers("www") == ["192.0.2.2"]
    tab.person.click("Publish")
    tab.page.locator("#publish").wait_for(state="detached")
    assert tab.answers("www") == ["192.0.2.1"]


@pytest.mark.parametrize("has_arrived", [False, True])
def test_a_reload_during_publishing_neither_loses_nor_repeats_the_change(
    tab: Tab, has_arrived: bool
) -> None:
    serial = tab.api("GET", f"/v1/zones/{tab.zone}")["serial"]
    tab.edit("192.0.2.1", "192.0.2.2")
    request = tab.publish_slowly()
    if has_arrived:
        request.fetch()
    request.abort()
    tab.page.route(CHANGES, lambda route: route.abort())
    tab.page.reload()
    tab.page.unroute(CHANGES)
    tab.page.locator(".tray .problems").wait_for()
    tab.person.publish()
    assert tab.answers("www") == ["192.0.2.2"]
    assert tab.api("GET", f"/v1/zones/{tab.zone}")["serial"] == serial + 1


def test_a_colleagues_ttl_is_a_conflict_and_both_changes_can_be_kept(tab: Tab) -> None:
    tab.edit("192.0.2.1", "192.0.2.9")
    tab.put("www", "192.0.2.1", ttl=60)
    tab.person.click("Publish")
    tab.page.locator(".conflict").wait_for()
    sides = [side.locator("dd").all_inner_texts() for side in tab.page.locator(".sides dl").all()]
    assert sides == [["192.0.2.1", "TTL 300"], ["192.0.2.1", "TTL 60"], ["192.0.2.9", "TTL 300"]]
    assert not tab.person.find_barriers()
    tab.person.click("Keep both changes")
    tab.person.publish()
    assert (tab.stored("www")["ttl"], tab.answers("www")) == (60, ["192.0.2.9"])


def test_typed_text_survives_a_colleague_another_screen_and_a_reload(tab: Tab) -> None:
    typed = f"{tab.area.input_value()}draft A 192.0.2.\n"
    tab.area.fill(typed)
    tab.put("other", "192.0.2.3")
    tab.page.locator(".text-editor [role=status]").wait_for()
    tab.person.click("Records")
    tab.page.locator(".tray").wait_for()
    tab.page.go_back()
    tab.page.reload()
    assert tab.area.input_value() == typed
    tab.edit("192.0.2.\n", "192.0.2.4\n")
    tab.person.publish()
    assert (tab.answers("draft"), tab.answers("other")) == (["192.0.2.4"], ["192.0.2.3"])


def test_the_text_tab_keeps_disabled_records_and_uses_the_default_ttl(tab: Tab) -> None:
    tab.put("www", "192.0.2.1", disabled=["192.0.2.5"])
    tab.api("PUT", "/v1/settings/default_ttl_s", {"value": 120})
    tab.edit("192.0.2.1", "192.0.2.2\nnew A 192.0.2.6")
    tab.person.publish()
    assert (tab.answers("www"), tab.stored("www")["disabled"]) == (["192.0.2.2"], ["192.0.2.5"])
    assert tab.stored("new")["ttl"] == 120


def test_records_that_a_colleague_hides_from_a_view_are_a_conflict(tab: Tab) -> None:
    views = [{"name": "office", "networks": ["192.0.2.0/24"]}]
    tab.api("PUT", "/v1/settings/views", {"value": views})
    tab.person.open("zones", tab.zone, "view", "office")
    tab.person.edit("www").get_by_label("IPv4 address").fill("192.0.2.7")
    hide = {"do": "hide", "name": f"www.{tab.zone}", "type": "A", "view": "office"}
    tab.api("POST", "/v1/changes", {"changes": [hide]})
    tab.person.click("Publish")
    tab.person.click("Keep mine")
    tab.person.publish()
    assert tab.api("GET", f"/v1/rrsets/www.{tab.zone}/A?view=office")["records"] == ["192.0.2.7"]


def test_closing_the_tab_with_a_pending_change_asks_first(tab: Tab) -> None:
    tab.edit("192.0.2.1", "192.0.2.2")
    with tab.page.expect_event("dialog") as asked:
        tab.page.close(run_before_unload=True)
    assert asked.value.type == "beforeunload"
    asked.value.dismiss()
    tab.page.close()


def test_records_that_a_delegation_hides_are_not_called_live(tab: Tab) -> None:
    tab.edit("", "lab NS ns.example.net.\nx.lab A 192.0.2.66")
    shown = tab.person.publish()
    assert "Live" not in shown
    assert f"lab.{tab.zone}"[:-1] in shown


def test_a_session_that_ends_at_publish_says_so_and_keeps_the_changes(tab: Tab) -> None:
    tab.edit("192.0.2.1", "192.0.2.2")
    request = tab.publish_slowly()
    tab.person.context.clear_cookies()
    request.fulfill(status=401, json={"problems": []})
    tab.page.locator(".login [role=alert]").wait_for()
    tab.person.log_in()
    assert "Live" in tab.person.publish()
    assert tab.answers("www") == ["192.0.2.2"]


def test_enter_keeps_an_edit_and_escape_cancels_only_the_latest_one(tab: Tab) -> None:
    tab.person.click("Records")
    for text, key in ("192.0.2.2", "Enter"), ("192.0.2.3", "Escape"), ("", "Escape"):
        editor = tab.person.edit("www")
        with tab.page.expect_response(lambda r, t=text: f'["{t}"]' in (r.request.post_data or "")):
            editor.get_by_label("IPv4 address").fill(text)
        tab.page.keyboard.press(key)
        editor.wait_for(state="detached")
    tab.person.publish()
    assert tab.answers("www") == ["192.0.2.2"]


@pytest.mark.parametrize(
    ("text", "next_step"), [("192.0.2.2", "edit"), ("192.0.2.2", "add"), ("", "")]
)
def test_an_abandoned_or_empty_value_is_not_published(tab: Tab, text: str, next_step: str) -> None:
    tab.edit("", "other A 192.0.2.9")
    tab.person.click("Records")
    tab.person.edit("www").get_by_label("IPv4 address").fill(text)
    if next_step == "edit":
        tab.person.edit("other")
    elif next_step == "add":
        tab.person.add("third", "192.0.2.3")
    tab.person.click("Publish")
    tab.page.locator(".unfinished button").click()
    tab.person.publish()
    assert (tab.answers("www"), tab.answers("other")) == (["192.0.2.1"], ["192.0.2.9"])


def test_ctrl_enter_in_the_add_row_shows_warnings_first(tab: Tab) -> None:
    tab.person.click("Records")
    tab.page.locator(".add [name=type]").select_option("CNAME")
    tab.page.locator(".add [name=name]").fill("shop")
    tab.page.locator(".add [name=value]").fill("web.eu")
    tab.page.keyboard.press("Control+Enter")
    assert "web.eu" in tab.person.answer(is_meant=False)
    assert tab.person.cluster.values(0, f"shop.{tab.zone}", "CNAME") == []


def test_the_text_tab_warns_of_a_line_until_it_is_corrected(tab: Tab) -> None:
    tab.edit("", "_dmarc TXT v=DMARC1; p=reject\nshop TXT v=spf1 -all\ncdn CNAME cdn.example.net")
    warnings = tab.page.locator(".cautions")
    assert all(name in warnings.inner_text() for name in ("_dmarc", "shop", "cdn"))
    tab.edit("v=DMARC1; p=reject", '"v=DMARC1; p=reject"')
    tab.page.reload()
    tab.person.click("Publish")
    question = tab.person.answer(is_meant=False)
    assert "cdn" in question and "_dmarc" not in question


def test_the_warnings_of_the_dry_run_come_before_the_change(tab: Tab) -> None:
    tab.edit("", "lab NS ns.example.net.\nx.lab A 192.0.2.66\nnew A 192.0.2.5")
    tab.person.click("Publish")
    assert "x.lab" in tab.person.answer(is_meant=False)
    assert tab.answers("new") == []


def test_lines_pasted_into_a_value_become_one_record_each(tab: Tab) -> None:
    person, page = tab.person, tab.page
    person.click("Records")
    page.locator(".add [name=type]").select_option("TXT")
    person.paste(page.locator(".add [name=value]"), "v=spf1 -all\r\nkey=a; b\n")
    person.click("Add to pending changes")
    person.paste(person.edit("www").get_by_label("IPv4 address"), "192.0.2.2\n192.0.2.3")
    person.publish()
    assert sorted(person.cluster.values(0, tab.zone, "TXT")) == ['"key=a; b"', '"v=spf1 -all"']
    assert tab.answers("www") == ["192.0.2.2", "192.0.2.3"]


def test_an_alias_record_is_added(tab: Tab) -> None:
    tab.person.click("Records")
    tab.person.add("@", f"www.{tab.zone}", "ALIAS")
    tab.person.publish()
    assert tab.api("GET", f"/v1/rrsets/{tab.zone}/ALIAS")["records"] == [f"www.{tab.zone}"]


def test_an_unsaved_setting_survives_another_screen_and_a_reload(tab: Tab) -> None:
    tab.person.open("settings")
    field = tab.page.get_by_label("(rate_limit.exempt)")
    field.fill("127.0.0.0/8")
    tab.person.click("Zones")
    tab.page.locator(".tray").wait_for()
    tab.page.go_back()
    tab.page.reload()
    tab.person.click("Save")
    tab.page.get_by_role("button", name="Save", exact=True).wait_for(state="detached")
    stored = {each["name"]: each["value"] for each in tab.api("GET", "/v1/settings")["settings"]}
    assert stored["rate_limit.exempt"] == ["127.0.0.0/8"]


def test_the_device_dialog_keeps_a_colleagues_change(tab: Tab) -> None:
    tab.api("PUT", "/v1/devices/tv", {"addresses": ["192.0.2.1"]})
    tab.person.open("views")
    tab.person.choose("Edit", "tv")
    tab.api("PUT", "/v1/devices/tv", {"addresses": ["192.0.2.2"]})
    tab.page.locator("[name=addresses]").fill("192.0.2.3")
    tab.person.click("Save")
    assert "192.0.2.2" in tab.person.answer(is_meant=False)
    tab.page.locator("[name=addresses]").fill("192.0.2.1")
    tab.page.locator("[name=ids]").fill("screen")
    tab.person.click("Save")
    tab.page.locator("dialog").wait_for(state="detached")
    (device,) = tab.api("GET", "/v1/devices")["devices"]
    assert (device["addresses"], device["ids"]) == (["192.0.2.2"], ["screen"])
