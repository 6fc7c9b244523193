// The block lists and allow lists of a group of clients, and the ways to add one.
import { useEffect, useState } from "preact/hooks";
import {
  ApiError,
  askLong,
  type Changed,
  get,
  type Job,
  may,
  ONLY_NEW,
  type PolicyZone,
} from "../api";
import { changeBlocking, type KnownList, titleOf, useTicks } from "../blocking";
import { describe, preview } from "../preview";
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
import { Progress } from "./backups";
import { Dialog } from "./dialog";
import { Problems, useAction, useLoad } from "./loading";
import { isConfirmed } from "./question";
import { nameOfSource, RuleSource, RuleState } from "./rule";

const LOADING_MS = 2000;
/** How long the states are watched after an update was requested. */
const UPDATE_MS = 30_000;
/** The policy zones that are made from settings, which other parts of the screen show. */
const GENERATED =
  /(^|\.|^device-)((allowed|blocked|scheduled)-names|limited-exceptions|blocked-service)\.$|^(bedtime|canary-domains|safe-search)\.$/;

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
const hasList = (lists: string[], list: string) => lists.map(keyOf).includes(keyOf(list));
const scheduledLists = ({ schedule }: Layer) =>
  schedule.flatMap(({ period }) => period.block_lists ?? []);
const listsOf = (group: Layer) => [
  ...group.block_lists,
  ...group.allow_lists,
  ...scheduledLists(group),
];
const followsLists = (group: Group) =>
  layersOf(group).every((each) => !each.view || each.follows_lists);
/** Return the lowest layer that switches off *list*, if any. */
const disablingLayer = (group: Group, list: string) =>
  layersOf(group).findLast((each) => hasList(each.disabled_lists, list));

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

/** Store a file as a list; if there is one of its name, the user is asked before it is replaced. */
async function store(file: File, isWide: boolean, note: (job: Job) => void): Promise<void> {
  const label = file.name
    .toLowerCase()
    .replace(/\.[a-z]+$/, "")
    .replace(/[^a-z0-9-]+/g, "-")
    .replace(/^-+|-+$/g, "");
  const name = `${label || "uploaded"}.rpz`;
  const path = `/v1/block-lists/${name}?wide_rules=${isWide}`;
  try {
    await askLong("PUT", path, file, note, ONLY_NEW);
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 412) throw error;
    const found = await preview((force) =>
      askLong<Changed>("PUT", `${path}&dry_run=true&force=${force}`, file, note),
    );
    const lines = describe(found.change);
    if (await isConfirmed({ title: words.replaceSure(name), lines, yes: words.replace }))
      await askLong("PUT", `${path}&force=${found.isGuarded}`, file, note);
  }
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
  const { problems, isBusy, run } = useAction();
  const [job, setJob] = useState<Job>();
  const [isWide, setWide] = useState(false);
  const [isPicking, setPicking] = useState(false);
  const add = (event: SubmitEvent) => {
    event.preventDefault();
    const form = event.target as HTMLFormElement;
    const given = new FormData(form);
    const body = {
      add: [String(given.get("list")).trim()],
      is_allow_list: given.get("kind") === "allow",
    };
    void run(async () => {
      await changeBlocking("lists", body, group);
      form.reset();
      onChanged();
    });
  };
  const upload = (input: HTMLInputElement) => {
    const file = input.files?.[0];
    if (!file) return;
    void run(async () => {
      await store(file, isWide, setJob).finally(() => setJob(undefined));
      onChanged();
    });
    input.value = "";
  };
  const remove = ({ list, zone, owner, isAllowList }: Row) =>
    run(async () => {
      const title = words.removeSure(titleOf(list, catalog));
      const lines = [words.removeMeans(zone?.entries ?? 0)];
      if (!(await isConfirmed({ title, lines, yes: t.remove }))) return;
      await changeBlocking("lists", { remove: [list], is_allow_list: isAllowList }, owner);
      onChanged();
    });
  const turn = ({ list, isOn }: Row) =>
    run(() =>
      changeBlocking(
        "lists",
        { [isOn ? "disable" : "enable"]: [list] },
        disablingLayer(group, list) ?? group,
      ).then(onChanged),
    );
  const update = ({ list }: Row) =>
    run(async () => {
      await changeBlocking("lists/update", { lists: [list] });
      setUpdated((before) => [...before, list]);
    });
  const hasUsers = isForAll(group) && all.views.length + all.devices.length > 0;
  return (
    <>
      <h2>{words.title}</h2>
      <p class="dim">
        {!isForAll(group) && (followsLists(group) ? words.inView : words.onlyOwn)}{" "}
        {rows.length ? may("resolver") && words.ofNode : words.none}
      </p>
      <Problems of={[...zones.problems, ...problems]} />
      {rows.length > 0 && (
        <table class="block-lists">
          <thead>
            <tr>
              <th>{words.list}</th>
              <th>{words.state}</th>
              {hasUsers && <th>{words.clients}</th>}
              <th class="number">{words.rules}</th>
              <th class="number">{words.hits}</th>
              <th>
                <span class="only-read">{t.actions}</span>
              </th>
            </tr>
          </thead>
          <tbody>
            {rows.map((row) => (
              <ListRow
                key={`${row.isAllowList} ${row.list}`}
                of={row}
                title={titleOf(row.list, catalog)}
                group={group}
                all={all}
                hasState={may("resolver") && Boolean(zones.value)}
                isUpdated={updated.includes(row.list)}
                onTurn={() => turn(row)}
                onUpdate={() => update(row)}
                hasUsers={hasUsers}
                onRemove={() => remove(row)}
              />
            ))}
          </tbody>
        </table>
      )}
      {may("settings") && (
        <div class="add-list">
          <button type="button" onClick={() => setPicking(true)}>
            {words.pick}
          </button>
          <form class="row-form" onSubmit={add}>
            <label>
              {words.url}
              <input
                name="list"
                required
                placeholder="https://lists.example/hosts.txt"
                autocapitalize="none"
              />
            </label>
            <select name="kind" aria-label={words.kind}>
              <option value="block">{words.kinds.block}</option>
              <option value="allow">{words.kinds.allow}</option>
            </select>
            <button type="submit">{words.add}</button>
          </form>
          {isForAll(group) && (
            <label>
              <input type="checkbox" checked={isWide} onChange={() => setWide(!isWide)} />
              {words.wideRules}
            </label>
          )}
          {isForAll(group) && (
            <label>
              {words.upload}
              <input
                type="file"
                disabled={isBusy}
                onChange={(event) => upload(event.currentTarget)}
              />
            </label>
          )}
          {job && <Progress of={job} />}
        </div>
      )}
      {isPicking && <Catalog {...props} onClose={() => setPicking(false)} />}
    </>
  );
}

