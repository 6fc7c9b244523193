"""The bodies of the requests that change what is blocked."""

from typing import Annotated, Final, Literal

from msgspec import Meta, Struct, field

from dns_node.service.actions.messages import ChangeOptions
from dns_node.service.actions.times import DURATION_S_MAX

ALL: Final = "all"
PAUSE_S: Final = 300
MORE_TIME_S: Final = 1800

Duration = Annotated[int, Meta(ge=1, le=DURATION_S_MAX)]
Names = Annotated[list[str], Meta(min_length=1, max_length=5000)]
Lists = Annotated[list[str], Meta(max_length=100)]
Services = Annotated[list[str], Meta(max_length=500)]
Label = Annotated[str, Meta(min_length=1, max_length=64)]
Mode = Literal["nxdomain", "nodata", "null", "refused", "address"]


class ClientOptions(ChangeOptions, kw_only=True):
    """Options for a change, which is for all clients unless it names a *view* or a *device*.

    A change for a *device* affects no other client. With both *view* and *device*, the device is
    put into that view, which is made if it is new.
    """

    view: Label | None = None
    device: Label | None = None


class DeviceFilter(Struct, forbid_unknown_fields=True):
    """With *device*, only its own rules and those of its view are shown."""

    device: Label | None = None


class DeviceChoice(Struct, forbid_unknown_fields=True):
    """The name, IP address, MAC address or id of a *device*, or a *view*; by default, everybody."""

    device: Label | None = None
    view: Label | None = None


class MoreTime(Struct, forbid_unknown_fields=True):
    """The time by which a bedtime is put off, or with *from_now*, the time until it begins."""

    duration_s: Duration = MORE_TIME_S
    from_now: bool = False


class BlockingPause(Struct, forbid_unknown_fields=True):
    """The length of a pause. Unless *keep_own_rules* is false, a pause for all clients leaves
    the rules of views and devices in force, and a pause for a view those of its devices."""

    duration_s: Duration = PAUSE_S
    keep_own_rules: bool = True


class NameRule(Struct, forbid_unknown_fields=True):
    """The *names* to block or allow, each with all names below it: for *duration_s*, or
    permanently if that is null. Unless *keep_own_rules* is false, the rules of higher layers stay
    in force. The name `all` blocks every name; for all clients, that has to be forced.

    To edit an entry, give its name in *replaces*. If the name has several entries, *replaces_until*
    selects one by its end, which is a time or `never`.
    """

    names: Names
    duration_s: Duration | None = None
    keep_own_rules: bool = True
    replaces: str | None = None
    replaces_until: str | None = None


class NewNames(NameRule):
    """A rule that is refused if one of its names has an entry that lasts at least as long."""


class NameRemoval(Struct, forbid_unknown_fields=True):
    """The names to take off the *blocked* names, and off the *allowed* names. With *until*,
    which is a time or `never`, only the entries with that end are removed. *temporary* ends the
    temporary rules for services, lists, domains of the AAAA filter, `safe-search` or
    `filter-aaaa`."""

    blocked: Annotated[list[str], Meta(max_length=5000)] = []
    allowed: Annotated[list[str], Meta(max_length=5000)] = []
    until: str | None = None
    temporary: Services = []


class ListChange(Struct, forbid_unknown_fields=True):
    """The lists to *add* and to *remove*: URLs, zones of the cluster, or ids from the catalog. They
    are block lists, unless *is_allow_list* is set. Lists of both kinds are switched on with
    *enable*, and off with *disable*. With *duration_s*, the change is temporary. With
    *delete_uploads*, a removed list that was uploaded is deleted, unless other clients have it."""

    add: Lists = []
    remove: Lists = []
    is_allow_list: bool = False
    enable: Lists = []
    disable: Lists = []
    duration_s: Duration | None = None
    delete_uploads: bool = False


class ListUpdate(Struct, forbid_unknown_fields=True):
    """The *lists* to download again: URLs, or ids from the catalog."""

    lists: Annotated[list[str], Meta(min_length=1, max_length=100)]


class NewLists(ListChange):
    """A change that is refused if it adds a list that is in use, or a zone that does not exist."""


class SchedulePeriod(Struct, forbid_unknown_fields=True):
    """A period that begins on each of *days* (none: every day) at the time `from`, and lasts until
    `to`. Meanwhile its lists, names and services are blocked, or with *block_all*, all names."""

    start: str = field(name="from")
    end: str = field(name="to")
    days: list[str] = []
    block_all: bool = False
    block_lists: Lists = []
    blocked_names: Annotated[list[str], Meta(max_length=5000)] = []
    blocked_services: Services = []


class ScheduleChange(Struct, forbid_unknown_fields=True):
    """The periods to *add* and to *remove*. A period is removed if it has all values that are
    given; if one blocks exactly what is given, those that block more are kept. *time_zone*, if
    given, becomes the time zone of all schedules. If none is set yet, the machine's is taken."""

    add: Annotated[list[SchedulePeriod], Meta(max_length=100)] = []
    remove: Annotated[list[SchedulePeriod], Meta(max_length=100)] = []
    time_zone: str | None = None


class PeriodMove(Struct):
    """New hours for the one period that matches *old*, and new *days* if any are given."""

    old: SchedulePeriod
    start: str
    end: str
    days: list[str]


class AaaaFilter(Struct, forbid_unknown_fields=True):
    """Whether the removal of AAAA records is *enabled*: for the domains in *names*, or else for
    all. With null, a view or a device follows the layer below it. With *duration_s*, the change is
    temporary."""

    enabled: bool | None
    names: Annotated[list[str], Meta(max_length=500)] = []
    duration_s: Duration | None = None


class SafeSearch(Struct, forbid_unknown_fields=True):
    """Whether safe search is *enabled*. With null, a view follows the cluster. *youtube* says
    whether it includes YouTube's restricted mode; null leaves that as it is. With *duration_s*,
    the change is temporary."""

    enabled: bool | None
    youtube: bool | None = None
    duration_s: Duration | None = None


class BlockingMode(Struct, forbid_unknown_fields=True):
    """The answer for blocked names. Only the *mode* `address` has *addresses*."""

    mode: Mode
    addresses: Annotated[list[str], Meta(max_length=16)] = []


class ServiceChange(Struct, forbid_unknown_fields=True):
    """The ids of the services to *add* to the blocked ones, and to *remove* from them. Removing
    an inherited service exempts the view or the device from it. With *duration_s*, the change is
    temporary, and a removed service is also allowed during the periods that name it."""

    add: Services = []
    remove: Services = []
    duration_s: Duration | None = None


class ServiceSource(Struct, forbid_unknown_fields=True):
    """The *url* of the definitions of services; null: AdGuard's."""

    url: str | None = None
