"""What people want from the page, each with the clicks that it may take; ``pytest -s`` shows the
table.  Typing and keys are free."""

import functools
from collections.abc import Iterator

import pytest

from tests.end_to_end.cluster import environment
from tests.end_to_end.processes import NodeProcess
from tests.end_to_end.waiting import eventually
from tests.features.backups.places import reading
from tests.page.browser import Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]
NODES = 3

SERVER = "Another nameserver (transfers of a zone)"
LINES = 'mail A 192.0.2.25\n@ MX 10 mail\n@ TXT "v=spf1 mx -all"'


@pytest.fixture(scope="module", autouse=True)
def table() -> Iterator[list[tuple[str, str, int, int]]]:
    """The jobs that were done: what, from which screen, budget, clicks."""
    rows: list[tuple[str, str, int, int]] = []
    yield rows
    print(f"\n{'job':46} {'from':12} budget clicks")
    for job, start, budget, clicks in rows:
        print(f"{job:46} {start:12} {budget:6} {clicks:6}")


@pytest.fixture
def finish(person: Person, table: list[tuple[str, str, int, int]]):
    """Notes a job, and compares its clicks with the budget."""

    def note(job: str, budget: int, start: str = "anywhere") -> None:
        table.append((job, start, budget, person.clicks))
        assert person.clicks <= budget

    return note


def search(person: Person, text: str) -> None:
    """Type into the search that the slash key opens."""
    person.page.keyboard.press("/")
    person.page.locator("dialog .big").fill(text)


def test_change_one_address(person, finish):
    search(person, "www.a.test")
    person.click(person.page.locator("dialog .result a").first)
    person.click(person.row("www", "A"))
    person.page.locator(".editor input:focus").wait_for()
    person.page.keyboard.type("192.0.2.30")
    person.click("Publish")
    assert "Live on 3 of 3 nodes in" in person.wait_live()
    assert person.cluster.values(1, "www.a.test") == ["192.0.2.30"]
    finish("change one A record, see it live everywhere", 3)


def test_add_several_records_by_pasting(person, finish):
    person.open("zones", "a.test.")
    field = person.page.locator(".add [name=name]")
    person.click(field)
    field.evaluate(
        """(field, text) => {
            const clipboardData = new DataTransfer();
            clipboardData.setData("text", text);
            const more = {clipboardData, bubbles: true, cancelable: true};
            field.dispatchEvent(new ClipboardEvent("paste", more));
        }""",
        LINES,
    )
    person.page.locator(".understood", has_text="10 mail.a.test.").wait_for()
    person.page.keyboard.press("Control+Enter")
    person.wait_live()
    assert person.cluster.values(2, "a.test", "MX") == ["10 mail.a.test."]
    finish("add mail, MX and SPF together", 2, "zone")


def test_add_one_record(person, finish):
    person.open("zones", "a.test.")
    person.add("shop", "192.0.2.40")
    person.publish()
    assert person.cluster.values(2, "shop.a.test") == ["192.0.2.40"]
    finish("add one record", 2, "zone")


def test_find_who_changed_a_zone_and_undo_it(person, finish):
    person.cluster.done(0, "REPLACE", "www.a.test", "300", "A", "192.0.2.66")
    search(person, "a.test")
    person.page.locator("dialog a.result").first.wait_for()
    person.page.keyboard.press("Enter")
    person.click("History")
    person.click("Undo")
    person.cluster.wait_answer(1, "www.a.test", "A", ["192.0.2.1"])
    finish("who changed this, and undo it", 3)


def test_make_a_zone_from_a_template(person, finish):
    person.cluster.done(0, "SETTINGS", "zone_templates", '{"parked": ["{zone} A 192.0.2.80"]}')
    person.click("Zones")
    person.click("New zone")
    person.page.get_by_label("Name", exact=True).fill("new.test")
    person.page.get_by_label("Template").select_option("parked")
    person.click("Create")
    person.page.wait_for_selector(".add")
    assert person.cluster.values(2, "new.test") == ["192.0.2.80"]
    finish("new zone from a template", 3)


