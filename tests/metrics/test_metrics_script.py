"""The whole script against stand-ins: two nameservers, and a control socket that says OK."""

import json
import os
import re
import socketserver
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from query_load import LoadResult
from report import LoadTest, load_table
from test_metrics_chart import texts
from test_metrics_query_load import nameserver, positive

SCRIPT = Path(__file__).resolve().parents[2] / "metrics" / "metrics-collection.py"
RATE = re.compile(r"^This test recorded a rate of \d+ queries/sec\.$", re.MULTILINE)
Lines = list[str]


class _Interface(socketserver.StreamRequestHandler):
    lines: Lines
    zones: dict[str, str]

    def handle(self) -> None:
        for raw in self.rfile:
            line = json.loads(raw)["line"]
            self.lines.append(line)
            if line == "ZONES":
                rows = [f"{zone}  1  5  {source}" for zone, source in self.zones.items()]
                self._say(*({"text": row} for row in ["zone  serial  records  source", *rows]))
            if line == "MEMBERS":
                rows = ["id  role  address  state  version", "0  voter  127.0.0.1:1  -  1",
                        "1  voter  127.0.0.1:2  -  1", "advice: add a third voter"]  # fmt: skip
                self._say(*({"text": row} for row in rows))
            self._say({"text": "OK"}, {"exit": 0})

    def _say(self, *parts: dict[str, object]) -> None:
        self.wfile.write(b"".join(json.dumps(part).encode() + b"\n" for part in parts))


@contextmanager
def two_nodes(folder: Path, zones: dict[str, str] | None = None) -> Iterator[tuple[Path, Lines]]:
    """Yield a configuration of two stand-in nodes, and the lines that node 0 was told."""
    lines: Lines = []
    (folder / "data" / "node-0").mkdir(parents=True)
    zones = zones or {"example.com.": "-", "cats.com.": "-"}
    handler = type("Interface", (_Interface,), {"lines": lines, "zones": zones})
    with (
        nameserver(positive) as zero,
        nameserver(positive) as one,
        socketserver.ThreadingUnixStreamServer(
            str(folder / "data" / "node-0" / "control.sock"), handler) as interface,
    ):  # fmt: skip
        threading.Thread(target=interface.serve_forever, args=(0.05,)).start()
        config = folder / "dns-config.json"
        config.write_text(json.dumps({"nodes": {
            "0": {"raft_loc": "127.0.0.1:1", "query_loc": f"127.0.0.1:{zero[1]}"},
            "1": {"raft_loc": "127.0.0.1:2", "query_loc": f"127.0.0.1:{one[1]}"},
        }}))  # fmt: skip
        try:
            yield config, lines
        finally:
            interface.shutdown()


def collect(config: Path | None, *words: str, **variables: str) -> subprocess.CompletedProcess[str]:
    """Run the script from the root folder, with only the given DNS_NODE_* *variables*."""
    others = {name: text for name, text in os.environ.items() if not name.startswith("DNS_NODE_")}
    command = [sys.executable, str(SCRIPT), *(["-c", str(config)] if config else []), *words]
    return subprocess.run(command, cwd="/", env=others | variables, capture_output=True,
                          text=True, timeout=60)  # fmt: skip


def changed_zones(lines: Lines) -> set[str]:
    """Return the zones in which *lines* add records."""
    return {line.split()[1].partition(".")[2] for line in lines if line.startswith("ADD:")}


def test_every_test_gets_its_line_and_every_temporary_record_is_removed(tmp_path: Path) -> None:
    with two_nodes(tmp_path) as (config, lines):
        done = collect(config, "--seconds", "0.1", "--rounds", "3")
    assert done.returncode == 0, done
    assert len(RATE.findall(done.stdout)) == 4
    assert "cats.com. MX at node 0" in done.stdout
    added = [line.split()[1] for line in lines if line.startswith("ADD:")]
    removed = [line.split()[1] for line in lines if line.startswith("REMOVE:")]
    assert len(set(added)) == 3 and added == removed
    made, deleted = (line.split()[1:3] for line in lines if line.startswith("ZONE "))
    assert (made[0], deleted) == ("add", ["remove", made[1]])
    assert changed_zones(lines) == {made[1]}


def test_json_has_the_rates_and_the_propagation(tmp_path: Path) -> None:
    with two_nodes(tmp_path) as (config, _):
        done = collect(config, "--json", "--seconds", "0.1", "--rounds", "2", "-n", "0")
    found = json.loads(done.stdout)
    assert [test["test"] for test in found["tests"]] == [1, 2, 3, 3]
    assert found["propagation"]["rounds"] == 2
    assert found["propagation"]["visible_ms"]["1"]["missed"] == 0


def test_without_a_configuration_it_says_which_file_it_looked_for(tmp_path: Path) -> None:
    done = collect(tmp_path / "nowhere.json")
    assert done.returncode == 1
    assert "nowhere.json" in done.stderr and "Traceback" not in done.stderr


@pytest.mark.long
def test_the_chart_has_every_node_and_leaves_the_json_alone(tmp_path: Path) -> None:
    chart = tmp_path / "chart.svg"
    with two_nodes(tmp_path) as (config, _):
        done = collect(config, "--json", "--seconds", "0.1", "--rounds", "2", "--chart", str(chart))
    assert done.returncode == 0, done
    assert [test["test"] for test in json.loads(done.stdout)["tests"]] == [1, 2, 3, 3]
    assert all(part in texts(chart) for part in ("node 0", "node 1", "2 changes"))


