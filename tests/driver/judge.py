"""Compares the facts before and after each request, and has the clients check what they get."""

import json
import re
from itertools import product
from typing import NamedTuple

from tests.driver import oracle
from tests.driver.clients import Clients
from tests.driver.names import (
    CORP,
    FORWARD,
    KEY_SECRET,
    LABELS,
    OWNERS,
    REACH,
    REVERSE,
    ROAMING_ID,
    SHOP,
    URL_KEY,
    is_within,
    memo_of,
)
from tests.driver.picture import Facts, Key, Picture, find_changes, read_picture
from tests.driver.scopes import Named, with_view_renamed
from tests.driver.verdicts import ViolationError, check

NAMED = "a request changes only what it names"
DERIVED_KINDS = "derived", "unpointed"


class Change(NamedTuple):
    """A request that has made the *revision*, with the facts *before* and *after* it. These have
    the present names of the views, unlike the *original* facts after it."""

    revision: int
    before: Facts
    after: Facts
    original: Facts


class Judge:
    """Follows the facts at *site*. *picture* has them as they were when it last looked."""

    def __init__(self, site, seed: int):
        self._site, self.clients, self.picture = site, Clients(site, seed), Picture()
        self.history: list[Change] = []
        self.tokens: dict[str, str] = {}
        self.secrets = {KEY_SECRET, ROAMING_ID, URL_KEY}
        self.undecided: list[tuple[Named, object]] = []
        """The requests without an outcome, with their scopes. They may take effect at any time."""
        self.ending: set[str] = set()
        """The zones whose signing has been turned off."""
        self.serials: dict[str, int] = {}
        self.old_serials: dict[str, int] = {}
        """The serials before the last restore or recovery, which a secondary may still have."""
        self._access: dict[tuple[str, str], bool] = {}
        self._resolved = None, {}
        self._owned: set[str] = set()
        """The zones that have existed since their owners' rules were set."""

    def read(self) -> Picture:
        """Return the present facts."""
        with self._site.snapshot() as snapshot:
            is_same = snapshot.revision() == self.picture.revision
            return self.picture if is_same else read_picture(snapshot, self.picture)

    def accept(self) -> None:
        """Take the present facts as they are."""
        with self._site.snapshot() as snapshot:
            self.picture = read_picture(snapshot, Picture())
        self.forget_access()

    def forget_access(self) -> None:
        """Take the accounts' access as it is."""
        self._access.clear()
        self._owned.clear()

    def look(self, named: Named | None = None, scope=None) -> dict:
        """Check that all changes since the last look are within the *scope* of the request
        *named*, and within the reach of its account. Return them."""
        before, after = self.picture, self.read()
        if after is before:
            return {}
        self.picture, changes = after, find_changes(before.facts, after.facts)
        allowed = [*self.undecided, *([(named, scope)] if named else [])]
        for each, _ in allowed:
            each.after = after
        account = named.account if named else ""
        for key, values in list(changes.items()):
            if self._is_automatic(key, *values, before, after):
                del changes[key]
                continue
            is_named = any(allows(each, key, *values) for each, allows in allowed)
            check(is_named, NAMED, f"{key} went from {values[0]} to {values[1]}")
            is_within_reach = account not in REACH or key.zone in ("", *REACH[account])
            check(is_within_reach or self.undecided, "no account changes what it may not", key)
        self.check_serials(after)
        return changes

    def _is_automatic(self, key: Key, old, new, before: Picture, after: Picture) -> bool:
        """Return whether no request has to name the fact *key*, because another rule covers it."""
        foreign = Key("foreign", key.zone)
        is_foreign = all(foreign in p.facts or not p.has_zone(key.zone) for p in (before, after))
        is_ended = key.kind == "signing" and new is None and key.zone in self.ending
        is_copy = is_foreign and (foreign in before.facts or foreign in after.facts)
        if new is None and key.name.startswith(("conflict:", "resolver.nta ")):  # These can end.
            return key.kind == "state" or json.loads(old)["until_s"] < self._site.now_s()
        if key.kind == "note" and new is None:  # A comment goes with its records.
            twins = [key._replace(kind=each) for each in ("records", "derived")]
            had, has = ({*twins} & each.facts.keys() for each in (before, after))
            return bool(had and not has) or twins[1] in find_changes(before.facts, after.facts)
        if key.kind == "hidden":  # Nothing tells who has hidden a derived record.
            return any(key._replace(kind="unpointed") in each.facts for each in (before, after))
        return key.kind in DERIVED_KINDS or is_ended or is_copy

    def remember(self, before: Picture) -> None:
        """Add the last request to the history."""
        self.history.append(Change(self._site.revision(), before.facts, *[self.picture.facts] * 2))
        del self.history[:-12]

    def rename_view(self, old: str, new: str) -> None:
        """Give a view its *new* name throughout the history."""
        self.history = [
            Change(at, *(with_view_renamed(each, old, new) for each in states), original)
            for at, *states, original in self.history
        ]

    def check_serials(self, picture: Picture) -> None:
        """Check that no serial is below one that was published earlier (RFC 1982)."""
        for zone, new in picture.serials.items():
            if Key("foreign", zone) in picture.facts:
                self.serials.pop(zone, None)
                self.old_serials.pop(zone, None)
                continue
            # Two steps forward can add up to one step back.
            for old in self.serials.get(zone, new), self.old_serials.get(zone, new):
                check((new - old) % 2**32 < 2**31, "no serial goes back", f"{zone}: {old}, {new}")
            self.serials[zone] = new

    def check_clients(self, *, is_complete: bool = False) -> None:
        """Check what the clients get. On whole nodes, a task may change that at any moment, and a
        follower may lag for one."""
        for attempt in range(3):
            try:
                return self.clients.check(self.picture, is_complete=is_complete or attempt > 0)
            except ViolationError:
                if attempt == 2 or (self.read() is self.picture and len(self._site.nodes) == 1):
                    raise
            self._site.run_for(0.5)
            self.look()
        return None

    def resolve_all(self) -> dict:
        """Return what the resolver gives each client. It is asked again only after a change of the
        settings, or if a rule depends on the time."""
        settings = self.picture.settings
        if self._resolved[0] is not settings or re.search("until|schedule", str(settings[0][0])):
            self.check_lookups()
            self._resolved = settings, self.clients.resolve_all(self.picture)
        return self._resolved[1]

    def check_resolver(self) -> None:
        """Check that the resolver's answers have stayed the same, and reveal no zone."""
        old, found = self.resolve_all(), self.clients.resolve_all(self.picture)
        is_timed = re.search("until|schedule", str(self.picture.settings[0][0]))
        check(is_timed or found == old, NAMED, find_changes(old, found))
        self.clients.check_aliases(self.picture)
        self._site.root.asked.clear()  # The clients have asked for private names.

    def check_resolved(self, named: Named, scope, old: dict) -> None:
        """Check that the resolver's answers differ from the *old* ones only within *scope*."""
        named.after = self.picture
        for key, values in find_changes(old, self.resolve_all()).items():
            check(scope(named, key, *values), NAMED, f"{key} went from {values[0]} to {values[1]}")

    def check_lookups(self) -> None:
        """Check that no name of a private zone has left the nodes since the last call."""
        for name in sorted(set(self._site.root.asked)):
            check(not oracle.is_private_name(self.picture, name), "private names stay inside", name)
        self._site.root.asked.clear()

    def check_reply(self, account: str, request: str, reply: str) -> None:
        """Check that a reply has no secret, and nothing of a zone that *account* may not read."""
        hidden = list(self.secrets)
        reply = re.sub(r'"note":"[\w.]+"', "", reply)  # Any name may be drawn as a reason.
        for zone in (each for each in FORWARD if account in REACH and each not in REACH[account]):
            hosts = [f"{label}.{zone}" for label in LABELS]
            hidden += [*map(memo_of, hosts), *(() if REACH[account] & {*REVERSE} else hosts)]
        hidden += ["video.provider"] if account == "watcher" and "/v1/queries" in request else []
        for secret in (each for each in hidden if each in reply and each not in request):
            excerpt = re.search(f".{{0,200}}{re.escape(secret)}.{{0,80}}", reply)[0]
            check(False, "replies show only what may be read", f"{account}, {request}: {excerpt}")

    def check_former_data(self, before: Picture, request: str) -> None:
        """Check that a limited account reads nothing of a zone's former owner, once the *request*
        of an administrator has created the zone again."""
        for zone in {SHOP, CORP} & self.picture.zones.keys() - before.zones.keys():
            reply = self._site.request(self.tokens["contractor"], f"GET /v1/history?zone={zone}")[1]
            for host in (each for label in LABELS if (each := f"{label}.{zone}") not in request):
                check(host not in reply, "replies show only what may be read", f"{host}: {reply}")

    def check_access(
        self, before: Picture, named: Named | None, *, is_return: bool = False
    ) -> None:
        """Check that no account can read or change a name that its rules kept from it, unless the
        request has *named* the account.

        The names of a deleted zone return to the parent zone, and so to the accounts that were
        granted the parent. A zone that is created again has no former owner, unless it *is_return*.
        """
        for account, zone in product(("tenant", "staff", "contractor"), FORWARD[:4]):
            holder, is_owner = self.picture.zone_of(zone), OWNERS.get(zone) == account
            is_named = bool(named) and account in (*named.words, named.account)
            is_in_parent = account == "staff" and holder != zone
            may_widen = is_named or is_return or is_in_parent or not before.zone_of(zone)
            is_former = is_owner and zone in self._owned and not before.has_zone(zone)
            is_beyond = not any(is_within(zone, each) for each in REACH[account])
            is_barred = is_beyond or (is_former and not (is_named or is_return))
            for method, body in ("GET", None), ("PUT", {"records": ["probe"]}):
                route = f"{method} /v1/rrsets/www.{zone}/TXT{'?dry_run=true' * bool(body)}"
                may = holder and self._site.request(self.tokens[account], route, body)[0] != 403
                was_allowed = self._access.get((account, route), True)
                is_right = not may or (not is_barred and (was_allowed or may_widen))
                check(is_right, "access does not widen", f"{account} may now {route}")
                self._access[account, route] = may or not holder
            if is_owner and holder == zone:
                self._owned.add(zone)
            elif is_owner and is_named:
                self._owned.discard(zone)
