// The texts about the certificate that the cluster gets by itself.

export const texts = {
  title: "Certificate",
  help: "The cluster can get a certificate for this page and for encrypted DNS from an ACME authority, and renew it.",
  setUp: "Get a certificate",
  edit: "Change",
  renew: "Renew now",
  turnOff: "Turn off",
  fixed: "The configuration file of this node has these settings.",
  ordering: (names: string) => `A certificate for ${names} is being ordered.`,
  issued: (names: string, issuer: string, until: string) =>
    `The certificate for ${names} is from ${issuer}, and is valid until ${until}.`,
  renewal: (at: string) => `It will be renewed at ${at}.`,
  failed: (problem: string) => `The last attempt has failed: ${problem}`,
  retry: (at: string) => `The next attempt is at ${at}.`,
  authority: "Authority",
  authorities: {
    letsEncrypt: "Let’s Encrypt",
    staging: "Let’s Encrypt staging (for tests; clients don’t trust it)",
    other: "Another ACME authority",
  },
  fields: {
    names: ["Names", "dns.example.com *.dns.example.com"],
    directory: ["ACME directory", "https://acme.example.net/directory"],
    email: ["E-mail address", "optional"],
    profile: ["Profile", "the default of the authority"],
    alias: ["Alias for challenges", "only for names that are hosted elsewhere"],
    key_id: ["Key id of an external account", "only if the authority requires it"],
    password: ["HMAC key of an external account", ""],
  },
  unchanged: "unchanged",
  terms: "By saving, you accept the terms of service of the authority.",
  turnOffSure: "Stop using the certificate?",
  turnOffMeans:
    "Nodes without certificate files return to self-signed certificates, which clients don't trust.",
} as const;
