"""Finds the configured files and directories that a node can't write."""

import errno
import os
from collections.abc import Iterator

from dns_node.config.schema import Settings
from dns_node.config.typed_values import for_node
from dns_node.diagnostics.errors import Problem


def find_unwritable(settings: Settings, node_id: str) -> Iterator[Problem]:
    """Yield the outputs of the node *node_id* that this process can't write. Creates nothing."""
    outputs = (
        ("logging.query_log", settings.logging.query_log, _check_file),
        ("backups.directory", settings.backups.directory, _check_new_directory),
        ("backends.directory", settings.backends.directory, _check_new_directory),
    )
    for key, path, check in outputs:
        if path and (why := check(for_node(path, node_id))):
            what = f"can't write to {for_node(path, node_id)}: {why}."
            yield Problem(key, what, "Choose a directory in which the node's user may write.")


def _check_file(path: str) -> str:
    """Return why the file *path* can't be written or created, or ''."""
    if os.path.isdir(path):
        return os.strerror(errno.EISDIR)
    if os.path.exists(path):
        return _check_access(path, os.W_OK)
    return _check_directory(os.path.dirname(path))


def _check_new_directory(path: str) -> str:
    """Like `_check_directory`, for a directory that the node creates with all its parents."""
    while not os.path.lexists(path):
        path = os.path.dirname(path)
    return _check_directory(path)


def _check_directory(path: str) -> str:
    """Return why no file can be created in the directory *path*, or ''."""
    if not os.path.isdir(path):
        return f"there is no directory {path}"
    return _check_access(path, os.W_OK | os.X_OK)


def _check_access(path: str, mode: int) -> str:
    if os.access(path, mode, effective_ids=True):
        return ""
    return os.strerror(errno.EROFS if os.statvfs(path).f_flag & os.ST_RDONLY else errno.EACCES)
