// The state machine for unpublished changes. It is pure: store.ts holds and saves the state, and
// publishing.ts sends the requests. test/drafts.test.ts checks these rules:
//
// 1. Nothing that was typed disappears unless the user discards it.
// 2. Only what was sent counts as published. Later edits stay pending on top of it.
// 3. A draft's `before`, which becomes the precondition, is what the user saw when they began.
// 4. Two changes of one record set are only combined if they are independent.
import { combine, followSerial } from "./conflicts";
import {
  type Content,
  EMPTY,
  hasSameItems,
  isEmpty,
  isSame,
  keyOf,
  merge,
  type Place,
  type Update,
  without,
} from "./content";

/** A change of one record set. */
export type Draft = {
  place: Place;
  before: Content;
  after: Content;
  /** An editor is open, so `before` is kept even while nothing has changed. */
  isOpen?: boolean;
  /** Drafts with the same number make up a rename, and are only discarded together. */
  rename?: number | undefined;
  /** What the node has instead of `before`: a conflict that the user has to resolve. */
  theirs?: Content | undefined;
  /** The node's warnings about typed text, each with the records that the text has added. */
  warnings?: { text: string; records: string[] }[];
};

/** Typed text that the node has not turned into records yet, or cannot read. */
export type Input = {
  id: string;
  /** The tray shows `label` and `text`, and links to `href`. */
  label: string;
  text: string;
  href: string;
  /** The record set that is being edited. Such an input blocks publishing. */
  place?: Place | undefined;
  /** The values of the form's fields, as JSON. */
  form?: unknown;
  problem?: string | undefined;
  /** The names of the fields that `problem` is about. */
  invalid?: string[] | undefined;
  /** Tells the user how to finish an input that is not about records. */
  hint?: string;
  /** The form may hold a password, so it is not written to the browser's storage. */
  isSecret?: boolean;
};

/** A request to publish that has no definite reply yet. */
export type Attempt = {
  /** The Idempotency-Key. Repeating the attempt makes the change at most once. */
  key: string;
  drafts: Draft[];
  note: string;
  isForced: boolean;
  /** False once the page has stopped waiting for a reply. */
  isActive: boolean;
  /** An earlier request with this key may have been carried out. */
  isInDoubt: boolean;
};

export type State = {
  drafts: Record<string, Draft>;
  inputs: Record<string, Input>;
  /** The note for the history. */
  note: string;
  attempt: Attempt | null;
};

/** The published content that the user is looking at. */
export type Seen = { place: Place; seen: Content };
export type Edit = Seen & { update: Update; warnings?: string[] };
export type Choice = "mine" | "theirs" | "both";

export type Event =
  | ({ is: "opened" } & Seen)
  | { is: "closed"; place: Place }
  | { is: "edited"; edits: Edit[] }
  | { is: "renamed"; from: Seen; to: Seen; records?: string[] | undefined }
  | { is: "discarded"; place: Place }
  | { is: "all discarded" }
  | { is: "typed"; input: Input }
  | { is: "input accepted"; input: Input; edits: Edit[] }
  | { is: "input refused"; input: Input; problem: string; invalid?: string[] | undefined }
  | { is: "input discarded"; id: string }
  | { is: "noted"; note: string }
  | { is: "sent"; key: string; isForced: boolean }
  | { is: "succeeded" }
  /** `status` is the HTTP status, or 0 without a reply. */
  | { is: "failed"; status: number }
  | { is: "compared"; place: Place; theirs: Content }
  | { is: "resolved"; place: Place; choice: Choice }
  | { is: "reloaded" };

export const INITIAL: State = { drafts: {}, inputs: {}, note: "", attempt: null };

/** Return the state after `event`. */
export function step(state: State, event: Event): State {
  const next = { ...state, drafts: { ...state.drafts }, inputs: { ...state.inputs } };
  apply(next, event);
  dropUnneeded(next);
  return next;
}

