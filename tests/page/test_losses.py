"""What the page never does: lose records, rules or zones that the user did not mean."""

from typing import Any

import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.waiting import eventually
from tests.page.browser import Ask, Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]


def test_another_address_joins_those_that_are_there(person: Person) -> None:
    person.open("zones", "a.test.")
    person.add("www", "192.0.2.99")
    person.publish()
    assert sorted(person.cluster.values(0, "www.a.test")) == ["192.0.2.1", "192.0.2.99"]


def test_another_address_joins_one_that_is_only_pending(person: Person) -> None:
    person.open("zones", "a.test.")
    for name, address in (("new", "192.0.2.7"), ("new", "192.0.2.8")):
        person.add(name, address)
    person.publish()
    assert sorted(person.cluster.values(0, "new.a.test")) == ["192.0.2.7", "192.0.2.8"]


def test_a_ptr_record_joins_those_of_its_address(person: Person) -> None:
    reverse = "77.2.0.192.in-addr.arpa"
    person.cluster.done(0, "REPLACE", reverse, "PTR", "old.a.test.")
    person.open("zones", "a.test.")
    person.add("host", "192.0.2.77")
    person.click(f"Also add the PTR record {reverse}.")
    person.page.get_by_text("2 pending changes").wait_for()
    person.publish()
    assert sorted(person.cluster.values(0, reverse, "PTR")) == ["host.a.test.", "old.a.test."]


def test_two_who_add_at_the_same_time_can_keep_both(
    person: Person, browser: Any, cluster: tuple[Cluster, list[int]]
) -> None:
    other = Person(browser, *cluster)
    for who, address in ((person, "192.0.2.10"), (other, "192.0.2.20")):
        who.open("zones", "a.test.")
        who.add("www", address)
        who.page.get_by_text("1 pending change").wait_for()
    other.publish()
    person.click("Publish")
    person.click("Keep both changes")
    person.publish()
    expected = ["192.0.2.1", "192.0.2.10", "192.0.2.20"]
    assert sorted(person.cluster.values(0, "www.a.test")) == expected
    other.context.close()


@pytest.mark.parametrize(
    ("typed", "ttl_s"), [("1h", 3600), (" 1D 12H ", 129_600), ("7200", 7200), ("5 min", 300)]
)
def test_a_ttl_is_what_people_type(person: Person, typed: str, ttl_s: int) -> None:
    person.open("zones", "a.test.")
    person.edit("www")
    person.page.get_by_label("TTL", exact=True).fill(typed)
    person.page.get_by_label("IPv4 address").fill("192.0.2.9")
    person.publish()
    assert person.cluster.ask(0, "www.a.test").answer[0].ttl == ttl_s


@pytest.mark.parametrize("typed", ["soon", "1x", "-1", "3000000000"])
def test_what_is_no_ttl_is_not_published(person: Person, typed: str) -> None:
    person.open("zones", "a.test.")
    person.edit("www")
    person.page.get_by_label("TTL", exact=True).fill(typed)
    person.page.wait_for_selector(".editor .problems")
    person.page.get_by_label("IPv4 address").fill("192.0.2.9")
    person.click("Publish")
    person.page.wait_for_selector(".tray .problems")
    found = person.cluster.ask(0, "www.a.test").answer[0]
    assert (found.ttl, found[0].to_text()) == (300, "192.0.2.1")


def test_a_setting_in_seconds_takes_a_time(person: Person) -> None:
    person.open("settings")
    field = person.page.get_by_label("(default_ttl_s)")
    field.fill("2h")
    person.click("Save")
    eventually(lambda: field.input_value() == "7200", 10, "the setting to be saved")
    field.fill("soon")
    person.click("Save")
    person.page.wait_for_selector(".setting .problems")
    person.cluster.done(0, "SETTINGS", "default_ttl_s", "default")


