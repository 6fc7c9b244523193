// What the nodes were asked in a span of time: figures, charts and top lists.
import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import { get, may, type Counts, type Point, type Traffic as Found } from "../api";
import { changes } from "../live";
import { shownName } from "../reading";
import { link, open, queriesLink, route } from "../route";
import { change } from "../settings";
import { t } from "../texts";
import { texts } from "../texts/home";
import { Chart, Sparkline, type Series } from "./chart";
import { Contents, Problems, useAction, useLoad } from "./loading";
import { PrivacyNote } from "./log_switch";
import { isConfirmed } from "./question";

type History = Found["history"];

const RELOAD_MS = 10_000;
const MEASURED_US_MAX = 1_000_000;
const SWITCH = "logging.top_lists";
const RESULTS = ["noerror", "blocked", "nxdomain", "servfail", "refused", "other"] as const;

const short = (value: number) => value.toLocaleString("en", { notation: "compact", maximumSignificantDigits: 3 });
const percent = (value: number | null) => (value === null ? "–" : `${value.toLocaleString("en", { maximumFractionDigits: 1 })} %`);
const share = (part: number, whole: number) => (whole ? (100 * part) / whole : null);
const cached = ({ cache_hits, cache_misses }: Counts) => share(cache_hits, cache_hits + cache_misses);
/** The RRset cache answers some of the queries that the message cache misses. */
const hitsOfBoth = ({ cache_hits, rrset_cache_hits }: Counts) => cache_hits + rrset_cache_hits;
const cachedInBoth = (counts: Counts) => share(hitsOfBoth(counts), Math.max(hitsOfBoth(counts), counts.cache_hits + counts.cache_misses));
const blockedShare = ({ blocked, queries }: Counts) => share(Math.min(blocked, queries), queries);
const usesCache = (counts: Counts) => hitsOfBoth(counts) + counts.cache_misses > 0;
const duration = (us: number | null) => (us === null ? "–" : t.duration(us));

/** Each cache is asked only for what the one before it lacks. */
const CACHES: Series[] = [
  { kind: "cached", label: texts.charts.caches.message, read: cached },
  { kind: "rrset", label: texts.charts.caches.rrset, read: (counts) => share(counts.rrset_cache_hits, counts.rrset_cache_hits + counts.rrset_cache_misses) },
  { kind: "shared", label: texts.charts.caches.shared, read: (counts) => share(counts.shared_cache_hits, counts.shared_cache_hits + counts.shared_cache_misses) },
];

type Props = { first: ComponentChildren; children: ComponentChildren; firstQuery: ComponentChildren; isBlocking: boolean | undefined };

/** *first* is shown above the figures, and the *children* between the figures and the charts.
 * *firstQuery* takes the place of the charts while there are no queries. */
export function Traffic({ first, children, firstQuery, isBlocking }: Props) {
  const [, asked = "", node = ""] = route.value;
  const span = Object.hasOwn(t.home.spans, asked) ? asked : "24h";
  const found = useLoad(() => get<Found>("/v1/statistics", { span, node }), [span, node, changes.value.find(({ settings }) => settings?.includes(SWITCH))]);
  useEffect(() => {
    const timer = setInterval(() => document.hidden || found.reload(), RELOAD_MS);
    return () => clearInterval(timer);
  }, []);
  const nodes = new Set([...(found.value?.members ?? []).map(({ id }) => id), node].filter(Boolean));
  const answered = found.value?.history.nodes.some(({ problem }) => !problem) && found.value.history;
  return (
    <>
      <header>
        <h1>{t.screens.home}</h1>
        {(nodes.size > 1 || node) && (
          <select aria-label={t.home.nodes} value={node} onChange={({ currentTarget }) => open("home", span, currentTarget.value)}>
            <option value="">{t.home.all}</option>
            {[...nodes].map((id) => <option key={id} value={id}>{t.home.node(id)}</option>)}
          </select>
        )}
        <nav class="tabs" aria-label={t.home.span}>
          {Object.entries(t.home.spans).map(([name, label]) => (
            <a key={name} href={link("home", name, node)} aria-current={name === span ? "page" : undefined}>{label}</a>
          ))}
        </nav>
      </header>
      {first}
      <Contents of={found}>
        {({ history, members, total }) => {
          const rates = (node ? members.find(({ id }) => id === node)?.figures : total)?.rates;
          const silent = history.nodes.filter(({ problem }) => problem);
          return (
            <>
              {answered && <Figures of={history} isBlocking={isBlocking} rate={(rates?.["queries_udp"] ?? 0) + (rates?.["queries_tcp"] ?? 0)} />}
              {silent.map(({ id, problem }) => <p key={id} class="warning silent" title={problem}>{t.home.silent(id)}</p>)}
            </>
          );
        }}
      </Contents>
      {children}
      {answered && (
        <>
          {!answered.sum.queries && (
            <div class="empty first-query">
              <b>{t.home.noQueries}</b> {firstQuery && texts.next.query} {firstQuery}
            </div>
          )}
          <Charts of={answered} isBlocking={isBlocking} />
          <TopLists of={answered} reload={found.reload} />
        </>
      )}
    </>
  );
}

