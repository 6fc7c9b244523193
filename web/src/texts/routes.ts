// The texts about routes.

export const texts = {
  title: "Routes",
  help: "Names in these domains are resolved by other servers, such as your router or your company’s.",
  empty: "No routes yet.",
  add: "Add route",
  suffix: "Domain",
  suffixHint: "A domain, a network for its reverse names, or @short-names for names without a dot.",
  servers: "Servers",
  way: "Kind of servers",
  ways: {
    forward: "Resolvers",
    "forward tls": "Resolvers, over TLS",
    stub: "Authoritative",
    "stub tls": "Authoritative, over TLS",
    recursive: "None: resolve from the root",
  } as Record<string, string>,
  validation: "DNSSEC validation",
  validate: "Validate the answers with DNSSEC, unless the names are private",
  aliases: "Let ALIAS records in public zones publish these addresses",
  validated: "automatic",
  unvalidated: "off",
  try: "Try the servers",
};
