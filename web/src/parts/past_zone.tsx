// A zone as it was at a revision or a time: what has changed since then, and the way back.
import { ask, download, get, may, type Changed, type Differences } from "../api";
import { tell } from "../drafts";
import { describe, preview } from "../preview";
import { shownName, shownValue } from "../reading";
import { link, open, parameters } from "../route";
import { t } from "../texts";
import { Contents, Problems, useAction, useLoad } from "./loading";
import { isConfirmed } from "./question";
import { RecordLines } from "./record_lines";
import { time } from "./revision";

const SHOWN_MAX = 1000;

/** Asks for a moment. */
export function PastForm({ zone }: { zone: string }) {
  const show = (event: SubmitEvent) => {
    event.preventDefault();
    const at = String(new FormData(event.target as HTMLFormElement).get("at"));
    open("zones", zone, "history", new Date(at).toISOString());
  };
  if (parameters.value.name) return null; // It is about the whole zone.
  return (
    <form class="row-form" onSubmit={show}>
      <label>
        {t.past.at}
        <input name="at" type="datetime-local" required />
      </label>
      <button>{t.past.show}</button>
    </form>
  );
}

export function PastZone({ zone, at, isSecondary }: { zone: string; at: string; isSecondary: boolean }) {
  const path = `/v1/zones/${encodeURIComponent(zone)}`;
  const found = useLoad(() => get<Differences>(`${path}/differences`, { from: at, limit: SHOWN_MAX }), [zone, at], "changes");
  const { problems, isBusy, run } = useAction();
  const moment = /^\d+$/.test(at) ? t.past.revision(at) : time(Date.parse(at));
  const bringBack = () =>
    run(async () => {
      const restore = `${path}/restore?at=${encodeURIComponent(at)}`;
      const tried = await preview((force) => ask<Changed>("POST", `${restore}&dry_run=true&force=${force}`));
      if (!(await isConfirmed({ title: t.past.sure(moment), lines: describe(tried.change), yes: t.past.bringBack }))) return;
      await tell(() => ask<Changed>("POST", `${restore}&wait=all&force=${tried.isGuarded}`));
      found.reload();
    });
  return (
    <div class="scroll">
      <h2>{t.past.title(moment)}</h2>
      <Contents of={found}>
        {({ rrsets: all, next, views_and_pools: others = [] }, rrsets = all.filter(({ type }) => type !== "SOA")) => (
          <>
            <div class="tools">
              <a href={link("zones", zone, "history")}>{t.past.back}</a>
              <button onClick={() => run(() => download(`${path}/file?at=${encodeURIComponent(at)}`, `${zone}zone`))}>{t.past.download}</button>
              {may("update", zone) && !isSecondary && rrsets.length + others.length > 0 && (
                <button class="main" disabled={isBusy} onClick={bringBack}>
                  {t.past.bringBack}
                </button>
              )}
            </div>
            <Problems of={problems} />
            {!rrsets.length && !others.length && <p class="dim">{t.past.same}</p>}
            {next && <p class="dim">{t.past.many(SHOWN_MAX)}</p>}
            {rrsets.length > 0 && (
              <div class="card">
                {rrsets.map((difference) => <Difference key={difference.name + difference.type} since={difference} />)}
              </div>
            )}
            {others.length > 0 && (
              <div class="revision">
                <RecordLines lines={others} />
              </div>
            )}
          </>
        )}
      </Contents>
    </div>
  );
}

function Difference({ since: { name, type, removed, added, ttl_before, ttl_after } }: { since: Differences["rrsets"][number] }) {
  return (
    <div class="change">
      <b>
        {shownName(name)} {type}
      </b>
      {ttl_before !== ttl_after && ttl_before !== null && ttl_after !== null && (
        <code>
          TTL <del>{ttl_before}</del> <ins>{ttl_after}</ins>
        </code>
      )}
      {removed.map((record) => (
        <code key={record}>
          <del>{shownValue(type, record).display}</del>
        </code>
      ))}
      {added.map((record) => (
        <code key={record}>
          <ins>{shownValue(type, record).display}</ins>
        </code>
      ))}
    </div>
  );
}