def test_whole_values_are_replaced_in_many_records(person: Person, api: Ask) -> None:
    records = {f"app{n}.b{n % 4}.test": ("A", "203.0.113.5") for n in range(40)}
    records |= {
        "near.b0.test": ("A", "203.0.113.50"),
        "b0.test": ("TXT", '"v=spf1 ip4:203.0.113.5 ip4:203.0.113.55 -all"'),
    }
    edits = [
        {"do": "replace", "name": name, "type": rrtype, "records": [record], "ttl": 60}
        for name, (rrtype, record) in records.items()
    ]
    api("POST", "/v1/changes", {"changes": edits})
    person.page.keyboard.press("/")
    person.page.locator("dialog .big").fill("203.0.113.5")
    eventually(lambda: person.page.locator(".result").count() == 42, 20, "all records")
    person.click(person.page.get_by_label("Select all shown"))
    field = person.page.get_by_label("Replace the value with")
    # A field that is cut off is not where people click.
    field.click(position={"x": 5, "y": 30})
    field.press_sequentially("198.51.100.7")
    assert "41 of 42" in person.page.locator("dialog form [role=status]").inner_text()
    person.click("Add to pending changes")
    person.publish()
    values = person.cluster.values
    assert all(values(0, f"app{n}.b{n % 4}.test") == ["198.51.100.7"] for n in range(40))
    assert values(0, "near.b0.test") == ["203.0.113.50"]
    assert values(0, "b0.test", "TXT") == ['"v=spf1 ip4:198.51.100.7 ip4:203.0.113.55 -all"']


def test_a_name_server_is_replaced_in_soa_records_too(person: Person) -> None:
    cluster, zones = person.cluster, ("moved.test", "old-ns.test")
    for zone in zones:
        cluster.done(0, f"ZONE add {zone} ns=old-ns.test")
    person.page.keyboard.press("/")
    person.page.locator("dialog .big").fill("old-ns.test")
    eventually(lambda: person.page.locator("div.result").count() == 4, 20, "NS and SOA records")
    person.click(person.page.get_by_label("Select all shown"))
    person.page.get_by_label("Replace the value with").fill("ns.example.net")
    person.page.wait_for_selector("dialog form [role=status]")
    person.click("Add to pending changes")
    cluster.done(0, "ADD: www.moved.test A 192.0.2.1")  # A new serial is no conflict.
    person.publish()
    for zone in zones:
        assert cluster.values(0, zone, "NS") == ["ns.example.net."]
        assert cluster.values(0, zone, "SOA")[0].split()[0] == "ns.example.net."


def test_a_new_account_replaces_nobody(person: Person, api: Ask) -> None:
    rules = ["allow read", "allow update on a.test"]
    api("PUT", "/v1/accounts/anna", {"rules": rules})
    person.open("access")
    person.click("New account")
    person.page.get_by_label("Name", exact=True).fill(" Anna ")
    person.page.get_by_label("Zone", exact=True).fill("b.test")
    person.click("Create with a token")
    person.click(person.page.locator("dialog").get_by_role("button", name="Edit anna"))
    assert person.page.locator("dialog textarea").input_value().splitlines() == rules
    found = {each["name"]: each for each in api("GET", "/v1/accounts")["accounts"]}
    assert found["anna"]["rules"] == rules
    # Her programs go on with the token that they have, unless that is meant.
    person.click("New token")
    person.answer(is_meant=False)
    assert not person.page.locator("dialog pre").count()


def test_undoing_an_import_says_what_goes_and_asks(person: Person, api: Ask) -> None:
    names = [f"www.shop{n}.test" for n in range(350)]
    edits = [{"do": "add", "name": name, "type": "A", "records": ["192.0.2.1"]} for name in names]
    api("POST", "/v1/changes", {"changes": edits, "note": "import"})
    person.open("home")
    latest = person.page.locator(".revision", has_text="import").first
    person.click(latest.get_by_role("button", name="Undo"))
    asked = person.answer(is_meant=False)
    assert "350 zones" in asked and "1,050 records" in asked
    assert api("GET", "/v1/zones?search=shop349")["zones"]
    person.click(latest.get_by_role("button", name="Undo"))
    person.answer()
    person.wait_live()
    assert not api("GET", "/v1/zones?search=shop")["zones"]


