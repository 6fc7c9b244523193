"""`backups`: the backups that each voter makes and keeps."""

from dataclasses import dataclass

from dns_node.config.typed_values import duration, file_path, optional, setting, whole


@dataclass(frozen=True, slots=True)
class BackupsSection:
    """`backups`: regular backups."""

    every: str | None = setting(optional(duration()), None)
    """How often each voter backs itself up, such as `6h` or `1d`. By default, backups are made only
    on request."""
    keep: int = setting(whole(1, 1000), 7)
    """How many scheduled backups a node keeps. It never deletes those that you make."""
    directory: str | None = setting(optional(file_path("a directory", is_per_node=True)), None)
    """The directory for the backups. The default is `backups` in the node's data directory."""
