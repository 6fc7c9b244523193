// The layers of blocking rules (everybody, a view, a device), in the form that the page shows.
import { rulesLink } from "./devices";
import type { components } from "./openapi";
import { link } from "./route";
import { texts } from "./texts/blocking";

type Schemas = components["schemas"];
export type Overview = Schemas["BlockingOverview"];
export type Layer = Schemas["BlockingGroup"];
export type DeviceRules = Schemas["EffectiveRules"];
export type Rule = DeviceRules["rules"][number];
export type Source = Rule["source"];
/** Whom a change is for: a *device*, else a *view*, else everybody. */
export type Clients = { view?: string | null | undefined; device?: string | null | undefined };
/** A layer with the layers *below* it, nearest first, and the *rules* that its screen lists. */
export type Group = Layer & { below: Layer[]; rules: Rule[] };

const NO_RULES: Layer = {
  view: null,
  device: null,
  paused_until: null,
  pause_keeps_own_rules: false,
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
  exempt_services: [],
  disabled_lists: [],
  safe_search_youtube: null,
  bedtime_lifted_until: null,
  filter_aaaa: null,
  filter_aaaa_names: [],
  timed_rules: [],
  temporary_rules: [],
  state: "no_rules",
};

export const isSameName = (one?: string | null, other?: string | null): boolean =>
  one?.toLowerCase() === other?.toLowerCase();

export const isForAll = ({ view, device }: Clients): boolean => !view && !device;

/** A view with only one device is shown as that device. */
export const deviceOf = ({ device, devices, has_only_devices }: Layer): string | undefined =>
  device ?? (has_only_devices && devices.length === 1 ? devices[0] : undefined);

export const labelOf = (layer: Layer): string => deviceOf(layer) ?? layer.view ?? texts.everybody;

/** Return the address of the screen with the rules of these clients. */
export function linkOf({ view, device }: Clients): string {
  if (device) return rulesLink(device);
  return view ? link("blocking", view) : link("blocking");
}

export function sourceOf({ view, device }: Clients): Source {
  if (device) return { layer: "device", name: device };
  return view ? { layer: "view", name: view } : { layer: "everybody", name: null };
}

export const layersOf = (group: Group): Layer[] => [group, ...group.below];

/** Return the layer of *group* that *source* refers to. */
export const layerAt = (group: Group, source: Source): Layer =>
  layersOf(group).find(
    (each) => sourceOf(each).layer === source.layer && isSameName(sourceOf(each).name, source.name),
  ) ?? group;

/** Return whether a change of *layer* affects only the clients of *group*. */
export const isOwnLayer = (group: Group, layer: Layer): boolean =>
  layer === group || Boolean(deviceOf(layer));

export const isOwnRule = (group: Group, { source }: Rule): boolean =>
  isOwnLayer(group, layerAt(group, source));

export const rulesOf = ({ rules }: Group, kind: Rule["kind"]): Rule[] =>
  rules.filter((rule) => rule.kind === kind);

/** Return the group of everybody or of a view. A view also lists the common services. */
export function groupOf(layer: Layer, { rules }: DeviceRules, { everybody }: Overview): Group {
  // These screens show lists with all their users, and not as rules of one client.
  const isShown = ({ kind, source }: Rule) =>
    kind === "service" || (source.name === layer.view && !/_(list|zone)$/.test(kind));
  return { ...layer, below: isForAll(layer) ? [] : [everybody], rules: rules.filter(isShown) };
}

/** Return the group of a device, with the effective rules that the node has reported. */
export function groupOfDevice({ device, view, rules }: DeviceRules, all: Overview): Group {
  const own = all.devices.find((each) => isSameName(each.device, device)) ?? NO_RULES;
  const views = all.views.filter((each) => each.view === view);
  // The same client may also be known as another device, and get the rules of that one.
  const applied = rules.find(({ source }) => source.layer === "device")?.source.name;
  const others = all.devices.filter((each) => each !== own && each.device === applied);
  const below = [...others, ...views, all.everybody];
  const { state } = (own === NO_RULES && below[0]) || own;
  return { ...own, device, state, below, rules };
}

/** Return the devices that have rules, and the views that have devices or a schedule. */
export function familyOf(all: Overview): Group[] {
  const withRules = (layer: Layer): Group => {
    const rules = layer.timed_rules;
    const view = rules.find(({ source }) => source.layer === "view")?.source.name;
    const views = all.views.filter((each) => each !== layer && each.view === view);
    return { ...layer, below: [...views, all.everybody], rules };
  };
  const devices = all.devices.map(withRules);
  const views = all.views
    .filter((view) => view.devices.length || view.schedule.length)
    .filter((view) => !devices.some(({ device }) => isSameName(device, deviceOf(view))))
    .map(withRules);
  return [...devices, ...views].sort((one, other) => labelOf(one).localeCompare(labelOf(other)));
}
