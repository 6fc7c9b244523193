"""deploy/monitoring: its alerts and its dashboard use metrics that exist."""

import json
import re
import subprocess
from pathlib import Path

import pytest

from tests.interfaces.fake_node import FakeNode
from tests.interfaces.http.pages import full_page, series

ROOT = Path(__file__).resolve().parents[2]
MONITORING = ROOT / "deploy" / "monitoring"
GUIDE = ROOT / "docs/guides/monitoring.md"
REFERENCE = ROOT / "docs/reference/monitoring.md"


def queries() -> list[str]:
    """Return the queries of the dashboard, with values for its variables."""
    panels = json.loads((MONITORING / "dashboard.json").read_text())["panels"]
    found = [target["expr"] for panel in panels for target in panel.get("targets", ())]
    return [query.replace("$__rate_interval", "5m") for query in found]


@pytest.fixture
def produced(tmp_path):
    """The names of all series that a node can produce."""
    node = FakeNode(tmp_path)
    names = {name for name, *_ in series(full_page(node.status()))}
    node.close()
    return names


@pytest.mark.parametrize(
    "file", [*sorted(MONITORING.iterdir()), GUIDE, REFERENCE], ids=lambda at: at.name
)
def test_every_metric_that_a_file_names_is_produced(file, produced):
    named = set(re.findall(r"dns_node_\w+", file.read_text()))
    # A histogram goes by the name of its family.
    unknown = {name for name in named if not {name, f"{name}_bucket"} & produced}
    assert not unknown, f"{file.name}: no node produces {sorted(unknown)}"


def test_the_document_lists_every_alert():
    alerts = re.findall(r"alert: (\w+)", (MONITORING / "alerts.yml").read_text())
    assert sorted(alerts) == sorted(set(re.findall(r"DnsNode\w+", REFERENCE.read_text())))


def test_the_panels_of_the_dashboard_do_not_overlap():
    panels = json.loads((MONITORING / "dashboard.json").read_text())["panels"]
    places = [panel["gridPos"] for panel in panels]
    cells = [(x, y) for at in places for x in range(at["x"], at["x"] + at["w"])
             for y in range(at["y"], at["y"] + at["h"])]  # fmt: skip
    assert len(cells) == len(set(cells)) and max(x for x, _ in cells) < 24
    assert len({panel["id"] for panel in panels}) == len(panels)


@pytest.mark.needs("promtool")
@pytest.mark.parametrize("words", [
    ("test", "rules", "alerts_test.yml"), ("check", "config", "prometheus.yml"),
])  # fmt: skip
def test_promtool_accepts_the_alerts_and_the_example(words):
    promtool(*words, cwd=MONITORING)


@pytest.mark.needs("promtool")
def test_promtool_accepts_the_queries_of_the_dashboard(tmp_path):
    rules = [{"record": f"query_{n}", "expr": query} for n, query in enumerate(queries())]
    file = tmp_path / "queries.yml"
    file.write_text(json.dumps({"groups": [{"name": "dashboard", "rules": rules}]}))
    promtool("check", "rules", str(file), cwd=tmp_path)


def promtool(*words: str, cwd: Path) -> None:
    """Run promtool, and fail with what it says if it finds a fault."""
    ran = subprocess.run(["promtool", *words], cwd=cwd, capture_output=True, text=True)
    assert ran.returncode == 0, ran.stdout + ran.stderr
