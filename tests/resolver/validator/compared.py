"""A validator that repeats all its work with the native core, and compares the results."""

import copy
from collections import defaultdict

import msgspec
import pytest
from msgspec.structs import replace

from dns_node.dns.dnssec.keys import ZoneKey
from dns_node.resolver.budget import BudgetExceeded
from dns_node.resolver.settings import ResolverSettings
from dns_node.resolver.validator.aggressive_cache import AggressiveCache
from dns_node.resolver.validator.claim import Wanted
from dns_node.resolver.validator.validator import Validator
from dns_node.resolver.validator.zone_status import ZoneStatusCache
from dns_node.wire.names import ROOT
from tests.model.native import native

PATHS = [
    pytest.param(False, id="python"),
    pytest.param(True, id="native", marks=pytest.mark.needs("native")),
]
_DEFAULTS = msgspec.json.encode(ResolverSettings())


def new_validator(settings: ResolverSettings, invalidations=None) -> Validator:
    """Return Python's validator, compared with the core if that is built."""
    kind = ComparedValidator if native and settings.validates else Validator
    return kind(settings, invalidations=invalidations)


def zone_status_cache(is_native: bool, size_octets_max: int, invalidations=None):
    if is_native:
        checked = invalidations and invalidations.for_module(native)
        return native.Validator(_DEFAULTS, size_octets_max, 0, None, checked).zone_statuses(ZoneKey)
    return ZoneStatusCache(size_octets_max, None, invalidations)


def aggressive_cache(is_native: bool, size_octets_max: int):
    if is_native:
        return native.Validator(_DEFAULTS, 0, size_octets_max, None).aggressive_cache()
    return AggressiveCache(ResolverSettings(), size_octets_max)


class Recording:
    """The replies that one validation received."""

    def __init__(self):
        self.replies = defaultdict(list)

    def record(self, validation):
        reply = None
        while True:
            try:
                need = validation.send(reply)
            except StopIteration as stop:
                return stop.value
            reply = yield need
            self.replies[need].append(reply)

    def fetch(self, question, is_fresh):
        need = Wanted(question, is_fresh)
        assert need in self.replies, "the core asks for nothing that Python doesn't"
        return self.replies[need][0]

    def replay(self, validation):
        reply = None
        while True:
            try:
                reply = self.replies[validation.send(reply)].pop(0)
            except StopIteration as stop:
                return stop.value


class ComparedValidator(Validator):
    """Python's validator. Its *twin* tries the core first, and after a fallback continues in Python
    with the rest of the budget. Both must return and cache the same.

    *has_fallen_back*, *core_checks* and *core_hashes* describe the twin's last validation.
    """

    def __init__(self, settings: ResolverSettings, invalidations=None):
        super().__init__(settings, invalidations=invalidations)
        self.twin = Validator(settings, native, invalidations=invalidations)
        self.has_fallen_back, self.core_checks, self.core_hashes = False, 0, 0

    def validate(self, claim, budget, now_s):
        recording, twin_budget = Recording(), copy.copy(budget)
        try:
            expected = yield from recording.record(super().validate(claim, budget, now_s))
        except BudgetExceeded:
            with pytest.raises(BudgetExceeded):
                self._validate_twin(claim, twin_budget, now_s, recording)
            raise
        found = self._validate_twin(claim, twin_budget, now_s, recording)
        assert replace(found, steps=()) == replace(expected, steps=())
        if not self.has_fallen_back:
            assert twin_budget.hashes == budget.hashes and twin_budget.checks >= budget.checks
        assert self.twin.anchors.rows() == self.anchors.rows()
        for asked in (claim, *recording.replies):
            name = asked.question.qname
            assert self.twin.explain(name, now_s) == self.explain(name, now_s)
        return expected

    def _validate_twin(self, claim, budget, now_s, recording):
        self._copy_negative_anchors(now_s)
        left = replace(budget.limits, checks_max=budget.limits.checks_max - budget.checks)
        found, self.core_checks, self.core_hashes = self.twin.native.validate(
            claim, msgspec.json.encode(left), now_s, recording.fetch
        )
        budget.checks += self.core_checks
        budget.hashes += self.core_hashes
        self.has_fallen_back = found is None
        return found or recording.replay(self.twin.validate(claim, budget, now_s))

    def _copy_negative_anchors(self, now_s):
        wanted = set(self.negative_anchors.current(now_s))
        present = set(self.twin.negative_anchors.current(now_s))
        for name, _ in present - wanted:
            self.twin.negative_anchors.remove(name)
        for name, until_s in wanted - present:
            self.twin.negative_anchors.add(name, until_s)

    def synthesize(self, question, now_s, route=ROOT):
        self._copy_negative_anchors(now_s)
        expected = super().synthesize(question, now_s, route)
        assert self.twin.native.aggressive_cache().synthesize(question, now_s, route) == expected
        assert self.twin.synthesize(question, now_s, route) == expected
        return expected

    def refresh_anchors(self, budget, now_s):
        recording, twin_budget = Recording(), copy.copy(budget)
        yield from recording.record(super().refresh_anchors(budget, now_s))
        recording.replay(self.twin.refresh_anchors(twin_budget, now_s))

    def load_anchor_rows(self, rows):
        self.twin.load_anchor_rows(rows)
        super().load_anchor_rows(rows)

    def forget_bogus(self, zone, now_s):
        self.twin.forget_bogus(zone, now_s)
        super().forget_bogus(zone, now_s)

    def sweep(self, now_s, entries_max):
        expected = super().sweep(now_s, entries_max)
        assert self.twin.sweep(now_s, entries_max) == expected
        return expected
