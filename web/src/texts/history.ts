// Texts of the lists of changes, and of disabled records in the search.

export const texts = {
  name: "Changes of one name",
  nameHint: (isInZone: boolean) => (isInZone ? "www" : "domain, device or view"),
  filter: "Filter",
  automatic: "Show automatic changes",
  automaticMeans:
    "Dynamic updates, as by DHCP, and the node's own changes for pools, DNSSEC and ALIAS records",
  more: "Period, author, download",
  since: "From",
  until: "Until",
  account: "Changed by",
  apply: "Apply",
  anyOrigin: "Show all times and authors",
  exportAs: (format: string) => `Download ${format.toUpperCase()}`,
  exportMeans: "All matching changes, automatic ones too, with their old and new values",
  noneMatch: "No changes match.",
  titleOf: (name: string) => `History of ${name}`,
  allNames: "Show all names",
  noneOf: (name: string) => `The history has no changes of ${name}`,
  noneYet: "No such changes among the latest ones.",
  older: "Look further back",
  byNode: "automatic",
  partial: (zones: number) =>
    zones > 1
      ? `Part of a change of ${zones.toLocaleString("en")} zones.`
      : "Part of a larger change.",
  showWhole: "Show all of it",
  undoesWhole: "This undoes the whole change, not only the part that is shown.",
  andMore: "… and more.",
  disabled: "disabled",
};