def test_many_records_go_only_if_that_is_meant(person: Person, api: Ask) -> None:
    edits = [
        {"do": "add", "name": f"h{n}.big.test", "type": "A", "records": ["192.0.2.1"]}
        for n in range(30)
    ]
    api("POST", "/v1/changes", {"changes": edits})
    person.open("zones", "big.test.", "text")
    text = person.page.locator(".text-editor textarea")
    kept = [line for line in text.input_value().splitlines() if "192.0.2.1" not in line]
    text.fill("\n".join([*kept, "h0 A 192.0.2.1"]))
    person.click("Add to pending changes")
    person.click("Publish")
    assert "29 records" in person.answer(is_meant=False)
    assert person.cluster.values(0, "h7.big.test") == ["192.0.2.1"]
    person.click("Publish")
    person.answer()
    person.wait_live()
    assert person.cluster.values(0, "h0.big.test") == ["192.0.2.1"]
    assert person.cluster.values(0, "h7.big.test") == []


def test_a_zone_that_somebody_creates_first_is_not_replaced(person: Person) -> None:
    person.open("zones")
    person.click("New zone")
    person.page.get_by_label("Name", exact=True).fill("a.test")
    person.click("Create")
    person.page.wait_for_selector("dialog .problems")
    assert person.cluster.values(0, "www.a.test") == ["192.0.2.1"]


def test_a_list_with_the_name_of_another_replaces_it_only_if_that_is_meant(
    person: Person, api: Ask
) -> None:
    def upload(*names: str) -> None:
        text = "".join(f"0.0.0.0 {name}\n" for name in names).encode()
        person.upload_list("hosts.txt", text)

    def blocked() -> bool:
        return bool(api("GET", "/v1/rrsets/one.example.hosts.rpz/CNAME"))

    person.open("blocking")
    upload("one.example", "two.example")
    person.page.get_by_role("cell", name="hosts.rpz", exact=True).wait_for()
    upload("three.example")
    person.page.wait_for_selector("dialog .answers")
    assert "2 records" in person.answer(is_meant=False)
    assert blocked()


def test_who_may_change_one_zone_lands_there_and_can_work(
    person: Person, browser: Any, cluster: tuple[Cluster, list[int]]
) -> None:
    person.cluster.done(0, "ACCOUNT", "ben", "zone", "a.test")
    ben = Person(browser, *cluster, account="ben")
    refused: list[str] = []
    ben.page.on("response", lambda reply: reply.status == 403 and refused.append(reply.url))
    ben.page.reload()
    ben.page.get_by_role("heading", name="a.test.").wait_for()
    ben.add("www", "192.0.2.33")
    ben.publish()
    assert sorted(ben.cluster.values(0, "www.a.test")) == ["192.0.2.1", "192.0.2.33"]
    tabs = [f"zones/a.test./{tab}" for tab in ("text", "history", "dnssec", "settings")]
    for screen in ("zones", *tabs, "activity", "access"):
        ben.open(screen)
        ben.wait_loaded()
        assert not ben.page.locator(".problems, .offline").count(), screen
    assert refused == [] and ben.faults == []
    ben.context.close()


def test_editing_a_delegation_leaves_the_hosted_child_alone(person: Person, api: Ask) -> None:
    def servers(zone: str) -> Any:
        return api("GET", f"/v1/rrsets/sub.a.test./NS?zone={zone}")["records"]

    api("POST", "/v1/zones", {"name": "sub.a.test"})
    edit = {"do": "replace", "name": "sub.a.test", "type": "NS", "records": ["ns1.example.net."]}
    edits = [edit | {"zone": zone} for zone in ("a.test", "sub.a.test")]
    api("POST", "/v1/changes", {"changes": edits, "force": True})
    person.open("zones", "a.test.")
    person.edit("sub", "NS")
    person.page.get_by_label("Name server").fill("ns2.example.net.")
    person.publish()
    assert servers("a.test") == ["ns2.example.net."]
    assert servers("sub.a.test") == ["ns1.example.net."]
    api("DELETE", "/v1/zones/sub.a.test?force=true")
