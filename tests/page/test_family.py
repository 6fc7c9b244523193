"""A parent on a phone manages layers of rules. Each step is checked by the DNS answers."""

import datetime
import json
from typing import Any

import dns.message
import dns.query
import pytest

from tests.end_to_end import dns_client
from tests.end_to_end.waiting import eventually
from tests.page import test_home
from tests.page.browser import Ask, Person
from tests.page.test_resolver import wait_answer

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]

cluster = test_home.cluster
upstream = test_home.upstream

TABLET, PHONE, LAPTOP = CLIENTS = "127.0.4.1", "127.0.4.2", "127.0.4.3"


@pytest.fixture(scope="module")
def common_rules(api: Ask, admin: Person, tmp_path_factory: pytest.TempPathFactory) -> None:
    """A list with the site `ads` and the service `clips`, both blocked for everybody."""
    folder = tmp_path_factory.mktemp("rules")
    services = [
        {"id": name, "name": name.title(), "rules": [f"||{name}.example.net^"]}
        for name in ("chat", "clips")
    ]
    (folder / "services.json").write_text(json.dumps({"blocked_services": services}))
    (folder / "ads.txt").write_text("||ads.example.net^\n")
    api("POST", "/v1/blocking/services/source", {"url": (folder / "services.json").as_uri()})
    api("POST", "/v1/blocking/services", {"add": ["clips"]})
    api("POST", "/v1/blocking/lists", {"add": [(folder / "ads.txt").as_uri()]})
    api("PUT", "/v1/settings/recursion.policy.time_zone", {"value": "UTC"})
    expect(admin, ads=[], clips=[])


@pytest.fixture
def parent(person: Person, api: Ask, common_rules: None) -> Person:
    """Somebody with a screen of 390 pixels, in a household without devices or single names."""
    names = ["views", "device_rules", "devices"]
    names += ["recursion.policy.blocked_names", "recursion.policy.allowed_names"]
    changes = [{"do": "set-setting", "name": name, "value": []} for name in names]
    api("POST", "/v1/changes", {"changes": changes, "force": True})
    person.page.set_viewport_size({"width": 390, "height": 844})
    return person


def expect(person: Person, rrtype: str = "A", **sites: Any) -> None:
    """Wait until each site below example.net is answered for exactly the given clients."""

    def is_answered(site: str, client: str) -> bool:
        query = dns.message.make_query(f"{site}.example.net", rrtype)
        reply = dns.query.udp(query, "127.0.0.1", 2, person.cluster.ports[0], source=client)
        return bool(reply.answer)

    def is_so() -> bool:
        return all(
            is_answered(site, client) == (client in wanted)
            for site, wanted in sites.items()
            for client in CLIENTS
        )

    eventually(is_so, 20, f"answers for {sites}", ignore=dns_client.NOT_YET)


def clock(hours: int) -> str:
    return f"{datetime.datetime.now(datetime.UTC) + datetime.timedelta(hours=hours):%H:%M}"


def run(person: Person, *lines: str) -> None:
    for line in lines:
        person.cluster.done(0, *line.split())


def submit(person: Person, button: str, fields: dict[str, str]) -> None:
    dialog = person.page.locator("dialog")
    for label, text in fields.items():
        dialog.get_by_label(label, exact=True).fill(text)
    person.click(dialog.get_by_role("button", name=button))
    dialog.wait_for(state="detached")


def row(person: Person, text: str) -> Any:
    title = person.page.locator(".rule-title, td > b", has_text=text)
    return person.page.locator(".entry-table tr", has=title)


def enter(person: Person, site: str, button: str, seconds: str = "0") -> None:
    person.click("Add site")
    person.page.get_by_placeholder("shop.example").fill(f"{site}.example.net")
    person.page.get_by_label("How long").select_option(seconds)
    person.click(button)
    row(person, f"{site}.example.net").first.wait_for()


def open_rules(person: Person, device: str = "") -> None:
    person.open("blocking")
    family = person.page.locator(".blocking .family")
    family.wait_for()
    if device:
        person.click(family.get_by_role("link", name=device))
        family.wait_for(state="detached")


def undo_latest(person: Person, entry: Any) -> None:
    person.choose("History", entry)
    person.click("Undo")


