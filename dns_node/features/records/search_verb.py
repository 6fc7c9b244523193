"""SEARCH: finds records in all zones and views, and the entries outside zones."""

import re
from collections.abc import Iterator, Sequence
from typing import Annotated, Final

from msgspec import structs

from dns_node.features.records.actions import RecordQuery, search_records
from dns_node.features.records.entry_search import (
    EntryQuery,
    FoundEntries,
    FoundEntry,
    search_entries,
)
from dns_node.features.records.networks import has_address
from dns_node.features.records.zone_records import HIDDEN
from dns_node.features.records.zones import octets_in
from dns_node.features.transfers.secondary_listing import AWAITED, SecondaryListing
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.arguments import Number, View, owner_names
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.grammar import Kind, form
from dns_node.service.actions.messages import RecordSet, RecordSets
from dns_node.service.actions.options import bad_line
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.known_views import find_sections
from dns_node.service.slices import in_slices
from dns_node.wire.names import name_text, reverse_name

DEFAULT_LIMIT: Final = 100
LIMIT_MAX: Final = 10_000
CHARACTERS_MAX: Final = 1000
_GENERATED_TYPES: Final = ("NSEC", "NSEC3", "RRSIG")

SEARCH: Final = Verb(
    "SEARCH",
    "find records, local names, devices and blocking rules",
    "Each word must occur in the name, the data or the comment, in any case. A type in capitals "
    "matches only that type, and a network matches the addresses in it. "
    "All zones and the views' own records are searched; view=NAME searches "
    f"what that view sees. The default limit is {DEFAULT_LIMIT} record sets, and as many "
    "local names, devices and rules. A secondary zone that has not been transferred yet is found "
    "by its name.",
    rank=131,
    topic=Topic.RECORDS,
)


def _read_word(raw: str) -> str:
    if re.match(r"[a-z]{3,}=", raw):  # Shorter keys are common in data, as in v=spf1.
        hint = "Write only the words to find. If this is one, put it in double quotes."
        raise bad_line(f'"{raw[:40]}" is not an option here.', hint)
    return raw.strip('"')


SearchWord = Annotated[str, Kind("WORD", _read_word, owner_names, is_verbatim=True)]


@form(SEARCH, "WORD...", SEARCH.summary, example=("SEARCH 192.0.2.1", "SEARCH example.com MX"))
def search_for(
    word: Sequence[SearchWord], *, view: View | None = None, limit: Number = DEFAULT_LIMIT
) -> Invocation:
    text = " ".join(word)
    if len(text) > CHARACTERS_MAX:
        raise bad_line(f"a search has {CHARACTERS_MAX} characters at most.")
    if not 1 <= limit <= LIMIT_MAX:
        raise bad_line(f"the limit must be a number from 1 to {LIMIT_MAX}.")
    query = RecordQuery(search=text, limit=limit, view=view, disabled=True)
    return Invocation(Search.search_everywhere, query=query, render=_lines)


class SearchResults(RecordSets):
    """The matching records, the matching *entries* outside zones, and the matching secondary zones
    that have no records yet (*awaited_zones*)."""

    entries: list[FoundEntry] = []
    has_more_entries: bool = False
    awaited_zones: list[str] = []


class Search:
    """Runs the searches of the verb SEARCH."""

    def __init__(self, secondaries: SecondaryListing):
        self._secondaries = secondaries

    @action(right=Access.FILTERED)
    async def search_everywhere(self, call: Call[RecordQuery]) -> SearchResults:
        """Return the first matching records, entries and awaited zones that may be shown."""
        records, limit = await _search_zones(call), call.query.limit
        query = EntryQuery(call.query.search, limit, call.query.view)
        found = FoundEntries([], has_more=False)
        if call.read_filter().may_read_all:
            found = await search_entries(Call(call.api, call.actor, query=query))
        awaited = await self._search_awaited(call)
        return SearchResults(
            records.rrsets,
            records.next,
            entries=found.entries,
            has_more_entries=found.has_more or len(awaited) > limit,
            awaited_zones=awaited[:limit],
        )

    async def _search_awaited(self, call: Call[RecordQuery]) -> list[str]:
        """Return the secondary zones without a transfer whose names contain all the words."""
        if not (words := call.query.search.lower().split()):
            return []
        with call.api.store.snapshot() as snapshot:
            await self._secondaries.follow(snapshot)
            zones = self._secondaries.search(snapshot, octets_in(words[0]))
            shown = call.read_filter()
            return [
                name_text(apex)
                async for apex, header in in_slices(zones, call.api.reactor)
                if header is AWAITED and all(word in name_text(apex) for word in words)
                if shown.may_read_in_zone(apex)
            ]


