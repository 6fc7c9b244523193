"""Random edits of a followed file and of its zones give the result of a three-way merge."""

import re
from random import Random

import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.conftest import ClusterOf
from tests.end_to_end.waiting import eventually
from tests.features.zone_files import three_way
from tests.features.zone_files.three_way import Contents, records_of

pytestmark = [pytest.mark.simulated, pytest.mark.long]

ZONES = "plain.example", "signed.example"
ROUNDS = 12


class Story:
    """All nodes of *cluster* follow one file for both `ZONES`."""

    def __init__(self, cluster: Cluster, nodes: int, rng: Random):
        self.cluster, self.nodes, self.rng = cluster, nodes, rng
        self.path, self.serial = cluster.folder / "shared.txt", 0
        self.file: Contents = {}
        for _ in range(6):
            self.file = three_way.edit(self.file, rng)
        self.write(self.file)
        for n in range(nodes):
            files = [{"file": str(self.path), "origin": zone} for zone in ZONES]
            cluster.config["nodes"][str(n)]["zone_files"] = files
        cluster.write_config()
        cluster.start_all(zones=False)
        cluster.done_with_keys(0, f"DNSSEC {ZONES[1]} on")

    def write(self, contents: Contents) -> None:
        """Save *contents* as the file."""
        self.file, self.serial = contents, self.serial + 1
        lines = [
            f"@ 60 SOA ns.example.net. h {self.serial} 1d 1h 52w 60",
            "@ 60 NS ns.example.net.",
        ]
        for name, rrtype, data in sorted(records_of(contents)):
            lines.append(f"{name} {contents[name, rrtype][0]} {rrtype} {data}")
        self.path.write_text("\n".join(lines) + "\n")

    def served(self, zone: str) -> Contents:
        """Return the contents of *zone*."""
        found: Contents = {}
        for line in self.cluster.done(0, f"SHOW {zone} AXFR").lines:
            name, ttl_s, _, rrtype, data = line.split(None, 4)
            if rrtype in three_way.DATA:
                key = name.partition(".")[0], rrtype
                found[key] = int(ttl_s), found.get(key, (0, frozenset()))[1] | {data}
        return found

    def edit_zone(self, zone: str) -> Contents:
        """Change *zone* on the console, and return its contents."""
        before = after = self.served(zone)
        for _ in range(self.rng.randrange(4)):
            after = three_way.edit(after, self.rng)
        for name, rrtype in sorted(k for k in before if before[k] != after.get(k)):
            self.cluster.done(0, f"REMOVE: {name}.{zone} {rrtype}")
        for name, rrtype, data in sorted(records_of(dict(after.items() - before.items()))):
            self.cluster.done(0, f"ADD: {name}.{zone} {after[name, rrtype][0]} {rrtype} {data}")
        return after

    def reload(self, n: int) -> str:
        """Make node *n* read the file, and return what it says."""
        if self.rng.random() < 0.93:
            return self.cluster.done(n, self.rng.choice(("RELOAD", f"RELOAD {self.path}"))).out
        self.cluster.kill(n, 15)
        process = self.cluster.restart(n)
        eventually(lambda: "Starting DNS server" in "".join(process.out.since()))
        return "\n".join(process.out.since())

    def play_round(self) -> None:
        """Edit both sides, merge them, and check the result."""
        base = file = self.file
        zones = {zone: self.edit_zone(zone) for zone in ZONES}
        for _ in range(self.rng.randrange(4)):
            file = three_way.edit(file, self.rng)
        if self.rng.random() < 0.3:
            ttl_s = self.rng.choice(three_way.TTLS_S)
            file = {key: (ttl_s, records) for key, (_, records) in file.items()}
        self.write(file)
        first, *others = self.rng.sample(range(self.nodes), self.nodes)
        said = self.reload(first)
        for zone, before in zones.items():
            named = set(re.findall(rf"conflict: (\w+)\.{zone}", said))
            three_way.check(base, file, before, self.served(zone), named)
            if named:
                self.cluster.done(self.rng.randrange(self.nodes), f"ZONE resolve {zone} served")
        if not others and "conflict" not in said and self.rng.random() < 0.3:
            self.take_back(base, zones, said)
        for n in others:  # The same edit is not applied a second time.
            edited = {zone: self.edit_zone(zone) for zone in ZONES}
            assert "conflict" not in self.reload(n)
            assert {zone: self.served(zone) for zone in ZONES} == edited

    def take_back(self, base: Contents, zones: dict[str, Contents], said: str) -> None:
        """Undo the load that answered *said*, and put the file back to *base*."""
        file = self.file
        changed = [zone for zone in ZONES if self.served(zone) != zones[zone]]
        for zone in changed:
            revision = re.search(rf"^OK {zone}\. .*revision (\d+)", said, re.M)[1]
            self.cluster.done(0, f"UNDO {revision}")
        assert {zone: self.served(zone) for zone in ZONES} == zones
        self.write(base)
        self.reload(0)
        for zone, before in zones.items():
            # If both sides had made the same edit, the file takes it back for both.
            edits = (records_of(base) ^ records_of(each) for each in (file, before))
            retimed = (
                {key for key in base if each.get(key, (0,))[0] != base[key][0]}
                for each in (file, before)
            )
            is_shared = set.intersection(*edits) or set.intersection(*retimed)
            if not is_shared and not (file.keys() & before.keys()) - base.keys():
                assert self.served(zone) == before, (base, file)


@pytest.mark.parametrize(
    "number", [0, *(pytest.param(n, marks=pytest.mark.soak) for n in range(1, 40))]
)
def test_edits_of_a_file_and_of_its_zones_are_merged(cluster_of: ClusterOf, number: int) -> None:
    nodes = 1 + number % 2
    story = Story(cluster_of(nodes=nodes), nodes, Random(number))
    for _ in range(ROUNDS):
        story.play_round()
