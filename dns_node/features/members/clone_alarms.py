"""The alarms about two running machines with the same key."""

from typing import Final

from dns_node.cluster.members.local_member import LocalMember
from dns_node.service.alarms import AlarmKind, Audience, Place, Subject, Urgency, alarm_check

CLONE_OF: Final = AlarmKind(
    "clone of",
    Audience.CLUSTER,  # The original never meets its clone.
    Place("cluster"),
    ended="only one machine connects as node {} now",
)
CLONE: Final = AlarmKind(
    "clone",
    place=Place("cluster"),
    urgency=Urgency.NO_REPLICATION,
    ended="this machine is no longer refused as a clone",
).about()

_REMEDY: Final = (
    "Stop one of the two. To use both, move the data directory of the refused one away, and add "
    "it as a new node with another id."
)


class CloneAlarms:
    """Reports the clones that this node refuses, and that it is refused as a clone itself."""

    def __init__(self, member: LocalMember):
        self._member = member

    @alarm_check(may_begin=lambda self: self.problems())
    def problems(self) -> dict[Subject, str]:
        """Return the texts of the current alarms, by subject."""
        clones = self._member.links.clones
        found = {
            CLONE_OF.about(node): f"a member has a clone: {text}. {_REMEDY}"
            for node, text in clones.refused_others().items()
        }
        if text := clones.own_refusal():
            if clones.is_on_standby:
                text += ". This machine accepts no changes, and answers DNS with old records"
            found[CLONE] = f"this machine is refused as a clone: {text}. {_REMEDY}"
        return found
