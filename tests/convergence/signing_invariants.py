"""The invariants of signed zones. They are judged by the true time, whatever the clocks show."""

from dns.rdatatype import CDS, DNSKEY, DS, SOA

from dns_node.features.dnssec.rollovers import FIRST_PAUSE_S
from dns_node.service.keys.parent_ds import FORMER_TTL_S
from dns_node.service.keys.zone_keys import ENDING, waits_for_parent
from dns_node.service.signing.zone_signing import find_keys
from dns_node.wire.names import name_text, parse_name
from tests.convergence import oracle, signatures
from tests.convergence.names import PARENTS
from tests.convergence.oracle import PUBLIC, Key, keys_of
from tests.convergence.other_servers import serial_of
from tests.convergence.site import visible_zones
from tests.convergence.verdicts import ViolationError, check

WAIT_S_MAX = 3 * 3600
"""No wait of a rollover is longer with the TTLs here."""
OVERDUE_S = 120


def _text(apex):
    return name_text(apex).removesuffix(".")


def _fit_together(apex, one, other):
    """Return whether the keys of each version of a zone's apex validate the other's records."""
    return signatures.can_validate(apex, one, other) and signatures.can_validate(apex, other, one)


class SigningInvariants:
    """Follows every change at *site*. *entered()* returns what people have entered."""

    def __init__(self, site, entered):
        self._site, self._entered = site, entered
        self._apexes = {}
        """The present records at the apex of each public, signed zone."""
        self._cached = {}
        """For each of these zones, the earlier versions, and when they were replaced."""
        self._copied_ds = set()
        """The DS records that a parent has had while the same clients saw it and its child."""
        self._violations = []
        site.changed.add_listener(self._note_change)

    # Every change

    def _note_change(self, snapshot):
        seen = visible_zones(snapshot, PUBLIC)
        public = {apex: dict(seen.node(h.zone_id, apex)) for apex, h in list(seen.zones())}
        for child, above in PARENTS.items():
            header = snapshot.zone(parse_name(above))
            cut = (header and snapshot.node(header.zone_id, parse_name(child))) or {}
            if DS in cut and self._have_same_clients(above, child):
                self._copied_ds.update(cut[DS].rdatas)
        before, self._apexes = self._apexes, {a: n for a, n in public.items() if DNSKEY in n}
        registry, secondary = self._site.registry, self._site.secondary
        for apex in {*registry.ds, *registry.cached, *secondary.copies} - public.keys():
            self.start_afresh(apex)
        for apex in before.keys() - self._apexes.keys():
            self.forget_copies(apex)
        try:
            for apex in before.keys() & self._apexes.keys():
                if before[apex] != self._apexes[apex]:
                    self._check_new_version(apex, before[apex], self._apexes[apex])
        except ViolationError as violation:  # This runs inside the scheduler of the simulation.
            self._violations.append(violation)

    def _check_new_version(self, apex, old, new):
        now_s, errors_s = self._site.now_s(), set(self._site.clock_errors_s())
        is_kept = set(old[DNSKEY].rdatas) <= set(new[DNSKEY].rdatas)
        check(is_kept or len(errors_s) == 1, "no key goes while clocks disagree", _text(apex))
        cached = [each for each in self._cached.get(apex, ()) if now_s - each[1] < WAIT_S_MAX]
        self._cached[apex] = [*cached, (old, now_s)]
        for version, replaced_s in self._cached[apex]:
            if now_s - replaced_s < version[DNSKEY].ttl_s:
                is_valid = signatures.can_validate(apex, version, new)
                check(is_valid, "cached keys validate new answers", _text(apex))
            if now_s - replaced_s < version[SOA].ttl_s:
                is_valid = signatures.can_validate(apex, new, version)
                check(is_valid, "cached answers validate with new keys", _text(apex))

    def check_changes(self):
        """Raise the first violation that a change has caused."""
        if self._violations:
            raise self._violations[0]

    def forget_caches(self):
        """Expect nothing of the answers that were given so far."""
        self._cached = {}
        self._site.registry.cached = {}

    def forget_copies(self, apex):
        """Expect nothing of the versions of a zone that other servers have."""
        self._cached.pop(apex, None)
        self._site.secondary.copies.pop(apex, None)

    def start_afresh(self, apex):
        """Take a zone from the registry and the secondary server, as its operator would."""
        self.forget_copies(apex)
        self._site.registry.ds.pop(apex, None)
        self._site.registry.cached.pop(apex, None)

    def expect_keys(self, zones):
        """Prepare for the restore of a backup with the public *zones*. Return the signed zones that
        can't validate, because the registry trusts only a key that is newer than the backup."""
        for apex, now in self._apexes.items():
            then = zones[apex][apex] if apex in zones else {}
            if DNSKEY not in then or then[DNSKEY].rdatas != now[DNSKEY].rdatas:
                self.forget_copies(apex)
        self._apexes = {}
        self.forget_caches()
        lost = []
        for apex, ds in list(self._site.registry.ds.items()):
            if apex not in zones or DNSKEY not in zones[apex][apex]:
                self.start_afresh(apex)
            elif not signatures.is_trusted_by(ds, apex, zones[apex]):
                lost.append(apex)
        return lost

    def replace_lost_keys(self, apexes):
        """Check that each zone at *apexes* has an alarm, and give up its DS record."""
        if apexes:
            self._site.settle(2 * FIRST_PAUSE_S)  # A new leader asks the parents late.
        registry, zones = self._site.registry, self._site.zones_for(PUBLIC)
        for apex in set(apexes) & registry.ds.keys():
            if signatures.is_trusted_by(registry.ds[apex], apex, zones[apex]):
                continue  # The backup had the key, and its rollover has now published it.
            texts = [text for _, text in self._site.alarms() if name_text(apex) in text]
            has_alarm = any("WRONG DS RECORD" in text for text in texts)
            check(has_alarm, "a zone whose key was lost has an alarm", f"{_text(apex)}: {texts}")
            self.start_afresh(apex)

    # At rest

    def check_at_rest(self, view, zones):
        """Check the *zones* that the clients of *view* get."""
        self._check_signatures(view, zones)
        self._check_delegations(zones)
        if view == PUBLIC:
            self._check_registry(zones)
            self._check_secondary(zones)
            self._check_dates()

    def _check_signatures(self, view, zones):
        # That includes the true time, unless all clocks are wrong.
        times_s = {int(self._site.now_s() + each) for each in self._site.clock_errors_s()}
        for apex, nodes in zones.items():
            is_signed = DNSKEY in nodes[apex]
            wanted = self._entered().get(Key("signing", _text(apex)))
            if wanted is not False:  # Signatures outlast DNSSEC off while resolvers may need them.
                check(is_signed == bool(wanted), "zones are signed as ordered", _text(apex))
            for time_s in times_s if is_signed else ():
                faults = list(signatures.find_faults(apex, nodes, time_s))
                details = f"{view or 'public'}, {time_s - self._site.now_s():+.0f} s: {faults}"
                check(not faults, "signed zones validate", details)

    def _have_same_clients(self, one, other):
        entered = self._entered()
        return oracle.private_to(entered, one) == oracle.private_to(entered, other)

    def _check_delegations(self, zones):
        entered = self._entered()
        for key in keys_of(entered, "managed"):
            above, apex = parse_name(key.zone), parse_name(key.name)
            is_delegated = key._replace(kind="records", rrtype="NS") in entered
            if above not in zones or apex not in zones or not is_delegated:
                continue
            ds, cds = zones[above][apex].get(DS), zones[apex][apex].get(CDS)
            if not self._have_same_clients(key.zone, key.name):
                is_old = not ds or self._copied_ds.issuperset(ds.rdatas)
                check(is_old, "no DS record is copied to other clients", f"{key.name} has {ds}")
                text = dict(self._site.alarms()).get(f"delegation {key.name}.", "")
                check("no longer follow" in text, "a DS record that stays has an alarm", key.name)
            elif ds or (cds and entered.get(Key("signing", key.name))):
                is_trusted = ds and signatures.is_trusted_by(ds.rdatas, apex, zones[apex])
                check(is_trusted, "DS records follow the keys", f"{key.name} has {ds}")

    def _check_registry(self, zones):
        registry = self._site.registry
        for apex, nodes in zones.items():
            for ds in registry.visible(apex):
                is_trusted = signatures.is_trusted_by(ds, apex, nodes)
                check(is_trusted, "the registry's DS record leads to a key", _text(apex))
        registry.poll(zones)

    def _check_secondary(self, zones):
        for apex in self._site.secondary.copies.keys() & zones.keys():
            copy, nodes = self._site.secondary.copies[apex], zones[apex]
            if DNSKEY in copy[apex] and signatures.first_expiry_s(copy) < self._site.now_s():
                continue
            if DNSKEY in copy[apex]:
                details = f"{_text(apex)} at serial {serial_of(apex, copy)}"
                is_fitting = _fit_together(apex, copy[apex], nodes[apex])
                check(is_fitting, "the secondary's copy and the nodes' keys fit", details)
            elif CDS in nodes[apex] and any(map(any, nodes[apex][CDS].rdatas)):
                raise ViolationError("no DS record is offered for an unsigned copy", _text(apex))

    def _stored_keys(self):
        cluster_keys = self._site.keys()
        with self._site.snapshot() as snapshot:
            apexes = [apex for apex, _ in snapshot.zones()]
            found = {_text(apex): find_keys(snapshot, apex, cluster_keys) for apex in apexes}
        return {zone: keys for zone, keys in found.items() if keys is not None}

    def _check_dates(self):
        if any(self._site.clock_errors_s()):
            return
        now_ms = int(self._site.now_s() * 1000)
        for zone, keys in self._stored_keys().items():
            began_ms = [keys.since_ms, *(each.since_ms for each in keys.keys)]
            unseen_ms = FORMER_TTL_S * 1000 if keys.ds_ttl_s == FORMER_TTL_S else 0
            ends_ms = keys.until_ms - unseen_ms, keys.delegation_ms - unseen_ms
            is_true = max(began_ms) <= now_ms and max(ends_ms) <= now_ms + WAIT_S_MAX * 1000
            details = f"{zone} at {now_ms}: began {began_ms}, ends {ends_ms}"
            check(is_true, "no rollover waits for a false date", details)

    def find_overdue(self):
        """Return the zones whose rollovers wait for neither a date nor the parent zone."""
        past_ms = (self._site.now_s() - OVERDUE_S) * 1000
        return [
            zone
            for zone, keys in self._stored_keys().items()
            if keys.is_rolling and 0 < keys.until_ms < past_ms
            if keys.delegation != ENDING and not waits_for_parent(keys)
        ]
