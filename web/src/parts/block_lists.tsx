// The block lists and allow lists of a group of clients.
import { useEffect, useState } from "preact/hooks";
import { get, may, type PolicyZone } from "../api";
import { changeBlocking, type KnownList, titleOf } from "../blocking";
import { shownName } from "../reading";
import {
  type Group,
  isForAll,
  isOwnLayer,
  type Layer,
  labelOf,
  layersOf,
  type Overview,
  type Rule,
  rulesOf,
  sourceOf,
} from "../rules";
import { t } from "../texts";
import { texts } from "../texts/blocking";
import { AddList } from "./add_list";
import { EntryList } from "./entries";
import { useAction, useLoad } from "./loading";
import { isConfirmed } from "./question";
import { nameOfSource, RuleSource, RuleState } from "./rule";
import { useTimed } from "./temporary";

const LOADING_MS = 2000;
/** How long the states are watched after an update was requested. */
const UPDATE_MS = 30_000;
/** The policy zones that are made from settings, which other parts of the screen show. */
const GENERATED =
  /(^|\.|^device-)((allowed|blocked|scheduled)-names|lifting-exceptions|blocked-service)\.$|^(bedtime|canary-domains|safe-search)\.$/;

const LIST_KINDS = ["block_list", "allow_list", "policy_zone"];

const words = texts.lists;

type Props = {
  of: Group;
  all: Overview;
  catalog: KnownList[];
  servicesUrl: string | undefined;
  onChanged: () => void;
};
/** A list without an *owner* comes from the configuration, another group or a schedule. */
type Row = {
  list: string;
  zone: PolicyZone | undefined;
  owner: Layer | undefined;
  isAllowList: boolean;
  isOn: boolean;
};

const loadZones = async (): Promise<PolicyZone[]> =>
  may("resolver") ? (await get<{ zones: PolicyZone[] }>("/v1/resolver/policy")).zones : [];

const keyOf = (list: string) =>
  list.includes("://") ? list : list.toLowerCase().replace(/\.$/, "");
const isUnicodeName = (list: string) => !list.includes("://") && list.includes("xn--");
const hasList = (lists: string[], list: string) => lists.map(keyOf).includes(keyOf(list));
const scheduledLists = ({ schedule }: Layer) =>
  schedule.flatMap(({ period }) => period.block_lists ?? []);
const temporaryLists = ({ temporary_rules }: Layer, kind: string) =>
  temporary_rules.filter((each) => each.kind === kind).map(({ value }) => value);
const isSwitchedOn = ({ temporary_rules, disabled_lists }: Layer, list: string) =>
  temporary_rules.findLast(({ kind, value }) => kind === "list" && hasList([value], list))
    ?.enabled ?? !hasList(disabled_lists, list);
const listsOf = (group: Layer) => [
  ...temporaryLists(group, "block_list"),
  ...temporaryLists(group, "allow_list"),
  ...group.block_lists,
  ...group.allow_lists,
  ...scheduledLists(group),
];
const followsLists = (group: Group) =>
  layersOf(group).every((each) => !each.view || each.follows_lists);
/** Return the lowest layer that switches off *list*, if any. */
const disablingLayer = (group: Group, list: string) =>
  layersOf(group).findLast((each) => !isSwitchedOn(each, list));

function rowsOf(
  { of: group, all: { views, devices }, servicesUrl }: Props,
  zones: PolicyZone[],
): Row[] {
  const rows = new Map<string, Row>();
  const add = (lists: string[], owner: Layer | undefined, isAllowList: boolean) => {
    for (const list of lists) {
      const zone = zones.find(
        (each) =>
          hasList([each.url ?? "", each.name], list) && !each.is_allow_list === !isAllowList,
      );
      const isOn = !disablingLayer(group, list);
      const key = `${isAllowList} ${keyOf(list)}`;
      if (!rows.has(key)) rows.set(key, { list, zone, owner, isAllowList, isOn });
    }
  };
  for (const each of isForAll(group) ? [group, ...views, ...devices] : layersOf(group)) {
    const isOwn = isForAll(group) ? each === group : isOwnLayer(group, each);
    const owner = isOwn ? each : undefined;
    if (!isForAll(each) || followsLists(group)) add(each.block_lists, owner, false);
    add(each.allow_lists, owner, true);
    add(scheduledLists(each), undefined, false);
    add(temporaryLists(each, "block_list"), owner, false);
    add(temporaryLists(each, "allow_list"), owner, true);
  }
  add(
    rulesOf(group, "policy_zone").map(({ value }) => value),
    undefined,
    false,
  );
  for (const { name, url, is_allow_list } of isForAll(group) ? zones : [])
    if (!GENERATED.test(name) && !(url && url === servicesUrl))
      add([url ?? name], undefined, Boolean(is_allow_list));
  return [...rows.values()];
}

