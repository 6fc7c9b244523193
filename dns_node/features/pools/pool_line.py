"""Parse the arguments of the console verb POOL, and apply them to a pool."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from msgspec.structs import replace

from dns_node.dns.zone.pool import Pool, PoolMember, canonical_address
from dns_node.dns.zone.pool_checks import PoolCheck, read_target
from dns_node.service.actions.options import bad_line
from dns_node.wire.names import ParseError, parse_name
from dns_node.wire.rrset import WireName

USAGE: Final = "POOL name [[add] address… | remove | pause | resume] [key=value…]"
ORDERS: Final = ("add", "remove", "pause", "resume")
MEMBER_OPTIONS: Final = ("weight", "priority", "place")
POOL_OPTIONS: Final = ("check", "status", "text", "interval", "timeout", "ttl")

_WORD: Final = re.compile(r'([a-zA-Z]+)=(?:"((?:\\.|[^"\\])*)"(?!\S)|([^\s"]*)(?!\S))|(\S+)')
_DEGREES: Final = r"[-+]?\d{1,3}(?:\.\d{1,12})?"


@dataclass(frozen=True, slots=True)
class PoolLine:
    """A parsed POOL command for the pool at *owner*.

    *order* is the subcommand, one of `ORDERS` or ''.  *members* maps each address to the fields
    given for it.  *check* has the fields given for the health check (None: ``check=none``).
    """

    owner: WireName
    order: str = ""
    members: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    check: Mapping[str, Any] | None = field(default_factory=dict)
    ttl_s: int | None = None

    @property
    def is_question(self) -> bool:
        """Whether the command only shows the pool and changes nothing."""
        return self == PoolLine(self.owner)


def read_owner(text: str) -> WireName:
    """Parse *text* as a domain name. Raises InputError if it is malformed."""
    try:
        return parse_name(text)
    except ParseError as error:
        raise bad_line(f"{error}.") from None


def read_pool(text: str) -> PoolLine:
    """Parse the arguments of POOL. Raises InputError if they are malformed."""
    words = list(_WORD.finditer(text))
    if not words or words[0][4] is None:
        raise bad_line(f"usage: {USAGE}.", "See HELP POOL; POOLS lists the pools.")
    owner, order = read_owner(words.pop(0)[4]), ""
    if words and words[0][0].lower() in ORDERS:
        order = words.pop(0)[0].lower()
    members: dict[str, dict[str, Any]] = {}
    given: dict[str, str] = {}
    for word in words:
        if word[4] is not None:
            _add_member(members, word[4])
            continue
        key = word[1].lower()
        value = word[3] if word[2] is None else re.sub(r"\\(.)", r"\1", word[2])
        if order not in ("", "add"):
            raise bad_line(f"{order} takes only addresses.")
        if key in MEMBER_OPTIONS and members:
            members[next(reversed(members))] |= _read_member_field(key, value)
        elif key in MEMBER_OPTIONS:
            raise bad_line(f"{key} must follow the address that it applies to.")
        elif key not in POOL_OPTIONS:
            raise bad_line(
                f"{key[:40]} is unknown.", f"Use {', '.join(MEMBER_OPTIONS + POOL_OPTIONS)}."
            )
        elif given.setdefault(key, value) != value:
            raise bad_line(f"{key} is given twice.")
    if order == "add" and not members:
        raise bad_line("add needs an address.")
    ttl_s = _read_number("ttl", given.pop("ttl")) if "ttl" in given else None
    return PoolLine(owner, order, members, _read_check(given), ttl_s)


def _add_member(members: dict[str, dict[str, Any]], word: str) -> None:
    if word.isalpha() or '"' in word:
        hint = f"Write {', '.join(ORDERS)} right after the name, then addresses and key=value."
        raise bad_line(f'"{word[:40]}" is not expected here.', hint)
    address = canonical_address(word.rstrip(","))
    if address in members:
        raise bad_line(f"{address} is given twice.")
    members[address] = {}


def _read_number(key: str, value: str) -> int:
    if not re.fullmatch("[0-9]{1,9}", value):
        raise bad_line(f'{key}="{value[:40]}" is not a whole number.')
    return int(value)


def _read_member_field(key: str, value: str) -> dict[str, Any]:
    if (key, value) == ("weight", "none"):
        return {key: 0}
    if key == "weight" and not _read_number(key, value):
        hint = "To give a member no traffic, pause it; weight=none removes its weight."
        raise bad_line("a weight must be at least 1.", hint)
    if key != "place":
        return {key: _read_number(key, value)}
    nowhere: dict[str, Any] = {"view": "", "location": None, "locate": False}
    if found := re.fullmatch(f"({_DEGREES}),({_DEGREES})", value):
        return nowhere | {"location": (float(found[1]), float(found[2]))}
    if value == "auto":
        return nowhere | {"locate": True}
    return nowhere | {"view": "" if value == "none" else value.removeprefix("view:")}


def _read_check(given: Mapping[str, str]) -> dict[str, Any] | None:
    """Convert the health check options *given* on the command line to fields of a `PoolCheck`.
    Return None for ``check=none``."""
    found: dict[str, Any] = {}
    kind = given.get("check")
    if kind is not None and kind.lower() == "none":
        if len(given) > 1:
            raise bad_line("check=none can't be combined with status, text, interval or timeout.")
        return None
    if kind is not None:
        fields = read_target(kind)
        if fields is None:
            hint = "Write check=tcp:443, check=https://www.example.com/health or check=none."
            raise bad_line(f'check="{kind[:40]}" is unknown.', hint)
        found |= fields
    if "status" in given:
        statuses = filter(None, given["status"].split(","))
        found["status"] = tuple(_read_number("status", each) for each in statuses)
    if "text" in given:
        found["text"] = given["text"]
    if "interval" in given:
        found["interval_s"] = _read_number("interval", given["interval"].removesuffix("s"))
    if "timeout" in given:
        if not re.fullmatch(r"[0-9]{1,9}(\.[0-9]{1,3})?s?", given["timeout"]):
            raise bad_line(f'timeout="{given["timeout"][:40]}" is not a number of seconds.')
        found["timeout_s"] = float(given["timeout"].removesuffix("s"))
    return found


def edit_pool(line: PoolLine, before: Pool | None) -> Pool:
    """Return the pool *before* with the changes in *line*, whose subcommand is ``add`` or empty.
    Fields that the line does not mention are kept. Raises InputError if the line can't be
    applied."""
    if before is None and not line.members:
        raise bad_line("there is no pool at this name.", "Name its addresses to make one.")
    pool = before or Pool(())
    named = {
        address: replace(pool.member(address) or PoolMember(address), **fields)
        for address, fields in line.members.items()
    }
    is_edit = all(fields and pool.member(address) for address, fields in line.members.items())
    if line.order == "add" or is_edit:
        named = {each.address: each for each in pool.members} | named
    check = pool.check
    if line.check is None:
        check = None
    elif line.check:
        check = replace(check or PoolCheck(), **line.check)
    ttl_s = pool.ttl if line.ttl_s is None else line.ttl_s
    return replace(pool, members=tuple(named.values()), check=check, ttl=ttl_s)


def remove_members(line: PoolLine, before: Pool | None) -> Pool | None:
    """Return the pool *before* without the members named in *line*. If the line names no members,
    return None, which removes the whole pool. Raises InputError if a member is unknown, or if none
    would be left."""
    if before is None or not line.members:
        return None
    if unknown := [each for each in line.members if before.member(each) is None]:
        raise bad_line(f"the pool has no member {', '.join(unknown)}.")
    kept = tuple(each for each in before.members if each.address not in line.members)
    if not kept:
        raise bad_line("a pool needs a member.", "Without addresses, remove deletes the pool.")
    return replace(before, members=kept)
