"""A followed file and later changes of its zone are merged record by record."""

from hypothesis import given
from hypothesis import strategies as st

from dns_node.cluster.operations.records import Replace
from dns_node.features.records.disabled_records import plan_disabling
from dns_node.features.zone_files.conflicts import differing, merge_node
from dns_node.features.zone_files.file_alarms import FileAlarms
from dns_node.wire.names import parse_name
from dns_node.wire.rdata import parse_type, rdata_text, spell_rdata, type_text
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import A
from tests.cluster.operations.keyrings import first_keyring
from tests.features.zone_files import three_way
from tests.features.zone_files.test_dialogs import DialogCase
from tests.service.background import come_to_rest


def node_of(contents, name):
    """Return the RRsets at *name*."""
    node = {}
    for (owner, kind), (ttl_s, records) in contents.items():
        if owner == name:
            rrtype = parse_type(kind)
            node[rrtype] = RRset(
                rrtype, ttl_s, tuple(sorted(spell_rdata(rrtype, r) for r in records))
            )
    return node


@given(st.randoms(use_true_random=True))
def test_the_result_is_that_of_an_independent_merge(rng):
    def edited(contents, count):
        for _ in range(count):
            contents = three_way.edit(contents, rng)
        return contents

    base = edited({}, 20)
    file, zone = edited(base, rng.randrange(9)), edited(base, rng.randrange(9))
    merged, named = {}, set()
    for name in three_way.NAMES:
        node, taken = merge_node(*(node_of(each, name) for each in (base, file, zone)))
        if differing(taken, wanted := node_of(file, name)):
            named.add(name)
            again, still = merge_node(taken, wanted, node)  # The conflict lasts.
            assert not differing(again, node) and differing(still, wanted)
        for rrtype, rrset in node.items():
            records = frozenset(rdata_text(rrtype, rdata) for rdata in rrset.rdatas)
            merged[name, type_text(rrtype)] = rrset.ttl_s, records
    three_way.check(base, file, zone, merged, named)


class FollowCase(DialogCase):
    """The file of a.example, and the console."""

    def edit(self, *lines: str, ttl_s: int = 300, soa: str = "1 2 3 4 5") -> None:
        """Write the file."""
        head = f"$ORIGIN a.example.\n$TTL {ttl_s}\n@ SOA ns.b. h {soa}\n@ NS ns.b.\n"
        self.write("a.zone", head + "".join(f"{line}\n" for line in lines))

    async def done(self, *lines: str) -> str:
        """Give commands that must succeed, and return the last reply."""
        for line in lines:
            reply = await self.ask(line)
            assert reply.exit_status == 0, reply
        return "\n".join(reply.lines)

    async def follow(self, *lines: str) -> None:
        """Begin with a file that has *lines*."""
        self.begin(self.node, "a.zone")
        self.edit(*lines)
        await self.done("RELOAD")

    async def shown(self, name: str, rrtype: str) -> list[str]:
        """Return TTL and data of some records."""
        lines = (await self.ask(f"SHOW {name}a.example {rrtype}")).lines
        fields = [line.split(None, 4) for line in lines if line.split()[2:4] == ["IN", rrtype]]
        return sorted(f"{each[1]} {each[4]}" for each in fields)

    async def alarms(self) -> list[str]:
        """Return the subjects of the alarms that a node raises which has just started."""
        await come_to_rest(self.node, FileAlarms(self.node))
        return list(self.node.alarms.by_subject())


