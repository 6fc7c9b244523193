// The routes of the cluster or of a view: their list, and the dialog that adds or edits one.
import { createPortal } from "preact";
import { useState } from "preact/hooks";
import { ask, type Problem, type TriedServers } from "../api";
import { shownName } from "../reading";
import { t } from "../texts";
import { texts } from "../texts/routes";
import type { Route } from "../views";
import { EntryList, usualActions } from "./entries";
import { Checkbox, Field, FormDialog, textOf } from "./form_dialog";

export const wordsOf = (text: string) => text.split(/[\s,]+/).filter(Boolean);

const wayOf = (route?: Route) => `${route?.kind ?? "forward"}${route?.tls ? " tls" : ""}`;

/** Return *routes* with *after* in place of *before*. Without *before* it adds, and without *after* it removes. */
export function replaced(routes: Route[], before?: Route, after?: Route): Route[] {
  const at = routes.findIndex(({ suffix }) => suffix === before?.suffix);
  return routes.toSpliced(at < 0 ? routes.length : at, 1, ...(after ? [after] : []));
}

type Change = (before: Route | undefined, after?: Route) => Promise<unknown>;

/** ALIAS records use only the general routes, not those of a view. */
export function Routes({ of: routes, onChange, isGeneral = false }: { of: Route[]; onChange: Change; isGeneral?: boolean }) {
  return (
    <EntryList
      title={texts.title}
      help={texts.help}
      of={routes}
      empty={texts.empty}
      columns={[
        { head: texts.suffix, cell: ({ suffix }) => <b>{shownName(suffix)}</b> },
        { head: texts.servers, cell: ({ servers }) => servers?.map((server) => <div key={server}>{server}</div>) },
        { head: texts.way, cell: (route) => texts.ways[wayOf(route)] },
        { head: texts.validation, cell: ({ validation }) => (validation === false ? texts.unvalidated : texts.validated), kind: "labelled" },
      ]}
      labelOf={({ suffix }) => suffix}
      actionsOf={(route, edit) => usualActions(edit, () => onChange(route))}
      add={texts.add}
      // The routes of a view are in a form, and forms can't be nested.
      dialog={(edited, onClose) => createPortal(<Editor {...{ edited, onChange, onClose, isGeneral }} />, document.body)}
    />
  );
}

const fieldOf = ({ path }: Problem) => /routes\.\d+\.(\w+)/.exec(path ?? "")?.[1];

function Editor({ edited, onChange, onClose, isGeneral }: { edited: Route | undefined; onChange: Change; onClose: () => void; isGeneral: boolean }) {
  const [way, setWay] = useState(wayOf(edited));
  const [tried, setTried] = useState<TriedServers>();
  const [kind = "", tls] = way.split(" ");
  const submit = async (fields: FormData) => {
    const route = { suffix: textOf(fields, "suffix"), servers: wordsOf(textOf(fields, "servers")), kind, tls: Boolean(tls), ...(!fields.has("validation") && { validation: false }), ...(fields.has("aliases") && { aliases: true }) };
    setTried(undefined);
    if (!fields.has("try")) return onChange(edited, route);
    setTried(await ask<TriedServers>("POST", "/v1/resolver/trials", { upstreams: [], routes: [route] }));
    return false;
  };
  const hasServers = kind !== "recursive";
  return (
    <FormDialog title={edited ? `${t.edit} ${edited.suffix}` : texts.add} onSubmit={submit} buttons={hasServers && <button name="try">{texts.try}</button>} {...{ fieldOf, onClose }}>
      <Field name="suffix" label={texts.suffix} value={edited?.suffix} placeholder="corp.example" hint={texts.suffixHint} required />
      <Field name="kind" label={texts.way} value={way} options={Object.entries(texts.ways)} onChange={setWay} />
      {hasServers && <Field name="servers" label={texts.servers} value={edited?.servers?.join("\n")} placeholder={t.upstreams.perLine} rows={3} onChange={() => setTried(undefined)} required />}
      <Checkbox name="validation" label={texts.validate} isChecked={edited?.validation !== false} />
      {hasServers && isGeneral && <Checkbox name="aliases" label={texts.aliases} isChecked={edited?.aliases === true} />}
      {tried && <Trials of={tried} />}
    </FormDialog>
  );
}

/** Whether each of the servers that were tried works. */
export function Trials({ of: tried }: { of: TriedServers }) {
  return (
    <div role="status">
      <p class="dim">{tried.servers.length ? t.upstreams.tried(tried.node) : t.upstreams.nothing}</p>
      {tried.servers.map(({ server, suffix, works, text, time_ms }, n) => (
        <p class="trial" key={n}>
          <span class={`badge ${works ? "come" : "warning"}`}>{works ? t.upstreams.works : t.upstreams.fails}</span>
          <code>{server} {suffix && `(${suffix})`}</code>
          <span>{text} {time_ms > 0 && <span class="dim">{t.duration(time_ms * 1000)}</span>}</span>
        </p>
      ))}
    </div>
  );
}
