"""scripts/bench: the benchmarks take the options that the manual gives, and count correctly."""

import os
import re
import subprocess
import sys
from collections import Counter

import dns.message
import dns.rcode
import dns.rrset
import pytest

from scripts.benchmarks import quic_load, zones
from scripts.benchmarks.__main__ import BENCHMARKS, main
from scripts.benchmarks.browsing import tables, waiting
from scripts.benchmarks.browsing.clients import Rcodes
from scripts.benchmarks.browsing.resolvers import TRAFFIC_PEERS, WAITING_PEERS
from scripts.benchmarks.browsing.runs import TrafficRun
from scripts.benchmarks.commands.browsing import PROGRAMS
from scripts.benchmarks.commands.encrypted import start_own
from scripts.benchmarks.machine import HOME, spent_s, start_stopwatch

PAGES = ("docs/performance.md", "scripts/benchmarks/README.md")
MANUAL = "".join((HOME / page).read_text() for page in PAGES)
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


def rows_of(markdown, label):
    """Return the other cells of the table rows whose first cell contains *label*."""
    rows = [[cell.strip() for cell in line.split("|")[1:-1]] for line in markdown.splitlines()]
    return [row[1:] for row in rows if row and label in row[0]]


def number(cell):
    return float(re.match(r"-?[\d.]+", cell.replace(",", ""))[0])


@pytest.mark.parametrize(
    ("rcodes", "is_accepted"),
    [
        (Rcodes(900, 100), True),
        (Rcodes(899, 100, failed=1), True),
        (Rcodes(898, 100, failed=2), False),
        (Rcodes(901, 99), False),
        (Rcodes(899, 101), False),
    ],
)
def test_browsing_accepts_rare_failures_but_no_wrong_response_code(rcodes, is_accepted):
    assert rcodes.matches(Rcodes(900, 100)) == is_accepted


def test_browsing_accepts_failures_of_the_queries_that_can_meet_a_dead_server():
    assert Rcodes(87, 10, failed=3).matches(Rcodes(90, 10), slow_count=3)
    assert not Rcodes(87, 10, failed=3).matches(Rcodes(90, 10), slow_count=2)


def test_a_helper_that_ends_during_a_measurement_does_not_lower_the_processor_time():
    words = [sys.executable, "-uc", "print(sum(range(10**7))); input()"]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as helper:
        helper.stdout.readline()
        stopwatch = start_stopwatch(os.getpid())
        helper.kill()
    assert stopwatch() > 0


def test_the_processor_time_includes_a_helper_that_has_ended():
    before_s = spent_s([os.getpid()])
    work = "import time\nwhile time.process_time() < 0.2: pass"
    subprocess.run([sys.executable, "-c", work], check=True)
    assert spent_s([os.getpid()]) - before_s > 0.15


def test_browsing_reports_ratios_within_rounds_and_fallbacks_as_shares_of_misses():
    counters = Counter(
        {"questions_total": 200, "native_total": 190, 'fallbacks_total{reason="lame"}': 4}
    )
    rounds = [
        {
            "dns-node": TrafficRun(ours, 1, 1, counters),
            "unbound": TrafficRun(theirs, 1, 1, Counter()),
        }
        for ours, theirs in [(10, 30), (20, 10), (40, 80)]
    ]
    times, ratios, *_, fallbacks = rows_of(tables.traffic({"forward": rounds}), "forward")
    assert list(map(number, times + ratios)) == [20, 30, 2]
    assert fallbacks == ["200", "5.0%", "lame 2.00%"]


