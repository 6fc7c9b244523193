"""The request and the reply of an import over HTTP, and the limits of an upload."""

from typing import Annotated, Final

from msgspec import Meta, Struct

from dns_node.diagnostics.refusal_codes import Code
from dns_node.integrations.importing.model.differences import Gap
from dns_node.integrations.importing.report import ImportFile, ImportSection
from dns_node.service.actions.errors import ActionError

FILES_MAX: Final = 5000
UPLOAD_OCTETS_MAX: Final = 10 << 20
"""Maximum size of all files together. In Base64, they still fit into the body of a request."""


class UploadedFile(Struct, forbid_unknown_fields=True):
    """A file of the old server. *path* is its name, with as many of its directories as needed to
    tell it from other files. *content* is in Base64."""

    path: Annotated[str, Meta(max_length=1024)]
    content: bytes


class UploadSource(Struct, tag="upload", tag_field="kind", forbid_unknown_fields=True):
    """The *files* of the old server; *configuration* is the path of the main one. *server* is any
    name that tells this server from others: a later upload with this name updates its import.
    *dhcp_host* is the IPv4 address of the machine whose dnsmasq takes over a Pi-hole's DHCP."""

    configuration: str
    files: list[UploadedFile]
    server: Annotated[str, Meta(max_length=255)] = ""
    dhcp_host: Annotated[str, Meta(max_length=255)] = ""

    def check(self) -> None:
        """Raise ActionError if the upload is over a limit, or a path is invalid."""
        size_octets = sum(len(file.content) for file in self.files)
        if len(self.files) > FILES_MAX or size_octets > UPLOAD_OCTETS_MAX:
            what = f"An upload has at most {FILES_MAX} files and {UPLOAD_OCTETS_MAX >> 20} MiB."
            raise ActionError.of(Code.TOO_LARGE, what, "Run dns-node import on a node instead.")
        paths = set()
        for file in self.files:
            path = file.path.removeprefix("/")
            if "\0" in path or {"", ".", ".."}.intersection(path.split("/")):
                what = f'"{file.path}" is not a plain path, such as zones/example.com.zone.'
                raise ActionError.of(Code.INVALID, what)
            if path in paths:
                what = f"Two files have the path {path}."
                raise ActionError.of(Code.INVALID, what, "Upload them with their folders.")
            paths.add(path)
        if self.configuration.removeprefix("/") not in paths:
            raise ActionError.of(Code.INVALID, "The configuration is not among the files.")


class PowerDnsSource(Struct, tag="powerdns", tag_field="kind", forbid_unknown_fields=True):
    """The API of a PowerDNS server at *url*, and its *key*, which is not stored."""

    url: Annotated[str, Meta(pattern=r"^https?://[!-~]+$", max_length=1024)]
    key: Annotated[str, Meta(pattern=r"^[ -~]*$", max_length=1024)]


class ImportRequest(Struct, forbid_unknown_fields=True):
    """An import from *source*. The options are those of `dns-node import`."""

    source: UploadSource | PowerDnsSource
    dry_run: bool = False
    replace: bool = False
    force: bool = False


class ImportReport(Struct):
    """The result of an import, or of a dry run. *changed* and *unchanged* list the primary zones.
    If the import is not *complete*, the section `not_imported` says why. If the cluster blocks
    less or admits more than the old server, *gaps* says which, and the first section says why.
    *files* are for the dnsmasq that takes over a Pi-hole's DHCP."""

    complete: bool
    changed: list[str]
    unchanged: list[str]
    sections: list[ImportSection]
    gaps: list[Gap] = []
    files: list[ImportFile] = []
