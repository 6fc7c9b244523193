"""What the console advises: the name to use, the verb that is meant, what a change leads to."""

from dataclasses import replace

import pytest

from dns_node.cluster.operations.command import Applied
from dns_node.features.history.wording import TEXT_MAX
from dns_node.interfaces.console.session import Session
from dns_node.service.actions.replies import reply_to
from dns_node.service.reports.answer import answer_to
from dns_node.service.reports.consequences import find_inheriting_zones
from dns_node.wire.names import name_text
from tests.interfaces.fake_node import FakeNode, ask, dialog, made


def test_an_address_in_place_of_a_name_is_refused_with_the_name_to_use(console: Session) -> None:
    dialog(
        console,
        """
        > ADD: 192.0.2.55 PTR host.example.com
        < … 192.0.2.55 is an IP address, not a name. Its name is 55.2.0.192.in-addr.arpa.
        > REMOVE: 192.0.2.55. PTR
        < … not a name. Its name is 55.2.0.192.in-addr.arpa.
        > REPLACE: 2001:db8::1 PTR host.example.com
        < … not a name. Its name is 1.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa.
        > DROP 192.0.2.55
        < … not a name. Its name is 55.2.0.192.in-addr.arpa.
        > SHOW 192.0.2.55
        < no zone here holds 55.2.0.192.in-addr.arpa.; ZONE list shows the zones
        > ADD: www.example.com 192.0.2.1
        < … the record type is missing before 192.0.2.1. Write ADD: www.example.com A 192.0.2.1
        > ADD: www.example.com 300 IN 2001:db8::1
        < … record type is missing before 2001:db8::1. Write ADD: www.example.com AAAA 2001:db8::1
    """,  # noqa: E501
    )


def test_an_address_is_no_target_of_a_record_that_points_to_a_name(console: Session) -> None:
    dialog(
        console,
        """
        > ADD: example.com MX 10 192.0.2.1
        < …MX data needs a host's name, and 192.0.2.1 is an IP address. Give the host…A record…
        > REPLACE: www.example.com CNAME 192.0.2.1
        < …CNAME data needs a host's name,…
        > ADD: host.example.com PTR 192.0.2.55
        < … For the name of that address, write: 55.2.0.192.in-addr.arpa PTR host.example.com
        > ADD: 55.2.0.192.in-addr.arpa PTR host.example.com
        < Read line into resource record 55.2.0.192.in-addr.arpa. PTR host.example.com.
        < Added resource record for this entry.
        < zone 2.0.192.in-addr.arpa. created (SOA, NS from the configuration)
        < warning:…
        < OK 2.0.192.in-addr.arpa. serial # revision #
        > SHOW 192.0.2.55
        < 55.2.0.192.in-addr.arpa. 3600 IN PTR host.example.com.
    """,
    )


def test_a_zone_that_goes_says_who_answers_its_names_now(console: Session, node: FakeNode) -> None:
    made(console)
    dialog(
        console,
        """
        > DROP example.com
        < names in example.com. are now resolved like any others
        < 1 zone deleted…
        < …NS…
        < …192.0.2.1
        < OK example.com. withdrawn revision #
    """,
    )
    made(console)
    node.settings = replace(node.settings, access=replace(node.settings.access, recursion=()))
    dialog(
        console,
        """
        > REMOVE: www.example.com A
        < Read line…
        < Removed…
        < zone example.com. vanished with its last record
        < names in example.com. are now refused like any others
        < 1 zone deleted…
        < …NS…
        < …192.0.2.1
        < OK example.com. withdrawn revision #
    """,
    )


def test_names_of_a_zone_that_goes_belong_to_the_zone_above_it(console: Session) -> None:
    made(console)
    apex = b"\x07example\x03com\0"
    done = Applied(9, True, ((b"\x04shop" + apex, -1), (apex, 7)))
    with console.talk.api.store.snapshot() as snapshot:
        found = list(find_inheriting_zones(snapshot, done, is_resolving=True))
    assert [each.values for each in found] == [
        {"zone": f"shop.{name_text(apex)}", "heir": name_text(apex)}
    ]
    said = reply_to(answer_to(done, tuple(found)), "DROP").lines
    assert said[0] == "names in shop.example.com. now belong to zone example.com."


def test_a_mode_without_its_upstreams_is_told_and_lists_need_no_json(console: Session) -> None:
    dialog(
        console,
        """
        > SETTINGS recursion.mode forwarding
        < warning: recursion.mode: is forwarding, but there are no upstreams…recursion.upstreams.
        < OK…
        > SETTINGS recursion.upstreams 192.0.2.53, 192.0.2.54
        < OK…
        > SETTINGS recursion.upstreams
        < …
        < …
        < SETTINGS recursion.upstreams ["192.0.2.53","192.0.2.54"]
        > SETTINGS recursion.success_rcodes 0,3
        < exists already…
        < OK nothing to change…
    """,
    )


