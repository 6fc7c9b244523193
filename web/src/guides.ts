// The guide for each screen. tests/test_documents.py checks that these pages and sections exist.
import type { t } from "./texts";

export type Topic = keyof typeof t.screens | "login";

const OF_SCREENS: Record<Topic, string> = {
  login: "docs/guides/web-page.md#log-in",
  home: "docs/guides/web-page.md",
  family: "docs/guides/family.md",
  zones: "docs/guides/web-page.md#create-a-zone",
  views: "docs/guides/views.md",
  pools: "docs/guides/pools.md",
  activity: "docs/guides/web-page.md#undo-a-change",
  blocking: "docs/guides/blocking.md",
  resolver: "docs/guides/resolving.md",
  cluster: "docs/guides/members.md",
  access: "docs/guides/accounts.md",
  settings: "docs/reference/configuration.md#settings-of-the-cluster",
};

const OF_TABS: Record<string, string> = {
  "zones/records": "docs/guides/web-page.md#add-records",
  "zones/view": "docs/guides/views.md#give-a-view-its-own-records",
  "zones/text": "docs/guides/zone-files.md",
  "zones/history": "docs/guides/web-page.md#undo-a-change",
  "zones/dnssec": "docs/guides/dnssec.md",
  "zones/check": "docs/guides/zone-checks.md",
  "zones/settings": "docs/guides/records.md",
  "activity/queries": "docs/guides/query-log.md",
};

/** Return the address of the guide for a screen at *route*, in the manual that the node serves. */
export function guideOf(topic: Topic, [, part, zoneTab = "records"]: string[]): string {
  const tab = topic === "zones" && part ? zoneTab : part;
  const source = OF_TABS[`${topic}/${tab}`] ?? OF_SCREENS[topic];
  return source.replace(/^docs(.*)\.md/, "manual$1.html");
}
