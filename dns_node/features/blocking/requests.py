"""The bodies of the requests that change what is blocked."""

from typing import Annotated, Final

from msgspec import Meta, Struct, field

PAUSE_S: Final = 300
DURATION_S_MAX: Final = 366 * 86_400

Duration = Annotated[int, Meta(ge=1, le=DURATION_S_MAX)]
Names = Annotated[list[str], Meta(min_length=1, max_length=5000)]
Lists = Annotated[list[str], Meta(max_length=100)]


class BlockingPause(Struct, forbid_unknown_fields=True):
    """The length of a pause."""

    duration_s: Duration = PAUSE_S


class NameRule(Struct, forbid_unknown_fields=True):
    """The *names* to block or allow, each with all names below it: for *duration_s*, or
    permanently if that is null."""

    names: Names
    duration_s: Duration | None = None


class NewNames(NameRule):
    """A rule that is refused if one of its names has an entry that lasts at least as long."""


class NameRemoval(Struct, forbid_unknown_fields=True):
    """The names to take off the *blocked* names, and off the *allowed* names."""

    blocked: Annotated[list[str], Meta(max_length=5000)] = []
    allowed: Annotated[list[str], Meta(max_length=5000)] = []


class ListChange(Struct, forbid_unknown_fields=True):
    """The lists to *add* and to *remove*: URLs, zones of the cluster, or ids from the catalog. They
    are block lists, unless *is_allow_list* is set."""

    add: Lists = []
    remove: Lists = []
    is_allow_list: bool = False


class NewLists(ListChange):
    """A change that is refused if it adds a list that is in use, or a zone that does not exist."""


class SchedulePeriod(Struct, forbid_unknown_fields=True):
    """A period that begins on each of *days* (none: every day) at the time `from`, and lasts until
    `to`. Meanwhile its *block_lists* apply, or with *block_all*, all names are blocked."""

    start: str = field(name="from")
    end: str = field(name="to")
    days: list[str] = []
    block_all: bool = False
    block_lists: Lists = []


class ScheduleChange(Struct, forbid_unknown_fields=True):
    """The periods to *add* and to *remove*. A period is removed if it has all values that are
    given. *time_zone*, if given, becomes the time zone of all schedules."""

    add: Annotated[list[SchedulePeriod], Meta(max_length=100)] = []
    remove: Annotated[list[SchedulePeriod], Meta(max_length=100)] = []
    time_zone: str | None = None


class SafeSearch(Struct, forbid_unknown_fields=True):
    """Whether safe search is *enabled*. With null, a view follows the cluster."""

    enabled: bool | None
