"""Only `system/world.py` reaches the clocks, randomness, threads and the global reactor, and only
the entry point of a process creates a `World`. Otherwise a simulation could not control a node."""

import ast
import re
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

PACKAGE = Path(__file__).resolve().parents[1] / "dns_node"

EXEMPT = {
    "__main__.py": "the entry point of the command line",
    "interfaces/console/line_editor.py": "serves a real terminal",
    "system/helper_process.py": "part of the real world",
    "system/monotonic_reactor.py": "part of the real world",
    "system/sockets.py": "waits for a foreign program to release a port",
    "system/world.py": "the real world",
}

REPLACEMENTS = {
    r"time\.(time|monotonic|perf_counter|thread_time|process_time|clock_gettime|sleep)(_ns)?"
    r"|datetime\.\w+\.(now|utcnow|today)": "world.clock",
    r"os\.urandom|secrets\.(?!compare_digest)\w+|random\.(?!Random$)\w+|uuid\.uuid[14]"
    r"|cryptography\..*\.(ec\.generate_private_key|generate|generate_key|random_serial_number)": (
        "world.rng"
    ),
    r"threading\.(Thread|Timer|Event|Condition|\w*Semaphore|Barrier)|queue\.\w*Queue"
    r"|concurrent\.futures\.(Future|\w+Executor|wait|as_completed)"
    r"|asyncio\.(run|new_event_loop)|socket\.create_connection"
    r"|dns_node\.system\.(process\.start_helper|forking\.start_child)": "a method of the world",
    r"twisted\.internet\.reactor": "the reactor that the caller has",
    r"twisted\.internet\.threads\.deferToThread": "run_in_pool",
}


def imported_names(tree: ast.AST) -> dict[str, str]:
    """Return the dotted name for which each imported name stands."""
    names = {}
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            names |= {each.asname or each.name: each.name for each in node.names}
        elif isinstance(node, ast.ImportFrom):
            names |= {each.asname or each.name: f"{node.module}.{each.name}" for each in node.names}
    return names


def running_code(node: ast.AST) -> Iterator[ast.AST]:
    """Yield the nodes of a tree, except annotations and the entry point."""
    if isinstance(node, ast.If) and ast.unparse(node.test) == "__name__ == '__main__'":
        return
    yield node
    for field, value in ast.iter_fields(node):
        for child in value if isinstance(value, list) else [value]:
            if isinstance(child, ast.AST) and field not in ("annotation", "returns"):
                yield from running_code(child)


def dotted_name(node: ast.AST, names: dict[str, str]) -> str:
    """Return what an expression names, if it begins with an imported name; otherwise ''."""
    if isinstance(node, ast.Attribute):
        return (owner := dotted_name(node.value, names)) and f"{owner}.{node.attr}"
    return names.get(node.id, "") if isinstance(node, ast.Name) else ""


def violations(source: str) -> Iterator[str]:
    """Yield "LINE: advice" for each place where *source* bypasses the world."""
    tree = ast.parse(source)
    names = imported_names(tree)
    for node in running_code(tree):
        if name := dotted_name(node, names):
            for pattern, replacement in REPLACEMENTS.items():
                if re.fullmatch(pattern, name):
                    yield f"{node.lineno}: use {replacement} instead of {name}"
        match node:
            case ast.Call(function, []) if dotted_name(function, names) in (
                "random.Random",
                "dns_node.system.world.World",
            ):
                yield f"{node.lineno}: take this as an argument"
            case ast.Attribute(owner, "running") if ast.unparse(owner).endswith("reactor"):
                yield f"{node.lineno}: don't ask whether the reactor runs"


def violations_in(folder: Path) -> list[str]:
    """Return the violations of all modules in *folder* that are not exempt."""
    return [
        f"{path.relative_to(PACKAGE.parent)}:{each}"
        for path in sorted(folder.rglob("*.py"))
        if not str(path.relative_to(PACKAGE)).startswith(tuple(EXEMPT))
        for each in violations(path.read_text(encoding="utf-8"))
    ]


def test_a_node_gets_its_world_as_arguments():
    assert not (found := violations_in(PACKAGE)), "\n".join(found)


@pytest.mark.parametrize(
    ("source", "is_allowed"),
    [
        ("import time; time.gmtime(seconds)", True),
        ("import time\ndef wait(seconds=time.monotonic): ...", False),
        ("from time import thread_time as spent; spent()", False),
        ("from datetime import datetime; datetime.now()", False),
        ("import random; random.Random(seed)", True),
        ("import random; random.Random()", False),
        ("import threading; done: threading.Event = world.new_event()", True),
        ("import threading; threading.Event()", False),
        ("def wait():\n  from twisted.internet import reactor\n  reactor.callLater(1, f)", False),
        ("if self._reactor.running: pass", False),
        ("from dns_node.system.world import World; World()", False),
        ("from dns_node.system.world import World\nif __name__ == '__main__': main(World())", True),
    ],
)
def test_the_rule_tells_arguments_from_direct_use(source, is_allowed):
    assert (not list(violations(source))) == is_allowed


if __name__ == "__main__":
    print(*(each for folder in sys.argv[1:] for each in violations_in(PACKAGE / folder)), sep="\n")
