"""Classifies the statements in another nameserver's configuration.

Each reader has a table for every section of its server's reference manual. A statement that is
missing from the table is reported as unknown, so none is dropped silently.
"""

from collections.abc import Mapping
from dataclasses import dataclass

from dns_node.integrations.importing.model.differences import Difference, Gap


@dataclass(frozen=True, slots=True)
class Imported:
    """The reader converts the statement, and itself reports any value that it can't convert."""


@dataclass(frozen=True, slots=True)
class Irrelevant:
    """The statement concerns only the old software, such as the path of its PID file."""


@dataclass(frozen=True, slots=True)
class Reported:
    """The statement is not imported, which has the given *consequence*.

    It is not reported if its value is in *equivalent* (in lower case), because dns-node already
    behaves that way. *gap* is the protection that is lost with it. If it *is_loss*, records are.
    """

    consequence: str
    hint: str = ""
    equivalent: tuple[str, ...] = ()
    gap: Gap | None = None
    is_loss: bool = False


StatementTable = Mapping[str, Imported | Irrelevant | Reported]
"""The class of each statement of one section, by its name in lower case."""


def check_statement(table: StatementTable, where: str, name: str, value: str) -> Difference | None:
    """Return the report for the statement *name* at *where*, or None if it needs none. The report
    omits the *value*, which may be a secret."""
    match table.get(name.lower()):
        case None:
            what = f"{name} is unknown to the import, and has no effect here."
            return Difference(where, what, "Check what it does on the old server.")
        case Reported(consequence, hint, equivalent, gap, is_loss) if (
            value.lower() not in equivalent
        ):
            what = f"{name} is not imported: {consequence}"
            return Difference(where, what, hint, gap=gap, is_loss=is_loss)
    return None
