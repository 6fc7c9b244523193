"""A cluster, the record of what people have entered into it, and the invariants that link them."""

import re
from functools import lru_cache

from dns.rdatatype import SOA, A

from dns_node.features.pools.stored import read_view_nodes
from dns_node.service.access.zone_access import read_access
from dns_node.store.past_snapshot import PastSnapshot, UndoIndex
from dns_node.wire.names import ancestors, name_text, parse_name
from dns_node.wire.rdata import rdata_text, type_text
from tests.convergence import oracle
from tests.convergence.names import (
    ADMIN,
    ALIASES,
    FIRM,
    FORWARD,
    HOSTS,
    LAB,
    NETWORKS,
    OUTSIDE_TARGET,
    OWNED,
    POOLS,
    PUBLIC_REVERSE,
    ROLES,
    memo_of,
)
from tests.convergence.oracle import PUBLIC, Key, keys_of, records, zone_of
from tests.convergence.signing_invariants import SigningInvariants
from tests.convergence.site import REST_S, Site
from tests.convergence.verdicts import NotDoneError, ViolationError, check, require

CHECKED_APART = {"SOA", "DNSKEY", "CDS", "CDNSKEY", "DS", "NSEC", "NSEC3", "NSEC3PARAM"}
"""The types that the checks of serials and signatures cover."""
POOL_CHECKS_S = 18
"""A member of a pool is up after three checks, which take five seconds each."""


def _text(name):
    return name_text(name).removesuffix(".")


@lru_cache(maxsize=4096)
def _records(rrset):
    return records(rrset.ttl_s, *(rdata_text(rrset.rrtype, each) for each in rrset.rdatas))


def _pool_answers(snapshot):
    """Return the addresses at the names of pools."""
    found = {}
    for name in POOLS:
        for apex in ancestors(owner := parse_name(name)):
            if (header := snapshot.zone(apex)) is None:
                continue
            nodes = read_view_nodes(snapshot, header, owner)
            nodes[PUBLIC] = snapshot.node(header.zone_id, owner) or {}
            found |= {
                Key("records", _text(apex), name, "A", view): _records(node[A])
                for view, node in nodes.items()
                if A in node
            }
    return found


