// Asks the node what typed or pasted text means. The page itself parses no DNS data.
// None of these requests changes anything. Faults in the text come back in `problems`.
import { signal } from "@preact/signals";
import { ask, type RecordSet, type WrittenSets } from "./api";
import type { components } from "./openapi";

export { type Field, fieldsOf } from "./texts/fields";

type Schemas = components["schemas"];
/** One record's data. Only `data` is kept in drafts and sent in changes. */
export type Value = Schemas["RecordValue"];
export type Note = Schemas["EntryNote"];
export type ReadSet = Schemas["ReadSet"];
export type ReadLines = Schemas["ReadLines"];
export type ReadZone = Schemas["ReadZone"];
export type Replaced = Schemas["Replaced"];
/** A value that the user did not touch goes as `data`, and comes back identical. */
export type TypedValue = { data: string } | { text: string } | { fields: string[] };
export type TypedSet = {
  name: string;
  type: string;
  values: TypedValue[];
  ttl?: string | undefined;
  view?: string | undefined;
};

/** The node reads at most this many characters in one request. */
const CHARACTERS_MAX = 1_000_000;
/** The number of names and values whose display forms are asked for in one request. */
const BATCH_MAX = 500;

const pathOf = (zone: string, rest: string) => `/v1/zones/${encodeURIComponent(zone)}/read${rest}`;

/** Return what the fields of a row or an editor mean in `zone`. */
export async function readRecords(zone: string, typed: TypedSet): Promise<ReadSet> {
  const found = await ask<ReadSet>("POST", pathOf(zone, "/records"), typed);
  if (found.type) remember(found.type, found.values);
  return found;
}

/** Return the records in pasted lines of a zone file or rows of a table. */
export async function readLines(zone: string, text: string, view?: string): Promise<ReadLines> {
  const found = await ask<ReadLines>("POST", pathOf(zone, "/lines"), { text, view });
  for (const { type, values } of found.rrsets) remember(type, values);
  return found;
}

/** Return the records in `text` by the strict rules of zone files; throws if a line is invalid. */
export function readZoneText(zone: string, text: string): Promise<WrittenSets> {
  return ask<WrittenSets>("POST", pathOf(zone, ""), { text });
}

/** Return the zone for a name, a URL or a network; without a name, the zone of a file. */
export function readZone(typed: {
  name?: string;
  file?: string;
  file_name?: string;
}): Promise<ReadZone> {
  const { file } = typed;
  const isLong = file !== undefined && file.length > CHARACTERS_MAX;
  const head = isLong ? file.slice(0, file.lastIndexOf("\n", CHARACTERS_MAX - 1) + 1) : file;
  return ask<ReadZone>("POST", "/v1/read/zone", { ...typed, file: head });
}

/** Return the records of each set with `to` in place of the value `from`. */
export function replaceValues(
  sets: { zone: string; type: string; records: string[] }[],
  from: string,
  to: string,
): Promise<Replaced> {
  const rrsets = sets.map(({ zone, type, records }) => ({ zone, type, records }));
  return ask<Replaced>("POST", "/v1/read/replacement", { old: from, new: to, rrsets });
}

/** Return the name of a record set or a zone, in Unicode if it has such a form. */
export function nameOf(named: { name: string; display_name?: string | null | undefined }): string {
  return named.display_name ?? named.name;
}

/** Return all forms of the served records of a set. */
export function valuesOf({ records, display, fields }: RecordSet): Value[] {
  return records.map((data, n) => {
    const shown = display?.[n] ?? data;
    return { data, display: shown, fields: fields?.[n] ?? [shown] };
  });
}

const knownNames = new Map<string, string>();
const knownValues = new Map<string, Value>();
/** Changes when display forms have arrived, so that the components that wait for them are drawn. */
const arrivals = signal(0);
const wanted = { names: [] as string[], values: [] as { type: string; data: string }[] };
let isAsking = false;

function remember(type: string, values: (Value | null)[]): void {
  for (const value of values) if (value) knownValues.set(`${type} ${value.data}`, value);
}

/** Return the Unicode form of a full name, or the name itself until the node has answered. */
export function shownName(name: string): string {
  if (!name.includes("xn--")) return name;
  void arrivals.value;
  if (!knownNames.has(name)) {
    knownNames.set(name, name);
    wanted.names.push(name);
    void askForWanted();
  }
  const shown = knownNames.get(name) ?? name;
  return name.endsWith(".") ? shown : shown.replace(/\.$/, "");
}

/** A word that is a name with an A-label. Parts of URLs, paths and mail addresses are not. */
const ENCODED_NAME = /(?<=^|[\s(])(?:[\w*-]+\.)*xn--[\w-]+(?:\.[\w-]+)*(?=[.,:;?)]*(?:\s|$))/g;

/** Return *text* with the names in it in Unicode. */
export function withShownNames(text: string): string {
  return text.includes("xn--") ? text.replace(ENCODED_NAME, shownName) : text;
}

/** Return the forms of record data, or the plain data until the node has answered. */
export function shownValue(type: string, data: string): Value {
  const plain = { data, display: data, fields: [data] };
  if (type === "A" || type === "AAAA") return plain;
  void arrivals.value;
  const known = knownValues.get(`${type} ${data}`);
  if (known) return known;
  remember(type, [plain]);
  wanted.values.push({ type, data });
  void askForWanted();
  return plain;
}

async function askForWanted(): Promise<void> {
  if (isAsking) return;
  isAsking = true;
  // Let the current rendering finish, so that one request covers the whole screen.
  await new Promise((resolve) => setTimeout(resolve));
  while (wanted.names.length || wanted.values.length) {
    const names = wanted.names.splice(0, BATCH_MAX);
    const values = wanted.values.splice(0, BATCH_MAX);
    try {
      const found = await ask<Schemas["DisplayTexts"]>("POST", "/v1/read/display", {
        names,
        values,
      });
      for (const [n, name] of names.entries()) knownNames.set(name, found.names[n] ?? name);
      for (const [n, { type }] of values.entries()) remember(type, [found.values[n] ?? null]);
      arrivals.value++;
    } catch {
      // The plain forms are correct too. The next rendering asks again.
      for (const name of names) knownNames.delete(name);
      for (const { type, data } of values) knownValues.delete(`${type} ${data}`);
    }
  }
  isAsking = false;
}