async def _search_zones(call: Call[RecordQuery]) -> RecordSets:
    """Return the first matches. A view's own records name it in `views`, and `next` is the first
    name that the limit leaves out."""
    wanted = call.query
    queries = [wanted]
    if wanted.view is None:
        with call.api.store.snapshot() as snapshot:
            views = find_sections(snapshot, call.api.settings)
        queries += (structs.replace(wanted, view=each.name, differences=True) for each in views)
    found: list[RecordSet] = []
    while queries:
        query = queries.pop(0)
        page = await search_records(structs.replace(call, query=query))
        for rrset in page.rrsets:
            if query.view and rrset.state == "own":
                rrset.views = [query.view]
            _narrow(rrset, wanted.search.lower().split())
            if _is_shown(rrset, wanted.search):
                found.append(rrset)
        if len(found) > wanted.limit:
            return RecordSets(found[: wanted.limit], found[wanted.limit].name)
        if page.next:
            queries.insert(0, structs.replace(query, after=page.next))
    return RecordSets(found)


def _is_shown(rrset: RecordSet, search: str) -> bool:
    if rrset.type in _GENERATED_TYPES:
        return rrset.type in search.upper().split()
    return rrset.state != HIDDEN and bool(rrset.records or rrset.disabled)


def _narrow(rrset: RecordSet, words: Sequence[str]) -> None:
    """Remove the records of *rrset* that lack one of the *words* that were found in its data."""
    elsewhere = f"{rrset.name} {rrset.type} {rrset.comment or ''}".lower()
    data = " ".join((*rrset.records, *(rrset.disabled or ()))).lower()
    for word in words:
        if word not in elsewhere and (word in data or has_address(data, word)):
            rrset.records = _with_word(rrset.records, word)
            rrset.disabled = rrset.disabled and _with_word(rrset.disabled, word)


def _with_word(records: Sequence[str], word: str) -> list[str]:
    pattern = re.escape(word)
    if reverse_name(word) and not word.endswith(":"):  # 192.0.2.1 does not find 192.0.2.10.
        pattern = rf"\b{pattern}\b" if word[0] != ":" else rf"{pattern}\b"
    has_word = re.compile(pattern, re.IGNORECASE).search
    return [each for each in records if has_word(each) or has_address(each, word)]


def _entry_line(entry: FoundEntry) -> str:
    """Return *entry* as a comment, so that the output remains valid in a zone file."""
    line = f"; {entry.kind.replace('_', ' ')}: {entry.name} {entry.detail}".rstrip()
    if entry.device:
        return f"{line} (device {entry.device})"
    return f"{line} (view {entry.view})" if entry.view else line


def _lines(found: SearchResults, call: Call[RecordQuery]) -> Iterator[str]:
    for rrset in found.rrsets:
        head = f"{rrset.name} {rrset.ttl} IN {rrset.type}"
        remark = ""
        if rrset.state == "own" and rrset.views:
            remark = f" ; view {rrset.views[0]}"
        elif rrset.comment:
            remark = f" ; {rrset.comment}"
        yield from (f"{head} {data}{remark}" for data in rrset.records)
        yield from (f"; disabled: {head} {data}{remark}" for data in rrset.disabled or ())
    yield from (f"; secondary zone: {name} (not transferred yet)" for name in found.awaited_zones)
    yield from map(_entry_line, found.entries)
    if found.next or found.has_more_entries:
        yield "; there are more: add a word, or raise the limit with limit=N"
    if not found.rrsets and not found.entries and not found.awaited_zones:
        yield "no records, local names, devices or blocking rules match"
        if "*" in call.query.search:
            yield "A word matches any part of a name, so leave out the *."
