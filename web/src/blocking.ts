// Reads and changes what is blocked: for everybody, a view or a device. The node decides each change.
import { useEffect, useState } from "preact/hooks";
import { ask, get } from "./api";
import { rulesLink } from "./devices";
import { changes } from "./live";
import type { components } from "./openapi";
import { useAction, useLoad } from "./parts/loading";
import { time } from "./parts/revision";
import { link } from "./route";
import { texts } from "./texts/blocking";

type Schemas = components["schemas"];
export type Overview = Schemas["BlockingOverview"];
/** With *device*, these are the rules that this device follows now, and changes are made for it. */
export type Group = Schemas["BlockingGroup"] & { device?: string };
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
  mode: Schemas["BlockingMode"];
};
type Clients = { view?: string | null | undefined; device?: string };

/** Timers overflow after some weeks, and stand still while a computer sleeps. */
const WAIT_MS_MAX = 60_000;
/** The rules of a device that is in no view. */
const NO_RULES: Group = {
  view: null,
  paused_until: null,
  block_lists: [],
  follows_lists: true,
  allow_lists: [],
  blocked_names: [],
  allowed_names: [],
  safe_search: null,
  schedule: [],
  devices: [],
  has_only_devices: true,
  blocked_services: [],
  disabled_lists: [],
  safe_search_youtube: null,
  bedtime_lifted_until: null,
};

/** Load the state of blocking and the rules of a *device*, and keep both up to date. */
export function useOverview(device?: string) {
  const revision = changes.value.find(({ settings }) => settings)?.revision;
  const found = useLoad(async () => {
    const [all, ofDevice] = await Promise.all([
      get<Overview>("/v1/blocking"),
      device ? loadRules(device) : undefined,
    ]);
    return { all, ofDevice };
  }, [revision, device]);
  const all = found.value?.all;
  useEffect(() => {
    if (!all?.changes_at) return;
    // The node's clock decides, which may differ from that of this computer.
    const waitMs = Date.parse(all.changes_at) - Date.parse(all.now);
    const timer = setTimeout(found.reload, Math.min(Math.max(waitMs, 500), WAIT_MS_MAX));
    return () => clearTimeout(timer);
  }, [all]);
  return found;
}

async function loadRules(device: string): Promise<Group> {
  const { views } = await get<Overview>("/v1/blocking", { device });
  return { ...(views[0] ?? NO_RULES), device };
}

/** Make a change for a *device*, a *view* or everybody. */
export async function changeBlocking<Kind extends keyof Requests>(
  kind: Kind,
  body: Partial<Requests[Kind]>,
  { view, device }: Clients = {},
): Promise<void> {
  const clients = device ? { device } : view && { view };
  const query = clients ? `?${new URLSearchParams(Object.entries(clients))}` : "";
  await ask("POST", `/v1/blocking/${kind}${query}`, body);
}

/** Block or allow *names* for some *seconds*; 0: permanently. */
export const setName = (
  kind: "block" | "allow",
  names: string[],
  seconds: number,
  clients: Clients,
): Promise<void> => changeBlocking(kind, { names, duration_s: seconds || null }, clients);

/** Return the title of a list from the *catalog*, or else its address. */
export const titleOf = (list: string, catalog: KnownList[]): string =>
  catalog.find(({ url }) => url === list)?.title ?? list;

export const serviceName = (id: string, known: KnownServices | undefined): string =>
  known?.services.find((each) => each.id === id)?.name ?? id;

export const isForAll = ({ view, device }: Group): boolean => !view && !device;

export const hasBedtime = ({ schedule }: Group): boolean =>
  schedule.some(({ period }) => period.block_all);

export const blocksAnything = ({ everybody, views }: Overview): boolean =>
  [everybody, ...views].some((each) =>
    [each.block_lists, each.blocked_names, each.blocked_services, each.schedule].some(
      ({ length }) => length,
    ),
  );

/** A view with only one device is shown as that device. */
export const deviceOf = ({ device, devices, has_only_devices }: Group): string | undefined =>
  device ?? (has_only_devices && devices.length === 1 ? devices[0] : undefined);

export const labelOf = (group: Group): string => deviceOf(group) ?? group.view ?? texts.everybody;

export function linkOf(group: Group): string {
  const device = deviceOf(group);
  if (device) return rulesLink(device);
  return group.view ? link("blocking", group.view) : link("blocking");
}

/** Return a sentence on the pause, extra time or bedtime that *group* has now, if any. */
export function timedStateOf(group: Group): string | undefined {
  const { paused_until: paused, bedtime_lifted_until: lifted } = group;
  if (paused) return texts.pause.paused(time(Date.parse(paused)));
  if (lifted && hasBedtime(group)) return texts.pause.lifted(time(Date.parse(lifted)));
  const bedtime = group.schedule.find(({ is_active, period }) => is_active && period.block_all);
  return bedtime && texts.pause.bedtime(bedtime.period.to);
}

/** Checkboxes that add to and remove from the *stored* items. A tick shows before it is saved. */
export function useTicks(
  stored: string[],
  save: (change: { add?: string[]; remove?: string[] }) => Promise<void>,
) {
  const { problems, run } = useAction();
  const [ticks, setTicks] = useState<Record<string, boolean>>({});
  const toggle = (item: string, isWanted: boolean) =>
    run(async () => {
      setTicks((before) => ({ ...before, [item]: isWanted }));
      try {
        await save(isWanted ? { add: [item] } : { remove: [item] });
      } catch (error) {
        setTicks((before) => ({ ...before, [item]: !isWanted }));
        throw error;
      }
    });
  return { isTicked: (item: string) => ticks[item] ?? stored.includes(item), toggle, problems };
}
