"""The HTTP action that uploads a block list.  The list becomes a policy zone of the cluster, so it
is replicated to every node and has a history."""

import json
import logging
from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path
from typing import Any, BinaryIO, Final

from dns_node.cluster.operations.conditions import Precondition, SettingIs, ZoneIs, ZoneIsFrom
from dns_node.cluster.operations.needs import plain
from dns_node.cluster.operations.settings import PutSetting
from dns_node.config.cluster_settings import parse_setting, shown_value
from dns_node.config.device_rules import DEVICE_RULES
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import find_setting, is_in_file
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.printable import counted
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.owner import BlockList, belonging, is_upload, owner_of
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.blocking.draft import Draft, read_view_name
from dns_node.features.blocking.requests import ClientOptions
from dns_node.features.zone_files.actions import ZoneUploads
from dns_node.features.zone_files.load_run import ZonePush
from dns_node.resolver.feeds.list_sources import ListTooLargeError, temporary_file, unpacked
from dns_node.resolver.policy.list_text import BlockListError, read_pieces
from dns_node.resolver.policy.name_lists import compose_list
from dns_node.resolver.policy.rpz_rules import SkippedRules
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.creation import only_new
from dns_node.service.actions.endpoint import Call, Upload
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed, ChangeOptions
from dns_node.service.known_views import view_names_hint
from dns_node.service.requests.compose import serial_floor
from dns_node.service.requests.name_servers import choose_name_servers
from dns_node.service.requests.request import Edits
from dns_node.service.requests.zone_templates import compose_zone_file
from dns_node.store.reader import LmdbReader
from dns_node.system.threads import run_in_pool
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

SETTING: Final = "recursion.policy.block_lists"
VIEWS: Final = "views"
OCTETS_MAX: Final = 64 << 20
TRIES_MAX: Final = 5
"""Maximum number of attempts, because concurrent uploads may change the same setting."""

_log = logging.getLogger("dns_node.policy")


class ListOptions(ChangeOptions, kw_only=True):
    """The common options for a change, and the *view* or *device* to which the block list applies
    (default: all clients).
    With *wide_rules*, it may have very broad rules, such as those for `*` or `com`."""

    view: str | None = None
    device: str | None = None
    wide_rules: bool = False


def _to_put_list(call: Call) -> list[Need]:
    return [Need("settings"), Need("create", plain(call.name("zone")))]


