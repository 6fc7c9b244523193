// The texts about devices.

export const texts = {
  title: "Devices",
  help: "A device with a name appears under that name in the query log, and can be put into a view.",
  empty: "No device has a name yet.",
  new: "Add device",
  column: "Device",
  identifiers: "Recognized by",
  edit: (name: string) => `Edit the device ${name}`,
  editThis: "Edit this device",
  name: "Name this device",
  one: "This device",
  rules: "Bedtime and blocking for this device",
  removeThis: "Remove this device",
  sharing: {
    open: "Share rules with other devices",
    means:
      "This device’s schedule, sites, services, lists and safe search move into a view, and apply to all devices in it. Pauses, temporary rules and exemptions stay with this device.",
    others: "Other devices",
    leaves: (view: string) => `now in the view ${view}`,
    oneView:
      "A device is in only one view, so it leaves its present one. A new view inherits from this device’s present view.",
    name: "New or existing view",
  },
  picker: {
    open: "Choose a device",
    named: "Your devices",
    lan: "Seen in your network",
    recent: "Recent clients",
    missing:
      "A device shows its address in its Wi-Fi settings. If it is missing here, open a site on it, and look again.",
    reload: "Look again",
    enter: "Enter an address",
    name: "Name of the device",
    example: "Tablet",
    address: "MAC or IP address",
    byMac:
      "Its rules hold at any IP address. In its Wi-Fi settings, turn off a private address that rotates.",
    byAddress: "Its rules hold only at this IP address, so reserve the address in your router.",
    next: "Continue",
  },
  fields: {
    name: ["Name", "Living room TV"],
    addresses: ["IP addresses", "192.168.1.20"],
    macs: ["MAC addresses", "in the node’s own network, or behind a listed router"],
    ids: ["Ids for encrypted DNS", "as in /dns-query/ID"],
  },
  view: "View",
  byNetwork: "the view of its network",
  roaming: "Its ids let it use the resolver from anywhere (copy them now: only hashes are kept)",
  removeSure: (name: string) => `Remove the device ${name}?`,
  removeMeans: "It loses its name and its own rules, and gets the view of its network.",
};
