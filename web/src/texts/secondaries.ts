// The texts about secondary servers.

export const texts = {
  help: "Other nameservers that copy your zones. The cluster notifies them of each change.",
  empty: "No secondary servers yet.",
  add: "Add secondary",
  address: "IP address",
  key: "TSIG key",
  keyHint:
    "The name of a key, if the server uses one. To make a key, create an account for another " +
    "nameserver under “Access”.",
  admit: "Allow this address to transfer the zones without a key",
  ruleIsShared: (server: string) =>
    `The rule that allows ${server} stays, because another server has the same address.`,
  zones: "Zones",
  zonesHint: "One zone, or a pattern such as *.example.com.",
  allZones: "all",
  byRecords: "found in NS records",
  notifiedBy: (node: string) => `notified by node ${node}`,
  unknown: "not contacted yet",
  checking: (zones: string) => `${zones} not checked yet`,
  removeSure: (server: string) => `Remove the secondary server ${server}?`,
  removeMeans: "It will no longer be notified of changes. Its right to transfer zones stays.",
  removeWithRule: "It will no longer be notified, and the rule that allows its address is removed.",
};
