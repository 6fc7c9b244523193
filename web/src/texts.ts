// All texts of the page, in one place for translators.
const count = (number: number, one: string, many = `${one}s`) => `${number.toLocaleString("en")} ${number === 1 ? one : many}`;

type Extent = { zones_deleted: number; records_removed: number; records_added: number; records_changed?: number; hidden?: number; unhidden?: number; pools?: number };

const UNITS = ["B", "KiB", "MiB", "GiB", "TiB"];

function octets(number: number): string {
  const power = Math.min(UNITS.length - 1, Math.floor(Math.log2(Math.max(1, number)) / 10));
  return `${(number / 1024 ** power).toLocaleString("en", { maximumFractionDigits: power > 2 ? 1 : 0 })} ${UNITS[power]}`;
}

function duration(us: number): string {
  return us < 1000 ? `${us} µs` : `${(us / 1000).toLocaleString("en", { maximumFractionDigits: 1 })} ms`;
}

export const t = {
  screens: {
    home: "Home", zones: "Zones", activity: "Activity", resolver: "Resolver", cluster: "Cluster",
    access: "Access", settings: "Settings", views: "Views", pools: "Pools",
  },
  count, octets, duration,
  until: (time: string) => `until ${time}`, download: "Download", progress: "Progress",
  navigation: "Screens", parts: "Parts of this screen", actions: "Actions",
  save: "Save", close: "Close", cancel: "Cancel", remove: "Remove", undo: "Undo", edit: "Edit", create: "Create", copy: "Copy",
  copied: "Copied", more: "More", loading: "Loading …", nothingFound: "Nothing found.",
  theme: { label: "Appearance", system: "System", light: "Light", dark: "Dark" },
  offline: "No connection to the node. Trying again …",
  healthy: "All is well",
  problems: (number: number) => count(number, "thing needs attention", "things need attention"),
  preview: {
    extent: ({ zones_deleted: zones, records_removed: removed, records_added: added, records_changed: changed = 0 }: Extent) =>
      zones
        ? `This deletes ${count(zones, "zone")} and removes ${count(removed, "record")}.`
        : `This removes ${count(removed - changed, "record")}, adds ${(added - changed).toLocaleString("en")}, and changes ${changed.toLocaleString("en")}.`,
    layers: ({ hidden, unhidden, pools }: Extent) => [
      hidden && `Views will hide ${count(hidden, "more name or type", "more names or types")}.`,
      unhidden && `Views will no longer hide ${count(unhidden, "name or type", "names or types")}.`,
      pools && `${count(pools, "pool")} will change.`,
    ].filter((line) => typeof line === "string"),
    unknown: "This replaces the contents of a large zone.",
    zones: (names: string, more: number) => (more > 0 ? `${names} and ${more.toLocaleString("en")} more` : names),
    restorable: "You can restore deleted zones later, under “Zones”, “Deleted zones”.",
  },
  search: {
    label: "Search", hint: "Zones, names, types, values, comments", zones: "Zones", records: "Records", explain: (name: string) => `Explain how ${name} is answered`,
    select: "Select all shown", replace: "Replace the value with", apply: "Add to pending changes",
    exactly: (value: string, changed: number, of: number) =>
      changed === of
        ? `${count(of, "record set")} will change.`
        : `${changed.toLocaleString("en")} of ${count(of, "record set")} will change. The others don’t have exactly the value ${value}.`,
    elsewhere: "Matching records in all zones appear here.", selectFound: (number: number) => `Select all ${number.toLocaleString("en")}`,
    many: (shown: number, found: number, hasMore: boolean) => `The first ${shown} of ${hasMore ? "more than " : ""}${count(found, "record set")} are shown.`,
  },
  login: {
    title: "Log in", name: "Name", password: "Password", code: "One-time password", codeHint: "only if your account has one",
    submit: "Log in", help: "No password yet? Run this where a node runs, and open the link:",
    with: (label: string) => `Log in with ${label}`, local: "Or with an account of this cluster:",
    refused: (why: string) => `The identity provider did not log you in: ${why}`,
    account: "YOUR-ACCOUNT", logOut: "Log out",
    follow: (then: string, now?: string) =>
      now ? `You are logged in as ${now}. Log in as ${then} instead?` : `You are about to log in as ${then}.`,
  },
  tray: {
    title: (number: number) => count(number, "pending change"),
    note: "Note for the history", publish: "Publish", discard: "Discard all", publishing: "Publishing …",
    live: (on: number, of: number, ms: number) => `Live on ${on} of ${of} nodes in ${ms < 2000 ? `${ms} ms` : `${Math.round(ms / 1000)} s`}`,
    done: (revision: number) => `Published as revision ${revision}.`,
    missing: (names: string) => `Not yet live on ${names}.`,
    conflict: "Somebody else has changed these records since you opened them:",
    was: "Was", theirs: "Theirs", yours: "Yours", keepMine: "Publish mine", keepTheirs: "Keep theirs", none: "no records",
    place: (name: string, type: string, zone?: string, view?: string) => `${name} ${type}${zone ? ` in ${zone}` : ""}${view ? ` (view ${view})` : ""}`,
    leaveOut: "Discard this change", force: "Publish anyway", keepBoth: "Keep both changes", sure: "Publish these changes?",
    discardSure: (number: number) => `${count(number, "pending change")} will be lost. What is published stays as it is.`,
    unread: (name: string, type: string, ttl: string) => `${name} ${type}: “${ttl}” is not a TTL. Enter seconds, or a time such as 1h.`,
  },
  home: {
    span: "Time span", spans: { "1h": "1 hour", "24h": "24 hours", "7d": "7 days", "30d": "30 days" },
    nodes: "Nodes", all: "All nodes", node: (id: string) => `Node ${id}`,
    queries: "Queries", blocked: "Blocked", cache: "Cache hits", median: "Latency (median)", latency: "Latency (p99)", traffic: "Queries per second",
    now: (rate: string) => `${rate} per second now`, ofQueries: (share: string) => `${share} of the queries`,
    hits: (number: string) => `${number} from the cache`, slowest: (time: string) => `99 % within ${time}`, slow: "1 % took about 1 s or more",
    results: { noerror: "Answered", nxdomain: "No such name", servfail: "Failed", refused: "Refused", other: "Other" },
    away: "Node away", missing: (ids: string[]) => `Away: node ${ids.join(", ")}`, notCounted: "Nothing was recorded.",
    silent: (id: string) => `Node ${id} does not answer, so its traffic is missing here.`, noQueries: "No queries were recorded in this time.",
    clients: "Top clients", names: "Top names", blockedNames: "Top blocked names", upstreams: "Slowest upstreams", none: "None in this time.",
    noReply: "no reply", lost: (share: string) => `, ${share} lost`,
    sampled: "These lists are estimated from a sample of the queries.", noNames: "The statistics keep no names or clients.",
    stopKeeping: "Keep no names or clients", keep: "Keep names and clients", forgetSure: "Keep no names or clients?", forget: "Delete them",
    forgetHelp: "All nodes delete the names and clients in their statistics. The charts stay, and so does a query log that you have set up.",
    attention: "Needs attention", recent: "Last changes",
    noChanges: "No changes yet.",
    first: "Three steps to begin", steps: ["Create a zone", "Add a record", "Ask for it"],
  },
  zones: {
    title: "Zones", new: "New zone", name: "Name", records: "Records", serial: "Serial", changed: "Last change", filter: "Filter by name",
    empty: "There are no zones yet.", noneOfYours: "There is no zone that you may see.", none: "No zone has this in its name.", file: "Zone file (optional)", fileHint: "Paste or drop a zone file", drop: "Delete zone",
    dropSure: (name: string) => `Delete the zone ${name.replace(/(?<=.)\.$/, "")}?`,
    export: "Download the zone file", chooseFile: "Choose a zone file", template: "Template",
    signed: "signed", servers: "Name servers", serversHelp: "The names under which others reach your nodes, one per line, as you give them to your registrar. The next zone starts with the same.",
    deleted: "Deleted zones", deletedAt: "Deleted", restore: "Restore", noDeleted: "No deleted zone can be restored.",
  },
  zone: {
    records: "Records", text: "Text", history: "History", dnssec: "DNSSEC", settings: "Settings", name: "Name", ttl: "TTL", type: "Type", data: "Data",
    comment: "Comment", commentHint: "For you and your colleagues; DNS clients never see it",
    filter: "Filter by name, type or value", paste: "Paste lines", pasteHere: "A name, or whole lines of a zone file", pasteHint: "www 300 A 192.0.2.1\nmail A 192.0.2.2\n@ MX 10 mail",
    addRecord: "Add record", newName: "New name", another: "Another value", ptr: (name: string) => `Also add the PTR record ${name}`,
    soa: "The SOA record stays as it is: it can’t be changed here.",
    empty: "No records match.", noTtl: "Enter the TTL in seconds, or as a time such as 1h or 1d12h.",
    textHelp: "All records, as in a zone file. Change them here, and publish the difference. You can use $ORIGIN, $TTL and brackets.",
  },
  signing: {
    no: "This zone is not signed.", elsewhere: "This zone was signed elsewhere, and is served as it is.",
    here: "This zone is signed. Give this DS record to your registrar, or add it to the parent zone:",
    early: (time: string) => `This zone is signed, but resolvers may have cached unsigned answers. Wait${time && ` until ${time}`} before you give this DS record to your registrar:`,
    ending: "The signatures end when the parent zone and all caches have no DS record for this zone.", keep: "Keep the signatures",
    digest: "Add a ZONEMD record", noDigest: "Remove the ZONEMD record", digestWhy: "A digest of the whole zone: other servers check their copies with it.",
    asDs: "If the registrar asks for the DS record’s fields", asKey: "If the registrar asks for the key (DNSKEY)",
    fields: { tag: "Key tag", algorithm: "Algorithm", kind: "Digest type", digest: "Digest", flags: "Flags", protocol: "Protocol", key: "Public key" },
    on: "Sign this zone", roll: "Replace the key", step: "Take the next step", off: "Remove the signatures",
    offSure: (zone: string) => `Remove the signatures of ${zone}?`,
    offMeans: "If the parent zone has a DS record for it, the zone asks for its removal, and stays signed until no cache has it.",
  },
  past: {
    at: "Compare with an earlier time", show: "Compare", compare: "Compare with now", back: "All changes", download: "Download this version", bringBack: "Restore these records",
    title: (moment: string) => `Changed since ${moment}`, revision: (number: string) => `revision ${number}`, same: "Nothing has changed since then.",
    many: (number: number) => `More than ${number.toLocaleString("en")} records differ. The first ones are shown.`,
    sure: (moment: string) => `Restore the records of ${moment}?`,
  },
  activity: {
    allowHour: "Allow for 1 hour", flush: "Remove from the cache", allowed: (name: string) => `${name} is not blocked for an hour.`,
    undoSure: (revision: number) => `Undo revision ${revision}?`,
    title: "Activity", none: "There are no changes yet.", undone: "Undone.", changes: "Changes", queries: "Queries", noQueries: "No queries at the moment.", paused: "Pause",
  },
  cache: {
    title: "Cache", name: "Name", explain: "Explain", flush: "Empty the cache", flushName: "Remove from the cache", flushSubtree: "Remove with all names below",
    flushSure: "Empty the cache?",
    flushMeans: (number: number) => `${count(number, "entry", "entries")} on this node will be removed. The first query for each name then takes longer.`,
    flushed: (number: number) => `${count(number, "entry", "entries")} removed.`,
    sizes: (replies: number, rrsets: number, size: string) => `${count(replies, "reply", "replies")} and ${count(rrsets, "record set")} (${size}) on this node.`,
  },
  anchors: {
    title: "Domains without validation", help: "If the signatures of a domain are broken, this node can still resolve it for a day.",
    add: "Stop validating", configured: "by the configuration",
  },
  backups: {
    title: "Backups", help: "A backup has everything: zones, history, settings and accounts. These are on this node.", none: "There are no backups on this node yet.",
    make: "Make a backup", made: "Made", revision: "Revision", size: "Size", damaged: (name: string) => `${name} is damaged`,
    deleteSure: (name: string) => `Delete the backup ${name}?`, forGood: "A deleted backup can’t be restored.",
  },
  resolver: {
    title: "Resolver", servers: "Name servers",
    address: "Address", latency: "Latency", asked: "Queries", timeouts: "Timeouts", paused: "paused",
    noServers: "No queries were sent yet.",
  },
  blocking: {
    lists: "Block lists", list: "List", rules: "Rules", hits: "Matches", waiting: "not loaded yet", howLong: "How long", add: "Add list", url: "Web address or policy zone", upload: "Upload a list", allowed: "Never blocked", allow: "Allow", name: "Name",
    removeSure: (list: string) => `Remove the list ${list}?`,
    removeMeans: (rules: number) => `Its ${count(rules, "rule")} will no longer block anything.`,
    leftOut: (rules: number, example: string) => `${count(rules, "line")} left out, such as ${example}`,
    replaceSure: (list: string) => `Replace the list ${list}?`, replace: "Replace the list",
    forever: "for good", hour: "for an hour", day: "for a day", none: "Nothing is blocked yet.", noAllowed: "No exceptions.",
  },
  views: {
    help: "A view is a group of clients with its own records, zones or block lists. A client has the first view that fits.",
    empty: "There are no views yet. All clients get the same answers until you add one.",
    new: "New view", edit: (name: string) => `Edit the view ${name}`, up: "Move up", before: (name: string) => `before ${name}`, last: "last", nothing: "none",
    fields: {
      name: ["Name", "office"], next: ["Position", ""], networks: ["Networks", "one per line, such as 10.0.0.0/8"], keys: ["TSIG keys", "one name per line"],
      countries: ["Countries", "NZ AU"], continents: ["Continents", "EU OC"], zones: ["Private zones", "one per line; other clients can’t ask for them"],
      allowed_names: ["Never blocked", "one name per line"], recursion: ["Resolves other names", ""], block_lists: ["Block lists", "one per line; with none, nothing is blocked"],
      upstreams: ["Upstreams", "one per line; with none, names are resolved from the root"], routes: ["Routes", ""],
    },
    own: { block_lists: "Its own block lists", upstreams: "Its own upstreams", routes: "Its own routes" },
    resolves: { usual: "as access.recursion says", yes: "yes", no: "no" },
    route: {
      suffix: "Domain", servers: "Servers", way: "They are", another: "Another route", help: "To remove a route, empty its fields.",
      ways: { forward: "resolvers", "forward tls": "resolvers, over TLS", stub: "authoritative", "stub tls": "authoritative, over TLS" },
    },
    removeSure: (name: string) => `Remove the view ${name}?`,
    removeMeans: "Its clients get the next view that fits, or the base zones. Its records stay stored.",
    unused: "This view was removed, so no client gets these records.", clear: "Remove its records", clearSure: (name: string) => `Remove the records of the view ${name}?`,
    which: "Which view has this address?", look: "Look up", differsIn: "Differs in",
    found: (view?: string | null, reason?: string | null) => `${view ? `View ${view}` : "No view"}${reason ? `: ${reason}` : ""}`,
    view: "View", base: "Base zone", choice: (name: string, differs?: boolean) => `View ${name}${differs ? " (differs)" : ""}`, differences: "Only differences",
    private: "private", privateTo: (views: string) => `only for ${views}`, differ: (views: string) => `Different in these views: ${views}`,
    states: { own: "own", base: "base", hidden: "hidden" },
    becomes: { own: "own records", base: "as in the base zone", hidden: "hidden", whole: "the whole name as in the base zone" },
    hide: "Hide", hideName: "Hide the whole name", toBase: "Use the base zone’s", nameHidden: "This view hides all that the base zone has at this name.",
    inBase: (records?: string) => (records ? `The base zone has ${records}` : "The base zone has none of these."),
    client: "As this client", clientHint: "address or view",
    isBlocked: "blocked", blockedBy: (list: string) => `Blocked by ${list}.`,
    allow: (view: string) => `Allow for 1 hour in ${view}`, allowAll: "Allow for 1 hour in all views", block: (view: string) => `Block in ${view}`,
    allowed: (name: string, view: string) => `${name} is not blocked in ${view} for an hour.`,
    blocked: (name: string, list: string) => `${name} is now on the list ${list}.`,
    blockSure: (name: string, view: string) => `Block ${name} in the view ${view}?`,
    blockMeans: (list: string) => `The view gets block lists of its own: the present ones and ${list}. Lists that you add under “Resolver” later won’t apply to it.`,
    gone: (name: string) => `The view ${name} no longer exists.`,
    overtaken: "Somebody else has changed this view since you opened it. Close it, and open it again.",
  },
  pools: {
    make: "Make a pool", mark: "pool", all: "All pools", title: (name: string) => `Pool at ${name}`,
    none: "There is no pool here. To make one, open the addresses of a name in its zone, and click “Make a pool”.",
    fields: {
      address: ["Address", "192.0.2.1", ""], weight: ["Weight", "none", "short"], priority: ["Priority", "1", "short"], place: ["Place", "view, or 52.5, 13.4", ""],
      port: ["Port", "", "short"], url: ["URL", "", "wide"], status: ["Status", "2xx", "short"], text: ["Text in the reply", "any", ""],
      interval_s: ["Interval (s)", "5", "short"], timeout_s: ["Timeout (s)", "2", "short"], ttl: ["TTL", "30", "short"],
    },
    membersHelp: "Of the members that are up, those with the lowest priority are answered. With weights, each answer has one of them. With places, clients get the nearest.",
    byAddress: "by its address", another: "Another member", check: "Check", kinds: { port: "TCP connection", url: "HTTP or HTTPS", none: "None" },
    states: { up: "up", down: "down", unknown: "not judged yet", paused: "paused", unchecked: "not checked", unable: "can’t check", silent: "no report" },
    checked: ({ url, port, interval_s: seconds }: { url: string; port: number; interval_s: number }) => `The nodes check ${url || `TCP port ${port}`} every ${seconds} s.`,
    unchecked: "Nothing is checked: all members count as up.", paused: "Paused: nothing is checked, and the answer stays as it is.",
    allDown: "Members that are down are in the answers. This lasts while no other member is up.",
    traits: (weight: number, priority: number | undefined, place: string) => [weight && `weight ${weight}`, priority !== undefined && `priority ${priority}`, place].filter(Boolean).join(" · "),
    since: (time: string) => `since ${time}`, answered: "in the answers", leftOut: "left out", pause: "Pause", resume: "Resume",
    removeSure: (name: string) => `Remove the pool at ${name.replace(/\.$/, "")}?`, removeMeans: (addresses: string) => `The checks end. These addresses stay as ordinary records: ${addresses || "none"}.`,
    overtaken: "Somebody else has changed this pool since you opened it. Close it, and open it again.",
  },
  cluster: {
    title: "Cluster", node: "Node", address: "Address", state: "State", behind: (number: number) => count(number, "change behind", "changes behind"),
    current: "up to date", lost: "not connected", add: "Add a node", addHelp: "Run this on the new machine:", removeSure: (node: string) => `Take node ${node} out of the cluster?`,
    left: (voters: number) => `${count(voters, "voter")} will be left.`,
    token: "The token works once, within an hour.", queries: "Queries/s", latency: "Latency (p99)", memory: "Memory", processor: "CPU", lead: "Make leader", leader: "leader",
  },
  backends: {
    title: "Backends", name: "Backend", node: "Fed by node",
    behind: (number: number, since: string) => `${count(number, "zone")} not up to date${since && ` since ${since}`}`,
  },
  secondaries: {
    title: "Secondary servers", name: "Server", node: "Notified by node", serials: "Serials",
    serial: (zone: string, serial: number | null, wanted: number) => `${zone} ${serial ?? "unknown"}${serial === wanted ? "" : ` instead of ${wanted}`}`,
  },
  access: {
    title: "Access", name: "Name", rules: "Rules", rulesHint: "one per line", new: "New account", role: "Role", logsInWith: "Logs in with",
    roles: { certificates: "Certificates of one zone", zone: "Records of one zone", zoneViewer: "Read one zone", server: "Another nameserver (transfers of a zone)", viewer: "Viewer", operator: "Operator", administrator: "Administrator", custom: "Rules of your own" },
    newToken: "New token", forProgram: "Create with a token", forPerson: "Create with a login link", forServer: "Create with a TSIG key", link: "Login link",
    linkHelp: (name: string, minutes: number) => `This link lets ${name} in, once, within ${minutes} minutes. A password can be set after that.`,
    token: "Token", tokenHelp: "Copy the token now: it is shown only once. Programs send it in the header “Authorization: Bearer TOKEN”.",
    tsig: "TSIG key", tsigHelp: "Copy the key now: it is shown only once. The other server’s configuration needs it.",
    password: "Password", newPassword: "New password", current: "Current password", mine: "My account", hasPassword: "password", hasToken: "token", hasTotp: "one-time password", hasTsig: "TSIG key",
    deleteSure: (name: string) => `Delete the account ${name}?`, deleteMeans: "Its token, its TSIG key and its logins end at once.",
    editExisting: (name: string) => `Edit ${name}`,
    newTokenSure: (name: string) => `Give ${name} a new token?`, newTokenMeans: "The present token stops working at once.",
    newKeySure: (name: string) => `Give ${name} a new TSIG key?`, newKeyMeans: "The present key stops working at once.",
    zone: "Zone", changed: "Changed.", hasProvider: "identity provider", noGroup: "in no group with rights",
    byProvider: "You log in through the identity provider: change your password there. Your groups give you these rights:",
    deletePerson: "Their logins end at once. To keep them out, also remove them from the groups at the identity provider.",
    provider: {
      title: "Identity provider", setUp: "Set up a provider", edit: "Edit the provider", remove: "Remove the provider",
      none: "Let people log in with OpenID Connect, for example through Keycloak. Their groups decide what they may do.",
      at: (issuer: string) => `People in these groups log in through ${issuer}.`, fixed: "This node’s configuration file sets the provider or its groups.",
      test: "Test", answers: "The provider answers. To test the secret and the groups, log in from a private window.",
      register: "At the provider, create a client with this redirect URI:", unchanged: "unchanged",
      fields: { issuer: "Issuer URL", client_id: "Client ID", password: "Client secret", label: "Name on the login page", scopes: "Scopes", name_claim: "Claim with the name", groups_claim: "Claim with the groups" },
      groups: "Groups", group: "Group", addGroup: "Add a group",
      removeSure: "Remove the identity provider?", removeMeans: "Nobody can log in through it any more. Open logins last until they end, or until you remove their accounts.",
    },
    totpBegin: "Turn on one-time passwords", totpHelp: "Enter this secret into your authenticator app, then type the code that it shows:", totpEnd: "Turn off one-time passwords",
  },
  settings: { title: "Settings", forceSure: "Make this change?", force: "Change it anyway", filter: "Filter settings", default: "default", reset: "Restore the default", overridden: "set by the configuration file of this node", changedOnly: "Only changed ones",
    resetSure: (name: string) => `Restore the default of ${name}?`, resetMeans: (now: string, usual: string) => `${now} becomes ${usual}.`,
  },
};
