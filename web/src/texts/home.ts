// Texts of the header, Home, alarms, the buttons for queries, and new zones.

export const texts = {
  header: {
    skip: "Skip to the contents",
    menu: (screen: string) => `${screen}, choose another screen`,
    unknown: "The state of the node is unknown",
    help: "Help",
    guide: "Open the guide for this screen in a new tab",
  },
  notices: {
    stale:
      "What you see may be out of date: this node can’t confirm it with the cluster. Lasting changes may be refused until it can.",
    why: "See why",
    noPassword: "To log in again without a link, you need a password.",
    setPassword: "Set a password",
    later: "Not now",
    passwordHint: (length: number) => `At least ${length} characters.`,
    sessionEnded: "Your session has ended. Log in again to continue.",
  },
  alarms: {
    since: (time: string) => `Since ${time}`,
    accounts: "Open Access",
    backups: "Open the backups",
    blockLists: "Open the block lists",
    cluster: "Open Cluster",
    dnssec: "Open the zone’s DNSSEC tab",
    history: "Open the last changes",
    pool: "Open the pool",
    pools: "Open Pools",
    zone: "Open the zone",
    record: "Open the record",
    setting: "Open the setting",
    settings: "Open Settings",
    upstreams: "Open the upstreams",
    views: "Open Views",
    zoneCheck: "Check the zone",
    zones: "Open Zones",
    transfer: "Transfer the zone now",
    transferSure: (zone: string) => `Transfer ${zone} now?`,
    transferMeans:
      "The primary server’s version replaces the one here, even if its serial is lower.",
    transferred: "The zone was transferred.",
  },
  zones: {
    all: (total: number) =>
      total > 1 ? `Show all ${total.toLocaleString("en")} zones` : "Open Zones",
    changed: (time: string, who?: string) => `Last change: ${time}${who ? `, by ${who}` : ""}`,
  },
  next: {
    query: "Send a query, and the charts appear within a minute:",
    notBlocking: "This resolver blocks nothing.",
    block: "Choose a block list",
  },
  charts: {
    per: (what: string, seconds: number) => {
      const [number, unit] = seconds < 3600 ? [seconds / 60, "minute"] : [seconds / 3600, "hour"];
      return `${what} per ${number === 1 ? unit : `${number} ${unit}s`}`;
    },
    hitRates: "Cache hit rates",
    caches: { message: "Whole replies", rrset: "Records", shared: "Shared cache" },
    memory: "Memory",
    showQueries: "Show these queries",
  },
  queries: {
    filters: (active: number) => (active ? `Filters (${active})` : "Filters"),
  },
  daily: {
    left: (seconds: number) =>
      seconds < 3600
        ? `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")} left`
        : `${Math.floor(seconds / 3600)} h ${Math.floor(seconds / 60) % 60} min left`,
    allow: "Allow a site",
    recent: "Recently blocked names",
    none: "Nothing was blocked in the last minutes. Open the site again, and then refresh this list.",
    refresh: "Refresh",
    back: "Back to the list",
    log: "Show blocked queries",
  },
  remedies: {
    steps: "Steps of the answer",
    notBlocked: "This name is not blocked now.",
    working: "Waiting until the change takes effect …",
    blocked: (name: string, scope?: string) =>
      `${name} is now blocked${scope ? ` ${scope}` : " for everybody"}.`,
    stillAnswered: (name: string) =>
      `${name} is among the blocked names, but this node still answers it for this client. The steps below show why.`,
    stillBlocked: (name: string) =>
      `The exception for ${name} is saved, but this node still blocks it for this client. The steps below show why.`,
    flushed: (entries: string) =>
      `Removed from the caches of all nodes and views (${entries} on this node).`,
    flushedHere: (entries: string, why: string) => `Removed only on this node (${entries}): ${why}`,
    flushMeans:
      "The caches of all nodes and views are emptied. The first query for each name then takes longer.",
  },
  newZone: {
    kind: "Kind of zone",
    primary: "Primary: you edit it here",
    secondary: "Secondary: transferred from another server",
    exists: (zone: string) =>
      `The zone ${zone} exists already. Choose another name, or delete that zone first.`,
  },
};
