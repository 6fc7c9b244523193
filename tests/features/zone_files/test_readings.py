"""What was read is remembered, also by the next process."""

import pytest
from twisted.internet import reactor
from twisted.internet.defer import Deferred

from dns_node.diagnostics.errors import Problem
from dns_node.features.zone_files import found_files, reader, readings
from dns_node.features.zone_files.loader import Loader
from dns_node.features.zone_files.readings import FileReading, FileReadings
from tests.features.zone_files.file_case import FileCase, zone_text
from tests.worlds import WORLD


def reading(number):
    zones, warnings = ((b"\1a\0", bytes(32)),), (Problem("a", "b"),)
    return FileReading((None, number, 1, 2, 3), b"c", zones, warnings)


@pytest.fixture
def file(tmp_path):
    return tmp_path / "read"


def test_the_next_process_has_the_last_reading_of_each_file(file):
    first = FileReadings(file)
    assert first.get("/a") is None
    first.put("/a", reading(1))
    first.put("/b", reading(2))
    first.save()
    first.put("/a", reading(3))
    first.save()
    second = FileReadings(file)
    assert (second.get("/a"), second.get("/b")) == (reading(3), reading(2))
    second.save(is_kept={"/b"}.__contains__)
    assert (second.get("/a"), second.get("/b")) == (None, reading(2))


def test_what_is_behind_a_damage_is_read_again(file):
    for number in range(3):
        whole = FileReadings(file)
        whole.put(f"/{number}", reading(number))
        whole.save()
    octets = bytearray(file.read_bytes())
    octets[len(octets) // 2] ^= 1
    file.write_bytes(octets)
    damaged = FileReadings(file)
    assert [damaged.get(f"/{number}") for number in range(3)] == [reading(0), None, None]


def test_readings_of_another_release_do_not_count(file, monkeypatch):
    old = FileReadings(file)
    old.put("/a", reading(1))
    monkeypatch.setattr(readings, "__version__", "0")
    old.save()
    monkeypatch.undo()
    assert FileReadings(file).get("/a") is None


def test_the_file_does_not_grow_without_end(file, monkeypatch):
    monkeypatch.setattr(readings, "_WASTE_MAX", 10)
    kept = FileReadings(file)
    for number in range(100):
        kept.put("/a", reading(number))
        kept.save()
    assert FileReadings(file).get("/a") == reading(99)
    assert file.stat().st_size < 3000


class RestartTest(FileCase):
    """A node that starts again reads only files that changed meanwhile."""

    def test_only_a_changed_file_is_read_after_a_restart(self) -> None:
        self.patch(found_files, "SETTLED_NS", 0)
        read: list[str] = []
        whole = reader.read_zone_file
        self.patch(reader, "read_zone_file", lambda *a, **o: read.append(a[0]) or whole(*a, **o))
        file = self.folder / "read"

        async def reads_after_a_start() -> int:
            read.clear()
            new_reader = self.node.machine.writer.reader
            self.loader = Loader(
                "0", new_reader, readings=FileReadings(file), world=WORLD, reactor=reactor
            )
            report = await self.load()
            assert not report.problems, report
            return len(read)

        async def story() -> None:
            self.path.write_text(zone_text(3))
            assert [await reads_after_a_start() for _ in range(3)] == [1, 0, 0]
            self.path.write_text(zone_text(4))
            assert [await reads_after_a_start() for _ in range(2)] == [1, 0]
            assert self.records() == 6

        return Deferred.fromCoroutine(story())
