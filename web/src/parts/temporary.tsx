// Rules that end by themselves: the choice of their end, their list, and the Internet switch.
import { useState } from "preact/hooks";
import { may } from "../api";
import { changeBlocking, internetBlock, loadOverview } from "../blocking";
import { type Group, isOwnLayer, type Layer, labelOf, layersOf, sourceOf } from "../rules";
import { t } from "../texts";
import { texts } from "../texts/blocking";
import { readable } from "../wording";
import { EntryList } from "./entries";
import { Field, FormDialog, textOf } from "./form_dialog";
import { Problems, useAction } from "./loading";
import { time } from "./revision";
import { nameOfSource } from "./rule";

const UNTIL = "until";

const words = texts.temporary;

type Props = { of: Group; onChanged: () => void };

/** The choice of how long a rule lasts. An entry that is edited can keep its *end*. */
export function HowLong({ end, mayLast }: { end?: string | null | undefined; mayLast?: boolean }) {
  const [chosen, setChosen] = useState("");
  const options: [string, string][] = [...Object.entries(words.durations), [UNTIL, words.until]];
  if (mayLast) options.unshift(["0", words.always]);
  if (end) options.unshift([end, t.until(time(Date.parse(end)))]);
  return (
    <>
      <Field name="seconds" label={words.howLong} options={options} onChange={setChosen} />
      {chosen === UNTIL && <Field name="end" label={words.end} type="time" required />}
    </>
  );
}

/** Return the seconds that `HowLong` has put into *fields*, or null for a rule without an end. */
export async function durationOf(fields: FormData): Promise<number | null> {
  const chosen = textOf(fields, "seconds");
  if (/^\d*$/.test(chosen)) return Number(chosen) || null;
  // The node's clock decides, which may differ from that of this computer.
  const nowMs = Date.parse((await loadOverview()).now);
  const end = new Date(chosen === UNTIL ? nowMs : chosen);
  if (chosen === UNTIL) {
    const [hours = 0, minutes = 0] = textOf(fields, "end").split(":").map(Number);
    if (end.setHours(hours, minutes, 0) <= nowMs) end.setDate(end.getDate() + 1);
  }
  // The node rounds its time up to the next second.
  return Math.max(Math.floor((end.getTime() - nowMs) / 1000) - 1, 1);
}

/** A temporary change that waits for its duration. */
export type Timed = { title: string; run: (duration_s: number | null) => Promise<unknown> };

/** Return a dialog that asks how long a change lasts, and the function that opens it. */
export function useTimed(onChanged: () => void) {
  const [timed, open] = useState<Timed>();
  const dialog = timed && (
    <FormDialog
      title={timed.title}
      onSubmit={async (fields) => timed.run(await durationOf(fields)).then(onChanged)}
      onClose={() => open(undefined)}
    >
      <HowLong />
    </FormDialog>
  );
  return { dialog, open };
}

export function InternetOff({ of: group, onChanged }: Props) {
  const { problems, isBusy, run } = useAction();
  const { dialog, open } = useTimed(onChanged);
  const block = internetBlock(group);
  if (!may("settings")) return null;
  const turnOff = () =>
    open({
      title: words.internetOffFor(labelOf(group)),
      run: (duration_s) => changeBlocking("block", { names: ["all"], duration_s }, group),
    });
  const body = { blocked: ["all"], until: block?.until ?? "never" };
  const turnOn = () => run(() => changeBlocking("remove", body, group).then(onChanged));
  return (
    <div class="tools">
      <button type="button" disabled={isBusy} onClick={block ? turnOn : turnOff}>
        {block ? words.internetOn : words.internetOff}
      </button>
      <Problems of={problems} />
      {dialog}
    </div>
  );
}

type Row = Layer["temporary_rules"][number] & { layer: Layer };

/** The temporary rules for services, lists and switches. Those for names are among the sites. */
export function TemporaryRules({ of: group, onChanged }: Props) {
  const rows = layersOf(group).flatMap((layer) =>
    layer.temporary_rules.map((rule) => ({ ...rule, layer })).reverse(),
  );
  if (!rows.length) return null;
  const cancel = ({ kind, value, layer }: Row) =>
    changeBlocking("remove", { temporary: [value || kind] }, layer).then(onChanged);
  const titleOf = ({ effect }: Row) => readable(effect.replace(/^./, (one) => one.toUpperCase()));
  const title = (row: Row) => (
    <>
      {titleOf(row)} <small>{t.until(time(Date.parse(row.until)))}</small>
      {row.layer !== group && <small>{texts.rules.isFor(nameOfSource(sourceOf(row.layer)))}</small>}
    </>
  );
  return (
    <EntryList
      title={words.title}
      help={words.means}
      of={rows}
      columns={[{ head: texts.names.rule, cell: title }]}
      labelOf={titleOf}
      keyOf={({ effect, until, layer }) => JSON.stringify([effect, until, sourceOf(layer)])}
      actionsOf={(row) => [
        may("settings") &&
          isOwnLayer(group, row.layer) && { label: words.cancel, run: () => cancel(row) },
      ]}
    />
  );
}
