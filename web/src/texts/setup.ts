// Texts of the first run, and about refused clients.

export const texts = {
  open: "Open the setup",
  question: "What is this node for?",
  purposes: {
    ads: ["Block ads for my network", "For all devices at home or in an office."],
    zones: ["Host zones", "Be the name server of your domains."],
    import: ["Import", "Move from Pi-hole, AdGuard Home, BIND or another server."],
  },
  later: "Not now",
  back: "Back",
  done: "Done",
  networks: "Networks that may ask",
  upstream: "Get answers from",
  upstreams: {
    quad9: "Quad9, encrypted",
    cloudflare: "Cloudflare, encrypted",
    google: "Google, encrypted",
    none: "The root servers, without a provider",
    other: "Another resolver …",
  },
  unchanged: "The servers in use now",
  servers: "Addresses or URLs of the resolver",
  list: "Block list",
  log: "Keep a query log, which shows what each device asks for",
  start: "Start blocking",
  undoable: "This is one change. You can undo it under Last changes.",
  connect: "Connect your devices",
  waiting: "Waiting for the first device …",
  arrived: (clients: string[]) => `Queries arrive from ${clients.join(", ")}.`,
  unlisted: "Clients can’t be listed here. Their queries will appear in the chart below.",
  blocking: "Open Blocking",
  refused: "Devices in your network are being refused",
  refusedIn: (network: string, clients: string[]) =>
    `Clients in ${network}${clients.length ? ` (${clients.join(", ")})` : ""} ask for names, but are not allowed to.`,
  allow: (item: string) => `Allow ${item === "connected" ? "all connected networks" : item}`,
  intended: "This is intended",
} as const;
