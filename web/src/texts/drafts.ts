// Texts of the tray of pending changes, and of a zone's Text tab.

function count(number: number, one: string, many = `${one}s`): string {
  return `${number.toLocaleString("en")} ${number === 1 ? one : many}`;
}

const duration = (ms: number) => (ms < 2000 ? `${ms} ms` : `${Math.round(ms / 1000)} s`);
const entries = (number: number) => count(number, "unfinished entry", "unfinished entries");

export const texts = {
  title: (drafts: number, inputs: number) =>
    [drafts && count(drafts, "pending change"), inputs && entries(inputs)]
      .filter(Boolean)
      .join(", "),
  place: (name: string, type: string, zone?: string, view?: string) =>
    `${name} ${type}${zone ? ` in ${zone}` : ""}${view ? ` (view ${view})` : ""}`,
  note: "Note for the history",
  publish: "Publish",
  publishing: "Publishing …",
  force: "Publish anyway",
  confirm: "Publish these changes?",
  confirmWarnings: "Publish despite the warnings?",
  discardAll: "Discard all",
  discardHelp: (what: string) => `You will lose ${what}. What is published stays as it is.`,
  discardInDoubt: "The node may already have published some of them. The history will tell.",
  discardOne: "Discard this change",
  discardInput: "Discard",
  undo: "Undo",
  undoRename: "Undo rename",
  renamed: "renamed",
  renamedTo: (name: string) => `Renamed to ${name}`,
  open: "Open",
  close: "Close",
  more: (number: number) => `… and ${count(number, "more change")}.`,
  comment: "Comment",
  disabled: "disabled",
  defaultTtl: "default",
  becomes: {
    own: "own records",
    base: "as in the base zone",
    hidden: "hidden",
    whole: "the whole name as in the base zone",
  },
  blocked: (labels: string[]) =>
    `Your changes are not published. First finish or discard what you typed for ${labels.join(", ")}.`,
  notAdded: "Not yet added to the pending changes, so Publish leaves it out.",
  unsavedSetting: "This setting is not saved yet. Open it and click Save; Publish leaves it out.",
  inDoubt:
    "The node has not confirmed your changes, so they may or may not be published. " +
    "Click Publish to finish. Nothing will be applied twice.",
  notSaved: "These changes are too large for the browser to keep. Don’t reload before publishing.",
  loggedOut:
    "Your session has ended. Your unpublished changes are kept in this tab: " +
    "log in with the same account to publish them.",
  publishAgain: "Your session had ended. Click Publish again.",

  conflict: "Somebody else has changed these records since you opened them. Choose what to keep.",
  was: "Was",
  theirs: "Theirs",
  yours: "Yours",
  none: "no records",
  keep: { mine: "Keep mine", theirs: "Keep theirs", both: "Keep both changes" },

  live: (on: number, of: number, ms: number) => `Live on ${on} of ${of} nodes in ${duration(ms)}.`,
  saved: (on: number, of: number, revision: number) =>
    `Saved on ${on} of ${of} nodes as revision ${revision}.`,
  published: (revision: number) => `Published as revision ${revision}.`,
  unchanged: "Nothing had to change: everything already was as you asked.",
  missing: (names: string[]) =>
    `Still waiting for the ${names.length === 1 ? "node" : "nodes"} named ` +
    `${names.map((name) => `“${name}”`).join(", ")}.`,
  notAnswered: "Disabled records are not answered.",
  leftOver: (what: string) => `Not published: ${what}.`,
  remark: (text: string) => `Note: ${text.replace(/^note: /, "")}`,
  warning: (text: string) => `Warning: ${text}`,

  text: {
    label: "Text",
    title: (zone: string) => `Text of ${zone}`,
    help:
      "All records, as in a zone file. Change them here, and publish the difference. " +
      "You can use $ORIGIN, $TTL and parentheses.",
    add: "Add to pending changes",
    discard: "Discard my edits",
    discardHelp: "The text will show the published records again.",
    outdated:
      "The zone has changed since you began to type. Your text is kept, and only the records " +
      "that you edited will be changed.",
    notShown: (number: number) => `This text does not show ${count(number, "pending change")}.`,
    noDifference: "Your edits change no records.",
    keepsSoa: "The SOA record stays, because every zone needs one.",
    retyped: "You typed on meanwhile, so nothing was added. Click the button again.",
  },
};
