// The texts of lists of entries, and of entries in the search.

export const texts = {
  filter: "Filter",
  filterOf: (list: string) => `Filter: ${list}`,
  menuOf: (entry: string) => `Actions for ${entry}`,
  previous: "Previous",
  next: "Next",
  range: (first: number, last: number, total: number) =>
    `${first}–${last} of ${total.toLocaleString("en")}`,
  history: "History",
  historyOf: (entry: string) => `History of ${entry}`,
  found: "Devices, rules and local names",
  hasMore: "There are more. Type more of the name to find them.",
  kinds: {
    local_name: "local name",
    blocked_name: "blocked",
    allowed_name: "allowed",
    blocked_service: "blocked service",
    device: "device",
    schedule: "schedule",
  },
};
