"""The order of the packages, and what pure code may know.  Each failure says what to do."""

import ast
import functools
import re
from graphlib import CycleError, TopologicalSorter
from pathlib import Path

import pytest

from dns_node.system.gc_pauses import without_collection

ROOT = Path(__file__).resolve().parents[1]
PACKAGE = ROOT / "dns_node"
MODULES = sorted(PACKAGE.rglob("*.py"))

ORDER = (
    "version", "diagnostics", "build_notes", "_native", "native_module", "wire", "config", "system",
    "dns", "store", "cluster", "query_log", "control", "transports", "transfers", "resolver",
    "service", "features", "interfaces", "integrations", "processes", "cli", "__main__",
)  # fmt: skip
"""A module may import its own package and those before it."""

PURE = {"wire", "dns", "config", "store", "resolver", "transfers", "cluster"}
"""Packages that get time, randomness and octets as arguments, except for those in `SHELLS`."""

WORLDLY = {"lmdb", "OpenSSL", "pysyncobj", "select", "socket", "subprocess", "threading", "time",
           "twisted"}  # fmt: skip

SHELLS = {
    "config": "budget",
    "resolver/cache": "shared_cache_link",
    "resolver/upstreams": "datagrams doq_client faults named_servers outgoing_queries "
    "shared_queries "
    "own_addresses random_numbers streams",
    "resolver/feeds": "*",
    "resolver/pipeline": "*",
    "transfers": "certificate client",
    "store": "audit audit_process backup_file cached_ttls checksums cut_file "
    "garbage generation geo_copy growing_map lmdb_snapshot "
    "outcomes private_files reader reseed rewind schema shared_store space tallies transaction "
    "write_behind write_buffer writer",
    "cluster/replication": "applier cluster_log executor journal journal_check journal_disk "
    "journal_repair leader_calls storage_monitor "
    "peer_faults proposer raft read_index recovery_journal replica sequencer staging write_ahead",
    "cluster/members": "any_address found_or_join founding_secret identity join join_options "
    "leader_exchange link_sockets local_member member_changes membership_driver new_cluster_keys "
    "node_key peer_connection peer_dialers peer_links side_channel side_connections snapshot "
    "snapshot_progress tcp_info key_exchange",
}
"""Modules that face clocks, sockets, threads and disks, by folder."""

UNSAFE = {"pickle", "_pickle", "cPickle", "marshal", "shelve", "dill", "cloudpickle", "joblib",
          "dbm", "xmlrpc"}  # fmt: skip
"""What makes code of octets, or stands on what does."""


@functools.cache
def name_of(path: Path) -> str:
    """``store/writer`` for dns_node/store/writer.py."""
    return str(path.relative_to(PACKAGE).with_suffix("")).removesuffix("/__init__")


def place_of(name: str) -> int:
    """The position in `ORDER` of the package that contains the module *name*."""
    package = name.split("/")[0]
    assert package in ORDER, f"put {package} into ORDER, after the packages that it needs"
    return ORDER.index(package)


@functools.cache
def nodes_of(source: str) -> list[ast.AST]:
    """Return the syntax nodes of *source* that the rules look at."""
    kinds = {ast.Import, ast.ImportFrom, ast.Attribute, ast.Call, ast.AnnAssign}
    with without_collection():
        return [node for node in ast.walk(ast.parse(source)) if type(node) in kinds]


@pytest.fixture(scope="module", autouse=True)
def syntax_trees_are_freed():
    yield
    nodes_of.cache_clear()


@functools.cache
def imports_of(path: Path) -> tuple[tuple[int, str], ...]:
    """Return (line, dotted name) of every import, wherever it stands, those for types too."""
    found: list[tuple[int, str]] = []
    for node in nodes_of(path.read_text(encoding="utf-8")):
        if isinstance(node, ast.Import):
            found += [(node.lineno, alias.name) for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            names = [f"{node.module}.{alias.name}" for alias in node.names]
            found += [(node.lineno, n) for n in names if path_of(n).exists()] or [
                (node.lineno, node.module or "")
            ]
    return tuple(found)


def imports_by_name(path: Path) -> list[tuple[int, str]]:
    """Return (line, dotted name) of the modules that *path* may pass to importlib."""
    if not any(imported == "importlib" for _, imported in imports_of(path)):
        return []
    return [
        (number, name)
        for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), 1)
        for name in re.findall(r'"(dns_node[\w.]+)"', line)
        if path_of(name).is_file()
    ]


@functools.cache
def path_of(dotted: str) -> Path:
    """The file or folder of a module of ours."""
    path = ROOT / dotted.replace(".", "/")
    return path if path.is_dir() else path.with_suffix(".py")


def is_pure(path: Path) -> bool:
    """Whether a module must get the world's values as arguments."""
    folder, _, module = name_of(path).rpartition("/")
    shells = SHELLS.get(folder, "").split()
    return name_of(path).split("/")[0] in PURE and module not in shells and "*" not in shells


