"""The ages of changes survive restarts, and no clock makes them too high."""

from twisted.internet.task import Clock

from dns_node.features.history.expiry import FILE_NAME, Ages
from tests.worlds import WORLD

DAY_S, DAY_MS = 86_400, 86_400_000


def test_restarts_with_wrong_clocks_add_one_day_at_most(tmp_path):
    clock = Clock()
    ages = Ages(WORLD, tmp_path, clock.seconds, 0)
    ages.note(9, 5)
    clock.advance(10 * DAY_S)
    ages.save(10 * DAY_MS)
    for now_ms in (9000 * DAY_MS, 0) * 3:
        ages = Ages(WORLD, tmp_path, Clock().seconds, now_ms)
        ages.save(now_ms)
    assert [ages.older_than(days * DAY_S).revision for days in (11, 11.1)] == [5, 0]


def test_a_damaged_file_makes_nothing_old(tmp_path):
    ages = Ages(WORLD, tmp_path, float, 0)
    ages.note(9, 5)
    ages.save(0)
    file = tmp_path / FILE_NAME
    file.write_bytes(file.read_bytes()[:-1] + b"\7")
    assert Ages(WORLD, tmp_path, float, 0).older_than(0).revision == 0


def test_a_year_of_changes_takes_little_room_and_keeps_its_ages(tmp_path):
    clock = Clock()
    ages = Ages(WORLD, tmp_path, clock.seconds, 0)
    for hour in range(1, 365 * 24 + 1):
        clock.advance(3600)
        ages.note(hour, hour)
        if hour % 120 == 0:
            ages.save(0)
    assert 274 * 24 <= ages.older_than(90 * DAY_S).revision <= 275 * 24
    assert (tmp_path / FILE_NAME).stat().st_size < 20_000
