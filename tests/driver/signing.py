"""The invariants of signed zones. They are judged by the true time, whatever the clocks show."""

from dns.rdatatype import CDS, DNSKEY, DS, SOA

from dns_node.features.dnssec.rollovers import FIRST_PAUSE_S
from dns_node.service.keys.parent_ds import FORMER_TTL_S
from dns_node.service.keys.zone_keys import ENDING, waits_for_parent
from dns_node.service.signing.zone_signing import find_keys
from dns_node.wire.names import name_text, parse_name
from tests.driver import oracle, signatures
from tests.driver.names import FORWARD, PARENTS, REVERSE, SECONDARY
from tests.driver.picture import Key, text_of
from tests.driver.site import visible_zones
from tests.driver.verdicts import ViolationError, check

WAIT_S_MAX = 3 * 3600
"""No wait of a rollover is longer while no TTL exceeds an hour."""
OVERDUE_S = 120
APEXES = [parse_name(each) for each in (*FORWARD, *REVERSE)]


def _fit_together(apex, one, other):
    """Return whether the keys of each version of a zone's apex validate the other's records."""
    return signatures.can_validate(apex, one, other) and signatures.can_validate(apex, other, one)


class SigningInvariants:
    """Follows every change at *site*. The *judge* has the facts."""

    def __init__(self, site, judge):
        self._site, self._judge = site, judge
        self._ttls_s, self._wait_s_max = {}, WAIT_S_MAX
        """The longest TTL in each of these zones, and the longest wait that TTLs have justified."""
        self._apexes = {}
        """The present records at the apex of each public, signed zone."""
        self._cached = {}
        """For each of these zones, a version for each set of keys and signers, with the times at
        which its keys and its other records leave all caches."""
        self._copied_ds = set()
        """The DS records that a parent has had while the same clients saw it and its child."""
        self._violations = []
        site.changed.add_listener(self._note_change)

    # Every change

    def _note_change(self, snapshot):
        seen = visible_zones(snapshot)
        headers = {apex: header for apex in APEXES if (header := seen.zone(apex))}
        public = {a: seen.node(h.zone_id, a) for a, h in headers.items() if not h.is_suspended}
        managed = ((key.name, key.zone) for key in self._judge.picture.keys("managed"))
        for child, above in {*PARENTS.items(), *managed}:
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
        for apex in (each for each, node in self._apexes.items() if node != before.get(each)):
            nodes = (node for _, node in seen.walk(headers[apex].zone_id))
            self._ttls_s[apex] = max(each.ttl_s for node in nodes for each in node.values())
            self._wait_s_max = max(self._wait_s_max, 3 * self._ttls_s[apex])

    def _check_new_version(self, apex, old, new):
        now_s, errors_s = self._site.now_s(), set(self._site.clock_errors_s())
        is_kept = set(old[DNSKEY].rdatas) <= set(new[DNSKEY].rdatas)
        check(is_kept or len(errors_s) == 1, "no key goes while clocks disagree", text_of(apex))
        cached = self._cached.setdefault(apex, {})
        kind = old[DNSKEY].rdatas, frozenset(each[16:18] for each in old[SOA].signatures)
        ends_s = now_s + old[DNSKEY].ttl_s, now_s + self._ttls_s[apex]
        version, *known_s = cached.get(kind, (old, 0, 0))
        cached[kind] = version, *map(max, known_s, ends_s, strict=False)
        for version, keys_until_s, answers_until_s in cached.values():
            if now_s < keys_until_s:
                is_valid = signatures.can_validate(apex, version, new)
                check(is_valid, "cached keys validate new answers", text_of(apex))
            if now_s < answers_until_s:
                is_valid = signatures.can_validate(apex, new, version)
                check(is_valid, "cached answers validate with new keys", text_of(apex))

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
        registry, zones = self._site.registry, self._site.zones_for()
        for apex in set(apexes) & registry.ds.keys():
            if signatures.is_trusted_by(registry.ds[apex], apex, zones[apex]):
                continue  # The backup had the key, and its rollover has now published it.
            texts = [text for _, text in self._site.alarms() if name_text(apex) in text]
            has_alarm = any("WRONG DS RECORD" in text for text in texts)
            check(has_alarm, "a zone whose key was lost has an alarm", f"{text_of(apex)}: {texts}")
            self.start_afresh(apex)

    # At rest

    def check_at_rest(self):
        """Check what other servers have of the signed zones."""
        zones = self._site.zones_for()
        for view in "", *self._judge.picture.views():
            if self._judge.picture.keys("managed"):
                self._check_delegations(view, self._site.zones_for(view) if view else zones)
        self.check_registry(zones)
        self._check_secondary(zones)
        self._check_dates()

    def _have_same_clients(self, *zones):
        picture = self._judge.picture
        chains = (), *(oracle.chain_of_view(picture, view) for view in picture.views())
        privacy = [oracle.private_as(picture, zone) for zone in zones]
        seen = [[oracle.is_visible(picture, zone, each) for each in chains] for zone in zones]
        return privacy[0] == privacy[1] or seen[0] == seen[1]

    def _check_delegations(self, view, zones):
        entered = self._judge.picture.facts
        for key in self._judge.picture.keys("managed"):
            above, apex = parse_name(key.zone), parse_name(key.name)
            is_delegated = key._replace(kind="records", rrtype="NS") in entered
            if above not in zones or apex not in zones or not is_delegated:
                continue
            ds, cds = zones[above].get(apex, {}).get(DS), zones[apex][apex].get(CDS)
            if not self._have_same_clients(key.zone, key.name):
                is_old = not ds or self._copied_ds.issuperset(ds.rdatas)
                check(is_old, "no DS record is copied to other clients", f"{key.name} has {ds}")
                text = dict(self._site.alarms()).get(f"delegation {key.name}.", "")
                check("no longer follow" in text, "a DS record that stays has an alarm", key.name)
            elif ds or (cds and not view and key.name not in self._judge.ending):
                is_trusted = ds and signatures.is_trusted_by(ds.rdatas, apex, zones[apex])
                check(is_trusted, "DS records follow the keys", f"{key.name} has {ds}")

    def check_registry(self, zones):
        """Check the DS records that resolvers may have for the public *zones*, and renew them."""
        registry = self._site.registry
        for apex, nodes in zones.items():
            for ds in registry.visible(apex):
                is_trusted = signatures.is_trusted_by(ds, apex, nodes)
                check(is_trusted, "the registry's DS record leads to a key", text_of(apex))
        registry.poll(zones)

    def _check_secondary(self, zones):
        for apex in self._site.secondary.copies.keys() & zones.keys():
            copy, nodes = self._site.secondary.copies[apex], zones[apex]
            if DNSKEY in copy[apex] and signatures.first_expiry_s(copy) < self._site.now_s():
                continue
            if DNSKEY in copy[apex]:
                is_fitting = _fit_together(apex, copy[apex], nodes[apex])
                check(is_fitting, "the secondary's copy and the nodes' keys fit", text_of(apex))
            elif CDS in nodes[apex] and any(map(any, nodes[apex][CDS].rdatas)):
                raise ViolationError("no DS record is offered for an unsigned copy", text_of(apex))

    def _stored_keys(self):
        cluster_keys = self._site.keys()
        with self._site.snapshot() as snapshot:
            apexes = [apex for apex, _ in snapshot.zones()]
            found = {text_of(apex): find_keys(snapshot, apex, cluster_keys) for apex in apexes}
        return {zone: keys for zone, keys in found.items() if keys is not None}

    def kept_zones(self):
        """Return the zones whose signing is not about to end."""
        return {zone for zone, keys in self._stored_keys().items() if keys.delegation != ENDING}

    def _check_dates(self):
        if any(self._site.clock_errors_s()):
            return
        now_ms = int(self._site.now_s() * 1000)
        for zone, keys in self._stored_keys().items():
            began_ms = [keys.since_ms, *(each.since_ms for each in keys.keys)]
            unseen_ms = FORMER_TTL_S * 1000 if keys.ds_ttl_s == FORMER_TTL_S else 0
            ends_ms = keys.until_ms - unseen_ms, keys.delegation_ms - unseen_ms
            is_true = max(began_ms) <= now_ms and max(ends_ms) <= now_ms + self._wait_s_max * 1000
            details = f"{zone} at {now_ms}: began {began_ms}, ends {ends_ms}"
            check(is_true, "no rollover waits for a false date", details)

    def check_progress(self):
        """Check that a rollover whose wait has ended goes on, or says why it can't."""
        past_ms = (self._site.now_s() - OVERDUE_S) * 1000
        for zone, keys in () if any(self._site.clock_errors_s()) else self._stored_keys().items():
            is_due = keys.is_rolling and 0 < keys.until_ms < past_ms and not keys.is_manual
            is_served = Key("suspended", zone) not in self._judge.picture.facts
            if is_due and is_served and keys.delegation != ENDING and not waits_for_parent(keys):
                check(
                    self._site.secondary.is_cut_off,
                    "a rollover goes on when nothing holds it",
                    zone,
                )
                reply = self._site.say(f"DNSSEC {zone}").out
                check(SECONDARY in reply, "a rollover names the server that it waits for", reply)
