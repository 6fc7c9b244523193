"""Reads a list from the web or from a local file, and decompresses it, through temporary files."""

import gzip
import os
import socket
import stat
import tempfile
import zlib
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from http import HTTPStatus
from pathlib import Path
from typing import BinaryIO, Final, cast
from urllib.parse import unquote, urlsplit

import msgspec

from dns_node.system.world import World
from dns_node.transports.host_lookup import FallbackResolver
lazy from dns_node.transports.http.client import FetchError, describe_proxy, fetch

TIMEOUT_S: Final = 30.0
SECONDS_MAX: Final = 300.0
OCTETS_MAX: Final = 256 << 20
CUT_OFF: Final = "the connection ended before the download was complete"
NO_ADDRESS: Final = "neither this machine's resolver nor the node found the address of the server"

_GZIP_MAGIC: Final = b"\x1f\x8b"
_LAYERS_MAX: Final = 2
"""A web server may compress a ``.gz`` file once more for the transfer."""
_READ_OCTETS: Final = 1 << 16


class ListTooLargeError(ValueError):
    """A list exceeds *octets_max*."""

    def __init__(self, octets_max: int):
        super().__init__(f"it is larger than {octets_max >> 20} MiB")


class Validators(msgspec.Struct, frozen=True):
    """Identifies a version of a list (RFC 9110 section 8.8); '' where the server sent nothing."""

    etag: str = ""
    last_modified: str = ""


def temporary_file(directory: Path) -> BinaryIO:
    """Return a file without a name in *directory*; /tmp would take memory on many machines."""
    directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    return cast(BinaryIO, tempfile.TemporaryFile(dir=directory))


def is_packed(file: BinaryIO) -> bool:
    """Return whether *file* is in gzip format, and rewind it."""
    file.seek(0)
    start = file.read(len(_GZIP_MAGIC))
    file.seek(0)
    return start == _GZIP_MAGIC


@contextmanager
def unpacked(file: BinaryIO, directory: Path, octets_max: int = OCTETS_MAX) -> Iterator[BinaryIO]:
    """Yield the contents of *file*, decompressed into *directory* if they are in gzip format.
    Raises ListTooLargeError, ValueError if the file is damaged, and OSError."""
    with ExitStack() as stack:
        for _ in range(_LAYERS_MAX):
            if not is_packed(file):
                break
            packed = gzip.GzipFile(fileobj=file, mode="rb")
            file = stack.enter_context(temporary_file(directory))
            try:
                while file.tell() <= octets_max and (part := packed.read(_READ_OCTETS)):
                    file.write(part)
            except EOFError, zlib.error, gzip.BadGzipFile:
                raise ValueError("the compressed file is damaged or incomplete") from None
            if file.tell() > octets_max:
                break
        if file.seek(0, os.SEEK_END) > octets_max:
            raise ListTooLargeError(octets_max)
        file.seek(0)
        yield file


def download(
    world: World,
    url: str,
    password: str,
    known: Validators,
    target: BinaryIO,
    fallback: FallbackResolver | None,
) -> Validators | None:
    """Write the list at *url* into *target* and return its validators, or None if it is still
    the *known* version. *password* is for the user in *url*, percent-encoded.

    Raises OSError if the download fails, and ListTooLargeError.
    """
    conditions = {"If-None-Match": known.etag, "If-Modified-Since": known.last_modified}
    conditions = {name: value for name, value in conditions.items() if value}
    parts, login = urlsplit(url), None
    if parts.username is not None:
        login = f"{parts.username}:{password}"
        url = parts._replace(netloc=parts.netloc.rpartition("@")[2]).geturl()
    try:
        reply = fetch(
            url, {"User-Agent": "dns-node", "Accept-Encoding": "gzip", **conditions},
            timeout_s=TIMEOUT_S, total_s=SECONDS_MAX, size_octets_max=OCTETS_MAX, uses_proxy=True,
            follows_redirects=True, login=login, target=target, fallback=fallback, world=world,
        )  # fmt: skip
    except FetchError as error:
        if route := describe_proxy(url):
            raise OSError(f"it can't be reached{route}: {error}") from None
        if isinstance(error.cause, socket.gaierror):
            hint = f"Check the URL. WHY {parts.hostname} shows what the node's resolver finds"
            raise OSError(f"{NO_ADDRESS} ({error.cause.strerror}). {hint}") from None
        raise
    if reply.status == HTTPStatus.NOT_MODIFIED and conditions:
        return None
    if not 200 <= reply.status < 300:
        raise OSError(f"{reply.status} {reply.reason}{describe_proxy(url)}")
    if reply.is_cut:
        raise OSError(CUT_OFF)
    if target.tell() > OCTETS_MAX:
        raise ListTooLargeError(OCTETS_MAX)
    return Validators(reply.headers.get("ETag", ""), reply.headers.get("Last-Modified", ""))


def open_local(url: str, data_directory: Path) -> BinaryIO:
    """Open the file at the ``file:`` *url*. Raises OSError.

    Any account that may change settings can name the file. So it must be one that is no secret on
    this machine: a regular file that all users may read, outside the node's *data_directory*.
    """
    path = os.path.realpath(unquote(urlsplit(url).path))
    status = os.stat(path)
    if Path(path).is_relative_to(data_directory.resolve()):
        raise PermissionError("a list can't be in the data directory of the node")
    if not stat.S_ISREG(status.st_mode) or path.startswith(("/proc/", "/sys/")):
        raise PermissionError("it is not a regular file")
    if not status.st_mode & stat.S_IROTH:
        raise PermissionError("the file must be readable by all users (chmod a+r)")
    return open(path, "rb")
