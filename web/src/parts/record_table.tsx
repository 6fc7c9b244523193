// The records of a zone: one row for each name and type, edited in place.
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { get, may, type RecordSets } from "../api";
import { TYPES } from "../record_types";
import { absolute, gather, isClutter, readLines, readZoneText, relative, type Line } from "../records";
import { link } from "../route";
import { t } from "../texts";
import { addRecords, find, isSame, keyOf, latest, pending, read, recordsIn, served, settle, WHOLE_NAME, type Pending, type Place, type Records } from "../tray";
import { Dialog } from "./dialog";
import { List, usePages } from "./list";
import { Problems, useAction } from "./loading";
import { RecordEditor } from "./record_editor";

/** *turn* is another one each time that records are added there.  *views* differ from these records, and a
 * *pool* decides on them. */
type Row = { place: Place; there: Records | null; comment?: string | undefined; turn?: number; views?: string[] | undefined; pool?: boolean | undefined };
const keyOfRow = ({ place }: Row) => keyOf(place);

/** A zone, and the view in which it is shown. */
type Scope = { zone: string; view: string | undefined };

export function RecordTable({ zone, view, version, filter, isSigned }: Scope & { version: string; filter: string; isSigned: boolean }) {
  const [hasSignatures, setSignatures] = useState(false);
  const [isDifferences, setDifferences] = useState(false);
  const [search, setSearch] = useState(filter);
  const [opened, setOpened] = useState("");
  // The record set that gets another record; it stands on top, wherever its place is.
  const [growing, setGrowing] = useState<Row>();
  const [isPasting, setPasting] = useState(false);
  const wanted = useRef(search);
  wanted.current = search;
  const pages = usePages<Row>(async (after) => {
    const path = `/v1/zones/${encodeURIComponent(zone)}/rrsets`;
    const load = async (after?: string) => {
      const found = await get<RecordSets>(path, { search, after, limit: 500, view, differences: isDifferences ? "true" : undefined });
      return { ...found, rrsets: found.rrsets.filter(({ type }) => hasSignatures || !isSigned || !isClutter(type, search)) };
    };
    let page = await load(after);
    // The node looks at so many names per request.
    while (!page.rrsets.length && page.next && wanted.current === search) page = await load(page.next);
    const { rrsets, next } = page;
    latest.value = {};
    const rows = rrsets.map((each) => ({ place: { zone, view, name: each.name, type: each.type }, there: recordsIn(each), comment: each.comment, views: each.views, pool: each.pool }));
    return { rows, next: next ?? null };
  }, [zone, view, search, version, isDifferences, isSigned, hasSignatures]);
  const known = useMemo(() => new Set(pages.rows.map(keyOfRow)), [pages.rows]);
  const added = Object.values({ ...latest.value, ...pending.value }).filter(
    (change) => change.zone === zone && change.view === view && !known.has(keyOf(change)) && hasWords(change, search),
  );
  const loaded = [...added.map(({ name, type, before }) => ({ place: { zone, view, name, type }, there: before })), ...pages.rows];
  const present = Object.keys(latest.value).length ? loaded.map(asPublished).filter(isThere) : loaded;
  const rows = growing ? [growing, ...present.filter((row) => keyOfRow(row) !== keyOfRow(growing))] : present;
  const open = (key: string, row?: Row) => {
    setOpened(key);
    setGrowing(row);
    if (!key) focusRow(opened);
  };
  // Whoever comes from the search goes on at what was found.
  useEffect(() => void (filter && pages.isReady && rows[0] && focusRow(keyOfRow(rows.find(({ place }) => place.name === filter) ?? rows[0]))), [pages.isReady]);
  return (
    <>
      <div class="tools">
        <input type="search" aria-label={t.zone.filter} placeholder={t.zone.filter} value={search} onInput={(event) => setSearch(event.currentTarget.value)} />
        {view && (
          <label>
            <input type="checkbox" checked={isDifferences} onChange={() => setDifferences(!isDifferences)} /> {t.views.differences}
          </label>
        )}
        {isSigned && (
          <label>
            <input type="checkbox" checked={hasSignatures} onChange={() => setSignatures(!hasSignatures)} /> {t.zone.signatures}
          </label>
        )}
        {may("update", zone) && <AddRecord zone={zone} view={view} onFound={(row) => open(keyOfRow(row), { ...row, turn: (growing?.turn ?? 0) + 1 })} />}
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
          const isNameHidden = known.has(keyOf({ ...row.place, type: WHOLE_NAME }));
          return (
            <RecordRow key={key} zone={zone} row={row} isNameHidden={isNameHidden} isOpen={opened === key} isAdding={row === growing} onToggle={(is) => open(is ? key : "")} />
          );
        }}
      />
      {isPasting && <Paste zone={zone} view={view} onClose={() => setPasting(false)} />}
    </>
  );
}

function hasWords({ name, type, after, comment }: Pending, search: string): boolean {
  const text = [name, type, ...served(after), comment?.after].join(" ").toLowerCase();
  return search.toLowerCase().split(/\s+/).every((word) => text.includes(word));
}

