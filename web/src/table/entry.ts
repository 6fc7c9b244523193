// The fields of the add row, and the text that the node reads for them. Pure.
import { TYPES } from "../record_types";
import { type Field, fieldsOf } from "../texts/fields";

export type Entry = {
  name: string;
  type: string;
  /** The text in the fields before the value, such as the priority of an MX record. */
  leading?: string[];
  value: string;
  ttl: string;
};

/** Providers list the parts of these records in separate columns. */
const TYPES_IN_PARTS = ["MX", "SRV", "CAA"];

/** Returns the fields that the add row shows before the value. */
export function leadingFields(type: string): Field[] {
  return TYPES_IN_PARTS.includes(type) ? fieldsOf(type).slice(0, -1) : [];
}

/** Returns the contents of the fields if `text` has all of them, as `10 mail` does for MX. */
export function splitData(type: string, text: string): Partial<Entry> | undefined {
  const count = leadingFields(type).length;
  const start = new RegExp(`^\\s*(?=\\d+\\s)(?:\\w+\\s+){${count}}(?=\\S)`).exec(text)?.[0];
  if (!count || !start) return undefined;
  return { leading: start.trim().split(/\s+/), value: text.slice(start.length) };
}

/** Returns the record data of an entry as one text. */
export function dataOf({ type, leading = [], value }: Entry): string {
  const visible = leading.slice(0, leadingFields(type).length);
  return [...visible, value].filter(Boolean).join(" ");
}

/** Returns a line for each of the `values`. Without a name, they may be whole records already. */
export function linesFor(entry: Entry, values: string[]): string {
  const { name, ttl, type } = entry;
  const hasType = (line: string) =>
    line
      .split(/[\s,;]+/)
      .slice(1, 4)
      .some((word) => TYPES.includes(word));
  if (!name.trim() && values.some(hasType)) return values.join("\n");
  const start = [name.trim() || "@", ttl.replaceAll(" ", ""), type].filter(Boolean).join(" ");
  return values
    .map((value) => `${start} ${dataOf({ ...entry, value, ...splitData(type, value) })}`)
    .join("\n");
}
