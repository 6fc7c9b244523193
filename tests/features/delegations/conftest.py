"""A node with the zone example.com, whose leader maintains DS records."""

import pytest

from dns_node.features.delegations.ds_updates import DsUpdater
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rdata import parse_type, rdata_text, type_text
from tests.service.background import run_tasks
from tests.service.signed_node import SignedNode

PARENT, CHILD = "example.com", "lab.example.com"
SERVER = "ns1.example.com."
VIEWS = 'SETTINGS views [{"name": "lan", "networks": ["10.0.0.0/8"], "zones": [%s]}]'


class ParentNode(SignedNode):
    """A node that also runs the task of the feature."""

    def __init__(self, folder, monkeypatch, **more):
        super().__init__(folder, monkeypatch, data_dir=str(folder), **more)
        self._updater = DsUpdater(lambda: self.now_s, self)
        self.do(
            f"ADD: {SERVER} A 192.0.2.53",
            f"REPLACE: {PARENT} NS {SERVER}",
            f"ADD: db.{CHILD} 300 A 192.0.2.7",
        )

    def wait(self, seconds=0):
        """Let *seconds* pass, and the leader do all that is due."""
        super().wait(seconds)
        self.update_ds()

    def update_ds(self):
        """Run only the task that maintains DS records."""
        run_tasks(self, self._updater)

    def records(self, zone, name, rrtype):
        """Return the records of *rrtype* that *zone* has at *name*, as text."""
        rrset = self.nodes(zone).get(parse_name(name), {}).get(parse_type(rrtype))
        return [rdata_text(rrset.rrtype, rdata) for rdata in rrset.rdatas] if rrset else []

    def below(self, zone=PARENT):
        """Return the names and types that *zone* has at and below the child's name."""
        return {
            f"{name_text(owner).removesuffix(f'{CHILD}.') or '@'} {type_text(rrtype)}"
            for owner, node in self.nodes(zone).items()
            for rrtype in node
            if owner.endswith(parse_name(CHILD)) and type_text(rrtype) != "NSEC"
        }

    def contents(self):
        """Return all records, overlays and keys, without serials and signatures."""
        with self.store.snapshot() as snapshot:
            return dict(snapshot.values()), {
                (apex, name, owner, rrtype): rrset.with_signatures(())
                for apex, header in snapshot.zones()
                for name, zone_id in [("", header.zone_id)]
                + [(each.name, each.zone_id) for each in header.overlays]
                for owner, node in snapshot.walk(zone_id)
                for rrtype, rrset in node.items()
                if type_text(rrtype) != "SOA"
            }

    def revision(self):
        """Return the number of the last change."""
        with self.store.snapshot() as snapshot:
            return snapshot.revision()


@pytest.fixture
def node(tmp_path, monkeypatch):
    """A node whose zone example.com has one record below the child's name."""
    made = ParentNode(tmp_path, monkeypatch)
    yield made
    made.close()
