// What the nodes were asked in a span of time: figures, charts and top lists.
import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import { get, may, type Counts, type Traffic as Found } from "../api";
import { changes } from "../live";
import { link, open, queriesLink, route } from "../route";
import { change } from "../settings";
import { t } from "../texts";
import { Chart, type Series } from "./chart";
import { Contents, Empty, Problems, useAction, useLoad } from "./loading";
import { isConfirmed } from "./question";

type History = Found["history"];

const RELOAD_MS = 10_000;
const MEASURED_US_MAX = 1_000_000;
const SWITCH = "logging.top_lists";
const RESULTS = ["noerror", "nxdomain", "servfail", "refused", "other"] as const;

const short = (value: number) => value.toLocaleString("en", { notation: "compact", maximumSignificantDigits: 3 });
const percent = (value: number | null) => (value === null ? "–" : `${value.toLocaleString("en", { maximumFractionDigits: 1 })} %`);
const share = (part: number, whole: number) => (whole ? (100 * part) / whole : null);
const cached = ({ cache_hits, cache_misses }: Counts) => share(cache_hits, cache_hits + cache_misses);
const duration = (us: number | null) => (us === null ? "–" : t.duration(us));

export function Traffic({ children }: { children: ComponentChildren }) {
  const [, asked = "", node = ""] = route.value;
  const span = Object.hasOwn(t.home.spans, asked) ? asked : "24h";
  const found = useLoad(() => get<Found>("/v1/statistics", { span, node }), [span, node, changes.value.find(({ text }) => text.join().includes(SWITCH))]);
  useEffect(() => {
    const timer = setInterval(() => document.hidden || found.reload(), RELOAD_MS);
    return () => clearInterval(timer);
  }, []);
  const nodes = new Set([...(found.value?.members ?? []).map(({ id }) => id), node].filter(Boolean));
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
      {children}
      <Contents of={found}>
        {({ history, members, total }) => {
          const rates = (node ? members.find(({ id }) => id === node)?.figures : total)?.rates;
          const silent = history.nodes.filter(({ problem }) => problem);
          return (
            <>
              {silent.map(({ id, problem }) => <p key={id} class="warning silent" title={problem}>{t.home.silent(id)}</p>)}
              {silent.length < history.nodes.length && (
                <>
                  <Figures sum={history.sum} rate={(rates?.["queries_udp"] ?? 0) + (rates?.["queries_tcp"] ?? 0)} />
                  {history.sum.queries ? <Charts of={history} /> : <Empty>{t.home.noQueries}</Empty>}
                  <TopLists of={history} reload={found.reload} />
                </>
              )}
            </>
          );
        }}
      </Contents>
    </>
  );
}

function Figures({ sum, rate }: { sum: Counts; rate: number }) {
  const p99 = sum.latency_p99_us;
  const figures = [
    [t.home.queries, short(sum.queries), t.home.now(short(rate))],
    [t.home.blocked, short(sum.blocked), sum.queries ? t.home.ofQueries(percent(share(sum.blocked, sum.queries))) : ""],
    [t.home.cache, percent(cached(sum)), t.home.hits(short(sum.cache_hits))],
    [t.home.median, duration(sum.latency_p50_us), p99 && (p99 < MEASURED_US_MAX ? t.home.slowest(duration(p99)) : t.home.slow)],
  ];
  return (
    <section class="figures">
      {figures.map(([label, value, more]) => (
        <div key={label}>
          <p>{label}</p>
          <strong>{value}</strong>
          <p>{more}</p>
        </div>
      ))}
    </section>
  );
}

function Charts({ of: { points, nodes, step_s } }: { of: History }) {
  // A node that does not answer is named above the charts: it would hatch all of them.
  const shown = points.map((point) => ({ ...point, missing: point.missing.filter((id) => !nodes.some((node) => node.id === id && node.problem)) }));
  const chart = (label: string, unit: (value: number) => string, ...series: Series[]) => <Chart label={label} points={shown} step={step_s} unit={unit} series={series} />;
  const results = RESULTS.map((kind): Series => ({ kind, label: t.home.results[kind], read: (counts, seconds) => counts[kind] / seconds }));
  // The rest got no reply, for example because of the rate limit.
  const unanswered = (counts: Counts) => Math.max(0, RESULTS.reduce((rest, kind) => rest - counts[kind], counts.queries));
  results[4]!.read = (counts, seconds) => (counts.other + unanswered(counts)) / seconds;
  return (
    <div class="graphs">
      {chart(t.home.traffic, short, ...results)}
      {chart(t.home.blocked, percent, { kind: "blocked", label: t.home.blocked, read: ({ blocked, queries }) => share(Math.min(blocked, queries), queries) })}
      {chart(t.home.cache, percent, { kind: "cached", label: t.home.cache, read: cached })}
      {chart(t.home.latency, duration, { kind: "noerror", label: t.home.latency, read: ({ latency_p99_us }) => latency_p99_us })}
    </div>
  );
}

type Entry = { text: string; href: string; value: number; shown: string };

function TopLists({ of: { top, nodes, sum }, reload }: { of: History; reload: () => void }) {
  const { problems, isBusy, run } = useAction();
  if (!top) return null;
  const keeps = nodes.some(({ has_names }) => has_names);
  const queries = (entries: typeof top.names, filter: string, more = {}): Entry[] =>
    entries.map(({ key, queries }) => {
      const text = key.replace(/(?<=.)\.$/, "");
      return { text, href: queriesLink({ [filter]: text, ...more }), value: queries, shown: short(queries) };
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
      <p class="dim">
        {keeps ? (sum.queries ? t.home.sampled : t.home.willList) : t.home.noNames}{" "}
        {may("settings") && <button class="quiet" disabled={isBusy} onClick={() => run(turn)}>{keeps ? t.home.stopKeeping : t.home.keep}</button>}
      </p>
      <Problems of={problems} />
    </>
  );
}

function Top({ title, entries }: { title: string; entries: Entry[] }) {
  const most = Math.max(1, ...entries.map(({ value }) => value));
  return (
    <section class="card">
      <h2>{title}</h2>
      {!entries.length && <p class="dim">{t.home.none}</p>}
      {entries.map(({ text, href, value, shown }) => (
        <a key={text} href={href} title={text} style={{ backgroundSize: `${(100 * value) / most}% 100%` }}>
          <span>{text}</span> <span class="number">{shown}</span>
        </a>
      ))}
    </section>
  );
}
