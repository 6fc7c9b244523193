// The names that the resolver answers itself: their list, and the dialog that adds or edits one.
import { useState } from "preact/hooks";
import { ask, get, type Problem } from "../api";
import type { components } from "../openapi";
import { confirmingForce } from "../settings";
import { t } from "../texts";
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

/** The local names, newest first. */
export function LocalNames() {
  const found = useLoad(() => get<{ names: LocalName[] }>(PATH), []);
  const names = found.value?.names.toReversed();
  const nameOf = ({ name, problem }: LocalName) => (
    <>
      <b>{name}</b>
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
        { head: texts.value, cell: ({ value }) => value },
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

type Props = { edited: LocalName | undefined; onSaved: () => void; onClose: () => void };

/** Adds a local name, or replaces the *edited* one in one change. */
function Editor({ edited, onSaved, onClose }: Props) {
  // The node tells these types apart by their values.
  const stored = (edited?.type ?? "").replace(/^(A|AAAA|CNAME)$/, "");
  const types = Object.entries(texts.types);
  if (!(stored in texts.types)) types.push([stored, stored]);
  const [type, setType] = useState(stored);
  const views = new Set(knownViews.value.map(({ name }) => name));
  if (edited?.view) views.add(edited.view);
  const save = (fields: FormData) => {
    const typed = [...fields].map(([key, text]) => [key, String(text).trim() || null]);
    const entry = { ttl_s: edited?.ttl_s, reverse: edited?.reverse, ...Object.fromEntries(typed) };
    const send = (force: boolean) =>
      edited
        ? ask("PUT", `${pathOf(edited)}${force ? "&force=true" : ""}`, entry)
        : ask("POST", `${PATH}${force ? "?force=true" : ""}`, { names: [entry] });
    return confirmingForce(send).then(onSaved);
  };
  return (
    <FormDialog
      title={edited ? `${t.edit} ${edited.name}` : texts.add}
      onSubmit={save}
      {...{ fieldOf, onClose }}
    >
      <Field name="name" label={texts.name} value={edited?.name} placeholder="nas.lan" required />
      <Field name="type" label={texts.type} value={type} options={types} onChange={setType} />
      {!["PASS", "NXDOMAIN"].includes(type) && (
        <Field
          name="value"
          label={texts.value}
          value={edited?.value}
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
