"""The messages that the log, outcomes and history rows hold as text, and their only decoder.

Members of different releases compare these lines, so their wording is part of the storage format.
Each entry has a template, and may continue with the console's hint and the page's hint. A line that
is not listed here is shown only to accounts that may read everything.
"""

import re
from collections.abc import Iterable
from enum import Enum
from functools import cached_property
from typing import Final

from dns_node.diagnostics.messages import (
    WARNING_PREFIX,
    Hint,
    Kind,
    Message,
    Severity,
    Value,
    fill,
    join_hint,
    split_template,
    warning_line,
)

UNLISTED: Final = "other"
"""The code of a line that has no entry."""
_PATTERNS: Final[dict[str, str]] = {
    Kind.NUMBER: r"\d+",
    Kind.WORD: r"\S*",
    Kind.NAME: r"\S*\.",
    Kind.FOUND: r"\S*\.",
}


class Wording(Enum):
    """The wording of a stored line. The member's name is the code of the message."""

    def __init__(self, template: str, console_hint: str = "", page_hint: str = ""):
        self._template, self._hints = template, (console_hint, page_hint)
        self._line = join_hint(template, console_hint)
        self.code = self.name.lower()

    def line(self, *values: Value) -> str:
        """Return the line to store. *values* are in the order of the template."""
        text = fill(self._line, self._by_name(values))
        return warning_line(text) if isinstance(self, StoredWarning) else text

    def message(self, *values: Value) -> Message:
        """Return the message with *values*, which are in the order of the template."""
        named = self._by_name(values)
        hint = Hint(*(fill(each, named) for each in self._hints))
        severity = _SEVERITIES.get(type(self), Severity.NOTE)
        return Message(
            self.code,
            severity,
            self._template,
            tuple(named.items()),
            hint,
            _FALLBACKS.get(self, ""),
        )

    def parse(self, line: str) -> tuple[str, ...] | None:
        """Return the values in *line*, or None if it has another wording."""
        found = self._pattern.fullmatch(line)
        return found.groups() if found else None

    def _by_name(self, values: Iterable[Value]) -> dict[str, Value]:
        names = dict.fromkeys(name for _, name, _ in split_template(self._line) if name)
        return dict(zip(names, values, strict=True))

    @cached_property
    def _pattern(self) -> re.Pattern[str]:
        pattern, seen = "", set()
        for text, name, kind in split_template(self._line):
            pattern += re.escape(text)
            if name in seen:
                pattern += f"(?P={name})"
            elif name:
                pattern += f"(?P<{name}>{_PATTERNS.get(kind, '.*?')})"
                seen.add(name)
        return re.compile(pattern, re.DOTALL)


