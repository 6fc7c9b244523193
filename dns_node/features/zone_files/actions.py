"""Actions that create or replace a zone from an uploaded zone file or from a template."""

from dataclasses import replace
from typing import Any, BinaryIO, Final

from msgspec import structs

from dns_node.cluster.operations.conditions import ZoneIs
from dns_node.cluster.operations.needs import plain
from dns_node.diagnostics.errors import NeedsForce, Problem
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.owner import describe_owner, is_upload, owner_of
from dns_node.features.delegations.actions import delegate
from dns_node.features.delegations.plans import find_parent_servers
from dns_node.features.records.edits import EditReader
from dns_node.features.zone_files.managed_files import ManagedFiles
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.creation import only_new
from dns_node.service.actions.endpoint import Call, Upload
from dns_node.service.actions.errors import ActionError, from_answer
from dns_node.service.actions.messages import (
    Changed,
    ChangeOptions,
    NewZone,
    ProblemItem,
    ViewOptions,
)
from dns_node.service.actions.results import changed, options_of
from dns_node.service.reports.answer import Answer, Refused
from dns_node.service.reports.consequences import evaluate_servers
from dns_node.service.requests.compose import serial_floor, zone_template
from dns_node.service.requests.name_servers import choose_name_servers, is_local
from dns_node.service.requests.request import Edits, Options
from dns_node.service.requests.zone_templates import DEFAULT, compose_zone_file, find_own_servers
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.soa import serial_after


def _read_names(call: Call[Any, NewZone]) -> tuple[WireName, tuple[str, ...]]:
    """Return the apex and the name servers of a new zone; ActionError if a name is malformed."""
    body, reader = call.body, EditReader(0, call.api.reactor)
    apex = reader.name(body.name.strip(), "/name")
    named = [reader.name(each, f"/name_servers/{n}") for n, each in enumerate(body.name_servers)]
    if apex is None or reader.problems:
        raise ActionError(Code.INVALID, *reader.problems)
    return apex, tuple(name_text(each) for each in dict.fromkeys(named) if each)


def _to_create_zone(call: Call[object, NewZone]) -> list[Need]:
    return [Need("create", plain(_read_names(call)[0]))]


_TEMPLATE: Final = "/template"