@pytest.mark.parametrize("name", ["chart.txt", "missing/chart.svg"])
def test_a_wrong_chart_file_is_refused_before_measuring(tmp_path: Path, name: str) -> None:
    with two_nodes(tmp_path) as (config, lines):
        done = collect(config, "--chart", str(tmp_path / name))
    assert (done.returncode, lines) == (2, [])


QUICK = ("--json", "--seconds", "0.02", "--rounds", "1")


@pytest.mark.long
def test_the_variables_of_ctl_select_the_node(tmp_path: Path) -> None:
    with two_nodes(tmp_path) as (config, _):
        moved = (tmp_path / "data" / "node-0").rename(tmp_path / "elsewhere")
        done = collect(None, *QUICK, DNS_NODE_CONFIG=str(config), DNS_NODE_ID="1",
                       DNS_NODE_DATA_DIR=str(moved))  # fmt: skip
        overridden = collect(
            config, *QUICK, "-n", "0", f"--data-dir={moved}", DNS_NODE_CONFIG="/no", DNS_NODE_ID="1"
        )
    assert json.loads(done.stdout)["node"] == "1"
    assert json.loads(overridden.stdout)["node"] == "0"


@pytest.mark.long
def test_a_member_that_the_file_lacks_is_reported_until_it_is_given(tmp_path: Path) -> None:
    with two_nodes(tmp_path) as (config, lines):
        nodes = json.loads(config.read_text())["nodes"]
        config.write_text(json.dumps({"nodes": {"0": nodes["0"]}}))
        missing = collect(config, *QUICK)
        skipped = collect(config, *QUICK, "--member", "1=skip")
        assert not changed_zones(lines)
        given = collect(config, *QUICK, "--member", f"1={nodes['1']['query_loc']}")
    assert (missing.returncode, skipped.returncode, given.returncode) == (1, 0, 0)
    assert "--member 1=" in missing.stderr
    assert set(json.loads(missing.stdout)["left_out"]) == {"node 1", "the timing of changes"}
    found = json.loads(given.stdout)
    assert (found["left_out"], list(found["propagation"]["visible_ms"])) == ({}, ["1"])


@pytest.mark.parametrize(
    "option", ["--member=1", "--member=7=skip", "--member=0=skip", "--zone=missing.test"]
)
@pytest.mark.long
def test_a_wrong_member_or_zone_changes_nothing(tmp_path: Path, option: str) -> None:
    with two_nodes(tmp_path) as (config, lines):
        done = collect(config, *QUICK, option)
    assert (done.returncode, done.stdout, changed_zones(lines)) == (1, "", set())
    assert "Traceback" not in done.stderr


@pytest.mark.parametrize(
    ("words", "changed"),
    [(("--zone", "z.test"), {"z.test."}), (("--zone", "8.IP6.arpa"), {"8.ip6.arpa."}),
     (("--zone", "a.test"), set()), (("--rounds", "0"), set())],
)  # fmt: skip
@pytest.mark.long
def test_it_changes_the_zone_that_it_is_given_and_names_it(
    tmp_path: Path, words: tuple[str, ...], changed: set[str]
) -> None:
    zones = {"8.ip6.arpa.": "-", "a.test.": "secondary, serial 1 there", "b.test.": "-",
             "c.test.": "block-list", "z.test.": "console"}  # fmt: skip
    with two_nodes(tmp_path, zones) as (config, lines):
        policy = {"recursion": {"policy": {"zones": [{"name": "b.test"}]}}}
        config.write_text(json.dumps(json.loads(config.read_text()) | policy))
        done = collect(config, *QUICK, *words)
    assert (done.returncode, changed_zones(lines)) == (0, changed), done
    assert all(zone.rstrip(".") in done.stderr for zone in changed)
    assert bool(json.loads(done.stdout)["left_out"]) == (not changed)


@pytest.mark.long
def test_it_queries_an_ordinary_zone_and_changes_none_of_them(tmp_path: Path) -> None:
    zones = {"8.ip6.arpa.": "-", "a.test.": "secondary, serial 1 there", "b.test.": "-",
             "c.test.": "block-list", "z.test.": "console"}  # fmt: skip
    with two_nodes(tmp_path, zones) as (config, lines):
        policy = {"recursion": {"policy": {"zones": [{"name": "b.test"}]}}}
        config.write_text(json.dumps(json.loads(config.read_text()) | policy))
        found = json.loads(collect(config, *QUICK).stdout)
    assert found["tests"][0]["question"].startswith("z.test.")
    assert changed_zones(lines) == {found["propagation"]["zone"]}
    assert changed_zones(lines).isdisjoint(zones)


@pytest.mark.long
def test_a_rate_limit_is_reported(tmp_path: Path) -> None:
    def truncated(query: bytes) -> bytes:
        return query[:2] + b"\x82\x00" + query[4:]

    with two_nodes(tmp_path) as (config, _), nameserver(truncated) as (host, port):
        done = collect(config, "--seconds=0.2", "--rounds=0", f"--member=1={host}:{port}")
    assert "rate_limit.exempt" in done.stderr


@pytest.mark.long
def test_the_default_node_is_the_first_that_runs_on_this_machine(tmp_path: Path) -> None:
    with two_nodes(tmp_path) as (config, _):
        (tmp_path / "data" / "node-0").rename(tmp_path / "data" / "node-1")
        done = collect(config, *QUICK)
    assert (done.returncode, json.loads(done.stdout)["node"]) == (0, "1")


def test_the_table_fits_80_columns_with_the_longest_node_id() -> None:
    text = load_table([LoadTest(2, "X" * 32, "example.com. MX", LoadResult(1.0, [1.5], 10**6))])
    assert max(map(len, text.splitlines())) <= 80
    assert text.count("X") == 32
