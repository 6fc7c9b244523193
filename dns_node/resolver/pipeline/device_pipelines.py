"""The pipelines of the devices that have blocking rules of their own.

A device's rules add to those of its view, and its view may depend on its address. So a pipeline is
built when a device first asks in a view. Until then, the native core falls back for that device.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Final

from dns_node.config.device_rules import DeviceRules
from dns_node.config.devices_section import Sender
from dns_node.resolver.pipeline.pipeline import Pipeline
from dns_node.transports.answering import Answering

PIPELINES_MAX: Final = 60_000
"""Scopes are numbers of 16 bits."""


class DevicePipelines:
    """The pipelines for the `device_rules` in the settings of *answering*.

    *equip* gives a new pipeline its policy; it also gets the pipeline of the view, and the device's
    rules. *restart* is called when no scope is left, and must lead to `clear`.
    """

    def __init__(
        self,
        answering: Answering,
        equip: Callable[[Pipeline, Pipeline, DeviceRules], None],
        restart: Callable[[], None],
    ):
        self._answering = answering
        self._equip = equip
        self._restart = restart
        self._by_device: dict[tuple[Pipeline, int], Pipeline] = {}
        self._by_rules: dict[tuple[Pipeline, DeviceRules], Pipeline] = {}
        self.first_scope = 1
        """The lowest scope that no view has."""

    def __iter__(self) -> Iterator[Pipeline]:
        return iter(self._by_rules.values())

    def for_sender(self, sender: Sender, view: Pipeline) -> Pipeline:
        """Return the pipeline for *sender*, whose view has the pipeline *view*."""
        views = self._answering.settings.views
        number = views.rules_of(sender).number if views.device_rules else None
        if number is None:
            return view
        if (view, number) not in self._by_device:
            made = self._with_rules(views.device_rules[number], view)
            self._by_device[view, number] = made
            if (core := self._answering.native) is not None:
                names = [*(each.name for each in views.sections), ""]
                core.set_device_scope(number, names.index(view.zones.view_name), made.scope)
        return self._by_device[view, number]

    def _with_rules(self, rules: DeviceRules, view: Pipeline) -> Pipeline:
        """Return the pipeline that all devices in *view* with these *rules* share."""
        key = view, replace(rules, device="")
        if key not in self._by_rules:
            if len(self._by_rules) == PIPELINES_MAX:
                self._restart()
            made = view.for_view(view.zones.view_name)
            made.use_resolver(view.resolver, view.zones.partition)
            made.scope = self.first_scope + len(self._by_rules)
            self._equip(made, view, rules)
            self._by_rules[key] = made
        return self._by_rules[key]

    def clear(self) -> None:
        """Forget all pipelines, and the cached replies, because their scopes will be reused."""
        for pipeline in self:
            pipeline.policy.rules_changed()
        if any_pipeline := next(iter(self), None):
            any_pipeline.messages.flush_all()
        self._by_device.clear()
        self._by_rules.clear()
