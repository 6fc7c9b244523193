"""Resource limits for reading one zone file.  The caller supplies the clock."""

from collections.abc import Callable
from dataclasses import dataclass, field
from math import inf

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.sent_files import NOT_SENT, SentFiles

RECORD_CHARACTERS_MAX = 300_000
r"""Maximum length of a record's text: enough for 65,535 octets of rdata (RFC 1035 section 3.2.1),
each written as ``\DDD``, with room to spare."""

CHARACTERS_PER_TIME_CHECK = 16_384
"""The clock is read once per this many characters."""


class PostponedError(Exception):
    """Reading a slow file was interrupted so that other files can be read first."""


class TooLongError(ValueError):
    """The file exceeds a limit; ``str(error)`` names the limit and the setting that raises it."""


@dataclass(frozen=True, slots=True)
class FileLimits:
    """The limits for one zone file, including everything that it includes and generates."""

    records: float = inf
    octets: float = inf
    processor_s: float = inf


@dataclass(slots=True)
class ReadBudget:
    """Enforces resource *limits* while one zone file is read; *seconds* returns the time.

    *is_postponed* is called from time to time with the seconds and octets used so far.  If it
    returns true, `PostponedError` ends the reading.  The files in *sent* are not read from disk.
    """

    limits: FileLimits = FileLimits()
    seconds: Callable[[], float] = lambda: 0.0
    is_postponed: Callable[[float, int], bool] = lambda used_s, octets: False
    sent: SentFiles = NOT_SENT
    _octets: int = 0
    _records: int = 0
    _unchecked_characters: int = 0
    _began_s: float = field(init=False)

    def __post_init__(self) -> None:
        self._began_s = self.seconds()

    def take_file(self, path: str, octets: int) -> None:
        """Count a file of this size before it is read; raises InputError above the limit."""
        self._octets += octets
        if self._octets > self.limits.octets:
            what = f"the zone file has more than {self.limits.octets / 2**20:g} MiB with includes."
            hint = "To allow larger files, raise limits.zone_file_mib."
            raise InputError([Problem(path, what, hint)])

    @property
    def records_left(self) -> float:
        """Number of records that may still be read before the limit is exceeded."""
        return self.limits.records - self._records

    def take_record(self, characters: int) -> None:
        """Count one record or directive of this length. Raises TooLongError if a limit is exceeded,
        and PostponedError if other files should be read first."""
        self.take_records(1, characters)

    def take_records(self, count: int, characters: int) -> None:
        """Count *count* records with a total length of *characters*; raises like `take_record`."""
        self._records += count
        self._unchecked_characters += characters
        if self._records > self.limits.records:
            raise TooLongError(
                f"the zone file exceeds {self.limits.records} records, counting included and "
                "generated ones, and is not loaded. To allow larger files, raise "
                "limits.zone_file_records."
            )
        if self._unchecked_characters >= CHARACTERS_PER_TIME_CHECK:
            self._unchecked_characters = 0
            self._check_time()

    def _check_time(self) -> None:
        used_s = self.seconds() - self._began_s
        if used_s > self.limits.processor_s:
            raise TooLongError(
                f"reading the zone file exceeded {self.limits.processor_s:g} s of processor time, "
                "so it is not loaded. To allow larger files, raise limits.zone_file_s."
            )
        if self.is_postponed(used_s, self._octets):
            raise PostponedError
