"""A change warns of the mistakes that it causes inside its zone."""

import pytest

from dns_node.features.zone_checks.changes import SEARCHED_MAX, ZONES_MAX
from tests.features.zone_files.test_dialogs import DialogCase
from tests.interfaces.fake_node import ask
from tests.interfaces.http.conftest import Client

HEAD = "$ORIGIN example.com.\n$TTL 300\n@ SOA ns1 hostmaster 1 3600 600 604800 300\n"
RECORDS = """\
@ NS ns1
@ MX 10 mail
@ TXT "v=spf1 mx include:_spf.example.com -all"
_spf TXT "v=spf1 include:example.net -all"
_sip._tcp SRV 1 1 5060 phone
ns1 A 192.0.2.1
mail A 192.0.2.25
phone A 192.0.2.26
www A 192.0.2.80
www AAAA 2001:db8::80
shop CNAME www
*.apps A 192.0.2.81
lists MX 10 one.apps
old DNAME apps
child NS ns.child
ns.child A 192.0.2.53
broken CNAME nothing
"""


def add(console, text):
    """Add the records of a zone file without directives."""
    ask(console, "BEGIN")
    for line in text.splitlines():
        owner, kind, data = line.split(" ", 2)
        end = "" if kind in ("A", "AAAA", "TXT") else ".example.com."
        ask(console, "ADD: " + f"{owner}.example.com {kind} {data}{end}".removeprefix("@."))
    assert ask(console, "COMMIT").exit_status == 0


@pytest.fixture(autouse=True)
def zone(console):
    add(console, RECORDS)


def warnings(console, line):
    reply = ask(console, line)
    assert reply.exit_status == 0, reply.lines
    return " ".join(each.partition("warning:")[2] for each in reply.lines).strip()


@pytest.mark.parametrize(
    ("line", "named"),
    [
        ('ADD: example.com TXT "v=spf1 -all"', "SPF"),
        ("REMOVE: _spf.example.com TXT", "SPF"),
        ("REMOVE: mail.example.com A", "MX"),
        ("REMOVE: phone.example.com A", "_sip._tcp"),
        ("REMOVE: ns1.example.com A", "ns1"),
        ("REMOVE: www.example.com ANY", "shop"),
        ("REMOVE: *.apps.example.com A", "lists"),
        ("ADD: one.apps.example.com TXT text", "lists"),
        ("REMOVE: ns.child.example.com A", "child"),
        ("ADD: example.com MX 20 shop.example.com.", "www"),
        ("ADD: new.example.com CNAME absent.example.com.", "absent"),
    ],
)
def test_a_change_and_its_dry_run_warn_of_a_new_mistake(console, line, named):
    assert named in warnings(console, f"{line} dry-run")
    assert named in warnings(console, line)


def test_harmless_changes_and_old_mistakes_get_no_warning(console):
    for line in (
        "ADD: example.com TXT verification",
        "REMOVE: www.example.com A",
        "REPLACE: mail.example.com A 192.0.2.99",
        "ADD: example.com MX 20 mail.example.net.",
        "ADD: example.com MX 30 mail.child.example.com.",
        "REPLACE: broken.example.com 60 CNAME nothing.example.com.",
    ):
        assert not warnings(console, line), line


def test_a_dname_keeps_the_labels_before_it(console):
    assert "a.apps.example.com" in warnings(console, "ADD: example.com MX 5 a.old.example.com.")


def test_a_transaction_is_checked_as_a_whole_and_so_is_an_undo(console):
    for line in ("BEGIN", "REMOVE: mail.example.com A", "ADD: mail.example.com AAAA 2001:db8::1"):
        ask(console, line)
    assert not warnings(console, "COMMIT")
    revision = ask(console, "ADD: nothing.example.com A 192.0.2.4").lines[-1].split()[-1]
    assert "broken" in warnings(console, f"UNDO {revision}")


def test_a_change_in_a_view_is_checked_as_its_clients_see_the_zone(console):
    ask(console, 'SETTINGS views [{"name": "kids", "networks": ["10.0.0.0/8"]}]')
    assert "kids" in warnings(console, "HIDE mail.example.com view=kids dry-run")
    assert not warnings(console, "ADD: nas.example.com A 10.0.0.1 view=kids")
    assert not warnings(console, "ADD: files.example.com CNAME nas.example.com. view=kids")
    assert "files" in warnings(console, "REMOVE: nas.example.com A view=kids")


class LoadTest(DialogCase):
    """Zone files are checked like other changes."""

    async def test_a_zone_file_warns_only_of_its_new_mistakes(self):
        without_mail = RECORDS.replace("mail A 192.0.2.25\n", "")
        for records, is_first in ((RECORDS, True), (without_mail, False)):
            self.write("example.zone", HEAD + records)
            for option in ("dry-run", ""):
                lines = (await self.ask(f"LOAD example.zone replace {option}")).lines
                text = " ".join(line for line in lines if "warning" in line)
                assert ("CNAME record of broken" in text) == is_first, text
                assert text.count("MX:") + text.count("MX record") == (0 if is_first else 1), text

    async def warns(self, line):
        return "CNAME record of broken" in " ".join((await self.ask(line)).lines)

    async def test_a_few_new_zones_are_examined_and_many_are_not(self):
        for name, count in ("few", ZONES_MAX), ("many", ZONES_MAX + 1):
            for number in range(count):
                text = (HEAD + RECORDS).replace("example.com", f"{name}{number}.example")
                self.write(f"{name}{number}.zone", text)
        assert await self.warns("LOAD few*.zone")
        assert not await self.warns("LOAD many*.zone")


def test_mail_and_services_are_found_in_a_zone_that_is_too_large_to_search(client, console):
    add(console, "".join(f"{number} A 192.0.2.9\n" for number in range(SEARCHED_MAX)))
    for host in ("mail", "phone"):
        assert client.ask("DELETE", f"/v1/rrsets/{host}.example.com/A")[1]["notes"]


def test_an_account_learns_nothing_about_records_that_it_may_not_read(node):
    writer = Client(node, "allow update on example.com", name="writer")
    for query in ("?dry_run=true", ""):
        status, reply = writer.ask("DELETE", f"/v1/rrsets/phone.example.com/A{query}")
        assert status == 200 and not reply["notes"] and "replaced" not in reply
