"""Serials that follow the Unix time, for the zones whose PowerDNS attributes ask for that."""

from typing import Final

import msgspec

from dns_node.cluster.operations.note_values import parse_note

TIME_SERIALS_SINCE: Final = 11


class _Policy(msgspec.Struct):
    """The fields of a zone's note that concern its serial."""

    soa_edit: str = ""
    soa_edit_api: str = "DEFAULT"


def has_time_serials(note: str | None) -> bool:
    """Return whether a change raises the serial to the Unix time instead of the date, in a zone
    with the stored *note*."""
    if note is None:
        return False
    policy = parse_note(note, _Policy)
    when_served, when_changed = policy.soa_edit.upper(), policy.soa_edit_api.upper()
    if when_served == "INCEPTION-EPOCH":
        return when_changed != "DEFAULT"  # With DEFAULT, PowerDNS serves the date, which is higher.
    return "EPOCH" in (when_served, when_changed)
