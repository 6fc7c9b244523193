"""scripts/bench: every benchmark can be imported, and takes the options that the manual gives."""

import os
import re
from pathlib import Path

import pytest

from scripts.benchmarks import quic_load, zones
from scripts.benchmarks.__main__ import BENCHMARKS, main
from scripts.benchmarks.commands.encrypted import start_own

MANUAL = (Path(__file__).parent.parent / "docs" / "performance.md").read_text()
EXAMPLES = re.findall(r"`\./scripts/bench ([a-z-]+)([^`]*)`", MANUAL)


def test_the_manual_names_every_benchmark_and_no_other():
    assert {name for name, _ in EXAMPLES} - {"--help"} == set(BENCHMARKS)


@pytest.mark.parametrize("name", BENCHMARKS)
def test_the_help_of_a_benchmark_has_the_options_of_the_manual(name, capsys):
    with pytest.raises(SystemExit) as ended:
        main([name, "--help"])
    assert ended.value.code == 0
    offered = set(re.findall(r"--[a-z-]+", capsys.readouterr().out))
    used = {word for each, words in EXAMPLES if each == name for word in words.split()}
    assert {word for word in used if word.startswith("--")} <= offered


@pytest.mark.slow
def test_the_quic_client_counts_only_right_replies(tmp_path):
    zone = zones.make(tmp_path, "quic", 1000)
    sample = zone.sample(20)
    wrong = [(name, rrtype, sample[0][2]) for name, rrtype, _ in sample[1:]]
    own, _ = start_own(zone, tmp_path, str(min(os.sched_getaffinity(0))))
    try:
        good, bad = (quic_load.ask(own.ports["doq"], each, 0.5, 1) for each in (sample, wrong))
    finally:
        own.server.stop()
    assert good.done > 0 and good.lost == 0
    assert bad.done == 0 and bad.lost > 0