def check_layout(person: Person) -> None:
    assert person.page.locator("main").evaluate("main => main.scrollWidth <= main.clientWidth")
    assert not person.find_barriers()


def test_temporary_rules_show_their_end_and_can_be_ended(parent: Person) -> None:
    page = parent.page
    run(parent, f"DEVICE add Tablet {TABLET}", "BLOCK add other.example device=Tablet")
    open_rules(parent, "Tablet")
    parent.choose("Allow temporarily", row(parent, "Clips"))
    submit(parent, "Save", {})
    expect(parent, clips=[TABLET])
    parent.choose("End now", page.get_by_role("region", name="Temporary rules").locator("tbody tr"))
    expect(parent, clips=[])
    parent.choose("Switch off temporarily", row(parent, "ads"))
    submit(parent, "Save", {})
    expect(parent, ads=[TABLET])
    parent.click("Internet off")
    page.get_by_label("How long").select_option("until")
    submit(parent, "Save", {"Ends at": clock(2)})
    expect(parent, chat=[PHONE, LAPTOP])
    page.get_by_text("The Internet is off until").wait_for()
    check_layout(parent)
    parent.click("Internet back on")
    expect(parent, chat=CLIENTS)


def test_a_familys_week(parent: Person, api: Ask) -> None:
    page = parent.page
    # Sunday: the younger child's bedtime has begun, and the older one's has not.
    for name, address, start in (("Kid's tablet", TABLET, -1), ("Teen's phone", PHONE, 1)):
        parent.open("home")
        parent.click("Choose a device")
        parent.click("Enter an address")
        submit(parent, "Continue", {"Name of the device": name, "MAC or IP address": address})
        parent.click("Add a bedtime")
        submit(parent, "Add to the schedule", {"From": clock(start), "To": clock(5)})
    expect(parent, news=[PHONE, LAPTOP])

    # Monday: an earlier bedtime for the older child.
    parent.choose("Edit", row(parent, "bedtime"))
    earlier = clock(-2)
    submit(parent, "Save", {"From": earlier})
    expect(parent, news=[LAPTOP])

    # Tuesday: homework after bedtime.
    enter(parent, "school", "Allow", seconds="3600")
    expect(parent, school=[PHONE, LAPTOP], news=[LAPTOP])
    row(parent, "bedtime").get_by_text("school.example.net").wait_for()

    # Wednesday: an exception for everybody does not lift the bedtimes.
    open_rules(parent)
    enter(parent, "clips", "Allow")
    expect(parent, clips=[LAPTOP])
    assert parent.page.locator(".block-lists tbody tr").count() == 1
    check_layout(parent)

    # Thursday: a pause for everybody, and then one for a child.
    parent.click("Pause for 5 minutes")
    expect(parent, ads=[LAPTOP], news=[LAPTOP])
    parent.click("Resume")
    expect(parent, ads=[])
    open_rules(parent, "Kid's tablet")
    parent.click(page.get_by_text("Pause blocking"))
    parent.click("Pause for 5 minutes")
    expect(parent, ads=[TABLET], news=[TABLET, LAPTOP])
    page.locator("[data-state=paused]", has_text="bedtime").wait_for()
    check_layout(parent)
    parent.click("Resume")
    expect(parent, ads=[], news=[LAPTOP])

    # Friday: Monday's change is undone, and the later ones stay.
    open_rules(parent, "Teen's phone")
    parent.choose("History", row(parent, "bedtime"))
    parent.click(page.locator(".revision", has_text=f"{earlier}-").get_by_text("Undo"))
    expect(parent, news=[PHONE, LAPTOP], clips=[PHONE, LAPTOP], ads=[])
    check_layout(parent)
    open_rules(parent, "Teen's phone")
    row(parent, "school.example.net").wait_for()
    assert row(parent, "bedtime").count() == 1
    assert not api("GET", "/v1/views")["views"]