def test_import_a_zone_file(person, finish):
    text = b"$TTL 60\n@ SOA ns.moved.test. a.moved.test. 7 1 1 1 1\n@ NS ns\nns A 192.0.2.53\n"
    person.click("Zones")
    person.click("New zone")
    person.page.get_by_label("Choose a zone file").set_input_files(
        {"name": "moved.test.zone", "mimeType": "text/plain", "buffer": text}
    )
    person.click("Create")
    person.page.wait_for_selector(".add")
    assert person.cluster.values(2, "ns.moved.test") == ["192.0.2.53"]
    finish("import a zone file from another server", 4)


def test_import_several_zone_files_after_a_report(person, finish):
    zone = "$TTL 60\n{} SOA ns a 7 1 1 1 1\n@ NS ns\nns A {}\n"
    texts = {
        "db.one.test": zone.format("@", "192.0.2.53 ; frontend"),
        "export.txt": "$ORIGIN two.test.\n" + zone.format("two.test.", "192.0.2.54"),
        "broken.test.zone": zone.format("@", "192.0.2"),
        "a.test.zone": zone.format("@", "192.0.2.55"),
    }
    person.click("Zones")
    person.click("Import")
    person.page.locator(".imports [type=file]").set_input_files([
        {"name": name, "mimeType": "text/plain", "buffer": text.encode()}
        for name, text in texts.items()
    ])  # fmt: skip
    person.page.locator(".imports .refused").nth(1).wait_for()
    assert person.cluster.values(0, "ns.one.test") == []
    assert person.page.locator(".imports .ready", has_text="comments").count() == 1
    person.click("Publish 2 zones")
    person.page.locator(".imports .done").nth(1).wait_for()
    found = [
        person.cluster.values(2, name) for name in ("ns.one.test", "ns.two.test", "www.a.test")
    ]
    assert found == [["192.0.2.53"], ["192.0.2.54"], ["192.0.2.1"]]
    finish("import zone files, with a report", 4)
    person.open("zones", "one.test.", "history")
    person.page.get_by_text("Created the zone one.test.").wait_for()
    assert "uploads/" not in person.page.locator("main").inner_text()


def test_settings_find_a_key_of_the_nodes_own_file_but_do_not_set_it(person):
    person.open("settings")
    person.page.get_by_label("Filter settings").fill("dnstap")
    found = person.page.locator(".setting:visible", has_text="logging.dnstap").first
    assert "node 0" in found.inner_text() and not found.locator("input").count()


def test_nsec_records_are_shown_only_on_request(person, api):
    person.cluster.done(0, "ADD", "www.sealed.test", "300", "A", "192.0.2.1")
    api("POST", "/v1/zones/sealed.test/dnssec?wait=all", {"order": "on"})
    person.open("zones", "sealed.test.")
    person.row("www", "A").wait_for()
    assert not person.row("www", "NSEC").count()
    person.page.get_by_label("Show NSEC records").check()
    person.row("www", "NSEC").wait_for()


def test_the_signers_keys_can_only_be_looked_at(person, api):
    person.cluster.done(0, "ADD", "www.keyed.test", "300", "A", "192.0.2.1")
    api("POST", "/v1/zones/keyed.test/dnssec?wait=all", {"order": "on"})
    person.open("zones", "keyed.test.")
    person.click("Actions for @ DNSKEY")
    person.wait_focus("[role=menuitem]")
    assert person.page.get_by_role("menuitem").all_inner_texts() == ["Show", "History"]


def test_signing_afresh_is_confirmed(person, api):
    person.cluster.done(0, "ADD", "www.afresh.test", "300", "A", "192.0.2.1")
    api("POST", "/v1/zones/afresh.test/dnssec?wait=all", {"order": "on"})
    person.open("zones", "afresh.test.", "dnssec")
    confirmation = person.page.locator(".signing > [role=status]")
    assert not confirmation.count()
    person.click("Sign afresh")
    confirmation.wait_for()


