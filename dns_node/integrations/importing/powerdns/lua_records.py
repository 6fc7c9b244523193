"""Converts PowerDNS Lua records into pools and geo records."""

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

from msgspec import structs

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.contents import LuaRecord, ZoneContents
from dns_node.dns.zone.nodes import PlainNodes
from dns_node.dns.zone.pool import Pool, PoolMember, validate_pool
from dns_node.dns.zone.pool_checks import FOLLOW_REDIRECTS, REDIRECTS, PoolCheck
from dns_node.dns.zone.signed import is_signed
from dns_node.integrations.importing.model.clients import Addresses, Clients, first_matches
from dns_node.integrations.importing.model.differences import Difference
from dns_node.integrations.importing.model.geo_records import (
    DynamicAnswers,
    GeoRecords,
    scale_weights,
)
from dns_node.integrations.importing.powerdns.lua_syntax import (
    Call,
    UnsupportedLuaError,
    Value,
    parse_script,
)
from dns_node.wire.names import ParseError, name_text, parse_name
from dns_node.wire.rdata import parse_type, rdata_text, spell_master_rdata, type_text
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import AAAA, CNAME, TXT, A
from dns_node.wire.spelling import spelled_rrset

LUA: Final = 65402
"""The type code of Lua records in zone transfers. Their RDATA is the type of the answer, followed
by the script as character strings."""

_STRING: Final = re.compile(r'"((?:[^"\\]|\\.)*)"', re.DOTALL)
_ESCAPE: Final = re.compile(r"\\(?:(\d{3})|(.))", re.DOTALL)
_SELECTORS: Final = {
    "pickrandom": "random", "pickhashed": "hashed", "pickclosest": "pickclosest", "all": "all",
}  # fmt: skip
_HASHED: Final = "a client won't always get the same address: each query gets a random one"
_OTHER_CHECKS: Final = {
    "source": "each node checks from its own address",
    "useragent": "checks send our own User-Agent",
    "headers": "checks send no further headers",
    "byteslimit": "checks read up to 64 KiB",
    "minimumFailures": "a member is withdrawn when most nodes say that it is down",
    "failOnIncompleteCheck": "members count as up until they are checked",
}
"""PowerDNS health check options that we don't support, each with a description of what happens
instead."""


def without_lua(contents: ZoneContents) -> ZoneContents:
    """Return the transferred zone *contents* with its Lua records moved from `nodes` to
    `lua_records`. In a signed zone, the records are left in place and a warning is added."""
    nodes = contents.nodes
    owners = [owner for owner, node in nodes.items() if LUA in node]
    if not owners:
        return contents
    if is_signed(nodes[contents.origin]):
        what = "the zone is signed, so its LUA records are copied as they are and answer nothing."
        hint = "Import its keys, then import it from the API of PowerDNS with --replace."
        loss = Difference(name_text(contents.origin), what, hint, is_loss=True)
        return replace(contents, warnings=[loss])
    rest, records = PlainNodes(nodes), []
    for owner in owners:
        rrset = nodes[owner][LUA]
        for rdata in rrset.rdatas:
            text = f"{type_text(int.from_bytes(rdata[:2]))} {rdata_text(TXT, rdata[2:])}"
            records.append(LuaRecord(name_text(contents.origin), owner, rrset.ttl_s, text))
        rest[owner] = {rrtype: each for rrtype, each in nodes[owner].items() if rrtype != LUA}
        if not rest[owner]:
            del rest[owner]
    return replace(contents, nodes=rest, lua_records=tuple(records))


def read_lua_records(contents: ZoneContents, warn: Callable[[Problem], None]) -> DynamicAnswers:
    """Convert a zone's Lua records into geo records and pools. *warn* is called for each difference
    from PowerDNS's behaviour."""
    scripts = [(record, *_split(record.text)) for record in contents.lua_records]
    shared = {record.owner: script for record, kind, script in scripts if kind == "LUA"}

    def include(name: str) -> str:
        try:
            return shared[parse_name(f"{name}.{name_text(contents.origin)}")]
        except KeyError, ParseError:
            raise UnsupportedLuaError(f"there is no LUA record {name[:63]} to include") from None

    records: list[GeoRecords] = []
    pools: dict[WireName, Pool] = {}
    for record, kind, script in scripts:
        if kind == "LUA":
            continue
        notes: list[str] = []
        is_left_out = False
        try:
            reader = _Reader(record, parse_type(kind), notes)
            read = reader.read(parse_script(script, include))
            node = contents.nodes.get(record.owner, {})
            found = reader.join(read, pools, node) if isinstance(read, Pool) else read
        except (UnsupportedLuaError, ParseError) as error:
            found, notes = None, [f"it is left out, and gives no answer: {error}".rstrip(".")]
            is_left_out = True
        records += [replace(found, is_added=True)] if found else []
        for note in dict.fromkeys(notes):
            what = f"{name_text(record.owner)} LUA {kind}: {note}."
            warn(Difference(record.where, what, is_loss=is_left_out))
    return DynamicAnswers(tuple(records), tuple(pools.items()))