function Figures({ of: { sum, points }, rate, isBlocking }: { of: History; rate: number; isBlocking: boolean | undefined }) {
  const p99 = sum.latency_p99_us;
  const figures: [string, string, ComponentChildren, Series["read"]][] = [
    [t.home.queries, short(sum.queries), t.home.now(short(rate)), ({ queries }, seconds) => queries / seconds],
    [t.home.blocked, short(sum.blocked), sum.queries ? t.home.ofQueries(percent(share(sum.blocked, sum.queries))) : "", blockedShare],
    [t.home.cache, percent(cachedInBoth(sum)), t.home.hits(short(hitsOfBoth(sum))), cachedInBoth],
    [t.home.median, duration(sum.latency_p50_us), p99 && (p99 < MEASURED_US_MAX ? t.home.slowest(duration(p99)) : t.home.slow), ({ latency_p50_us }) => latency_p50_us],
  ];
  const isShown = { [t.home.blocked]: isBlocking || sum.blocked > 0, [t.home.cache]: usesCache(sum) };
  return (
    <section class="figures">
      {figures.filter(([label]) => isShown[label] ?? true).map(([label, value, more, read]) => (
        <div key={label}>
          <p>{label}</p>
          <strong>{value}</strong>
          <Sparkline points={points} read={read} />
          <p>{more}</p>
        </div>
      ))}
    </section>
  );
}

function Charts({ of: { points, nodes, step_s, sum }, isBlocking }: { of: History; isBlocking: boolean | undefined }) {
  // A node that does not answer is named above the charts: it would hatch all of them.
  const shown = points.map((point) => ({ ...point, missing: point.missing.filter((id) => !nodes.some((node) => node.id === id && node.problem)) }));
  const axis = { points: shown, step: step_s };
  const iso = (at_s: number) => new Date(at_s * 1000).toISOString();
  const toQueries = (result?: string) =>
    may("resolver") ? ({ at_s }: Point) => queriesLink({ since: iso(at_s), until: iso(at_s + step_s), result }) : undefined;
  const caches = CACHES.filter(({ read }) => points.some((point) => point.counts && read(point.counts, point.seconds, point) !== null));
  const memory: Series = { kind: "memory", label: texts.charts.memory, read: (_counts, _seconds, { memory_octets }) => memory_octets };
  const memoryMax = Math.max(0, ...points.map(({ memory_octets }) => memory_octets ?? 0));
  const labels = { ...t.home.results, blocked: t.home.blocked };
  const results = RESULTS.map((kind): Series => ({ kind, label: labels[kind], read: (counts) => counts.results[kind] }));
  // With an even top, the middle of the scale is a whole number too.
  const counted = { ...axis, unit: short, scaleUnit: 2 };
  return (
    <div class="graphs">
      {sum.queries > 0 && (
        <>
          <Chart {...counted} label={texts.charts.per(t.home.queries, step_s)} series={results} linkOf={toQueries()} />
          {sum.blocked > 0 && <Chart {...counted} label={texts.charts.per(t.home.blocked, step_s)} series={[{ kind: "blocked", label: t.home.blocked, read: ({ blocked }) => blocked }]} linkOf={toQueries("blocked")} />}
          {!sum.blocked && isBlocking === false && usesCache(sum) && may("settings") && (
            <p class="empty">
              <b>{texts.next.notBlocking}</b> <a href={link("blocking")}>{texts.next.block}</a>
            </p>
          )}
          {hitsOfBoth(sum) > 0 && <Chart {...axis} label={texts.charts.hitRates} unit={percent} series={caches} hasLines linkOf={toQueries()} />}
          <Chart {...axis} label={t.home.latency} unit={duration} series={[{ kind: "noerror", label: t.home.latency, read: ({ latency_p99_us }) => latency_p99_us }]} linkOf={toQueries()} />
        </>
      )}
      {memoryMax > 0 && (sum.queries > 0 || points.filter(({ memory_octets }) => memory_octets).length > 2) && <Chart {...axis} label={memory.label} unit={t.octets} series={[memory]} scaleUnit={memoryMax > 1000 * 2 ** 20 ? 2 ** 30 : 2 ** 20} />}
    </div>
  );
}