class Reason(Wording):
    """Why a command was rejected."""

    TOO_NEW = (
        "NOT YET: the change needs schema {needed:number}, and the cluster is at {schema:number} "
        "until every member runs a release that reads it. The change was not made."
    )
    TOO_MUCH_WORK = (
        "the change reads too many records: all other changes would have to wait for it. Make it "
        "in several smaller ones."
    )
    EMPTY = "the command is empty"
    NOT_A_VOTER = (
        "node {node:word} is {role:public}, and members, join tokens, keys, accounts, settings and "
        "pools with checks are changed on a voter. Do it on one of these nodes: {voters:public}."
    )
    SIGNED_BY_VOTERS = (
        "{zone:name} is signed by the voters. Change it on one of these nodes: {voters:public}."
    )
    BAD_DATA = "{operation:word}: {owner:name} {type:word}: the record data are malformed"

    REVISION_DIFFERS = "if-revision={expected:number}, but the store is at {revision:number}"
    SERIAL_DIFFERS = "zone {zone:name} has serial {serial:number}, not {expected:number}"
    SERIAL_CONFLICT = (
        "zone {zone:name} has changed since: its serial is {serial:number}, not {expected:number}"
    )
    ZONE_APPEARED = "zone {zone:name} exists by now"
    ZONE_GONE = "zone {zone:name} is gone by now"
    ZONE_REPLACED = "zone {zone:name} was published again since"
    OTHER_ZONE = "{owner:name} belongs to another zone by now"
    SIGNING_CHANGED = "the zone of {owner:name} is {state:public} signed"
    RRSET_CONFLICT = "{owner:name} {type:word} is {now:data} by now, not {expected:data}"
    VIEW_CONFLICT = "{owner:name} {type:word} is {now:data} in the view {view:data} by now"
    VIEW_CHANGED = "{owner:name} has changed in the view {view:word} since"
    POOL_CHANGED = "the pool {owner:name} has changed since"
    KEY_CONFLICT = "key {key:key} is {now:key} by now, not {expected:key}"
    SETTING_CHANGED = "setting {setting:word} has changed meanwhile"
    SETTING_CONFLICT = "setting {setting:word} is {now} by now, not {expected}"
    RIGHTS_CHANGED = "the rights of {account:word} have changed meanwhile"

    KEY_TOO_LONG = "a key has 1 to {limit:number} octets, not {size:number}"
    VALUE_TOO_LONG = "the value is longer than {limit:number} octets"
    BAD_COMMENT = "no comment on {owner:name} {type:word}: {why:public}."
    NO_ZONE = "there is no zone {zone:name}"
    NOT_IN_ZONE = "{owner:name} is not in {zone:name}"
    NOT_IN_NAMED_ZONE = "{owner:name} is in no zone {zone:name}"
    NO_ZONE_FOR_NAME = (
        "{owner:name} lies in no zone of this cluster, and none may be created for it. Load a zone "
        "file with a SOA for the zone that you mean."
    )
    NO_ZONE_FOR_VIEW = (
        "{owner:name} lies in no zone of this cluster, and a view only differs from one. Create "
        "the zone first."
    )
    NO_SOA = "{zone:name} has no SOA record; a zone needs one (RFC 1035 section 5.2)."
    NO_NS = (
        "{zone:name} has no NS record left at its apex; a zone needs one (RFC 1035 section 5.2). "
        "Add another first."
    )
    NO_NS_IN_VIEW = "{zone:name} needs NS records in each view (RFC 1035 section 5.2)."
    SOA_REMOVAL = (
        "the SOA of {zone:name} can't be removed from the zone",
        "; DROP {zone} removes the zone, REPLACE changes its SOA.",
        ". Edit it, or delete the whole zone.",
    )
    CNAME_CONFLICT = (
        "{owner:name} has a CNAME and {article:word} {other:word} record; a CNAME must stand alone "
        "(RFC 1034 section 3.6.2). Remove one of them."
    )
    CNAME_AT_POOL = (
        f"{CNAME_CONFLICT} The addresses are those of a pool",
        ": first write POOL {owner} remove",
        ": first remove the pool.",
    )
    DNAME_WITH_NS = (
        "{owner:name} has DNAME and NS records; they may meet at a zone's apex only (RFC 6672 "
        "section 2.3). Remove one of them."
    )
    BELOW_DNAME = (
        "{below:found} lies below the DNAME at {owner:name}, where nothing may be (RFC 6672 "
        "section 2.4). Remove one of them."
    )
    BELOW_DNAME_OF_VIEW = (
        "{below:found} would lie below the DNAME at {owner:name}, where nothing may be (RFC 6672 "
        "section 2.4)."
    )
    TOO_MANY_TYPES = (
        "{owner:name} has {count:number} types; at most {limit:number} are allowed. To allow more, "
        "raise the cluster setting {setting:word}."
    )
    TOO_MANY_RECORDS = (
        "more than {limit:number} {type:word} records would be at one name; no message holds them."
    )
    TOO_MANY_VIEWS = "{zone:name} may have records for {limit:number} views at most."
    VIEWS_TOO_LARGE = (
        "the views and pools of {zone:name} may differ from it in {limit:word} names together. Put "
        "the names into a zone that only their view may ask."
    )
    HAS_OVERLAYS = (
        "{zone:name} has pools, or records for views, which a zone that is {why:public} can't "
        "have. Remove them first."
    )
    NO_OVERLAYS = "{zone:name} is {why:public}, so it can have neither pools nor records for views."
    INVALID_RRSET = "{owner:name} {type:word}: {rule:public}"
    INVALID_NAME = "{owner:name}: {rule:public}"

    SECONDARY_ZONE = (
        "zone {zone:name} belongs to {source}, and is changed there.",
        "ZONE primaries {zone} none makes it a zone of this cluster.",
        "To make it a zone of this cluster, remove its primaries.",
    )
    SECONDARY_ZONE_BEFORE_20 = (
        "zone {zone:name} belongs to {source}, and is changed there. To make it a zone of this "
        "cluster, take it out of that list first."
    )
    OTHER_OWNER = (
        "zone {zone:name} belongs to {source:sender}; to hand it over, delete it there",
        "or run DROP {zone}",
        "or here.",
    )
    SIGNED_ELSEWHERE = (
        "{zone:name} was signed elsewhere, and a change made here would not be signed. Change it "
        "where it is signed, then load the new file",
        "; or add force to remove the signatures.",
        ".",
    )
    STALE_SIGNED = (
        "{zone:name} is signed, so that its serial can't be raised here, and the changed contents "
        "have serial {serial:number}, which is not higher than {published:number}, the published "
        "one. Sign the zone again with a higher serial."
    )
    NOT_DELEGATED = (
        "{child:name} is a name in {zone:name}, which is signed and does not delegate it. First "
        "name its name servers there",
        ": ADD: {child} NS SERVER",
        "in NS records.",
    )
    NOT_DELEGATED_ELSEWHERE = (
        "{child:name} is a name in {zone:name}, which is signed and does not delegate it. Add NS "
        "records for {child:name} where {zone:name} is signed, and load that first",
        "; or add force to remove the signatures of {zone}.",
        ".",
    )
    FILE_ZONE_EXISTS = (
        "the zone {zone:name} exists by now",
        "; say LOAD {path} merge to add to it, or LOAD {path} replace to make it exactly the file.",
        ".",
    )
    STAGED_ZONE_EXISTS = "the zone {zone:name} exists by now", "; say LOAD {path} replace.", "."
    FILE_ZONE_DROPPED = (
        "the zone {zone:name} was dropped",
        "; say LOAD {path} to bring it back.",
        ".",
    )
    FILE_NOT_KNOWN = (
        "{path}: its last import is not known",
        "; say LOAD {path} merge or replace.",
        ".",
    )
    FILE_SIGNED = "{path}: a signed zone is taken whole", "; say LOAD {path} replace.", "."
    FILE_RELOADED = "{path}: another reload of this file came between", "; RELOAD it again.", "."
    KEYS_LOST = (
        "the keys that signed {zone:name} here are lost. To have it copied as it is there:",
        "take it out of transfers.secondaries, run DROP {zone}, and list it again.",
        "delete the zone, and add it again.",
    )