/** Return the drafts that change something, or whose publication is not confirmed yet. */
export function pendingDrafts({ drafts, attempt }: State): Draft[] {
  const sent = byKey(attempt?.drafts);
  return Object.entries(drafts)
    .filter(([key, { before, after }]) => sent.has(key) || !isSame(before, after))
    .map(([, draft]) => draft);
}

/** Return the warnings about those typed records that `draft` would still add. */
export function warningsOf({ before, after, warnings = [] }: Draft): string[] {
  const added = without(after.records, before.records);
  return warnings
    .filter(({ records }) => records.some((data) => added.includes(data)))
    .map(({ text }) => text);
}

/** Return the other drafts of the rename that `draft` is part of. */
export function partnersOf({ drafts }: State, { place, rename }: Draft): Draft[] {
  if (!rename) return [];
  return Object.values(drafts).filter(
    (other) => other.rename === rename && keyOf(other.place) !== keyOf(place),
  );
}

/** Return the drafts that keep both sides of a conflict, or none if that is not possible. */
export function keepingBoth(state: State, draft: Draft): Draft[] {
  const { place, before, after, theirs } = draft;
  if (!theirs) return [];
  const settled = { ...draft, before: theirs, theirs: undefined };
  const [target, ...others] = partnersOf(state, draft);
  if (target && isEmpty(after)) {
    // The records have moved, so their change has to follow them.
    const isPlainMove = !others.length && !target.theirs && isEmpty(target.before);
    if (!isPlainMove || isEmpty(theirs) || theirs.state) return [];
    const moved = isSame(before, target.after)
      ? theirs
      : combine(place.type, before, theirs, target.after);
    return moved ? [settled, { ...target, after: moved }] : [];
  }
  const both = combine(place.type, before, theirs, after);
  return both && !isSame(both, theirs) && !isSame(both, after) ? [{ ...settled, after: both }] : [];
}

/** Return the inputs that have to be corrected or discarded before publishing. */
export function blockingInputs({ inputs }: State): Input[] {
  return Object.values(inputs).filter((input) => input.place);
}

/** Return whether a request can be sent: a repeated attempt, or a new one. */
export function maySend(state: State): boolean {
  if (state.attempt) return !state.attempt.isActive;
  const drafts = pendingDrafts(state);
  return drafts.length > 0 && !drafts.some(({ theirs }) => theirs) && !blockingInputs(state).length;
}

/** Return whether `input` has been neither retyped nor discarded. */
export function isCurrent({ inputs }: State, input: Input): boolean {
  const now = inputs[input.id];
  return now?.text === input.text && JSON.stringify(now.form) === JSON.stringify(input.form);
}

/** Return whether a request that failed with this status may still have been carried out. */
export const isOutcomeUnknown = (status: number): boolean => status === 0 || status >= 500;

/** The node only gives these after it has looked for an earlier request with the same key. */
const REFUSED_ON_MERITS = [409, 422];

/** Apply `event` to a private copy of the state. Drafts and inputs are replaced, never changed. */
function apply(state: State, event: Event): void {
  switch (event.is) {
    case "opened":
      put(state, { ...draftFor(state, event), isOpen: true });
      break;
    case "closed":
      amend(state, event.place, (draft) => ({ ...draft, isOpen: false }));
      break;
    case "edited":
      edit(state, event.edits);
      break;
    case "renamed":
      rename(state, event.from, event.to, event.records);
      break;
    case "discarded":
      discard(state, withPartners(state, event.place));
      break;
    case "all discarded":
      if (!state.attempt?.isActive) state.attempt = null;
      discard(state, Object.keys(state.drafts));
      state.inputs = {};
      state.note = "";
      break;
    case "typed":
      state.inputs[event.input.id] = event.input;
      break;
    case "input accepted":
      if (!isCurrent(state, event.input)) break;
      delete state.inputs[event.input.id];
      edit(state, event.edits);
      break;
    case "input refused":
      if (!isCurrent(state, event.input)) break;
      state.inputs[event.input.id] = {
        ...event.input,
        problem: event.problem,
        invalid: event.invalid,
      };
      break;
    case "input discarded":
      delete state.inputs[event.id];
      break;
    case "noted":
      state.note = event.note;
      break;
    case "sent":
      send(state, event.key, event.isForced);
      break;
    case "succeeded":
      succeed(state);
      break;
    case "failed":
      fail(state, event.status);
      break;
    case "compared":
      if (!state.attempt) amend(state, event.place, (draft) => compare(draft, event.theirs));
      break;
    case "resolved":
      resolve(state, event.place, event.choice);
      break;
    case "reloaded":
      for (const draft of Object.values(state.drafts)) put(state, { ...draft, isOpen: false });
      fail(state, 0);
      break;
  }
}

