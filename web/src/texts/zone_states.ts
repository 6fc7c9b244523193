// The texts about suspending a zone and lowering its TTLs.

export const texts = {
  suspended: "suspended",
  suspend: "Suspend zone",
  publishHelp: "Making this private zone public lets every client query it.",
  publishSure: (zone: string) => `Make ${zone} public?`,
  publish: "Make public",
  suspendHelp: "A suspended zone keeps its records and keys, but is not served.",
  suspendSure: (name: string) => `Stop serving ${name}?`,
  resume: "Resume zone",
  lowered: "TTLs lowered",
  lower: "Lower TTLs",
  lowerHelp: "Before a move, lower the TTLs to five minutes. You can put them back afterwards.",
  restore: "Restore TTLs",
  expiry: (time: string) => `The old TTLs run out of caches by ${time}.`,
};
