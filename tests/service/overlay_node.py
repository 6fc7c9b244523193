"""A node whose zone has views and pools, and what their clients must get."""

import asyncio
import json

import dns.dnssec
import dns.name
import dns.rdata
import dns.rdataset

from dns_node.cluster.operations.overlays import PutInOverlay
from dns_node.cluster.operations.settings import PutSetting
from dns_node.dns.zone.overlay import OverlayReader
from dns_node.dns.zone.pool_choices import POOL, POOLS, parse_choices
from dns_node.dns.zone.zone_text import zone_file_lines
from dns_node.service.reading import rrsets_of
from dns_node.service.reports.answer import Done
from dns_node.service.requests.request import Edits, Options
from dns_node.service.signing.zone_signing import find_keys
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import DNSKEY, RRSIG
from tests.interfaces.fake_node import ME
from tests.service.signed_node import SignedNode

ZONE = "example.com"
APEX = parse_name(ZONE)
VIEWS = [
    {"name": "office", "networks": ["10.0.0.0/8"]},
    {"name": "lab", "networks": ["192.168.0.0/16"]},
]


def put_pool(name, *members):
    """Return the operation that stores a pool with *members*, or removes it."""
    rrset = RRset(POOL, 0, (json.dumps({"members": members}).encode(),)) if members else None
    return PutInOverlay(APEX, POOLS, ((parse_name(name), POOL, rrset),))


class OverlayNode(SignedNode):
    """*shown* is the view of which `nodes`, `text` and `verify` speak ('': the base zone)."""

    shown = ""

    def __init__(self, folder, monkeypatch):
        super().__init__(folder, monkeypatch, views=VIEWS)

    def ask(self, request, **options):
        """Return the answer to *request*."""
        return asyncio.run(self.store.change(ME, request, Options(**options)))

    def make(self, *operations):
        """Make *operations* as one change; return the answer."""
        # The node's file has the views too, so storing them must be forced.
        is_forced = any(isinstance(each, PutSetting) for each in operations)
        answer = self.ask(Edits(operations), is_forced=is_forced)
        assert isinstance(answer, Done), answer
        return answer

    def seen(self, name):
        """Return the contents of the zone for the clients of the view called *name*."""
        with self.store.snapshot() as snapshot:
            seen = OverlayReader(snapshot, name)
            header = seen.zone(APEX)
            return {} if header is None else {o: dict(n) for o, n in seen.walk(header.zone_id)}

    def edited(self, name):
        """Return what people have put into the layer called *name*."""
        with self.store.snapshot() as snapshot:
            header = snapshot.zone(APEX)
            overlay = header and header.overlay(name)
            return {o: dict(node) for o, node in snapshot.walk(overlay.zone_id)} if overlay else {}

    def choices(self, name):
        """Return the choices of the pool at *name*."""
        with self.store.snapshot() as snapshot:
            overlay = snapshot.zone(APEX).overlay(POOLS)
            row = overlay and snapshot.node(overlay.published_id, parse_name(name))
            return list(parse_choices(row or {}))

    def text(self, zone):
        """Return the zone as a file, for the view that is shown."""
        nodes = self.seen(self.shown).items()
        rrsets = [(owner, each) for owner, node in nodes for each in rrsets_of(node)]
        return "".join(f"{line}\n" for line in zone_file_lines(APEX, rrsets))

    def check_signatures(self, owner, rrset):
        """Have dnspython check each signature of *rrset* with the keys of the zone, some of
        which sign before they are published."""
        name, apex = dns.name.from_wire(owner, 0)[0], dns.name.from_text(ZONE)
        with self.store.snapshot() as snapshot:
            signing = find_keys(snapshot, APEX, self.store.keys()).signing
        keys = {apex: _rdataset(DNSKEY, [key.dnskey for key in signing])}
        records = name, _rdataset(rrset.rrtype, rrset.rdatas)
        signers = [key for key in signing if key.signs(rrset.rrtype, is_apex=owner == APEX)]
        assert len(rrset.signatures) == len(signers)
        for signature in _rdataset(RRSIG, rrset.signatures):
            dns.dnssec.validate_rrsig(records, signature, keys, now=self.now_s)


def _rdataset(rrtype, rdatas):
    found = [dns.rdata.from_wire("IN", rrtype, each, 0, len(each)) for each in rdatas]
    return dns.rdataset.from_rdata_list(0, found)
