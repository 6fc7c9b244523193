"""What the documents say is so: their tables, links, paths, keys and examples."""

import json
import re
from pathlib import Path

import pytest

from dns_node.config.load import parse_settings
from dns_node.config.shared_settings import ALL
from dns_node.features.settings.list_edits import VIEW_KEYS
from scripts.lib import reference

ROOT = Path(__file__).resolve().parents[1]
DESIGN_NOTES = [*sorted((ROOT / "dns_node").rglob("DESIGN.md")), ROOT / "web" / "DESIGN.md"]
DOCUMENTS = sorted([*DESIGN_NOTES, *ROOT.glob("*.md"), *(ROOT / "docs").rglob("*.md"),
                    *(ROOT / "tests").rglob("*.md"), *(ROOT / "scripts").rglob("*.md"),
                    ROOT / "metrics" / "README.md"])  # fmt: skip
FOLDERS = "docs|scripts|metrics|zone-files|tests|deploy|native"
ROOMS = "|".join(path.name for path in (ROOT / "dns_node").iterdir() if path.is_dir())
PATH = re.compile(rf"`((?:{FOLDERS}|dns_node|{ROOMS})/[\w./-]+)`")
CITATION = re.compile(r'(?:"([^"\n]+)" in )?\b(docs/[\w./-]+\.md)(?:#([\w-]+))?')
NODES = {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}}
LISTS = {name for name, setting in ALL.items() if setting.shape.is_list} | {
    name for name, key in VIEW_KEYS.items() if key["shape"].is_list
}
SET_AS_A_WHOLE = {
    "auto_zones.name_servers": "adding would keep the default, localhost",
}
"""The lists that examples may replace, and why."""

each_document = pytest.mark.parametrize(
    "document", DOCUMENTS, ids=lambda path: str(path.relative_to(ROOT))
)


@each_document
def test_every_link_leads_somewhere(document):
    missing = []
    for target, anchor in re.findall(r"\]\((?!\w+:)([^)#]*)#?([^)]*)\)", document.read_text()):
        page = document.parent / target if target else document
        if not page.exists() or (anchor and anchor not in anchors_of(page)):
            missing.append(f"{target}#{anchor}")
    assert not missing, f"{document.name} links to {missing}"


def test_every_page_and_section_that_the_product_cites_exists():
    folders = ("deploy", "dns_node", "metrics", "scripts", "web/src")
    missing = []
    for path in (path for folder in folders for path in (ROOT / folder).rglob("*")):
        if not path.is_file() or path.suffix in (".pyc", ".so"):
            continue
        for heading, name, anchor in CITATION.findall(path.read_text(errors="replace")):
            page, wanted = ROOT / name, anchor or anchor_of(heading)
            if not page.exists() or (wanted and wanted not in anchors_of(page)):
                missing.append(f"{path.relative_to(ROOT)} cites {name}#{wanted}")
    assert not missing


def anchor_of(heading):
    return re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")


def anchors_of(page):
    """Return the anchors that GitHub gives to the headings of *page*."""
    text = re.sub(r"```.*?```", "", page.read_text(), flags=re.DOTALL)
    headings = re.findall(r"^#+ (.*)$", text, re.MULTILINE)
    return set(map(anchor_of, headings))


@each_document
def test_every_path_and_module_that_a_document_names_exists(document):
    named = PATH.findall(ours_in(document))
    missing = [
        name
        for name in named
        if not ((ROOT / name).exists() or (ROOT / "dns_node" / name).exists())
    ]
    assert not missing, f"{document.name} names {missing}"


@each_document
def test_every_key_that_a_document_names_exists(document):
    known = set(re.findall(r"`([\w.]+)`", "\n".join([*reference.keys(), *reference.settings()])))
    sections = {key.partition(".")[0] for key in known if "." in key}
    named = re.findall(rf"`((?:{'|'.join(sections)})\.[a-z_.]+)`", ours_in(document))
    missing = {key for key in named if not any(f"{each}.".startswith(f"{key}.") for each in known)}
    missing -= {"acme.pem", "cluster.keys"}  # files
    assert not missing, f"{document.name} names {missing}"


def ours_in(document):
    """Return the text of *document* without the cells that name other programs' keys."""
    text = document.read_text()
    if document.name == "other-servers.md":
        return re.sub(r"^\|.* \| ", "", text, flags=re.MULTILINE)
    return text


@each_document
def test_every_example_of_a_configuration_is_good(document):
    for example in re.findall(r"```json\n(.*?)```", document.read_text(), re.DOTALL):
        whole = example if example.startswith("{") else f"{{{example}}}"
        parse_settings({"nodes": NODES, **json.loads(whole)}, base_dir="/base")


@each_document
def test_no_example_replaces_a_list_that_the_reader_may_have_filled(document):
    command = r"(?:SETTINGS|VIEW\s+set\s+\S+)\s+([a-z0-9_.]+)[ =](?!add\b|remove\b|default\b)"
    replaced = LISTS.intersection(re.findall(command, document.read_text())) - set(SET_AS_A_WHOLE)
    assert not replaced, f'write "add" after {replaced} in {document.name}'


def test_the_index_links_to_every_page():
    docs = ROOT / "docs"
    linked = set(re.findall(r"\]\(([^)#]+)", (docs / "README.md").read_text()))
    assert {str(page.relative_to(docs)) for page in docs.rglob("*.md")} - linked == {"README.md"}


def test_the_architecture_links_to_all_design_notes():
    linked = re.findall(r"\]\(([^)#]+)", (ROOT / "ARCHITECTURE.md").read_text())
    assert set(DESIGN_NOTES) <= {ROOT / target for target in linked}


def test_every_source_file_that_a_design_note_or_a_package_docstring_names_exists():
    package = ROOT / "dns_node"
    missing = [
        f"{note.relative_to(ROOT)} names {name}"
        for note in [*DESIGN_NOTES, *package.rglob("__init__.py")]
        for name in re.findall(r"`([\w/]+\.(?:py|rs|ts))`", note.read_text())
        if not any((folder / name).exists() for folder in (note.parent, package, ROOT))
    ]
    assert not missing


def test_the_first_screen_of_the_readme_runs_and_tests_the_project():
    first_screen = (ROOT / "README.md").read_text().splitlines()[:24]
    assert {"./scripts/cluster", "./scripts/test"} <= {line.split(" ")[0] for line in first_screen}


def test_the_readme_is_one_screen_before_its_links():
    before_links = (ROOT / "README.md").read_text().partition("## Documentation")[0]
    assert len(before_links.splitlines()) <= 60


def test_the_units_use_options_and_statuses_that_exist():
    from dns_node import __main__ as command_line
    from dns_node.config.option_parser import EXIT_USAGE

    for unit in (ROOT / "deploy").glob("*.service"):
        text = unit.read_text()
        statuses = f"{EXIT_USAGE} {command_line.EXIT_CONFIGURATION}"
        assert f"RestartPreventExitStatus={statuses}" in text
        assert "Type=notify" in text
