"""Reads the DNSSEC keys of a zone from BIND's ``key-directory``."""

import os
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from glob import escape
from typing import Final
from urllib.parse import quote

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.dnssec.records import key_tag
from dns_node.dns.dnssec.signing import FLAGS
from dns_node.dns.zone.contents import ZoneContents, read_text
from dns_node.dns.zone.record_line import parse_ttl
from dns_node.features.dnssec.key_files import read_fields, read_times
from dns_node.integrations.importing.bind.named_syntax import Statement
from dns_node.integrations.importing.bind.zone_data import apply_journal, parse_raw_zone
from dns_node.integrations.importing.model.key_store import (
    Denial,
    Lifetimes,
    NoKeysError,
    ServerFiles,
    StoredKeys,
    denial_of,
    parse_private_key,
)
from dns_node.wire.names import ParseError, labels
from dns_node.wire.rdata import parse_rdata
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import DNSKEY, SOA
from dns_node.wire.soa import soa_serial

_IN_USE: Final = ("rumoured", "omnipresent")
"""The states in a ``.state`` file in which BIND publishes a record."""
_DNSKEY: Final = re.compile(r"\sDNSKEY\s(.*)", re.DOTALL | re.IGNORECASE)
_DURATION: Final = re.compile(
    "P(?:#Y)?(?:#M)?(?:#W)?(?:#D)?(?:T(?:#H)?(?:#M)?(?:#S)?)?".replace("#", "([0-9]{1,10})")
)
_DURATION_UNITS_S: Final = (365 * 86_400, 31 * 86_400, 7 * 86_400, 86_400, 3600, 60, 1)
"""The seconds in each unit of `_DURATION`. BIND counts a month as 31 days."""


@dataclass(frozen=True, slots=True)
class KeyDirectory:
    """Reads a zone's DNSSEC keys from BIND's key files in *directories*. *denial* is the NSEC or
    NSEC3 mode of its ``dnssec-policy``, or None without a policy."""

    directories: tuple[str, ...]
    zone_file: str
    denial: Denial | None
    lifetimes: Lifetimes = ()

    def read(self, apex: WireName, files: ServerFiles, now_s: int) -> StoredKeys:
        """Return the keys of the zone at *apex* as of *now_s*; raises InputError."""
        name = ".".join(quote(label, safe="") for label in labels(apex))
        patterns = (os.path.join(escape(each), f"K{name}.+*") for each in self.directories)
        paths = {path for pattern in patterns for path in files.glob(pattern)}
        stems = {os.path.splitext(path)[0] for path in paths if path.endswith((".key", ".private"))}
        active, published = [], set()
        for stem in sorted(stems):
            public, private, state = f"{stem}.key", f"{stem}.private", f"{stem}.state"
            if public in paths:
                dnskey = _parse_public_key(public, _read(files, public))
            else:
                dnskey = _derive_public_key(stem, _read(files, private))
            if dnskey is None:
                continue
            # The public file repeats the times in comments.
            timed = private if private in paths else public
            is_published, is_active = _use_by_times(timed, _read(files, timed), now_s)
            if self.denial is not None and state in paths:
                fields = read_fields(_read(files, state))
                if "DNSKEYState" in fields:
                    is_published, is_active = _use_by_state(fields)
            if is_published:
                published.add(dnskey)
            if is_active:
                active.append(parse_private_key(private, _read(files, private)).pair)
        signed = self._read_signed_copy(apex, files)
        if not active:
            kind = InputError if published or signed else NoKeysError
            where = ", ".join(self.directories)
            raise kind([Problem(where, "no active key of the zone was found.")])
        if signed is None:
            return StoredKeys(tuple(active), frozenset(published), self.denial, 0, self.lifetimes)
        serial = soa_serial(signed.nodes[apex][SOA].rdatas[0])
        denial = self.denial or denial_of(signed)
        return StoredKeys(tuple(active), frozenset(published), denial, serial, self.lifetimes)

    def _read_signed_copy(self, apex: WireName, files: ServerFiles) -> ZoneContents | None:
        """Return the copy of the zone that inline signing keeps, which has its own serial."""
        path, journal = f"{self.zone_file}.signed", f"{self.zone_file}.signed.jnl"
        if not (octets := files.read_octets(path)):
            return None
        contents = parse_raw_zone(path, octets, apex)
        changes = files.read_octets(journal)
        return apply_journal(journal, changes, contents) if changes else contents


