"""The page makes TSIG keys for programs that send dynamic updates."""

import re

import dns.query
import dns.rcode
import dns.tsig
import dns.update
import pytest

from tests.page.browser import Ask, Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]


def make_key(person: Person, name: str, role: str) -> str:
    person.open("access")
    person.click("New account")
    person.page.get_by_label("Name", exact=True).fill(name)
    person.page.get_by_label("Role").select_option(role)
    person.page.get_by_label("Zone", exact=True).fill("a.test")
    person.click("Create with a TSIG key")
    return person.page.locator("dialog pre").inner_text()


def add_as_certbot(credentials: str, name: str, rrtype: str, value: str) -> dns.rcode.Rcode:
    given = dict(re.findall(r"^dns_rfc2136_(\w+) = (.+)$", credentials, re.MULTILINE))
    key = dns.tsig.Key(given["name"], given["secret"], given["algorithm"])
    update = dns.update.UpdateMessage("a.test", keyring=key)
    update.add(name, 120, rrtype, value)
    return dns.query.tcp(update, given["server"], 20, int(given["port"])).rcode()


def test_the_key_for_certbot_changes_only_challenges(person: Person, api: Ask) -> None:
    person.cluster.done_with_keys(0, "ACCOUNT", "add", "typed", "tsig", "certificates", "a.test")
    credentials = make_key(person, "certbot", "Certificates of one zone")
    assert not person.find_barriers()
    accounts = {each["name"]: each for each in api("GET", "/v1/accounts")["accounts"]}
    assert accounts["certbot"]["rules"] == accounts["typed"]["rules"]
    assert not accounts["certbot"]["has_token"]
    assert add_as_certbot(credentials, "_acme-challenge.www", "TXT", "proof") == dns.rcode.NOERROR
    assert person.cluster.values(0, "_acme-challenge.www.a.test", "TXT") == ['"proof"']
    assert add_as_certbot(credentials, "www", "TXT", "proof") == dns.rcode.REFUSED
    assert add_as_certbot(credentials, "_acme-challenge", "A", "192.0.2.9") == dns.rcode.REFUSED


def test_an_account_with_a_token_can_get_a_key_too(person: Person, api: Ask) -> None:
    person.cluster.done_with_keys(0, "ACCOUNT", "add", "lego", "certificates", "a.test")
    person.open("access")
    person.choose("Edit", "lego")
    person.click("New TSIG key")
    credentials = person.page.locator("dialog pre").inner_text()
    assert add_as_certbot(credentials, "_acme-challenge", "TXT", "proof") == dns.rcode.NOERROR
    accounts = {each["name"]: each for each in api("GET", "/v1/accounts")["accounts"]}
    assert accounts["lego"]["has_token"]


def test_the_key_for_the_records_of_a_zone_is_a_key_file_for_nsupdate(person: Person) -> None:
    shown = make_key(person, "office", "Records of one zone")
    assert re.fullmatch(r'key "office" \{ algorithm hmac-sha256; secret "\S+"; \};', shown)
