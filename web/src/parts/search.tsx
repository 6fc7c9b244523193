// One search for zones, names, addresses and contents, and for why a name is answered as it is.
import { signal } from "@preact/signals";
import { useEffect, useRef, useState } from "preact/hooks";
import { get, may, type Problem, type RecordSets, type Zones } from "../api";
import { keyOf } from "../drafts";
import { nameOf, shownValue, valuesOf } from "../reading";
import { isClutter } from "../records";
import { link } from "../route";
import { t } from "../texts";
import { texts as places } from "../texts/drafts";
import { texts } from "../texts/history";
import { knownViews } from "../views";
import { listZones } from "../zone_listing";
import { Dialog } from "./dialog";
import { ClientField, clientIn, Explanation } from "./explanation";
import { FoundEntries, NO_ENTRIES, searchEntries, type Entries } from "./found_entries";
import { FoundPlaces, searchPlaces, type MayOpen, type Place } from "./found_places";
import { hitOf, isPublishedBy, searchPools } from "./found_pools";
import { Problems, problemsOf, useLoad } from "./loading";
import type { Hit } from "./hit";
import { ReplaceForm } from "./replace_form";
import { SecondaryBadge, SecondaryFailure } from "./secondary_zone";

export const isSearching = signal(false);
const close = () => (isSearching.value = false);
const NAME = /^[\p{L}\p{M}\d_*-]+(\.[\p{L}\p{M}\d_-]+)+\.?$/u;

const SHOWN_MAX = 200;
/** So many are counted, and can be changed together. */
const FOUND_MAX = 2000;
const TYPING_MS = 120;

type Found = { places: Place[]; zones: Zones["zones"]; entries: Entries; records: Hit[]; isDone: boolean; problems: Problem[] };
const NOTHING: Found = { places: [], zones: [], entries: NO_ENTRIES, records: [], isDone: false, problems: [] };

/** Return whether `rrset` is an SOA record that was found only because `text` is in its zone's name. */
function isIncidentalSoa(rrset: RecordSets["rrsets"][number], text: string): boolean {
  if (rrset.type !== "SOA") return false;
  const wanted = text.toLowerCase();
  // A server may have the name of its zone.
  const server = rrset.records[0]?.toLowerCase().split(" ")[0];
  if (server === wanted || server === `${wanted}.`) return false;
  return [rrset.name, nameOf(rrset)].some((name) => name.toLowerCase().includes(wanted));
}

/** Yield what there is for *text*, more each time: the node looks at so many records per request. */
async function* search(text: string, mayOpen: MayOpen): AsyncGenerator<Found> {
  if (text.length < 2) return yield { ...NOTHING, isDone: true };
  const [{ zones }, entries, places, pools] = await Promise.all([listZones({ search: text, limit: 8 }), searchEntries(text), searchPlaces(text, mayOpen), searchPools(text)]);
  const records = new Map<string, Hit>(pools.map((pool) => hitOf(pool, text)).map((hit) => [keyOf(hit), hit]));
  const views = [undefined, ...knownViews.value.filter((each) => each.zones.length).map(({ name }) => name)];
  // Enter opens the first one: that with this name, if there is one.
  const rank = (hit: Hit) => ([hit.name, nameOf(hit)].some((name) => `${name}.`.toLowerCase().startsWith(`${text.toLowerCase()}.`)) ? 0 : 1);
  const sorted = () => [...records.values()].sort((one, other) => rank(one) - rank(other));
  for (const view of views) {
    let after: string | undefined;
    do {
      const page: RecordSets = await get("/v1/records", { view, search: text, differences: view && "true", disabled: "true", lists: "false", after, limit: 500 });
      for (const rrset of page.rrsets) {
        if (pools.some((pool) => isPublishedBy(pool, { ...rrset, view }))) continue;
        if (!isIncidentalSoa(rrset, text) && !isClutter(rrset.type, text) && rrset.state !== "hidden") records.set(keyOf({ ...rrset, view }), { ...rrset, view });
      }
      after = page.next ?? undefined;
      yield { ...NOTHING, places, zones, entries, records: sorted() };
    } while (after && records.size <= FOUND_MAX);
  }
  yield { ...NOTHING, places, zones, entries, records: sorted(), isDone: true };
}

/** Return what was found so far, and for which *text*: for a moment, that is the one before. */
function useSearch(text: string, mayOpen: MayOpen): Found & { text?: string } {
  const [found, setFound] = useState<Found & { text?: string }>(NOTHING);
  useEffect(() => {
    let isCurrent = true;
    setFound(NOTHING);
    const run = async () => {
      await new Promise((resolve) => setTimeout(resolve, TYPING_MS));
      if (!isCurrent) return;
      for await (const each of search(text, mayOpen)) {
        if (!isCurrent) return;
        setFound({ ...each, text });
      }
    };
    run().catch((error) => isCurrent && setFound({ ...NOTHING, text, isDone: true, problems: problemsOf(error) }));
    return () => {
      isCurrent = false;
    };
  }, [text]);
  return found;
}

/** Return the names of the secondary zones, whose records can't be changed here. */
async function loadSecondaries(): Promise<Set<string>> {
  const names = new Set<string>();
  let after: string | undefined;
  do {
    const page: Zones = await get("/v1/zones", { source: "secondary", after, limit: 500 });
    for (const { name } of page.zones) names.add(name);
    after = page.next ?? undefined;
  } while (after);
  return names;
}

const LINKS = "dialog .result:is(a), dialog .result a";

