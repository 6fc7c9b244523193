"""Keeps the trust anchors of a worker's validators equal to those of the node."""

from collections.abc import Callable
from pathlib import Path
from weakref import WeakSet

from dns_node.resolver.validator.anchor_file import AnchorFile, merge
from dns_node.resolver.validator.anchors import Anchors
from dns_node.resolver.validator.validator import Validator


class WorkerAnchors:
    """Exchanges what the validators learn (RFC 5011) with the file in *data_directory*, if there is
    one."""

    def __init__(self, data_directory: Path | None, report: Callable[[str, BaseException], None]):
        self._file = None if data_directory is None else AnchorFile(data_directory)
        self._report = report
        self._validators: WeakSet[Validator] = WeakSet()
        self._latest: Anchors | None = None
        """The anchors of the newest validator, which has the current configuration."""
        self._is_failing = False

    def add(self, validator: Validator) -> None:
        """Give a new *validator* the node's keys, now and at each `sync`."""
        if self._file is not None:
            self._latest = validator.anchors
            self.sync()
            validator.load_anchor_rows(self._file.rows)
            self._validators.add(validator)

    def sync(self) -> None:
        """Save what the validators have learnt, and give them what others have learnt."""
        file = self._file
        if file is None or self._latest is None:
            return
        before = file.rows
        changed = [each for each in self._validators if each.has_changed_anchors]
        for validator in changed:
            file.rows = merge(before, validator.anchor_rows(), file.rows)
        try:
            file.sync(self._latest)
            self._is_failing = False
        except OSError as error:
            if not self._is_failing:
                self._report("the state of the trust anchors can't be read or saved", error)
            self._is_failing = True
        if changed or file.rows != before:
            for validator in self._validators:
                validator.load_anchor_rows(file.rows)
