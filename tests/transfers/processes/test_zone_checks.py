"""New zones are copied together, and one that has a problem does not affect the others."""

import asyncio
from contextlib import closing
from dataclasses import replace
from pathlib import Path

import dns.message
import dns.rcode
import dns.rdatatype
import pytest

from dns_node.features.transfers.processes.handover import DIRECTORY, read_handover
from dns_node.features.transfers.processes.incoming import SMALL_ZONE_OCTETS, Fetcher
from dns_node.features.transfers.processes.refresh_schedule import RefreshSchedule
from dns_node.features.transfers.processes.zone_checks import ZoneChecks
from dns_node.features.transfers.processes.zone_progress import ZoneProgress
from dns_node.features.transfers.processes.zone_tables import NOTIFIED, ZoneTable
from dns_node.system import pipe
from dns_node.transfers.client import Primary
from dns_node.wire.names import parse_name
from tests.cli.query.servers import reply_to, serve
from tests.cluster.operations.commands import Store
from tests.transfers.processes.test_copies import TIMERS
from tests.transfers.processes.test_incoming import WANTED, OwnStore, reply
from tests.worlds import WORLD

ZONES = [parse_name(f"z{n}.example.") for n in range(40)]
ODD = ZONES[20]


class Site:
    """A primary and a node, one of which has the *problem* with the zone `ODD`."""

    def __init__(self, problem):
        self.problem, self.stored, self.lookups = problem, [], []
        self.schedule = RefreshSchedule()

    def answer(self, octets, _transport):
        question = dns.message.from_wire(octets).question[0]
        name, problem = question.name, self.problem if question.name.to_wire() == ODD else ""
        soa = [f"{name} 60 SOA ns.example. h.example. 1 60 60 600 60"]
        if problem == "primary refuses":
            return [reply_to(octets, rcode=dns.rcode.REFUSED)]
        if question.rdtype == dns.rdatatype.SOA:
            return [reply(octets, soa)]
        count = SMALL_ZONE_OCTETS // 1000 if problem == "large" else 0
        texts = [[f"t{n}.{name} 60 TXT {' '.join(['x' * 250] * 4)}"] for n in range(count)]
        return [reply(octets, lines) for lines in (soa, *texts, soa)]

    def configured(self, apexes):
        self.lookups.append(list(apexes))
        return [replace(WANTED, apex=apex) for apex in apexes]

    def follow_now(self, apexes):
        for apex in set(apexes).intersection(self.stored):
            self.schedule.see(self.schedule.zones[apex], 1, TIMERS, WORLD.clock.monotonic())

    def take(self, end, commits):
        while message := pipe.receive(end):
            zones = [each.apex for each in read_handover(Path(message["path"]))[0]]
            is_refused = self.problem == "node refuses" and ODD in zones
            self.stored += [] if is_refused else zones
            commits.on_taken(message["take"], "refused" if is_refused else "")

    async def copy_all(self, checks, end, primary):
        asyncio.get_running_loop().add_reader(end, self.take, end, checks.commits)
        now_s = WORLD.clock.monotonic()
        self.schedule.lead(True, now_s)
        for apex in ZONES:
            self.schedule.follow(ZoneProgress(apex, (primary,), now_s), now_s)
        checks.begin()
        async with asyncio.timeout(60):
            while others := asyncio.all_tasks() - {asyncio.current_task()}:
                await asyncio.gather(*others)


@pytest.mark.parametrize("problem", ["", "large", "primary refuses", "node refuses"])
def test_each_new_zone_is_stored_once_or_reports_its_problem(tmp_path, problem):
    site, pair = Site(problem), pipe.make_pair()
    fetcher = Fetcher(OwnStore(Store(tmp_path / "store")), WORLD)
    (tmp_path / DIRECTORY).mkdir()
    notified = ZoneTable(tmp_path, NOTIFIED)
    checks = ZoneChecks(site.schedule, site, fetcher, notified, tmp_path, pair.far, WORLD)
    with pair.near, pair.far, checks.threads, serve(site.answer) as port, closing(fetcher.streams):
        fetcher.answering.add(primary := Primary("127.0.0.1", port))
        asyncio.run(site.copy_all(checks, pair.near, primary))
    failing = {ODD} if "refuses" in problem else set()
    assert any(ODD in each and len(each) > 1 for each in site.lookups)
    assert sorted(site.stored) == sorted(set(ZONES) - failing)
    assert site.schedule.failing == site.schedule.lacking == failing
    assert all(copy.result for copy in site.schedule.zones.values())
