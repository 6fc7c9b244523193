"""Forms that are open while somebody else changes the same thing."""

from collections.abc import Callable
from dataclasses import dataclass
from json import dumps
from typing import Any

import pytest

from tests.end_to_end.waiting import eventually
from tests.page.browser import Ask, Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]

OLD, THEIRS, MINE = "127.0.9.1", "127.0.9.2", "127.0.9.3"


@dataclass
class Form:
    """A form on *screen*, which the menu of a *row* or a *button* opens. *put* is the request
    that stores an address in its *field*, with the *body* for it, and *stored* shows it."""

    screen: str
    field: str
    put: str
    body: Callable[[str], Any]
    stored: str = "/v1/settings"
    row: str = ""
    button: str = ""
    save: str = "Save"
    suffix: str = ""


POOL, ZONE = "/v1/pools/shop.a.test", "/v1/zones/copy.test"
REVERSE = "/v1/zones/a.test/reverse-records"
FORMS = {
    "setting": Form(
        "settings", "[aria-label$='(rate_limit.exempt)']", "PUT /v1/settings/rate_limit.exempt",
        lambda ip: {"value": [f"{ip}/32"]}, suffix="/32",
    ),
    "upstreams": Form(
        "resolver", "[name=reserve]", "PUT /v1/settings/recursion.reserve_upstreams",
        lambda ip: {"value": [ip]},
    ),
    "route": Form(
        "resolver", "[name=servers]", "PUT /v1/settings/recursion.routes",
        lambda ip: {"value": [{"suffix": "corp.test", "servers": [ip]}]}, row="corp.test",
    ),
    "local name": Form(
        "resolver", "dialog [name=value]", "PUT /v1/settings/local_names",
        lambda ip: {"value": [{"name": "nas.lan", "value": ip}]}, row="nas.lan",
    ),
    "pool": Form(
        "pools", "dialog .member input", f"PUT {POOL}", lambda ip: {"members": [{"address": ip}]},
        POOL, row="shop.a.test", save="Publish",
    ),
    "primaries": Form(
        "zones/copy.test.", "[name=primaries]", f"PUT {ZONE}/primaries",
        lambda ip: {"primaries": [ip]}, ZONE, button="Change primaries",
    ),
    "reverse records": Form(
        "zones/a.test./settings", "[placeholder^='all, or']", f"PUT {REVERSE}",
        lambda ip: {"enabled": True, "networks": [f"{ip}/32"]}, REVERSE, save="Save networks",
        suffix="/32",
    ),
    "identity provider": Form(
        "access", "[name=client_id]", "PUT /v1/settings/openid.provider",
        lambda ip: {"value": {"issuer": "https://127.0.0.1:9", "client_id": ip}},
        button="Edit the provider",
    ),
    "blocking mode": Form(
        "blocking", ".blocking-mode input", "POST /v1/blocking/mode",
        lambda ip: {"mode": "address", "addresses": [ip]},
    ),
}  # fmt: skip


@pytest.fixture(scope="module", autouse=True)
def _forwarding(api: Ask) -> None:
    """The form shows upstreams only if the cluster's own settings use them."""
    values = {"recursion.mode": "forwarding", "recursion.upstreams": ["127.0.0.1:9"]}
    changes = [{"do": "set-setting", "name": name, "value": it} for name, it in values.items()]
    api("POST", "/v1/changes", {"changes": changes, "force": True})


@pytest.fixture
def person(admin: Person) -> Person:
    """The administrator, who stays logged in, and a zone a.test."""
    admin.start_afresh()
    admin.cluster.done(0, "REPLACE", "www.a.test", "300", "A", "192.0.2.1")
    return admin


def save(person: Person) -> None:
    person.click(person.page.locator("dialog button.main"))
    person.page.locator("dialog").wait_for(state="detached")


@pytest.mark.parametrize("kind", FORMS)
def test_a_change_of_the_same_field_is_shown_and_overwritten_only_on_purpose(
    person: Person, api: Ask, kind: str
) -> None:
    form = FORMS[kind]

    def count(address: str) -> int:
        return dumps(api("GET", form.stored)).count(address)

    api(*form.put.split(), form.body(OLD))
    person.open(form.screen)
    if form.row:
        person.choose("Edit", person.page.locator("tr, article", has_text=form.row))
    if form.button:
        person.click(form.button)
    field = person.page.locator(form.field).first
    field.fill(MINE + form.suffix)
    api(*form.put.split(), form.body(THEIRS))
    button = field.locator("xpath=ancestor::*[self::form or self::section][1]").get_by_role(
        "button", name=form.save, exact=True
    )
    person.click(button)
    assert THEIRS in person.answer(is_meant=False)
    assert count(THEIRS) and field.input_value() == MINE + form.suffix
    before = count(MINE)
    person.click(button)
    person.answer()
    eventually(lambda: count(MINE) > before, 20, "the input to be saved")
    assert not count(THEIRS) and not person.faults


