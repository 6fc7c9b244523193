// The changes that are made later or for a while, and those that have failed.
import { useState } from "preact/hooks";
import { ask, get } from "../api";
import type { components } from "../openapi";
import { texts } from "../texts/scheduled";
import { time } from "../times";
import { readable } from "../wording";
import { EntryList } from "./entries";
import { useLoad } from "./loading";
import { isConfirmed } from "./question";
import { RecordLines } from "./record_lines";

type Scheduled = components["schemas"]["ScheduledChange"];

const PATH = "/v1/scheduled-changes";

/** Lists the scheduled changes, or those of one *zone*. Shows nothing if there are none. */
export function ScheduledChanges({ zone }: { zone?: string | undefined }) {
  const found = useLoad(() => get<{ changes: Scheduled[] }>(PATH), [], "changes");
  const [whole, setWhole] = useState<Scheduled>();
  const isInZone = ({ zones }: Scheduled) =>
    !zone || zones.some((each) => each === zone || each === `${zone}.`);
  const listed = found.value?.changes.filter(isInZone) ?? [];
  if (!listed.length && !found.problems.length) return null;

  const cancelLabel = ({ state }: Scheduled) => (state === "failed" ? texts.dismiss : texts.cancel);
  const cancel = async (change: Scheduled) => {
    const title = texts.label(change.id);
    if (await isConfirmed({ title, lines: [texts.sure[change.state]], yes: cancelLabel(change) })) {
      await ask("DELETE", `${PATH}/${change.id}`).finally(found.reload);
    }
  };
  const showAll = async ({ id }: Scheduled) => setWhole(await get<Scheduled>(`${PATH}/${id}`));
  return (
    <EntryList
      title={texts.title}
      of={listed}
      problems={found.problems}
      columns={[
        {
          head: texts.change,
          cell: (each) => <Records {...(whole?.id === each.id ? whole : each)} />,
        },
        { head: texts.state, cell: (each) => <State {...each} /> },
        { head: texts.begins, kind: "labelled", cell: ({ begin_at_ms }) => time(begin_at_ms) },
        {
          head: texts.ends,
          kind: "labelled",
          cell: ({ end_at_ms }) => (end_at_ms ? time(end_at_ms) : texts.noEnd),
        },
        { head: texts.by, kind: "labelled", cell: ({ actor }) => actor },
      ]}
      labelOf={({ id }) => texts.label(id)}
      textOf={({ id, actor, note, lines }) => [id, actor, note, ...lines].join(" ")}
      actionsOf={(each) => [
        each.has_more && { label: texts.showAll, run: () => showAll(each) },
        each.may_cancel && { label: cancelLabel(each), isDangerous: true, run: () => cancel(each) },
      ]}
    />
  );
}

function Records({ note, lines, has_more, partial }: Scheduled) {
  return (
    <div class="scheduled-records">
      {note && <q>{note}</q>}
      <RecordLines lines={has_more ? [...lines, "…"] : lines} />
      {partial && <p class="dim">{texts.partial}</p>}
    </div>
  );
}

function State({ state, problem, ttls_lowered }: Scheduled) {
  return (
    <>
      <b>{texts.states[state]}</b>
      {problem && `: ${readable(problem)}`}
      {ttls_lowered && <p class="dim">{texts.lowered}</p>}
    </>
  );
}
