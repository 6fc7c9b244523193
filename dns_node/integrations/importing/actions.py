"""The API action that imports another nameserver. The importer may change accounts and settings,
so only administrators may start it. It runs in a helper process, with the caller's rights."""

import os
import shutil
import subprocess
from typing import Any, Final

import msgspec
from twisted.internet.task import deferLater

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.refusal_codes import Code
from dns_node.integrations.importing.node_client import query_address
from dns_node.integrations.importing.request import ImportReport, ImportRequest, UploadSource
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.node import NodeApi
from dns_node.service.requests.request import Actor
from dns_node.system.memory_file import create_memory_file
from dns_node.system.process import exit_reason
from dns_node.system.threads import run_in_pool

POLL_S: Final = 0.1
TIMEOUT_S: Final = 3600
UPLOAD_DIR: Final = "import-upload"

_MODULE: Final = "dns_node.integrations.importing.import_process"
_OUTCOME: Final = msgspec.msgpack.Decoder(ImportReport | list[Problem])


class ImportActions:
    """Runs one import at a time."""

    def __init__(self, api: NodeApi):
        self._api = api
        self._is_running = False
        self._upload_dir = os.path.join(os.path.realpath(api.launch.node.data_dir), UPLOAD_DIR)
        self._remove_upload()  # The node may have stopped during an import.

    @action("POST /v1/imports", ImportReport, right=Need("all"), body=ImportRequest, is_long=True)
    async def import_server(self, call: Call[object, ImportRequest]) -> ImportReport:
        """Import the zones, views, keys and rights of another nameserver, like `dns-node import`.
        An upload has at most 5000 files and 10 MiB."""
        request = call.body
        if isinstance(request.source, UploadSource):
            request.source.check()
        if self._is_running:
            what = "Another import is running on this node."
            raise ActionError.of(Code.CONFLICT, what, "Try again when it has ended.")
        self._is_running = True
        try:
            return await self._run(request, call.actor)
        except InputError as error:
            raise ActionError(Code.INVALID, *error.problems) from None
        except OSError as error:
            what = f"The import can't be started: {error.strerror}."
            raise ActionError.of(Code.UNAVAILABLE, what) from None
        finally:
            await run_in_pool(self._api.reactor, self._remove_upload)
            self._is_running = False

    async def _run(self, request: ImportRequest, actor: Actor) -> ImportReport:
        node = self._api.launch.node
        start = {
            "node_id": node.id,
            "data_dir": node.data_dir,
            "query_address": str(query_address(node)),
            "upload_dir": self._upload_dir,
            "file_clients": list(self._api.settings.access.recursion),
            "file_querying": list(self._api.settings.access.query),
        }
        os.mkdir(self._upload_dir, mode=0o700)
        # Unlike pipes, files in memory never make the reactor wait for the helper.
        with (
            open(create_memory_file("request"), "w+b") as stdin,
            open(create_memory_file("outcome"), "w+b") as stdout,
        ):
            stdin.write(msgspec.msgpack.encode(request))
            stdin.flush()
            stdin.seek(0)
            process = self._api.world.start_helper(
                _MODULE, start, stdin=stdin.fileno(), stdout=stdout.fileno()
            )
            self._api.helper_actors[process.pid] = actor
            try:
                await _wait(self._api.reactor, process)
            finally:
                process.kill()  # Without its entry, it would have all rights.
                del self._api.helper_actors[process.pid]
            stdout.seek(0)
            outcome = _OUTCOME.decode(stdout.read())
        if not isinstance(outcome, ImportReport):
            raise InputError(outcome)
        return outcome

    def _remove_upload(self) -> None:
        shutil.rmtree(self._upload_dir, ignore_errors=True)


async def _wait(reactor: Any, process: subprocess.Popen[bytes]) -> None:
    """Wait until *process* ends, and kill it after `TIMEOUT_S`. Raises ActionError if it fails."""
    deadline_s = reactor.seconds() + TIMEOUT_S
    while process.poll() is None:
        if reactor.seconds() > deadline_s:
            process.kill()
        await deferLater(reactor, POLL_S)
    if process.returncode:
        what = f"The import ended with {exit_reason(process.returncode)}, and may be incomplete."
        hint = "See the node's log, or run dns-node import on the node, which has no time limit."
        raise ActionError.of(Code.INTERNAL, what, hint)
