// One change of the history, with Undo.
import { useState } from "preact/hooks";
import { ask, get, may, type Changed, type Problem, type Revision, type Revisions } from "../api";
import { changes } from "../live";
import { describe, preview, type Preview } from "../preview";
import { link } from "../route";
import { t } from "../texts";
import { tell } from "../tray";
import { usePages } from "./list";
import { Empty, Problems, problemsOf } from "./loading";
import { isConfirmed } from "./question";
import { RecordLines } from "./record_lines";

const SHOWN = 6;
/** As many lines of each change as are needed to know whether there are more. */
export const LINES = SHOWN + 1;

// Made once: making one takes longer than drawing a row.
const clock = new Intl.DateTimeFormat("en-GB", { timeStyle: "short" });
const date = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "short" });

export function time(ms: number): string {
  const isToday = new Date(ms).toDateString() === new Date().toDateString();
  return (isToday ? clock : date).format(ms);
}

/** The history of everything, or of one zone. */
export function Changes({ zone }: { zone?: string }) {
  const pages = usePages<Revision>(async (after) => {
    const { revisions, next } = await get<Revisions>("/v1/history", { zone, before: after, limit: 50, lines: LINES });
    return { rows: revisions, next: next === null || next === undefined ? null : String(next) };
  }, [zone, changes.value[0]?.revision]);
  return (
    <div class="scroll">
      <Problems of={pages.problems} />
      {!pages.rows.length && !pages.problems.length && (pages.isReady ? <Empty>{t.activity.none}</Empty> : <p class="dim">{t.loading}</p>)}
      {pages.rows.map((revision) => (
        <RevisionRow key={revision.revision} of={revision} zone={zone} />
      ))}
      {pages.hasMore && pages.rows.length > 0 && <button onClick={pages.more}>{t.more}</button>}
    </div>
  );
}

/** The history names an uploaded zone by a temporary file of the node, which means nothing to people. */
const UPLOAD = /^zone file .*\buploads\/[0-9a-f]{32}\/zone of node \S+ for (\S+): (\S+)$/;
const inWords = (line: string) => line.replace(UPLOAD, (_, zone: string, mode: string) => t.activity.uploaded(zone, mode));

function mayUndo({ zones, text }: Revision): boolean {
  const has = (kind: string) => text.some((line) => line.trimStart().startsWith(`${kind} `));
  if (!zones.length) return has("setting") ? may("settings") : has("key") && may("keys");
  return zones.every((name) => may("update", name));
}

/** Return whether an undo does no more than its row shows. */
function isSmall({ change: { extent }, isGuarded }: Preview): boolean {
  return Boolean(extent) && !isGuarded && !extent?.zones_deleted && (extent?.records_removed ?? 0) + (extent?.records_added ?? 0) <= SHOWN;
}

export function RevisionRow({ of: revision, zone }: { of: Revision; zone?: string }) {
  const [problems, setProblems] = useState<Problem[]>([]);
  const [whole, setWhole] = useState<string[]>();
  const [isUndone, setUndone] = useState(false);
  const undo = async () => {
    try {
      const path = `/v1/history/${revision.revision}/undo`;
      const found = await preview((force) => ask("POST", `${path}?dry_run=true&force=${force}`));
      const question = { title: t.activity.undoSure(revision.revision), lines: describe(found.change), yes: t.undo };
      if (!isSmall(found) && !(await isConfirmed(question))) return;
      await tell(() => ask<Changed>("POST", `${path}?wait=all&force=${found.isGuarded}`));
      setUndone(true);
      setProblems([]);
    } catch (error) {
      setProblems(problemsOf(error));
    }
  };
  const showAll = async () => {
    const { revisions } = await get<Revisions>("/v1/history", { before: revision.revision + 1, limit: 1 });
    setWhole(revisions[0]?.text);
  };
  const lines = whole ?? revision.text.slice(0, SHOWN);
  return (
    <article class="revision">
      <header>
        <time dateTime={new Date(revision.at_ms).toISOString()}>{time(revision.at_ms)}</time>
        <b>{revision.actor || revision.door}</b>
        {revision.note && <q>{revision.note}</q>}
        <span class="space" />
        {zone && <a href={link("zones", zone, "history", String(revision.revision))}>{t.past.compare}</a>}
        {mayUndo(revision) && (
          <button class="quiet" disabled={isUndone} onClick={undo}>
            {isUndone ? t.activity.undone : t.undo}
          </button>
        )}
      </header>
      <RecordLines lines={lines.map((line) => inWords(line.trim()))} />
      {revision.text.length > SHOWN && !whole && (
        <button class="quiet" onClick={() => showAll().catch((error) => setProblems(problemsOf(error)))}>
          {t.more}
        </button>
      )}
      <Problems of={problems} />
    </article>
  );
}