class MergeTest(FollowCase):
    """Both edit the zone."""

    async def test_a_new_ttl_brings_nothing_back_and_removes_nothing(self):
        lines = "home A 10.0.0.1", "gone A 10.0.0.2", "www A 10.0.0.3", "shop CNAME one.b."
        await self.follow(*lines)
        await self.done(
            "REPLACE: Home.a.example A 10.0.0.9",
            "REMOVE: gone.a.example A",
            "ADD: www.a.example A 10.0.0.4",
            "REPLACE: shop.a.example CNAME Two.b.",
        )
        self.edit(*lines, ttl_s=60)
        assert "conflict" not in await self.done("RELOAD")
        assert await self.shown("home.", "A") == ["60 10.0.0.9"]
        assert await self.shown("gone.", "A") == []
        assert await self.shown("www.", "A") == ["60 10.0.0.3", "60 10.0.0.4"]
        assert await self.shown("shop.", "CNAME") == ["60 Two.b."]

    async def test_the_served_record_stays_in_a_conflict_and_the_reply_names_it(self):
        await self.follow('@ TXT "v=spf1 -all"')
        await self.done('REPLACE: a.example TXT "v=spf1 a -all"', 'ADD: a.example TXT "token"')
        self.edit('@ TXT "v=spf1 mx -all"')
        for line in "RELOAD dry-run", "RELOAD":
            (told,) = [each for each in (await self.done(line)).splitlines() if "conflict" in each]
            assert "a.example. TXT" in told and "spf1 a " in told and "spf1 mx " in told
        assert await self.shown("", "TXT") == ['300 "token"', '300 "v=spf1 a -all"']
        await self.done("ZONE resolve a.example file")
        assert await self.shown("", "TXT") == ['300 "token"', '300 "v=spf1 mx -all"']
        await self.done("UNDO")
        assert await self.shown("", "TXT") == ['300 "token"', '300 "v=spf1 a -all"']

    async def test_a_record_set_that_both_have_created_stays_whole_in_a_conflict(self):
        await self.follow()
        await self.done('ADD: a.example 300 TXT "v=spf1 a -all"')
        self.edit('@ TXT "v=spf1 mx -all"', '@ TXT "token"')
        await self.done("RELOAD")
        assert await self.shown("", "TXT") == ['300 "v=spf1 a -all"']
        await self.done("ZONE resolve a.example file")
        assert await self.shown("", "TXT") == ['300 "token"', '300 "v=spf1 mx -all"']

    async def test_load_with_merge_keeps_only_what_may_stand_beside_the_file(self):
        await self.follow('@ TXT "v=spf1 -all"', "www A 10.0.0.1", "shop A 10.0.0.1")
        self.edit('@ TXT "v=spf1 mx -all"', "www A 10.0.0.2", "shop CNAME one.b.")
        assert (await self.done("LOAD a.zone merge")).count("conflict") == 2
        assert await self.shown("", "TXT") == ['300 "v=spf1 -all"']
        await self.done("ZONE resolve a.example file")
        assert await self.shown("", "TXT") == ['300 "v=spf1 mx -all"']
        assert await self.shown("www.", "A") == ["300 10.0.0.1", "300 10.0.0.2"]
        assert await self.shown("shop.", "A") == []

    async def test_a_new_serial_keeps_a_change_of_the_soa_record(self):
        await self.follow()
        await self.done("REPLACE: a.example SOA ns.b. h.a.example. 2 20 30 40 50")
        self.edit("www A 10.0.0.1", soa="2100000000 2 3 4 5")
        assert "conflict" not in await self.done("RELOAD")
        assert (await self.shown("", "SOA"))[0].endswith(" 2100000000 20 30 40 50")
        self.edit("www A 10.0.0.1", soa="2100000001 7 3 4 5")
        assert "conflict" in await self.done("RELOAD")
        assert (await self.shown("", "SOA"))[0].endswith(" 2100000001 20 30 40 50")
        await self.done("ZONE resolve a.example file")
        assert (await self.shown("", "SOA"))[0].endswith(" 2100000002 7 3 4 5")

    async def test_the_zone_keeps_a_name_server(self):
        await self.follow("@ NS ns.c.")
        await self.done("REMOVE: a.example NS ns.b.")
        self.edit()
        assert "conflict" in await self.done("RELOAD")
        assert await self.shown("", "NS") == ["300 ns.c."]

    async def test_undo_does_not_take_the_ttl_of_the_console_for_that_of_the_file(self):
        await self.follow("www A 10.0.0.1")
        await self.done("ADD: www.a.example 30 A 10.0.0.1")
        self.edit("www A 10.0.0.1", "www A 10.0.0.2")
        await self.done("RELOAD", "UNDO")
        self.edit("www A 10.0.0.1", "www A 10.0.0.3")
        await self.done("RELOAD")
        assert await self.shown("www.", "A") == ["30 10.0.0.1", "30 10.0.0.3"]

    async def test_a_new_ttl_leaves_a_pool_and_a_disabled_record_alone(self):
        lines = "www A 10.0.0.1", "off A 10.0.0.2"
        await self.follow(*lines)
        await self.done("POOL add www.a.example 10.0.0.8 ttl=30")
        off = Replace(parse_name("off.a.example"), A, None, ())
        with self.node.store.snapshot() as snapshot:
            edits = plan_disabling(snapshot, [off], {0: [bytes((10, 0, 0, 2))]})
        await self.propose(edits)
        self.edit(*lines, ttl_s=60)
        assert "conflict" not in await self.done("RELOAD")
        assert await self.shown("www.", "A") == ["30 10.0.0.8"]
        assert await self.shown("off.", "A") == []

    async def test_a_cname_replaces_a_later_alias_with_its_addresses(self):
        await self.follow("www A 10.0.0.1")
        await self.done("ADD: www.a.example ALIAS one.b.")
        self.edit("www CNAME two.b.")
        assert "conflict" in await self.done("RELOAD")
        assert await self.shown("www.", "ALIAS")
        await self.done("ZONE resolve a.example file")
        found = [await self.shown("www.", each) for each in ("CNAME", "ALIAS", "A")]
        assert found == [["300 two.b."], [], []]

    async def test_an_address_that_an_alias_has_replaced_is_not_said_to_change(self):
        await self.follow("@ A 10.0.0.1")
        await self.done("ADD: a.example ALIAS one.b.")
        before = await self.shown("", "A")
        self.edit("@ A 10.0.0.2", "@ MX 0 .")
        lines = (await self.done("RELOAD")).splitlines()
        assert [line.split()[3] for line in lines if line.startswith(("  +", "  -"))] == ["MX"]
        assert await self.shown("", "A") == before and await self.alarms()
        await self.done("ZONE resolve a.example file")
        assert [await self.shown("", each) for each in ("ALIAS", "A")] == [[], ["300 10.0.0.2"]]

    async def test_an_address_beside_the_file_s_own_alias_is_not_said_to_change(self):
        await self.follow("@ A 10.0.0.1", "@ ALIAS one.b.")
        self.edit("@ A 10.0.0.2", "@ ALIAS one.b.")
        assert "10.0.0.2" not in await self.done("RELOAD")
        assert await self.shown("", "A") == ["300 10.0.0.1"]

    async def conflict(self) -> None:
        """Make the file and the console give www different addresses."""
        await self.follow("www A 10.0.0.1")
        await self.done("REPLACE: www.a.example 300 A 10.0.0.3")
        self.edit("www A 10.0.0.2", "new A 10.0.0.9")
        await self.done("RELOAD")

    async def test_a_conflict_outlasts_undo_other_edits_and_restarts(self):
        await self.conflict()
        assert await self.shown("new.", "A") and await self.alarms()
        await self.done("UNDO", "REPLACE: www.a.example 300 A 10.0.0.4")
        self.begin(self.node, "a.zone")
        self.edit("www A 10.0.0.2", "www TXT more")
        await self.done("RELOAD")
        assert await self.shown("www.", "A") == ["300 10.0.0.4"] and await self.shown("www.", "TXT")
        assert await self.alarms() == ["file conflicts"]
        assert "10.0.0.2" in await self.done("ZONE conflicts")

    async def test_a_decision_for_the_served_record_lasts(self):
        await self.conflict()
        await self.done("ZONE resolve a.example file other.a.example")
        assert await self.alarms()
        await self.done("ZONE resolve a.example served www.a.example")
        self.edit("www A 10.0.0.2", "www TXT more")
        await self.done("RELOAD")
        assert await self.shown("www.", "A") == ["300 10.0.0.3"] and not await self.alarms()

    async def test_a_decision_for_a_name_outside_the_zone_is_refused(self):
        await self.conflict()
        assert (await self.ask("ZONE resolve a.example file www")).exit_status == 1
        assert await self.shown("www.", "A") == ["300 10.0.0.3"]

    async def test_a_conflict_ends_when_the_file_agrees(self):
        await self.conflict()
        self.edit("www A 10.0.0.3")
        await self.done("RELOAD")
        assert await self.shown("www.", "A") == ["300 10.0.0.3"] and not await self.alarms()

    async def test_a_conflict_ends_for_good_when_the_zone_agrees(self):
        await self.conflict()
        for address in "10.0.0.2", "10.0.0.5":
            await self.done(f"REPLACE: www.a.example 300 A {address}")
            assert not await self.alarms()

    async def test_a_conflict_ends_when_the_file_replaces_the_zone(self):
        await self.conflict()
        self.edit("www A 10.0.0.7")
        await self.done("LOAD a.zone replace")
        assert await self.shown("www.", "A") == ["300 10.0.0.7"] and not await self.alarms()


class SignedMergeTest(MergeTest):
    """The same for a zone that this cluster signs."""

    async def follow(self, *lines: str) -> None:
        """Sign the zone too."""
        self.node.store.keys = lambda: first_keyring()[1]
        await super().follow(*lines)
        await self.done("DNSSEC a.example on")
