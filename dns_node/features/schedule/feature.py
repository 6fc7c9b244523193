"""Declares the components of scheduled changes."""

from dns_node.features.schedule import actions, disturbance, undoing, verbs
from dns_node.features.schedule.runner import ScheduleRunner
from dns_node.service.features import Feature

FEATURE = Feature("schedule", (actions, verbs, undoing, disturbance, ScheduleRunner))
