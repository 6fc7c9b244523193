"""Helper process that runs an import for the HTTP API.

It reads an `ImportRequest` from standard input, because the request holds secrets. It writes an
`ImportReport` to standard output, or a list of problems if the import could not begin. Both are in
MessagePack.
"""

import os
import sys
from contextlib import suppress
from dataclasses import replace
from typing import Final

import msgspec

from dns_node.config.address import parse_address
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.printable import without_copy_marks
from dns_node.integrations.importing.checklist import (
    Checklist,
    SwitchTask,
)
from dns_node.integrations.importing.dhcp_import import parse_dhcp_host
from dns_node.integrations.importing.identity import identify
from dns_node.integrations.importing.import_run import ImportRun
from dns_node.integrations.importing.import_steps import import_all
from dns_node.integrations.importing.model.differences import Gap
from dns_node.integrations.importing.node_client import RunningNode
from dns_node.integrations.importing.powerdns.api import open_powerdns
from dns_node.integrations.importing.report import ImportSection, Topic
from dns_node.integrations.importing.request import ImportReport, ImportRequest, UploadSource
from dns_node.integrations.importing.settings import without_file_settings
from dns_node.integrations.importing.source import Source, open_in_folder
from dns_node.integrations.importing.stock_zones import without_stock_zones
from dns_node.integrations.importing.uploaded_folder import UploadedFiles, UploadedFolder
from dns_node.integrations.importing.zone_plan import read_zone
from dns_node.system.process import init_helper
from dns_node.system.world import World

NICENESS: Final = 10
"""Imports run at a lower priority than answering queries."""


class Start(msgspec.Struct, frozen=True):
    """The parameters of the process. The node removes *upload_dir* afterwards."""

    node_id: str
    data_dir: str
    query_address: str
    upload_dir: str
    file_clients: tuple[str, ...] = ()
    file_querying: tuple[str, ...] = ()

    def shown(self, text: str) -> str:
        """Return *text* as valid Unicode, with the old server's paths instead of temporary ones."""
        return text.replace(self.upload_dir, "").encode(errors="backslashreplace").decode()


def main(world: World) -> int:
    """Run the import, and write its outcome."""
    start = msgspec.convert(init_helper("dns-import"), Start)
    os.nice(NICENESS)
    request = msgspec.msgpack.decode(sys.stdin.buffer.read(), type=ImportRequest)
    outcome: ImportReport | list[Problem]
    try:
        outcome = _import(request, start, world)
    except InputError as error:
        outcome = [
            Problem(
                start.shown(each.where), start.shown(str(each.what)), start.shown(str(each.hint))
            )
            for each in error.problems
        ]
    sys.stdout.buffer.write(msgspec.msgpack.encode(outcome))
    return 0


def open_upload(upload: UploadSource, root: str) -> tuple[Source, UploadedFiles]:
    """Return a source for *upload*, which keeps its files in the empty directory *root*. Raises
    InputError if the configuration can't be read, or any path is ambiguous."""
    files = UploadedFiles({file.path: file.content for file in upload.files})
    path = os.path.join("/", upload.configuration)
    source = open_in_folder(UploadedFolder(root, files=files), path, None)
    # Match all paths before anything is imported: the wrong file could publish an inner view.
    for zone in source.configuration.zones:
        if zone.file:
            with suppress(InputError):  # The import reports it.
                read_zone(zone, source.read)
    if files.ambiguities:
        raise InputError(list(dict.fromkeys(files.ambiguities)))
    return replace(source, configuration=without_file_settings(source.configuration)), files


def _import(request: ImportRequest, start: Start, world: World) -> ImportReport:
    given, files, server = request.source, None, ""
    if isinstance(given, UploadSource):
        source, files = open_upload(given, start.upload_dir)
        name, server = "upload:", given.server
    else:
        source, name = open_powerdns(given.url, given.key.strip(), world), given.url.rstrip("/")
    node = RunningNode(world, start.data_dir, None, request.replace, request.force, request.dry_run)
    source = without_stock_zones(source, node.zone_names())
    here = parse_address(start.query_address)
    run = ImportRun(node, here, source, name, start.file_clients, start.file_querying)
    run.dhcp_host = parse_dhcp_host(given.dhcp_host) if isinstance(given, UploadSource) else ""
    topics: dict[Topic, list[str]] = {"gaps": [], "not_imported": []}
    checklist = Checklist()
    with node.locked():
        topics["settings"] = list(identify(run, server))
        try:
            for section in import_all(run, source.configuration, start.node_id, checklist):
                topics.setdefault(section.topic, []).extend(section.lines)
        except InputError as error:  # Some zones may have been imported, so this is no refusal.
            topics["not_imported"] += (f"The import stopped: {each}" for each in error.problems)
            checklist.add(SwitchTask.ERRORS)
    if files is not None:
        topics["files"] = list(files.lines())
    if not source.resolver:
        checklist.add(SwitchTask.VERIFY)
    topics["before_switching"] = checklist.lines()
    sections = [
        ImportSection(topic, [start.shown(without_copy_marks(line)) for line in lines])
        for topic, lines in topics.items()
        if lines
    ]
    is_complete = not topics["not_imported"]
    unchanged = sorted(run.taken - run.changed)
    gaps = [gap for gap in Gap if gap in checklist.gaps]
    return ImportReport(is_complete, sorted(run.changed), unchanged, sections, gaps, run.files)


if __name__ == "__main__":
    sys.exit(main(World()))
