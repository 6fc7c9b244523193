"""The JSON objects of the HTTP interface; the OpenAPI document is made from them."""

from typing import Annotated, Any, Literal

import msgspec
from msgspec import UNSET, Meta, Struct, UnsetType

from dns_node.config.views_section import VIEW_NAME
from dns_node.diagnostics.messages import Message, Severity, page_text

Ttl = Annotated[int, Meta(ge=0, le=2**31 - 1, description="seconds")]
Number = Annotated[int, Meta(ge=0, le=2**62)]
Limit = Annotated[int, Meta(ge=1, le=1000)]
ViewName = Annotated[str, Meta(pattern=f"^{VIEW_NAME}$", description="the name of a view")]


RECORDS_MAX = 5000
"""Maximum number of records per RRset in one edit. If the RRset size limit is raised, add larger
sets in parts."""


class RecordSet(Struct):
    """All records of one type at one name; *records* are in zone file format.

    The following fields are present only where they apply. In a view, *state* says whether the
    records are the view's `own`, come from the `base` zone, or are `hidden`. A hidden set lists the
    base zone's records, if any, and the type `ANY` means that the whole name is hidden. Outside a
    view, *views* lists the views that override or hide these records. *pool* is true if a pool
    selects these addresses. *comment* is the users' comment on records of the base zone. *disabled*
    lists records that are stored but not served.

    *display_name* and *display* are the name and records in Unicode, and *fields* splits each
    record into form fields. Each is omitted if it adds nothing to the plain text.
    """

    name: str
    type: str
    ttl: int
    records: list[str]
    zone: str
    state: Literal["own", "base", "hidden"] | UnsetType = UNSET
    views: list[str] | UnsetType = UNSET
    pool: bool | UnsetType = UNSET
    comment: str | UnsetType = UNSET
    disabled: list[str] | UnsetType = UNSET
    display_name: str | UnsetType = UNSET
    display: list[str] | UnsetType = UNSET
    fields: list[list[str]] | UnsetType = UNSET


class Records(Struct, forbid_unknown_fields=True):
    """The new records of an RRset. Without *ttl*, the existing TTL is kept, or the default is
    used."""

    records: Annotated[list[str], Meta(min_length=1)]
    ttl: Ttl | None = None


class Sender(Struct):
    """The DirectAdmin user *username* on the server *hostname*, which logs in here as *account*."""

    account: str
    hostname: str
    username: str


class ZoneGrants(Struct):
    """A zone's metadata from the PowerDNS API, which applies after a client's own rules.

    A transfer needs a listed address or a listed key. An update needs a listed address, and with
    *update_needs_key* also a listed key. Deleted keys are left out.
    """

    transfer_from: list[str]
    transfer_keys: list[str]
    update_from: list[str]
    update_keys: list[str]
    update_needs_key: bool
    notify: list[str]


class SecondaryZoneState(Struct):
    """Where a secondary zone comes from, and its last check as the responding node knows it.

    *catalog* is the catalog that lists the zone, if the account may read it; the *primaries*, *key*
    and *tls* are then those of the catalog. *is_transferred* is false until the first transfer.
    *checked_at_ms* is the Unix time at which a primary last confirmed the zone, and *problem* says
    why the last check failed. If *is_expired*, the zone is not served. If *is_in_file*, the
    node's configuration file has the primaries, so requests can't change them. *version* is that of
    the primaries, key and TLS, for `If-Match`.
    """

    primaries: list[str]
    key: str | None
    tls: str | None
    catalog: str | None
    is_catalog: bool
    is_transferred: bool
    checked_at_ms: int | None
    next_check_at_ms: int | None
    problem: str
    is_expired: bool
    is_in_file: bool = False
    version: str = ""


class Zone(Struct):
    """Summary of a zone; *records* is the number of records.

    *source* is `file` for a zone file, otherwise the interface that created the zone, such as
    `http` or `console`. Accounts that may read everything also get *file*, the path of the zone
    file, and *sender*, the zone's owner if the source is `directadmin`. *changed_at_ms* is the Unix
    time of the last change, if it is still in the history.

    The other fields are present only where they apply: *views* lists the views that differ from the
    base zone, *private_to* the views to which the zone is restricted, and *pools* counts its pools.
    *signed* is true if the zone has signatures, and *display_name* is its name in Unicode.
    *grants* is given only for a single zone, to accounts that may read everything.
    *suspended* is true if the zone is not served. If that is because its file is no longer listed,
    accounts that may read everything get the path as *unlisted_file*. A single zone whose TTLs are
    lowered has *old_ttls_expire_at_ms*, the Unix time by which the old TTLs have run out of caches.
    A secondary zone has *secondary*, and is listed with serial 0 until it has records.
    """

    name: str
    serial: int
    records: int
    source: str
    file: str | None = None
    changed_at_ms: int | None = None
    sender: Sender | None = None
    views: list[str] | UnsetType = UNSET
    private_to: list[str] | UnsetType = UNSET
    pools: int | UnsetType = UNSET
    signed: bool | UnsetType = UNSET
    display_name: str | UnsetType = UNSET
    grants: ZoneGrants | UnsetType = UNSET
    suspended: bool | UnsetType = UNSET
    old_ttls_expire_at_ms: int | UnsetType = UNSET
    unlisted_file: str | UnsetType = UNSET
    secondary: SecondaryZoneState | UnsetType = UNSET