def find_key_directory(
    options: Mapping[str, Statement], statements: Iterable[Statement], directory: str, file: str
) -> KeyDirectory | None:
    """Return the key store of the zone in *file*, or None if BIND does not sign it. *options* are
    the zone's own and inherited options; *statements* include the policies."""
    values = {name: option.value for name, option in options.items()}
    policy = values.get("dnssec-policy", "none")
    has_policy = policy.lower() not in ("none", "insecure")
    if not has_policy and values.get("auto-dnssec", "").lower() not in ("maintain", "allow"):
        return None
    directories = [values.get("key-directory", "")]
    denial: Denial | None = "nsec" if has_policy else None
    lifetimes: Lifetimes = ()
    for statement in statements:
        if statement.name == "key-store" and has_policy:
            directories += (one.value for one in statement.items if one.name == "directory")
        elif statement.name == "dnssec-policy" and statement.value == policy:
            is_manual = any(one.name == "manual-mode" and not one.is_off for one in statement.items)
            for one in statement.items:
                if one.name == "keys" and not is_manual:
                    lifetimes = tuple((key.name, _lifetime_s(key)) for key in one.items)
                elif one.name == "nsec3param":
                    has_opt_out = re.search("optout (yes|true|1)", " ".join(one.words).lower())
                    denial = "opt-out" if has_opt_out else "nsec3"
    paths = (os.path.normpath(os.path.join(directory, each)) for each in directories)
    return KeyDirectory(tuple(paths), file, denial, lifetimes)


def _lifetime_s(key: Statement) -> int:
    """Return the lifetime of a *key* of a policy, which is written like a TTL or as an ISO 8601
    duration; 0 if it is unlimited. Raises InputError if it is malformed."""
    text = key.word_after("lifetime").upper()
    if text in ("", "UNLIMITED"):
        return 0
    if found := _DURATION.fullmatch(text):
        counts = map(int, found.groups("0"))
        return sum(count * unit_s for count, unit_s in zip(counts, _DURATION_UNITS_S, strict=True))
    try:
        return parse_ttl(text, (1 << 32) - 1)
    except ParseError:
        raise InputError([Problem(key.where, f'"{text[:40]}" is not a key lifetime.')]) from None


def _read(files: ServerFiles, path: str) -> str:
    return read_text(files.place(path))


def _parse_public_key(path: str, text: str) -> bytes | None:
    """Return the DNSKEY rdata in a ``.key`` file, or None for a SIG(0) key."""
    record = re.sub(r";.*|[()]", "", text)
    if "KEY" in record.split():
        return None
    found = _DNSKEY.search(record)
    try:
        return parse_rdata(DNSKEY, " ".join(found[1].split()) if found else "")
    except ParseError:
        raise InputError([Problem(path, "there is no valid DNSKEY record.")]) from None


def _derive_public_key(stem: str, private_text: str) -> bytes:
    """Return the DNSKEY rdata of a key that has no ``.key`` file. The key tag at the end of the
    file name *stem* tells its flags. Raises InputError if it does not."""
    dnskey = parse_private_key(f"{stem}.private", private_text).pair.dnskey
    for flags in FLAGS.values():
        rdata = flags.to_bytes(2, "big") + dnskey[2:]
        if stem.endswith(f"+{key_tag(rdata):05}"):
            return rdata
    raise InputError([Problem(f"{stem}.key", "the file is missing.")])


def _use_by_state(fields: Mapping[str, str]) -> tuple[bool, bool]:
    """Return whether a key is published, and whether it signs."""
    is_active = any(fields.get(name) in _IN_USE for name in ("KRRSIGState", "ZRRSIGState"))
    return fields["DNSKEYState"] in _IN_USE, is_active


def _use_by_times(path: str, text: str, now_s: int) -> tuple[bool, bool]:
    """Return whether a key is published at *now_s*, and whether it signs."""
    try:
        times = read_times(read_fields(text.replace(";", "")))
    except ValueError:
        raise InputError([Problem(path, "one of the key's times is invalid.")]) from None
    if not times:
        return True, True
    past = {name for name, time_s in times.items() if time_s <= now_s}
    is_published = bool(past & {"Publish", "Activate"}) and "Delete" not in past
    return is_published, is_published and "Activate" in past and not past & {"Inactive", "Revoke"}
