"""A zone with mail is set up on a phone, with values as mail providers show them."""

import json
from base64 import b64encode
from typing import Any

import pytest

from tests.page.browser import Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]

SPF = "v=spf1 mx include:_spf.example.net ~all"
DMARC = "v=DMARC1; p=none; rua=mailto:postmaster@shop.test"
KEY = b64encode(bytes(range(147)) * 2).decode()
"""As long as a public RSA key of 2048 bits."""
DKIM = f"v=DKIM1; k=rsa; p={KEY}"
DKIM_STRINGS = f'"v=DKIM1; k=rsa; "\n\t  "p={KEY[:250]}"\n\t  "{KEY[250:]}"'

IS_IN_SIGHT = """element => new Promise(resolve =>
    new IntersectionObserver(([seen]) => resolve(seen.intersectionRatio > 0.99)).observe(element))
"""
CORRECTED_FIELDS = """fields => fields
    .filter(it => it.autocapitalize != "none" || it.getAttribute("autocorrect") != "off")
    .map(it => it.outerHTML)
"""


@pytest.fixture
def phone(person: Person) -> Person:
    """Somebody with the part of a phone's screen that its browser leaves to the page."""
    person.page.set_viewport_size({"width": 390, "height": 664})
    person.click("Not now")
    return person


def opendkim_file(selector: str) -> str:
    """Return the record in the form that opendkim-genkey writes."""
    return f"{selector}._domainkey\tIN\tTXT\t( {DKIM_STRINGS} )  ; ----- DKIM key {selector}\n"


def field(person: Person, label: str) -> Any:
    """Return a field of the add row."""
    return person.page.locator(".add").get_by_label(f"{label} of the new record")


def enter(person: Person, name: str, rrtype: str, **pasted: str) -> None:
    """Add a record by pasting text into the fields with these labels."""
    field(person, "Name").fill(name)
    field(person, "Type").select_option(rrtype)
    for label, text in pasted.items():
        person.paste(field(person, label), text)
    person.click("Add record")


def texts_at(person: Person, name: str) -> list[str]:
    """Return the TXT records that DNS answers, joined as a mail server joins their strings."""
    answer = person.cluster.ask(0, name, "TXT").answer
    return [b"".join(record.strings).decode() for rrset in answer for record in rrset]


def corrected_fields(person: Person) -> list[str]:
    """Return the text fields in which a phone would capitalize or correct words."""
    fields = person.page.locator("main :is(textarea, input:not([type]))")
    assert fields.count()
    return list(fields.evaluate_all(CORRECTED_FIELDS))


def create_zone(person: Person, name: str, servers: str) -> None:
    """Create a zone in the dialog."""
    person.open("zones")
    person.click("New zone")
    person.page.get_by_label("Name", exact=True).fill(name)
    person.page.get_by_label("Name servers").fill(servers)
    assert not corrected_fields(person)
    person.click("Create")


def test_a_zone_with_mail_is_created_without_a_warning(phone: Person) -> None:
    page, values = phone.page, phone.cluster.values
    create_zone(phone, "shop.test", "ns1.shop.test\nns2.shop.test")
    step = page.locator(".next-step")
    step.wait_for()
    assert not page.locator(".tray.warning").count()
    assert page.locator(".tabs a").last.evaluate(IS_IN_SIGHT)
    assert not phone.find_barriers()
    for n in (1, 2):
        phone.click(step.filter(has_text=f"ns{n}.shop.test").get_by_role("button"))
        page.keyboard.type(f"192.0.2.{n}\n")
    step.wait_for(state="detached")

    enter(phone, "mail", "A", value="192.0.2.25")
    enter(phone, "@", "MX", value="10 mail")
    enter(phone, "shop.test", "MX", priority="20", value="mx.example.net")
    assert not corrected_fields(phone)
    enter(phone, "@", "TXT", value=f'"{SPF}"')
    enter(phone, "mail._domainkey.shop.test", "TXT", value=DKIM)
    enter(phone, "_dmarc", "TXT", value=DMARC)
    phone.click("Publish")
    page.wait_for_selector(".tray.result:not(.warning)")

    assert [values(0, f"ns{n}.shop.test") for n in (1, 2)] == [["192.0.2.1"], ["192.0.2.2"]]
    assert sorted(values(0, "shop.test", "MX")) == ["10 mail.shop.test.", "20 mx.example.net."]
    assert texts_at(phone, "shop.test") == [SPF]
    assert texts_at(phone, "mail._domainkey.shop.test") == [DKIM]
    assert texts_at(phone, "_dmarc.shop.test") == [DMARC]
    assert not step.count()


