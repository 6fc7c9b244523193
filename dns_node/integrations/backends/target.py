"""The abstract interface of the nameservers and databases to which zones are exported."""

from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from dns_node.diagnostics.errors import DnsNodeError
from dns_node.integrations.backends.zone_copy import ZoneCopy


class TargetError(DnsNodeError):
    """A backend can't be updated at the moment; the message gives the reason. *is_away* is true if
    the backend is unreachable."""

    def __init__(self, why: str, *, is_away: bool = False):
        super().__init__(why)
        self.is_away = is_away


class NewerContentsError(TargetError):
    """Another node has already written a later revision to the backend than this node has."""


@dataclass(frozen=True, slots=True)
class Inspection:
    """The result of verifying a backend's contents: the names of the zones that were modified
    externally (*damaged*), and of the zones that did not come from this cluster (*others*)."""

    damaged: tuple[str, ...] = ()
    others: tuple[str, ...] = ()


class Target(ABC):
    """A backend that zones are written to. All methods block, and raise TargetError if the backend
    can't be updated."""

    zones_at_once: int = 1
    """Maximum number of zones to pass to one call of `write`."""

    @abstractmethod
    def open(self) -> Mapping[str, str]:
        """Connect, and return the versions of the zones that were written and acknowledged."""

    @abstractmethod
    def write(
        self, fresh: Sequence[ZoneCopy], gone: Sequence[str], revision: int
    ) -> Mapping[str, str]:
        """Write the zones in *fresh*, delete the zones in *gone*, and verify the result. *revision*
        is the store revision of these contents. Return {zone name: reason} for the zones that the
        backend refused."""

    @abstractmethod
    def inspect(self) -> Inspection:
        """Check the backend for zones that were modified or added by someone else."""

    @abstractmethod
    def is_there(self) -> bool:
        """Return whether anything answers at the backend's address; takes a few seconds at most."""

    @abstractmethod
    def close(self) -> None:
        """Disconnect; never raises."""
