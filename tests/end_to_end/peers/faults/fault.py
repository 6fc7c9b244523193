"""The description of a fault: what fails, where, for how long, and what must work meanwhile."""

from dataclasses import dataclass
from enum import Enum, auto

from tests.end_to_end.peers.servers import Behaviour

SHORT_S = 24
LONG_S = 120


class Probe(Enum):
    """A sort of question. A *round* has one question of each sort."""

    NEW_NAME = "new names"
    """A new name in a zone that the resolver knew before the fault."""
    SAME_NAME = "the same name"
    """One name with a short TTL, in a zone that the resolver first meets during the fault."""
    MISSING_NAME = "missing names"
    """A name in the known zone whose absence no cached record proves."""
    OTHER_ZONE = "other zones"
    """A new name in one of many other zones on the same servers."""


class Place(Enum):
    """The servers that a fault affects."""

    ZONE = auto()
    PARENT = auto()
    PROVIDER = auto()
    """Name servers without glue, and the servers of the domains that hold their names."""
    ROOT = auto()
    """The servers of the root and of the top-level domains."""
    UPSTREAM = auto()
    LINE = auto()


class Setup(Enum):
    """Where the resolvers send their queries."""

    RECURSIVE = auto()
    ROUTER = auto()
    TWO_UPSTREAMS = auto()
    TLS = auto()
    RESERVE = auto()
    """An upstream, and a reserve whose addresses differ, as if only the upstream filtered."""


@dataclass(frozen=True)
class Fault:
    """A kind of fault."""

    description: str
    behaviour: Behaviour
    place: Place = Place.ZONE
    setup: Setup = Setup.RECURSIVE
    server_count: int = 4
    """The number of name servers of the zones."""
    faulty_count: int | None = None
    """How many of the nearest servers at the place are faulty. None means all."""
    working: tuple[Probe, ...] = tuple(Probe)
    """The questions that a resolver can answer in spite of the fault."""
    spares_other_zones: bool = False
    """Whether the servers behave well for the zones of `Probe.OTHER_ZONE`."""
    duration_s: int = SHORT_S
    is_at_start: bool = False
    removes_routes: bool = False
    is_signed: bool = True

    @property
    def needs_own_resolvers(self) -> bool:
        """Whether the fault would disturb other kinds that use the same resolvers."""
        return self.place in (Place.ROOT, Place.UPSTREAM, Place.LINE)
