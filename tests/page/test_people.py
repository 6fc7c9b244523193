"""A second parent on a phone: the invitation, the daily jobs, and a forgotten password."""

from typing import Any

import pytest

from tests.end_to_end.waiting import eventually
from tests.page import test_home
from tests.page.browser import Ask, Person
from tests.page.test_family import LAPTOP, PHONE, TABLET, expect

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]

cluster = test_home.cluster
upstream = test_home.upstream

NAME = "zoë_b+dns@example.org"
SMALL = {"width": 390, "height": 844}
WATCH_NOTICES = """new MutationObserver(() => {
    window.wasInterrupted ||= Boolean(document.querySelector(".offline, main.login"));
}).observe(document.body, {childList: true, subtree: true})"""


def test_a_second_parent_is_invited_does_the_daily_jobs_and_resets_the_password(
    person: Person, api: Ask, browser: Any
) -> None:
    person.cluster.done(0, "DEVICE", "add", "Tablet", TABLET)
    person.cluster.done(0, "DEVICE", "add", "Console", "127.0.4.9")
    bedtime = {"from": "20:00", "to": "07:00", "block_all": True}
    api("POST", "/v1/blocking/schedule?device=Console", {"add": [bedtime]})
    api("POST", "/v1/blocking/block?device=Tablet", {"names": ["games.example.net"]})
    api("POST", "/v1/blocking/block?device=Tablet", {"names": ["bücher.example.net"]})
    expect(person, games=[PHONE, LAPTOP])
    person.page.set_viewport_size(SMALL)
    person.open("access")
    person.click("New account")
    person.page.get_by_label("Name", exact=True).fill(NAME)
    person.page.get_by_label("Role").select_option("Parent (allow sites, give extra time)")
    person.page.get_by_label("A login link lasts").select_option("3 days")
    person.click("Create with a login link")

    def is_sampled() -> bool:
        expect(person, games=[PHONE, LAPTOP], bücher=[PHONE, LAPTOP])
        names = {each["name"] for each in api("GET", "/v1/statistics/blocks")["blocks"]}
        return names >= {"games.example.net.", "xn--bcher-kva.example.net."}

    eventually(is_sampled, 30, "the blocks to be listed")
    phone, refused = browser.new_page(viewport=SMALL), []
    phone.on("response", lambda reply: reply.status == 403 and refused.append(reply.url))

    def tap(name: str) -> None:
        phone.get_by_role("button", name=name, exact=True).first.click()

    phone.goto(person.page.locator("dialog pre").inner_text())
    tap(f"Log in as {NAME}")
    tap("Set a password")
    phone.get_by_label("New password").fill("the first password")
    tap("Save")
    phone.get_by_role("button", name="Allow … bücher.example.net").first.wait_for()
    tap("Allow … games.example.net")
    tap("Allow")
    expect(person, games=[TABLET, PHONE, LAPTOP])
    phone.locator(".outcome").get_by_role("button", name="Undo").click()
    expect(person, games=[PHONE, LAPTOP])
    tap("Allow … games.example.net")
    tap("Allow")
    expect(person, games=[TABLET, PHONE, LAPTOP])
    phone.locator("li", has_text="added an exception").first.get_by_role("button").click()
    expect(person, games=[PHONE, LAPTOP])
    with phone.expect_response("**/more-time?*") as given:
        phone.get_by_role("button", name="minutes: Console").click()
    assert given.value.ok and not refused
    assert phone.locator("main").evaluate("it => it.scrollWidth <= it.clientWidth")

    person.page.reload()
    person.choose("Edit", NAME)
    person.click("Reset password")
    other = browser.new_page(viewport=SMALL)
    other.goto(person.page.locator("dialog pre").inner_text())
    other.get_by_label("New password").fill("the second password")
    other.get_by_role("button", name="Save and log in").click()
    other.get_by_role("heading", name="Family").wait_for()
    phone.locator("main.login").wait_for()
    other.goto(f"{person.base}/#/access/mine")
    other.get_by_role("button", name="Turn on one-time passwords").click()
    other.wait_for_function("() => document.querySelector('.qr-code')?.naturalWidth")
    other.close()
    phone.close()