def test_own_rules_are_lifted_only_by_choice(parent: Person) -> None:
    page = parent.page
    run(parent, f"DEVICE add Tablet {TABLET}", "SERVICE add chat device=Tablet")
    open_rules(parent)
    parent.click("Pause for 5 minutes")
    expect(parent, ads=CLIENTS, chat=[PHONE, LAPTOP])
    parent.click("Resume")
    page.locator(".blocking-state").get_by_label("Also lift").check()
    parent.click("Pause for 5 minutes")
    expect(parent, chat=CLIENTS)
    parent.click("Resume")
    enter(parent, "chat", "Allow")
    expect(parent, ads=[], chat=[PHONE, LAPTOP])
    parent.choose("Edit", "chat.example.net")
    page.locator("dialog").get_by_label("Also lift").check()
    submit(parent, "Save", {})
    expect(parent, chat=CLIENTS)
    assert "Tablet" in parent.wait_live()
    open_rules(parent, "Tablet")
    page.locator(".rule-state", has_text="chat.example.net").first.wait_for()


def test_devices_share_a_view_and_one_is_exempted(parent: Person) -> None:
    page = parent.page
    for name, address in (("Tablet", TABLET), ("Phone", PHONE)):
        run(parent, f"DEVICE add {name} {address}")
        parent.open(f"blocking?device={name}")
        parent.click("Share rules with other devices")
        page.get_by_label("New or existing view").fill("Kids")
        submit(parent, "Save", {})
    enter(parent, "games", "Block")
    expect(parent, games=[LAPTOP])
    parent.open("blocking?device=Phone")
    row(parent, "games").get_by_role("link", name="kids").wait_for()
    assert not row(parent, "games").get_by_role("button").count()
    enter(parent, "quiz", "Block")
    page.locator("[data-label=Entries]").get_by_text("1", exact=True).wait_for()
    parent.choose("Allow here", "Clips")
    parent.click(page.get_by_role("switch"))
    expect(parent, clips=[PHONE], ads=[PHONE], quiz=[TABLET, LAPTOP], games=[LAPTOP])
    page.get_by_role("switch", checked=False).wait_for()
    check_layout(parent)
    parent.choose("Block again", "Clips")
    parent.click(page.get_by_role("switch"))
    expect(parent, clips=[], ads=[])


def test_the_list_shows_the_bedtime_of_a_devices_network(parent: Person) -> None:
    end = clock(2)
    run(parent, "VIEW add young 127.0.4.0/24", f"DEVICE add Tablet {TABLET}")
    run(parent, f"BLOCKING schedule add {clock(-1)}-{end} all view=young")
    run(parent, "BLOCK add chat.example.net device=Tablet")
    parent.open("blocking")
    parent.page.locator(".family tr", has_text="Tablet").get_by_text(end).wait_for()


def test_a_view_for_one_device_is_edited_on_its_page(parent: Person, api: Ask) -> None:
    run(parent, f"DEVICE add Tablet {TABLET}")
    view = {
        "name": "tablet",
        "devices": ["Tablet"],
        "schedule": [{"from": clock(-1), "to": clock(5), "block_all": True}],
        "blocked_names": ["games.example.net"],
        "blocked_services": ["chat"],
    }
    api("PUT", "/v1/settings/views", {"value": [view]})
    expect(parent, news=[PHONE, LAPTOP])
    parent.click("30 more minutes before bedtime for Tablet")
    expect(parent, news=CLIENTS)
    open_rules(parent, "Tablet")
    parent.click("End extra time for Tablet")
    expect(parent, news=[PHONE, LAPTOP])
    parent.choose("Edit", row(parent, "bedtime"))
    submit(parent, "Save", {"From": clock(1)})
    parent.choose("Edit", "games.example.net")
    submit(parent, "Save", {"Name": "quiz.example.net"})
    parent.choose("Unblock", "Chat")
    expect(parent, news=CLIENTS, games=CLIENTS, chat=CLIENTS, quiz=[PHONE, LAPTOP])
    assert not api("GET", "/v1/blocking")["devices"]


