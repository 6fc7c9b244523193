// The answer that all clients get for a blocked name.
import { useEffect, useState } from "preact/hooks";
import { may } from "../api";
import { changeBlocking } from "../blocking";
import type { Overview } from "../rules";
import { t } from "../texts";
import { texts } from "../texts/blocking";
import { Problems, useAction } from "./loading";
import { wordsOf } from "./routes";

const words = texts.mode;

type Mode = keyof typeof words.modes;

export function BlockingMode({ all, onChanged }: { all: Overview; onChanged: () => void }) {
  const { problems, isBusy, run } = useAction();
  const stored = all.blocking_addresses.join(" ");
  const [mode, setMode] = useState(all.blocking_mode as Mode);
  const [typed, setTyped] = useState(stored);
  useEffect(() => setMode(all.blocking_mode as Mode), [all.blocking_mode]);
  useEffect(() => setTyped(stored), [stored]);
  const hasAddresses = mode === "address";
  const save = (event: SubmitEvent) => {
    event.preventDefault();
    const addresses = hasAddresses ? wordsOf(typed) : [];
    void run(() => changeBlocking("mode", { mode, addresses }).then(onChanged));
  };
  const choose = (chosen: Mode) => {
    setMode(chosen);
    if (chosen === "address") return;
    void run(() => changeBlocking("mode", { mode: chosen, addresses: [] }).then(onChanged));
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
              onInput={(event) => setTyped(event.currentTarget.value)}
            />
          </label>
        )}
        {isUnsaved && (hasAddresses || problems.length > 0) && (
          <button type="submit" class="main" disabled={isBusy}>
            {t.save}
          </button>
        )}
      </form>
      <Problems of={problems} />
    </>
  );
}
