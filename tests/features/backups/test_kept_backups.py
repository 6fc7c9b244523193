"""Which backups `backups.keep` deletes."""

import pytest

from dns_node.features.backups.kept_backups import find_surplus


@pytest.mark.parametrize("wrong_year", [2027, 2028, 1970])
def test_the_latest_backups_are_kept_during_and_after_a_wrong_clock(wrong_year):
    years = [2027] * 3 + [wrong_year] * 3 + [2027] * 3
    made = [f"0-{year}010{day}T000000Z.backup" for day, year in enumerate(years, 1)]
    kept = set()
    for number, name in enumerate(made, 1):
        kept.add(name)
        kept.difference_update(find_surplus(kept, name, 3))
        if number % 3 == 0:
            assert kept == set(made[number - 3 : number])


def test_damaged_backups_do_not_push_out_the_last_good_one_before_them():
    assert sorted(find_surplus("abcde", "e", 3, is_good=lambda name: name in "ab")) == ["a", "c"]
