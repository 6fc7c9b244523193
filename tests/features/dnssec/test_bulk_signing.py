"""One command signs all zones that match a pattern, and another lists their DS records."""

import asyncio

import pytest

from dns_node.cluster.operations.zone_files import Import
from dns_node.cluster.operations.zones import PutSigned
from dns_node.dns.zone.owner import Secondary, compose_owner
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.features.dnssec.actions import SigningActions, SigningOrder
from dns_node.features.dnssec.bulk_signing import ZONES_AT_ONCE
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.messages import ChangeOptions
from dns_node.service.actions.replies import REFUSED
from dns_node.wire.names import parse_name
from tests.interfaces.fake_node import ME
from tests.interfaces.http.conftest import Client
from tests.service.signed_node import SignedNode

ZONES = [f"z{number}.example" for number in range(ZONES_AT_ONCE + 3)]


@pytest.fixture
def node(tmp_path, monkeypatch):
    made = SignedNode(tmp_path, monkeypatch)
    made.do(*(f"ADD: {zone} A 192.0.2.1" for zone in (*ZONES, "other.test")))
    yield made
    made.close()


def signed(node):
    return {zone: ds for zone in (*ZONES, "other.test") if (ds := node.state(zone).ds)}


@pytest.mark.needs("ldns-verify-zone")
def test_matching_zones_share_changes_and_signed_ones_keep_their_keys(node):
    node.do("DNSSEC z1.example on")
    first, before = signed(node), len(node.replica.commands)
    lines = node.do("DNSSEC *.EXAMPLE on ED25519")
    assert signed(node).keys() == set(ZONES) and first.items() <= signed(node).items()
    assert len(node.replica.commands) - before < len(ZONES) / 5
    assert any("z1.example" in line for line in lines)
    assert node.rdatas("z2.example", "DNSKEY")[0][3] == 15
    node.verify("z2.example", ["ldns-verify-zone"])


def test_a_dry_run_counts_the_zones_and_changes_nothing(node):
    before = len(node.replica.commands)
    assert str(len(ZONES)) in node.do("DNSSEC *.example on dry-run")[0]
    assert len(node.replica.commands) == before


def test_an_interruption_is_reported_and_a_repetition_signs_the_rest(node, monkeypatch):
    propose = node.replica.propose

    async def propose_once(command, *arguments, **options):
        answer = await propose(command, *arguments, **options)
        node.replica.is_lost |= any(isinstance(each, PutSigned) for each in command.operations)
        return answer

    with monkeypatch.context() as patch:
        patch.setattr(node.replica, "propose", propose_once)
        assert node.say("DNSSEC * on").exit_status != 0
    node.replica.is_lost, first = False, signed(node)
    assert 0 < len(first) < len(ZONES)
    node.do("DNSSEC * on")
    assert len(signed(node)) == len(ZONES) + 1 and first.items() <= signed(node).items()


def test_an_account_signs_and_sees_only_its_own_zones(node):
    client = Client(node, "allow read,apex on z2.example", "allow read,apex,update on z3.example")
    status, reply = client.ask("POST", "/v1/zones/*/dnssec", {"order": "on"})
    assert status == 200 and signed(node).keys() == {"z3.example"}
    assert "z2.example" in str(reply) and "z1" not in str(reply)
    assert client.ask("GET", "/v1/dnssec")[1]["zones"].keys() == {"z2.example.", "z3.example."}


def test_secondary_zones_are_skipped(node):
    apex, (node_at_apex,) = parse_name("copy.test"), node.nodes("other.test").values()
    rows = tuple((apex, rrset) for rrset in node_at_apex.values())
    source = SourceKey("", compose_owner(Secondary()), apex)
    asyncio.run(node.apply(Import(source, "copy", rows, (), b"")))
    assert any("copy.test" in line for line in node.do("DNSSEC *.test on"))
    assert node.state("other.test").ds and not node.state("copy.test").ds


def test_progress_reaches_the_number_of_matching_zones(node):
    reports = []
    call = Call(
        node,
        ME,
        {"zone": "*.example"},
        ChangeOptions(),
        SigningOrder("on"),
        progress=lambda *each: reports.append(each),
    )
    asyncio.run(node.features.get(SigningActions).order_signing(call))
    assert len(reports) > 1 and reports[-1] == (len(ZONES), len(ZONES))


def test_zones_with_keys_of_another_signer_are_left_alone(node):
    node.do("ADD: other.test DNSKEY 256 3 15 l02Woi0iS8Aa25FQkUd9RMzZHJpBoRQwAQEX1SxZJA4=")
    assert any("other.test" in line for line in node.do("DNSSEC *.test on"))
    assert not signed(node)


@pytest.mark.parametrize("line", ["* off", "* roll", "* on force", "*.none on"])
def test_other_orders_and_patterns_without_zones_are_refused(node, line):
    before = len(node.replica.commands)
    assert node.say(f"DNSSEC {line}").exit_status == REFUSED
    assert len(node.replica.commands) == before


def test_ds_records_are_comments_until_the_parent_may_have_them(node):
    node.do("DNSSEC *.example on")
    assert all(line.startswith(";") for line in node.do("DNSSEC *"))
    node.wait(2 * 86_400)
    records = {line for line in node.do("DNSSEC *") if not line.startswith(";")}
    assert records == set(signed(node).values())


def test_the_pages_of_the_list_have_each_zone_once(node):
    client = Client(node, "allow read on *")
    first = client.ask("GET", "/v1/dnssec?zones=*.example&limit=40")[1]
    last = client.ask("GET", f"/v1/dnssec?zones=*.example&limit=40&after={first['next']}")[1]
    assert sorted([*first["zones"], *last["zones"]]) == sorted(f"{zone}." for zone in ZONES)
    assert last["next"] is None
