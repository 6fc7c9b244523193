// Texts of the record table, its editor and its dialogs.
import { t } from "../texts";

export const texts = {
  table: "Records",
  columns: { name: "Name", type: "Type", value: "Value", ttl: "TTL", actions: "Actions" },
  filter: "Filter by name, type or value",
  showSignatures: "Show NSEC records",
  noMatch: "No records match.",
  moreValues: (number: number) => `and ${number.toLocaleString("en")} more`,
  defaultTtl: "default",
  badges: {
    disabled: "disabled",
    unfinished: "unfinished edit",
    replacement: "pending replacement",
    differs: (views: string) => `differs in ${views}`,
  },
  actions: {
    edit: "Edit",
    show: "Show",
    rename: "Rename",
    disable: "Disable",
    enable: "Enable",
    history: "History",
    remove: "Delete",
    undo: "Undo",
    editPool: "Edit pool",
  },
  add: {
    form: "Add a record",
    name: "Name of the new record",
    nameHint: "New name, or @",
    type: "Type of the new record",
    value: "Value of the new record",
    valueHint: (example: string) => (example.trim() ? `Value: ${example}` : "Value"),
    part: (label: string) => `${label} of the new record`,
    ttl: "Time to live",
    ttlHint: "TTL",
    submit: "Add record",
    refused: (number: number) => `Record ${number} to correct`,
    retry: "Try again",
    noValue: "Enter a value.",
    discard: "Discard",
    label: (zone: string) => `New record in ${zone}`,
    added: (record: string) => `Added ${record} to the pending changes.`,
    exists: (record: string) => `${record} exists already.`,
  },
  nextStep: {
    needsAddress: (server: string) => `Next step: the name server ${server} needs an address.`,
    enter: "Enter its address",
  },
  effects: {
    ttl: (title: string, from: number, to: number) =>
      `The TTL of the existing records at ${title} changes from ${from} to ${to}.`,
    enabled: (record: string) => `${record} is disabled now and will be enabled.`,
    comment: (title: string, comment: string) =>
      `The comment “${comment}” at ${title} is replaced.`,
  },
  editor: {
    value: "Value",
    ttl: "TTL",
    comment: "Comment",
    commentHint: "DNS clients never see it",
    another: "Another value",
    keep: "Keep",
    noValue: "Enter a value. To take records away, use Remove or Delete.",
    removeValue: "Remove",
    soaHelp:
      "The serial rises by itself with every change. Times are seconds, or written as 1h or 2w.",
    readOnly: {
      secondary: "This is a secondary zone. Change its records on the primary server.",
      signer: "These records are made when the zone is signed.",
      rights: "Your account may not change these records.",
    },
  },
  rename: {
    title: (title: string) => `Rename ${title}`,
    name: "New name",
    joins: (name: string, type: string) =>
      `${name} already has ${type} records. They stay, and the renamed records join them.`,
    help: (zone: string) => `A name in ${zone} Enter @ for the zone itself.`,
    unchanged: "The records have this name already.",
  },
  paste: {
    title: "Paste lines",
    help: "Paste lines of a zone file, or rows of a spreadsheet or CSV file.",
    hint: "www 300 A 192.0.2.1\nmail A 192.0.2.2\n@ MX 10 mail",
    label: (zone: string) => `Lines pasted into ${zone}`,
    understood: (records: number) => `The node understood ${t.count(records, "record")}:`,
    line: (line: number) => `Line ${line}`,
    submitValid: (records: number) => `Add ${t.count(records, "valid record")}`,
    added: (records: number) =>
      `${t.count(records, "record")} added to the pending changes. Correct the rest, or discard it.`,
    atLine: (line: number, detail: string) => `Line ${line}: ${detail}`,
    joins: (records: number) => `joins ${t.count(records, "existing record")}`,
    submit: "Add to pending changes",
    exists: "exists already",
  },
  ptr: {
    offer: (name: string) => `Also add the PTR record ${name}`,
    question: (zone: string) => `Create the reverse zone ${zone}?`,
    consequences: (address: string, zone: string) => [
      `No zone here holds the PTR record of ${address}, so publishing will create the zone ${zone}`,
      "The nodes will then answer for all addresses in that zone. Clients that use them as " +
        "resolvers will no longer get anybody else’s PTR records for these addresses.",
    ],
    confirm: "Create the zone and add the record",
  },
};