def test_a_module_imports_its_own_package_and_those_before_it():
    broken = []
    for path in MODULES:
        if name_of(path) == "__init__":
            continue
        own = place_of(name_of(path))
        for line, imported in (*imports_of(path), *imports_by_name(path)):
            if imported.startswith("dns_node."):
                place = place_of(imported.removeprefix("dns_node.").replace(".", "/"))
                if place > own:
                    broken.append(
                        f"{path.relative_to(ROOT)}:{line} imports {imported}, and {ORDER[place]} "
                        f"comes after {ORDER[own]}. Hand the value in as an argument, or move what "
                        "both need into an earlier package."
                    )
    assert not broken, "\n".join(broken)


def documented_orders() -> dict[str, list[str]]:
    """Return the order of the folders in each package, from the table in ARCHITECTURE.md."""
    text = (ROOT / "ARCHITECTURE.md").read_text(encoding="utf-8")
    rows = re.findall(r"^\| `([\w/]+)/` \| ([\w, ]+) \|$", text, re.MULTILINE)
    return {package: folders.split(", ") for package, folders in rows}


def test_the_documented_orders_list_all_folders():
    folders: dict[str, set[str]] = {}
    for path in PACKAGE.glob("*/*/**/__init__.py"):
        package, _, folder = name_of(path).rpartition("/")
        folders.setdefault(package, set()).add(folder)
    documented = {package: set(order) for package, order in documented_orders().items()}
    expected = {package: names for package, names in folders.items() if len(names) > 1}
    del expected["features"]
    assert documented == expected, "Update the table of folders in ARCHITECTURE.md."


def test_a_folder_imports_only_the_folders_before_it():
    broken = [
        f"{path.relative_to(ROOT)}:{line} imports {imported}, and {later} comes after {folder}."
        for package, order in documented_orders().items()
        for place, folder in enumerate(order)
        for path in (PACKAGE / package / folder).rglob("*.py")
        for line, imported in imports_of(path)
        for later in order[place + 1 :]
        if f"{imported}.".replace(".", "/").startswith(f"dns_node/{package}/{later}/")
    ]
    hint = "Move what both need into the earlier folder, or change the order in ARCHITECTURE.md."
    assert not broken, "\n".join([*broken, hint])


def test_the_documented_levels_are_those_that_the_features_need():
    documented, level = {}, 0
    text = (ROOT / "ARCHITECTURE.md").read_text(encoding="utf-8").partition("```\nlevel\n")[2]
    for number, feature in re.findall(r"^(\d*) +(\w+)/", text.partition("```")[0], re.MULTILINE):
        documented[feature] = level = int(number or level)
    needs = {
        folder.parent.name: {
            imported.split(".")[2]
            for path in folder.parent.rglob("*.py")
            for _, imported in imports_of(path)
            if imported.startswith("dns_node.features.")
        }
        - {folder.parent.name}
        for folder in PACKAGE.glob("features/*/__init__.py")
    }
    levels: dict[str, int] = {}
    for feature in TopologicalSorter(needs).static_order():
        levels[feature] = 1 + max((levels[each] for each in needs[feature]), default=0)
    assert documented == levels, "Update the levels of the features in ARCHITECTURE.md."


def test_no_modules_import_each_other_in_a_circle():
    graph = {
        name_of(path): {
            name_of(path_of(imported))
            for _, imported in imports_of(path)
            if imported.startswith("dns_node.") and path_of(imported).suffix
        }
        for path in MODULES
    }
    try:
        TopologicalSorter(graph).prepare()
    except CycleError as error:
        circle = " is imported by ".join(error.args[1])
        raise AssertionError(
            f"{circle}. Move what both need into a module of its own, or hand it in as an argument."
        ) from None


@pytest.mark.parametrize(
    "libraries, modules, hint",
    [
        (
            WORLDLY,
            [path for path in MODULES if is_pure(path)],
            "Take the time, the octets or the transaction as an argument: what "
            "is applied must be the same on every node. If the module really faces the world, list "
            "it in SHELLS.",
        ),
        (
            {"pysyncobj"},
            [path for path in MODULES if name_of(path) != "cluster/replication/raft"],
            "Only cluster/replication/raft.py knows this library.",
        ),
        (UNSAFE, MODULES, "No pickle is ever loaded: use msgspec."),
    ],
    ids=["pure code", "pysyncobj", "pickle"],
)
def test_some_libraries_are_not_imported(libraries, modules, hint):
    broken = [
        f"{path.relative_to(ROOT)}:{line} imports {imported}"
        for path in modules
        for line, imported in imports_of(path)
        if imported.split(".")[0] in libraries
    ]
    assert not broken, "\n".join([*broken, hint])


