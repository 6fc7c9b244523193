"""The table of kinds, and the decorators that fill it from functions and their docstrings."""

from collections.abc import Callable
from dataclasses import dataclass
from fnmatch import fnmatchcase

from tests.end_to_end.peers.servers import Behaviour
from tests.end_to_end.peers.sites import ANY_SIGNING, Site

Builder = Callable[[Site], None]


@dataclass(frozen=True)
class Kind:
    """A sort of site, and the function that builds one."""

    description: str
    build: Builder


KINDS: dict[str, Kind] = {}


def matching(*patterns: str) -> list[str]:
    """Return the names of the kinds that match one of the shell *patterns*."""
    return [name for name in KINDS if any(fnmatchcase(name, each) for each in patterns)]


def register(name: str, description: str, build: Builder) -> None:
    """Add a kind. Its name becomes a label in the names of its zones."""
    name = name.replace("_", "-")
    assert name not in KINDS, f"there are two kinds named {name}"
    KINDS[name] = Kind(" ".join(description.split()), build)


def kind(build: Builder) -> Builder:
    """Register a function that builds a site, and return it."""
    register(build.__name__, build.__doc__, build)
    return build


def misbehaviour(
    signing: tuple[str, ...] = ANY_SIGNING, count: int | None = None
) -> Callable[[Behaviour], Behaviour]:
    """Return a decorator that registers a behaviour, for *count* servers of a common zone."""

    def decorate(behaviour: Behaviour) -> Behaviour:
        def build(site: Site) -> None:
            site.misbehave(site.common_zone(signing), behaviour, count)
            site.ask_common()

        register(behaviour.__name__, behaviour.__doc__, build)
        return behaviour

    return decorate