def test_a_child_stays_logged_in_pauses_its_tablet_and_is_logged_out(
    person: Person, api: Ask, browser: Any
) -> None:
    api("PUT", "/v1/devices/Laptop", {"addresses": [LAPTOP]})
    api("PUT", "/v1/devices/Laptop", {"name": "Kim's laptop"})
    api("POST", "/v1/blocking/block", {"names": ["banner.example.net"]})
    person.open("access")
    person.click("New account")
    person.page.get_by_label("Name", exact=True).fill("kim")
    person.page.get_by_label("Role").select_option("Pause blocking for one device")
    person.page.get_by_role("combobox", name="Device", exact=True).select_option("Kim's laptop")
    person.click("Create with a login link")
    phone = browser.new_page(viewport=SMALL)
    phone.goto(person.page.locator("dialog pre").inner_text())
    phone.get_by_label("Stay logged in").last.check()
    phone.get_by_role("button", name="Log in as kim").click()
    phone.get_by_role("button", name="Pause: Kim's laptop").click()
    expect(person, banner=[LAPTOP])
    phone.get_by_text("5 min left").wait_for()
    assert phone.locator("main li").count() == 1
    assert phone.locator("main").evaluate("it => it.scrollWidth <= it.clientWidth")
    phone.get_by_role("button", name="Resume: Kim's laptop").click()
    expect(person, banner=[])
    [cookie], [login] = phone.context.cookies(), api("GET", "/v1/logins?account=kim")["logins"]
    assert cookie["expires"] - login["began_ms"] / 1000 > 100 * 86_400

    tools = phone.context.new_cdp_session(phone)
    manifest = tools.send("Page.getAppManifest")
    assert not manifest["errors"] and manifest["manifest"]["display"] == "kStandalone"
    [icon] = manifest["manifest"]["icons"]
    load = "async src => (await createImageBitmap(await (await fetch(src)).blob())).width"
    assert icon["sizes"].startswith(f"{phone.evaluate(load, icon['url'])}x")

    person.page.reload()
    person.click(person.page.get_by_text("Who is logged in"))
    person.click(person.page.get_by_role("button", name="End: kim"))
    phone.locator("main.login").wait_for()
    phone.close()


def test_a_slow_reply_to_a_new_password_interrupts_nothing(person: Person) -> None:
    page, held = person.page, []
    page.route("**/v1/session/password", lambda route: held.append((route, route.fetch())))
    person.click("Set a password")
    page.evaluate(WATCH_NOTICES)
    page.get_by_label("New password").fill("the first password")
    with page.expect_response(lambda reply: reply.status == 401):
        person.click("Save")
    while not held:
        page.evaluate("new Promise(requestAnimationFrame)")
    with page.expect_response(lambda reply: reply.ok and reply.url.endswith("/v1/events")):
        held[0][0].fulfill(response=held[0][1])
    assert not page.evaluate("window.wasInterrupted")


def test_a_team_replaces_its_own_token(person: Person, api: Ask, browser: Any) -> None:
    password = "the team's password"
    account = {"rules": ["allow read on team.example"], "password": password}
    old = api("PUT", "/v1/accounts/team", account)["token"]
    link = api("POST", "/v1/accounts/team/login-link")["link"]
    origin, page = person.page.evaluate("location.origin"), browser.new_page()
    page.goto(f"{origin}/#/login/{link}")
    page.get_by_role("button", name="Log in as team").click()
    page.get_by_role("button", name="Log in as team").wait_for(state="detached")
    page.goto(f"{origin}/#/access/mine")
    page.get_by_label("Your password").fill(password)
    page.get_by_role("button", name="New token").click()
    page.locator("dialog").get_by_role("button", name="New token").click()
    new = page.locator("dialog pre").inner_text()
    for token, status in ((old, 401), (new, 200)):
        headers = {"Authorization": f"Bearer {token}"}
        assert page.request.get(f"{origin}/v1/session", headers=headers).status == status
    page.close()
