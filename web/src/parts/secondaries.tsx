// The servers that copy zones from the cluster, and which serials they have.
import { useEffect } from "preact/hooks";
import { get, type Secondary } from "../api";
import { changeList, readLists } from "../settings";
import { t } from "../texts";
import { texts } from "../texts/secondaries";
import { EntryList, usualActions } from "./entries";
import { Field, FormDialog, textOf } from "./form_dialog";
import { useLoad } from "./loading";
import { isConfirmed } from "./question";
import { time } from "./revision";

const SETTING = "transfers.notify";
const REFRESH_MS = 5000;

/** A row without an *entry* of the setting is a server that the node has found in another way. */
type Row = { server: string; entry?: string; key?: string | undefined; zones?: string | undefined; state: Secondary | undefined };

const withoutUsualPort = (server: string) => server.toLowerCase().replace(/^\[(.*)\](?::53)?$|^([\d.]+):53$/, "$1$2");

async function load(): Promise<Row[]> {
  const [[entries = []], { secondaries }] = await Promise.all([readLists(SETTING), get<{ secondaries: Secondary[] }>("/v1/secondaries")]);
  const listed = entries.map((entry) => {
    const [, server = entry, key, zones] = /^(\S+)(?:\s+key\s+(\S+))?(?:\s+on\s+(\S+))?$/i.exec(entry.trim()) ?? [];
    return { server, entry, key, zones, state: secondaries.find((each) => withoutUsualPort(each.server) === withoutUsualPort(server)) };
  });
  const others = secondaries.filter((each) => !listed.some(({ state }) => state === each));
  return [...listed, ...others.map((state) => ({ server: state.server, state }))];
}

export function Secondaries() {
  const found = useLoad(load, []);
  const hasRows = Boolean(found.value?.length);
  useEffect(() => {
    if (!hasRows) return;
    const timer = setInterval(found.reload, REFRESH_MS);
    return () => clearInterval(timer);
  }, [hasRows]);
  const remove = async ({ server, entry }: Row) => {
    if (!(await isConfirmed({ title: texts.removeSure(server), lines: [texts.removeMeans], yes: t.remove }))) return;
    await changeList(SETTING, (entries) => entries.filter((each) => each !== entry)).then(found.reload);
  };
  const save = (edited: Row | undefined, fields: FormData) => {
    const clauses = ["key", "on"].filter((word) => textOf(fields, word)).map((word) => `${word} ${textOf(fields, word)}`);
    const entry = [textOf(fields, "server"), ...clauses].join(" ");
    return changeList(SETTING, (entries) => [...entries.filter((each) => each !== edited?.entry && each !== entry), entry]).then(found.reload);
  };
  return (
    <EntryList
      title={t.secondaries.title}
      help={texts.help}
      of={found.value}
      problems={found.problems}
      empty={texts.empty}
      columns={[
        { head: t.secondaries.name, cell: (row) => <Server {...row} /> },
        { head: texts.key, cell: ({ key }) => key, kind: "labelled" },
        { head: texts.zones, cell: ({ entry, zones }) => entry && (zones ?? texts.allZones), kind: "labelled" },
        { head: t.cluster.state, cell: ({ state }) => (state ? <State of={state} /> : texts.unknown) },
      ]}
      labelOf={({ server, entry }) => entry ?? server}
      actionsOf={(row, edit) => (row.entry ? usualActions(edit, () => remove(row)) : [])}
      add={texts.add}
      dialog={(edited, onClose) => (
        <FormDialog title={edited ? `${t.edit} ${edited.server}` : texts.add} onSubmit={(fields) => save(edited, fields)} fieldOf={() => "server"} onClose={onClose}>
          <Field name="server" label={texts.address} value={edited?.server} placeholder="192.0.2.53" required />
          <Field name="key" label={texts.key} value={edited?.key} hint={texts.keyHint} pattern="\s*\S*\s*" />
          <Field name="on" label={texts.zones} value={edited?.zones} placeholder={texts.allZones} hint={texts.zonesHint} pattern="\s*\S*\s*" />
        </FormDialog>
      )}
    />
  );
}

function Server({ server, state }: Row) {
  return (
    <>
      <b>{server}</b>
      {state?.is_listed === false && <small>{texts.byRecords}</small>}
    </>
  );
}

function State({ of: state }: { of: Secondary }) {
  return (
    <>
      <div class={state.behind ? "warning" : ""}>{stateOf(state)}</div>
      <details>
        <summary class="dim">{t.count(state.zones ?? 0, "zone")}, {texts.notifiedBy(state.node ?? "")}</summary>
        {state.serials?.map(({ zone, serial, wanted }) => (
          <small key={zone}>{t.secondaries.serial(zone, serial, wanted)}</small>
        ))}
      </details>
    </>
  );
}

function stateOf({ behind, behind_since_ms, last_error }: Secondary): string {
  if (!behind) return last_error || t.cluster.current;
  const state = t.backends.behind(behind, behind_since_ms ? time(behind_since_ms) : "");
  return last_error ? `${state}: ${last_error}` : state;
}
