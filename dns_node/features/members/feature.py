"""Declares the members feature and its components."""

from dns_node.features.members import actions, verbs
from dns_node.features.members.absent_edges import AbsentEdges
from dns_node.features.members.clocks import MemberClocks
from dns_node.features.members.clone_alarms import CloneAlarms
from dns_node.features.members.edge_return import EdgeRejoin
from dns_node.features.members.file_checks import FileChecks
from dns_node.features.members.health import HealthMonitor
from dns_node.features.members.leadership import LeaderHandover
from dns_node.features.members.lost_changes import LostChanges
from dns_node.features.members.removal import Removal
from dns_node.features.members.wrong_addresses import WrongAddresses
from dns_node.service.features import Feature

FEATURE = Feature(
    "members",
    (
        actions,
        verbs,
        Removal,
        FileChecks,
        EdgeRejoin,
        MemberClocks,
        LeaderHandover,
        AbsentEdges,
        LostChanges,
        CloneAlarms,
        WrongAddresses,
        HealthMonitor,
    ),
)
