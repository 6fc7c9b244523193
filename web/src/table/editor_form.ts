// The fields of the record editor, and how the node's reading of them changes a draft. Pure.
import type { Content, Place } from "../drafts";
import type { TypedValue, Value } from "../reading";

export type FormValue = {
  /** The record as it was when the form was filled; absent for a value that the user added. */
  original?: Value;
  /** The text in each input. */
  fields: string[];
  isDisabled: boolean;
};

export type Form = { values: FormValue[]; ttl: string; comment: string };

/** Returns the id under which the drafts keep what is typed into the editor at `place`. */
export const inputIdOf = ({ zone, view, name, type }: Place) =>
  JSON.stringify(["editor", zone, view, name.toLowerCase(), type]);

export const blankValue = (fieldCount: number): FormValue => ({
  fields: Array.from({ length: fieldCount }, () => ""),
  isDisabled: false,
});

/** Returns the form for `content`, with one blank value if it has no records. */
export function formOf(
  content: Content,
  describe: (data: string) => Value,
  fieldCount: number,
): Form {
  const filled = (isDisabled: boolean) => (data: string) => {
    const original = describe(data);
    return { original, fields: original.fields, isDisabled };
  };
  const enabled = content.state === "hidden" ? [] : content.records;
  const values = [...enabled.map(filled(false)), ...content.disabled.map(filled(true))];
  return {
    values: values.length ? values : [blankValue(fieldCount)],
    ttl: String(content.ttl ?? ""),
    comment: content.comment,
  };
}

/** Returns a value as it is sent to the node. An untouched value is sent exactly as it came. */
export function typedValue({ original, fields }: FormValue, fieldCount: number): TypedValue {
  if (original?.fields.every((text, index) => text === fields[index])) {
    return { data: original.data };
  }
  return fields.length === fieldCount ? { fields } : { text: fields.join(" ") };
}

/** Returns the content that `form` stands for, given the node's reading of its values and TTL. */
export function contentFrom(form: Form, values: (Value | null)[], ttl: number | null): Content {
  const collect = (isDisabled: boolean) =>
    form.values.flatMap((value, index) => {
      const data = values[index]?.data;
      return data !== undefined && value.isDisabled === isDisabled ? [data] : [];
    });
  const records = [...new Set(collect(false))];
  const disabled = [...new Set(collect(true))].filter((data) => !records.includes(data));
  return { ttl, records, disabled, comment: form.comment };
}

/** Returns whether a record's fields were cleared, or there is no value at all. */
export function lacksValue(form: Form, values: (Value | null)[]): boolean {
  return !values.some(Boolean) || form.values.some(({ original }, at) => original && !values[at]);
}

/** Returns whether `text` begins as a TXT record in a zone file does, with a name and the type. */
export const isTxtRecord = (text: string): boolean =>
  /^\s*\S+\s+(\d+\s+)?(IN\s+)?TXT\s+[("]/.test(text);

/** Returns whether `lines` are a single value: data in parentheses, or a wrapped DKIM key. */
function isOneValue([first = "", ...others]: string[]): boolean {
  if (first.startsWith("(")) return true;
  if (isTxtRecord(first)) return others.every((line) => /^[")]/.test(line));
  return /^"?v=DKIM1/.test(first) && !others.some((line) => /^"?v=\w/.test(line));
}

/** Returns the values in pasted text: one per line, unless the lines belong together. */
export function pastedValues(text: string): string[] {
  const lines = text
    .split(/[\r\n]+/)
    .map((line) => line.trim())
    .filter(Boolean);
  return isOneValue(lines) ? [lines.join(" ")] : lines;
}
