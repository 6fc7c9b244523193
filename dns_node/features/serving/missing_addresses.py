"""Raises an alarm if no client can reach this node, because its addresses are missing."""

from typing import Final

from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.service.alarms import AlarmKind, Place, Subject, Urgency, alarm_check
from dns_node.service.missing_addresses import is_unreachable, missing_addresses
from dns_node.service.node import NodeApi

ALARM: Final = AlarmKind(
    "dns addresses", place=Place("cluster"), urgency=Urgency.NO_ANSWERS
).about()


class MissingAddresses:
    """Watches the addresses in `query_loc`. It is no fault if only some are missing: a floating
    address is on one machine at a time."""

    def __init__(self, api: NodeApi):
        self._node = api.launch.node

    @alarm_check(may_begin=lambda self: is_unreachable(self._node))
    def problems(self) -> dict[Subject, str]:
        """Return the alarm, by subject, if the machine has none of the addresses."""
        if not is_unreachable(self._node):
            return {}
        missing = ", ".join(map(str, missing_addresses(self._node)))
        text = AlarmText.labelled(
            "NO ADDRESS",
            f"this machine does not have {missing}, so other machines get no answers. The node "
            "answers there as soon as the address is added. Check query_loc; beside a floating "
            "address, list the machine's own too.",
        )
        return {ALARM: text}
