"""The founding secret, with which the initial members (founders) authenticate each other before the
member table exists.

The secret is a file of mode 0600 next to the data directories. The first node on a machine creates
it; founders on other machines need a copy. It only lets a node claim a member row that is reserved
for a founder, and it is deleted once every founder has joined.
"""

import errno
import os
from contextlib import suppress
from pathlib import Path
from random import Random

from dns_node.diagnostics.errors import InputError, Problem, this_user
from dns_node.store.private_files import atomic_write

FILE_NAME = "founding-secret"
SECRET_OCTETS = 32


def founding_path(data_directory: Path) -> Path:
    """Return the path of the founding secret for the node that uses *data_directory*.

    The file is in the parent directory, so that all nodes on one machine share it. If the parent is
    not writable, the file is in *data_directory* itself.
    """
    inside = data_directory.absolute() / FILE_NAME
    beside = inside.parent.with_name(FILE_NAME)
    is_inside = inside.exists() or not (beside.exists() or _may_write(beside.parent))
    return inside if is_inside else beside


def _may_write(directory: Path) -> bool:
    while not directory.exists():
        directory = directory.parent
    return os.access(directory, os.W_OK)


def open_founding_secret(path: Path, rng: Random) -> bytes:
    """Return the secret in the file *path*, which is created if it is missing.  Raises InputError
    when the file can't be read or created, or is malformed."""
    with suppress(FileNotFoundError):
        return _read(path)
    try:
        path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        # Several nodes may start at once: the first one's secret wins.
        writing = atomic_write(path, sync="file", is_shared=True, publish=os.link)
        with suppress(FileExistsError), writing as file:
            file.write(f"{rng.randbytes(SECRET_OCTETS).hex()}\n".encode())
    except OSError as error:
        what = f"cannot be created: {(error.strerror or str(error)).lower()}."
        hint = "Let the node write there, or copy the file from the machine of another founder."
        raise InputError([Problem(str(path), what, hint)]) from error
    return _read(path)


def forget_founding_secret(path: Path) -> str:
    """Delete the file *path*; return '' on success, otherwise an error message. A leftover file is
    harmless, because no member row is reserved for a founder any more."""
    try:
        path.unlink(missing_ok=True)
    except OSError as error:
        why = (error.strerror or str(error)).lower()
        return f"{path}: cannot be deleted: {why}. It is no longer needed; delete it."
    return ""


def _read(path: Path) -> bytes:
    try:
        with open(os.open(path, os.O_RDONLY | os.O_NOFOLLOW)) as file:
            status = os.fstat(file.fileno())
            text = file.read(2 * SECRET_OCTETS + 2).strip()
    except FileNotFoundError:
        raise
    except OSError as error:
        what, hint = f"cannot be read: {(error.strerror or str(error)).lower()}.", ""
        if error.errno == errno.EACCES:  # root has copied it here
            hint = f"Make {this_user()} its owner: chown {this_user()}: {path}"
        raise InputError([Problem(str(path), what, hint)]) from error
    except ValueError:
        text = ""
    if status.st_uid not in (0, os.geteuid()) or status.st_mode & 0o077:
        # Anybody who could read or write it could pose as a founder.
        what = "can be read by others, or belongs to another user."
        raise InputError([Problem(str(path), what, "Delete it, and start the founders again.")])
    return parse_founding_secret(text, str(path))


def parse_founding_secret(text: str, file: str) -> bytes:
    """Return the secret in *text*, which is from *file*. Raises InputError if it is malformed."""
    with suppress(ValueError):
        if len(secret := bytes.fromhex(text)) == SECRET_OCTETS:
            return secret
    what = "is not a founding secret: expected 64 hexadecimal digits."
    raise InputError([Problem(file, what, "Copy it from another founder, or delete it.")])
