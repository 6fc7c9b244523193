// Makes or edits the pool at a name.
import { useState } from "preact/hooks";
import { ask, get, ifUnchanged, ONLY_NEW, type Changed, type Pool, type PoolMember, type PoolState } from "../api";
import { readContent, served, tell } from "../drafts";
import { saveEdit } from "../edits";
import { pathOf } from "../pools";
import { confirmingForce } from "../settings";
import { t } from "../texts";
import { texts as editTexts } from "../texts/edits";
import { readSeconds } from "../typed";
import { knownViews } from "../views";
import { Dialog } from "./dialog";
import { Contents, Problems, useAction, useLoad } from "./loading";

/** What is typed; the node says what is wrong with it. */
type Texts = Record<string, string>;
type Row = { texts: Texts; was?: PoolMember };

export function placeOf({ view, location, locate }: PoolMember): string {
  return view || (locate ? t.pools.byAddress : (location?.join(", ") ?? ""));
}

const rowOf = (was: PoolMember): Row => ({ was, texts: { address: was.address, weight: String(was.weight || ""), priority: String(was.priority), place: placeOf(was) } });

/** An empty field leaves the value to the node. */
const numberIn = (text = "") => (text.trim() ? (Number.isFinite(Number(text)) ? Number(text) : text) : undefined);
const secondsIn = (text = "") => readSeconds(text) ?? numberIn(text);

function readMember({ texts: { address = "", weight, priority, place: typed = "" }, was }: Row) {
  const place = typed.trim();
  const isSame = was?.address === address && placeOf(was) === place;
  const where = isSame
    ? { view: was.view, location: was.location, locate: was.locate }
    : place === t.pools.byAddress ? { locate: true } : place.includes(",") ? { location: place.split(",").map(numberIn) } : { view: place };
  return { address: address.trim(), weight: numberIn(weight), priority: numberIn(priority), ...where };
}

function readCheck({ kind, port, url = "", status = "", text, interval_s, timeout_s }: Texts): object | null {
  const times = { interval_s: secondsIn(interval_s), timeout_s: secondsIn(timeout_s) };
  if (kind === "url") return { url: url.trim(), status: status.split(/[\s,]+/).filter(Boolean).map(numberIn), text, ...times };
  return kind === "port" ? { port: numberIn(port), ...times } : null;
}

function textsOf(name: string, pool?: Pool): Texts {
  const check = pool?.check;
  return {
    kind: check?.url ? "url" : pool && !check ? "none" : "port",
    port: String(check?.port || 443),
    url: check?.url || `https://${name.replace(/\.$/, "")}/`,
    status: check?.status.join(" ") ?? "",
    text: check?.text ?? "",
    interval_s: String(check?.interval_s ?? ""),
    timeout_s: String(check?.timeout_s ?? ""),
    ttl: String(pool?.ttl ?? ""),
  };
}

const readPool = (rows: Row[], texts: Texts) => ({ members: rows.map(readMember), check: readCheck(texts), ttl: secondsIn(texts["ttl"]) });

/** Save the pool at *name*, which was *seen* so. The form has no pauses, so they stay as they are now. */
function savePool(name: string, seen: Pool | undefined, rows: Row[], texts: Texts): Promise<void> {
  const put = (body: object, headers: Record<string, string>) => confirmingForce((force) => tell(() => ask<Changed>("PUT", `${pathOf(name)}?wait=all&force=${force}`, body, headers)));
  if (!seen) return put(readPool(rows, texts), ONLY_NEW);
  const asInForm = (pool: Pool) => readPool(pool.members.map(rowOf), textsOf(name, pool));
  return saveEdit({
    what: editTexts.what.pool(name),
    labels: { ttl: t.pools.fields.ttl[0] },
    seen: asInForm(seen),
    typed: readPool(rows, texts),
    load: () => get<PoolState>(pathOf(name)).then(({ pool, version }) => ({ pool, version })),
    fieldsOf: ({ pool }) => asInForm(pool),
    save: (fields, stored) => {
      const formerAddress = (address: string) => rows.find((row) => readMember(row).address === address)?.was?.address ?? address;
      const members = fields.members.map((each) => ({ ...each, paused: stored.pool.members.find(({ address }) => address === formerAddress(each.address))?.paused }));
      return put({ ...fields, members, paused: stored.pool.paused }, ifUnchanged(stored));
    },
  });
}

