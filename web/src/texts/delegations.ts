// The texts about delegations between the zones of the cluster.
import { t } from "../texts";

export const texts = {
  offer: (parent: string) => `Delegate it from ${parent}`,
  offerMeans: "The parent zone gets NS records. Once this zone is signed, its DS record follows.",
  moves: (sets: number, parent: string) =>
    `This zone hides ${t.count(sets, "record set")} of ${parent} Delegating it moves them here.`,
  accessFollows: "Whoever has access to them now then has the same access to this zone.",
  missing: (parent: string) => `${parent} does not delegate this zone.`,
  byHand: (parent: string) => `${parent} delegates this zone. The delegation is changed by hand.`,
  managed: (parent: string) => `${parent} delegates this zone. The DS record follows its keys.`,
  delegate: "Delegate this zone",
  manage: "Manage the delegation",
  update: "Update the delegation",
  release: "Change it by hand",
  sure: (parent: string) => `Change the delegation in ${parent}?`,
  replaces: (servers: string) => `These name servers will no longer be asked: ${servers}`,
  keptIn: (parent: string, from: string) =>
    from
      ? `This zone is signed. The cluster adds this DS record to ${parent} at ${from}:`
      : `This zone is signed. The cluster maintains this DS record in ${parent}:`,
};