function ListRow(props: {
  of: Row;
  title: string;
  group: Group;
  all: Overview;
  isUpdated: boolean;
  hasState: boolean;
  onTurn: () => void;
  onUpdate: () => void;
  hasUsers: boolean;
  onRemove: () => void;
}) {
  const { list, zone, owner, isAllowList, isOn } = props.of;
  const { group, all } = props;
  const hasSwitch = hasList([all.everybody, ...all.views, ...all.devices].flatMap(listsOf), list);
  const disabling = disablingLayer(group, list);
  const isOffElsewhere = disabling && !isOwnLayer(group, disabling);
  const rules = group.rules.filter(
    ({ kind, value }) => LIST_KINDS.includes(kind) && hasList([value], list),
  );
  const rule = rules.find(({ state }) => state === "active") ?? rules[0];
  const hits = Object.values(zone?.hits ?? {}).reduce((sum, number) => sum + number, 0);
  return (
    <tr>
      <td>
        {props.title} {isAllowList && <span class="badge">{words.allowList}</span>}
        {props.title !== list && (
          <div>
            <small>{list}</small>
          </div>
        )}
        {rule && <RuleSource of={rule} group={group} />}
        {zone?.left_out ? (
          <div class="dim">{words.leftOut(zone.left_out, zone.example ?? "")}</div>
        ) : null}
      </td>
      <td>
        {hasSwitch && (
          <input
            type="checkbox"
            role="switch"
            aria-label={words.use(props.title)}
            checked={isOn}
            aria-checked={isOn}
            disabled={isOffElsewhere || !may("settings")}
            onChange={props.onTurn}
          />
        )}
        {!isOn && !rule && (
          <span class="badge">
            {isOffElsewhere ? words.offFor(nameOfSource(sourceOf(disabling))) : words.off}
          </span>
        )}
        {isOn && props.hasState && <State of={zone} isUsed={isInUse(props.of, group, rule)} />}
        {rule && <RuleState of={rule} />}
        <div class="dim" aria-live="polite">
          {props.isUpdated && words.updating}
        </div>
      </td>
      {props.hasUsers && <td data-label={words.clients}>{usersOf(list, all)}</td>}
      <td class="number" data-label={words.rules}>
        {zone && zone.serial !== null ? zone.entries.toLocaleString("en") : "–"}
      </td>
      <td class="number" data-label={words.hits}>
        {zone ? hits.toLocaleString("en") : "–"}
      </td>
      <td class="number">
        {isOn && zone?.url?.includes("://") && (
          <button
            type="button"
            class="quiet"
            aria-label={`${words.update} ${props.title}`}
            onClick={props.onUpdate}
          >
            {words.update}
          </button>
        )}
        {owner && may("settings") && (
          <button
            type="button"
            class="quiet"
            aria-label={`${t.remove} ${props.title}`}
            onClick={props.onRemove}
          >
            {t.remove}
          </button>
        )}
      </td>
    </tr>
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
  const exempt = layers.filter((each) => hasList(each.disabled_lists, list) || isReplaced(each));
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

/** Each tick adds or removes a well-known list at once. */
function Catalog({ of: group, catalog, onChanged, onClose }: Props & { onClose: () => void }) {
  const { isTicked, toggle, problems } = useTicks(group.block_lists, (body) =>
    changeBlocking("lists", body, group).then(onChanged),
  );
  const item = ({ url, title, description }: KnownList) => {
    const isOwn = isTicked(url);
    const isInherited =
      !isOwn &&
      group.below.some(
        (each) => (each.view || followsLists(group)) && each.block_lists.includes(url),
      );
    return (
      <label key={url} title={url}>
        <input
          type="checkbox"
          checked={isOwn || isInherited}
          disabled={isInherited}
          onChange={(event) => toggle(url, event.currentTarget.checked)}
        />
        <span>
          {title} <small>{isInherited ? words.inherited : description}</small>
        </span>
      </label>
    );
  };
  return (
    <Dialog title={words.known} onClose={onClose} isWide>
      <p class="dim">{words.knownMeans}</p>
      <div class="catalog">
        {[...new Set(catalog.map(({ purpose }) => purpose))].map((purpose) => (
          <fieldset key={purpose}>
            <legend>{purpose}</legend>
            {catalog.filter((each) => each.purpose === purpose).map(item)}
          </fieldset>
        ))}
      </div>
      <Problems of={problems} />
      <button type="button" class="main" onClick={onClose}>
        {words.done}
      </button>
    </Dialog>
  );
}