function byKey(drafts: Draft[] = []): Map<string, Draft> {
  return new Map(drafts.map((draft) => [keyOf(draft.place), draft]));
}

function draftFor(state: State, { place, seen }: Seen): Draft {
  return state.drafts[keyOf(place)] ?? { place, before: seen, after: seen };
}

function put(state: State, draft: Draft): void {
  state.drafts[keyOf(draft.place)] = draft;
}

function amend(state: State, place: Place, change: (draft: Draft) => Draft): void {
  const draft = state.drafts[keyOf(place)];
  if (draft) put(state, change(draft));
}

/** Forget drafts that change nothing, unless an editor, an input or an attempt builds on them. */
function dropUnneeded(state: State): void {
  const needed = new Set(pendingDrafts(state).map(({ place }) => keyOf(place)));
  const typedAt = new Set(Object.values(state.inputs).map(({ place }) => place && keyOf(place)));
  for (const [key, draft] of Object.entries(state.drafts)) {
    if (needed.has(key)) continue;
    if (!draft.isOpen && !typedAt.has(key)) delete state.drafts[key];
    else if (draft.theirs || draft.rename) {
      put(state, { ...draft, theirs: undefined, rename: undefined });
    }
  }
}

function edit(state: State, edits: Edit[]): void {
  for (const each of edits) {
    const draft = draftFor(state, each);
    const after = each.update(draft.after);
    const records = without(after.records, draft.after.records);
    const added = (each.warnings ?? []).map((text) => ({ text, records }));
    const warnings = [...(draft.warnings ?? []), ...added];
    put(state, { ...draft, after, ...(warnings.length > 0 && { warnings }) });
  }
}

function rename(state: State, from: Seen, to: Seen, records: string[] | undefined): void {
  if (keyOf(from.place) === keyOf(to.place)) return;
  const [source, target] = [draftFor(state, from), draftFor(state, to)];
  const [moved, left] = split(source.after, records);
  if (isEmpty(moved)) return;
  // A record set that is already there keeps its TTL and gains the comment.
  const comments = new Set([isEmpty(target.after) ? "" : target.after.comment, moved.comment]);
  const joined = {
    ...merge(EMPTY, target.after, moved),
    ttl: isEmpty(target.after) || target.after.state ? moved.ttl : target.after.ttl,
    comment: [...comments].filter(Boolean).join("\n"),
  };
  const known = [...Object.values(state.drafts), ...(state.attempt?.drafts ?? [])];
  const number = known.reduce((most, draft) => Math.max(most, draft.rename ?? 0), 0) + 1;
  for (const key of [...withPartners(state, from.place), ...withPartners(state, to.place)]) {
    const partner = state.drafts[key];
    if (partner) put(state, { ...partner, rename: number });
  }
  put(state, { ...source, after: left, rename: number });
  put(state, { ...target, after: joined, rename: number });
}

