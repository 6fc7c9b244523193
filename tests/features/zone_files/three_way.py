"""An independent three-way merge of a zone file and its zone, written from the manual.

Contents map (name, type) to (TTL, data of the records as text).
"""

from random import Random

Contents = dict[tuple[str, str], tuple[int, frozenset[str]]]

NAMES = "a", "b", "c"
TTLS_S = 60, 300, 900
DATA = {
    "A": [f"10.0.0.{n}" for n in range(1, 6)],
    "TXT": [
        *('"v=spf1 -all"', '"V=SPF1 a -all"', '"v=sp" "f1 mx -all"'),
        *('"v=DMARC1; p=none"', '"v=DMARC1; p=reject"', '"one"', '"two"', '"three"'),
    ],
    "CNAME": [f"t{n}.example.net." for n in range(3)],
}


def slot_of(rrtype: str, data: str) -> str:
    """Return what a name may have only one of, or ''."""
    text = data.replace('" "', "").lower()
    return next(
        (each for each in ("spf1", "dmarc1") if each in text), "CNAME" * (rrtype == "CNAME")
    )


def edit(contents: Contents, rng: Random) -> Contents:
    """Return *contents* after one edit by a person who keeps them valid."""
    key = name, rrtype = rng.choice(NAMES), rng.choice(("A", "A", "TXT", "TXT", "CNAME"))
    ttl_s, records = contents.get(key, (rng.choice(TTLS_S), frozenset()))
    action = rng.choice(("add", "add", "replace", "replace", "remove", "ttl"))
    if action in ("replace", "remove") and records:
        records -= {rng.choice(sorted(records))}
    if action in ("add", "replace"):
        new = rng.choice(DATA[rrtype])
        slot = slot_of(rrtype, new)
        records = frozenset({new, *(r for r in records if not slot or slot_of(rrtype, r) != slot)})
    if action == "ttl":
        ttl_s = rng.choice(TTLS_S)
    clashing = {k for k in contents if records and k[0] == name and "CNAME" in (k[1], rrtype)}
    after = {k: rrset for k, rrset in contents.items() if k not in {key, *clashing}}
    return after | ({key: (ttl_s, records)} if records else {})


def records_of(contents: Contents) -> set[tuple[str, str, str]]:
    """Return name, type and data of each record."""
    return {(*key, data) for key, (_, records) in contents.items() for data in records}


def merge(base: Contents, file: Contents, zone: Contents) -> tuple[Contents, set[str]]:
    """Return the merged contents, and the names whose conflicts must be reported."""
    old, new, now = map(records_of, (base, file, zone))
    plain = {r for r in old | new | now if r in (new if (r in old) != (r in new) else now)}
    kept, named = set(plain), set()

    def like(record, records):
        kind = *record[:2], slot_of(*record[1:])
        return {each for each in records if (*each[:2], slot_of(*each[1:])) == kind}

    for record in new - old:
        name, rrtype, data = record
        rivals = like(record, now - old - new)
        open_places = len(like(record, old - new - now)) - len(like(record, new & now - old))
        if slot_of(rrtype, data) or (record not in now and len(rivals) <= open_places):
            kept -= rivals
        if record not in now and open_places > 0:
            named.add(name)
        kept -= {r for r in now if r[0] == name and (r[1] == "CNAME") != (rrtype == "CNAME")}
    named |= {name for name, _, _ in plain - kept}
    merged = {}
    for key in {record[:2] for record in kept}:
        was, wanted, has = (each.get(key, (None,))[0] for each in (base, file, zone))
        ttl_s = has if has and wanted in (was, None) else wanted
        merged[key] = ttl_s, frozenset(record[2] for record in kept if record[:2] == key)
        if len({was, wanted, has} - {None}) == 3:
            named.add(key[0])
    return merged, named


def changed_names(before: Contents, after: Contents) -> set[str]:
    """Return the names whose records or TTLs differ."""
    return {key[0] for key, _ in before.items() ^ after.items()}


def check(
    base: Contents, file: Contents, zone: Contents, merged: Contents, named: set[str]
) -> None:
    """Assert that a merge was right to give *merged*, and to report conflicts at *named*."""
    expected, conflicts = merge(base, file, zone)
    story = f"base {base}\nfile {file}\nzone {zone}"
    assert merged == expected, story
    assert conflicts <= named <= changed_names(base, file) & changed_names(base, zone), story
    slots = [(name, slot_of(rrtype, data)) for name, rrtype, data in records_of(merged)]
    for name, slot in slots:
        assert not slot or slots.count((name, slot)) == 1, story
        assert slot == "CNAME" or (name, "CNAME") not in slots, story
