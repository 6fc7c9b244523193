// Makes zones of zone files: each is tried out first, and no zone is replaced.
import { useState } from "preact/hooks";
import { askLongQuietly, may, ONLY_NEW, sentence, type Changed } from "../api";
import { nameOf, readZone, shownName } from "../reading";
import { link } from "../route";
import { t } from "../texts";
import { texts as server } from "../texts/import_server";
import { Dialog } from "./dialog";
import { ImportServer } from "./import_server";
import { problemsOf, useAction } from "./loading";

/** *typed* is the text of the field, and *zone* the absolute name that the node reads in it. */
type Item = { file: File; typed: string; zone: string; state: "trying" | "ready" | "refused" | "done"; records?: number | undefined; hints: string[]; lines: string[] };

/** The beginning of a file is enough for the node to say which zone it holds. */
const HEAD_OCTETS = 1_000_000;
const LINES_MAX = 10;

/** Return the beginning of a file, which editors of Windows may have saved as UTF-16. */
async function headOf(file: File): Promise<string> {
  const octets = new Uint8Array(await file.slice(0, HEAD_OCTETS).arrayBuffer());
  return new TextDecoder(octets[0] === 0xff ? "utf-16le" : octets[0] === 0xfe ? "utf-16be" : "utf-8").decode(octets);
}

/** Ask the node which zone is meant by what was *typed*, or without that by the file. */
async function identify(file: File, typed: string): Promise<Item> {
  const item: Item = { file, typed, zone: "", state: "refused", hints: [], lines: [] };
  try {
    const { name, display_name, has_remarks, problems, warnings } = await readZone({ name: typed, file: await headOf(file), file_name: file.name });
    if (name === null) return { ...item, lines: problems.map(sentence) };
    const hints = [...warnings.map(sentence), ...(has_remarks ? [t.imports.remarks] : [])];
    return { ...item, zone: name, typed: typed || nameOf({ name, display_name }).replace(/(?<=.)\.$/, ""), state: "trying", hints };
  } catch (error) {
    return { ...item, lines: problemsOf(error).map(sentence) };
  }
}

async function load(item: Item, isTrial: boolean): Promise<Item> {
  if (!item.zone) return item;
  const path = `/v1/zones/${encodeURIComponent(item.zone)}/file?${isTrial ? "dry_run=true" : "wait=all"}`;
  try {
    const { extent, messages = [] } = await askLongQuietly<Changed>("PUT", path, item.file, () => undefined, ONLY_NEW);
    return { ...item, state: isTrial ? "ready" : "done", records: extent?.records_created, lines: [...item.hints, ...messages.map(({ text }) => text)] };
  } catch (error) {
    return { ...item, state: "refused", lines: problemsOf(error).map(sentence) };
  }
}

export function ImportZones({ onClose }: { onClose: () => void }) {
  const [items, setItems] = useState<Item[]>([]);
  const [isServer, setServer] = useState(false);
  const { isBusy, run } = useAction();
  const put = (item: Item) => setItems((all) => all.map((each) => (each.file === item.file ? item : each)));
  const loadAll = async (some: Item[], isTrial: boolean) => {
    for (const item of some) {
      const found = await load(item, isTrial);
      setItems((all) => all.map((each) => (each === item || (!isTrial && each.file === item.file) ? found : each)));
    }
  };
  const take = (given: FileList | null | undefined) => {
    const files = [...(given ?? [])];
    void run(async () => {
      const fresh: Item[] = [];
      for (const file of files) {
        const item = await identify(file, "");
        fresh.push(item);
        setItems((all) => [...all.filter((each) => each.file.name !== file.name), item]);
      }
      await loadAll(fresh, true);
    });
  };
  const rename = (item: Item, typed: string) => {
    const asked: Item = { ...item, typed, state: "trying" };
    put(asked);
    // The reply about an earlier name must not replace a later one.
    void run(async () => {
      const found = await load(await identify(item.file, typed), true);
      setItems((all) => all.map((each) => (each === asked ? found : each)));
    });
  };
  const ready = items.filter(({ state }) => state === "ready");
  if (isServer) return <ImportServer onClose={onClose} />;
  return (
    <Dialog title={t.imports.title} onClose={onClose} isWide>
      <div class="imports" onDragOver={(event) => event.preventDefault()} onDrop={(event) => (event.preventDefault(), take(event.dataTransfer?.files))}>
        <label class="empty">
          {t.imports.drop}
          <input type="file" multiple onChange={({ currentTarget: field }) => (take(field.files), (field.value = ""))} />
        </label>
        {items.map((item) => (
          <article key={item.file.name} class={item.state}>
            {item.state === "done" ? (
              <a href={link("zones", item.zone)}>{shownName(item.zone).replace(/(?<=.)\.$/, "")}</a>
            ) : (
              <input aria-label={t.imports.zoneOf(item.file.name)} defaultValue={item.typed} onChange={(event) => rename(item, event.currentTarget.value.trim())} />
            )}
            <div>
              <b class={item.state === "refused" ? "warning" : item.state === "done" ? "come" : ""}>{t.imports.states[item.state]}</b>{" "}
              <span class="dim">{item.file.name}{item.state !== "refused" && item.records ? `, ${t.count(item.records, "record")}` : ""}</span>
              {item.lines.slice(0, LINES_MAX).map((line, n) => <p key={n}>{line}</p>)}
              {item.lines.length > LINES_MAX && <p>{t.settings.more(item.lines.length - LINES_MAX)}</p>}
            </div>
          </article>
        ))}
        <p class="dim">{may("all") ? <button onClick={() => setServer(true)}>{server.title}</button> : t.imports.whole}</p>
        <button class="main" disabled={isBusy || !ready.length} onClick={() => run(() => loadAll(ready, false))}>
          {t.imports.publish(ready.length)}
        </button>
      </div>
    </Dialog>
  );
}
