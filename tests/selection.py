"""A pytest plugin with the options by which scripts/test selects some of the modules."""

import pytest


def part(text: str) -> slice:
    """Return the slice of all modules that "NUMBER/COUNT" selects. Raises ValueError."""
    number, count = map(int, text.split("/"))
    if not 1 <= number <= count:
        raise ValueError(text)
    return slice(number - 1, None, count)


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the options."""
    parser.addoption("--part", type=part, default="1/1", help="run a part of the modules, as 2/3")
    parser.addoption("--nearest", action="append", default=[], help="mark a module as `nearest`")


def pytest_itemcollected(item: pytest.Item) -> None:
    """Mark a test before the option -m selects."""
    if item.nodeid.partition("::")[0] in item.config.getoption("nearest"):
        item.add_marker("nearest")


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Keep one part of the modules that the other options have selected."""
    modules = sorted({item.path for item in items})
    kept = set(modules[config.getoption("part")])
    config.hook.pytest_deselected(items=[item for item in items if item.path not in kept])
    items[:] = [item for item in items if item.path in kept]
