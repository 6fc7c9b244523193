// The queries of clients: those of the moment, and earlier ones from the query log.
import { useEffect, useRef, useState } from "preact/hooks";
import { ApiError, download, get, may, type Problem, type Query } from "../api";
import { shownName, withShownNames } from "../reading";
import { parameters, queriesLink } from "../route";
import { t } from "../texts";
import { texts } from "../texts/home";
import { texts as log } from "../texts/query_log";
import { readable } from "../wording";
import { fieldTime } from "../times";
import { flushCaches } from "./cache";
import { DeviceButton, DeviceChoices } from "./device";
import { Explanation } from "./explanation";
import { Problems, problemsOf, useAction } from "./loading";
import { LogSwitch, type Privacy, PrivacyNote } from "./log_switch";

type Filters = Record<string, string | undefined>;
type Found = { queries: Query[]; node?: string; oldest?: string | null; reached?: string | null; next?: string | null; nodes?: { id: string; problem?: string }[]; is_kept?: boolean; privacy?: Privacy };

const KEPT = 200;
/** Rows stay in their place for so long after the pointer has moved over them. */
const AIMING_MS = 1500;
const FOLLOW_MS = 2000;
const SETTINGS_MS = 1000;

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const moment = (time: string) => new Date(time).toLocaleString("en-GB", { dateStyle: "medium", timeStyle: "medium" });

/** Preact needs a key for each row, and two queries can be equal. */
const keys = new WeakMap<Query, number>();
let lastKey = 0;
const keyOf = (query: Query) => keys.get(query) ?? keys.set(query, ++lastKey).get(query);

export function Queries() {
  const { client, name, result, view, since, until } = parameters.value;
  const filters = { client, name, result, view, since, until };
  const [showsFilters, setShowsFilters] = useState(false);
  const [switched, setSwitched] = useState(0);
  // On a phone, the open filters would push the result off the screen.
  useEffect(() => setShowsFilters(false), [queriesLink(filters)]);
  return (
    <div class="scroll queries">
      {may("settings") && <LogSwitch onChanged={() => setSwitched(switched + 1)} />}
      <button class="show-filters" aria-expanded={showsFilters} onClick={() => setShowsFilters(!showsFilters)}>
        {texts.queries.filters(Object.values(filters).filter(Boolean).length)}
      </button>
      <FilterFields of={filters} />
      <Log key={switched + queriesLink(filters)} filters={filters} />
    </div>
  );
}

/** Return the filters for the time from 18:00 yesterday to 06:00 today. */
function lastNight(): Filters {
  const at = (hours: number) => new Date(new Date().setHours(hours, 0, 0, 0)).toJSON();
  return { since: at(-6), until: at(6) };
}

function FilterFields({ of: filters }: { of: Filters }) {
  const form = useRef<HTMLFormElement>(null);
  const inputs = () => [...form.current!.querySelectorAll<HTMLInputElement>("[name]")];
  const isTime = (input: HTMLInputElement) => input.type === "datetime-local";
  useEffect(() => {
    for (const input of inputs()) input.value = isTime(input) ? fieldTime(filters[input.name]) : (filters[input.name] ?? "");
  }, [queriesLink(filters)]);
  const apply = (event: Event, more: Filters = {}) => {
    event.preventDefault();
    const given = inputs().map((input) => [input.name, isTime(input) ? input.value && new Date(input.value).toJSON() : input.value.trim()]);
    location.hash = queriesLink({ ...filters, ...Object.fromEntries(given), ...more });
  };
  const field = (name: keyof typeof t.queries.fields, type = "text") => (
    <label>
      {t.queries.fields[name][0]}
      <input name={name} type={type as "text"} placeholder={t.queries.fields[name][1]} list={name === "client" ? "devices" : undefined} autocapitalize="none" />
    </label>
  );
  return (
    <form ref={form} class="filters" onSubmit={apply}>
      {field("client")}
      <DeviceChoices id="devices" />
      {field("name")}
      <label>
        {t.queries.result}
        <select name="result" onChange={apply}>
          <option value="">{t.queries.any}</option>
          {Object.entries(t.queries.results).map(([value, label]) => (
            <option key={value} value={value}>{label}</option>
          ))}
        </select>
      </label>
      {may("resolver") && [field("since", "datetime-local"), field("until", "datetime-local")]}
      <button>{t.queries.apply}</button>
      {may("resolver") && <button type="button" onClick={(event) => apply(event, lastNight())}>{log.lastNight}</button>}
      {Object.values(filters).some(Boolean) && <a href={queriesLink({})}>{t.queries.all}</a>}
    </form>
  );
}

