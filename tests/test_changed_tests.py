"""Which files `scripts/test --changed` finds, and which tests it selects for them."""

import subprocess
from pathlib import Path

import pytest

from scripts.lib.changed_tests import (
    NEAREST_MODULES,
    PROJECT_RULES,
    QUICK_MODULES,
    changed_files,
    main,
    select,
)

PROJECT = {
    "dns_node/fruit/apple.py": "",
    "dns_node/fruit/pip.py": "",
    "dns_node/oven/pie.py": "from dns_node.fruit import (\n    apple,\n    pip,\n)",
    "dns_node/unused.py": "",
    "tests/plates.py": "",
    "tests/fruit/test_apple.py": "import dns_node.fruit.apple",
    "tests/table/test_dinner.py": "import dns_node.oven.pie, dns_node.gone, tests.plates",
    "tests/test_menu.py": 'ROOT / "scripts/cook", HERE / "recipes"',
    "tests/test_feast.py": "pytestmark = [pytest.mark.slow, pytest.mark.soak]\n",
}
RULES = {Path("tests", name) for names in PROJECT_RULES.values() for name in names}


def write(name: str, text: str = "changed") -> None:
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_text(text)


def git(*commands: str) -> None:
    options = "-c user.name=test -c user.email=test@example.com -c commit.gpgsign=false"
    for command in commands:
        subprocess.run(f"git {options} {command}".split(), check=True)


def selected(*changed: str) -> set[str]:
    selection = select([Path(name) for name in changed])
    return {test.stem for test in {*selection.nearest, *selection.quick} - RULES}


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name, text in PROJECT.items():
        write(name, text)


@pytest.mark.parametrize(
    ("changed", "tests"),
    [
        ("dns_node/fruit/pip.py", {"test_apple", "test_dinner"}),
        ("dns_node/gone.py", {"test_dinner"}),
        ("tests/plates.py", {"test_dinner"}),
        ("tests/table/conftest.py", {"test_dinner"}),
        ("tests/test_menu.py", {"test_menu"}),
        ("tests/test_gone.py", set()),
        ("tests/recipes/pie.txt", {"test_menu"}),
        ("scripts/cook", {"test_menu"}),
    ],
)
def test_a_file_selects_the_tests_that_use_it(changed, tests):
    assert selected(changed) == tests


def test_a_widely_imported_module_selects_few_tests_and_crowds_out_no_other_file():
    for number in range(100):
        write(f"tests/fruit/test_{number}.py", "import dns_node.fruit.apple")
    tests = selected("dns_node/fruit/apple.py", "scripts/cook")
    assert {"test_apple", "test_menu"} <= tests
    assert len(tests) <= NEAREST_MODULES + QUICK_MODULES


@pytest.mark.parametrize("name", ["dns_node/unused.py", "tests/test_feast.py"])
def test_code_without_a_selected_test_is_reported(name):
    assert list(select([Path(name), Path("tests/plates.py")]).untested) == [Path(name)]


@pytest.mark.parametrize(
    ("changed", "tests"),
    [
        ("features/key_values/actions.py", {"test_rights", "test_refusals"}),
        ("features/serving/verbs.py", {"test_json_session", "test_grammar", "test_lines"}),
        ("config/acme_section.py", {"test_keys", "test_topics", "test_environment"}),
    ],
)
def test_a_declaration_selects_the_tests_that_check_all_of_its_kind(monkeypatch, changed, tests):
    monkeypatch.chdir(Path(__file__).parents[1])
    assert tests <= selected(f"dns_node/{changed}")


def test_a_document_selects_the_checks_of_documents():
    assert Path("tests/test_documents.py") in select([Path("docs/a.md")]).quick
    assert all((Path(__file__).parents[1] / test).exists() for test in RULES)


@pytest.mark.needs("git")
@pytest.mark.parametrize("branch", ["switch -c work", "switch -c work --track main"])
def test_all_that_differs_from_the_upstream_branch_counts_as_changed(branch):
    git("init -b main", "add .", "commit -m first", branch)
    assert changed_files() == []
    git("mv tests/plates.py tests/bowls.py", "commit -m second", "rm dns_node/unused.py")
    write("dns_node/oven/pie.py")
    write("new file")
    names = {path.name for path in changed_files()}
    assert names == {"plates.py", "bowls.py", "unused.py", "pie.py", "new file"}


@pytest.mark.needs("git")
@pytest.mark.parametrize(
    ("name", "checks"), [("native/a.rs", {"rust"}), ("web/a.tsx", {"page"}), ("web/a.md", set())]
)
def test_other_languages_select_their_own_checks(tmp_path_factory, name, checks):
    git("init -b main", "add .", "commit -m first")
    write(name)
    results = tmp_path_factory.mktemp("results")
    main(results)
    assert {path.name for path in results.iterdir()} - {"arguments", "notes"} == checks