def _split(text: str) -> tuple[str, str]:
    """Split the *text* of a Lua record into its answer type and its script."""
    kind, *rest = text.split(None, 1) or [""]
    script = "".join(_STRING.findall("".join(rest)))
    script = _ESCAPE.sub(lambda found: found[2] or chr(int(found[1])), script)
    return "LUA" if kind.upper() == f"TYPE{LUA}" else kind.upper(), script


@dataclass(frozen=True, slots=True)
class _Reader:
    """Converts one Lua *record* whose answers have the type *rrtype*; differences in behaviour are
    appended to *notes*."""

    record: LuaRecord
    rrtype: int
    notes: list[str]

    def read(self, value: Value) -> GeoRecords | Pool:
        """Convert *value*, the expression that the script returns, into geo records or a pool.
        Raises UnsupportedLuaError if it can't be converted, and ParseError if its record data is
        invalid."""
        match value:
            case Call("view", (list(pairs),)):
                return self._view(pairs)
            case Call("ifportup", (float(port), list(members), *options)):
                return self._checked(PoolCheck(port=int(port)), members, _options(options))
            case Call("ifurlup", (str(url), list(members), *options)):
                return self._checked(PoolCheck(url=url, status=(200,)), members, _options(options))
            case Call("pickwrandom" | "pickwhashed" as function, (list(pairs),)):
                self.notes.extend([_HASHED] if function == "pickwhashed" else [])
                return self._weighted(pairs)
            case Call("all", (values,)):
                return self._plain(_strings(values))
            case Call(function, (list(values),)) if function in _SELECTORS:
                if self.rrtype not in (A, AAAA):
                    return GeoRecords(self.record.owner, others=self._one_of(_strings(values)))
                return self._pool([_strings(values)], _SELECTORS[function], None)
            case Call(function, _):
                raise UnsupportedLuaError(f"this call of {function} has no counterpart")
        return self._plain(_strings(value))

    def join(self, pool: Pool, pools: dict[WireName, Pool], node: Node) -> GeoRecords | None:
        """Add *pool* to *pools*, merging the IPv4 and IPv6 pools of a name, and return None. If
        that is impossible, return the pool's top-priority addresses as static records. *node* holds
        the name's other records."""
        other = pools.get(self.record.owner)
        try:
            if self.rrtype in node:
                raise UnsupportedLuaError("the name also has static records of this type")
            if other is not None and _kind_of(other) != _kind_of(pool):
                raise UnsupportedLuaError(
                    "the name already has a pool with a different check or selector"
                )
            if other is not None:
                members, ttl_s = other.members + pool.members, min(other.ttl, pool.ttl)
                pools[self.record.owner] = validate_pool(Pool(members, pool.check, ttl_s))
            else:
                pools[self.record.owner] = validate_pool(pool)
        except (UnsupportedLuaError, InputError) as error:
            why = str(error).rstrip(".")
            self.notes[:] = [
                f"its addresses are answered unchecked, since it can't be a pool: {why}"
            ]
            return self._plain([each.address for each in pool.members if each.priority == 1])
        return None

    def _node(self, values: Sequence[str]) -> Node:
        if self.rrtype == TXT:
            values = [each if each.startswith('"') else f'"{each}"' for each in values]
        rdatas = [spell_master_rdata(self.rrtype, each) for each in values]
        rrset = spelled_rrset(self.record.owner, self.rrtype, self.record.ttl_s, rdatas)
        return {self.rrtype: rrset} if rdatas else {}

    def _plain(self, values: Sequence[str]) -> GeoRecords:
        return GeoRecords(self.record.owner, others=self._node(values))

    def _one_of(self, values: Sequence[str]) -> Node:
        """Return the static records that approximate PowerDNS picking one of *values*."""
        if len(set(values)) > 1 and self.rrtype == CNAME:
            self.notes.append(
                f"only addresses can be picked at random, so the answer is always {values[0]}"
            )
            return self._node(values[:1])
        if len(set(values)) > 1:
            self.notes.append("all values of a list are answered, not one of them")
        return self._node(values)

    def _view(self, pairs: Sequence[Value]) -> GeoRecords:
        sets, nodes = [], []
        for pair in pairs:
            if not isinstance(pair, list) or len(pair) != 2:
                raise UnsupportedLuaError("view takes pairs of networks and values")
            sets.append(_addresses(_strings(pair[0])))
            nodes.append(self._one_of(_strings(pair[1])))
        cases = list(zip(first_matches(sets), nodes, strict=True))
        others = next((node for among, node in cases if among.is_public), None)
        own = [(Clients(among), node) for among, node in cases if among and node != others]
        return GeoRecords(self.record.owner, tuple(own), others)

    def _weighted(self, pairs: Sequence[Value]) -> GeoRecords | Pool:
        weights: dict[str, float] = {}
        for pair in pairs:
            match pair:
                case [float(weight), str(value)]:
                    weights[value] = weights.get(value, 0) + weight
                case _:
                    raise UnsupportedLuaError("it takes pairs of a weight and a value")
        if self.rrtype not in (A, AAAA):
            values = sorted(weights, key=weights.__getitem__, reverse=True)
            return GeoRecords(self.record.owner, others=self._one_of(values))
        self._node(list(weights))
        members = (PoolMember(*each) for each in scale_weights(weights).items())
        return Pool(tuple(members), None, self.record.ttl_s)

    def _checked(
        self, check: PoolCheck, members: list[Value], options: Mapping[str, Value]
    ) -> Pool:
        if self.rrtype not in (A, AAAA):
            raise UnsupportedLuaError("only addresses can be checked")
        selector = "random"
        for name, value in options.items():
            match name, value:
                case "selector", "random" | "hashed" | "pickclosest" | "all":
                    selector = str(value)
                case "stringmatch", str(text) if check.url:
                    check = structs.replace(check, text=text)
                case "httpcode", _ if check.url:
                    check = structs.replace(check, status=(_number(value),))
                case "interval", _:
                    check = structs.replace(check, interval_s=_number(value))
                case "timeout", _:
                    check = structs.replace(check, timeout_s=float(_number(value)))
                case "backupSelector", _:
                    pass
                case _:
                    instead = _OTHER_CHECKS.get(name, "it has no effect")
                    self.notes.append(f"the option {name} is not imported: {instead}")
        if options.get("backupSelector", "random") != selector:
            self.notes.append("if all members are down, the selector still chooses among them")
        if check.effective_timeout_s > (limit_s := min(check.interval_s, 10)):
            self.notes.append(f"a check may take {limit_s} s, not {check.effective_timeout_s:g} s")
            check = structs.replace(check, timeout_s=float(limit_s))
        if check.url:
            check = self._with_redirects(check)
        is_nested = any(isinstance(each, list) for each in members)
        return self._pool(list(map(_strings, members if is_nested else [members])), selector, check)

    def _with_redirects(self, check: PoolCheck) -> PoolCheck:
        """Follow redirects like PowerDNS, as far as they stay at the member's checked port."""
        effect = "down" if check.text else "up"
        self.notes.append(
            f"a redirect to another scheme, host or port is not followed, and counts as {effect}"
        )
        check = structs.replace(check, url=check.url.partition("#")[0] + FOLLOW_REDIRECTS)
        if check.text:
            return check
        return structs.replace(check, status=tuple(dict.fromkeys(check.status + REDIRECTS)))

    def _pool(self, lists: Sequence[list[str]], selector: str, check: PoolCheck | None) -> Pool:
        self.notes.extend([_HASHED] if selector == "hashed" else [])
        members: dict[str, PoolMember] = {}
        for priority, addresses in enumerate(filter(None, lists), 1):
            self._node(addresses)  # They must be of the record's family.
            for address in addresses:
                weight = addresses.count(address) if selector in ("random", "hashed") else 0
                member = PoolMember(address, weight, priority, locate=selector == "pickclosest")
                members.setdefault(address, member)
        return Pool(tuple(members.values()), check, self.record.ttl_s)


def _kind_of(pool: Pool) -> tuple[object, ...]:
    return pool.check, any(each.weight for each in pool.members)


def _options(given: Sequence[Value]) -> Mapping[str, Value]:
    match given:
        case [] | [[]]:
            return {}
        case [dict(options)]:
            return options
    raise UnsupportedLuaError("its options are not a table")


def _strings(value: Value) -> list[str]:
    values = value if isinstance(value, list) else [value]
    found = [each for each in values if isinstance(each, str)]
    if len(found) < len(values):
        raise UnsupportedLuaError("it computes values, and only literal strings can be imported")
    return found


def _number(value: Value) -> int:
    if isinstance(value, float) or (isinstance(value, str) and re.fullmatch("[0-9]{1,9}", value)):
        return int(value)
    raise UnsupportedLuaError("an option is not a number")


def _addresses(networks: Sequence[str]) -> Addresses:
    try:
        return Addresses.of(*networks)
    except ValueError as error:
        raise UnsupportedLuaError(str(error)) from None
