"""Reads the master files of cli53 (Route 53), Cloudflare, Azure and Technitium."""

import re
from dataclasses import replace
from typing import Final

from dns_node.dns.zone.check import ZoneLimits
from dns_node.dns.zone.chunks import lines_of
from dns_node.dns.zone.contents import ZoneContents
from dns_node.dns.zone.final_dots import has_names_without_dots
from dns_node.dns.zone.hosters.builder import ExportBuilder
from dns_node.dns.zone.hosters.dialects import BEFORE_COMMENT, Dialect
from dns_node.dns.zone.hosters.records import (
    ROUTE_53_ALIAS_TTL_S,
    ExportedRecord,
    Routing,
    with_decimal_escapes,
)
from dns_node.dns.zone.master_file import MasterFileReader
from dns_node.dns.zone.reading_limits import ReadBudget
from dns_node.dns.zone.record_line import parse_fields
from dns_node.dns.zone.zone_name import ZoneNaming
from dns_node.wire.names import ParseError, name_text, spell_name
from dns_node.wire.rdata import parse_type
from dns_node.wire.rrtypes import AAAA, CNAME, A

AUTOMATIC_TTL_S: Final = 300
"""The TTL that Cloudflare serves for "automatic", which it exports as 1."""

_NO_ORIGIN: Final = re.compile(r"100::1?|192\.0\.2\.[01]")
"""The addresses that Cloudflare's users enter for a name without an origin server."""
_COMMENT: Final = re.compile(rf"{BEFORE_COMMENT}(.*)")
_OPTION: Final = re.compile(r'\b(\w++)=(?:"((?:[^"\\]|\\.)*+)"|(\S+))')
_OWN_RECORD: Final = re.compile(
    r"(?P<owner>(?:\\.|[^\s\\])*+)\s++(?P<ttl>(?:(?:\d\w*+|IN)\s++){0,2})"
    r"(?P<kind>(?:AWS|AZURE)\s++ALIAS|ANAME|APP|FWD|(?:A|AAAA|CNAME)(?=\s*+$))(?P<data>\s.*|)",
    re.IGNORECASE,
)
"""Matches a record of a hoster's own type, or one without data."""
_AZURE_RECORD_SET: Final = re.compile(r"/dnszones/([^/]+)/(?:A|AAAA|CNAME)/([^/]+)$", re.IGNORECASE)
_HINTS: Final = {
    "APP": "Use POOL or views instead.",
    "FWD": "Names that this zone lacks now get NXDOMAIN; configure forwarding in the resolver.",
}


def read_dialect(
    dialect: Dialect,
    path: str,
    text: str,
    zone_dir: str,
    names: ZoneNaming,
    limits: ZoneLimits,
    allowance: ReadBudget,
) -> ZoneContents:
    """Return the zone in *text*. Raises InputError as `read_master_file` does."""

    def read(first_pass: ZoneContents | None) -> ZoneContents:
        reader = _DialectReader(dialect, zone_dir, names, allowance, first_pass)
        reader.read(path, text)
        return reader.finish(path, limits)

    zone = read(None)
    omits_dots = dialect in (Dialect.AZURE, Dialect.CLOUDFLARE)
    return read(zone) if omits_dots or has_names_without_dots(zone.origin, zone.nodes) else zone