/** Makes a pool of the addresses that *name* has. */
export function NewPool({ name, onClose }: { name: string; onClose: () => void }) {
  const found = useLoad(async () => (await Promise.all(["A", "AAAA"].map((type) => readContent({ name, type })))).flatMap(served), [name]);
  return <Contents of={found}>{(addresses) => <PoolEditor name={name} addresses={addresses} onClose={onClose} />}</Contents>;
}

export function PoolEditor({ name, pool, addresses = [], onClose }: { name: string; pool?: Pool; addresses?: string[]; onClose: () => void }) {
  const [rows, setRows] = useState<Row[]>(pool?.members.map(rowOf) ?? addresses.map((address) => ({ texts: { address } })));
  const [texts, setTexts] = useState(textsOf(name, pool));
  const { problems, isBusy, run } = useAction();
  const save = (event: SubmitEvent) => {
    event.preventDefault();
    void run(async () => {
      await savePool(name, pool, rows, texts);
      onClose();
    });
  };
  const field = (key: keyof typeof t.pools.fields, pointer: string, value: string | undefined, set: (value: string) => void) => {
    const [label, hint, size] = t.pools.fields[key];
    return (
      <label key={key} class={size}>
        {label}
        <input
          value={value ?? ""}
          placeholder={hint}
          list={key === "place" ? "places" : undefined}
          autocapitalize="none"
          aria-invalid={problems.some((each) => each.pointer?.startsWith(pointer))}
          onInput={(event) => set(event.currentTarget.value)}
        />
      </label>
    );
  };
  const setting = (key: keyof typeof t.pools.fields) => field(key, key === "ttl" ? "/ttl" : `/check/${key}`, texts[key], (value) => setTexts({ ...texts, [key]: value }));
  return (
    <Dialog title={t.pools.title(name)} onClose={onClose} isWide>
      <form onSubmit={save}>
        {rows.map((row, n) => (
          <div class="fields member" key={n}>
            {(["address", "weight", "priority", "place"] as const).map((key) =>
              field(key, `/members/${n}/${key === "place" ? "location" : key}`, row.texts[key], (value) => setRows(rows.with(n, { ...row, texts: { ...row.texts, [key]: value } }))),
            )}
            <button type="button" class="quiet" aria-label={`${t.remove} ${row.texts["address"] ?? ""}`} onClick={() => setRows(rows.toSpliced(n, 1))}>✕</button>
          </div>
        ))}
        <datalist id="places">
          {[...knownViews.value.map((view) => view.name), t.pools.byAddress].map((place) => (
            <option key={place} value={place} />
          ))}
        </datalist>
        <div>
          <button type="button" class="quiet" onClick={() => setRows([...rows, { texts: {} }])}>+ {t.pools.another}</button>
          <p class="dim">{t.pools.membersHelp}</p>
        </div>
        <div class="fields">
          <label>
            {t.pools.check}
            <select value={texts["kind"]} onChange={(event) => setTexts({ ...texts, kind: event.currentTarget.value })}>
              {Object.entries(t.pools.kinds).map(([kind, label]) => (
                <option key={kind} value={kind}>{label}</option>
              ))}
            </select>
          </label>
          {texts["kind"] === "port" && setting("port")}
          {texts["kind"] === "url" && (["url", "status", "text"] as const).map(setting)}
        </div>
        <div class="fields">
          {texts["kind"] !== "none" && (["interval_s", "timeout_s"] as const).map(setting)}
          {setting("ttl")}
        </div>
        <Problems of={problems} />
        <button class="main" disabled={isBusy}>{t.tray.publish}</button>
      </form>
    </Dialog>
  );
}