export function BlockLists(props: Props) {
  const { of: group, all, catalog, onChanged } = props;
  const zones = useLoad(loadZones, [all]);
  const rows = rowsOf(props, zones.value ?? []);
  const [updated, setUpdated] = useState<string[]>([]);
  useEffect(() => {
    if (!updated.length) return;
    const timer = setTimeout(() => setUpdated([]), UPDATE_MS);
    return () => clearTimeout(timer);
  }, [updated]);
  const isMissing = ({ zone, isOn, owner }: Row) => isOn && (zone ? zone.serial === null : owner);
  const isLoading = may("resolver") && (updated.length > 0 || rows.some(isMissing));
  useEffect(() => {
    // Workers take a moment to follow a change, so ask once more in any case.
    const timer = (isLoading ? setInterval : setTimeout)(zones.reload, LOADING_MS);
    return () => clearInterval(timer);
  }, [isLoading, all]);
  const { problems, run } = useAction();
  const nameOf = ({ list }: Row) =>
    isUnicodeName(list) ? shownName(list).replace(/\.$/, "") : titleOf(list, catalog);
  const remove = async (row: Row) => {
    const title = words.removeSure(nameOf(row));
    const lines = [words.removeMeans(row.zone?.entries ?? 0)];
    if (!row.list.includes("://")) lines.push(words.removeDeletes);
    if (!(await isConfirmed({ title, lines, yes: t.remove }))) return;
    const body = { remove: [row.list], is_allow_list: row.isAllowList, delete_uploads: true };
    await changeBlocking("lists", body, row.owner).then(onChanged);
  };
  const turn = ({ list, isOn }: Row) => {
    const body = { [isOn ? "disable" : "enable"]: [list] };
    return changeBlocking("lists", body, disablingLayer(group, list) ?? group).then(onChanged);
  };
  const { dialog, open } = useTimed(onChanged);
  const forAWhile = (row: Row) => {
    const label = row.isOn ? texts.temporary.switchOff : texts.temporary.switchOn;
    const body = { [row.isOn ? "disable" : "enable"]: [row.list] };
    const layer = disablingLayer(group, row.list) ?? group;
    const run = (duration_s: number | null) =>
      changeBlocking("lists", { ...body, duration_s }, layer);
    return { label, run: () => open({ title: `${label}: ${nameOf(row)}`, run }) };
  };
  const update = async ({ list }: Row) => {
    await changeBlocking("lists/update", { lists: [list] });
    setUpdated((before) => [...before, list]);
  };
  const state = (row: Row) => (
    <>
      <Switch {...props} row={row} title={nameOf(row)} onTurn={() => run(() => turn(row))} />
      <Status row={row} group={group} hasState={may("resolver") && Boolean(zones.value)} />
      <small aria-live="polite">{updated.includes(row.list) && words.updating}</small>
    </>
  );
  const used = rows.filter(({ isAllowList, owner }) => !isAllowList && (owner || !isForAll(group)));
  const help = [
    !isForAll(group) && (followsLists(group) ? words.inView : words.onlyOwn),
    rows.length > 0 && may("resolver") && words.ofNode,
  ];
  return (
    <>
      <EntryList
        class="block-lists"
        title={words.title}
        help={help.filter(Boolean).join(" ")}
        of={rows}
        problems={[...zones.problems, ...problems]}
        empty={words.none}
        columns={[
          {
            head: words.list,
            cell: (row) => <Title row={row} title={nameOf(row)} group={group} />,
          },
          { head: words.state, cell: state },
          isForAll(group) &&
            all.views.length + all.devices.length > 0 && {
              head: words.clients,
              cell: ({ list }) => usersOf(list, all),
              kind: "labelled",
            },
          { head: words.rules, cell: ({ zone }) => countRules(zone), kind: "number" },
          { head: words.hits, cell: ({ zone }) => countHits(zone), kind: "number" },
        ]}
        labelOf={nameOf}
        keyOf={({ list, isAllowList }) => `${isAllowList} ${list}`}
        actionsOf={(row) => [
          row.isOn &&
            row.zone?.url?.includes("://") && { label: words.update, run: () => update(row) },
          may("settings") && hasSwitch(row, all) && !foreignDisabler(row, group) && forAWhile(row),
          row.owner &&
            may("settings") && { label: t.remove, isDangerous: true, run: () => remove(row) },
        ]}
        add={words.add}
        dialog={(_, onClose) => (
          <AddList {...props} used={used.map(({ list }) => list)} onClose={onClose} />
        )}
      />
      {dialog}
    </>
  );
}

const countRules = (zone?: PolicyZone) =>
  zone && zone.serial !== null ? zone.entries.toLocaleString("en") : "–";

