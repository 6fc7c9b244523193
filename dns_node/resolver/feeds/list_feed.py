"""Keeps the table of a block list or allow list at a URL up to date."""

import hashlib
import logging
import os
from contextlib import suppress
from typing import Any, BinaryIO, Final, cast

import msgspec

from dns_node.config.list_passwords import find_mark, has_password
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.json_checksum import add_checksum, strip_checksum
from dns_node.diagnostics.messages import Hint
from dns_node.resolver.feeds.feeds import FILE_CHECK_S, Feed, FeedContext, last_table, new_table
from dns_node.resolver.feeds.list_sources import (
    Validators,
    download,
    open_local,
    temporary_file,
    unpacked,
)
from dns_node.resolver.feeds.policy_tables import check_path, problem_path, table_path
from dns_node.resolver.policy.rpz_rules import SkippedRules
from dns_node.resolver.policy.rpz_table import EDITION
from dns_node.system.systemd_service import describe_file_error
from dns_node.transports.host_lookup import FallbackResolver

LIST_RETRY_S: Final = 300.0

LOST_RULES_MIN: Final = 100
"""An update that removes fewer rules than this from a list is accepted whatever the percentage."""

_log = logging.getLogger("dns_node.policy")


class _Check(msgspec.Struct, frozen=True):
    """The last successful check of a list: its Unix time, the version found, the *digest* of that
    version's contents, and the last request to update all lists that had been made by then."""

    at_s: float = 0.0
    validators: Validators = Validators()
    digest: str = ""
    update_request: str = ""


class _Unquoted(SkippedRules):
    """Counts the skipped lines of a local file without quoting them: the account that named the
    file may have no right to read it."""

    def add(self, rule: str, why: str) -> None:
        """Count a skipped line."""
        self.count += 1
        self.reasons = ["the lines of local files are not shown"]


