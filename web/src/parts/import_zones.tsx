// Makes zones of zone files: each is tried out first, and no zone is replaced.
import { useState } from "preact/hooks";
import { askLong, ONLY_NEW, sentence, type Changed } from "../api";
import { hasRemarks } from "../records";
import { link } from "../route";
import { t } from "../texts";
import { Dialog } from "./dialog";
import { problemsOf, useAction } from "./loading";

type Item = { file: File; zone: string; state: "trying" | "ready" | "refused" | "done"; records?: number | undefined; lines: string[] };

const HEAD_OCTETS = 65_536;
/** So much of a file is searched for comments. */
const REMARKS_OCTETS = 4 << 20;
const LINES_MAX = 10;

/** Return the zone that a file is for: by its SOA record and the $ORIGIN before that, or by its name. */
async function zoneOf(file: File): Promise<string> {
  const head = (await file.slice(0, HEAD_OCTETS).text()).replace(/;.*/g, "");
  const soa = /^(\S*)[ \t]+(?:\w+[ \t]+){0,2}SOA\s/im.exec(head);
  const named = file.name.replace(/^db\.|\.(zone|dns|txt|db|hosts)$/g, "");
  const origin = [...head.slice(0, soa?.index).matchAll(/^\$ORIGIN\s+(\S+)/gim)].pop()?.[1] ?? named;
  const owner = soa?.[1] || "@";
  return (owner === "@" ? origin : owner.endsWith(".") ? owner : `${owner}.${origin}`).replace(/\.+$/, "").toLowerCase();
}

async function load(item: Item, isTrial: boolean): Promise<Item> {
  const path = `/v1/zones/${encodeURIComponent(item.zone)}/file?${isTrial ? "dry_run=true" : "wait=all"}`;
  try {
    const { extent, notes = [] } = await askLong<Changed>("PUT", path, item.file, () => undefined, ONLY_NEW);
    const remarks = hasRemarks(await item.file.slice(0, REMARKS_OCTETS).text()) ? [t.imports.remarks] : [];
    return { ...item, state: isTrial ? "ready" : "done", records: extent?.records_created, lines: [...remarks, ...notes] };
  } catch (error) {
    return { ...item, state: "refused", lines: problemsOf(error).map(sentence) };
  }
}

export function ImportZones({ onClose }: { onClose: () => void }) {
  const [items, setItems] = useState<Item[]>([]);
  const { isBusy, run } = useAction();
  const put = (item: Item) => setItems((all) => all.map((each) => (each.file === item.file ? item : each)));
  const loadAll = async (some: Item[], isTrial: boolean) => {
    for (const item of some) put(await load(item, isTrial));
  };
  const take = (given: FileList | null | undefined) => {
    const files = [...(given ?? [])];
    void run(async () => {
      const fresh = await Promise.all(files.map(async (file): Promise<Item> => ({ file, zone: await zoneOf(file), state: "trying", lines: [] })));
      setItems((all) => [...all.filter(({ file }) => !files.some(({ name }) => name === file.name)), ...fresh]);
      await loadAll(fresh, true);
    });
  };
  const rename = (item: Item, zone: string) => {
    put({ ...item, zone, state: "trying" });
    void run(() => loadAll([{ ...item, zone }], true));
  };
  const ready = items.filter(({ state }) => state === "ready");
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
              <a href={link("zones", `${item.zone}.`)}>{item.zone}</a>
            ) : (
              <input aria-label={t.imports.zoneOf(item.file.name)} defaultValue={item.zone} onChange={(event) => rename(item, event.currentTarget.value.trim().replace(/\.$/, ""))} />
            )}
            <div>
              <b class={item.state === "refused" ? "warning" : item.state === "done" ? "come" : ""}>{t.imports.states[item.state]}</b>{" "}
              <span class="dim">{item.file.name}{item.state !== "refused" && item.records ? `, ${t.count(item.records, "record")}` : ""}</span>
              {item.lines.slice(0, LINES_MAX).map((line, n) => <p key={n}>{line}</p>)}
              {item.lines.length > LINES_MAX && <p>{t.settings.more(item.lines.length - LINES_MAX)}</p>}
            </div>
          </article>
        ))}
        <p class="dim">{t.imports.whole}</p>
        <button class="main" disabled={isBusy || !ready.length} onClick={() => run(() => loadAll(ready, false))}>
          {t.imports.publish(ready.length)}
        </button>
      </div>
    </Dialog>
  );
}
