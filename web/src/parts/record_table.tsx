// The records of a zone: one row for each name and type, edited in place.
import { useMemo, useState } from "preact/hooks";
import { get, may, type RecordSets } from "../api";
import { TYPES } from "../record_types";
import { absolute, gather, isIn, readLines, relative, type Line } from "../records";
import { t } from "../texts";
import { addRecords, find, isSame, keyOf, latest, pending, type Records } from "../tray";
import { Dialog } from "./dialog";
import { List, usePages } from "./list";
import { Problems, useAction } from "./loading";
import { RecordEditor } from "./record_editor";

/** *turn* is another one each time that records are added there. */
type Row = { name: string; type: string; there: Records | null; turn?: number };
const keyOfRow = ({ name, type }: Row) => keyOf(name, type);

export function RecordTable({ zone, serial, filter }: { zone: string; serial: number; filter: string }) {
  const [search, setSearch] = useState(filter);
  const [opened, setOpened] = useState("");
  // The record set that gets another record; it stands on top, wherever its place is.
  const [growing, setGrowing] = useState<Row>();
  const [isPasting, setPasting] = useState(false);
  const pages = usePages<Row>(async (after) => {
    const path = `/v1/zones/${encodeURIComponent(zone)}/rrsets`;
    const { rrsets, next } = await get<RecordSets>(path, { name: search, after, limit: 500 });
    latest.value = {};
    const rows = rrsets.map(({ name, type, ttl, records }) => ({ name, type, there: { ttl, records } }));
    return { rows, next: next ?? null };
  }, [zone, search, serial]);
  const known = useMemo(() => new Set(pages.rows.map(({ name, type }) => keyOf(name, type))), [pages.rows]);
  const added = Object.values({ ...latest.value, ...pending.value }).filter(
    ({ name, type }) => isIn(name, zone) && !known.has(keyOf(name, type)) && name.toLowerCase().includes(search.toLowerCase()),
  );
  const loaded = [...added.map(({ name, type, before }) => ({ name, type, there: before })), ...pages.rows];
  const present = Object.keys(latest.value).length ? loaded.map(asPublished).filter(isThere) : loaded;
  const rows = growing ? [growing, ...present.filter((row) => keyOfRow(row) !== keyOfRow(growing))] : present;
  const open = (key: string, row?: Row) => {
    setOpened(key);
    setGrowing(row);
  };
  return (
    <>
      <div class="tools">
        <input type="search" aria-label={t.zone.filter} placeholder={t.zone.filter} value={search} onInput={(event) => setSearch(event.currentTarget.value)} />
        {may("update", zone) && <AddRecord zone={zone} onFound={(row) => open(keyOfRow(row), { ...row, turn: (growing?.turn ?? 0) + 1 })} />}
        {may("update", zone) && <button class="paste" onClick={() => setPasting(true)}>{t.zone.paste}</button>}
      </div>
      <div class="row-head record-row">
        <span>{t.zone.name}</span>
        <span>{t.zone.type}</span>
        <span>{t.zone.ttl}</span>
        <span>{t.zone.data}</span>
      </div>
      <List
        pages={{ ...pages, rows }}
        label={t.zone.records}
        empty={t.zone.empty}
        row={(row) => {
          const key = keyOfRow(row);
          return (
            <RecordRow key={key} zone={zone} row={row} isOpen={opened === key} isAdding={row === growing} onToggle={(is) => open(is ? key : "")} />
          );
        }}
      />
      {isPasting && <Paste zone={zone} onClose={() => setPasting(false)} />}
    </>
  );
}

/** Return a row with what was published since it was loaded. */
function asPublished(row: Row): Row {
  const change = latest.value[keyOf(row.name, row.type)];
  return change && isSame(change.before, row.there) ? { ...row, there: change.after } : row;
}

const isThere = ({ name, type, there }: Row) => Boolean(there || pending.value[keyOf(name, type)]);

function RecordRow(props: { zone: string; row: Row; isOpen: boolean; isAdding: boolean; onToggle: (isOpen: boolean) => void }) {
  const { zone, row, isOpen } = props;
  const change = pending.value[keyOf(row.name, row.type)];
  const shown = change ? change.after : row.there;
  const state = !change ? "" : !change.after ? "removed" : change.before ? "changed" : "added";
  const mayEdit = may("update", zone) && row.type !== "SOA";
  return (
    <div class={`cell-box ${isOpen ? "open" : ""}`}>
      <button class={`row record-row ${state}`} disabled={!mayEdit} aria-expanded={isOpen} onClick={() => props.onToggle(!isOpen)}>
        <span title={row.name}>{relative(row.name, zone)}</span>
        <span class="type">{row.type}</span>
        <span class="ttl">{(shown ?? row.there)?.ttl}</span>
        <code>{(shown ?? row.there)?.records.join("  ·  ")}</code>
      </button>
      {isOpen && (
        <RecordEditor key={row.turn} zone={zone} name={row.name} type={row.type} there={row.there} isAdding={props.isAdding} onClose={() => props.onToggle(false)} />
      )}
    </div>
  );
}

/** Add records to those that are there, as pending changes. */
async function collect(lines: Line[]): Promise<void> {
  for (const { name, type, ttl, records } of gather(lines).values()) await addRecords(name, type, records, ttl);
}

/** Opens the records of a type at a name, whether there are some or not. */
function AddRecord({ zone, onFound }: { zone: string; onFound: (row: Row) => void }) {
  const { problems, isBusy, run } = useAction();
  const add = (event: SubmitEvent) => {
    event.preventDefault();
    const form = event.target as HTMLFormElement;
    const given = new FormData(form);
    const name = absolute(String(given.get("name")), zone);
    const type = String(given.get("type"));
    void run(async () => {
      const { before } = await find(name, type);
      onFound({ name, type, there: before });
      form.reset();
    });
  };
  const paste = (event: ClipboardEvent) => {
    const { lines, unread } = readLines(event.clipboardData?.getData("text") ?? "", zone);
    if (!lines.length || unread.length) return;
    event.preventDefault();
    void run(() => collect(lines));
  };
  return (
    <form class="add" onSubmit={add}>
      <Problems of={problems} />
      <input name="name" onPaste={paste} title={t.zone.pasteHere} aria-label={t.zone.name} placeholder={t.zone.newName} autocapitalize="none" />
      <select name="type" aria-label={t.zone.type}>
        {TYPES.filter((type) => type !== "SOA").map((type) => (
          <option key={type}>{type}</option>
        ))}
      </select>
      <button class="main" disabled={isBusy}>
        {t.zone.addRecord}
      </button>
    </form>
  );
}

function Paste({ zone, onClose }: { zone: string; onClose: () => void }) {
  const [text, setText] = useState("");
  const { lines, unread } = readLines(text, zone);
  const { problems, isBusy, run } = useAction();
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    void run(() => collect(lines).then(onClose));
  };
  return (
    <Dialog title={t.zone.paste} onClose={onClose} isWide>
      <form onSubmit={submit}>
        <textarea rows={12} autofocus aria-label={t.zone.paste} placeholder={t.zone.pasteHint} value={text} onInput={(event) => setText(event.currentTarget.value)} />
        {unread.length > 0 && (
          <p class="problems" role="alert">
            {t.zone.pasteUnread} {unread.slice(0, 3).join(" · ")}
          </p>
        )}
        <Problems of={problems} />
        <button class="main" disabled={isBusy || !lines.length || unread.length > 0}>
          {t.search.apply} ({lines.length})
        </button>
      </form>
    </Dialog>
  );
}
