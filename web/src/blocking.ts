// Reads and changes what is blocked: for everybody, a view or a device. The node decides each change.
import { useEffect } from "preact/hooks";
import { ask, type Changed, get } from "./api";
import { result } from "./drafts/results";
import { changes, isConnected } from "./live";
import type { components } from "./openapi";
import { useLoad, useRefresh } from "./parts/loading";
import { time } from "./parts/revision";
import { nameOfSource } from "./parts/rule";
import {
  type Clients,
  type DeviceRules,
  type Group,
  isForAll,
  isOwnLayer,
  isOwnRule,
  type Layer,
  labelOf,
  layersOf,
  type Overview,
  type Rule,
  rulesOf,
  sourceOf,
} from "./rules";
import { confirmingForce } from "./settings";
import { texts } from "./texts/blocking";
import { listTitle, localEnd } from "./wording";

type Schemas = components["schemas"];
export type KnownServices = Schemas["KnownServices"];
export type KnownList = Schemas["KnownList"];
export type Period = Schemas["SchedulePeriod"];

type Requests = {
  pause: Schemas["BlockingPause"];
  resume: undefined;
  block: Schemas["NameRule"];
  allow: Schemas["NameRule"];
  remove: Schemas["NameRemoval"];
  lists: Schemas["ListChange"];
  schedule: Schemas["ScheduleChange"];
  "safe-search": Schemas["SafeSearch"];
  "lists/update": Schemas["ListUpdate"];
  "more-time": Schemas["MoreTime"];
  services: Schemas["ServiceChange"];
  "services/source": Schemas["ServiceSource"];
  "filter-aaaa": Schemas["AaaaFilter"];
};

export const PAUSE_S = 300;

/** Timers overflow after some weeks, and stand still while a computer sleeps. */
const WAIT_MS_MAX = 60_000;

export const loadOverview = () => get<Overview>("/v1/blocking");

/** Load the state of blocking and the rules of a *device* or *view* (null: everybody), kept current. */
export function useOverview(device?: string, view?: string | null) {
  const revision = changes.value.find(({ settings }) => settings)?.revision;
  const found = useLoad(async () => {
    const all = await loadOverview();
    const hasRules = device || [all.everybody, ...all.views].some((each) => each.view === view);
    const clients = device ? { device } : view ? { view } : {};
    const report = hasRules ? await get<DeviceRules>("/v1/blocking/rules", clients) : undefined;
    return { all, report };
  }, [revision, isConnected.value, device, view]);
  const all = found.value?.all;
  useEffect(() => {
    if (!all?.changes_at) return;
    // The node's clock decides, which may differ from that of this computer.
    const waitMs = Date.parse(all.changes_at) - Date.parse(all.now);
    const timer = setTimeout(found.reload, Math.min(Math.max(waitMs, 500), WAIT_MS_MAX));
    return () => clearTimeout(timer);
  }, [all]);
  // The node does not announce that it has loaded a list.
  const groups = all ? [all.everybody, ...all.views, ...all.devices] : [];
  const rules = found.value?.report?.rules ?? [];
  const isLoading =
    groups.some(({ state }) => state === "not_loaded") ||
    rules.some(({ obstacle }) => obstacle === "not_loaded");
  useRefresh(isLoading, found);
  return found;
}

/** Make a change for a *device*, a *view* or everybody. */
export async function changeBlocking<Kind extends keyof Requests>(
  kind: Kind,
  body: Partial<Requests[Kind]>,
  { view, device }: Clients = {},
): Promise<Changed> {
  const query = new URLSearchParams();
  if (device) query.set("device", device);
  else if (view) query.set("view", view);
  // The warnings about the previous change may no longer be true after this one.
  result.value = null;
  return confirmingForce((force) => {
    if (force) query.set("force", "true");
    return ask<Changed>("POST", `/v1/blocking/${kind}${query.size ? `?${query}` : ""}`, body);
  });
}

/** Return the field that leaves the rules of higher layers alone, unless they are to be lifted. */
export const ownRules = ({ device }: Clients, liftsOwnRules: boolean) => ({
  keep_own_rules: !device && !liftsOwnRules,
});

