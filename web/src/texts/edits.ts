// The texts about edits that meet somebody else's change.

const listed = (items: string[], most: number) =>
  items.slice(0, most).join(", ") + (items.length > most ? ` and ${items.length - most} more` : "");

export const texts = {
  overwriteSure: "Overwrite somebody else’s change?",
  overwrite: "Overwrite",
  changed: (what: string) => `Somebody else has changed ${what} since you began to edit.`,
  choice: "If you cancel, nothing is saved, and your input stays in the form.",
  gone: (what: string) => `Somebody else has removed or replaced ${what}. Nothing was saved.`,
  labelOf: (key: string) => key.charAt(0).toUpperCase() + key.slice(1).replaceAll("_", " "),
  replaced: (was: string, now: string) => `was “${was}”, is now “${now}”.`,
  listChanged: (added: string[], removed: string[], most: number) => {
    const parts = [
      added.length && `added ${listed(added, most)}`,
      removed.length && `removed ${listed(removed, most)}`,
    ];
    return `${parts.filter(Boolean).join("; ") || "the order has changed"}.`;
  },
  what: {
    account: (name: string) => `the account ${name}`,
    blockingMode: "the answer for blocked names",
    certificate: "the settings of the certificate",
    device: (name: string) => `the device ${name}`,
    entry: "this entry",
    localName: (name: string) => `the local name ${name}`,
    period: "this period",
    pool: (name: string) => `the pool at ${name}`,
    primaries: (zone: string) => `the primary servers of ${zone}`,
    provider: "the identity provider",
    reverse: (zone: string) => `the reverse records of ${zone}`,
    route: (suffix: string) => `the route for ${suffix}`,
    secondary: (server: string) => `the secondary server ${server}`,
    setting: "this setting",
    upstreams: "the upstreams",
    view: (name: string) => `the view ${name}`,
  },
};
