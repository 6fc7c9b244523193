"""The checklist for switching from the old server, which ends an import's report."""

import enum
from collections.abc import Iterable
from typing import Final

from msgspec.structs import asdict

from dns_node.diagnostics.printable import first_few
from dns_node.integrations.importing.model.configuration import ZoneProblem
from dns_node.integrations.importing.model.differences import Gap, describe_gaps

NAMED_MAX: Final = 5
"""Maximum number of zones that a task names."""


class LostRight(str):
    """A line of the report which says that a right was not taken over."""

    __slots__ = ()


class SwitchTask(enum.Enum):
    """The operator's tasks before switching, the most serious first."""

    ERRORS = "Correct the errors above, and import again. Until then, data is missing here."
    LEFT_OUT = "Move the zones that were left out by other means. Otherwise, they are not served."
    SIGNING = (
        "Import the DNSSEC keys, or remove the DS records at the registrar and wait until they "
        "expire. Otherwise, validating resolvers will reject the answers."
    )
    DIFFERENCES = "Resolve the differences between the answers of the two servers."
    SECONDARIES = (
        "Set transfers.secondaries as shown above. Otherwise, the secondary zones are not served."
    )
    SETTINGS = (
        "Add the settings above to the configuration of the node. Otherwise, it does not listen, "
        "answer and resolve as the old server does."
    )
    TRANSFERS = (
        "If other servers copy your zones, allow them in transfers.rules. Otherwise, their copies "
        "expire."
    )
    RIGHTS = (
        "Replace the keys and rights that were not taken over. Otherwise, their updates and "
        "transfers are refused."
    )
    NOTIFY = "Set transfers.notify as shown above. Otherwise, other servers get changes late."
    DHCP = "Move DHCP as shown above. Otherwise, devices get no addresses without the Pi-hole."
    REVIEW = "Read the report above for warnings, and for what works differently here."
    DRY_RUN = "Run the import itself: this dry run has changed nothing."
    VERIFY = "Compare the answers of both servers; the import command does that with --verify."


class SwitchProblem(ZoneProblem, frozen=True, kw_only=True):
    """A problem of a zone that calls for a particular *task*."""

    task: SwitchTask


def with_task(problem: ZoneProblem, task: SwitchTask) -> SwitchProblem:
    """Return *problem*, marked so that it puts *task* on the checklist."""
    return SwitchProblem(**asdict(problem), task=task)


class Checklist:
    """Collects the last section of the report."""

    def __init__(self) -> None:
        self._zones: dict[SwitchTask, set[str]] = {}
        self.gaps: set[Gap] = set()

    def add(self, task: SwitchTask, zones: Iterable[str] = ()) -> None:
        """Note that *task* is to be done, for *zones* if it concerns only some."""
        self._zones.setdefault(task, set()).update(zones)

    def lines(self) -> list[str]:
        """Return the numbered tasks and the gaps, or a sentence that there are none."""
        tasks = (task for task in SwitchTask if task in self._zones)
        lines = [f"{number}. {self._describe(task)}" for number, task in enumerate(tasks, 1)]
        if self.gaps:
            lines.append(f"{describe_gaps(self.gaps)}. The start of this report says why.")
        return lines or ["The import has found nothing more to do."]

    def _describe(self, task: SwitchTask) -> str:
        zones = sorted(zone.removesuffix(".") or "the root zone" for zone in self._zones[task])
        return task.value + (f" This concerns {first_few(zones, NAMED_MAX)}." if zones else "")