class Note(Wording):
    """Remarks on a command that was applied."""

    SETTING_EXISTS = "exists already: setting {setting:public}"
    EXISTS = "exists already: {what:public}"
    ONLY_IN_BASE = (
        "not there: {what:public} among the own records of the view {view:word}",
        "; HIDE hides what the base zone has",
    )
    NOT_THERE = "not there: {what:public}"
    MORE_LINES = "and more than these {limit:number}"
    TTL_CHANGED = "the TTL of {owner:name} {type:word} is now {ttl:number}, was {old:data}"
    SERIAL_IGNORED = (
        "serial {wish:number} is ignored: the zone has {serial:number} already, and serials only "
        "rise"
    )
    ZONE_CREATED = "zone {zone:name} created (SOA, NS from the configuration)"
    ZONE_VANISHED = "zone {zone:name} vanished with its last record"
    STILL_SERVED = (
        "zone {zone:name} is still served: {files}. Take that out too",
        ", or say DROP {zone}",
        ", or delete the zone.",
    )
    VIEW_HAS_BASE = "the view {view:word} has the base zone's {what:public} again"
    VIEW_KEEPS_BASE = "the view {view:word} still has the base zone's {owner:name} {type:word}"
    VIEW_MISSES = (
        "the view {view:view} does not get the change of {owner:name} {type:public}: it has "
        "records of its own there, or hides these"
    )
    COMMENT_IGNORED = (
        "a comment can't make a record automatic",
        "; REVERSE ZONE on adopt does that",
    )

    # Features write the following into a command, after checking what its author may read.
    FILE_UNLISTED = (
        "zone {zone:name} is suspended, and keeps its data. List its file again",
        ", or run ZONE resume {zone} or ZONE remove {zone}",
        ", or resume or delete the zone.",
    )
    FILE_LISTED = "zone {zone:name} is served again"
    ALIAS_DECIDES = (
        "the ALIAS record at {owner:name} determines its addresses; remove that record to set them "
        "yourself"
    )
    DS_KEPT = "the DS records of {child:name} follow its keys, and were not rolled back"
    PTR_CHANGED = "the PTR record of {address:word} {how:public}"
    MORE_PTR_CHANGED = "{count:word} more PTR records changed"
    PTR_POSTPONED = "{records:public} will be changed in a moment, in another revision"
    NO_PTR = "no PTR record from {address:word} to {owner:name}: {why:public}"
    MORE_WITHOUT_PTR = (
        "{count:word} more addresses got no PTR record",
        "; REVERSE show ZONE lists them",
    )
    PTR_BY_HAND = (
        "{records:public} set by hand will not follow address changes",
        "; to change that: {command}",
    )
    STILL_NAMED = "the setting {setting:word} still names the {kind:word} {name}"
    RULES_DROPPED = "the rules of {holder:public} for {zone:word} no longer list {child:word}"
    RULES_EXTENDED = (
        "the {rules:public} of {holder:public} for {zone:word} now also cover {child:word}"
    )
    RULES_APPLY = (
        "the rules of {holder:public} for {zone:word} now apply to the names of {child:word}"
    )
    RULE_LEFT = "{holder:public} still has a rule for the zone {zone:word}"
    RIGHTS_LEFT = (
        "{holder:public} has rights in {zone:word} that it lacks in the new zone {child:word}. If "
        "it needs them there, add the zone to its rules."
    )


