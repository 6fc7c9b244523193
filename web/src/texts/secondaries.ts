// The texts about secondary servers.

export const texts = {
  help: "Other nameservers that copy your zones. The cluster notifies them of each change.",
  empty: "No secondary servers yet.",
  add: "Add secondary",
  address: "IP address",
  key: "TSIG key",
  keyHint:
    "Optional. To make a key that may transfer zones, create an account for another nameserver " +
    "under “Access”.",
  zones: "Zones",
  zonesHint: "One zone, or a pattern such as *.example.com.",
  allZones: "all",
  byRecords: "found in NS records",
  notifiedBy: (node: string) => `notified by node ${node}`,
  unknown: "not contacted yet",
  removeSure: (server: string) => `Remove the secondary server ${server}?`,
  removeMeans: "It will no longer be notified of changes. Its right to transfer zones stays.",
};
