// The steps of the setup, and the local networks whose clients are refused.
import { effect, signal } from "@preact/signals";
import { ask, get, readsAll } from "./api";
import { isConnected } from "./live";
import type { components } from "./openapi";

type Schemas = components["schemas"];
export type Setup = Schemas["Setup"];
export type Instruction = Schemas["Instruction"];
export type RefusedNetwork = Schemas["RefusedNetwork"];

const RELOAD_MS = 10_000;

/** One entry for each network, unless nodes need different remedies. */
export const refused = signal<RefusedNetwork[]>([]);

async function loadRefused(): Promise<void> {
  const found = await get<Schemas["RefusedNetworks"]>("/v1/setup/refused").catch(() => undefined);
  if (!found) return;
  const distinct = new Map(found.networks.map((each) => [each.network + each.override, each]));
  refused.value = [...distinct.values()];
}

effect(() => {
  if (!isConnected.value || !readsAll()) {
    refused.value = [];
    return;
  }
  void loadRefused();
  const timer = setInterval(() => document.hidden || loadRefused(), RELOAD_MS);
  return () => clearInterval(timer);
});

/** Carry out a step of the setup. With *isForced*, an upstream is used even if it fails. */
export async function changeSetup(
  step: "ads" | "allow" | "ignore",
  body: Partial<Schemas["AdBlocking"]>,
  isForced = false,
): Promise<void> {
  await ask("POST", `/v1/setup/${step}${isForced ? "?force=true" : ""}`, body);
  await loadRefused();
}