function Log({ filters }: { filters: Filters }) {
  const isLive = !filters.since && !filters.until;
  const maySearch = may("resolver") || !isLive;
  const [live, setLive] = useState<Found>();
  const [liveProblems, setLiveProblems] = useState<Problem[]>([]);
  const [stored, setStored] = useState<Found>();
  const [hasNoLog, setNoLog] = useState(false);
  const [isPaused, setPaused] = useState(false);
  const [opened, setOpened] = useState<Query>();
  const [renamed, setRenamed] = useState(0);
  const aimedAt = useRef(0);
  const { problems, isBusy, run } = useAction();

  /** Return a page of the log, or nothing if there is no log. */
  const find = async (more: Filters = {}) => {
    try {
      const found = await get<Found>("/v1/queries", { ...filters, stored: "true", ...more });
      setNoLog(false);
      return found;
    } catch (error) {
      if (!(error instanceof ApiError) || error.status !== 409) throw error;
      setNoLog(true);
    }
  };
  const search = () =>
    run(async () => {
      const found = await find({ after: stored?.next ?? undefined });
      if (!found || !stored?.next) return setStored(found);
      // Later pages leave out the nodes that have been searched to the end.
      const nodes = stored.nodes?.map((node) => found.nodes?.find(({ id }) => id === node.id) ?? node);
      setStored({ ...found, nodes, oldest: stored.oldest, queries: [...stored.queries, ...found.queries] });
    });
  useEffect(() => void (maySearch && search()), []);
  useEffect(() => void (maySearch && live?.is_kept && search()), [live?.is_kept]);

  // The cluster's log has every query, so it replaces the sample.
  const isSampled = isLive && !stored?.is_kept && (!maySearch || hasNoLog || Boolean(stored) || problems.length > 0);
  const isWatching = isLive && !isPaused && !opened;
  useEffect(() => {
    let isCurrent = isWatching && Boolean(stored?.is_kept);
    const summary = (found?: Found) => JSON.stringify([found?.queries[0], found?.nodes?.map(({ problem }) => problem)]);
    const follow = async () => {
      // A search of the last seconds is cheap with any filter. The whole page is read only if its result changes.
      let before = summary(stored && { ...stored, queries: [] });
      while (await sleep(FOLLOW_MS).then(() => isCurrent)) {
        if (document.hidden || Date.now() - aimedAt.current < AIMING_MS) continue;
        try {
          const recent = summary(await find({ since: "1m" }));
          const found = recent === before ? null : await find();
          if (isCurrent && found !== null) setStored(found);
          before = recent;
          setLiveProblems([]);
        } catch (error) {
          setLiveProblems(problemsOf(error));
        }
      }
    };
    void follow();
    return () => {
      isCurrent = false;
    };
  }, [isWatching, stored?.is_kept]);
  useEffect(() => {
    let isCurrent = isWatching && isSampled;
    const watch = async () => {
      while (isCurrent) {
        try {
          const found = await get<Found>("/v1/queries", filters);
          while (Date.now() - aimedAt.current < AIMING_MS) await sleep(200);
          if (isCurrent) setLive((before) => ({ ...found, queries: [...found.queries, ...(before?.queries ?? [])].slice(0, KEPT) }));
          setLiveProblems([]);
        } catch (error) {
          setLiveProblems(problemsOf(error));
          await sleep(3000);
        }
      }
    };
    void watch();
    return () => {
      isCurrent = false;
    };
  }, [isWatching, isSampled]);

  /** Show the new name of a device in all rows of the *sender*, without losing the place in the list. */
  const rename = (sender: Query, name: string) => {
    for (const query of [...(live?.queries ?? []), ...(stored?.queries ?? [])]) {
      const isSame = query.client === sender.client && query.mac === sender.mac && query.device_id === sender.device_id;
      if (query !== sender && (isSame || (sender.is_named && query.device === sender.device))) Object.assign(query, { device: name, is_named: true });
    }
    Object.assign(sender, { device: name, is_named: true });
    setRenamed(renamed + 1);
  };
  const rows = (queries: Query[]) => (
    <div class="rows" onPointerMove={() => (aimedAt.current = Date.now())}>
      <div class="row-head query-row">
        <span>{t.queries.time}</span>
        <span class="client">{t.queries.fields.client[0]}</span>
        <span class="data">{log.question}</span>
        <span class="source">{log.source}</span>
        <span>{t.queries.result}</span>
      </div>
      {queries.map((query) => (
        <Row key={keyOf(query)} query={query} isOpen={query === opened} onClick={() => setOpened(query === opened ? undefined : query)} onNamed={(name) => rename(query, name)} />
      ))}
    </div>
  );
  const togglePause = () => {
    setPaused(isWatching);
    setOpened(undefined);
  };
  const pause = (
    <label class="pause">
      <input type="checkbox" checked={!isWatching} onChange={togglePause} /> {t.activity.paused}
    </label>
  );
  const searchOlder = () => {
    if (stored?.is_kept) setPaused(true);
    void search();
  };
  const exportAll = () => run(() => download(`/v1/queries/csv?${queriesLink(filters).split("?")[1] ?? ""}`, "queries.csv"));
  const nodes = stored?.nodes ?? [];
  const searched = nodes.filter(({ problem }) => !problem).map(({ id }) => id);
  const shownProblems = liveProblems.length ? liveProblems : problems;
  return (
    <>
      <Problems of={shownProblems} />
      <PrivacyNote of={(isSampled ? live : stored)?.privacy} />
      {isSampled && (
        <>
          <header>
            <h2>{t.queries.now}</h2>
            <span class="dim">{opened ? t.queries.held : live && t.queries.sample(live.node)}</span>
            {pause}
          </header>
          {live?.queries.length ? rows(live.queries) : !shownProblems.length && <p class="empty">{live || !isWatching ? t.activity.noQueries : t.loading}</p>}
          {live?.queries.length === KEPT && (
            <p class="dim">
              {t.queries.newest(KEPT)} {stored && <a href={queriesLink({ ...filters, until: live.queries.at(-1)!.time })}>{t.queries.before}</a>}
            </p>
          )}
        </>
      )}
      {(stored || hasNoLog) && (
        <header>
          <h2>{isSampled ? t.queries.earlier : log.title}</h2>
          {searched.length > 0 && <span class="dim">{log.reach(searched, stored?.oldest && moment(stored.oldest))}</span>}
          {stored && <button class="quiet" disabled={isBusy} onClick={exportAll}>{log.export}</button>}
          {isLive && !isSampled && pause}
        </header>
      )}
      {nodes.map(({ id, problem }) => problem && <p key={id} class="warning silent">{log.missing(id, problem)}</p>)}
      {hasNoLog && (
        <div class="empty no-log">
          <b>{log.noLog}</b>
          <p>{may("settings") ? log.turnOn : log.whoCan}</p>
          {!isLive && <a href={queriesLink({ ...filters, since: undefined, until: undefined })}>{log.watch}</a>}
        </div>
      )}
      {!stored && !hasNoLog && !isSampled && !problems.length && <p class="empty">{log.searching}</p>}
      {stored && (stored.queries.length ? rows(stored.queries) : !stored.next && <p class="empty">{t.nothingFound}</p>)}
      {stored?.next && (
        <p class="tools">
          <button disabled={isBusy} onClick={searchOlder}>{t.queries.older}</button>
          {stored.reached && <span class="dim">{t.queries.reached(moment(stored.reached))}</span>}
        </p>
      )}
    </>
  );
}