class ZoneUploads:
    """API actions that load an uploaded zone file."""

    def __init__(self, files: ManagedFiles):
        self._files = files

    @action(
        "POST /v1/zones",
        Changed,
        right=_to_create_zone,
        query=ChangeOptions,
        body=NewZone,
        is_long=True,
    )
    async def create_zone(self, call: Call[ChangeOptions, NewZone]) -> Changed:
        """Create a zone, from a zone file or a template."""
        body = call.body
        apex, servers = _read_names(call)
        if body.file is not None and body.template is not None:
            item = ProblemItem(
                "A zone is made from a file or from a template, not both.", _TEMPLATE
            )
            raise ActionError(Code.INVALID, item)
        with call.api.store.snapshot() as snapshot:
            if (zone := snapshot.zone(apex)) is not None:
                template = "The zone {zone:public} exists already."
                if not is_upload(owner := owner_of(zone), apex):
                    template += " It belongs to {source:owner}."
                what = Message.quoting(template, zone=name_text(apex), source=describe_owner(owner))
                raise ActionError.of(Code.ALREADY_EXISTS, what)
            if body.delegate and not servers:
                servers = find_parent_servers(snapshot, apex, call.api.settings)
        text, notes = _fill_template(call, apex, servers) if body.file is None else (body.file, [])
        pointer = _TEMPLATE if body.file is None else "/file"
        # Another client may create the zone concurrently.
        beside = Edits((), (ZoneIs(apex, None),))
        load = self._load_delegated if body.delegate else self.load_zone
        made = await load(call, apex, text, pointer, beside=beside)
        made.add(*notes)
        return made

    async def _load_delegated(
        self,
        call: Call[ChangeOptions | None, object],
        apex: WireName,
        text: str | BinaryIO,
        pointer: str,
        **more: Any,
    ) -> Changed:
        """Like `load_zone`, and delegate the zone from the zone above it in the same change."""
        answer: Answer | None = None

        async def submit(edits: Edits, options: Options) -> Answer:
            nonlocal answer
            answer = await delegate(call, apex, options, lambda snapshot: edits)
            return answer

        try:
            return await self.load_zone(call, apex, text, pointer, submit=submit, **more)
        except ActionError:
            if isinstance(answer, Refused):  # The loader would blame the file.
                raise from_answer(answer) from None
            raise

    @action(
        "PUT /v1/zones/{zone}/file",
        Changed,
        right=Access.BY_CHANGE,
        query=ViewOptions,
        body=Upload,
        is_long=True,
        may_create=True,
    )
    async def import_zone(self, call: Call[ViewOptions, BinaryIO]) -> Changed:
        """Replace a zone's contents with a zone file of up to 256 MiB, creating the zone if
        necessary.

        With `view`, the file becomes that view's version of the zone, and only its differences from
        the base zone are stored.
        """
        apex = call.name("zone")
        if call.query.view is not None:
            if call.is_new_only:
                raise ActionError.of(
                    Code.PRECONDITION_FAILED, "A view's records need an existing zone."
                )
            return await self.load_zone(call, apex, call.body, "", view_name=call.query.view)
        with only_new(call, f"The zone {name_text(apex)}", ZoneIs(apex, None)) as conditions:
            return await self.load_zone(call, apex, call.body, "", beside=Edits((), conditions))

    async def load_zone(
        self,
        call: Call[ChangeOptions | None, object],
        apex: WireName,
        text: str | BinaryIO,
        pointer: str,
        *,
        default_note: str = "",
        **more: Any,
    ) -> Changed:
        """Replace the contents of the zone *apex* with the zone file *text*. Problems are reported
        at the JSON *pointer*; *more* is passed to `ManagedFiles.load_text`. The history gets
        *default_note* if the request has no note."""
        options = options_of(call, call.query)
        note = options.reason or ("new zone" if pointer == _TEMPLATE else default_note)
        options = structs.replace(options, is_measured=True, reason=note)
        report = await self._files.load_text(apex, text, options, call.actor, call.progress, **more)
        if report.problems:
            is_http = call.options is None
            may_force = all(isinstance(each, NeedsForce) for each in report.problems)
            way = [ProblemItem("The change is destructive.", "/force")] * (may_force and is_http)
            raise ActionError(Code.CONFLICT, *report.problems, *way, pointer=pointer)
        if not report.answers:
            with call.api.store.snapshot() as snapshot:
                return Changed(snapshot.revision(), False)
        reply = changed(report.answers[0])
        for each in report.warnings:
            # The user never sees the lines of a file that is made from a template.
            where = f"{each.where}: " if each.where and pointer != _TEMPLATE else ""
            hint = "" if isinstance(each.hint, Message) else each.hint
            reply.add(
                Message.warning("zone_file", "{text:public}", hint, text=f"{where}{each.what}")
            )
            if call.options is None or pointer != _TEMPLATE:
                reply.notes[-1] = str(each)  # Over HTTP, these have a line number as their prefix.
        return reply


def _fill_template(
    call: Call[object, NewZone], apex: WireName, servers: tuple[str, ...]
) -> tuple[str, list[Message]]:
    """Return the zone file generated from the request's template and the optional name *servers*,
    and notes for the reply."""
    settings, name = call.api.settings, call.body.template
    if servers:
        settings = replace(settings, auto_zones=replace(settings.auto_zones, name_servers=servers))
    templates = {DEFAULT: ()} | settings.zone_templates
    name = DEFAULT if name is None else name
    if name not in templates:
        what = f"There is no template {name[:80]}."
        hint = Message.quoting("Known templates: {templates}.", templates=tuple(templates))
        raise ActionError(Code.INVALID, Problem("", what, hint), pointer=_TEMPLATE)
    store, may_ask = call.api.store, not is_local(apex, settings)
    own = find_own_servers(apex, templates[name], settings)
    with store.snapshot() as snapshot:
        chosen = choose_name_servers(snapshot, apex, settings, store.host, own, may_ask=may_ask)
        retired, floor = snapshot.retired_serial(apex), serial_floor(store.now_ms())
    # A secondary server may still have a former zone of this name.
    serial = (floor or 1) if retired is None else serial_after(retired, floor)
    text = compose_zone_file(apex, templates[name], settings, chosen, serial=serial)
    if own or not may_ask:
        return text, []
    assigned = zone_template(apex, chosen).ns.rdatas
    with store.snapshot() as snapshot:
        return text, [*evaluate_servers(snapshot, (apex,), assigned, settings)]
