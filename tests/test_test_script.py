"""scripts/test, run on a small project: its selections and time limits."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.costs import choose_long
from tests.time_limits import LIMITS_S

ROOT = Path(__file__).parent.parent
PRELUDE = "import pathlib, threading, pytest\ndef test_that_passes(): pass\n"


def run_script(
    home: Path, tests: str, *arguments: str, cores: int = 0, others: dict[str, str] | None = None
) -> subprocess.CompletedProcess[str]:
    """Run scripts/test in a project with these *tests*.  Only pytest is real, and with no *cores*
    it runs in one process.  *others* replace the stand-ins for programs."""
    programs = {
        "dns-node": "",
        "scripts/check-page": "",
        ".venv/bin/cargo": "",
        ".venv/bin/nproc": f"echo {cores}",
        ".venv/bin/python": f'[ "$3" != pytest ] || exec "{sys.executable}" "$@"',
    }
    for name, text in (programs | (others or {})).items():
        (home / name).parent.mkdir(parents=True, exist_ok=True)
        (home / name).write_text(f"#!/bin/sh\n{text}\n")
        (home / name).chmod(0o755)
    (home / "native").mkdir(exist_ok=True)
    for name in "scripts/test", "tests/selection.py", "tests/time_limits.py":
        shutil.copy(ROOT / name, home / name.removeprefix("tests/"))
    (home / "conftest.py").write_text(
        'pytest_plugins = ["xdist.plugin", "pytest_timeout", "time_limits"]\n'
        'pytest_plugins.append("selection")\n'
        'def pytest_addoption(parser): parser.addoption("--hypothesis-profile")\n'
    )
    (home / "test_it.py").write_text(PRELUDE + tests)
    return subprocess.run(
        [home / "scripts/test", *arguments],
        env={"PATH": os.environ["PATH"], "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
        capture_output=True,
        text=True,
    )


@pytest.mark.long
def test_a_test_that_fails_once_fails_the_run(tmp_path):
    tests = "def test_a(): pathlib.Path('tried').exists() or pathlib.Path('tried').touch() or 1 / 0"
    assert run_script(tmp_path, tests, cores=1).returncode == pytest.ExitCode.TESTS_FAILED


@pytest.mark.long
def test_the_checks_end_before_the_tests_begin(tmp_path):
    tests = "def test_a(): assert pathlib.Path('checked').exists()"
    done = run_script(tmp_path, tests, others={"scripts/check-page": "sleep 3; touch checked"})
    assert done.returncode == 0, done.stdout


def test_the_quick_run_takes_the_cheapest_modules_and_one_of_each_folder():
    costs = {"a/1.py": 1, "a/2.py": 2, "a/3.py": 3, "b/1.py": 6, "b/2.py": 7, "b/marked.py": 0}
    assert choose_long(costs, 10) == {"a/3.py", "b/2.py"}


@pytest.mark.long
def test_a_test_or_teardown_that_hangs_fails_and_the_run_goes_on(tmp_path):
    tests = """
@pytest.fixture
def stuck():
    yield
    pathlib.Path("torn down").touch()
    threading.Event().wait()

@pytest.mark.timeout(1)
def test_hangs(stuck): threading.Event().wait()

def test_next(): pathlib.Path("went on").touch()
"""
    assert run_script(tmp_path, tests, "test_it.py").returncode == pytest.ExitCode.TESTS_FAILED
    assert (tmp_path / "torn down").exists() and (tmp_path / "went on").exists()


@pytest.mark.long
def test_a_reactor_that_never_stops_fails_its_test_in_a_parallel_run(tmp_path):
    tests = """
from twisted.internet import reactor

@pytest.mark.timeout(0.5)
def test_hangs(): reactor.run()
"""
    done = run_script(tmp_path, tests, "--numprocesses=1", "--max-worker-restart=0")
    assert done.returncode != 0 and "FAILED test_it.py::test_hangs" in done.stdout


@pytest.mark.long
@pytest.mark.parametrize("check", ["scripts/check-page", ".venv/bin/cargo"])
def test_a_failed_check_fails_the_run(tmp_path, check):
    done = run_script(tmp_path, "", others={check: "echo its finding; exit 7"})
    assert done.returncode == 7 and "its finding" in done.stdout


def write_marked_tests(home: Path, *modules: str) -> None:
    """Write modules with a test for each mark. A test that runs adds a line to the file `ran`."""
    for module in modules:
        (home / f"test_{module}.py").write_text(f"""
import pytest
MARKS = "quick", "long", "soak"
@pytest.mark.parametrize("mark", [pytest.param(m, marks=getattr(pytest.mark, m)) for m in MARKS])
def test(mark): print("{module}-" + mark, file=open("ran", "a"), flush=True)
""")


@pytest.mark.long
def test_the_parts_together_run_each_test_once(tmp_path):
    write_marked_tests(tmp_path, "a", "b", "c")
    for part in "1/2", "2/2":
        assert run_script(tmp_path, "", "--rest", f"--part={part}").returncode == 0
    assert (tmp_path / "ran").read_text().split() == ["a-long", "c-long", "b-long"]


@pytest.mark.long
def test_after_a_change_only_the_nearest_modules_run_their_long_tests(tmp_path):
    write_marked_tests(tmp_path, "a", "b", "c")
    python = f"""
[ "$3" != pytest ] || exec "{sys.executable}" "$@"
[ "$2" = scripts.lib.changed_tests ] || exit 0
printf '%s\\n' test_a.py --nearest=test_a.py test_b.py >"$3/arguments"
echo its note >"$3/notes"
"""
    done = run_script(tmp_path, "", "--changed", others={".venv/bin/python": python})
    assert done.returncode == 0 and done.stdout.endswith("its note\n")
    assert (tmp_path / "ran").read_text().split() == ["a-quick", "a-long", "b-quick"]


def test_every_test_of_this_project_has_a_limit(request):
    assert 0 < float(request.config.getini("timeout")) < min(LIMITS_S.values())
