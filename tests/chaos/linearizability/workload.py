"""Groups of keys, and the requests that clients make about them.  No I/O.

The cost of a check grows exponentially with the number of open operations, and a change with an
unknown outcome stays open for ever.  So clients soon leave a group for one with fresh keys.
"""

import random
from collections import deque
from dataclasses import dataclass, field

from tests.chaos.linearizability.history import (
    ABSENT,
    Change,
    Clause,
    Interface,
    Key,
    Kind,
    Read,
    Reply,
    Request,
    Result,
    Values,
    Verb,
)

PLAIN_ZONE, SIGNED_ZONE = "plain.test", "signed.test"
ZONES = (PLAIN_ZONE, SIGNED_ZONE)
VIEW = "inside"
LIST_SETTING = "recursion.policy.private_names"
SETTINGS = (
    "auto_zones.ttl_s", "auto_zones.negative_ttl_s", "auto_zones.refresh_s", "auto_zones.retry_s",
    "directadmin.look_every_s", "kv.connections", "kv.idle_s", "limits.zone_file_mib",
    "limits.zone_file_records", "limits.zone_file_s", "recursion.cache.failure_ttl_s",
    "recursion.cache.negative_ttl_max_s", "recursion.cache.prefetch_uses",
    "recursion.cache.stale_max_s", "recursion.limits.discard_ms",
    "recursion.limits.negative_answers_per_s", "recursion.limits.queries",
    "recursion.limits.questions", "recursion.limits.questions_per_client",
    "recursion.limits.questions_per_known_client", "recursion.limits.questions_per_name",
    "recursion.limits.received_kib", "recursion.policy.block_lists_refresh_s",
)  # fmt: skip
"""Numbers without effect on a run.  There are no fresh settings, so these take turns."""

VALUES = (1, 2, 3, 4)
FIXED_MEMBER = frozenset({9})
"""Every pool has this member, so that no request removes the last one."""
OPERATIONS_MAX, OPEN_MAX = 120, 10
"""Clients leave a group after this many operations, or when this many are open."""

SHARES = {Kind.RRSET: 0.64, Kind.POOL: 0.1, Kind.SETTING: 0.07, Kind.LIST: 0.07, Kind.TSIG: 0.12}
PIPED_LINES = (2, 3, 4)
READ_SHARE = 0.3


@dataclass
class Group:
    """Keys that are checked together.  *expected* are their likely values, from which requests are
    made that depend on recent changes; *undos* reverse recent changes."""

    name: str
    keys: tuple[Key, ...]
    operations: int = 0
    open: int = 0
    expected: dict[Key, Values] = field(default_factory=dict)
    undos: deque[Change] = field(default_factory=lambda: deque(maxlen=2))

    @property
    def is_full(self) -> bool:
        """Whether it takes no more operations."""
        return self.operations >= OPERATIONS_MAX or self.open >= OPEN_MAX

    def begin(self) -> None:
        """Count an operation that is about to be sent."""
        self.operations += 1
        self.open += 1

    def end(self, request: Request, reply: Reply) -> None:
        """Learn from the *reply* to an operation that has begun."""
        self.open -= reply.result is not Result.UNKNOWN
        if isinstance(request, Read):
            if reply.result is Result.READ:
                self.expected.update(zip(request.keys, reply.seen, strict=True))
        elif reply.result in (Result.DONE, Result.ACCEPTED):
            for edit in request.edits:
                self.expected[edit.key] = edit.apply(self.expected.get(edit.key, ABSENT))
            if reply.revision is not None and (undo := undo_of(request, reply.revision)):
                self.undos.append(undo)


def undo_of(change: Change, revision: int) -> Change | None:
    """Return what UNDO of *change* has to do; None unless its conditions tell the old values."""
    before = {each.key: each.values for each in change.conditions if each.verb is Verb.IS}
    if any(each.key not in before or each.key.kind is Kind.POOL for each in change.edits):
        return None
    after = dict(before)
    for edit in change.edits:
        after[edit.key] = edit.apply(after[edit.key])
    changed = [key for key in before if before[key] != after[key]]
    edits = tuple(Clause(Verb.REPLACE, key, before[key]) for key in changed)
    conditions = tuple(Clause(Verb.IS, key, after[key]) for key in changed)
    return Change(edits, conditions, revision) if changed else None


