// Turns drafts into a request for POST /v1/changes, and its reply into a result. Pure.
import { serialOf } from "./conflicts";
import {
  type Content,
  commentOf,
  hasSameRecords,
  isEmpty,
  POOL,
  WHOLE_NAME,
  without,
} from "./content";
import type { Draft } from "./machine";

type Target = Draft["place"];
type Values = { ttl?: number; records?: string[]; disabled?: string[] };
export type Change = Target &
  Values & { do: "replace" | "remove" | "hide" | "comment"; text?: string };
export type Precondition = Target & Values & { if: "records"; comment?: string; hidden?: boolean };
type PoolChange = { do: "replace-members"; name: string; addresses: Record<string, string> };
export type Request = { changes: (Change | PoolChange)[]; preconditions: Precondition[] };

/** Return the request that publishes `drafts`, unless somebody has changed the same records. */
export function composeRequest(drafts: Draft[]): Request {
  return { changes: drafts.flatMap(changesOf), preconditions: drafts.flatMap(preconditionsOf) };
}

/** Return the draft that a JSON pointer into the request for `drafts` refers to. */
export function draftAtPointer(drafts: Draft[], pointer = ""): Draft | undefined {
  const [, list, index] = pointer.split("/");
  if (list !== "changes" && list !== "preconditions") return undefined;
  const itemsOf: (draft: Draft) => unknown[] = list === "changes" ? changesOf : preconditionsOf;
  return drafts.flatMap((draft) => itemsOf(draft).map(() => draft))[Number(index)];
}

const ttlOf = (content: Content) =>
  content.ttl === null || isEmpty(content) ? {} : { ttl: content.ttl };

function poolChangeOf({ place, before, after }: Draft): PoolChange {
  const pairs = before.records.map((old, n) => [old, after.records[n] ?? old]);
  const addresses = Object.fromEntries(pairs.filter(([old, now]) => old !== now));
  return { do: "replace-members", name: place.name, addresses };
}

function changesOf(draft: Draft): Request["changes"] {
  const { place, before, after } = draft;
  if (place.type === POOL) return [poolChangeOf(draft)];
  const changes = hasSameRecords(before, after) ? [] : recordChangesOf(draft);
  if (!place.view && !isEmpty(after) && commentOf(after) !== commentOf(before)) {
    changes.push({ do: "comment", ...place, text: after.comment });
  }
  return changes;
}

function recordChangesOf({ place, before, after }: Draft): Change[] {
  const hasDisabled = before.disabled.length > 0 || after.disabled.length > 0;
  if (!isEmpty(after) && !after.state) {
    const { records, disabled } = after;
    return [
      { do: "replace", ...place, ...ttlOf(after), records, ...(hasDisabled && { disabled }) },
    ];
  }
  // Neither "remove" nor "hide" touches disabled records.
  const clear: Change[] = hasDisabled
    ? [{ do: "replace", ...place, records: [], disabled: [] }]
    : [];
  return [...clear, { do: after.state === "hidden" ? "hide" : "remove", ...place }];
}

function preconditionsOf({ place, before }: Draft): Precondition[] {
  // The node refuses to replace a member that has left its pool.
  if (place.type === WHOLE_NAME || place.type === POOL) return [];
  const { view, ...inBase } = place;
  const { records, disabled, state } = before;
  if (!state) {
    const comment = view ? {} : { comment: commentOf(before) };
    return [{ if: "records", ...place, ...ttlOf(before), records, disabled, ...comment }];
  }
  const nothingOwn: Precondition = { if: "records", ...place, records: [], disabled: [] };
  if (state === "hidden") return [nothingOwn];
  // The user has edited a copy of the base zone's records, so those must not have changed either.
  return [
    { ...nothingOwn, hidden: false },
    { if: "records", ...inBase, ...ttlOf(before), records },
  ];
}

type Message = { code: string; severity: string; text: string; change: number };

/** The fields of the node's reply that a result is made from. */
export type Reply = {
  revision: number;
  changed: boolean;
  answers_changed?: boolean;
  messages?: Message[];
  visible_on?: string[] | null;
  not_visible_on?: string[];
  unreachable?: string[];
};

/** What the page says about a change that was made. */
export type Result = {
  revision: number;
  /** False if everything already was as requested. */
  hasChanged: boolean;
  /** The nodes that have the change. Empty if the reply does not say. */
  on: string[];
  missing: string[];
  warnings: string[];
  notes: string[];
  /** The nodes in `on` answer DNS queries with everything that was entered. */
  isLive: boolean;
  /** Records were disabled: they are stored, but not answered. */
  hasDisabled: boolean;
};

export type TimedResult = Result & { elapsedMs: number };
type Reach = Pick<Reply, "visible_on" | "not_visible_on" | "unreachable">;
type Titler = (place: Target) => string;

const plainTitle: Titler = ({ name, type }) => `${name} ${type}`;

/** The node numbers the changes of a request. The user knows them by their record sets. */
function nameChange({ text, change }: Message, drafts: Draft[], titleOf: Titler): string {
  const draft = draftAtPointer(drafts, `/changes/${change - 1}`);
  return draft ? `${titleOf(draft.place)}: ${text}` : text;
}

function changesSerial({ place, before, after }: Draft): boolean {
  return place.type === "SOA" && serialOf(before) !== serialOf(after);
}

/** Return the result of a change. `drafts` are those that it has published, if any. */
export function resultOf(reply: Reply, drafts?: Draft[], titleOf = plainTitle): Result {
  const { revision, messages = [], not_visible_on = [], unreachable = [] } = reply;
  const on = reply.visible_on ?? [];
  const warnings = messages.filter(({ severity }) => severity === "warning");
  const notes = messages.filter(({ severity }) => severity === "note");
  const hasDisabled = Boolean(
    drafts?.some(({ before, after }) => without(after.disabled, before.disabled).length),
  );
  const named = (message: Message) => nameChange(message, drafts ?? [], titleOf);
  const isRelevant = ({ code }: Message) =>
    code !== "serial_ignored" || drafts?.some(changesSerial);
  const isAnswered = reply.answers_changed === true && !hasDisabled;
  return {
    revision,
    hasChanged: reply.changed,
    on,
    missing: [...not_visible_on, ...unreachable],
    warnings: warnings.map(named),
    notes: notes.filter(isRelevant).map(named),
    isLive: on.length > 0 && !warnings.length && isAnswered,
    hasDisabled,
  };
}

/** Bad news stays until it is closed, or the next change is published. */
export const isBadNews = ({ missing, warnings }: Result): boolean =>
  missing.length > 0 || warnings.length > 0;

/** Return whether an edit removes `shown`. Edits that were already under way do not. */
export function isOutdatedByEdit(shown: Result, wasEditing: boolean): boolean {
  return !wasEditing && !isBadNews(shown);
}

/** Return `shown` with news of the nodes. Its time is that of the last node to get the change. */
export function withReach(shown: TimedResult, reach: Reach, elapsedMs: number): TimedResult {
  const on = reach.visible_on ?? [];
  return {
    ...shown,
    on,
    missing: [...(reach.not_visible_on ?? []), ...(reach.unreachable ?? [])],
    elapsedMs: without(on, shown.on).length ? elapsedMs : shown.elapsedMs,
  };
}
