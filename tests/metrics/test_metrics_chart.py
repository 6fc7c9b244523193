"""The chart shows the figures that were measured."""

from pathlib import Path
from xml.etree import ElementTree

from matplotlib.figure import Figure
from propagation import Propagation
from query_load import LoadResult
from result_chart import draw_latency, draw_propagation, draw_rate, draw_results

from scripts.benchmarks import curve


def texts(svg: Path) -> str:
    """Return the text elements of *svg*, one on each line."""
    return "\n".join(each.text or "" for each in ElementTree.parse(svg).findall(".//{*}text"))


def test_each_node_is_one_line_through_its_runs_with_answers() -> None:
    runs = {1: LoadResult(1.0, [0.001] * 3 + [0.004]), 2: LoadResult(1.0, lost=7),
            4: LoadResult(0.5, [0.002] * 10)}  # fmt: skip
    curves = {"a": dict(reversed(runs.items())), "b": {4: runs[4]}}
    rate, latency = Figure().subplots(1, 2)
    draw_rate(rate, curves)
    draw_latency(latency, curves)
    median, other, slowest, _ = latency.get_lines()
    assert rate.get_lines()[0].get_xydata().tolist() == [[1, 4], [2, 0], [4, 20]]
    assert median.get_xydata().tolist() == [[1, 1], [4, 2]]
    assert slowest.get_xydata().tolist() == [[1, 4], [4, 2]]
    assert median.get_color() == slowest.get_color() != other.get_color()


def test_no_legend_covers_a_panel_or_its_label() -> None:
    curves = {node: {1: LoadResult(1.0, [0.001])} for node in "abcde"}
    figure = Figure(figsize=(11, 4), layout="constrained")
    panels = figure.subplots(1, 3)
    draw_rate(panels[0], curves)
    draw_latency(panels[1], curves)
    draw_propagation(panels[2], "a", Propagation([1.0], {"b": [1.0]}, {"b": 0}, [2.0]))
    figure.draw_without_rendering()
    for axes in panels:
        assert axes.get_legend().get_window_extent().y1 < axes.xaxis.label.get_window_extent().y0


def test_the_chart_names_the_loads_the_losses_and_what_is_left_out(tmp_path: Path) -> None:
    runs = {1: LoadResult(1.0, [0.001]), 48: LoadResult(1.0, [0.002], lost=777)}
    draw_results(str(tmp_path / "c.svg"), {"a": runs}, "a", None, ["node far"])
    assert all(part in texts(tmp_path / "c.svg") for part in ("\n48\n", "777", "node far"))


def test_a_change_that_a_node_missed_is_never_everywhere() -> None:
    axes = Figure().subplots()
    found = Propagation([1, 2, 3, 4], {"b": [8, 0, 2]}, {"b": 1}, everywhere_ms=[9, 2, 5])
    draw_propagation(axes, "a", found)
    acknowledged, everywhere = axes.get_lines()
    assert acknowledged.get_xydata().tolist()[-1] == [4, 100]
    assert everywhere.get_xydata().tolist() == [[0, 0], [2, 25], [5, 50], [9, 75]]


def test_a_node_id_stays_text_even_if_nothing_was_answered(tmp_path: Path) -> None:
    node = r"<a>&$\b$"
    found = Propagation([1.0], {"b": []}, {"b": 1})
    draw_results(str(tmp_path / "c.svg"), {node: {1: LoadResult(1.0, lost=1)}}, node, found)
    assert texts(tmp_path / "c.svg").count(node) == 2


def test_the_chart_of_the_workers_names_each_server(tmp_path: Path) -> None:
    curve.draw({"dns-node": {1: 2e5, 2: 3e5}, "knot": {1: 1e5, 2: 2e5}}, {2}, tmp_path / "w.svg")
    assert {"dns-node", "knot", "linear"} <= set(texts(tmp_path / "w.svg").splitlines())
