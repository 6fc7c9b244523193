// The texts about local names.

export const texts = {
  title: "Local names",
  help:
    "Names for the machines in your network. Only clients of the resolver get them, and they are " +
    "never blocked. *.example.com matches all names below example.com.",
  empty: "No local names yet.",
  name: "Name",
  type: "Type",
  types: {
    "": "Address or alias",
    MX: "MX",
    PTR: "PTR",
    SRV: "SRV",
    TXT: "TXT",
    PASS: "Resolve normally",
    NXDOMAIN: "Does not exist",
  },
  value: "Value",
  clients: "For",
  everybody: "All clients",
  add: "Add local name",
  problem: (reason: string) => `Warning: ${reason}`,
};