/** Return the part of `content` with these records (by default all), and the rest. */
function split(content: Content, records: string[] | undefined): [Content, Content] {
  if (content.state === "hidden") return [EMPTY, content];
  const part = (isMoved: boolean): Content => {
    const belongs = (record: string) => (records?.includes(record) ?? true) === isMoved;
    const { ttl, comment } = content;
    const disabled = content.disabled.filter(belongs);
    return { ttl, records: content.records.filter(belongs), disabled, comment };
  };
  const [moved, left] = [part(true), part(false)];
  // Without its own records, a view would fall back to those that have just been renamed.
  return [moved, content.state && isEmpty(left) ? { ...content, state: "hidden" } : left];
}

/** Return the key of `place`, and the keys of the other drafts of its rename. */
function withPartners(state: State, place: Place): string[] {
  const number = state.drafts[keyOf(place)]?.rename;
  if (!number) return [keyOf(place)];
  return Object.keys(state.drafts).filter((key) => state.drafts[key]?.rename === number);
}

/** Take back edits. What has been sent cannot be recalled, so only later edits go. */
function discard(state: State, keys: string[]): void {
  const sent = byKey(state.attempt?.drafts);
  for (const key of keys) {
    const draft = state.drafts[key];
    if (draft) put(state, { ...draft, after: sent.get(key)?.after ?? draft.before });
  }
  for (const { id, place } of Object.values(state.inputs)) {
    if (place && keys.includes(keyOf(place))) delete state.inputs[id];
  }
}

function send(state: State, key: string, isForced: boolean): void {
  if (!maySend(state)) return;
  const fresh = { key, drafts: pendingDrafts(state), note: state.note, isForced, isInDoubt: false };
  state.attempt = { ...(state.attempt ?? fresh), isActive: true };
}

function succeed(state: State): void {
  if (!state.attempt) return;
  for (const sent of state.attempt.drafts) {
    amend(state, sent.place, (draft) => ({
      ...draft,
      before: sent.after,
      rename: draft.rename === sent.rename ? undefined : draft.rename,
    }));
  }
  if (state.note === state.attempt.note) state.note = "";
  state.attempt = null;
}

function fail(state: State, status: number): void {
  const { attempt } = state;
  if (!attempt) return;
  const isInDoubt =
    isOutcomeUnknown(status) || (attempt.isInDoubt && !REFUSED_ON_MERITS.includes(status));
  state.attempt = isInDoubt ? { ...attempt, isActive: false, isInDoubt } : null;
}

/** Return the draft, given what the node has now. A harmless difference is no conflict. */
function compare(draft: Draft, theirs: Content): Draft {
  const before = withCurrentSerial(draft, theirs, draft.before);
  const after = withCurrentSerial(draft, theirs, draft.after);
  const isEqual = (content: Content) =>
    isSame(content, theirs) && (theirs.state !== "base" || hasSameBase(content, theirs));
  if (!isEqual(before) && !isEqual(after)) return { ...draft, theirs };
  return { ...draft, before: theirs, after, theirs: undefined };
}

/** Every change of a zone raises its serial. That is nothing to choose, or to take back. */
function withCurrentSerial({ place, before }: Draft, theirs: Content, content: Content): Content {
  return place.type === "SOA" ? followSerial(before, theirs, content) : content;
}

function hasSameBase(one: Content, other: Content): boolean {
  return one.ttl === other.ttl && hasSameItems(one.records, other.records);
}

function resolve(state: State, place: Place, choice: Choice): void {
  const draft = state.drafts[keyOf(place)];
  if (!draft?.theirs) return;
  if (choice === "both") {
    for (const each of keepingBoth(state, draft)) put(state, each);
    return;
  }
  const { theirs, after } = draft;
  // Half a rename would delete records without adding them elsewhere.
  if (choice === "theirs") discard(state, withPartners(state, place));
  const chosen = choice === "mine" ? withCurrentSerial(draft, theirs, after) : theirs;
  put(state, { ...draft, before: theirs, after: chosen, theirs: undefined });
}
