// The content of a record set, and pure functions that compare and change it.

/** Identifies a record set. `zone` is absent only if the zone does not exist yet. */
export type Place = {
  zone?: string | undefined;
  view?: string | undefined;
  name: string;
  type: string;
};

/** Everything that can be edited in a record set. Records are text as the node wrote it. */
export type Content = {
  /** Null leaves the TTL to the node. */
  ttl: number | null;
  records: string[];
  /** Records that are stored, but not answered. */
  disabled: string[];
  comment: string;
  /** In a view: `records` are those of the base zone, which the view passes on or hides. */
  state?: "base" | "hidden" | undefined;
};

export type Update = (now: Content) => Content;

export const EMPTY: Content = { ttl: null, records: [], disabled: [], comment: "" };

/** The type with which a view hides a whole name. */
export const WHOLE_NAME = "ANY";

/** The type of a draft whose `records` are the members of a pool. A replaced one keeps its index. */
export const POOL = "pool";

export function keyOf({ zone = "", view = "", name, type }: Place): string {
  return `${name.toLowerCase()} ${type} ${zone} ${view}`;
}

type Stored = {
  ttl: number;
  records: string[];
  disabled?: string[] | undefined;
  comment?: string | undefined;
  state?: "own" | "base" | "hidden" | undefined;
};

/** Return the content of a record set that the node has sent. */
export function contentOf(stored: Stored | null | undefined): Content {
  if (!stored) return EMPTY;
  const { ttl, records, disabled = [], comment = "", state } = stored;
  return { ttl, records, disabled, comment, ...(state && state !== "own" ? { state } : {}) };
}

/** Return the records that DNS clients get. */
export function served(content: Content): string[] {
  return content.state === "hidden" ? [] : content.records;
}

/** Return whether the record set does not exist. */
export function isEmpty({ records, disabled, state }: Content): boolean {
  return !records.length && !disabled.length && !state;
}

/** Return the items of `list` that are not in `others`. */
export function without(list: string[], others: string[]): string[] {
  const excluded = new Set(others);
  return list.filter((item) => !excluded.has(item));
}

const union = (one: string[], other: string[]): string[] => [...new Set([...one, ...other])];

export function hasSameItems(one: string[], other: string[]): boolean {
  return !without(one, other).length && !without(other, one).length;
}

/** Return whether two contents are equal, apart from their comments. */
export function hasSameRecords(one: Content, other: Content): boolean {
  if (isEmpty(one) || isEmpty(other)) return isEmpty(one) && isEmpty(other);
  if (one.state || other.state) return one.state === other.state;
  return (
    one.ttl === other.ttl &&
    hasSameItems(one.records, other.records) &&
    hasSameItems(one.disabled, other.disabled)
  );
}

/** Return the comment as the node stores it: without blank lines or control characters. */
export function commentOf(content: Content): string {
  if (isEmpty(content)) return "";
  const lines = content.comment.split("\n").map((line) => line.replace(/\p{Cc}/gu, " ").trim());
  return lines.filter(Boolean).join("\n");
}

/** Return whether going from one content to the other would change nothing. */
export function isSame(one: Content, other: Content): boolean {
  return hasSameRecords(one, other) && commentOf(one) === commentOf(other);
}

/** Add served records. Without `ttl`, the record set keeps its TTL. */
export function addRecords(records: string[], ttl?: number | null): Update {
  return (now) => ({
    ttl: ttl ?? (now.state === "hidden" ? null : now.ttl),
    records: union(served(now), records),
    disabled: without(now.disabled, records),
    comment: now.comment,
  });
}

/** Remove records, served or disabled. A view that loses all inherited records hides them. */
export function removeRecords(records: string[]): Update {
  return (now) => {
    const left = without(served(now), records);
    if (now.state && !left.length) return { ...now, state: "hidden" };
    const disabled = without(now.disabled, records);
    return { ttl: now.ttl, records: left, disabled, comment: now.comment };
  };
}

/** Disable records, or serve them again. */
export function setDisabled(records: string[], isDisabled: boolean): Update {
  if (!isDisabled) return addRecords(records);
  return (now) => ({
    ttl: now.ttl,
    records: without(served(now), records),
    disabled: union(now.disabled, records),
    comment: now.comment,
  });
}

/** Return `theirs` with the changes that lead from `base` to `mine`; in a clash, mine wins. */
export function merge(base: Content, theirs: Content, mine: Content): Content {
  const mergeList = (list: (content: Content) => string[]) =>
    union(without(list(theirs), without(list(base), list(mine))), without(list(mine), list(base)));
  const disabled = mergeList((content) => content.disabled);
  const addedByMe = without(served(mine), served(base));
  const stillDisabled = without(disabled, addedByMe);
  const isMyTtl = isEmpty(theirs) || (mine.ttl !== null && mine.ttl !== base.ttl);
  return {
    ttl: isMyTtl ? mine.ttl : theirs.ttl,
    records: without(mergeList(served), stillDisabled),
    disabled: stillDisabled,
    comment: isEmpty(mine) || mine.comment === base.comment ? theirs.comment : mine.comment,
  };
}
