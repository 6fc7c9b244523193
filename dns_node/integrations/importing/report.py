"""The report of an import, which the command prints and the HTTP API returns."""

from typing import Literal

from msgspec import Struct

Topic = Literal[
    "files", "not_taken_over", "settings", "notify", "secondaries", "warnings", "not_imported",
    "zones", "rights", "before_switching", "gaps", "dhcp",
]  # fmt: skip


class ImportSection(Struct, frozen=True):
    """The *lines* of an import's report about one *topic*. The lines are meant for people."""

    topic: Topic
    lines: list[str]


class ImportFile(Struct, frozen=True):
    """A file that an import has composed for another program. The report says where it goes."""

    name: str
    text: str
