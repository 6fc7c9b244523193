// One change of the history, with Undo.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { ask, get, may, type Changed, type Problem, type Revision, type Revisions } from "../api";
import { tell } from "../drafts";
import { changes, isConnected } from "../live";
import { describe, preview, type Preview } from "../preview";
import { shownName } from "../reading";
import { link, parameters } from "../route";
import { t } from "../texts";
import { texts } from "../texts/history";
import { time } from "../times";
import { chosenOrigin, HistoryFilter, selection } from "./history_filter";
import { usePages } from "./list";
import { Empty, Problems, problemsOf } from "./loading";
import { isConfirmed } from "./question";
import { RecordLines } from "./record_lines";
import { ScheduledChanges } from "./scheduled_changes";

const SHOWN = 6;
/** As many lines of each change as are needed to know whether there are more. */
export const LINES = SHOWN + 1;

export { time };

/** The history of everything, or of one zone; the parameters of the address narrow it. */
export function Changes({ zone, children }: { zone?: string; children?: ComponentChildren }) {
  const { name } = parameters.value;
  const wanted = selection(zone, name);
  return (
    <div class="scroll">
      <ScheduledChanges zone={zone} />
      <HistoryFilter zone={zone} name={name}>{children}</HistoryFilter>
      <ChangeList key={JSON.stringify(wanted)} zone={zone} name={name} />
    </div>
  );
}

function ChangeList({ zone, name }: { zone: string | undefined; name: string | undefined }) {
  const wanted = selection(zone, name);
  const latest = changes.value.find((change) => wanted.automatic === "true" || !change.automatic)?.revision;
  const pages = usePages<Revision>(async (after) => {
    const { revisions, next } = await get<Revisions>("/v1/history", { ...wanted, before: after, limit: 50, lines: LINES });
    return { rows: revisions, next: next === null || next === undefined ? null : String(next) };
  }, [], `${latest} ${isConnected.value}`);
  const none = pages.hasMore ? texts.noneYet : Object.values(chosenOrigin()).some(Boolean) ? texts.noneMatch : name ? texts.noneOf(shownName(name)) : t.activity.none;
  return (
    <>
      <Problems of={pages.problems} />
      {!pages.rows.length && !pages.problems.length && (pages.isReady ? <Empty>{none}</Empty> : <p class="dim">{t.loading}</p>)}
      {pages.rows.map((revision) => (
        <RevisionRow key={revision.revision} of={revision} zone={zone} />
      ))}
      {pages.hasMore && pages.isReady && <button onClick={pages.more}>{texts.older}</button>}
    </>
  );
}

function mayUndo({ zones, settings, affects, undoable }: Revision): boolean {
  if (!undoable || (settings && !may("settings"))) return false;
  if (!zones.length) return Boolean(settings || (affects?.includes("keys") && may("keys")));
  return zones.every((name) => may("update", name));
}

/** Return whether an undo does no more than its row shows. */
function isSmall({ change: { extent }, isGuarded }: Preview): boolean {
  return Boolean(extent) && !isGuarded && !extent?.zones_deleted && (extent?.records_removed ?? 0) + (extent?.records_added ?? 0) <= SHOWN;
}

/** Return the first lines of the whole change, of which a filtered history shows only a part. */
async function summarize({ revision }: Revision): Promise<string[]> {
  const { revisions } = await get<Revisions>("/v1/history", { before: revision + 1, limit: 1, lines: LINES });
  const lines = revisions[0]?.description ?? [];
  return lines.length > SHOWN ? [...lines.slice(0, SHOWN), texts.andMore] : lines;
}

export function RevisionRow({ of: revision, zone }: { of: Revision; zone?: string | undefined }) {
  const [problems, setProblems] = useState<Problem[]>([]);
  const [whole, setWhole] = useState<string[]>();
  const [isUndone, setUndone] = useState(false);
  const [isBusy, setBusy] = useState(false);
  const isPartial = Boolean(revision.partial) && !whole;
  const undo = async () => {
    if (isBusy) return;
    setBusy(true);
    try {
      const path = `/v1/history/${revision.revision}/undo`;
      const found = await preview((force) => ask("POST", `${path}?dry_run=true&force=${force}`));
      const isOneList = revision.zones.length === 1 && revision.affects?.includes("lists");
      const isInWords = isOneList || (isPartial && !revision.zones.length && isSmall(found));
      const effects = isInWords ? await summarize(revision) : describe(found.change);
      const lines = [...(isPartial ? [texts.undoesWhole] : []), ...effects];
      const question = { title: t.activity.undoSure(revision.revision), lines, yes: t.undo };
      if ((isPartial || !isSmall(found)) && !(await isConfirmed(question))) return;
      await tell(() => ask<Changed>("POST", `${path}?wait=all&force=${found.isGuarded}`));
      setUndone(true);
      setProblems([]);
    } catch (error) {
      setProblems(problemsOf(error));
    } finally {
      setBusy(false);
    }
  };
  const showAll = async () => {
    const { revisions } = await get<Revisions>("/v1/history", { before: revision.revision + 1, limit: 1 });
    setWhole(revisions[0]?.description);
  };
  const description = revision.description ?? revision.text;
  return (
    <article class="revision">
      <header>
        <time dateTime={new Date(revision.at_ms).toISOString()}>{time(revision.at_ms)}</time>
        <b>{revision.display_actor || revision.actor || revision.door}</b>
        {revision.automatic && <span class="badge">{texts.byNode}</span>}
        {revision.note && <q>{revision.note}</q>}
        <span class="space" />
        {zone && <a href={link("zones", zone, "history", String(revision.revision))}>{t.past.compare}</a>}
        {(isUndone || mayUndo(revision)) && (
          <button class="quiet" disabled={isUndone} onClick={undo}>
            {isUndone ? t.activity.undone : t.undo}
          </button>
        )}
      </header>
      <RecordLines lines={whole ?? description.slice(0, SHOWN)} hasSentences />
      {(description.length > SHOWN || isPartial) && !whole && (
        <footer>
          {isPartial && <span class="dim">{texts.partial(revision.zones.length)}</span>}
          <button class="quiet" onClick={() => showAll().catch((error) => setProblems(problemsOf(error)))}>
            {isPartial ? texts.showWhole : t.more}
          </button>
        </footer>
      )}
      <Problems of={problems} />
    </article>
  );
}
