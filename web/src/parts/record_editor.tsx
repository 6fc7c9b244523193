// Edits the records of one type at one name. What is typed is a pending change at once; the node
// says what is wrong with it.
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Problem } from "../api";
import { FIELDS, join, qualify, reverseName, SINGLE, split, type Field } from "../records";
import { link } from "../route";
import { t } from "../texts";
import { abandon, addRecords, all, check, current, ends, forget, isSame, keyOf, pending, put, served, TTL, WHOLE_NAME, type Pending, type Place, type Records } from "../tray";
import { readTtl } from "../typed";
import { Problems, useAction, useLoad } from "./loading";

const CHECK_MS = 200;
const PLAIN: Field[] = [{ label: t.zone.data, hint: "", size: "long" }];

/** With *isAdding*, it begins with an empty row below the records that are there.  *zone* completes
 * the names in the data.  *isNameHidden*: the view takes nothing from the base zone at this name. */
type Props = { zone: string; place: Place; there: Records | null; comment: string; isAdding: boolean; isNameHidden: boolean; onClose: () => void };

export function RecordEditor(props: Props) {
  const { place } = props;
  const isPlain = !place.view || place.type === WHOLE_NAME || props.isNameHidden;
  const base = useLoad(async () => (isPlain ? null : current({ ...place, view: undefined })), [isPlain]);
  if (place.type === WHOLE_NAME) return <HiddenName {...props} />;
  if (isPlain || base.value !== undefined) return <Fields {...props} base={base.value ?? null} />;
  return base.problems.length ? <div class="editor"><Problems of={base.problems} /></div> : null;
}

function HiddenName({ place, there, onClose }: Props) {
  const change = pending.value[keyOf(place)];
  const turn = () => {
    if (change) forget(place);
    else put({ ...place, before: there, after: null });
    onClose();
  };
  return (
    <div class="editor">
      <p>{t.views.nameHidden}</p>
      <footer>
        <button onClick={turn}>{change ? t.undo : t.views.toBase}</button>
        <button onClick={onClose}>{t.close}</button>
      </footer>
    </div>
  );
}

