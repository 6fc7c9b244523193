// What happens: changes and logins, and the queries of clients as they come in.
import { useEffect, useState } from "preact/hooks";
import { ask, get, may, readsAll, type Problem, type Query } from "../api";
import { Explanation } from "../parts/explanation";
import { Problems, problemsOf, useAction } from "../parts/loading";
import { Changes } from "../parts/revision";
import { link, parameters, route } from "../route";
import { t } from "../texts";

const TABS = ["changes", "queries"] as const;
const KEPT = 200;

export function Activity() {
  const tab = route.value[1] ?? "changes";
  return (
    <section class="screen">
      <header>
        <h1>{t.activity.title}</h1>
        <nav class="tabs" aria-label={t.parts}>
          {TABS.filter((each) => each === "changes" || readsAll()).map((each) => (
            <a key={each} href={link("activity", each)} aria-current={tab === each ? "page" : undefined}>
              {t.activity[each]}
            </a>
          ))}
        </nav>
      </header>
      {tab === "queries" ? <Queries key={location.hash} /> : <Changes />}
    </section>
  );
}

function Queries() {
  const [queries, setQueries] = useState<Query[]>();
  const [problems, setProblems] = useState<Problem[]>([]);
  const [isPaused, setPaused] = useState(false);
  const [opened, setOpened] = useState<Query>();
  useEffect(() => {
    let isCurrent = !isPaused;
    const watch = async () => {
      while (isCurrent) {
        try {
          const found = await get<{ queries: Query[] }>("/v1/queries", parameters.value);
          if (isCurrent) setQueries((before) => [...found.queries, ...(before ?? [])].slice(0, KEPT));
          setProblems([]);
        } catch (error) {
          setProblems(problemsOf(error));
          await new Promise((resolve) => setTimeout(resolve, 3000));
        }
      }
    };
    void watch();
    return () => {
      isCurrent = false;
    };
  }, [isPaused]);
  return (
    <div class="scroll queries">
      <Problems of={problems} />
      <label class="pause">
        <input type="checkbox" checked={isPaused} onChange={(event) => setPaused(event.currentTarget.checked)} /> {t.activity.paused}
      </label>
      {!queries?.length && !problems.length && <p class="dim">{queries ? t.activity.noQueries : t.loading}</p>}
      {queries?.map((query) => (
        <div key={query.time + query.client + query.name}>
          <button class="row query-row" aria-expanded={query === opened} onClick={() => setOpened(query === opened ? undefined : query)}>
            <time>{new Date(query.time).toLocaleTimeString("en-GB")}</time>
            <span>{query.client}</span>
            <span class="data">
              <span>
                {query.name} <span class="type">{query.type}</span>
              </span>
              {query.view && <span class="badge">{query.view}</span>}
            </span>
            <span class={query.rcode === "NOERROR" && !query.blocked_by ? "" : "warning"} title={query.blocked_by ?? undefined}>{query.blocked_by ? t.views.isBlocked : query.rcode}</span>
          </button>
          {query === opened && query.name && <Opened name={query.name} type={query.type ?? "A"} client={query.client} view={query.view} />}
        </div>
      ))}
    </div>
  );
}

/** Why a query was answered like this, and what can be done about it. */
function Opened({ name, ...question }: { name: string; type: string; client: string; view: Query["view"] }) {
  const [told, setTold] = useState("");
  const { problems, isBusy, run } = useAction();
  const flush = () =>
    run(async () => {
      const { removed } = await ask<{ removed: number }>("POST", "/v1/resolver/flush", { what: "name", name });
      setTold(t.cache.flushed(removed));
    });
  return (
    <div class="opened">
      {may("resolver") && <Explanation name={name} {...question} />}
      <div class="tools">
        {may("resolver") && (
          <button disabled={isBusy} onClick={flush}>
            {t.activity.flush}
          </button>
        )}
        {told && <span role="status">{told}</span>}
      </div>
      <Problems of={problems} />
    </div>
  );
}