class Model:
    """The state of one run. *transcript* collects all requests and replies."""

    def __init__(self, transcript):
        self.entered: oracle.Entered = {}
        self.outside = oracle.Outside({OUTSIDE_TARGET: ["198.51.100.1"]})
        self.site = Site(self.outside)
        self.transcript, self.tokens, self.serials, self.backup = transcript, {}, {}, None
        self.history = []
        """For each change that people made: its revision, and `entered` before and after it."""
        self.access = {}
        """For each account, whether each request was allowed right after its rules were set."""
        self.owned = {}
        """For each account whose rules name a zone: that zone, and whether it has existed since."""
        self.old_cluster_serials = {}
        """The serials before the last restore or recovery, which a secondary may still have."""
        self.pool_answers = {}
        """For each revision, the addresses at the names that may have pools."""
        self._pointed_to, self._private_lookups, self._at_rest = set(), set(), {}
        self.site.root.asked.add_listener(self._note_lookup)
        self.site.changed.add_listener(self._note_pool_answers)
        self.signing = SigningInvariants(self.site, lambda: self.entered)

    def begin(self):
        """Start the cluster."""
        self.site.begin()
        self.tokens[ADMIN] = self.site.token

    # Requests

    def say(self, line):
        """Send *line* as `ctl` does, and return the reply. End the step if it is refused."""
        reply = self.site.cluster.say(0, line)
        lines = (reply.out + reply.err).splitlines()
        self.transcript += [f"    > {line}", *(f"    < {each}" for each in lines)]
        check(reply.status in (0, 1), "no internal error", line)
        require(reply.status == 0)
        return "\n".join(lines)

    def is_accepted(self, line):
        """Send *line* as `ctl` does, and return whether it was accepted."""
        try:
            self.say(line)
        except NotDoneError:
            return False
        return True

    def send(self, account, route, body=None):
        """Send an HTTP request, and return the reply's text. End the step if it is refused."""
        status, text = self.ask(account, route, body)
        self.transcript += [
            f"    > {account}: {route} {body or ''!r}",
            f"    < {status} {text[:400]}",
        ]
        require(status < 300)
        return text

    def ask(self, account, route, body=None):
        """Return the status and the text of an HTTP reply, which must not leak anything."""
        status, text = self.site.request(require(self.tokens.get(account)), route, body)
        check(status not in (401, 500), "no internal error", f"{route}: {text}")
        if account != ADMIN:
            self._check_reply(account, f"{route} {body or ''}", text)
        return status, text

    def zone(self, name):
        """Return the zone that holds *name*. End the step if there is none."""
        return require(zone_of(self.entered, name))

    def view(self, first_name):
        """Return the present name of a view; '-' stands for the base zone."""
        if first_name == "-":
            return PUBLIC
        views = {self.entered[key]: key.view for key in keys_of(self.entered, "view")}
        return require(views.get(NETWORKS[first_name]))

    def forget(self, is_gone):
        """Remove the entries whose keys satisfy *is_gone*, and return them."""
        return {key: self.entered.pop(key) for key in list(self.entered) if is_gone(key)}

    # What is published

    def published(self, view):
        """Return the records that the clients of *view* get, in the oracle's terms."""
        return {
            (_text(apex), _text(owner), type_text(rrtype)): _records(rrset)
            for apex, nodes in self.site.zones_for(view).items()
            for owner, node in nodes.items()
            for rrtype, rrset in node.items()
            if type_text(rrtype) not in CHECKED_APART
        }

    def _note_pool_answers(self, snapshot):
        """Record the answers of the new revision, and of any that were stored with it."""
        self.pool_answers[snapshot.revision()], undo = _pool_answers(snapshot), UndoIndex()
        for row in snapshot.histories():
            if row.revision - 1 in self.pool_answers or not undo.add(snapshot, row):
                break
            past = PastSnapshot(snapshot, undo, row.revision - 1)
            self.pool_answers[past.revision()] = _pool_answers(past)

    # Invariants

    def rest(self):
        """Wait until the cluster is at rest, and check all that it publishes."""
        self.site.settle(POOL_CHECKS_S if keys_of(self.entered, "pool") else REST_S)
        self.site.cluster.wait_equal()
        self.check_published()

    def check_published(self):
        """Check all that the cluster publishes now."""
        for subject, text in self.site.alarms():
            check(not subject.startswith("duty "), "no task fails", text)
        self.signing.check_changes()
        self._check_grants()
        self.check_serials()
        self.check_lookups()
        for view, wanted in oracle.expected(self.entered, self.outside).items():
            found = self.published(view)
            for place in sorted((wanted.keys() | found.keys()) - oracle.idle_pools(self.entered)):
                value, choices = found.get(place), wanted.get(place, {None})
                details = f"{view or 'the public'} gets {value} at {place}, not one of {choices}"
                check(value in choices, f"{place[2]} records are as entered or derived", details)
            zones = self.site.zones_for(view)
            self.signing.check_at_rest(view, zones)
            if view == PUBLIC:
                self._check_changes_raise_serials(zones)

    def _check_grants(self):
        with self.site.snapshot() as snapshot:
            for key in keys_of(self.entered, "zone"):
                access = read_access(snapshot, parse_name(key.zone))
                server = self.entered.get(Key("grant", key.zone))
                found = [
                    each.partition("/")[0].partition(":")[0]
                    for each in (*access.transfer_from, *access.notify)
                ]
                details = f"{key.zone} has {access}, not {server}"
                check(found == ([server] * 2 if server else []), "grants stay with a zone", details)

    def _check_changes_raise_serials(self, zones):
        for apex in zones.keys() & self._at_rest.keys():
            old, new = self._at_rest[apex], zones[apex]
            is_announced = old == new or old[apex][SOA].rdatas != new[apex][SOA].rdatas
            check(is_announced, "a changed zone has a new serial", _text(apex))
        self._at_rest = zones

    def check_serials(self):
        """Check that no serial is below one that was published earlier (RFC 1982)."""
        with self.site.snapshot() as snapshot:
            for apex, header in snapshot.zones():
                node = snapshot.node(header.zone_id, apex)
                new = int.from_bytes(node[SOA].rdatas[0][-20:-16])
                old, self.serials[apex] = self.serials.get(apex, new), new
                details = f"{_text(apex)} went from {old} to {new}"
                check((new - old) % 2**32 < 2**31, "no serial goes back", details)
                # Two steps forward can add up to one step back.
                first = self.old_cluster_serials.get(apex, new)
                details = f"{_text(apex)} had {first} in the old cluster, and has {new}"
                check((new - first) % 2**32 < 2**31, "no serial goes back", details)

    def _is_private(self, name):
        # The parent of a public zone is looked up whether or not it is a private zone here.
        return oracle.private_to(self.entered, zone_of(self.entered, name)) and not any(
            oracle.is_within(key.zone, name) and oracle.is_visible(self.entered, key.zone, PUBLIC)
            for key in keys_of(self.entered, "zone")
        )

    def _note_lookup(self, name):
        if self._is_private(name):
            self._private_lookups.add(name)

    def check_lookups(self):
        """Check that no name of a private zone has left the cluster since the last call, unless the
        present step has made it public."""
        names, self._private_lookups = self._private_lookups, set()
        for name in sorted(names):
            check(not self._is_private(name), "private names stay inside", name)

    def note_role(self, account, role):
        """Note that *account* is about to get *role*, or to be removed if that is None."""
        zone = OWNED.get(role)
        if zone is None:
            self.owned.pop(account, None)
        else:
            self.owned[account] = zone, Key("zone", zone) in self.entered

    def check_former_owners(self, zone):
        """Check that the accounts of an earlier *zone* can't use the one that was just created."""
        for account in (each for each in self.owned if self.owned[each] == (zone, True)):
            status = self.ask(account, f"GET /v1/zones/{zone}/rrsets")[0]
            check(status == 403, "a new zone has no former owner", f"{account} reads {zone}")

    def check_access(self):
        """Check that no account can read or change a name that its rules once kept from it.

        There is one intended exception: the names of a deleted zone return to the parent zone, and
        so to the accounts that were granted the parent. A denial must outlast even that. Access to
        the zone that a role names may end when it is created again, and return when it is restored.
        """
        for account, (zone, _) in self.owned.items():
            if Key("zone", zone) in self.entered:
                self.owned[account] = zone, True
        names = [f"www.{zone}" for zone in FORWARD if zone_of(self.entered, zone)]
        for account, allowed in self.access.items():
            has_parent = FIRM in self.entered[Key("account", name=account)]
            for name in names:
                for route, body in (
                    (f"GET /v1/rrsets/{name}/TXT", None),
                    (f"PUT /v1/rrsets/{name}/TXT?dry_run=true", {"records": ["probe"]}),
                ):
                    is_own = zone_of(self.entered, name) in self.owned.get(account, ())[:1]
                    if is_own or (has_parent and zone_of(self.entered, name) == FIRM):
                        allowed[route] = True
                    if not allowed.get(route):
                        may = self.ask(account, route, body)[0] != 403
                        is_same = allowed.setdefault(route, may) == may
                        check(is_same, "access does not widen", f"{account} may now {route}")

    def note_new_names(self, before):
        """Start afresh with a child zone whose names were in no zone *before* this step: rules for
        its deleted parent never applied to it."""
        if not zone_of(before, LAB) and zone_of(self.entered, LAB) == LAB:
            for account, allowed in self.access.items():
                key = Key("account", name=account)
                if self.entered[key] == ROLES["contractor"][1]:
                    self.entered[key] = self.entered[key] | {LAB}
                    self.access[account] = {r: may for r, may in allowed.items() if LAB not in r}

    def note_pointers(self):
        """Remember the names that PTR records may show to the readers of reverse zones."""
        for wanted in oracle.expected(self.entered, self.outside).values():
            for (_, _, rrtype), choices in wanted.items():
                if rrtype == "PTR":
                    self._pointed_to.update(*(each.values for each in choices if each))

    def _check_reply(self, account, request, reply):
        domains = self.entered[Key("account", name=account)]
        for name in sorted({*HOSTS, *ALIASES, *POOLS} - {*FORWARD}):
            if name.partition(".")[2] in domains:
                continue
            is_known = PUBLIC_REVERSE in domains and f"{name}." in self._pointed_to
            for secret in [memo_of(name)] if is_known else [memo_of(name), name]:
                if secret in reply and secret not in request:
                    excerpt = re.search(f".{{0,200}}{secret}.{{0,80}}", reply)[0]
                    details = f"{account} sees {secret} in {request}: {excerpt}"
                    raise ViolationError("replies show only what may be read", details)