def test_a_name_in_a_long_list_is_found_edited_and_restored(parent: Person, api: Ask) -> None:
    page = parent.page
    api("POST", "/v1/blocking/block", {"names": [f"site{n}.example.net" for n in range(30)]})
    open_rules(parent)
    assert not row(parent, "site0.").count()
    parent.click("Next")
    parent.choose("Edit", "site0.example.net")
    page.locator("dialog [name=name]").fill("videos")
    parent.click("Save")
    page.locator("dialog").get_by_role("alert").wait_for()
    submit(parent, "Save", {"Name": "videos.example.net"})
    api("POST", "/v1/blocking/block", {"names": [f"later{n}.example.net" for n in range(30)]})
    expect(parent, site0=CLIENTS, videos=[])
    parent.click(page.locator(".bar .search"))
    page.locator("dialog .big").fill("videos")
    page.keyboard.press("Enter")
    undo_latest(parent, row(parent, "videos"))
    assert "site0.example.net" in parent.answer()
    expect(parent, site0=[], videos=CLIENTS, later0=[])


def test_an_edit_keeps_the_end_of_a_temporary_entry(parent: Person, api: Ask) -> None:
    run(parent, "BLOCK add games.example.net for 2h")
    (before,) = api("GET", "/v1/blocking")["everybody"]["blocked_names"]
    open_rules(parent)
    parent.choose("Edit", "games.example.net")
    submit(parent, "Save", {"Name": "quiz.example.net"})
    (after,) = api("GET", "/v1/blocking")["everybody"]["blocked_names"]
    old_end, new_end = (datetime.datetime.fromisoformat(each["until"]) for each in (before, after))
    assert after["name"] == "quiz.example.net"
    assert abs(new_end - old_end) < datetime.timedelta(minutes=1)


def test_a_local_name_is_found_edited_and_restored(parent: Person, api: Ask) -> None:
    page = parent.page
    names = [{"name": f"pc{n}.lan", "value": f"10.0.0.{n}", "ttl_s": 77} for n in range(30)]
    api("POST", "/v1/local-names", {"names": names})
    parent.click(page.locator(".bar .search"))
    page.locator("dialog .big").fill("pc3.lan")
    page.keyboard.press("Enter")
    parent.choose("Edit", row(parent, "pc3.lan"))
    submit(parent, "Save", {"Value": "10.0.1.3"})
    wait_answer(parent, "pc3.lan", "10.0.1.3")
    assert api("GET", "/v1/local-names?name=pc3.lan")["names"][0]["ttl_s"] == 77
    parent.click("Add local name")
    page.get_by_placeholder("nas.lan").fill("pc4.lan")
    page.get_by_placeholder("192.168.1.9").fill("10.0.1.4")
    with page.expect_response(lambda reply: reply.request.method == "POST") as sent:
        submit(parent, "Save", {})
    [note] = sent.value.json()["messages"]
    assert note["severity"] == "note" and note["text"].removeprefix("note: ") in parent.wait_live()
    check_layout(parent)
    undo_latest(parent, row(parent, "pc3.lan"))
    wait_answer(parent, "pc3.lan", "10.0.0.3")


def test_aaaa_answers_are_left_out(parent: Person) -> None:
    page = parent.page
    run(parent, f"DEVICE add Tablet {TABLET}")
    open_rules(parent)
    parent.click(page.locator(".aaaa-filter summary"))
    parent.click("Add domain")
    page.get_by_placeholder("video.example").fill("films.example.net")
    parent.click("Save")
    expect(parent, "AAAA", films=[], news=CLIENTS)
    parent.open("blocking?device=Tablet")
    row(parent, "films").get_by_role("link").wait_for()
    page.get_by_label("AAAA records").select_option("true")
    expect(parent, "AAAA", films=[], news=[PHONE, LAPTOP])
    page.get_by_label("AAAA records").select_option("false")
    expect(parent, "AAAA", films=[TABLET], news=CLIENTS)
    open_rules(parent)
    parent.choose("Remove", "films.example.net")
    expect(parent, "AAAA", films=CLIENTS)
    row(parent, "films").wait_for(state="detached")


def test_home_counts_the_hits_of_both_caches(parent: Person, api: Ask) -> None:
    statistics = api("GET", "/v1/statistics")
    statistics["history"]["sum"] |= {"cache_hits": 11, "cache_misses": 39, "rrset_cache_hits": 6}
    parent.page.route("**/v1/statistics?*", lambda route: route.fulfill(json=statistics))
    parent.page.reload()
    figure = parent.page.locator(".figures > div", has_text="cache").inner_text()
    assert "17" in figure and "34 %" in figure
