// The settings that have no effect at present, each on the screen where it is changed.
import { get, readsAll } from "../api";
import type { components } from "../openapi";
import { useLoad } from "./loading";
import { Warnings } from "./warnings";

export type SettingWarning = components["schemas"]["SettingWarning"];

async function load(): Promise<SettingWarning[]> {
  if (!readsAll()) return [];
  return (await get<{ warnings: SettingWarning[] }>("/v1/setting-warnings")).warnings;
}

export const useSettingWarnings = (): SettingWarning[] => useLoad(load, [], "changes").value ?? [];

export function SettingWarnings({ screen }: { screen: string }) {
  const shown = useSettingWarnings().filter((each) => each.screen === screen);
  return <Warnings of={shown.map(({ title, text }) => ({ where: title, detail: text }))} />;
}
