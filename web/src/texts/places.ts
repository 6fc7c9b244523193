// The parts of screens that the search finds, with other words that people use for them.
import { t } from "../texts";
import { texts as blocking } from "./blocking";
import { texts as certificate } from "./certificate";
import { texts as localNames } from "./local_names";
import { texts as routes } from "./routes";

type Screen = keyof typeof t.screens;

const synonyms: Partial<Record<Screen, string>> = {
  home: "dashboard statistics traffic alarms setup",
  zones: "domains import deleted",
  activity: "history changes undo",
  cluster: "nodes members leader join",
  access: "accounts users roles rights tokens logins",
  pools: "health checks failover",
  views: "split horizon",
};

const parts: [screen: Screen, heading: string, synonyms: string][] = [
  ["cluster", t.backups.title, "restore snapshot"],
  ["cluster", certificate.title, "tls https acme"],
  ["cluster", t.secondaries.title, "transfers notify"],
  ["resolver", t.upstreams.title, "forwarders"],
  ["resolver", routes.title, "conditional forwarding"],
  ["resolver", localNames.title, "rewrites hosts"],
  ["resolver", t.cache.title, "flush"],
  ["resolver", t.anchors.title, "dnssec negative trust anchors"],
  ["blocking", blocking.lists.title, "blocklists adlists upload"],
  ["blocking", blocking.names.title, "allowlist whitelist blacklist"],
  ["blocking", blocking.services.title, ""],
  ["blocking", blocking.switches.title, "safe"],
  ["blocking", blocking.mode.title, ""],
];

export const texts = {
  title: "Screens and settings",
  synonyms,
  parts,
  ownAccount: "change password one-time totp 2fa token",
  queries: "query log",
};