function countHits(zone?: PolicyZone): string {
  const hits = Object.values(zone?.hits ?? {}).reduce((sum, number) => sum + number, 0);
  return zone ? hits.toLocaleString("en") : "–";
}

/** Return the rule by which *group* has a list, if any. */
function ruleOf({ list }: Row, group: Group): Rule | undefined {
  const rules = group.rules.filter(
    ({ kind, value }) => LIST_KINDS.includes(kind) && hasList([value], list),
  );
  return rules.find(({ state }) => state === "active") ?? rules[0];
}

function Title({ row, title, group }: { row: Row; title: string; group: Group }) {
  const { list, zone } = row;
  const rule = ruleOf(row, group);
  return (
    <>
      <b>{title}</b> {row.isAllowList && <span class="badge">{words.allowList}</span>}
      {title !== list && !isUnicodeName(list) && <small>{list}</small>}
      {rule && <RuleSource of={rule} group={group} />}
      {zone?.left_out ? <small>{words.leftOut(zone.left_out, zone.example ?? "")}</small> : null}
    </>
  );
}

/** Return the layer that switches off a list, unless it is the group's own. */
function foreignDisabler({ list }: Row, group: Group): Layer | undefined {
  const layer = disablingLayer(group, list);
  return layer && !isOwnLayer(group, layer) ? layer : undefined;
}

const hasSwitch = ({ list }: Row, { everybody, views, devices }: Overview) =>
  hasList([everybody, ...views, ...devices].flatMap(listsOf), list);

function Switch(props: Props & { row: Row; title: string; onTurn: () => void }) {
  const { row, all } = props;
  if (!hasSwitch(row, all)) return null;
  return (
    <input
      type="checkbox"
      role="switch"
      aria-label={words.use(props.title)}
      checked={row.isOn}
      aria-checked={row.isOn}
      disabled={Boolean(foreignDisabler(row, props.of)) || !may("settings")}
      onChange={props.onTurn}
    />
  );
}

function Status({ row, group, hasState }: { row: Row; group: Group; hasState: boolean }) {
  const rule = ruleOf(row, group);
  const disabler = foreignDisabler(row, group);
  const off = disabler ? words.offFor(nameOfSource(sourceOf(disabler))) : words.off;
  return (
    <>
      {!row.isOn && !rule && <span class="badge">{off}</span>}
      {row.isOn && hasState && <State of={row.zone} isUsed={isInUse(row, group, rule)} />}
      {rule && <RuleState of={rule} />}
    </>
  );
}

/** Return the clients that have subscribed to *list*, in words. */
function usersOf(list: string, { everybody, views, devices }: Overview): string {
  const layers = [...views, ...devices];
  const users = layers.filter((each) => hasList(listsOf(each), list));
  if (users.length && !hasList(listsOf(everybody), list)) return words.users(users.map(labelOf));
  const isReplaced = (each: Layer) =>
    each.view &&
    !each.follows_lists &&
    hasList(everybody.block_lists, list) &&
    !users.includes(each);
  const exempt = layers.filter((each) => !isSwitchedOn(each, list) || isReplaced(each));
  return exempt.length ? words.allExcept(words.users(exempt.map(labelOf))) : words.allUsers;
}

/** Return whether a list applies now to any client of *group*. A device may have a *rule* for it. */
function isInUse({ list, zone }: Row, group: Group, rule?: Rule): boolean {
  if (rule) return rule.state === "active";
  if (group.device)
    return group.rules.some(
      ({ state, period }) => state === "active" && hasList(period?.block_lists ?? [], list),
    );
  if (group.view) return Boolean(zone?.views?.includes(group.view));
  return Boolean(zone?.is_default || zone?.views?.length || zone?.devices);
}

/** Whether the node that was asked follows a list, and why it can't update it. */
function State({ of: zone, isUsed }: { of: PolicyZone | undefined; isUsed: boolean }) {
  if (!zone) return <span class="badge">{words.states.waiting}</span>;
  const isLoaded = zone.serial !== null;
  const good = isLoaded ? (isUsed ? "active" : "idle") : "waiting";
  const state = zone.problem ? (isLoaded ? "stale" : "failed") : good;
  const loaded = new Date((zone.loaded ?? 0) * 1000);
  return (
    <>
      <span class={`badge ${zone.problem ? "warning" : state === "active" ? "come" : ""}`}>
        {words.states[state]}
      </span>{" "}
      {isLoaded && zone.loaded && (
        <small>
          {words.loaded(
            loaded.toLocaleString("en-GB", { dateStyle: "medium", timeStyle: "short" }),
          )}
        </small>
      )}
      {zone.problem && <div class="warning">{zone.problem_summary}</div>}
    </>
  );
}
