// The names that the resolver answers itself: their list, and the form that adds or edits one.
import { useState } from "preact/hooks";
import { ask, get, may } from "../api";
import type { components } from "../openapi";
import { t } from "../texts";
import { texts } from "../texts/local_names";
import { knownViews } from "../views";
import { Dialog } from "./dialog";
import { EntryActions, EntryList } from "./entries";
import { Problems, useAction, useLoad } from "./loading";

type LocalName = components["schemas"]["LocalName"];

const PATH = "/v1/local-names";

const textOf = ({ name, type, value, view }: LocalName) =>
  [name, type, value, view].filter(Boolean).join(" ");

function pathOf({ name, type, value, view }: LocalName): string {
  const query = new URLSearchParams();
  for (const [key, text] of Object.entries({ type, value, view })) if (text) query.set(key, text);
  return `${PATH}/${encodeURIComponent(name)}?${query}`;
}

/** The local names, newest first. */
export function LocalNames() {
  const found = useLoad(() => get<{ names: LocalName[] }>(PATH), []);
  const { problems, run } = useAction();
  const [edited, setEdited] = useState<LocalName>();
  const onEdited = () => {
    setEdited(undefined);
    found.reload();
  };
  return (
    <section aria-label={texts.title}>
      <h2>{texts.title}</h2>
      <p class="dim">{texts.help}</p>
      {may("settings") && <LocalNameForm onSaved={found.reload} />}
      <Problems of={[...found.problems, ...problems]} />
      {found.value && (
        <EntryList of={found.value.names.toReversed()} kind="local_name" textOf={textOf}>
          {(entry) => (
            <li key={textOf(entry)}>
              <span>
                <strong>{entry.name}</strong> <span class="dim">{entry.type}</span> {entry.value}{" "}
                {entry.view && <span class="badge">{entry.view}</span>}{" "}
                {entry.problem && <small>{texts.problem(entry.problem)}</small>}
              </span>
              <EntryActions
                label={textOf(entry)}
                historyName={entry.name}
                onEdit={() => setEdited(entry)}
                onRemove={() => run(() => ask("DELETE", pathOf(entry)).then(found.reload))}
              />
            </li>
          )}
        </EntryList>
      )}
      {edited && (
        <Dialog title={`${t.edit} ${edited.name}`} onClose={() => setEdited(undefined)}>
          <LocalNameForm edited={edited} onSaved={onEdited} />
        </Dialog>
      )}
    </section>
  );
}

/** Adds a local name, or replaces the *edited* one in one change. */
function LocalNameForm({ edited, onSaved }: { edited?: LocalName; onSaved: () => void }) {
  const { problems, isBusy, run } = useAction();
  // The node tells these types apart by their values.
  const stored = (edited?.type ?? "").replace(/^(A|AAAA|CNAME)$/, "");
  const types: Record<string, string> =
    stored in texts.types ? texts.types : { ...texts.types, [stored]: stored };
  const [type, setType] = useState(stored);
  const views = new Set(knownViews.value.map(({ name }) => name));
  if (edited?.view) views.add(edited.view);
  const [view, setView] = useState(edited?.view ?? "");
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const form = event.target as HTMLFormElement;
    const fields = [...new FormData(form)].map(([key, text]) => [key, String(text).trim() || null]);
    void run(async () => {
      const entry = {
        ttl_s: edited?.ttl_s,
        reverse: edited?.reverse,
        ...Object.fromEntries(fields),
      };
      await (edited ? ask("PUT", pathOf(edited), entry) : ask("POST", PATH, { names: [entry] }));
      form.reset();
      setType("");
      setView("");
      onSaved();
    });
  };
  return (
    <>
      <form class={edited ? "" : "row-form"} onSubmit={submit}>
        <label>
          {texts.name}
          <input
            name="name"
            defaultValue={edited?.name}
            required
            placeholder="nas.lan"
            autocapitalize="none"
          />
        </label>
        <label>
          {texts.type}
          <select name="type" value={type} onChange={(event) => setType(event.currentTarget.value)}>
            {Object.entries(types).map(([value, label]) => (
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
              defaultValue={edited?.value ?? ""}
              required
              placeholder={type ? "" : "192.168.1.9"}
              autocapitalize="none"
            />
          </label>
        )}
        {views.size > 0 && (
          <label>
            {texts.clients}
            <select
              name="view"
              value={view}
              onChange={(event) => setView(event.currentTarget.value)}
            >
              <option value="">{texts.everybody}</option>
              {[...views].map((name) => (
                <option key={name}>{name}</option>
              ))}
            </select>
          </label>
        )}
        <button type="submit" class={edited && "main"} disabled={isBusy}>
          {edited ? t.save : texts.add}
        </button>
      </form>
      <Problems of={problems} />
    </>
  );
}
