// Combines two edits of one object, field by field.

const withSortedKeys = (_: string, value: unknown) =>
  value && typeof value === "object" && !Array.isArray(value)
    ? Object.fromEntries(Object.entries(value).sort(([one], [other]) => (one < other ? -1 : 1)))
    : value;

/** Compare JSON values. The order of keys does not matter, and undefined is the same as null. */
export const isSame = (one: unknown, other: unknown): boolean =>
  JSON.stringify(one ?? null, withSortedKeys) === JSON.stringify(other ?? null, withSortedKeys);

/** Return the keys of the fields in which *after* differs from *before*. */
export function changedKeys<Fields extends object>(before: Fields, after: Fields) {
  const keys = Object.keys({ ...before, ...after }) as (keyof Fields & string)[];
  return keys.filter((key) => !isSame(before[key], after[key]));
}

/** Return *stored* with the fields in which *typed* differs from *seen*. The *conflicts* are those
 * of these fields to which *stored* has given a third value. */
export function mergeFields<Fields extends object>(seen: Fields, typed: Fields, stored: Fields) {
  const changed = changedKeys(seen, typed);
  const merged = { ...stored };
  for (const key of changed) merged[key] = typed[key];
  const conflicts = changed.filter(
    (key) => !isSame(stored[key], seen[key]) && !isSame(stored[key], typed[key]),
  );
  return { merged, conflicts };
}