class Zones(Struct):
    """A page of zones; *next* is the `after` of the following page. With `lists=false`,
    *lists_left_out* counts the block lists that are on none of the pages."""

    zones: list[Zone]
    next: str | None = None
    lists_left_out: int | UnsetType = UNSET


class RecordSets(Struct):
    """A page of RRsets in canonical order; *next* is the `after` of the following page. When one
    base zone is listed, *views* names any views that differ from it."""

    rrsets: list[RecordSet]
    next: str | None = None
    views: list[str] | UnsetType = UNSET


class NewZone(Struct, forbid_unknown_fields=True):
    """A zone to create, either from the text of a zone *file* or from a *template* in the setting
    `zone_templates`. With neither, the template `default` is used if it exists. If the template has
    no NS records, *name_servers* supplies them.

    With *delegate*, the same change delegates the zone from the zone above it, and moves the
    records that it would hide there into it.
    """

    name: str
    file: str | None = None
    template: str | None = None
    name_servers: Annotated[list[str], Meta(max_length=20)] = []
    delegate: bool = False


class Add(Struct, forbid_unknown_fields=True, tag_field="do", tag="add"):
    """Add records to the RRset of *type* at *name*.

    *zone* selects the zone to change, even if a closer zone encloses the name. *view* changes that
    view's own records, which override the base zone's records of that type. Both also apply to
    `remove` and `replace`.
    """

    name: str
    type: str
    records: Annotated[list[str], Meta(min_length=1)]
    ttl: Ttl | None = None
    zone: str | None = None
    view: ViewName | None = None


class Remove(Struct, forbid_unknown_fields=True, tag_field="do", tag="remove"):
    """Remove the listed *records*, or by default all records of *type*; the type `ANY` means every
    type. In a *view*, removing all records also cancels a `hide`."""

    name: str
    type: str
    records: list[str] | None = None
    zone: str | None = None
    view: ViewName | None = None


class Replace(Struct, forbid_unknown_fields=True, tag_field="do", tag="replace"):
    """Replace all records of *type* at *name* with *records*.

    *disabled* replaces the list of records that are stored but not served; *records* may then be
    empty. If *disabled* is omitted, the disabled records are unchanged.
    """

    name: str
    type: str
    records: list[str]
    ttl: Ttl | None = None
    zone: str | None = None
    view: ViewName | None = None
    disabled: list[str] | None = None


class Hide(Struct, forbid_unknown_fields=True, tag_field="do", tag="hide"):
    """Hide all current and future base zone records of *type* at *name* from *view*; the type `ANY`
    hides the whole name."""

    name: str
    view: ViewName
    type: str = "ANY"
    zone: str | None = None


class Comment(Struct, forbid_unknown_fields=True, tag_field="do", tag="comment"):
    """Set the comment on the records of *type* at *name*; an empty *text* removes it. The comment
    is never served over DNS, and is deleted together with the records."""

    name: str
    type: str
    text: Annotated[str, Meta(max_length=10_000)]
    zone: str | None = None


class ReplaceMembers(Struct, forbid_unknown_fields=True, tag_field="do", tag="replace-members"):
    """Give members of the pool at *name* other *addresses*, as a map from old to new. They keep
    their other values. A member whose new address is in the pool already is removed."""

    name: str
    addresses: Annotated[dict[str, str], Meta(min_length=1, max_length=1000)]


class Drop(Struct, forbid_unknown_fields=True, tag_field="do", tag="drop"):
    """Delete a whole zone."""

    zone: str


class SetKey(Struct, forbid_unknown_fields=True, tag_field="do", tag="set-key"):
    """Set a key of the key-value store."""

    key: Annotated[str, Meta(min_length=1)]
    value: str


class DeleteKey(Struct, forbid_unknown_fields=True, tag_field="do", tag="delete-key"):
    """Delete a key of the key-value store."""

    key: Annotated[str, Meta(min_length=1)]


