// The names that the resolver answers itself: their list, and the dialog that adds or edits one.
import { useState } from "preact/hooks";
import { ask, get, type Problem } from "../api";
import { saveEdit } from "../edits";
import type { components } from "../openapi";
import { shownName, withShownNames } from "../reading";
import { confirmingForce } from "../settings";
import { t } from "../texts";
import { texts as editTexts } from "../texts/edits";
import { texts } from "../texts/local_names";
import { knownViews } from "../views";
import { EntryList, usualActions } from "./entries";
import { Field, FormDialog } from "./form_dialog";
import { useLoad } from "./loading";

type LocalName = components["schemas"]["LocalName"];

const PATH = "/v1/local-names";

function pathOf({ name, type, value, view }: LocalName): string {
  const query = new URLSearchParams();
  for (const [key, text] of Object.entries({ type, value, view })) if (text) query.set(key, text);
  return `${PATH}/${encodeURIComponent(name)}?${query}`;
}

const shownValueOf = ({ type, value }: LocalName) =>
  /^(CNAME|PTR|MX|SRV)$/.test(type ?? "") ? withShownNames(value ?? "") : value;

/** The local names, newest first. */
export function LocalNames() {
  const found = useLoad(() => get<{ names: LocalName[] }>(PATH), [], "changes");
  const names = found.value?.names.toReversed();
  const nameOf = ({ name, problem }: LocalName) => (
    <>
      <b>{shownName(name)}</b>
      {problem && <small>{texts.problem(problem)}</small>}
    </>
  );
  return (
    <EntryList
      title={texts.title}
      help={texts.help}
      of={names}
      problems={found.problems}
      empty={texts.empty}
      columns={[
        { head: texts.name, cell: nameOf },
        { head: texts.type, cell: ({ type }) => <span class="type">{type}</span> },
        { head: texts.value, cell: shownValueOf },
        Boolean(names?.some(({ view }) => view)) && {
          head: texts.clients,
          cell: ({ view }) => view ?? texts.everybody,
          kind: "labelled",
        },
      ]}
      labelOf={({ name, type, value, view }) => [name, type, value, view].join(" ").trim()}
      linkedBy={["local_name"]}
      actionsOf={(entry, edit) =>
        usualActions(edit, () => ask("DELETE", pathOf(entry)).then(found.reload), entry.name)
      }
      add={texts.add}
      dialog={(edited, onClose) => <Editor {...{ edited, onClose }} onSaved={found.reload} />}
    />
  );
}

/** The node begins a problem of the value with the local name and a colon. */
const fieldOf = ({ where, detail }: Problem) => where ?? (/^\S+: /.test(detail) ? "value" : "name");

/** The node tells these types apart by their values. */
const typeInForm = (type?: string | null) => (type ?? "").replace(/^(A|AAAA|CNAME)$/, "");

const fieldsOf = ({ name, type, value, view }: LocalName) => ({
  name,
  type: typeInForm(type) || null,
  value,
  view,
});

/** The request names the entry by its value, so it fails if that has changed again. */
const saveChanges = (seen: LocalName, typed: ReturnType<typeof fieldsOf>): Promise<void> =>
  saveEdit({
    what: editTexts.what.localName(seen.name),
    seen: fieldsOf(seen),
    typed,
    load: async () => {
      const { names } = await get<{ names: LocalName[] }>(PATH, { name: seen.name });
      const alike = names.filter(({ type, view }) => type === seen.type && view === seen.view);
      const same = alike.find(({ value }) => value === seen.value);
      // Another value that is now the only one may have replaced the one that was seen.
      return same ?? (alike.length === 1 && typed.value !== seen.value ? alike[0] : undefined);
    },
    fieldsOf,
    save: (fields, stored) => {
      const entry = { ...fields, ttl_s: stored.ttl_s, reverse: stored.reverse };
      return confirmingForce((force) => ask("PUT", `${pathOf(stored)}&force=${force}`, entry));
    },
  });

type Props = { edited: LocalName | undefined; onSaved: () => void; onClose: () => void };

/** Adds a local name, or replaces the *edited* one in one change. */
function Editor({ edited, onSaved, onClose }: Props) {
  const stored = typeInForm(edited?.type);
  const types = Object.entries(texts.types);
  if (!(stored in texts.types)) types.push([stored, stored]);
  const [type, setType] = useState(stored);
  const views = new Set(knownViews.value.map(({ name }) => name));
  if (edited?.view) views.add(edited.view);
  const save = (fields: FormData) => {
    const typed = [...fields].map(([key, text]) => [key, String(text).trim() || null]);
    const entry = Object.fromEntries(typed);
    const add = (force: boolean) => ask("POST", `${PATH}?force=${force}`, { names: [entry] });
    return (edited ? saveChanges(edited, entry) : confirmingForce(add)).then(onSaved);
  };
  return (
    <FormDialog
      title={edited ? `${t.edit} ${edited.name}` : texts.add}
      onSubmit={save}
      {...{ fieldOf, onClose }}
    >
      <Field
        name="name"
        label={texts.name}
        value={edited && shownName(edited.name)}
        placeholder="nas.lan"
        required
      />
      <Field name="type" label={texts.type} value={type} options={types} onChange={setType} />
      {!["PASS", "NXDOMAIN"].includes(type) && (
        <Field
          name="value"
          label={texts.value}
          value={edited && shownValueOf(edited)}
          placeholder={type ? "" : "192.168.1.9"}
          required
        />
      )}
      {views.size > 0 && (
        <Field
          name="view"
          label={texts.clients}
          value={edited?.view}
          options={[["", texts.everybody], ...views]}
        />
      )}
    </FormDialog>
  );
}
