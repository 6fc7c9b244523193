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
import { changeBlocking, type Group, type KnownList, type Overview, titleOf } from "../blocking";
import { describe, preview } from "../preview";
import { t } from "../texts";
import { texts } from "../texts/blocking";
import { Progress } from "./backups";
import { Dialog } from "./dialog";
import { Problems, useAction, useLoad } from "./loading";
import { isConfirmed } from "./question";

const LOADING_MS = 2000;
/** The policy zones that are made from settings, which other parts of the screen show. */
const GENERATED = /(^|\.)(allowed|blocked)-names\.$|^(bedtime|canary-domains|safe-search)\.$/;

const words = texts.lists;

type Props = { of: Group; all: Overview; catalog: KnownList[]; onChanged: () => void };
/** A list that is not the group's *own* comes from the configuration, a view or a schedule. */
type Row = { list: string; zone: PolicyZone | undefined; isOwn: boolean; isAllowList: boolean };

const loadZones = async (): Promise<PolicyZone[]> =>
  may("resolver") ? (await get<{ zones: PolicyZone[] }>("/v1/resolver/policy")).zones : [];

function rowsOf(group: Group, zones: PolicyZone[]): Row[] {
  const row = (list: string, isOwn: boolean, isAllowList: boolean): Row => {
    const name = `${list.replace(/\.$/, "")}.`;
    const zone = zones.find(
      (each) => (each.url === list || each.name === name) && !each.is_allow_list === !isAllowList,
    );
    return { list, zone, isOwn, isAllowList };
  };
  const own = [
    ...[...new Set(group.block_lists)].map((list) => row(list, true, false)),
    ...group.allow_lists.map((list) => row(list, true, true)),
  ];
  const scheduled = group.schedule.flatMap(({ period }) => period.block_lists ?? []);
  const others = group.view
    ? [...new Set(scheduled)].map((list) => row(list, false, false))
    : zones
        .filter(({ name }) => !GENERATED.test(name))
        .map((zone) => row(zone.url ?? zone.name, false, Boolean(zone.is_allow_list)));
  return [...own, ...others.filter(({ zone }) => zone && !own.some((each) => each.zone === zone))];
}

/** Store a file as a list; if there is one of its name, the user is asked before it is replaced. */
async function store(file: File, note: (job: Job) => void): Promise<void> {
  const label = file.name
    .toLowerCase()
    .replace(/\.[a-z]+$/, "")
    .replace(/[^a-z0-9-]+/g, "-")
    .replace(/^-+|-+$/g, "");
  const name = `${label || "uploaded"}.rpz`;
  const path = `/v1/block-lists/${name}`;
  try {
    await askLong("PUT", path, file, note, ONLY_NEW);
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 412) throw error;
    const found = await preview((force) =>
      askLong<Changed>("PUT", `${path}?dry_run=true&force=${force}`, file, note),
    );
    const lines = describe(found.change);
    if (await isConfirmed({ title: words.replaceSure(name), lines, yes: words.replace }))
      await askLong("PUT", `${path}?force=${found.isGuarded}`, file, note);
  }
}

export function BlockLists(props: Props) {
  const { of: group, all, catalog, onChanged } = props;
  const zones = useLoad(loadZones, [all]);
  const rows = rowsOf(group, zones.value ?? []);
  const isLoading = may("resolver") && rows.some(({ zone }) => !zone || zone.serial === null);
  useEffect(() => {
    // Workers take a moment to follow a change, so ask once more in any case.
    const timer = (isLoading ? setInterval : setTimeout)(zones.reload, LOADING_MS);
    return () => clearInterval(timer);
  }, [isLoading, all]);
  const { problems, isBusy, run } = useAction();
  const [job, setJob] = useState<Job>();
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
      await changeBlocking("lists", body, group.view);
      form.reset();
      onChanged();
    });
  };
  const upload = (input: HTMLInputElement) => {
    const file = input.files?.[0];
    if (!file) return;
    void run(async () => {
      await store(file, setJob).finally(() => setJob(undefined));
      onChanged();
    });
    input.value = "";
  };
  const remove = ({ list, zone, isAllowList }: Row) =>
    run(async () => {
      const title = words.removeSure(titleOf(list, catalog));
      const lines = [words.removeMeans(zone?.rules ?? 0)];
      if (!(await isConfirmed({ title, lines, yes: t.remove }))) return;
      await changeBlocking("lists", { remove: [list], is_allow_list: isAllowList }, group.view);
      onChanged();
    });
  const hasUsers = !group.view && all.views.length > 0;
  return (
    <>
      <h2>{words.title}</h2>
      <p class="dim">
        {group.view && (group.follows_lists ? words.inView : words.onlyOwn)}{" "}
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
                view={group.view}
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
          {!group.view && (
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
  view: string | null;
  hasUsers: boolean;
  onRemove: () => void;
}) {
  const { list, zone, isOwn, isAllowList } = props.of;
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
        {zone?.left_out ? (
          <div class="dim">{words.leftOut(zone.left_out, zone.example ?? "")}</div>
        ) : null}
      </td>
      <td>{may("resolver") && <State of={zone} view={props.view} />}</td>
      {props.hasUsers && (
        <td data-label={words.clients}>
          {(zone && words.users(zone.is_default, zone.views)) || "–"}
        </td>
      )}
      <td class="number" data-label={words.rules}>
        {zone && zone.serial !== null ? zone.rules.toLocaleString("en") : "–"}
      </td>
      <td class="number" data-label={words.hits}>
        {zone ? hits.toLocaleString("en") : "–"}
      </td>
      <td class="number">
        {isOwn && may("settings") && (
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

/** Whether the node that was asked follows a list, and why it can't update it. */
function State({ of: zone, view }: { of: PolicyZone | undefined; view: string | null }) {
  if (!zone) return <span class="badge">{words.states.waiting}</span>;
  const isLoaded = zone.serial !== null;
  const isUsed = view ? zone.views?.includes(view) : zone.is_default || zone.views?.length;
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
      {zone.problem && <div class="warning">{zone.problem.replace(`${zone.url}: `, "")}</div>}
    </>
  );
}

/** Each tick adds or removes a well-known list at once. */
function Catalog({ of: group, all, catalog, onChanged, onClose }: Props & { onClose: () => void }) {
  const { problems, run } = useAction();
  // A tick shows before the node's reply has come.
  const [ticks, setTicks] = useState<Record<string, boolean>>({});
  const toggle = (url: string, isWanted: boolean) =>
    run(async () => {
      setTicks((before) => ({ ...before, [url]: isWanted }));
      try {
        await changeBlocking("lists", isWanted ? { add: [url] } : { remove: [url] }, group.view);
      } catch (error) {
        setTicks((before) => ({ ...before, [url]: !isWanted }));
        throw error;
      }
      onChanged();
    });
  const item = ({ url, title, description }: KnownList) => {
    const isOwn = ticks[url] ?? group.block_lists.includes(url);
    const isInherited = !isOwn && group.follows_lists && all.everybody.block_lists.includes(url);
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