class BlockLists:
    """The action that uploads a block list."""

    def __init__(self, uploads: ZoneUploads):
        self._uploads = uploads

    @action(
        "PUT /v1/block-lists/{zone}",
        Changed,
        right=_to_put_list,
        query=ListOptions,
        body=Upload,
        is_long=True,
        may_create=True,
    )
    async def put_block_list(self, call: Call[ListOptions, BinaryIO]) -> Changed:
        """Upload a file of names to block on every node, up to 64 MiB, gzipped or not.

        The names become the policy zone given in the path, replacing an earlier upload.  The zone
        is added to `recursion.policy.block_lists`, or to the lists of the *view* or *device*. The
        request is refused if the zone exists and is not a block list.
        """
        apex = call.name("zone")
        with only_new(call, f"The block list {name_text(apex)}", ZoneIs(apex, None)) as conditions:
            return await self._put(call, apex, conditions)

    async def _put(
        self,
        call: Call[ListOptions, BinaryIO],
        apex: WireName,
        conditions: tuple[Precondition, ...],
    ) -> Changed:
        settings, view_name = call.api.settings, _view_name(call)
        if view_name is not None and is_in_file(settings, VIEWS):
            _require_in_file(settings, apex, view_name)
        elif view_name is None and call.query.device is None and is_in_file(settings, SETTING):
            _require_in_file(settings, apex, None)
        with call.api.store.snapshot() as snapshot:
            _plan(snapshot, apex, call)  # Refuse it before a large file is read.
            chosen = choose_name_servers(
                snapshot, apex, settings, call.api.store.host, may_ask=False
            )
        serial = serial_floor(call.api.store.now_ms()) or 1
        start = compose_zone_file(apex, (), settings, chosen, serial=serial)
        left_out = SkippedRules()
        directory = Path(call.api.launch.node.data_dir)
        with temporary_file(directory) as zone_file:
            zone_file.write(start.encode())
            await run_in_pool(
                call.api.reactor,
                _write_rules,
                call.body,
                zone_file,
                directory,
                apex,
                left_out,
                call.query,
            )
            made = await self._load(call, apex, zone_file, conditions)
        if left_out.count:
            note = f"{counted(left_out.count, 'name')} left out, such as {left_out.example}"
            made.add(Message.warning("names_left_out", "{text:public}", text=note))
            _log.warning("the block list %s: %s", name_text(apex), note)
        return made

    async def _load(
        self,
        call: Call[ListOptions, BinaryIO],
        apex: WireName,
        zone_file: BinaryIO,
        conditions: tuple[Precondition, ...],
    ) -> Changed:
        """Create the policy zone and enable it in a single change, provided that *conditions*
        hold."""
        keys = SETTING, VIEWS, DEVICE_RULES
        for tries_left in reversed(range(TRIES_MAX)):
            with call.api.store.snapshot() as snapshot:
                beside, before = _plan(snapshot, apex, call), [*map(snapshot.setting, keys)]
                beside = replace(beside, preconditions=(*beside.preconditions, *conditions))
                zone = snapshot.zone(apex)
            version = None if zone is None else (zone.zone_id, zone.serial)
            zone_file.seek(0)
            try:
                sending = ZonePush(BlockList(), version)
                made = await self._uploads.load_zone(
                    call, apex, zone_file, "", default_note="upload", sending=sending, beside=beside
                )
            except ActionError:
                with call.api.store.snapshot() as snapshot:
                    is_same = [*map(snapshot.setting, keys)] == before
                if is_same or not tries_left:
                    raise
            else:
                made.add(*beside.notes)
                return made
        raise AssertionError("the last try returns or raises")


def _require_in_file(settings: Settings, apex: WireName, view_name: str | None) -> None:
    """Raise ActionError unless the configuration file already names the policy zone *apex* in the
    `block_lists` of the view *view_name*, or else of all clients."""
    lists: Iterable[str] | None = settings.recursion.policy.block_lists
    where = SETTING
    if view_name is not None:
        lists = next((one.block_lists for one in settings.views if one.name == view_name), None)
        where = f"the block_lists of the view {view_name[:63]}"
    if not _is_among(apex, lists or ()):
        what = (
            "The lists are defined in this node's configuration file, which an upload can't change."
        )
        raise ActionError.of(Code.CONFLICT, what, f"Add {name_text(apex)[:-1]} to {where} there.")


def _plan(snapshot: LmdbReader, apex: WireName, call: Call[ListOptions]) -> Edits:
    """Return the edits that enable the policy zone *apex*, with the preconditions for replacing
    that zone.  Raises ActionError if the name belongs to another kind of zone."""
    name = name_text(apex).rstrip(".")
    above = snapshot.enclosing_zone(apex)
    if above is not None and above[0] != apex:
        what = f"{name} belongs to your zone {name_text(above[0])}, whose records it would hide."
        raise ActionError.of(Code.CONFLICT, what, "Choose a name of its own, such as blocked.rpz.")
    if call.query.device is not None:
        return _plan_for_device(snapshot, apex, call)
    settings, view_name = call.api.settings, _view_name(call)
    key = SETTING if view_name is None else VIEWS
    if is_in_file(settings, key):
        return Edits((), (_condition(snapshot.zone(apex), apex, is_listed=True),))
    setting, stored = find_setting(key), snapshot.setting(key)
    value = json.loads(shown_value(setting, stored))
    lists = value if view_name is None else _lists_of(value, view_name)
    is_listed = _is_among(apex, lists)
    condition = _condition(snapshot.zone(apex), apex, is_listed=is_listed)
    if is_listed:
        return Edits((), (condition,))
    lists.append(name)
    text = parse_setting(setting, json.dumps(value, separators=(",", ":")))
    return Edits((PutSetting(key, text),), (condition, SettingIs(key, stored)))