def test_an_account_is_edited_with_the_role_that_it_has(person, api):
    api("PUT", "/v1/accounts/keeper", {"rules": ["allow read, update on a.test"]})
    person.open("access")
    person.choose("Edit", "keeper")
    assert person.page.get_by_label("Role").input_value() == "Records of one zone"
    assert person.page.get_by_placeholder("example.com").input_value() == "a.test"


def test_change_settings_without_writing_json(person, api):
    def saved(name: str, value: object) -> None:
        def found() -> object:
            settings = api("GET", "/v1/settings")["settings"]
            return next(each["value"] for each in settings if each["name"] == name)

        eventually(lambda: found() == value, 10, f"{name} to be saved")

    page = person.page
    person.open("settings")
    page.get_by_label("(rate_limit.exempt)").fill("127.0.0.0/8\n\n 192.0.2.0/24 \n")
    person.click("Save")
    saved("rate_limit.exempt", ["127.0.0.0/8", "192.0.2.0/24"])
    page.locator(".setting", has_text="rate_limit.exempt").get_by_text("by admin").wait_for()
    person.click(page.get_by_label("(recursion.cache.prefetch)"))
    saved("recursion.cache.prefetch", False)
    sites = page.locator(".setting", has_text="members.sites")
    person.click(sites.get_by_role("button"))
    sites.get_by_label("Name").fill("paris")
    sites.get_by_label("Items").fill("0\n1")
    person.click("Save")
    saved("members.sites", {"paris": ["0", "1"]})
    person.click(sites.get_by_role("button", name="Restore the default"))
    person.answer()
    saved("members.sites", {})
    fixed = page.locator(".setting.from-file", has_text="access.recursion")
    assert fixed.locator("li").inner_text().strip() == "127.0.0.1"


def test_explain_a_name(person, finish):
    search(person, "www.a.test")
    person.click("Explain how www.a.test is answered")
    person.page.wait_for_selector(".explanation")
    finish("why is this name answered like this?", 2)


def test_enter_explains_why_a_name_of_no_zone_fails(person, finish):
    search(person, "www.elsewhere.org")
    person.page.keyboard.press("Enter")
    assert "upstreams" in person.page.locator("dialog .failure").inner_text()
    finish("why does this name not resolve?", 2)


def test_replace_an_address_in_many_zones(person, finish):
    for n in range(4):
        person.cluster.done(0, "REPLACE", f"www.z{n}.test", "A", "198.51.100.7")
    search(person, "198.51.100.7")
    person.click(person.page.get_by_label("Select all shown"))
    person.page.get_by_label("Replace the value with").fill("198.51.100.8")
    person.click("Add to pending changes")
    person.click("Publish")
    person.wait_live()
    assert person.cluster.values(1, "www.z3.test") == ["198.51.100.8"]
    finish("new address for all records that have the old", 4)


def test_make_a_token_for_certificates(person, finish):
    person.click("Access")
    person.click("New account")
    person.page.get_by_label("Name", exact=True).fill("cert-manager")
    person.page.get_by_label("Zone", exact=True).fill("a.test")
    person.click("Create with a token")
    person.click("Copy")
    assert person.page.locator("dialog pre").inner_text().startswith("cert-manager_")
    finish("token for certificates of one zone", 4)


def test_make_a_key_for_another_nameserver(person, finish):
    person.click("Access")
    person.click("New account")
    person.page.get_by_label("Name", exact=True).fill("ns9")
    person.page.get_by_label("Role").select_option(label=SERVER)
    person.page.get_by_label("Zone", exact=True).fill("a.test")
    person.click("Create with a TSIG key")
    person.click("Copy")
    shown = person.page.locator("dialog pre").inner_text()
    assert shown.startswith('key "ns9" { algorithm hmac-sha256; secret "')
    finish("TSIG key for another nameserver", 5)