const sourceOf = ({ source }: Query) => source && (log.sources[source] ?? source);
const hasWaited = (query: Query) => (query.duration_us ?? 0) >= 100;
const durationOf = (query: Query) => (hasWaited(query) ? t.duration(query.duration_us!) : log.atOnce);

/** The records that the client got, their source and the time taken. Older releases logged none of them. */
function Answer({ query }: { query: Query }) {
  const facts = [
    [log.answer, query.answer?.map((line) => (line.includes('"') ? line : withShownNames(line))).join("\n")],
    [log.source, [sourceOf(query), query.upstream].filter(Boolean).join(", ")],
    [log.duration, typeof query.duration_us === "number" ? durationOf(query) : ""],
  ];
  return (
    <dl class="logged-answer">
      {facts.map(([label, value]) => value && <div key={label}><dt>{label}</dt><dd>{value}</dd></div>)}
    </dl>
  );
}

type RowProps = { query: Query; onNamed: (name: string) => void };

function Row({ query, isOpen, onClick, onNamed }: RowProps & { isOpen: boolean; onClick: () => void }) {
  const result = (query.result || query.rcode).toLowerCase();
  const time = new Date(query.time);
  return (
    <div>
      <button class="row query-row" aria-expanded={isOpen} onClick={onClick}>
        <time>
          {time.toDateString() !== new Date().toDateString() && <small>{time.toLocaleDateString("en-GB", { day: "numeric", month: "short" })} </small>}
          {time.toLocaleTimeString("en-GB")}
        </time>
        <span class="client" title={query.client}>{query.device ?? (query.client || "–")}</span>
        <span class="data">
          <span>
            {shownName(query.name ?? "")} <span class="type">{query.type}</span>
          </span>
          {query.view && <span class="badge">{query.view}</span>}
        </span>
        <span class="source dim">{[query.source !== "blocked" && sourceOf(query), hasWaited(query) && durationOf(query)].filter(Boolean).join(", ")}</span>
        <span class={["noerror", "nxdomain"].includes(result) ? "dim" : "warning"}>{t.queries.results[result] ?? query.rcode}</span>
      </button>
      {isOpen && <Opened query={query} onNamed={onNamed} />}
    </div>
  );
}

