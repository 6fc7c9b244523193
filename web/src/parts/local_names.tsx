// The names that the resolver answers itself: their list, and the form that adds one.
import { useState } from "preact/hooks";
import { ask, get, may } from "../api";
import type { components } from "../openapi";
import { t } from "../texts";
import { texts } from "../texts/local_names";
import { knownViews } from "../views";
import { Problems, useAction, useLoad } from "./loading";

type LocalName = components["schemas"]["LocalName"];

const PATH = "/v1/local-names";
const SHOWN_MAX = 20;

const textOf = ({ name, type, value, view }: LocalName) =>
  [name, type, value, view].filter(Boolean).join(" ");

function pathOf({ name, type, value, view }: LocalName): string {
  const query = new URLSearchParams();
  for (const [key, text] of Object.entries({ type, value, view })) if (text) query.set(key, text);
  return `${PATH}/${encodeURIComponent(name)}?${query}`;
}

/** The newest local names, or those that match a search. */
export function LocalNames() {
  const found = useLoad(() => get<{ names: LocalName[] }>(PATH), []);
  const { problems, run } = useAction();
  const [filter, setFilter] = useState("");
  const all = found.value?.names ?? [];
  const matching = all.filter((entry) => textOf(entry).toLowerCase().includes(filter)).reverse();
  return (
    <section aria-label={texts.title}>
      <h2>{texts.title}</h2>
      <p class="dim">{texts.help}</p>
      {may("settings") && <NewLocalName onAdded={found.reload} />}
      <Problems of={[...found.problems, ...problems]} />
      {(all.length > SHOWN_MAX || filter) && (
        <input
          type="search"
          aria-label={texts.filter}
          placeholder={texts.filter}
          onInput={(event) => setFilter(event.currentTarget.value.trim().toLowerCase())}
        />
      )}
      <ul class="entries">
        {matching.slice(0, SHOWN_MAX).map((entry) => (
          <li key={textOf(entry)}>
            <span>
              <strong>{entry.name}</strong> <span class="dim">{entry.type}</span> {entry.value}{" "}
              {entry.view && <span class="badge">{entry.view}</span>}{" "}
              {entry.problem && <small>{texts.problem(entry.problem)}</small>}
            </span>
            {may("settings") && (
              <button
                type="button"
                class="quiet"
                aria-label={`${t.remove} ${textOf(entry)}`}
                onClick={() => run(() => ask("DELETE", pathOf(entry)).then(found.reload))}
              >
                ✕
              </button>
            )}
          </li>
        ))}
      </ul>
      {matching.length > SHOWN_MAX && <p class="dim">{texts.more(matching.length - SHOWN_MAX)}</p>}
    </section>
  );
}

function NewLocalName({ onAdded }: { onAdded: () => void }) {
  const { problems, isBusy, run } = useAction();
  const [type, setType] = useState("");
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const form = event.target as HTMLFormElement;
    const fields = [...new FormData(form)].map(([key, text]) => [key, String(text).trim() || null]);
    void run(async () => {
      await ask("POST", PATH, { names: [Object.fromEntries(fields)] });
      form.reset();
      setType("");
      onAdded();
    });
  };
  return (
    <>
      <form class="row-form" onSubmit={submit}>
        <label>
          {texts.name}
          <input name="name" required placeholder="nas.lan" autocapitalize="none" />
        </label>
        <label>
          {texts.type}
          <select name="type" onChange={(event) => setType(event.currentTarget.value)}>
            {Object.entries(texts.types).map(([value, label]) => (
              <option key={value} value={value}>
                {label}
              </option>
            ))}
          </select>
        </label>
        {!["PASS", "NXDOMAIN"].includes(type) && (
          <label>
            {texts.value}
            <input
              name="value"
              required
              placeholder={type ? "" : "192.168.1.9"}
              autocapitalize="none"
            />
          </label>
        )}
        {knownViews.value.length > 0 && (
          <label>
            {texts.clients}
            <select name="view">
              <option value="">{texts.everybody}</option>
              {knownViews.value.map(({ name }) => (
                <option key={name}>{name}</option>
              ))}
            </select>
          </label>
        )}
        <button type="submit" disabled={isBusy}>
          {texts.add}
        </button>
      </form>
      <Problems of={problems} />
    </>
  );
}
