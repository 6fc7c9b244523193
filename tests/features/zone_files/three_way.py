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
    """Return the merged contents, and the names that have conflicts."""
    old, new, now = map(records_of, (base, file, zone))
    everything, named = old | new | now, set()

    def like(record, records):
        kind = *record[:2], slot_of(*record[1:])
        return {each for each in records if (*each[:2], slot_of(*each[1:])) == kind}

    held = set()
    for record in everything:
        of_file, of_zone = like(record, new - old - now), like(record, now - old - new)
        is_open = len(like(record, old - new - now)) > len(like(record, new & now - old))
        if of_file and of_zone and record[:2] not in base:
            held |= {each for each in everything if each[:2] == record[:2]}
        elif (is_open and (of_file or of_zone)) or (of_file and of_zone and slot_of(*record[1:])):
            held.add(record)
    edited = (old ^ new) - held
    kept = {r for r in everything if r in (new if r in edited else now)}
    for key in file.keys() & zone.keys() - {record[:2] for record in kept}:
        kept |= {record for record in now if record[:2] == key}
        named.add(key[0])
    merged = {}
    for key in {record[:2] for record in kept}:
        was, wanted, has = (each.get(key, (None,))[0] for each in (base, file, zone))
        ttl_s = wanted if has is None or (has == was and wanted) else has
        merged[key] = ttl_s, frozenset(record[2] for record in kept if record[:2] == key)
        if has and wanted and len({was, wanted, has}) == 3:
            named.add(key[0])
    for name in NAMES:
        if (name, "CNAME") in merged and sum(key[0] == name for key in merged) > 1:
            merged = {key: rrset for key, rrset in merged.items() if key[0] != name}
            merged |= {key: rrset for key, rrset in zone.items() if key[0] == name}
            named.add(name)
    return merged, named | {name for name, _, _ in held}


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