def test_a_pause_during_the_edit_of_a_pool_stays_even_if_it_comes_last(
    person: Person, api: Ask
) -> None:
    def pause_first(route: Any) -> None:
        api("POST", f"{POOL}/pause?force=true", {"members": [THEIRS]})
        route.continue_()

    api("PUT", POOL, {"members": [{"address": OLD}, {"address": THEIRS}]})
    person.open("pools")
    person.choose("Edit", "shop.a.test.")
    person.page.get_by_label("Weight").first.fill("3")
    person.page.route("**/v1/pools/shop*wait=all*", pause_first, times=1)
    save(person)
    first, second = api("GET", POOL)["pool"]["members"]
    assert first["weight"] == 3 and second["paused"]


def test_other_fields_and_the_order_of_views_stay_as_others_left_them(
    person: Person, api: Ask
) -> None:
    office, lab = {"name": "office", "networks": [OLD]}, {"name": "lab", "networks": [THEIRS]}
    api("PUT", "/v1/settings/views?force=true", {"value": [office, lab]})
    person.open("views")
    person.choose("Edit", "office")
    api("PUT", "/v1/settings/views?force=true", {"value": [lab, office | {"recursion": False}]})
    person.page.locator("[name=networks]").fill(MINE)
    save(person)
    (views,) = (
        it["value"] for it in api("GET", "/v1/settings")["settings"] if it["name"] == "views"
    )
    assert views[1]["name"] == "office" and views[1]["recursion"] is False
    assert MINE in dumps(views[1])


def test_a_period_keeps_the_sites_and_the_time_zone_that_others_have_set(
    person: Person, api: Ask
) -> None:
    path, period = "/v1/blocking/schedule?device=tv", {"from": "15:00", "to": "17:00"}
    api("PUT", "/v1/devices/tv", {"addresses": ["127.0.8.1"]})
    api("POST", path, {"add": [period | {"blocked_names": ["one.test"]}], "time_zone": "UTC"})
    person.open("blocking?device=tv")
    person.choose("Edit", person.page.locator("tr", has_text="one.test"))
    theirs = period | {"blocked_names": ["two.test"]}
    api("POST", path, {"remove": [period], "add": [theirs], "time_zone": "Europe/Berlin"})
    person.page.locator("[name=to]").fill("18:00")
    save(person)
    found = api("GET", "/v1/blocking")
    (stored,) = found["devices"][0]["schedule"]
    assert found["time_zone"] == "Europe/Berlin" and stored["period"]["to"] == "18:00"
    assert "two.test" in dumps(stored)


def test_a_changed_secondary_server_is_not_listed_twice(person: Person, api: Ask) -> None:
    api("PUT", "/v1/settings/transfers.notify", {"value": [OLD]})
    person.open("cluster")
    person.choose("Edit", OLD)
    api("PUT", "/v1/settings/transfers.notify", {"value": [f"{OLD} on a.test"]})
    person.page.locator("[name=server]").fill(MINE)
    save(person)
    stored = {each["name"]: each["value"] for each in api("GET", "/v1/settings")["settings"]}
    assert [each.rstrip(".") for each in stored["transfers.notify"]] == [f"{MINE} on a.test"]


def test_new_rights_survive_a_conflict_also_on_a_phone(person: Person, api: Ask) -> None:
    api("PUT", "/v1/accounts/fred", {"rules": ["allow read on a.test"]})
    person.page.set_viewport_size({"width": 390, "height": 800})
    person.open("access")
    person.choose("Edit", "fred")
    person.page.locator("dialog").get_by_label("Zone", exact=True).fill("b.test")
    api("PUT", "/v1/accounts/fred", {"rules": ["allow read on c.test"]})
    person.click("Save")
    question = person.page.locator("dialog:has(.answers)")
    question.wait_for()
    box = question.bounding_box()
    assert box["x"] >= 0 and box["x"] + box["width"] <= 390
    assert "c.test" in person.answer()
    person.page.locator("dialog").wait_for(state="detached")
    assert "allow read on b.test" in dumps(api("GET", "/v1/accounts"))