/** Give a row the focus once it is drawn, unless the user is somewhere else by then. */
function focusRow(key: string): void {
  setTimeout(() => {
    if (document.activeElement?.matches("input, textarea, select, .record-row")) return;
    document.querySelector<HTMLElement>(`[data-key="${CSS.escape(key)}"]`)?.focus({ preventScroll: true });
  });
}

/** Return a row with what was published since it was loaded. */
function asPublished(row: Row): Row {
  const change = latest.value[keyOfRow(row)];
  return change && isSame(change.before, row.there) ? { ...row, there: change.after, comment: change.comment?.after ?? row.comment } : row;
}

const isThere = (row: Row) => Boolean(row.there || pending.value[keyOfRow(row)]);

function RecordRow(props: { zone: string; row: Row; isOpen: boolean; isAdding: boolean; isNameHidden: boolean; onToggle: (isOpen: boolean) => void }) {
  const { zone, row, isOpen } = props;
  const { view, name, type } = row.place;
  const change = pending.value[keyOfRow(row)];
  const shown = change ? change.after : row.there;
  const state = !change ? "" : !change.after ? "removed" : change.before ? "changed" : "added";
  const mayEdit = may("update", zone) && type !== "SOA";
  const { ttl, records = [], state: source = "own" } = shown ?? row.there ?? {};
  const comment = change?.comment?.after ?? row.comment;
  const cells = (
    <>
      <span title={name}>{relative(name, zone)}</span>
      <span class="type">{type}</span>
      <span class="ttl">{records.length > 0 && ttl}</span>
      <span class="data">
        <code>{records.join("  ·  ")}</code>
        {comment && <span class="comment" title={comment}>{comment}</span>}
        {view && <span class={`badge ${source}`}>{t.views.states[source]}</span>}
        {row.pool && <span class="badge own">{t.pools.mark}</span>}
        {row.views && <span class="badge" title={t.views.differ(row.views.join(", "))}>≠ {row.views.join(", ")}</span>}
      </span>
    </>
  );
  // The pool would write its own addresses again.
  if (row.pool && !view && !change) return <a class="row record-row" href={link("pools", name)}>{cells}</a>;
  return (
    <div class={`cell-box ${isOpen ? "open" : ""}`}>
      <button class={`row record-row ${state} ${source}`} data-key={keyOfRow(row)} disabled={!mayEdit} aria-expanded={isOpen} onClick={() => props.onToggle(!isOpen)}>
        {cells}
      </button>
      {isOpen && (
        <RecordEditor key={row.turn} zone={zone} place={row.place} isNameHidden={props.isNameHidden} there={row.there} comment={row.comment ?? ""} isAdding={props.isAdding} onClose={() => props.onToggle(false)} />
      )}
    </div>
  );
}

/** Add records to those that are there, as pending changes. */
async function collect(scope: Scope, lines: Line[]): Promise<void> {
  for (const { name, type, ttl, records } of gather(lines).values()) await addRecords({ ...scope, name, type }, records, ttl);
}

/** Opens the records of a type at a name, whether there are some or not. */
function AddRecord({ zone, view, onFound }: Scope & { onFound: (row: Row) => void }) {
  const { problems, isBusy, run } = useAction();
  const add = (event: SubmitEvent) => {
    event.preventDefault();
    const form = event.target as HTMLFormElement;
    const given = new FormData(form);
    const name = absolute(String(given.get("name")), zone);
    const type = String(given.get("type"));
    void run(async () => {
      const place = await settle({ zone, view, name, type }, []);
      const [{ before }, found] = await Promise.all([find(place), read(place)]);
      onFound({ place, there: before, comment: found?.comment });
      form.reset();
    });
  };
  const paste = (event: ClipboardEvent) => {
    const text = event.clipboardData?.getData("text") ?? "";
    if (!/\S\s+\S/.test(text)) return; // A name.
    event.preventDefault();
    void run(async () => collect({ zone, view }, await readPasted(text, zone)));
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

/** Return pasted records: the rows of a table, or else whatever a zone file may have. */
async function readPasted(text: string, zone: string): Promise<Line[]> {
  const { lines, unread } = readLines(text, zone);
  if (!unread.length && !/^\$|[()]/m.test(text.replace(/"(?:[^"\\]|\\.)*"/g, ""))) return lines;
  const { rrsets } = await readZoneText(zone, text);
  return rrsets.flatMap(({ name, type, ttl, records }) => records.map((data) => ({ name, type, data, ...(ttl === null ? {} : { ttl }) })));
}

function Paste({ zone, view, onClose }: Scope & { onClose: () => void }) {
  const [text, setText] = useState("");
  const { problems, isBusy, run } = useAction();
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    void run(async () => collect({ zone, view }, await readPasted(text, zone)).then(onClose));
  };
  return (
    <Dialog title={t.zone.paste} onClose={onClose} isWide>
      <form onSubmit={submit}>
        <textarea rows={12} autofocus aria-label={t.zone.paste} placeholder={t.zone.pasteHint} value={text} onInput={(event) => setText(event.currentTarget.value)} />
        <Problems of={problems} />
        <button class="main" disabled={isBusy || !text.trim()}>
          {t.search.apply}
        </button>
      </form>
    </Dialog>
  );
}
