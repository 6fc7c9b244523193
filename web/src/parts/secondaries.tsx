// The servers that copy zones from the cluster, and which serials they have.
import { useState } from "preact/hooks";
import { get, type Secondary } from "../api";
import { saveEdit } from "../edits";
import { shownName } from "../reading";
import { changeAll, insisting, readLists, requireEntry } from "../settings";
import { t } from "../texts";
import { texts as editTexts } from "../texts/edits";
import { texts } from "../texts/secondaries";
import { states } from "../texts/server_states";
import { EntryList, usualActions } from "./entries";
import { Checkbox, Field, FormDialog, textOf } from "./form_dialog";
import { useLoad } from "./loading";
import { isConfirmed } from "./question";
import { time } from "./revision";
import { listKeys } from "./primaries";

const NOTIFY = "transfers.notify";
const RULES = "transfers.rules";
/** How long a server may take to follow a change before its state is a warning. */
const PATIENCE_MS = 60_000;

/** A server's *entry* in NOTIFY, and the *rule* in RULES that admits just its address. */
type Stored = { entry?: string; rule?: string | undefined };
/** A row without an entry is a server that the node has found in another way. */
type Row = Stored & { server: string; key?: string | undefined; zones?: string | undefined; isRuleShared?: boolean; hasNamesake?: boolean; state: Secondary | undefined };

const withoutUsualPort = (server: string) => server.toLowerCase().replace(/^\[(.*)\](?::53)?$|^([\d.]+):53$/, "$1$2");

function ruleFor(server: string, zones?: string): string {
  const address = server.replace(/^\[(.*)\](?::\d+)?$|^([\d.]+):\d+$/, "$1$2");
  return `allow transfer${zones ? ` on ${zones}` : ""} from ${address}`;
}

function parseEntry(entry: string) {
  const [, server = entry, key, zones] = /^(\S+)(?:\s+key\s+(\S+))?(?:\s+on\s+(\S+))?$/i.exec(entry.trim()) ?? [];
  return { server, key, zones };
}

/** Whether the rule of a server also admits another of the *entries*, such as one on a different port. */
const isShared = ({ entry, rule }: Stored, entries: string[]) =>
  entries.filter((each) => each !== entry).map(parseEntry).some(({ server, zones }) => ruleFor(server, zones) === rule);

async function load(): Promise<Row[]> {
  const [[entries = [], rules = []], { secondaries }] = await Promise.all([readLists(NOTIFY, RULES), get<{ secondaries: Secondary[] }>("/v1/secondaries")]);
  const listed = entries.map((entry) => {
    const { server, key, zones } = parseEntry(entry);
    const rule = rules.find((each) => each === ruleFor(server, zones));
    const state = secondaries.find((each) => withoutUsualPort(each.server) === withoutUsualPort(server));
    const hasNamesake = entries.some((each) => each !== entry && parseEntry(each).server === server);
    return { server, entry, hasNamesake, rule, key, zones, isRuleShared: isShared({ entry, rule }, entries), state };
  });
  const others = secondaries.filter((each) => !listed.some(({ state }) => state === each));
  return [...listed, ...others.map((state) => ({ server: state.server, state }))];
}

function replaced(list: string[], before?: string, after?: string): string[] {
  // The order of rules matters, so what stays keeps its place.
  const kept = list.filter((each) => each !== before || each === after);
  return after && !kept.includes(after) ? [...kept, after] : kept;
}

/** Replace a server's entry and rule in one change. A rule that another server shares stays. */
const replace = (before: Stored, after: Stored) =>
  insisting(async () => {
    const [entries = [], rules = []] = await readLists(NOTIFY, RULES);
    if (before.entry && after.entry) requireEntry(entries, before.entry);
    const edits: Parameters<typeof changeAll>[0] = [[NOTIFY, entries, replaced(entries, before.entry, after.entry)]];
    const ownRule = isShared(before, entries) ? undefined : before.rule;
    if (ownRule !== after.rule) edits.push([RULES, rules, replaced(rules, ownRule, after.rule)]);
    await changeAll(edits);
  });

type Fields = { server: string; key: string; zones: string; admit: boolean };

