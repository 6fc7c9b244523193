"""The geo database follows the operator's file, and a broken file costs nothing but an alarm."""

import asyncio
from types import SimpleNamespace

import pytest

from dns_node.config.views_section import ViewSection
from dns_node.features.views.geo_database import COMPARE_POLLS, GeoWatch
from dns_node.store.generation import GEO_COPY
from dns_node.store.geo_copy import GeoCopy
from tests.dns.answer.geo_files import write_database
from tests.worlds import InlineReactor

MOVED = {"203.0.113.0/24": ("FR", "EU", 48.86, 2.35)}


class Node:
    def __init__(self, folder):
        self.file = write_database(folder / "city.mmdb")
        self.settings = SimpleNamespace(geo_database=str(self.file), views=())
        self.reactor = InlineReactor()
        self._watch = GeoWatch(self, str(folder))
        self._worker = GeoCopy(folder)

    def look(self):
        """Return the country of an address after two seconds, and whether there is an alarm."""
        for _ in range(2):
            asyncio.run(self._watch.poll())
        (alarm,) = self._watch.problems().values()
        self._worker.follow()
        return self._worker.find_place(bytes([203, 0, 113, 1])).country, bool(alarm)


def test_a_file_that_is_replaced_or_overwritten_is_read_again(tmp_path):
    node = Node(tmp_path)
    assert node.look() == ("DE", False)
    write_database(tmp_path / "next", MOVED).replace(node.file)
    assert node.look() == ("FR", False)
    write_database(node.file)
    assert node.look() == ("DE", False)


@pytest.mark.parametrize(
    "spoil",
    [
        lambda path: path.unlink(),
        lambda path: path.write_bytes(b""),
        lambda path: path.write_bytes(path.read_bytes()[:-150]),
        lambda path: path.write_bytes(b"\xff" * 300 + path.read_bytes()[300:]),
        lambda path: write_database(path, {"203.0.113.0/24": (1, 2, "north", "east")}),
    ],
)
def test_the_last_good_database_stays_in_use_with_an_alarm(tmp_path, spoil):
    node = Node(tmp_path)
    node.look()
    spoil(node.file)
    assert node.look() == ("DE", True)
    write_database(node.file, MOVED)
    assert node.look() == ("FR", False)


def test_countries_without_a_database_raise_an_alarm(tmp_path):
    node = Node(tmp_path)
    node.settings.geo_database = None
    assert node.look() == ("", False)
    node.settings.views = (ViewSection("kiwi", countries=("NZ",)),)
    assert node.look() == ("", True)


def test_continents_raise_an_alarm_if_the_database_has_only_countries(tmp_path):
    node = Node(tmp_path)
    write_database(node.file, {"203.0.113.0/24": ("DE", "", 52.5, 13.4)}, layout="flat")
    assert node.look() == ("DE", False)
    node.settings.views = (ViewSection("europe", continents=("EU",)),)
    assert node.look() == ("DE", True)


def test_a_damaged_copy_is_made_again(tmp_path):
    node = Node(tmp_path)
    node.look()
    write_database(tmp_path / GEO_COPY, MOVED)
    assert any(node.look() == ("DE", False) for _ in range(COMPARE_POLLS))
