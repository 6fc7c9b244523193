"""Whatever is put, denied, swept and flushed: the cache finds what a dict would."""

from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, rule

from dns_node.resolver.cache.credibility import Credibility
from dns_node.resolver.cache.invalidations import Invalidations
from dns_node.resolver.cache.negative_answers import WHOLE_NAME, NegativeAnswer
from dns_node.resolver.cache.rrset_entry import key_of
from dns_node.resolver.question import OwnedRRset, Security
from dns_node.wire.names import ancestors, is_subdomain
from dns_node.wire.rrset import RRset
from tests.resolver.flushing import flush
from tests.resolver.rrset_cache.caches import SECURE, SOA, native_cache, needs_native, python_cache
from tests.resolver.wire import name

OWNERS = ["com", "example.com", "www.example.com", "a.www.example.com", "mail.example.com", "b.com"]
SOME_OWNERS = st.sampled_from([name(owner) for owner in OWNERS])
SOME_TYPES = st.sampled_from([1, 2, 39, 16])
RANKS = st.sampled_from(
    [Credibility.ADDITIONAL, Credibility.ANSWER, Credibility.AUTHORITY, Credibility.AUTHORITATIVE]
)
SECURITIES = st.sampled_from([Security.INDETERMINATE, Security.INSECURE, SECURE])
STALE_MAX_S = 50


class CacheLikeADict(RuleBasedStateMachine):
    """A cache with room enough for all beside a dict of (strength, heard, over, kept); *kept* is
    None where something newer has ended an entry."""

    cache_of = staticmethod(python_cache)

    @initialize()
    def begin(self):
        self.invalidations = Invalidations()
        self.cache = self.cache_of(
            stale_max_s=STALE_MAX_S,
            ttl_max_s=100,
            negative_ttl_max_s=40,
            invalidations=self.invalidations,
        )
        self.model = {}
        self.now_s = 1000.0

    def live(self, key, margin_s=0):
        entry = self.model.get(key)
        return entry if entry and entry[3] and self.now_s < entry[2] + margin_s else None

    def store(self, key, kept, credibility, ttl_s):
        strength = (kept.security is SECURE, credibility)
        old = self.live(key)
        if not ttl_s or (old and old[0] > strength):
            return False
        self.model[key] = (strength, self.now_s, self.now_s + ttl_s, kept)
        if key[1] != WHOLE_NAME and credibility >= Credibility.ANSWER:
            for ancestor in ancestors(key[0]):
                hiding = self.model.get((ancestor, WHOLE_NAME))
                if hiding and hiding[0][0] <= strength[0]:
                    self.model[ancestor, WHOLE_NAME] = (*hiding[:2], hiding[1], None)
        return True

    @rule(owner=SOME_OWNERS, rrtype=SOME_TYPES, credibility=RANKS, security=SECURITIES,
          ttl_s=st.integers(0, 120), data=st.binary(min_size=1, max_size=4))  # fmt: skip
    def put(self, owner, rrtype, credibility, security, ttl_s, data):
        kept = OwnedRRset(owner, RRset(rrtype, ttl_s, (data,)), security)
        expected = self.store((owner, rrtype), kept, credibility, min(ttl_s, 100))
        assert self.cache.put(kept, credibility, self.now_s) == expected

    @rule(owner=SOME_OWNERS, rrtype=SOME_TYPES | st.just(WHOLE_NAME), credibility=RANKS,
          security=SECURITIES, ttl_s=st.integers(0, 60))  # fmt: skip
    def deny(self, owner, rrtype, credibility, security, ttl_s):
        kept = NegativeAnswer(owner, rrtype, (SOA,), security)
        expected = self.store((owner, rrtype), kept, credibility, min(ttl_s, 40))
        assert self.cache.put_negative(kept, ttl_s, credibility, self.now_s) == expected

    @rule(seconds=st.integers(1, 60))
    def wait(self, seconds):
        self.now_s += seconds

    @rule(slots=st.integers(1, 10))
    def sweep(self, slots):
        self.cache.sweep(self.now_s, slots)
        self.model = {
            key: entry
            for key, entry in self.model.items()
            if self.now_s < entry[2] + STALE_MAX_S or self.cache.entry(key_of(*key))
        }

    @rule(apex=SOME_OWNERS)
    def flush(self, apex):
        flush(self.invalidations, "subtree", apex)
        self.cache.sweep(0, 1000)  # Nothing has expired at this time.
        for above in ancestors(apex):
            self.model.pop((above, WHOLE_NAME), None)
        self.model = {
            key: entry for key, entry in self.model.items() if not is_subdomain(key[0], apex)
        }

    def expected(self, owner, rrtype, credibility_min, margin_s):
        """What is to be found: (kept, over, is_stale)."""
        found = self.live((owner, rrtype))
        if found and found[0][1] >= credibility_min:
            hiding = self.live((owner, WHOLE_NAME))
            hidden = hiding and hiding[0][0] >= found[0][0]
            if not hidden:
                return (*found[3:1:-1], False)
        for ancestor in ancestors(owner):
            hiding = self.live((ancestor, WHOLE_NAME))
            if hiding and hiding[0][1] >= credibility_min:
                return (*hiding[3:1:-1], False)
        if not margin_s:
            return None
        keys = [(owner, rrtype)]
        for ancestor in ancestors(owner):
            keys.append((ancestor, WHOLE_NAME))
            dname = self.model.get((ancestor, 39))
            if ancestor != owner and dname and isinstance(dname[3], OwnedRRset):
                keys.append((ancestor, 39))
        keys = [key for key in keys if key in self.model]
        keys = [key for key in keys if self.model[key][0][1] >= credibility_min]
        ages = {key: (self.model[key][1], bool(self.model[key][3])) for key in keys}
        latest = max(keys, key=ages.get, default=None)
        found = self.live(latest, margin_s)
        if not found or self.live(latest) or latest[1] == 39 and latest[0] != owner:
            return None
        return (*found[3:1:-1], True)

    @rule(owner=SOME_OWNERS, rrtype=SOME_TYPES, credibility_min=RANKS, allows_stale=st.booleans())
    def find(self, owner, rrtype, credibility_min, allows_stale):
        found = self.cache.find(
            owner, rrtype, self.now_s, credibility_min=credibility_min, allows_stale=allows_stale
        )
        expected = self.expected(owner, rrtype, credibility_min, STALE_MAX_S if allows_stale else 0)
        assert (found is None) == (expected is None)
        if found is None:
            return
        kept, over_s, is_stale = expected
        assert found.is_stale == is_stale
        assert found.ttl_s == (30 if is_stale else over_s - self.now_s)
        assert found.kept.owner == kept.owner and found.kept.security == kept.security
        if isinstance(kept, OwnedRRset):
            assert found.kept.rrset == RRset(rrtype, found.ttl_s, kept.rrset.rdatas)
        else:
            assert found.kept.rrtype == kept.rrtype

    @invariant()
    def it_counts_its_octets(self):
        if hasattr(self, "cache"):
            entries = list(self.cache.entries())
            assert self.cache.size_octets == sum(entry.size_octets for entry in entries)
            assert len(self.cache) == len(entries)
            assert all(self.cache.entry(entry.key) == entry for entry in entries)


class NativeCacheLikeADict(CacheLikeADict):
    cache_of = staticmethod(native_cache)


TestCacheLikeADict = CacheLikeADict.TestCase
TestNativeCacheLikeADict = needs_native(NativeCacheLikeADict.TestCase)
