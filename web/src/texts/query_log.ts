// Texts of the cluster's query log.

export const texts = {
  keep: "Keep a query log",
  limits: (days: number, mib: number) =>
    `Each node keeps its queries for ${days} ${days === 1 ? "day" : "days"}${mib ? `, in up to ${mib} MiB` : ""}.`,
  changeLimits: "Change the limits",
  leaveOut: "Leave out clients or names",
  privacy: {
    only_blocked: {
      label: "Only blocked queries",
      sure: "Record only blocked queries?",
      means: "Every node deletes the other queries from its log, and the top names.",
      note: "Only blocked queries are recorded, so other names are not listed.",
    },
    without_clients: {
      label: "Don’t record who asked",
      sure: "Stop recording who asked?",
      means: "Every node deletes the clients from its log and its statistics.",
      note: "Clients are not recorded, so none are listed.",
    },
  },
  restrict: "Turn on and delete",
  noClient: "A client",
  overridden: "The configuration file of this node overrides this switch.",
  deleteSure: "Turn off the query log?",
  deleteMeans: "Every node deletes the queries that it has stored.",
  delete: "Turn off and delete",
  noLog: "There is no query log to search.",
  turnOn: "Turn on “Keep a query log” above to record queries from now on.",
  whoCan: "An administrator can turn it on.",
  watch: "Watch the queries that come in now",
  title: "Query log",
  reach: (nodes: string[], oldest?: string | null) =>
    `The log of ${nodes.length === 1 ? "node" : "nodes"} ${nodes.join(", ")} ${oldest ? `goes back to ${oldest}` : "is empty"}.`,
  missing: (node: string, problem: string) =>
    `The queries of node ${node} are missing: ${problem.replace(/\.$/, "")}.`,
  lastNight: "Last night",
  export: "Export as CSV",
  client: (address: string, device?: string | null, mac?: string | null) => {
    const details = [device && address, mac].filter(Boolean).join(", ");
    return `${device ?? address}${details && ` (${details})`}`;
  },
  answeredBy: (node: string) => `Node ${node} answered.`,
  searching: "Searching the log…",
  question: "Name and type",
  answer: "Answer",
  source: "Source",
  duration: "Time taken",
  atOnce: "at once",
  sources: {
    zone: "own zone",
    local: "local name",
    cache: "cache",
    upstream: "upstream",
    blocked: "blocked by this node",
  } as Record<string, string>,
};