class StoredWarning(Wording):
    """Warnings about a command that was applied."""

    SIGNATURES_REMOVED = (
        "{zone:name} is no longer signed: force removed its signatures and keys. Remove its DS "
        "records from the parent zone, or validating resolvers can't resolve it."
    )
    UNSIGNED_WITH_DS = (
        "{child:name} is not signed, but {zone:name} has DS records for it: validating resolvers "
        "can't resolve it. Load the signed zone, or remove the DS records."
    )
    SERIAL_RAISED = (
        "zone {zone:name} has serial {raised:number} now: serial {serial:number} of the file is "
        "not higher than {last:number}, which was published before."
    )
    SERIAL_IGNORED = (
        "serial {serial:number} is ignored, because secondary servers would see the serial of "
        "{zone:name} go back."
    )
    DIGEST_REMOVED = (
        "the ZONEMD record of {zone:name} was removed: the zone is no longer the one that it was "
        "made for."
    )
    FILE_CONFLICT = (
        "conflict: {records} was changed both in the file and in the zone. It was {before}, and is "
        "now {after}."
    )
    FILE_EDIT_HELD = (
        "conflict: {records} was changed both in the file and in the zone. It stays {served}, and "
        "the file has {wanted}.",
        "Make both agree, or see HELP ZONE for ZONE resolve.",
        "Make both agree.",
    )
    POOL_OVERRULES = "{owner:name} has a pool, {effect:public}. Change or remove the pool."
    NOT_RESTORED = (
        "the delegation was not restored.",
        "DELEGATE {child} sets it up again.",
        "Delegate the zone again.",
    )
    UNREADABLE_RULES = (
        "this change affects rules or settings that you may not read. Ask an administrator to "
        "review them."
    )


class Event(Wording):
    """The lines of a history row that code needs to recognize."""

    ZONE_FILE = "zone file {path} of node {node:word} for {zone:name}: {mode:word}"
    NEW_OWNER = "zone {zone:name} comes from {owner} now"
    FORMER_OWNER = "zone {zone:name} came from {owner} before"
    SECRET_CHANGED = "secret {name} changed"
    SIGNATURES_EXPIRED = "the renewed signatures are not kept any more"
    DETAILS_EXPIRED = "the details of this large change are not kept any more"


class Prefix(Wording):
    """What may stand before a reason or a note."""

    CHANGE = "change {number:number}: {rest}"
    WARNING = WARNING_PREFIX + "{rest}"
    VIEW = "in the view {view:word}, {rest}"


_SEVERITIES: Final = {Reason: Severity.ERROR, StoredWarning: Severity.WARNING}
_FALLBACKS: Final[dict[Wording, str]] = {
    Reason.RRSET_CONFLICT: "{owner:name} {type:word} has changed since",
    Reason.VIEW_CONFLICT: "{owner:name} {type:word} has changed since",
    Reason.KEY_CONFLICT: "a key has changed since",
    Reason.SECONDARY_ZONE: "zone {zone:name} belongs to its primary servers, and is changed there.",
    Reason.SECONDARY_ZONE_BEFORE_20: "zone {zone:name} belongs to its primary servers.",
    Note.TTL_CHANGED: "the TTL of {owner:name} {type:word} is now {ttl:number}",
}
_WITHHELD: Final = "the details are shown only to accounts that may read everything"


def parse_stored(line: str, severity: Severity = Severity.ERROR) -> Message:
    """Return the message that *line* stands for: a reason, or with another *severity*, a note."""
    if found := Prefix.CHANGE.parse(line):
        return parse_stored(found[1], severity).replace(change=int(found[0]))
    if found := Prefix.WARNING.parse(line):
        return parse_stored(found[0], Severity.WARNING)
    if found := Prefix.VIEW.parse(line):
        return in_view(found[0], parse_stored(found[1], severity))
    is_reason = severity is Severity.ERROR
    for wording in (*Reason, Note.MORE_LINES) if is_reason else (*Note, *StoredWarning):
        if (found := wording.parse(line)) is not None:
            return wording.message(*found).replace(severity=severity)
    return Message(UNLISTED, severity, "{text}", (("text", line),), fallback=_WITHHELD)


def in_view(view_name: str, message: Message) -> Message:
    """Return *message* as it applies to the view *view_name*, unless that is ''."""
    if not view_name:
        return message
    # An edit of the base zone can break a view that its author does not know, except by a CNAME.
    is_found = message.severity is Severity.ERROR and message.code != Reason.CNAME_CONFLICT.code
    template = Prefix.VIEW.line("{view:view}" if is_found else "{view:word}", message.template)
    return message.replace(template=template, arguments=(*message.arguments, ("view", view_name)))
