"""Clusters as fixtures."""

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.newcomer import Newcomer
from tests.end_to_end.resetting import reset

ClusterOf = Callable[..., Cluster]


@pytest.fixture()
def cluster_of(tmp_path: Path) -> Iterator[ClusterOf]:
    """A maker of clusters in this test's folder; each is stopped afterwards, and must stop."""
    made: list[Cluster] = []

    def make(name: str = "cluster", **options: object) -> Cluster:
        made.append(Cluster(tmp_path / name, **options))  # type: ignore[arg-type]
        return made[-1]

    yield make
    _stop_all(made)


@pytest.fixture(scope="module")
def three(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """Three running nodes with zf0 to zf2, shared by the tests of one module."""
    cluster = Cluster(tmp_path_factory.mktemp("three"))
    try:
        cluster.start_all()
        yield cluster
    finally:
        cluster.stop()


@pytest.fixture(scope="module")
def three_by_two(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """Three running nodes with two workers each: which worker answers is up to the kernel."""
    cluster = Cluster(tmp_path_factory.mktemp("three"), workers=2)
    try:
        cluster.start_all()
        yield cluster
    finally:
        cluster.stop()


@pytest.fixture(scope="module")
def shared_newcomer(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Newcomer]:
    """The node behind `newcomer`."""
    made = Newcomer(tmp_path_factory.mktemp("newcomer"))
    try:
        made.cluster.start_all(zones=False)
        yield made
    finally:
        made.cluster.stop()


@pytest.fixture
def newcomer(shared_newcomer: Newcomer) -> Newcomer:
    """A running node without zones, accounts and settings."""
    reset(shared_newcomer.cluster)
    return shared_newcomer


def _stop_all(made: list[Cluster]) -> None:
    complaints = []
    for cluster in made:
        try:
            cluster.stop()
        except AssertionError as error:
            complaints.append(str(error))
    assert not complaints, "\n".join(complaints)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Iterator[object]:
    """Show the tail of every node's output with a failed test."""
    report = yield
    if report.failed:
        for value in getattr(item, "funcargs", {}).values():
            if isinstance(value, Cluster):
                _attach(report, value)
        # a maker of clusters keeps its list in its closure
        maker = getattr(item, "funcargs", {}).get("cluster_of")
        for cell in getattr(maker, "__closure__", None) or ():
            for value in cell.cell_contents if isinstance(cell.cell_contents, list) else ():
                _attach(report, value)
    return report


def _attach(report: pytest.TestReport, cluster: Cluster) -> None:
    for n, process in cluster.processes.items():
        for name, lines in (("stdout", process.out), ("stderr", process.err)):
            text = "\n".join(lines.since(max(0, lines.position() - 25)))
            report.sections.append((f"node {n} {name} (last lines)", text))
