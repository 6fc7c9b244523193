"""Limits for zone files, including everything that they include and generate."""

import itertools
import time

import pytest

from dns_node.diagnostics.errors import InputError
from dns_node.dns.zone.file_formats import read_zone_file
from dns_node.dns.zone.master_file import GENERATED_CHARACTERS_MAX
from dns_node.dns.zone.reading_limits import (
    CHARACTERS_PER_TIME_CHECK,
    RECORD_CHARACTERS_MAX,
    FileLimits,
    PostponedError,
    ReadBudget,
)

HEAD = "$ORIGIN example.com.\n$TTL 60\n@ SOA ns h 1 2 3 4 5\n@ NS ns.example.org.\n"
LEGACY = '# hosts\nexample.com SOA ["ns.example.org.", "h.example.org."]\n'


def refusal(path, allowance=None):
    """Return the one line that refuses the file."""
    with pytest.raises(InputError) as refused:
        read_zone_file(str(path), allowance=allowance)
    assert len(refused.value.problems) == 1, refused.value
    return str(refused.value)


@pytest.fixture
def file(tmp_path):
    return tmp_path / "example.com.zone"


def records(count):
    return "".join(f"h{n} A 192.0.2.1\n" for n in range(count))


@pytest.mark.parametrize(
    ("text", "line"),
    [
        (HEAD + records(10), 11),
        (HEAD + "$GENERATE 1-10 h$ A 192.0.2.1\n", 5),
        (LEGACY + "".join(f"h{n}.example.com A 192.0.2.1\n" for n in range(10)), 12),
    ],
    ids=["written", "generated", "legacy"],
)
def test_a_file_with_too_many_records_is_refused_whole_with_the_setting(file, text, line):
    file.write_text(text)
    said = refusal(file, ReadBudget(FileLimits(records=10)))
    assert said.startswith(f"{file}:{line}: ") and "limits.zone_file_records" in said
    assert read_zone_file(str(file), allowance=ReadBudget(FileLimits(records=20)))


def test_the_size_counts_with_all_that_is_included(file, tmp_path):
    (tmp_path / "inner").write_text(("; " + "x" * 600 + "\n") * 1000)
    file.write_text(HEAD + "$INCLUDE inner\n")
    assert read_zone_file(str(file), allowance=ReadBudget(FileLimits(octets=1 << 20)))
    file.write_text(HEAD + "$INCLUDE inner\n" * 2)
    said = refusal(file, ReadBudget(FileLimits(octets=1 << 20)))
    assert said.startswith(f"{file}:6: ") and "limits.zone_file_mib" in said
    assert "more than 0.25 MiB" in refusal(
        tmp_path / "inner", ReadBudget(FileLimits(octets=1 << 18))
    )


def test_a_file_that_takes_too_long_is_refused_at_the_line_it_has_come_to(file):
    file.write_text(HEAD + records(10_000))
    clock = itertools.count()
    said = refusal(file, ReadBudget(FileLimits(processor_s=5), lambda: next(clock)))
    assert "limits.zone_file_s" in said
    number = int(said.split(":")[1])
    assert 6 * CHARACTERS_PER_TIME_CHECK / 20 < number < 6 * CHARACTERS_PER_TIME_CHECK / 15


def test_records_that_are_never_closed_count_too(file):
    file.write_text(HEAD + "x TXT ( a\n" * 4000)
    clock = itertools.count()
    said = refusal(file, ReadBudget(FileLimits(processor_s=5), lambda: next(clock)))
    assert "limits.zone_file_s" in said


def test_reading_ends_when_too_many_parentheses_are_not_closed(file):
    file.write_text(HEAD + "x TXT ( a\n" * 4000 + "y A 192.0.2.1\n")
    with pytest.raises(InputError) as refused:
        read_zone_file(str(file))
    assert 2 < len(refused.value.problems) < 100
    assert "the rest was not read" in refused.value.problems[-1].what


HOSTILE = {
    "unclosed": lambda n: HEAD + "x A (\n" * n,
    "unclosed quote below": lambda n: HEAD + "x A (\n" * n + ' "\n',
    "quotes": lambda n: 'a b "' + '\\"' * n + "\n",
    "generate": lambda n: HEAD + "$GENERATE 1-2 x$ TXT " + "${" * n + "\n",
    "zones": lambda n: (
        LEGACY
        + "".join(f'z{at}.test SOA ["a.", "b."]\n' for at in range(n // 10))
        + "".join(f"o{at}.example A 192.0.2.1\n" for at in range(n // 10))
    ),
}


@pytest.mark.long
@pytest.mark.parametrize("make", HOSTILE.values(), ids=HOSTILE)
def test_reading_takes_time_in_proportion_to_the_size(file, make):
    def measure(count):
        file.write_text(make(count))
        began_s = time.thread_time()
        with pytest.raises(InputError):
            read_zone_file(str(file))
        return time.thread_time() - began_s

    # Limits of the reader itself stop what is larger.
    once = min(measure(8000) for _ in range(3))
    assert min(measure(64_000) for _ in range(2)) < 24 * once + 0.05


def test_a_file_that_others_wait_for_is_left_for_later(file):
    file.write_text(HEAD + records(10_000))
    with pytest.raises(PostponedError):
        read_zone_file(str(file), allowance=ReadBudget(is_postponed=lambda used_s, octets: True))


def test_a_small_file_can_not_generate_hours_of_work(file):
    line = "x$ TXT " + "a " * 2900
    file.write_text(HEAD + f"$GENERATE 1-65536 {line}\n")
    assert file.stat().st_size < 6000
    allowance = ReadBudget(FileLimits(records=20))
    assert f"{GENERATED_CHARACTERS_MAX} are left for this file" in refusal(file, allowance)
    # One after the other they have no more.
    data = f"TYPE65534 \\# 20000 {'ab' * 20000}"
    file.write_text(HEAD + f"$GENERATE 1-2 x$ {data}\n$GENERATE 1-208 y$ {data}\n")
    assert 208 * (len(data) + 10) < GENERATED_CHARACTERS_MAX
    assert refusal(file).startswith(f"{file}:6: $GENERATE 1-208 makes 83")


@pytest.mark.parametrize("text", ["x TXT {}", "x TXT ( {}\n)", "{} ; comment"])
def test_a_record_longer_than_any_data_is_refused_without_being_read(file, text):
    file.write_text(HEAD + text.format("a" * (RECORD_CHARACTERS_MAX + 1)) + "\n")
    assert "longer than" in refusal(file)


def test_a_record_of_many_lines_is_refused_at_the_line_that_makes_it_too_long(file):
    line = " " + "a" * 999 + "\n"
    file.write_text(HEAD + "x TXT (\n" + line * (RECORD_CHARACTERS_MAX // 1000 + 1) + ")\n")
    assert refusal(file).startswith(f"{file}:305: the record is longer than")


def test_an_endless_line_is_refused_before_its_format_is_told(file):
    file.write_text("x" * (RECORD_CHARACTERS_MAX + 1))
    assert refusal(file).startswith(f"{file}:1: the record is longer than")