def is_reactor(node: ast.expr) -> bool:
    """Whether *node* is a name like ``reactor`` or ``self._reactor``."""
    name = node.attr if isinstance(node, ast.Attribute) else getattr(node, "id", "")
    return name.lower().endswith("reactor")


def reactor_intrusions(source: str) -> list[int]:
    """Return the lines of *source* that change an attribute of the reactor or use a private one."""
    lines = []
    for node in nodes_of(source):
        match node:
            case ast.Attribute(owner, name, context) if is_reactor(owner):
                if name.startswith("_") or not isinstance(context, ast.Load):
                    lines.append(node.lineno)
            case ast.Call(ast.Name("setattr" | "delattr" | "vars"), [owner, *_]):
                if is_reactor(owner):
                    lines.append(node.lineno)
            case ast.Call(ast.Name("getattr"), [owner, ast.Constant(str(name)), *_]):
                if is_reactor(owner) and name.startswith("_"):
                    lines.append(node.lineno)
    return lines


def test_the_reactor_is_used_only_through_its_public_interface():
    broken = [
        f"{path.relative_to(ROOT)}:{line} changes the reactor, or uses a private name of it"
        for path in MODULES
        for line in reactor_intrusions(path.read_text(encoding="utf-8"))
    ]
    assert not broken, "\n".join([*broken, "Use the methods of twisted.internet.interfaces."])


@pytest.mark.parametrize(
    ("source", "is_allowed"),
    [
        ("self._reactor.callLater(0, step)", True),
        ("self._reactor = reactor", True),
        ("reactor.seconds = time.monotonic", False),
        ("reactor.timeout, reactor.doIteration = timeout, poll", False),
        ("self._reactor._poller.poll(0)", False),
        ("setattr(reactor, name, value)", False),
        ("getattr(reactor, '_selectables')", False),
    ],
)
def test_the_rule_about_the_reactor_tells_use_from_intrusion(source, is_allowed):
    assert (not reactor_intrusions(source)) == is_allowed


def test_only_the_query_path_writes_past_the_reactor():
    importers = {
        name_of(path)
        for path in MODULES
        if any(imported == "dns_node.transports.sending" for _, imported in imports_of(path))
    }
    query_path = "transports/", "resolver/upstreams/streams"
    outside = sorted(name for name in importers if not name.startswith(query_path))
    assert not outside, f"{', '.join(outside)}: call transport.write instead."


def overwritten_callbacks(sources: dict[str, str]) -> list[str]:
    """Return ``name:line`` for each place in *sources* that assigns another object's callback.

    A callback is a public attribute that a class assigns or declares, and that the class either
    calls or annotates as Callable.  Attributes are matched by name, so a name that is also
    annotated as data somewhere does not count.
    """
    callbacks: set[str] = set()
    data: set[str] = set()
    assignments = []
    for name, source in sources.items():
        stored, called = set(), set()
        for node in nodes_of(source):
            match node:
                case ast.Attribute(ast.Name("self"), attribute, ast.Store()):
                    stored.add(attribute)
                case ast.Attribute(_, attribute, ast.Store()) if not attribute.startswith("_"):
                    assignments.append((attribute, f"{name}:{node.lineno}"))
                case ast.Call(ast.Attribute(ast.Name("self"), attribute)):
                    called.add(attribute)
                case ast.AnnAssign(ast.Attribute(_, attribute) | ast.Name(attribute), kind):
                    if ast.unparse(kind).startswith("Callable"):
                        callbacks.add(attribute)
                    elif ast.unparse(kind) != "Any":
                        data.add(attribute)
        callbacks |= stored & called
    return [place for attribute, place in assignments if attribute in callbacks - data]


def test_no_callback_is_assigned_from_outside_its_object():
    sources = {name_of(path): path.read_text(encoding="utf-8") for path in MODULES}
    del sources["cluster/replication/raft"]  # It adapts pysyncobj, which has no such arguments.
    broken = overwritten_callbacks(sources)
    hint = "Pass the callback to the constructor, or use an Event (cluster/event.py) for listeners."
    assert not broken, "\n".join([*broken, hint])


@pytest.mark.parametrize(
    ("owner", "is_callback"),
    [
        ("self.done: Callable[[], None] = print", True),
        ("done: Callable[[], None] | None = None", True),
        ("self.done = None; self.done()", True),
        ("self.done = False", False),
    ],
)
def test_the_rule_about_callbacks_tells_them_from_data(owner, is_callback):
    found = overwritten_callbacks({"owner": owner, "user": "job.name, job.done = name, done"})
    assert found == (["user:1"] if is_callback else [])


def test_scripts_shows_only_commands():
    files = [path for path in (ROOT / "scripts").glob("[!.]*") if path.is_file()]
    others = [path.name for path in files if path.suffix or not path.stat().st_mode & 0o100]
    assert files
    assert not others, "move modules and data files to scripts/lib"