@pytest.mark.soak
@pytest.mark.needs("root", "netns", "dnsperf", *PROGRAMS, *TRAFFIC_PEERS)
def test_a_small_browsing_run_gets_the_right_response_codes_from_all_resolvers():
    setups = {"forward+list": 4, "tls+list": 3, "views+log": 3, "tls-clients": 2}
    # Timeouts at dead name servers would make the result depend on the machine's load.
    options = "--rounds 1 --sites 30 --queries 300 --blocked 100 --signed 0.2 --broken 0"
    words = [sys.executable, "-m", "scripts.benchmarks", "browsing", *setups, "cache"]
    done = subprocess.run([*words, *options.split()], cwd=HOME, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    for setup, resolver_count in setups.items():
        times, _, _, upstream, fallbacks, *_ = rows_of(done.stdout, setup)
        cells = times[:resolver_count] + upstream[:resolver_count]
        assert all(number(cell) > 0 for cell in cells), done.stdout
        assert 0 < number(fallbacks[0]) <= 300
    assert all(number(cell) >= 100 for cell in rows_of(done.stdout, "views+log")[-1][:3])
    assert [number(cell) > 0 for cell in rows_of(done.stdout, "99th")[0]] == [True, True]


@pytest.mark.soak
@pytest.mark.needs("root", "netns", "ip", "cc", "dnsperf", "openssl", "unbound")
@pytest.mark.parametrize(
    ("options", "row"), [("memory home --peers unbound", "home"), ("year --months 1", "1")]
)
def test_a_small_home_passes_its_checks_and_has_its_memory_measured(options, row):
    options += " --workers 2 --blocked 3000"
    words = [sys.executable, "-m", "scripts.benchmarks", *options.split()]
    done = subprocess.run(words, cwd=HOME, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    assert number(rows_of(done.stdout, row)[0][1]) > 0


@pytest.mark.slow
def test_calls_of_updates_and_piped_lines_are_counted_in_every_place():
    options = "calls --at alone --clients 4 --seconds 1 --lines 6"
    words = [sys.executable, "-m", "scripts.benchmarks", "updates", *options.split()]
    done = subprocess.run(words, cwd=HOME, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    *places, total = map(number, rows_of(done.stdout, "updates")[0][2:8])
    assert all(places) and sum(places) == pytest.approx(total, abs=len(places))
    assert number(rows_of(done.stdout, "lines")[0][7]) > 0


def reply_with(rrtype, *addresses, rcode=dns.rcode.NOERROR):
    reply = dns.message.make_response(dns.message.make_query("site.", rrtype))
    reply.set_rcode(rcode)
    if addresses:
        reply.answer.append(dns.rrset.from_text("site.", 1, "IN", "CNAME", "cdn."))
        reply.answer.append(dns.rrset.from_text("cdn.", 1, "IN", rrtype, *addresses))
    return reply.to_wire()


@pytest.mark.parametrize(
    ("verdict", "replies"),
    [
        ("right", [reply_with("A", "240.0.0.1")]),
        ("failed", [None, reply_with("A", rcode=dns.rcode.SERVFAIL)]),
        ("wrong", [reply_with("A", "240.0.0.3"), reply_with("A"), b"short"]),
        ("wrong", [reply_with("A", rcode=dns.rcode.NXDOMAIN)]),
    ],
)
def test_a_lookup_is_right_only_with_the_addresses_of_its_name(verdict, replies):
    others = [reply_with("AAAA", "2001:db8::1"), reply_with("HTTPS")]
    for reply in replies:
        assert waiting.evaluate("site.", [reply, *others], {"240.0.0.1", "2001:db8::1"}) == verdict


@pytest.mark.needs("root", "netns", *PROGRAMS, *WAITING_PEERS)
@pytest.mark.parametrize(
    "selection",
    [
        pytest.param("waiting --peers unbound", marks=pytest.mark.slow),
        pytest.param("waiting waiting+forward", marks=pytest.mark.soak),
    ],
)
def test_a_small_run_with_distance_a_flood_and_a_kill_gets_no_wrong_answer(selection):
    options = f"{selection} --sites 30 --workers 2 --seconds 2 --rate 20 --flood 20 --kill-every 1"
    words = [sys.executable, "-m", "scripts.benchmarks", "browsing", *options.split()]
    done = subprocess.run(words, cwd=HOME, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    for figure in ("queries sent", "flood"):
        assert all(number(cell) > 0 for cell in rows_of(done.stdout, figure)[-1])
    assert all(number(cell) < 40 for cell in rows_of(done.stdout, "failed")[-1])
    assert rows_of(done.stdout, "killed")[-1][:2] == ["1", "0"]


@pytest.mark.soak
@pytest.mark.needs("root", "netns", "ip")
def test_a_small_far_run_signs_loads_and_joins_through_the_relay():
    options = "bulk join --round-trips-ms 2 4 6 --loss 0 --sign 20 --load 20 --join 20"
    words = [sys.executable, "-m", "scripts.benchmarks", "far", *options.split()]
    done = subprocess.run(words, cwd=HOME, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    for figure in ("signing", "loading", "joining"):
        assert rows_of(done.stdout, figure)[0][0].startswith("done in"), done.stderr


@pytest.mark.needs("root", "netns", "ip")
@pytest.mark.parametrize(
    "parts",
    [pytest.param("http page", marks=pytest.mark.slow), pytest.param("", marks=pytest.mark.soak)],
)
def test_a_small_everyday_run_has_a_time_for_each_job(parts):
    options = f"everyday {parts} --scales 0.1"
    words = [sys.executable, "-m", "scripts.benchmarks", *options.split()]
    done = subprocess.run(words, cwd=HOME, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    assert sum(number(row[0]) for row in rows_of(done.stdout, "page: ")) > 0


def run_hosting(options):
    options += " --zones 20 --nodes 1 --idle 0.5 --settle 0"
    words = [sys.executable, "-m", "scripts.benchmarks", "hosting", *options.split()]
    return subprocess.run(words, cwd=HOME, capture_output=True, text=True)


@pytest.mark.needs("root", "netns", "ip", "knotd", "knotc", "pdns_server")
@pytest.mark.parametrize(
    ("part", "server_counts"),
    [
        pytest.param("primary", {"disk": 3, "search": 2, "a new zone": 2}, marks=pytest.mark.slow),
        pytest.param("secondary", {"at rest": 2, "their dead primary": 1}, marks=pytest.mark.soak),
        pytest.param("edges --edges 1", {"traffic for a change": 1}, marks=pytest.mark.soak),
    ],
)
def test_a_small_hosting_run_has_figures_for_all_servers(part, server_counts):
    done = run_hosting(part)
    assert done.returncode == 0, done.stdout + done.stderr
    for figure, count in server_counts.items():
        assert sum(cell != "–" for cell in rows_of(done.stdout, figure)[-1]) == count
    assert all(number(row[0]) >= 0 for row in rows_of(done.stdout, "pause") if row[0] != "–")


@pytest.mark.slow
@pytest.mark.needs("root", "netns", "ip", "pdns_server")
def test_a_hosting_step_over_its_time_limit_fails_the_run_but_keeps_the_other_figures():
    done = run_hosting("primary --peers pdns --step-limit 0")
    assert done.returncode == 1, done.stderr
    assert rows_of(done.stdout, "start")[0][0].startswith("FAILED")
    assert number(rows_of(done.stdout, "memory after loading")[0][1]) > 0