const fieldsOf = ({ server, key = "", zones = "", rule }: Row): Fields => ({ server, key, zones, admit: Boolean(rule) });

function storedFor({ server, key, zones, admit }: Fields): Stored {
  const entry = [server, key && `key ${key}`, zones && `on ${zones}`].filter(Boolean).join(" ");
  return { entry, rule: admit ? ruleFor(server, zones) : undefined };
}

const saveChanges = (seen: Row, typed: Fields) =>
  saveEdit({
    what: editTexts.what.secondary(seen.server),
    labels: { key: texts.key, zones: texts.zones, admit: texts.admit },
    seen: fieldsOf(seen),
    typed,
    load: async () => {
      const rows = (await load()).filter(({ entry, server }) => entry && server === seen.server);
      const row = rows.find(({ entry }) => entry === seen.entry) ?? (seen.hasNamesake || rows.length > 1 ? undefined : rows[0]);
      return row && { ...row, state: undefined };
    },
    fieldsOf,
    save: (fields, stored) => replace(stored, storedFor(fields)),
  });

export function Secondaries() {
  const found = useLoad(load, [], "state");
  const remove = async (row: Row) => {
    const lines = [row.rule && !row.isRuleShared ? texts.removeWithRule : texts.removeMeans];
    if (await isConfirmed({ title: texts.removeSure(row.server), lines, yes: t.remove })) await replace(row, {}).then(found.reload);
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
        { head: t.cluster.state, cell: ({ state }) => (found.problems.length ? states.unknown : state ? <State of={state} /> : texts.unknown) },
      ]}
      labelOf={({ server, entry }) => entry ?? server}
      actionsOf={(row, edit) => (row.entry ? usualActions(edit, () => remove(row)) : [])}
      add={texts.add}
      dialog={(edited, onClose) => <Editor {...{ edited, onClose }} onSaved={found.reload} />}
    />
  );
}

function Editor({ edited, onSaved, onClose }: { edited: Row | undefined; onSaved: () => void; onClose: () => void }) {
  const keys = useLoad(listKeys, []).value ?? [];
  const [key, setKey] = useState(edited?.key ?? "");
  const save = (fields: FormData) => {
    const typed = { server: textOf(fields, "server"), key: key.trim(), zones: textOf(fields, "on"), admit: fields.has("admit") };
    return (edited ? saveChanges(edited, typed) : replace({}, storedFor(typed))).then(onSaved);
  };
  return (
    <FormDialog title={edited ? `${t.edit} ${edited.server}` : texts.add} onSubmit={save} fieldOf={() => "server"} onClose={onClose}>
      <Field name="server" label={texts.address} value={edited?.server} placeholder="192.0.2.53" required />
      <Field name="on" label={texts.zones} value={edited?.zones} placeholder={texts.allZones} hint={texts.zonesHint} pattern="\s*\S*\s*" />
      <Field name="key" label={texts.key} value={key} suggestions={keys} hint={texts.keyHint} onChange={setKey} pattern="\s*\S*\s*" />
      {(!key.trim() || edited?.rule) && <Checkbox name="admit" label={texts.admit} isChecked={!edited || Boolean(edited.rule || edited.key)} />}
      {edited?.isRuleShared && <small>{texts.ruleIsShared(edited.server)}</small>}
    </FormDialog>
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
  const isOverdue = state.last_error || Date.now() - (state.behind_since_ms ?? 0) > PATIENCE_MS;
  return (
    <>
      <div class={state.behind && isOverdue ? "warning" : ""}>{stateOf(state)}</div>
      <details>
        <summary class="dim">{t.count(state.zones ?? 0, "zone")}, {texts.notifiedBy(state.node ?? "")}</summary>
        {state.serials?.map(({ zone, serial, wanted }) => (
          <small key={zone}>{t.secondaries.serial(shownName(zone), serial, wanted)}</small>
        ))}
      </details>
    </>
  );
}

function stateOf({ behind, behind_since_ms, last_error, unchecked }: Secondary): string {
  if (!behind) return last_error || (unchecked ? texts.checking(t.count(unchecked, "zone")) : states.wasCurrent);
  const state = t.backends.behind(behind, behind_since_ms ? time(behind_since_ms) : "");
  return last_error ? `${state}: ${last_error}` : state;
}
