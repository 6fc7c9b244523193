// The answer that all clients get for a blocked name.
import { useEffect, useRef, useState } from "preact/hooks";
import { ask, ifUnchanged, may } from "../api";
import { loadOverview } from "../blocking";
import { saveEdit } from "../edits";
import { isSame } from "../merging";
import type { Overview } from "../rules";
import { confirmingForce } from "../settings";
import { t } from "../texts";
import { texts } from "../texts/blocking";
import { texts as editTexts } from "../texts/edits";
import { Problems, useAction } from "./loading";
import { wordsOf } from "./routes";

const words = texts.mode;

type Mode = keyof typeof words.modes;

type Answer = { mode: string; addresses: string[] };

const answerOf = (all: Overview): Answer => ({
  mode: all.blocking_mode,
  addresses: all.blocking_addresses,
});

/** The mode and its addresses are one field, because only some of their combinations are valid. */
const fieldsOf = ({ mode, addresses }: Answer) => ({
  answer: [words.modes[mode as Mode], ...addresses],
});

const saveAnswer = (seen: Answer, typed: Answer): Promise<void> =>
  saveEdit({
    what: editTexts.what.blockingMode,
    labels: { answer: words.answer },
    seen: fieldsOf(seen),
    typed: fieldsOf(typed),
    load: () => loadOverview().then((all) => ({ ...answerOf(all), version: all.mode_version })),
    fieldsOf,
    save: async (fields, stored) => {
      if (isSame(fields, fieldsOf(stored))) return;
      await confirmingForce((force) =>
        ask("POST", `/v1/blocking/mode?force=${force}`, typed, ifUnchanged(stored)),
      );
    },
  });

export function BlockingMode({ all, onChanged }: { all: Overview; onChanged: () => void }) {
  const { problems, isBusy, run } = useAction();
  const stored = all.blocking_addresses.join(" ");
  const [mode, setMode] = useState(all.blocking_mode as Mode);
  const [typed, setTyped] = useState(stored);
  // The form follows the node only while it has no unsaved input.
  const editing = useRef({ seen: answerOf(all), inputs: 0 }).current;
  const saving = useRef<Promise<unknown>>(Promise.resolve());
  useEffect(() => {
    if (editing.inputs) return;
    editing.seen = answerOf(all);
    setMode(all.blocking_mode as Mode);
    setTyped(stored);
  }, [all]);
  // Arrow keys choose several modes in a row, each of which is based on the one before.
  const put = (answer: Answer) => {
    const { inputs } = editing;
    saving.current = saving.current.then(() =>
      run(async () => {
        await saveAnswer(editing.seen, answer);
        editing.seen = answer;
        if (editing.inputs === inputs) editing.inputs = 0;
        onChanged();
      }),
    );
  };
  const hasAddresses = mode === "address";
  const save = (event: SubmitEvent) => {
    event.preventDefault();
    const addresses = hasAddresses ? wordsOf(typed) : [];
    put({ mode, addresses });
  };
  const choose = (chosen: Mode) => {
    editing.inputs++;
    setMode(chosen);
    if (chosen === "address") return;
    put({ mode: chosen, addresses: [] });
  };
  const isUnsaved = mode !== all.blocking_mode || (hasAddresses && typed !== stored);
  return (
    <>
      <h2>{words.title}</h2>
      <form class="row-form blocking-mode" onSubmit={save}>
        <label>
          {words.answer}
          <select
            value={mode}
            disabled={!may("settings")}
            onChange={(event) => choose(event.currentTarget.value as Mode)}
          >
            {Object.entries(words.modes).map(([value, label]) => (
              <option key={value} value={value}>
                {label}
              </option>
            ))}
          </select>
        </label>
        {hasAddresses && (
          <label>
            {words.addresses}
            <input
              required
              value={typed}
              disabled={!may("settings")}
              autocapitalize="none"
              onInput={(event) => {
                editing.inputs++;
                setTyped(event.currentTarget.value);
              }}
            />
          </label>
        )}
        {isUnsaved && (hasAddresses || (editing.inputs > 0 && !isBusy)) && (
          <button type="submit" class="main" disabled={isBusy}>
            {t.save}
          </button>
        )}
      </form>
      <Problems of={problems} />
    </>
  );
}