class SetSetting(Struct, forbid_unknown_fields=True, tag_field="do", tag="set-setting"):
    """Change a setting of the whole cluster; null restores its default. For `devices` and `views`,
    *renamed* maps old names to new ones, so that these keep their rules and records."""

    name: str
    value: msgspec.Raw
    renamed: dict[str, str] | None = None


Edit = (
    Add
    | Remove
    | Replace
    | Hide
    | Comment
    | ReplaceMembers
    | Drop
    | SetKey
    | DeleteKey
    | SetSetting
)


class SerialIs(Struct, forbid_unknown_fields=True, tag_field="if", tag="serial"):
    """Make the change only if *zone* has this serial."""

    zone: str
    serial: Annotated[int, Meta(ge=0, le=2**32 - 1)]


class RecordsAre(Struct, forbid_unknown_fields=True, tag_field="if", tag="records"):
    """Make the change only if the records of *type* at *name* equal *records*; an empty list
    requires that there are none. *zone* defaults to the zone that holds the name. With *view*, that
    view's own records are compared. The serial of a SOA record is ignored.

    *ttl*, *comment* and *disabled* must also match, if given. *hidden* states whether the view must
    be hiding these records or their whole name.
    """

    name: str
    type: str
    records: list[str]
    zone: str | None = None
    view: ViewName | None = None
    ttl: Ttl | None = None
    comment: str | None = None
    disabled: list[str] | None = None
    hidden: bool | None = None


class SettingIs(Struct, forbid_unknown_fields=True, tag_field="if", tag="setting"):
    """Make the change only if the cluster setting *name* has this *value*."""

    name: str
    value: Any


class ChangeOptions(Struct, forbid_unknown_fields=True, kw_only=True):
    """Options for a change.

    *force* allows destructive changes: removing many records or a zone's signatures, or hiding
    names that other servers serve. With *name_only*, a zone created automatically for a new name
    covers only that name. *wait* delays the reply until the change is served by this node, by a
    majority, or by all reachable nodes. *note* is recorded in the history.
    """

    if_revision: Number | None = None
    dry_run: bool = False
    force: bool = False
    name_only: bool = False
    wait: Literal["node", "quorum", "all"] = "node"
    note: Annotated[str, Meta(max_length=500)] = ""


class ViewOptions(ChangeOptions, kw_only=True):
    """Options for a change, and the *view* to change; the default is the base zone."""

    view: ViewName | None = None


class TimedOptions(ChangeOptions, kw_only=True):
    """Options for a change of records. It begins *at* a time such as `2027-01-31T18:00:00Z`, by
    default at once. With *until* or *duration_s*, it is reversed at the end."""

    at: Annotated[str, Meta(max_length=80)] | None = None
    until: Annotated[str, Meta(max_length=80)] | None = None
    duration_s: Annotated[int, Meta(ge=1, le=2**31 - 1)] | None = None


class RecordOptions(TimedOptions, kw_only=True):
    """Options for a change of records, and the *view* to change; the default is the base zone."""

    view: ViewName | None = None


class Change(TimedOptions, kw_only=True):
    """A list of edits, in any number of zones, that are applied atomically."""

    changes: Annotated[list[Edit], Meta(min_length=1, max_length=5000)]
    preconditions: list[SerialIs | RecordsAre | SettingIs] = []


class ZoneSerial(Struct):
    """A zone that changed, and its serial; null: the zone is gone."""

    name: str
    serial: int | None


class Extent(Struct):
    """The size of a change.

    *records_added* counts records added to existing zones, and *records_created* the records of new
    zones. *records_removed* includes the records of deleted zones. A TTL change counts as a removal
    and an addition. *records_changed* is the number of removed records that are replaced by another
    of the same name and type. The views' own records are counted too. *first* lists the first
    affected records, prefixed with `-` if removed and `+` if added.

    Present only if nonzero: *hidden* and *unhidden* count the names and types that views start and
    stop hiding, and *pools* counts the pools created, deleted or changed.
    """

    zones_created: int
    zones_deleted: int
    records_added: int
    records_removed: int
    records_changed: int = 0
    records_created: int = 0
    first: list[str] = []
    hidden: int | UnsetType = UNSET
    unhidden: int | UnsetType = UNSET
    pools: int | UnsetType = UNSET


class MessageItem(Struct):
    """A message. Programs can match on its *code*. *text* is for people, and names no console
    commands. *change* is the position of the edit that it is about, from 1, or else 0. *where*,
    if present, is the place of a problem, such as a line of a file or the title of a setting.
    *path* then leads to the value in that setting, as in `views.0.networks`."""

    code: str
    severity: Severity
    text: str
    change: int = 0
    where: str | UnsetType = UNSET
    path: str | UnsetType = UNSET

    @classmethod
    def of(cls, message: Message) -> MessageItem:
        """Return the API form of *message*."""
        return cls(message.code, message.severity, page_text(message), message.change)