class Groups:
    """All groups of a run, and the current one for each kind of key."""

    def __init__(self) -> None:
        self.all: list[Group] = []
        self._current: dict[Kind, Group] = {}

    def current(self, kind: Kind) -> Group | None:
        """Return a group of this *kind* that is not full; None if all settings are used up."""
        group = self._current.get(kind)
        if group is None or group.is_full:
            group = self._current[kind] = self._next(kind)
        return None if group.is_full else group

    def _next(self, kind: Kind) -> Group:
        label = f"g{len(self.all):05}"
        match kind:
            case Kind.RRSET:
                places = (("a", ""), ("b", ""), ("v", VIEW))
                keys = [
                    Key(kind, f"{host}.{label}.{zone}", zone, view)
                    for zone in ZONES
                    for host, view in places
                ]
            case Kind.POOL:
                keys = [Key(kind, f"pool.{label}.{zone}", zone) for zone in ZONES]
            case Kind.TSIG:
                keys = [Key(kind, label), Key(Kind.RRSET, f"a.{label}.{PLAIN_ZONE}", PLAIN_ZONE)]
            case Kind.LIST:
                keys = [Key(kind, LIST_SETTING, suffix=f".{label}")]
            case Kind.SETTING:
                used = [each for each in self.all if each.keys[0].kind is kind]
                if len(used) == len(SETTINGS):
                    group = min(used, key=lambda each: each.open)
                    group.operations = 0
                    return group
                keys = [Key(kind, SETTINGS[len(used)])]
        self.all.append(Group(label, tuple(keys)))
        return self.all[-1]


def interfaces_for(kind: Kind, is_edge: bool) -> tuple[Interface, ...]:
    """Return the interfaces of a node that offer keys of this *kind*.  Edges take neither updates
    nor settings."""
    general = (Interface.HTTP, Interface.CONSOLE)
    if kind is Kind.RRSET:
        updates = () if is_edge else (Interface.UPDATE,)
        return (*general, Interface.PIPE, Interface.POWERDNS, *updates)
    if kind is Kind.TSIG:
        return () if is_edge else (Interface.CONSOLE, Interface.UPDATE)
    return () if is_edge and kind is not Kind.POOL else general


def choose_requests(
    rng: random.Random, group: Group, key: Key, interface: Interface
) -> list[Request]:
    """Return the requests about *key* that a client of *interface* sends together."""
    if interface is Interface.PIPE:
        # With few values, the replies depend on the order.
        verbs = rng.choices((Verb.ADD, Verb.REMOVE, Verb.REPLACE), k=rng.choice(PIPED_LINES))
        return [Change((Clause(verb, key, frozenset({rng.choice(VALUES[:2])})),)) for verb in verbs]
    if group.keys[0].kind is Kind.TSIG:
        return [_use_tsig_key(rng, group, interface)]
    return [_choose_request(rng, group, key, interface)]


def _use_tsig_key(rng: random.Random, group: Group, interface: Interface) -> Request:
    """Return an update with one of two secrets, a read of its record, or a change of the key."""
    tsig_key, rrset = group.keys
    secret, draw = frozenset({rng.choice(VALUES[:2])}), rng.random()
    if interface is Interface.UPDATE:
        return Change((_edit_rrset(rng, group, rrset),), (Clause(Verb.IS, tsig_key, secret),))
    if draw < 0.15:
        return Read((rrset,))
    return Change((Clause(Verb.REPLACE, tsig_key, ABSENT if draw < 0.3 else secret),))


