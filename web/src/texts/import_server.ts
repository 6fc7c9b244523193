// Texts of the dialog that imports another nameserver.

export const texts = {
  title: "Import a whole server",
  kinds: {
    upload: "Files of BIND, NSD, Knot DNS, Pi-hole, AdGuard Home, dnsmasq, OpenWrt or Unbound",
    powerdns: "API of PowerDNS",
  },
  addFiles: "Add files",
  addFolder: "Add a folder",
  clear: "Remove all",
  limits: (files: number, mib: number) =>
    `Add the configuration and the files that it names: at most ${files} files and ${mib} MiB.`,
  tooLarge: "This upload is too large. Add fewer files, or run dns-node import on a node.",
  unreadable: (path: string) => `${path} has changed or can’t be read. Add it again.`,
  configuration: "Main configuration file",
  server: "Name of the server, if you import several",
  url: "Address of the API",
  key: "API key",
  replace: "Overwrite zones that differ here (--replace)",
  force: "Allow destructive changes (--force)",
  check: "Check",
  run: "Import",
  busy: "Working …",
  checked: (zones: string) => `${zones} would be imported. Nothing has changed yet.`,
  imported: (zones: string) => `${zones} imported.`,
  topics: {
    not_imported: "Errors",
    not_taken_over: "Differences from the old server",
    settings: "Settings",
    notify: "NOTIFY",
    secondaries: "Secondary zones",
    warnings: "Warnings",
    zones: "Zones",
    rights: "Keys and rights",
    files: "Files",
    before_switching: "Before you switch",
  },
};