class Changed(Struct):
    """The result of a successful change; *changed* is false if there was nothing to do. *revision*
    is the store's revision afterwards. *extent*, if known, is the size of a dry run or of a zone
    file import. *replaced*, if present, has lines for people that say what the change removed or
    replaced, apart from the records in *extent*. *messages*, if present, are the notes and
    warnings, and *notes* has each of them as the console prints it.

    If the request waited for other members, *visible_on*, *not_visible_on* and *unreachable* list
    them, and *answers_changed* says whether any served records changed. *scheduled*, if present, is
    the id of the pending change that the request has made.

    A temporary change of blocking that holds only on a node without a majority has the revision 0.
    """

    revision: int
    changed: bool
    zones: list[ZoneSerial] = []
    notes: list[str] = []
    visible_on: list[str] | None = None
    not_visible_on: list[str] = []
    unreachable: list[str] = []
    extent: Extent | None = None
    answers_changed: bool | UnsetType = UNSET
    replaced: list[str] | UnsetType = UNSET
    messages: list[MessageItem] | UnsetType = UNSET
    scheduled: str | UnsetType = UNSET

    def add(self, *added: Message) -> None:
        """Append notes and warnings."""
        if added:
            self.notes += map(str, added)
            self.messages = [*(self.messages or ()), *map(MessageItem.of, added)]


class Reach(Struct):
    """The members that serve a revision, those that do not serve it yet, and those that are
    unreachable."""

    visible_on: list[str]
    not_visible_on: list[str]
    unreachable: list[str]


class NameServers(Struct):
    """The name servers to suggest for a new zone. *chosen* is true if they come from the settings
    or from other zones; otherwise the list is a guess or empty."""

    name_servers: list[str]
    chosen: bool


class Revision(Struct):
    """One change in the history: who made it, when (Unix time in ms), through which interface
    (*door*), and what it changed. *automatic* is true if it came by DNS UPDATE, or if the
    node made it by itself, for example for a pool or for signing.

    *settings* names the changed settings, and *affects* has `keys`, `pools` or `views` if their
    data changed; each is omitted if it is empty. *display_actor* is *actor* as people write it, if
    that differs.

    Listings add three fields: *description*, a readable version of *text* in Unicode; *partial*,
    true if a filter omitted part of the change; and *undoable*, false if an undo would be rejected.
    They also add `lists` to *affects* if an uploaded list changed.
    """

    revision: int
    at_ms: int
    door: str
    actor: str
    node: str
    note: str
    zones: list[str]
    text: list[str]
    automatic: bool = False
    description: list[str] | UnsetType = UNSET
    partial: bool | UnsetType = UNSET
    undoable: bool | UnsetType = UNSET
    settings: list[str] | UnsetType = UNSET
    display_actor: str | UnsetType = UNSET
    affects: list[str] | UnsetType = UNSET


class Revisions(Struct):
    """A page of changes, newest first; *next* is the `before` of the following page."""

    revisions: list[Revision]
    next: int | None = None


class NewText(Struct, forbid_unknown_fields=True):
    """The new value of a key."""

    value: str


class JoinToken(Struct):
    """A token for joining the cluster through the address `member`. The token cannot be retrieved
    later. `expires_at_ms` is 0 if it is valid until revoked.

    A single-use token comes with an unused node `id` and the `command` that starts the new node.
    Unless `member` is a loopback address, replace ADDRESS in the command with the new machine's
    address.
    """

    token: str
    expires_at_ms: int
    member: str
    id: str | None = None
    command: str | None = None


class Credentials(Struct):
    """An account, with its new token or TSIG key (`ALGORITHM:NAME:BASE64`) if one was created.
    These secrets cannot be retrieved later. *version* is the account's version after the change."""

    name: str
    token: str | None
    rules: list[str]
    tsig: str | None = None
    warnings: list[str] = []
    messages: list[MessageItem] | UnsetType = UNSET
    version: str = ""


class ProblemItem(Struct):
    """One problem. *pointer* (RFC 6901) locates it in the request, and *cure* suggests a fix.
    *message*, if present, has *detail* and *cure* without console commands."""

    detail: str
    pointer: str = ""
    cure: str = ""
    message: MessageItem | UnsetType = UNSET


class ProblemDocument(Struct):
    """Why a request failed (RFC 9457). If *operation* is set, the outcome is unknown and the change
    may still be applied; repeat the request with the same Idempotency-Key to find out."""

    title: str
    status: int
    detail: str
    problems: list[ProblemItem] = msgspec.field(default_factory=list)
    operation: str | None = None