def test_sign_a_zone(person, finish):
    person.open("zones", "a.test.")
    person.click("Sign this zone")
    shown = person.page.locator("section pre")
    eventually(lambda: shown.count() == 1, 10, "the DS record")
    assert shown.inner_text().startswith("a.test. IN DS ")
    person.click("Copy: Digest")
    person.page.get_by_text("Copied").wait_for()
    assert person.page.evaluate("navigator.clipboard.readText()") == shown.inner_text().split()[-1]
    finish("sign a zone, and copy its DS", 2, "zone")


def test_get_the_line_that_adds_a_node(person, finish):
    person.click("Cluster")
    person.click("Add a node")
    command = person.page.locator(".new-node pre").inner_text()
    finish("add a node", 2)
    cluster = person.cluster
    words = ["sh", "-c", f"exec env DNS_NODE_WORKERS=1 {command}"]
    cluster.processes[3] = NodeProcess(words, cluster.folder, environment())
    person.page.locator(".new-node .come").wait_for(timeout=60_000)
    person.choose("Remove", "Node 3")
    person.answer()
    person.page.get_by_role("button", name="Actions for Node 3").wait_for(state="detached")
    cluster.down(3)


def test_allow_and_forget_the_name_of_a_query(person, finish):
    person.cluster.done(0, "ADD:", "bad.example.blocked.rpz", "CNAME", ".")
    person.cluster.done(0, "SETTINGS", "recursion.policy.block_lists", '["blocked.rpz"]')
    policy = functools.partial(person.cluster.say, 0, "POLICY")
    eventually(lambda: "1 rules" in policy().out, 60, "the list to be loaded")
    person.open("activity", "queries")
    row = person.page.locator(".query-row", has_text="bad.example")
    while not row.count():
        person.cluster.ask(0, "bad.example")
        person.page.wait_for_timeout(100)
    person.click(person.page.get_by_label("Pause"))
    person.clicks = 0
    person.click(row.first)
    person.click("Allow for 1 hour")
    person.page.get_by_text("bad.example. is not blocked for an hour").wait_for()
    finish("allow a blocked name for an hour", 2, "queries")
    assert not person.page.locator(".opened p.warning").count()
    person.click("Remove from the cache")
    person.page.get_by_text("Removed from the caches").wait_for()
    person.open("blocking")
    assert (
        "Z" not in person.page.locator(".entry-table tr", has_text="bad.example until").inner_text()
    )


def test_stop_validating_a_domain(person):
    def is_exempt() -> bool:
        return "broken.example" in person.cluster.say(0, "NTA").out

    person.open("resolver")
    person.click("Add domain")
    person.page.get_by_role("dialog").get_by_label("Domain").fill("broken.example")
    person.click("Stop validating")
    person.page.get_by_role("dialog").wait_for(state="detached")
    assert is_exempt()
    person.choose("Remove", "broken.example.")
    person.page.get_by_role("row", name="broken.example").wait_for(state="detached")
    assert not is_exempt()


def test_make_a_backup(person, finish):
    person.click("Make a backup")
    made = person.page.locator(".home [role=status] a")
    made.wait_for()
    finish("make a backup", 1, "home")
    made.click()
    backup = person.page.locator(".backing-up ~ table tbody tr").first
    assert "cluster key" in backup.inner_text()
    with person.page.expect_download() as download:
        person.choose("Download", backup)
    assert download.value.path().read_bytes()[-88:].startswith(b"dns-node backup\n")
    assert " key export " in person.page.locator(".backing-up aside pre").inner_text()
    person.choose("How to restore", backup)
    assert (
        download.value.suggested_filename in person.page.locator("dialog pre").nth(2).inner_text()
    )


def test_rotate_the_cluster_key(person):
    person.open("cluster")
    person.click("Rotate the key")
    person.page.locator("dialog button.danger").click()
    said = person.page.locator(".cluster-key [role=status]", has_text=" key export ")
    said.wait_for()
    with reading(person.cluster.data_dir(0)) as snapshot:
        assert snapshot.keyring().voters in said.inner_text()
