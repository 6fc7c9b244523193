"""Begins and ends pauses, and the extra time before a bedtime."""

from math import ceil

from dns_node.config.device_rules import DeviceRules
from dns_node.config.schedules import compose_instant
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.blocking import requests
from dns_node.features.blocking.draft import Draft
from dns_node.features.blocking.edits.higher_layers import note_pause
from dns_node.features.blocking.edits.refusals import NEEDS_GROUP, require
from dns_node.features.blocking.edits.temporary import end_s
from dns_node.resolver.feeds.layers import Layer, future_s, pause_keeps_own_rules
from dns_node.service.actions.errors import ActionError


def pause(draft: Draft, wanted: requests.BlockingPause) -> None:
    """Pause blocking, in place of any earlier pause."""
    until = compose_instant(end_s(draft, wanted.duration_s))
    _set_pause(draft, until, keeps_own_rules=wanted.keep_own_rules)
    draft.notes.append(
        Message.note("paused", "blocking resumes by itself at {until:word}", until=until)
    )
    note_pause(draft, keeps_own_rules=wanted.keep_own_rules)


def _set_pause(draft: Draft, until: str | None, *, keeps_own_rules: bool = True) -> None:
    draft.set("paused_until", until)
    if isinstance(draft.target, DeviceRules):
        return
    is_stated = until is not None and not keeps_own_rules
    if is_stated or not pause_keeps_own_rules(draft.target):
        draft.set("pause_keeps_own_rules", False if is_stated else None)


def end_pause(draft: Draft) -> None:
    """End the pause, and nothing else."""
    _set_pause(draft, None)


def give_more_time(draft: Draft, wanted: requests.MoreTime) -> None:
    """Put off the current bedtime, or else the next one. All other blocking stays in force."""
    require(not draft.is_common, NEEDS_GROUP)
    start_s = draft.layers.next_bedtime_s()
    if start_s is None:
        hint = Hint(
            "BLOCKING pause lifts lists, names and services.",
            page="A pause lifts lists, names and services.",
        )
        raise ActionError.of(Code.CONFLICT, "There is no bedtime to put off.", hint)
    until_s = ceil(draft.now_s if wanted.from_now else start_s) + wanted.duration_s
    if until_s <= start_s:
        raise ActionError.of(Code.CONFLICT, "There is no bedtime before that time.")
    until = compose_instant(until_s)
    draft.set("bedtime_lifted_until", until)
    draft.notes.append(
        Message.note(
            "bedtime_lifted",
            "no bedtime until {until:word}; all other blocking stays in force",
            until=until,
        )
    )
    if draft.layers.blocks_all_names():
        hint = Hint("; see BLOCK remove all")
        text = "the Internet stays off, because all names are blocked"
        draft.notes.append(Message.warning("all_blocked", text, hint))
    others = (each for each in draft.higher if any(period.block_all for period in each.schedule))
    if labels := draft.labels(others):
        text = "these clients keep their own bedtimes: {clients}"
        draft.notes.append(Message.warning("own_bedtimes_stay", text, clients=labels))


def resume(draft: Draft, _body: None) -> None:
    """End a pause, and the extra time before a bedtime."""
    layers = draft.layers
    *lower, own = layers.sections
    if own in layers.more_time:
        draft.set("bedtime_lifted_until", None)
    elif draft.get("paused_until") is None:
        text = "note: there is no pause for {clients}"
        draft.notes.append(
            Message.note("no_pause", text, clients=draft.label()).replace(
                is_detail=True, fallback="note: there is no pause for these clients"
            )
        )
    _set_pause(draft, None)
    if Layer.EVERYBODY in lower and Layer.EVERYBODY in layers.pauses:
        draft.notes.append(Message.warning("common_pause", "the pause for all clients goes on"))
    others = (*(group for layer, group in layers.groups.items() if layer in lower), *draft.higher)
    if labels := draft.labels(each for each in others if future_s(each.paused_until, draft.now_s)):
        text = "the pauses of these clients go on: {views}"
        draft.notes.append(Message.warning("views_paused", text, views=labels))