def test_a_new_zone_keeps_its_other_warnings_and_asks_only_for_missing_addresses(
    phone: Person,
) -> None:
    records = ["{zone} MX 10 lost.{zone}", "ns1.{zone} AAAA 2001:db8::1", "*.w.{zone} A 192.0.2.1"]
    phone.cluster.done(0, "SETTINGS", "zone_templates", json.dumps({"default": records}))
    create_zone(
        phone, "bücher.test", "a.example.net\na.w.bücher.test\nns1.bücher.test\nNS2.bücher.test"
    )
    warnings = phone.wait_live().lower()
    phone.cluster.done(0, "SETTINGS", "zone_templates", "default")
    assert "lost." in warnings and "ns2." not in warnings
    phone.page.locator(".next-step", has_text="ns2.bücher.test").wait_for()


def test_a_refused_entry_leaves_a_record_in_sight_and_is_corrected(phone: Person) -> None:
    create_zone(phone, "typo.test", "ns1.typo.test")
    phone.page.wait_for_selector(".next-step")
    enter(phone, "mail", "A", value="192.0.2.25")
    phone.row("mail", "A").wait_for()
    enter(phone, "@", "MX", value="mail")
    refused = phone.page.locator(".refused")
    assert refused.evaluate(IS_IN_SIGHT)
    assert phone.row("mail", "A").evaluate(IS_IN_SIGHT)
    refused.get_by_label("Priority").fill("5")
    phone.page.reload()
    phone.page.wait_for_selector(".next-step")
    phone.click("Try again")
    phone.publish()
    assert phone.cluster.values(0, "typo.test", "MX") == ["5 mail.typo.test."]


def test_a_dkim_key_on_several_lines_becomes_one_record(phone: Person) -> None:
    phone.open("zones", "a.test.")
    forms = {"a": DKIM_STRINGS, "b": f"( {DKIM_STRINGS} )", "c": opendkim_file("c")}
    for selector, text in forms.items():
        enter(phone, f"{selector}._domainkey", "TXT", value=text)
    for label in ("name", "value"):
        phone.paste(field(phone, label), opendkim_file(label))
        phone.page.wait_for_selector(".understood")
        assert not corrected_fields(phone)
        phone.click("Add to pending changes")
    phone.publish()
    for selector in (*forms, "name", "value"):
        assert texts_at(phone, f"{selector}._domainkey.a.test") == [DKIM]


def test_record_data_is_entered_in_parts_or_as_a_whole(phone: Person) -> None:
    phone.open("zones", "a.test.")
    enter(phone, "_imaps._tcp", "SRV", priority="0", weight="1", port="993", value="www")
    enter(phone, "_imaps._tcp", "SRV", priority="5 2 993 www")
    enter(phone, "@", "CAA", flags="0", tag="issue", value="ca.example.net; account=1")
    enter(phone, "@", "CAA", value='0 issuewild ";"')
    enter(phone, "@", "MX", priority="10", value="10 www")
    phone.page.keyboard.type("@\n20\nwww\n@\n30 www\n")
    phone.publish()
    expected = {
        ("_imaps._tcp.a.test", "SRV"): ["0 1 993 www.a.test.", "5 2 993 www.a.test."],
        ("a.test", "CAA"): ['0 issue "ca.example.net; account=1"', '0 issuewild ";"'],
        ("a.test", "MX"): ["10 www.a.test.", "20 www.a.test.", "30 www.a.test."],
    }
    assert {each: sorted(phone.cluster.values(0, *each)) for each in expected} == expected