type Entry = { text: string; href: string; value: number; shown: string };

function TopLists({ of: { top, nodes, sum, privacy }, reload }: { of: History; reload: () => void }) {
  const { problems, isBusy, run } = useAction();
  if (!top) return null;
  const keeps = nodes.some(({ has_names }) => has_names);
  const queries = (entries: typeof top.names, filter: string, more = {}): Entry[] =>
    entries.map(({ key, queries, device }) => {
      const text = device ?? key.replace(/(?<=.)\.$/, "");
      return { text: device ?? shownName(text), href: queriesLink({ [filter]: text, ...more }), value: queries, shown: short(queries) };
    });
  const servers = top.upstreams.map(({ server, rtt_ms, queries, unanswered }): Entry => ({
    text: server.replace(/^\[?(.*?)]?:53$/, "$1"), href: link("resolver"), value: rtt_ms ?? 0,
    shown: rtt_ms === null ? t.home.noReply : duration(rtt_ms * 1000) + (unanswered > queries / 100 ? t.home.lost(percent(share(unanswered, queries))) : ""),
  }));
  const turn = async () => {
    if (keeps && !(await isConfirmed({ title: t.home.forgetSure, lines: [t.home.forgetHelp], yes: t.home.forget }))) return;
    await change(SWITCH, keeps, !keeps);
    reload();
  };
  return (
    <>
      {sum.queries > 0 && (
        <div class="tops">
          {keeps && <Top title={t.home.clients} entries={queries(top.clients, "client")} />}
          {keeps && <Top title={t.home.names} entries={queries(top.names, "name")} />}
          {keeps && <Top title={t.home.blockedNames} entries={queries(top.blocked, "name", { result: "blocked" })} />}
          <Top title={t.home.upstreams} entries={servers} />
        </div>
      )}
      {keeps && <PrivacyNote of={privacy} />}
      <p class="dim">
        {keeps ? (top.names.length || privacy?.only_blocked || privacy?.without_clients ? t.home.sampled : t.home.willList) : t.home.noNames}{" "}
        {may("settings") && <button class="quiet" disabled={isBusy} onClick={() => run(turn)}>{keeps ? t.home.stopKeeping : t.home.keep}</button>}
      </p>
      <Problems of={problems} />
    </>
  );
}

function Top({ title, entries }: { title: string; entries: Entry[] }) {
  if (!entries.length) return null;
  const most = Math.max(1, ...entries.map(({ value }) => value));
  return (
    <section class="card">
      <h2>{title}</h2>
      {entries.map(({ text, href, value, shown }) => (
        <a key={text} href={href} title={text} style={{ backgroundSize: `${(100 * value) / most}% 100%` }}>
          <span>{text}</span> <span class="number">{shown}</span>
        </a>
      ))}
    </section>
  );
}
