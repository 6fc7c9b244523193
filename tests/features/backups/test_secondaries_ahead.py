"""After a restore, the leader overtakes the serials of secondary servers that are ahead."""

from contextlib import closing

import pytest

from dns_node.features.backups.secondaries_ahead import RETRY_S, SecondariesAhead
from dns_node.features.transfers.processes.exchange_control import SerialsFound, ServerSerial
from dns_node.features.transfers.secondary_serials import SecondarySerials
from dns_node.store.reseed import GAP_MAX
from dns_node.wire.names import parse_name
from dns_node.wire.soa import soa_serial
from tests.service.background import run_tasks
from tests.service.signed_node import SignedNode

ZONE = "example.com"
RESTORED = 3_300_000_000
"""A serial that a restore has raised far beyond today's date."""


class RestoredNode(SignedNode):
    """*ahead* says by how much each secondary server is ahead of the restore; None is silence."""

    def __init__(self, folder, monkeypatch):
        super().__init__(folder, monkeypatch)
        self.ahead: list[int | None] = []
        self._serials = self.features.get(SecondarySerials)
        self._serials.is_in_use = True
        self._serials.asking.add_listener(self._reply)
        self.do(f"ADD: www.{ZONE} A 192.0.2.1")
        self.set_serial(RESTORED)
        with self.machine.writer.begin() as transaction:
            transaction.put_retired_serial(parse_name(ZONE), RESTORED)

    def _reply(self, asked):
        found = [
            ServerSerial(f"192.0.2.{n}:53", None if lead is None else (RESTORED + lead) % 2**32)
            for n, lead in enumerate(self.ahead)
        ]
        self._serials.take(SerialsFound(asked.number, [found for _ in asked.apexes]))

    def set_serial(self, serial):
        """Give the zone *serial*, as a person does."""
        self.do(f"REPLACE: {ZONE} SOA ns.test. h.test. {serial} 3600 600 604800 300")

    def serial(self):
        """Return the zone's serial."""
        return soa_serial(self.rdatas(ZONE, "SOA")[0])

    def compare(self, *ahead):
        """Let the leader ask servers that are so far *ahead*; return the lead of its own serial."""
        self.ahead = list(ahead)
        run_tasks(self, SecondariesAhead)
        assert not self.alarms.texts()
        return (self.serial() - RESTORED) % 2**32


@pytest.fixture
def node(tmp_path, monkeypatch):
    with closing(RestoredNode(tmp_path, monkeypatch)) as made:
        yield made


@pytest.mark.parametrize("lead", [500, GAP_MAX], ids=["near", "wrapped around"])
@pytest.mark.parametrize("line", ["ZONES", f"DNSSEC {ZONE} on", f"ZONE suspend {ZONE}"])
def test_the_serial_overtakes_the_server_that_is_furthest_ahead(node, lead, line):
    node.do(line)
    assert node.compare(100, lead, -100) == lead + 1


def test_servers_that_are_behind_or_up_to_date_change_nothing(node):
    assert node.compare(0, -100) == 0


@pytest.mark.parametrize("first", [0, 500, GAP_MAX // 2])
def test_a_silent_server_is_overtaken_when_it_answers(node, first):
    assert node.compare(first, None) >= first
    node.reactor.advance(RETRY_S)
    assert node.compare(first, first + 1000) == first + 1001


def test_a_serial_that_somebody_has_set_since_the_restore_stays(node):
    node.set_serial(RESTORED + GAP_MAX // 2)
    assert node.compare(GAP_MAX) == GAP_MAX // 2
