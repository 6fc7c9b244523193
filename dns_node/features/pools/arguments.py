"""The kinds of arguments of the verb POOL."""

import re
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import chain, islice
from typing import Annotated, Any, Final

from dns_node.config.durations import parse_duration
from dns_node.dns.zone.pool import canonical_address
from dns_node.dns.zone.pool_checks import INTERVAL_S_MAX, read_target
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.features.pools.edits import Fields
from dns_node.features.pools.stored import find_pool
from dns_node.service.actions.arguments import (
    ROWS_MAX,
    owner_names,
    read_name,
    read_number,
    read_seconds,
    view_names,
)
from dns_node.service.actions.grammar import Completing, Kind
from dns_node.service.actions.options import bad_line
from dns_node.service.actions.tokens import shell_word
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

_DEGREES: Final = r"[-+]?\d{1,3}(?:\.\d{1,12})?"


def group_members(words: Sequence[str | Fields]) -> dict[str, Fields]:
    """Return each address among *words* with the fields that follow it. Raises InputError."""
    members: dict[str, Fields] = {}
    for word in words:
        if isinstance(word, str):
            if word in members:
                raise bad_line(f"{word} is given twice.")
            members[word] = {}
        elif last := next(reversed(members), None):
            members[last] = {**members[last], **word}
        else:
            raise bad_line("weight, priority and place must follow the address that they apply to.")
    return members


def _read_address(text: str) -> str:
    if "," in text.rstrip(","):
        raise bad_line(f'"{text[:64]}" is not one address.', "Separate addresses with spaces.")
    if re.fullmatch(r"([0-9.]+|\[.+\]):[0-9]+", text):
        raise bad_line(f'"{text[:64]}" has a port.', "Write the address alone, and check=tcp:PORT.")
    if ":" not in text and text[-1:].isalpha():
        hint = "Write add, set, remove, pause or resume, then the pool's name, then addresses."
        raise bad_line(f'"{text[:64]}" is not an IP address.', hint)
    return canonical_address(text.rstrip(","))


def _read_member_word(raw: str) -> str | Fields:
    key, is_field, value = shell_word(raw).text.partition("=")
    if not is_field:
        return _read_address(key)
    match key.lower():
        case "weight":
            return {"weight": _read_weight(value)}
        case "priority":
            return {"priority": read_number(value)}
        case "place":
            return _read_place(value)
    hint = "A member has weight, priority and place; HELP POOL shows the options of the pool."
    raise bad_line(f'"{key[:40]}" is not an option here.', hint)


def _read_weight(text: str) -> int:
    if text == "none":
        return 0
    if not (weight := read_number(text)):
        hint = "To give a member no traffic, pause it; weight=none removes its weight."
        raise bad_line("a weight must be at least 1.", hint)
    return weight


def _read_place(value: str) -> Fields:
    nowhere: dict[str, Any] = {"view": "", "location": None, "locate": False}
    if found := re.fullmatch(f"({_DEGREES}),({_DEGREES})", value):
        return nowhere | {"location": (float(found[1]), float(found[2]))}
    if value == "auto":
        return nowhere | {"locate": True}
    return nowhere | {"view": "" if value == "none" else value.removeprefix("view:")}


def _read_interval(text: str) -> int:
    seconds = read_seconds(text)
    if not 1 <= seconds <= INTERVAL_S_MAX:
        raise bad_line("the interval must be between a second and an hour.")
    return seconds


def _read_check(text: str) -> Fields:
    fields = {} if text.lower() == "none" else read_target(text)
    if fields is None:
        hint = "Write check=tcp:443, check=https://www.example.com/health or check=none."
        raise bad_line(f'check="{text[:40]}" is unknown.', hint)
    return fields


def _read_statuses(text: str) -> tuple[int, ...]:
    return tuple(read_number(each) for each in text.split(",") if each)


def _read_timeout(text: str) -> float:
    timeout_ms = parse_duration(text, "ms", bare_unit="s")
    if timeout_ms is None:
        raise bad_line(f'timeout="{text[:40]}" is not a time like 2s or 500ms.')
    return timeout_ms / 1000


def _pool_names(context: Completing) -> Iterator[str]:
    snapshot = context.snapshot
    overlays = (header.overlay(POOLS) for _, header in islice(snapshot.zones(), ROWS_MAX))
    rows = chain.from_iterable(snapshot.walk(each.zone_id) for each in overlays if each)
    yield from (name_text(owner).removesuffix(".") for owner, row in islice(rows, ROWS_MAX) if row)
    if context.values.get("add"):
        yield from owner_names(context)


def _addresses(context: Completing) -> list[str]:
    stored = find_pool(context.snapshot, context.values["name"])
    return [each.address for each in stored.pool.members] if stored else []


def _member_words(context: Completing) -> list[str]:
    if context.prefix.startswith("place="):
        return [f"place={each}" for each in ("auto", "none", *view_names(context))]
    return [*_addresses(context), "weight=", "priority=", "place="]


PoolName = Annotated[
    WireName,
    Kind("NAME", partial(read_name, address_hint="The name of the pool comes first."), _pool_names),
]
Address = Annotated[str, Kind("ADDRESS", _read_address, _addresses)]
MemberWord = Annotated[
    str | Fields, Kind("MEMBER", _read_member_word, _member_words, is_verbatim=True)
]
"""An address, or a field of the member before it."""
Check = Annotated[Fields, Kind("CHECK", _read_check, lambda _: ("tcp:80", "tcp:443", "none"))]
"""The fields that name the target of a check; there are none for ``check=none``."""
Statuses = Annotated[tuple[int, ...], Kind("N,N", _read_statuses)]
Text = Annotated[str, Kind("TEXT")]
Seconds = Annotated[int, Kind("TIME", read_seconds)]
Interval = Annotated[int, Kind("TIME", _read_interval)]
Timeout = Annotated[float, Kind("TIME", _read_timeout)]