/** Why a query was answered like this, and what can be done about it. */
function Opened({ query, onNamed }: RowProps) {
  const { name, type, client, view, reason, time, transport, node, device, mac, device_id: id } = query;
  const box = useRef<HTMLDivElement>(null);
  useEffect(() => void box.current?.parentElement?.scrollIntoView({ block: "nearest" }), []);
  const [changes, setChanges] = useState(0);
  const onSaved = (name: string) => {
    onNamed(name);
    // The workers need a moment to learn the device's new view.
    setTimeout(() => setChanges((before) => before + 1), SETTINGS_MS);
  };
  // Behind a router or on the road, the address does not say which device has asked.
  const asDevice = id ?? (query.is_named && mac ? device : undefined);
  const [told, setTold] = useState("");
  const { problems, isBusy, run } = useAction();
  const flush = () => run(async () => setTold(await flushCaches({ what: "name", name })));
  const isBlocked = query.result === "blocked";
  const explanation = name && may("resolver") && (
    <>
      <h3>{t.queries.today}</h3>
      <Explanation key={changes} name={name} type={type ?? "A"} client={client} device={asDevice} sender={query.is_named ? device : undefined} view={changes ? null : view} isBrief={isBlocked} />
    </>
  );
  return (
    <div ref={box} class="opened">
      <p><b>{readable(reason)}</b></p>
      {isBlocked && explanation}
      <Answer query={query} />
      <p class="dim">{t.queries.asked(log.client(client || log.noClient, device, mac), shownName(name ?? ""), transport.toUpperCase(), moment(time))} {node && log.answeredBy(node)}</p>
      <div class="tools">
        {client && <a href={queriesLink({ client: device ?? mac ?? client })}>{t.queries.ofClient}</a>}
        {name && <a href={queriesLink({ name })}>{t.queries.ofName}</a>}
        {client && <DeviceButton query={query} onSaved={onSaved} />}
        {name && may("resolver") && <button disabled={isBusy} onClick={flush}>{t.activity.flush}</button>}
        {told && <span role="status">{told}</span>}
      </div>
      <Problems of={problems} />
      {!isBlocked && explanation}
    </div>
  );
}
