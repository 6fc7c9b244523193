"""Names keep their letter case however a zone is signed."""

import re

import pytest

from dns_node.features.dnssec import signing_plans
from tests.service.signed_node import DAY_S, VERIFIERS, SignedNode

ZONE = "Mixed.Example"
RECORDS = (
    f"{ZONE}. 60 MX 10 Mail.{ZONE}.",
    f"Mail.{ZONE}. 60 A 192.0.2.1",
    f"Office\\032Printer._ipp._tcp.{ZONE}. 60 SRV 0 0 631 Printer.{ZONE}.",
    f"*.Wild.{ZONE}. 60 CNAME Mail.{ZONE}.",
    f"Sub.{ZONE}. 60 NS NS.Sub.{ZONE}.",
    f"NS.Sub.{ZONE}. 60 A 192.0.2.2",
)
OF_SIGNER = re.compile(r" IN (RRSIG|NSEC|NSEC3|NSEC3PARAM|DNSKEY|CDS|CDNSKEY|ZONEMD) ")


@pytest.fixture
def node(tmp_path, monkeypatch):
    made = SignedNode(tmp_path, monkeypatch)
    made.do(
        *(f"ADD: {record}" for record in RECORDS),
        f"REPLACE: {ZONE}. 60 SOA NS.Other.Example. HostMaster.{ZONE}. 1 3600 600 86400 60",
        f"REPLACE: {ZONE}. 60 NS NS.Other.Example.",
    )
    yield made
    made.close()


def written(node):
    """Return the lines of the zone that people wrote, without the serial."""
    lines = (line for line in node.text(ZONE).splitlines() if not OF_SIGNER.search(line))
    return [re.sub(r" \d+ 3600 600 ", " ", line) for line in lines]


@pytest.mark.needs(*VERIFIERS)
@pytest.mark.parametrize("size", ["small", pytest.param("large", marks=pytest.mark.long)])
def test_every_order_keeps_the_spelling_and_a_valid_zone(node, monkeypatch, size):
    if size == "large":
        monkeypatch.setattr(signing_plans, "SIGNED_AT_ONCE", 0)
    before = written(node)
    assert "HostMaster" in "".join(before) and "Office\\032Printer" in "".join(before)
    for order in ("on", "zonemd", "nsec3", "roll", "nsec"):
        node.do(f"DNSSEC {ZONE} {order}")
        assert written(node) == before, order
        node.verify(ZONE)
    node.do(f"DNSSEC {ZONE} off")
    assert written(node) == before


def test_steps_and_renewals_keep_the_spelling(node):
    before = written(node)
    node.do(f"DNSSEC {ZONE} on", f"DNSSEC {ZONE} roll")
    while node.state(ZONE).step:
        node.wait(4 * DAY_S)
        node.publish_ds(ZONE.lower())
        assert written(node) == before


def test_the_records_of_the_signer_spell_a_name_as_the_others_there_do(node):
    node.do(f"DNSSEC {ZONE} on", f"DNSSEC {ZONE} zonemd")
    node.wait(DAY_S)
    for rrsets in node.nodes(ZONE).values():
        assert len({rrset.spelled_owner for rrset in rrsets.values()}) == 1


@pytest.mark.needs(*VERIFIERS)
@pytest.mark.parametrize("denial", ["nsec", "nsec3"])
def test_single_changes_are_spelled_as_typed_and_can_be_undone(node, denial):
    node.do(f"DNSSEC {ZONE} on", f"DNSSEC {ZONE} {denial}")
    before = written(node)
    for line, shown in (
        (f"ADD: New.{ZONE}. 60 CNAME MAIL.{ZONE}.", f"MAIL.{ZONE}."),
        (f"REPLACE: {ZONE}. 60 MX 10 mAiL.{ZONE}.", f"mAiL.{ZONE}."),  # Only the case changes.
    ):
        revision = node.do(line)[-1].split()[-1]
        assert [each.split()[-1] for each in written(node) if each not in before] == [shown]
        node.verify(ZONE)
        node.do(f"UNDO {revision}")
        assert written(node) == before
