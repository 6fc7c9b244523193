// Texts of the list of scheduled changes.

export const texts = {
  title: "Scheduled changes",
  change: "Change",
  state: "State",
  begins: "Begins",
  ends: "Ends",
  by: "By",
  noEnd: "never",
  states: { waiting: "Waiting", active: "In force", failed: "Failed" },
  lowered: "The TTLs are lowered.",
  partial: "It has further records, which you may not read.",
  label: (id: string) => `Scheduled change ${id}`,
  showAll: "Show all records",
  cancel: "Cancel this change",
  dismiss: "Dismiss",
  sure: {
    waiting: "The change will not be made.",
    active: "The change will not be reversed, so its records stay as they are now.",
    failed: "The records stay as they are now, and the alarm ends.",
  },
};
