// The texts about devices.

export const texts = {
  title: "Devices",
  help: "A device with a name appears under that name in the query log, and can be put into a view.",
  new: "New device",
  edit: (name: string) => `Edit the device ${name}`,
  editThis: "Edit this device",
  name: "Name this device",
  fields: {
    name: ["Name", "Living room TV"],
    addresses: ["IP addresses", "192.168.1.20"],
    macs: ["MAC addresses", "in the node’s own network, or behind a listed router"],
    ids: ["Ids for encrypted DNS", "as in /dns-query/ID"],
  },
  view: "View",
  byNetwork: "the view of its network",
  inView: (view: string) => `view ${view}`,
  roaming: "Its ids let it use the resolver from anywhere",
  gone: (name: string) =>
    `Somebody else has renamed or removed the device ${name}. Nothing was saved.`,
  overwriteSure: "Overwrite somebody else’s change?",
  conflict: (was: string, theirs: string, yours: string) =>
    `Since you opened this device, “${was}” was changed to “${theirs}”. You entered “${yours}”.`,
  overwrite: "Overwrite",
  removeSure: (name: string) => `Remove the device ${name}?`,
  removeMeans: "It loses its name, and gets the view of its network.",
};