class _DialectReader(MasterFileReader):
    """A master file reader that also parses hosters' proprietary record types, and the attributes
    that they put into comments."""

    draft: ExportBuilder

    def __init__(
        self,
        dialect: Dialect,
        zone_dir: str,
        names: ZoneNaming,
        allowance: ReadBudget,
        first_pass: ZoneContents | None,
    ) -> None:
        draft = ExportBuilder(allowance)
        super().__init__(
            draft, (zone_dir, None), names, allowance, keeps_lua=False, first_pass=first_pass
        )
        self._dialect = dialect
        self._comments: dict[str, str] = {}
        """The comments after records, by ``file:line``."""
        self._has_automatic_ttl = False

    def read(self, path: str, text: str) -> None:
        for number, line in enumerate(lines_of(text), 1):
            if ";" in line and (found := _COMMENT.match(line)):
                self._comments[f"{path}:{number}"] = found[1].strip()
        is_octal = self._dialect is Dialect.ROUTE_53
        super().read(path, with_decimal_escapes(text) if is_octal else text)

    def name_of(self, word: str, text: str) -> bytes:
        name = super().name_of(word, text)
        # Azure's portal writes $ORIGIN without the final dot.
        is_zone = text.strip() != "@" and spell_name(text.strip()).lower() == self.configured
        return spell_name(text.strip()) if is_zone else name

    def record(self, line: str, place: int) -> None:
        found = _OWN_RECORD.fullmatch(line)
        if found is None:
            super().record(line, place)
            return
        self.find_origin(place)
        if found["owner"]:
            self.state.owner = self.find_owner(found["owner"], A, place)
        if self.state.owner is None:
            raise ParseError("the line starts with a blank, but there is no owner name before it")
        ttl_s = parse_fields(f"{found['ttl']} ALIAS")[0]
        ttl_s = self.implied_ttl_s() if ttl_s is None else ttl_s
        alias = ExportedRecord(self.state.owner, A, ttl_s, b"", place, is_alias=True)
        self._read_own_record(alias, " ".join(found["kind"].upper().split()), found["data"].split())

    def _read_own_record(self, alias: ExportedRecord, kind: str, fields: list[str]) -> None:
        """Parse the data *fields* of a record of the hoster-specific type *kind*, and collect it as
        an alias at the owner of *alias*. Warn if it can't be imported."""
        origin, subject = self.state.origin, f"{name_text(alias.owner)} {kind}"
        match kind, fields:
            case "ANAME", [target]:
                self._collect(replace(alias, rdata=spell_name(target, origin)))
            case "AWS ALIAS", [rrtype, target, zone_id, *_]:
                name = spell_name(target, origin if zone_id == "$self" else None)
                alias = replace(alias, ttl_s=ROUTE_53_ALIAS_TTL_S)
                self._collect(replace(alias, rrtype=parse_type(rrtype), rdata=name))
            case "AZURE ALIAS", [rrtype, resource] if found := _AZURE_RECORD_SET.search(resource):
                name = spell_name(found[2], spell_name(found[1]))
                self._collect(replace(alias, rrtype=parse_type(rrtype), rdata=name))
            case "AZURE ALIAS", [_, resource]:
                what = f"{subject} is left out: the export has no host name for {resource}."
                hint = f"Look it up in Azure, then run ADD: {name_text(alias.owner)} ALIAS HOST"
                self.draft.warn(alias.place, f"{what} {hint}")
            case "APP" | "FWD", _:
                what = f"{subject} only works on Technitium, and is left out."
                self.draft.warn(alias.place, f"{what} {_HINTS[kind]}")
            case _, [] if self._dialect is Dialect.AZURE:
                self.draft.warn(alias.place, f"{subject} is an empty record set, and is left out.")
            case _:
                raise ParseError(f"{subject} has the wrong number of data fields")

    def add(self, owner: bytes, rrtype: int, ttl_s: int, rdata: bytes, place: int) -> None:
        self._collect(ExportedRecord(owner, rrtype, ttl_s, rdata, place))

    def _collect(self, record: ExportedRecord) -> None:
        comment = self._comments.get(self.draft.where(record.place), "")
        if self._dialect is Dialect.CLOUDFLARE:
            record = self._from_cloudflare(record, comment.partition("cf_tags=")[2])
        elif comment.startswith("AWS routing="):
            record = replace(record, routing=_parse_routing(comment))
        self.draft.collect(record)

    def _from_cloudflare(self, record: ExportedRecord, tags: str) -> ExportedRecord:
        if record.ttl_s == 1:
            record = replace(record, ttl_s=AUTOMATIC_TTL_S)
            if not self._has_automatic_ttl:
                self._has_automatic_ttl = True
                what = f'Cloudflare\'s TTL 1 means "automatic"; it becomes {AUTOMATIC_TTL_S}'
                self.draft.warn(record.place, f"{what} in the whole file.")
        is_proxied = "cf-proxied:true" in tags
        if service := _cloudflare_service(record, is_proxied=is_proxied):
            self.draft.warn(
                record.place,
                f"{record.subject} will stop working: {record.value} is a placeholder for "
                f"{service}, which works only through Cloudflare's proxy. Point the name to a "
                "server of your own before you switch, or leave the zone at Cloudflare.",
            )
        elif is_proxied:
            what = f"{record.subject} was proxied by Cloudflare; clients now connect directly to"
            self.draft.warn(record.place, f"{what} {record.value}")
        if record.rrtype == CNAME and "cf-flatten-cname" in tags:
            return replace(record, rrtype=A, is_alias=True)
        return record


def _cloudflare_service(record: ExportedRecord, *, is_proxied: bool) -> str:
    """Return the service for which *record* is a placeholder, or '' if it leads to a server."""
    if record.rrtype == CNAME:
        target = record.value.lower()
        if ".cfargotunnel.com." in target:
            return "a Tunnel"
        if is_proxied and target.endswith((".workers.dev.", ".r2.dev.")):
            return "a Worker or an R2 bucket"
    elif is_proxied and record.rrtype in (A, AAAA) and _NO_ORIGIN.fullmatch(record.value):
        return "a Worker or a redirect"
    return ""


def _parse_routing(comment: str) -> Routing:
    """Parse a comment of cli53, such as ``AWS routing="WEIGHTED" weight=3 identifier="blue"``."""
    options = {key: quoted or plain for key, quoted, plain in _OPTION.findall(comment)}
    weight = options.get("weight")
    if weight is not None and not re.fullmatch(r"[0-9]{1,3}", weight):
        raise ParseError(f'a weight is a number from 0 to 255, not "{weight[:40]}"')
    return Routing(
        options.get("routing", "unknown").lower(),
        options.get("identifier", ""),
        None if weight is None else int(weight),
        is_backup=options.get("failover", "").upper() == "SECONDARY",
        is_default=options.get("countryCode") == "*",
    )