def _choose_request(rng: random.Random, group: Group, key: Key, interface: Interface) -> Request:
    """Return a request about *key*, and perhaps others of its *group*, that *interface* offers."""
    is_list_by_http = key.kind is Kind.LIST and interface is Interface.HTTP
    if is_list_by_http or (interface is not Interface.UPDATE and rng.random() < READ_SHARE):
        if key.kind is Kind.RRSET and interface is Interface.HTTP and rng.random() < 0.3:
            return Read(tuple(each for each in group.keys if not each.view))
        return Read((key,))
    if group.undos and interface in (Interface.HTTP, Interface.CONSOLE):
        undo = rng.choice(group.undos)
        is_likely = all(group.expected.get(each.key) == each.values for each in undo.conditions)
        if rng.random() < (0.35 if is_likely else 0.05):
            return undo
    match key.kind:
        case Kind.RRSET:
            return _change_rrsets(rng, group, key, interface)
        case Kind.POOL:
            return _change_pool(rng, group, key, interface)
        case Kind.LIST:
            item = _one_value(rng, group, key)
            if rng.random() < 0.5:
                return Change((Clause(Verb.ADD, key, item),))
            return Change((Clause(Verb.REMOVE, key, item),), (Clause(Verb.HAS, key, item),))
        case Kind.SETTING:
            edit = Clause(Verb.REPLACE, key, _some_values(rng, rng.choice((0, 1, 1, 1))))
            if interface is Interface.HTTP and rng.random() < 0.6:
                return Change((edit,), (_likely_condition(rng, group, key),))
            return Change((edit,))


def _change_rrsets(rng: random.Random, group: Group, key: Key, interface: Interface) -> Change:
    others = [each for each in group.keys if each != key]
    if interface in (Interface.UPDATE, Interface.POWERDNS):
        others = [each for each in others if (each.zone, each.view) == (key.zone, key.view)]
    count = min(len(others), rng.choice((0, 0, 0, 1, 2)))
    keys = [key, *rng.sample(others, count)]
    edits = tuple(_edit_rrset(rng, group, each) for each in keys)
    if interface in (Interface.CONSOLE, Interface.POWERDNS) or rng.random() < 0.5:
        return Change(edits)
    if others and rng.random() < 0.2:
        keys = [rng.choice(others)]
    if interface is Interface.UPDATE and rng.random() < 0.3:
        return Change(edits, (Clause(Verb.EXISTS, keys[0]),))
    return Change(edits, tuple(_likely_condition(rng, group, each) for each in keys))


def _edit_rrset(rng: random.Random, group: Group, key: Key) -> Clause:
    verb = rng.choice((Verb.ADD, Verb.ADD, Verb.REMOVE, Verb.REPLACE, Verb.REPLACE))
    if verb is Verb.REPLACE:
        return Clause(verb, key, _some_values(rng, rng.choice((0, 0, 1, 1, 2))))
    values = _one_value(rng, group, key) if verb is Verb.REMOVE else _some_values(rng, 1)
    return Clause(verb, key, values)


def _change_pool(rng: random.Random, group: Group, key: Key, interface: Interface) -> Change:
    draw = rng.random()
    if draw < 0.25:
        return Change((Clause(Verb.REPLACE, key, ABSENT),))
    members = _some_values(rng, 1) | FIXED_MEMBER
    if draw < 0.55:
        return Change((Clause(Verb.REPLACE, key, members),))
    if interface is Interface.HTTP:
        return Change((Clause(Verb.REPLACE, key, members),), (Clause(Verb.IS, key, ABSENT),))
    if draw < 0.8:
        return Change((Clause(Verb.ADD, key, members),), (Clause(Verb.EXISTS, key),))
    member = _one_value(rng, group, key)
    return Change((Clause(Verb.REMOVE, key, member),), (Clause(Verb.HAS_IF_EXISTS, key, member),))


def _likely_condition(rng: random.Random, group: Group, key: Key) -> Clause:
    if rng.random() < 0.85:
        return Clause(Verb.IS, key, group.expected.get(key, ABSENT).intersection(VALUES))
    return Clause(Verb.IS, key, _some_values(rng, rng.choice((0, 1))))


def _one_value(rng: random.Random, group: Group, key: Key) -> Values:
    """Return one value, often one that *key* is likely to have."""
    present = sorted(group.expected.get(key, ABSENT).intersection(VALUES))
    return frozenset({rng.choice(present if present and rng.random() < 0.7 else VALUES)})


def _some_values(rng: random.Random, count: int) -> Values:
    return frozenset(rng.sample(VALUES, count))