def test_a_list_is_changed_item_by_item_and_says_what_goes(console: Session) -> None:
    dialog(
        console,
        """
        > SETTINGS recursion.policy.block_lists a.rpz, https://lists.example/Hosts.txt
        < warning…a.rpz…
        < OK…
        > SETTINGS recursion.policy.block_lists add B.rpz
        < warning…b.rpz…
        < OK…
        > SETTINGS recursion.policy.block_lists add a.rpz.
        < exists already…
        < OK nothing to change…
        > SETTINGS recursion.policy.block_lists remove c.rpz
        < REFUSED…c.rpz…
        > SETTINGS recursion.policy.block_lists remove b.rpz
        < …no longer has B.rpz
        < OK…
        > SETTINGS recursion.policy.block_lists ["mine.rpz"]
        < …no longer has a.rpz, https://lists.example/Hosts.txt
        < warning…mine.rpz…
        < OK…
    """,
    )


def test_only_a_list_without_a_zone_and_an_expired_exception_get_a_warning(
    console: Session,
) -> None:
    dialog(
        console,
        """
        > ADD: bad.example.blocked.rpz CNAME .
        < Read…
        < Added…
        < zone…
        < OK…
        > SETTINGS recursion.policy.block_lists add blocked.rpz
        < OK…
        > SETTINGS views add {"name": "kids", "networks": ["::1"], "block_lists": ["ads.example"]}
        < warning…ads.example…
        < OK…
        > SETTINGS recursion.policy.allowed_names add a.example until 1971-01-01
        < warning…a.example…
        < OK…
        > SETTINGS recursion.policy.allowed_names add b.example until 2999-01-01
        < OK…
    """,
    )


def test_words_of_other_tools_get_the_verb_that_is_meant(console: Session) -> None:
    dialog(
        console,
        """
        > www.example.com A 192.0.2.1
        < … Did you mean: ADD: www.example.com A 192.0.2.1
        > ./dns-node ctl STATUS
        < … is not a verb. This is the console already: type the verb alone, for example STATUS.
        > ADD: www.example.com
        < … the record type is missing. For example: ADD: www.example.com A 192.0.2.1
        > REMOVE: www.example.com
        < … For example: REMOVE: www.example.com ANY (for all types), or one type such as A
        > ADD: www.example.com A
        < … the record has no data. Usage: ADD: name [ttl] TYPE data.
        > ADD: "www.example.com" A 192.0.2.1
        < … without quotes.
        > HISTORY example.com
        < no changes of example.com.; HISTORY alone lists all changes
        > exit
        < OK bye
    """,
    )
    assert ask(console, "exit").is_quit
    assert ask(console, "?") == ask(console, "HELP")
    assert ask(console, "drop ?") == ask(console, "? drop") == ask(console, "HELP DROP")


def test_a_serial_that_would_go_back_is_ignored_and_that_is_said(console: Session) -> None:
    made(console)
    before = ask(console, "SHOW example.com SOA").lines[0].split()
    name_servers = " ".join(before[4:6])
    reply = ask(console, f"REPLACE: example.com SOA {name_servers} 7 {' '.join(before[7:])}")
    assert any(f"serial 7 is ignored: the zone has {before[6]}" in line for line in reply.lines)
    assert ask(console, "SHOW example.com SOA").lines[0].split() == before


def test_history_shows_the_beginning_of_long_values_and_so_many_lines(
    console: Session, monkeypatch: pytest.MonkeyPatch
) -> None:
    for letter in "ab":
        ask(console, f"KV SET key {letter * 50_000}")
    ask(console, "ADD: www.example.com TXT " + " ".join(['"' + "x" * 250 + '"'] * 100))
    lines = ask(console, "HISTORY").lines
    assert max(map(len, lines)) < 3 * TEXT_MAX
    assert any("50000 characters" in line for line in lines)
    monkeypatch.setattr("dns_node.features.history.verbs.HISTORY_LINES_MAX", 1)
    assert "the rest is left out after 1 lines" in ask(console, "HISTORY").lines[-1]


def test_one_name_shows_a_part_of_very_much_and_a_type_all_of_it(
    console: Session, monkeypatch: pytest.MonkeyPatch
) -> None:
    for number in range(9):
        ask(console, f"ADD: www.example.com A 192.0.2.{number}")
    monkeypatch.setattr("dns_node.features.records.record_verbs.SHOWN_OCTETS_MAX", 100)
    cut = ask(console, "SHOW www.example.com").lines
    assert len(cut) < 9 and "SHOW www.example.com. TYPE" in cut[-1]
    assert len(ask(console, "SHOW www.example.com A").lines) == 9