class ListFeed(Feed):
    """A list at an HTTP, HTTPS or file URL. A new version that has lost more than *loss_percent* of
    the rules is rejected, as it is probably truncated or a different page.

    A list on the web is checked *refresh_s* after the last check, even across restarts, and at once
    if *update_request* is new. *password* belongs to the user in *url*, and *url_with_keys* is
    requested if *url* has hidden keys. The URL *mirror* is tried whenever *url* fails.
    """

    def __init__(
        self, context: FeedContext, name: str, url: str, refresh_s: float, loss_percent: int = 100,
        *, is_allow_list: bool = False, password: str | None = None, update_request: str = "",
        mirror: str | None = None, fallback: FallbackResolver | None = None,
        url_with_keys: str | None = None,
    ):  # fmt: skip
        super().__init__(context, name)
        self.url, self.refresh_s, self._loss_percent = url, refresh_s, loss_percent
        self._is_allow_list, self.is_local = is_allow_list, url.startswith("file:")
        self._password, self._update_request = password, update_request
        self._mirror, self._fallback = mirror, fallback
        self._source = url_with_keys or url
        self._rejected: Validators | None = None
        """The version of a local file that was read in vain."""

    def first_wait_s(self) -> float:
        """Return the rest of the refresh time, or 0 if the list is due or has failed."""
        if problem_path(self.directory, self.apex).exists():
            return 0.0
        last = self._last_check()
        age_s = self._clock.time() - last.at_s
        if self.is_local or last.update_request != self._update_request or age_s < 0:
            return 0.0
        return max(0.0, self.refresh_s - age_s)

    def turn(self) -> float:
        """Load the list unless it is unchanged; return the seconds until the next call."""
        try:
            (self._check_file if self.is_local else self._check_server)(self._last_check())
        except (OSError, ValueError) as error:
            self._note_error(error)
            self._report_problem(describe_file_error(error), self.url)
            return FILE_CHECK_S if self.is_local else min(self.refresh_s, LIST_RETRY_S)
        return FILE_CHECK_S if self.is_local else self.refresh_s

    def _forget_version(self) -> None:
        self._rejected = None

    def _is_installed(self) -> bool:
        """Return whether the table of the list is there, and of the current edition."""
        table = last_table(table_path(self.directory, self.apex))
        return table is not None and table.header.edition == EDITION

    def _last_check(self) -> _Check:
        """Return the last check; an empty one if the list must be installed again."""
        if self._is_installed():
            with suppress(OSError, ValueError, msgspec.MsgspecError):
                octets = check_path(self.directory, self.apex).read_bytes()
                text = strip_checksum(octets)
                check = msgspec.json.decode(text, type=_Check)
                if text == octets:
                    # An older release wrote the table. The next refresh gives it a checksum.
                    return _Check(check.at_s, update_request=check.update_request)
                return check
        return _Check()

    def _check_server(self, last: _Check) -> None:
        if find_mark(self._source) or (has_password(self.url) and self._password is None):
            raise ValueError("this node can't read its password or key; add the list again with it")
        try:
            self._note_check(*self._load(self._source, last))
        except (OSError, ValueError) as error:
            if self._mirror is None:
                raise
            _log.warning("the list %s: %s; trying %s", self.url, error, self._mirror)
            try:
                # The validators of one server mean nothing to the other.
                _, digest = self._load(self._mirror, _Check(digest=last.digest))
            except (OSError, ValueError) as second:
                raise OSError(f"{error}; its mirror {self._mirror} failed too: {second}") from None
            self._note_check(Validators(), digest)

    def _load(self, url: str, last: _Check) -> tuple[Validators, str]:
        """Install the list at *url* if it has changed; return its validators and its digest."""
        with temporary_file(self.directory) as file:
            found = download(
                self._world, url, self._password or "", last.validators, file, self._fallback
            )
            digest = last.digest if found is None else self._install(file, last.digest)
        return found or last.validators, digest

    def _check_file(self, last: _Check) -> None:
        rejected, self._rejected = self._rejected, None
        with open_local(self.url, self.directory.parent) as file:
            status = os.fstat(file.fileno())
            found = Validators(f"{status.st_ctime_ns} {status.st_size} {status.st_ino}")
            if found == last.validators:
                self._clear_problem()
            elif found == rejected:
                self._rejected = found
            else:
                try:
                    self._note_check(found, self._install(file, last.digest))
                except ValueError:
                    self._rejected = found
                    raise

    def _note_check(self, validators: Validators, digest: str) -> None:
        check = _Check(self._clock.time(), validators, digest, self._update_request)
        check_path(self.directory, self.apex).write_bytes(add_checksum(msgspec.json.encode(check)))
        self._clear_problem()

    def _install(self, packed: BinaryIO, last_digest: str) -> str:
        """Write the table for the list in *packed*, unless its contents have the *last_digest*.
        Return their digest."""
        with self._compile_alone(), unpacked(packed, self.directory) as file:
            digest = hashlib.file_digest(cast(Any, file), "sha256").hexdigest()
            if digest != last_digest:
                file.seek(0)
                left_out = _Unquoted() if self.is_local else SkippedRules()
                with new_table(self.directory, self.apex) as target:
                    count = self._write_list(
                        file, target, f"the list {self.url}", left_out,
                        is_allow_list=self._is_allow_list,
                    )  # fmt: skip
                    self._check_size(count)
                _log.info("the list %s has %d rules", self.url, count)
        return digest

    def _check_size(self, rules: int) -> None:
        """Raise ValueError if a new version with *rules* rules has lost too many compared with the
        current table."""
        last = last_table(table_path(self.directory, self.apex))
        # Editions count rules differently.
        before = 0 if last is None or last.header.edition != EDITION else len(last)
        lost = before - rules
        if lost >= LOST_RULES_MIN and lost * 100 > self._loss_percent * before:
            what = f"it has only {rules} rules now, and the last {before} stay in force."
            how = Hint("take it out of every setting that has it", "remove the list everywhere")
            raise ValueError(AlarmText.of(what, " To accept it, ", how, ", and add it again"))
