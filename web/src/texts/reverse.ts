// The texts about reverse records.

export const texts = {
  title: "Reverse records",
  keep: "Keep PTR records for the addresses of this zone",
  help:
    "They go into reverse zones that exist here, and change together with the addresses. " +
    "A PTR record that somebody has set is never overwritten.",
  networks: "Only for these networks",
  allNetworks: "all, or such as 192.0.2.0/24",
  save: "Save networks",
  state: (matching: number, total: number) =>
    `Address records whose PTR record points back: ${matching} of ${total}.`,
  adoptable: (count: number) =>
    `Matching PTR records that were set by hand and don't follow their address: ${count}.`,
  adopt: "Make them automatic",
  createZone: "Create the reverse zone",
  more: (count: number) => `And ${count} more.`,
  offSure: (zone: string) => `Stop keeping PTR records for ${zone}?`,
  offMeans: "The PTR records that follow its addresses are removed. The history can undo that.",
  off: "Remove them",
  release: "Turn off, but keep the records",
};