/** The arrow keys lead from the field through the results, and round again. */
function move(event: KeyboardEvent): void {
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  const stops = [...document.querySelectorAll<HTMLElement>(`dialog .big, ${LINKS}`)];
  const at = stops.findIndex((stop) => (stop.closest(".result") ?? stop).contains(document.activeElement));
  if (!step || at < 0) return;
  event.preventDefault();
  stops.at((at + step) % stops.length)?.focus();
}

export function Search({ mayOpen }: { mayOpen: MayOpen }) {
  const [text, setText] = useState("");
  const [explained, setExplained] = useState<{ name: string; client: string; askedAt: number }>();
  const wanted = text.trim();
  const found = useSearch(wanted, mayOpen);
  // Enter may come before the results do.
  const [isEntered, setEntered] = useState(false);
  const explaining = useRef<HTMLFormElement>(null);
  useEffect(() => {
    if (!isEntered || found.text !== wanted) return;
    const first = document.querySelector<HTMLElement>(LINKS);
    if (first) return first.click();
    if (!found.isDone) return;
    setEntered(false);
    explaining.current?.requestSubmit();
  }, [isEntered, found]);
  useEffect(() => {
    addEventListener("keydown", move);
    return () => removeEventListener("keydown", move);
  }, []);
  return (
    <Dialog title={t.search.label} onClose={close} isWide>
      <input
        class="big"
        type="search"
        autofocus
        aria-label={t.search.label}
        placeholder={t.search.hint}
        value={text}
        onInput={(event) => {
          setText(event.currentTarget.value);
          setExplained(undefined);
          setEntered(false);
        }}
        onKeyDown={(event) => {
          if (event.key === "Enter") setEntered(true);
          if (event.key === "Escape") close();
        }}
      />
      {NAME.test(wanted) && may("resolver") && (
        <form
          ref={explaining}
          class="row-form"
          onSubmit={(event) => {
            event.preventDefault();
            setExplained({ name: wanted, client: clientIn(event), askedAt: event.timeStamp });
          }}
        >
          <ClientField />
          <button>{t.search.explain(wanted)}</button>
        </form>
      )}
      {explained && <Explanation {...explained} />}
      <Results of={found} text={wanted} isAlone={!explained} />
    </Dialog>
  );
}

function Results({ of: { places, zones, entries, records, isDone, problems }, text, isAlone }: { of: Found; text: string; isAlone: boolean }) {
  const secondaries = useLoad(async () => (may("read") ? loadSecondaries() : new Set<string>()), []);
  const isEditable = ({ zone }: Hit) => secondaries.value?.has(zone) === false && may("update", zone);
  const told = text.length < 2 ? t.search.elsewhere : isDone ? t.nothingFound : t.loading;
  return (
    <>
      <Problems of={problems.length ? problems : secondaries.problems} />
      {!places.length && !zones.length && !records.length && !entries.entries.length && isAlone && !problems.length && <p class="dim">{told}</p>}
      <FoundPlaces of={places} onOpen={close} />
      {zones.length > 0 && <h3>{t.search.zones}</h3>}
      {zones.map((zone) => (
        <a class="result" key={zone.name} href={link("zones", zone.name)} onClick={close}>
          {nameOf(zone)} <SecondaryBadge zone={zone} /> <SecondaryFailure zone={zone} />
        </a>
      ))}
      {records.length > 0 && <Records key={text} of={records.slice(0, FOUND_MAX)} text={text} isEditable={isEditable} />}
      {records.length > SHOWN_MAX && <p class="dim">{t.search.many(SHOWN_MAX, Math.min(records.length, FOUND_MAX), records.length > FOUND_MAX)}</p>}
      {isDone && <FoundEntries of={entries} onOpen={close} />}
    </>
  );
}

function Records({ of: records, text, isEditable }: { of: Hit[]; text: string; isEditable: (hit: Hit) => boolean }) {
  const [selected, setSelected] = useState<Set<string>>(new Set());
  const editable = records.filter(isEditable).map(keyOf);
  const mayReplace = editable.length > 0;
  const keys = records.map(keyOf);
  const toggle = (key: string) => {
    const next = new Set(selected);
    if (!next.delete(key)) next.add(key);
    setSelected(next);
  };
  const chosen = records.filter((rrset) => selected.has(keyOf(rrset)));
  return (
    <>
      <h3>
        {t.search.records}
        {mayReplace && (
          <label>
            <input
              type="checkbox"
              checked={selected.size === editable.length}
              onChange={(event) => setSelected(new Set(event.currentTarget.checked ? editable : []))}
            />
            {keys.length > SHOWN_MAX ? t.search.selectFound(editable.length) : t.search.select}
          </label>
        )}
      </h3>
      {selected.size > 0 && <ReplaceForm hits={chosen} from={text} onDone={close} />}
      {records.slice(0, SHOWN_MAX).map((hit, n) => {
        const { name, type, zone, view, pool, comment, disabled = [] } = hit;
        return (
          <div class="result" key={keys[n]}>
            {mayReplace && <input type="checkbox" aria-label={places.place(nameOf(hit), type, "", view)} disabled={!isEditable(hit)} checked={selected.has(keys[n] ?? "")} onChange={() => toggle(keys[n] ?? "")} />}
            <a href={link("zones", zone, ...(view ? ["view", view] : ["records"]), name)} onClick={close}>
              {nameOf(hit)} <span class="type">{type}</span> <code>{valuesOf(hit).map(({ display }) => display).join(", ")}</code>{" "}
              {disabled.length > 0 && (
                <>
                  <code class="disabled">{disabled.map((data) => shownValue(type, data).display).join(", ")}</code> <span class="badge">{texts.disabled}</span>{" "}
                </>
              )}
              {comment && <span class="comment">{comment}</span>} {(view || pool) && <span class="badge">{view ?? t.pools.mark}</span>}
            </a>
          </div>
        );
      })}
    </>
  );
}