/** Block or allow *names* for some *seconds*; 0: permanently. */
export const setName = (
  kind: "block" | "allow",
  names: string[],
  seconds: number,
  clients: Clients,
  liftsOwnRules: boolean,
): Promise<Changed> =>
  changeBlocking(
    kind,
    { names, duration_s: seconds || null, ...ownRules(clients, liftsOwnRules) },
    clients,
  );

/** End the pauses and the extra time that only *group* has. */
export async function resumeBlocking(group: Group): Promise<void> {
  for (const layer of layersOf(group))
    if (isOwnLayer(group, layer) && (layer.paused_until || layer.bedtime_lifted_until))
      await changeBlocking("resume", undefined, layer);
}

/** Return the title of a list from the *catalog*, or else a short name. */
export const titleOf = (list: string, catalog: KnownList[]): string =>
  catalog.find(({ url }) => url === list)?.title ?? listTitle(list);

export const serviceName = (id: string, known: KnownServices | undefined): string =>
  known?.services.find((each) => each.id === id)?.name ?? id;

export const hasBedtime = ({ rules }: Group): boolean =>
  rules.some(({ period }) => period?.block_all);

/** Return the pause or the extra time that only *group* has, if any. */
export const ownTimer = (group: Group, kind: "pause" | "more_time"): Rule | undefined =>
  rulesOf(group, kind).find((rule) => rule.state === "active" && isOwnRule(group, rule));

/** Return the label of the option that follows the *choice* of a lower *layer*. */
export const inheritedLabel = (layer: Layer | undefined, choice: string): string =>
  texts.switches.follows(nameOfSource(sourceOf(layer ?? {})), choice);

/** Return a sentence on whether anything is blocked for *group*, apart from its own pause. */
export function stateSentence(group: Layer, all: Overview): string {
  const words = texts.pause;
  if (group.state === "on") return words.on(isForAll(group) ? null : labelOf(group));
  if (!isForAll(group)) return words.states[group.state];
  if (all.state !== "on") return words.states[all.state];
  return group.state === "no_rules" ? words.onlySome : words.commonStates[group.state];
}

/** Return *text* with each web address replaced by its host. */
export const withHosts = (text: string): string =>
  text
    .split(/\s+|,(?=\w+:\/\/)/)
    .map((word) => {
      const url = word.includes("://") ? word : `http://${word}`;
      return (/^[^/,]+\//.test(word) && URL.canParse(url) && new URL(url).hostname) || word;
    })
    .join(" ")
    .trim();

export const isEverything = (name: string): boolean => name === "." || name === "*";

/** Return the entry by which *layer* blocks all names. Of several, the newest ends first. */
export const internetBlock = ({ blocked_names }: Layer) =>
  blocked_names.findLast(({ name }) => isEverything(name));

/** Return a sentence on the pause, extra time or bedtime that *group* has now, if any. */
export function timedStateOf(group: Group): string | undefined {
  const words = texts.pause;
  const endOf = ({ until }: Rule) => time(Date.parse(until ?? ""));
  const pause = ownTimer(group, "pause");
  const moreTime = hasBedtime(group)
    ? rulesOf(group, "more_time").find(({ state }) => state === "active")
    : undefined;
  const bedtime = group.rules.find(({ state, period }) => state === "active" && period?.block_all);
  const off = !group.paused_until && internetBlock(group);
  const rules = rulesOf(group, "blocked_name").filter(({ value }) => isEverything(value));
  const block = rules.length ? rules.find(({ state }) => state === "active") : off;
  if (block) return texts.temporary.isOff(block.until && time(Date.parse(block.until)));
  if (bedtime?.period) return words.bedtime(localEnd(bedtime.period.to));
  if (pause) return words.paused(endOf(pause));
  return moreTime && words.lifted(endOf(moreTime));
}

/** Undo a change of the rules, and close the notice about it. */
export function undoRevision(revision: number): Promise<Changed> {
  result.value = null;
  return ask("POST", `/v1/history/${revision}/undo`);
}