/** *base* is what a view would have from the base zone. */
function Fields(props: Props & { base: Records | null }) {
  const { place, there, base } = props;
  const { zone, view, name, type } = place;
  const fields = FIELDS[type] ?? PLAIN;
  const change = pending.value[keyOf(place)];
  const start = (change ? change.after : there) ?? { ttl: there?.ttl ?? TTL, records: [] };
  const [typedTtl, setTtl] = useState(change?.unread ?? String(start.ttl));
  const [rows, setRows] = useState(() => {
    const found = served(start).map((record) => split(type, record));
    const hasRoom = props.isAdding && !SINGLE.includes(type);
    return hasRoom || !found.length ? [...found, fields.map(() => "")] : found;
  });
  const ttl = readTtl(typedTtl);
  const [problems, setProblems] = useState<Problem[]>([]);
  const write = (from: string[][]) =>
    from.map((row) => qualify(type, join(type, row), props.zone)).filter((record) => record && record !== '""');
  const records = write(rows);
  const text = JSON.stringify([ttl, records]);
  const opened = useRef(ends.value);
  useEffect(() => {
    if (ends.value !== opened.current) props.onClose();
  }, [ends.value]);

  // What is left of them when the view has none: nothing of the base zone shows through.
  const hidden: Records | null = base ? { ...base, state: "hidden" } : there?.state ? there : null;
  const keep = (newRows: string[][], newTtl: string) => {
    setRows(newRows);
    setTtl(newTtl);
    const found = write(newRows);
    const seconds = readTtl(newTtl);
    const own = found.length ? { ttl: seconds ?? start.ttl, records: found } : null;
    const isAsBefore = there?.state === "base" && isSame(own, base);
    const after = isAsBefore ? there : (own ?? hidden);
    const noted = { before: change?.comment?.before ?? props.comment, after: comment };
    put({ ...place, before: there, after, unread: own && seconds === undefined ? newTtl : undefined, comment: noted });
  };
  const leave = (change: Pending) => {
    put(change);
    props.onClose();
  };
  useEffect(() => {
    if (!records.length) return setProblems([]);
    const timer = setTimeout(async () => {
      setProblems(await check({ ...place, before: there, after: { ttl: ttl ?? start.ttl, records } }));
    }, CHECK_MS);
    return () => clearTimeout(timer);
  }, [text]);

  // New records that were left half typed would keep everything else from being published.
  useEffect(() => {
    if (!props.isAdding) return;
    return () => void abandon(place, change);
  }, []);

  const [comment, setComment] = useState(change?.comment?.after ?? props.comment);
  const note = (after: string) => {
    setComment(after);
    put({ ...place, before: there, after: there, ...change, comment: { before: change?.comment?.before ?? props.comment, after } });
  };
  const set = (n: number, field: number, value: string) =>
    keep(rows.map((row, at) => (at === n ? fields.map((_, i) => (i === field ? value : (row[i] ?? ""))) : row)), typedTtl);
  const isAddress = type === "A" || type === "AAAA";
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    // Browsers follow autofocus only once per page.
    const field = box.current?.querySelector<HTMLInputElement>("[autofocus]");
    field?.focus({ preventScroll: true });
    field?.select();
    box.current?.scrollIntoView({ block: "nearest" });
  }, []);
  return (
    <div class="editor" ref={box} onKeyDown={(event) => event.key === "Escape" && props.onClose()}>
      {rows.map((row, n) => (
        <div class="fields" key={n}>
          {fields.map(({ label, hint, size = "" }, i) => (
            <label key={label} class={size}>
              {n === 0 ? label : <span class="only-read">{label}</span>}
              <input
                value={row[i] ?? ""}
                placeholder={hint}
                autofocus={n === (props.isAdding ? rows.length - 1 : 0) && i === 0}
                aria-invalid={problems.some(({ pointer }) => pointer?.endsWith(`/records/${n}`))}
                onInput={(event) => set(n, i, event.currentTarget.value)}
              />
            </label>
          ))}
          <button class="quiet" title={t.remove} aria-label={`${t.remove} ${join(type, row)}`} onClick={() => keep(rows.filter((_, at) => at !== n), typedTtl)}>
            ✕
          </button>
        </div>
      ))}
      {!view && (
        <label>
          {t.zone.comment}
          <textarea class="comment" rows={comment.split("\n").length} value={comment} placeholder={t.zone.commentHint} onInput={(event) => note(event.currentTarget.value)} />
        </label>
      )}
      {view && <p class="dim">{props.isNameHidden ? t.views.nameHidden : t.views.inBase(base?.records.join(", "))}</p>}
      <Problems of={ttl === undefined ? [{ detail: t.zone.noTtl }, ...problems] : problems} />
      <footer>
        <button class="quiet" onClick={() => setRows([...rows, fields.map(() => "")])}>
          + {t.zone.another}
        </button>
        <label class="short">
          {t.zone.ttl}
          <input value={typedTtl} aria-invalid={ttl === undefined} autocapitalize="none" onInput={(event) => keep(rows, event.currentTarget.value)} />
        </label>
        {isAddress && !view && !problems.length && <Reverse name={name} addresses={records} ttl={ttl ?? start.ttl} />}
        {isAddress && !view && there && !change && <a href={link("pools", name, "new")}>{t.pools.make}</a>}
        {view && base && start.state !== "hidden" && (
          <button class="quiet" onClick={() => leave({ ...place, before: there, after: hidden })}>{t.views.hide}</button>
        )}
        {view && base && name !== zone && (
          <button class="quiet" onClick={() => leave({ ...place, type: WHOLE_NAME, before: null, after: { ttl: 0, records: [], state: "hidden" } })}>{t.views.hideName}</button>
        )}
        {view && there && !props.isNameHidden && start.state !== "base" && (
          <button class="quiet" onClick={() => leave({ ...place, before: there, after: base && { ...base, state: "base" } })}>{t.views.toBase}</button>
        )}
        {change && (
          <button
            class="quiet"
            onClick={() => {
              forget(place);
              props.onClose();
            }}
          >
            {t.undo}
          </button>
        )}
        <button onClick={props.onClose}>{t.close}</button>
      </footer>
    </div>
  );
}

/** Offers the PTR record of an address. */
function Reverse({ name, addresses, ttl }: { name: string; addresses: string[]; ttl: number }) {
  const { problems, isBusy, run } = useAction();
  const reverse = reverseName(addresses.at(-1) ?? "");
  if (!reverse || all.value.some((change) => change.name === reverse && change.type === "PTR")) return null;
  return (
    <>
      <button class="quiet" disabled={isBusy} onClick={() => run(() => addRecords({ name: reverse, type: "PTR" }, [name], ttl))}>
        {t.zone.ptr(reverse)}
      </button>
      <Problems of={problems} />
    </>
  );
}