def _plan_for_device(snapshot: LmdbReader, apex: WireName, call: Call[ListOptions]) -> Edits:
    """Like `_plan`, for a list that a device gets in addition to those that it has."""
    query = call.query
    clients = ClientOptions(view=query.view, device=query.device)
    draft = Draft(call, snapshot, clients, call.api.store.now_ms())
    lists = draft.get("extra_block_lists") or []
    if not (is_listed := _is_among(apex, lists)):
        draft.set("extra_block_lists", [*lists, name_text(apex).rstrip(".")])
    edits, condition = draft.edits(), _condition(snapshot.zone(apex), apex, is_listed=is_listed)
    return replace(edits, preconditions=(condition, *edits.preconditions))


def _view_name(call: Call[ListOptions, Any]) -> str | None:
    return call.query.view and read_view_name(call.query.view)


def _lists_of(views: list[dict[str, Any]], view_name: str) -> list[str]:
    """Return the mutable lists of the view *view_name* in the JSON *views*: its `block_lists`,
    or if it follows the common lists, its additional ones. Raises ActionError for an unknown view.
    """
    found = next((one for one in views if one["name"] == view_name), None)
    if found is None:
        what = f"There is no view {view_name[:63]!r}."
        raise ActionError.of(Code.INVALID, what, view_names_hint(one["name"] for one in views))
    key = "extra_block_lists" if found.get("block_lists") is None else "block_lists"
    lists: list[str] = found.setdefault(key, [])
    return lists


def _is_among(apex: WireName, lists: Iterable[str]) -> bool:
    return name_text(apex).rstrip(".") in (entry.rstrip(".").lower() for entry in lists)


def _condition(zone: ZoneHeader | None, apex: WireName, *, is_listed: bool) -> Precondition:
    if zone is None or owner_of(zone) == BlockList():
        return ZoneIsFrom.of(apex, BlockList())
    if is_listed and is_upload(owner_of(zone), apex):
        return ZoneIs(apex, zone.zone_id)  # Earlier releases did not note what was uploaded.
    name, records = name_text(apex), counted(zone.records, "record")
    raise ActionError.of(
        Code.CONFLICT,
        Message.private(
            f"{belonging(apex, owner_of(zone))} It has {records}, and was not uploaded as a block "
            "list.",
            f"The zone {name} was not uploaded as a block list.",
        ),
        Hint(
            f"Choose another name, such as {name}rpz, or run ZONE remove {name} first.",
            page=f"Choose another name, such as {name}rpz.",
        ),
    )


def _write_rules(
    file: BinaryIO,
    zone_file: BinaryIO,
    directory: Path,
    apex: WireName,
    left_out: SkippedRules,
    options: ListOptions,
) -> None:
    """Append the rules of the block list in *file* to the *zone_file* of the policy zone *apex*.
    Lines that can't be followed are recorded in *left_out*. Raises ActionError if the file is too
    large, damaged, a web page or without rules. A gzipped file is decompressed into *directory*."""
    start = zone_file.tell()
    try:
        with unpacked(file, directory, OCTETS_MAX) as plain_file:
            pieces = read_pieces(plain_file)
            rules = compose_list(apex, pieces, left_out, may_be_wide=options.wide_rules)
            zone_file.writelines(map(str.encode, rules))
    except BlockListError:
        raise ActionError.of(Code.INVALID, "This is a web page, not a list.") from None
    except ValueError as error:
        code = Code.TOO_LARGE if isinstance(error, ListTooLargeError) else Code.INVALID
        raise ActionError.of(code, f"The list can't be read: {error}.") from None
    if zone_file.tell() == start:
        what = "There are no names in this file that a list may block."
        hint = "It may be a hosts file, a list of names, or ad filters."
        if left_out.count:
            hint = f"{counted(left_out.count, 'line')} left out, such as {left_out.example}."
        raise ActionError.of(Code.INVALID, what, hint)
