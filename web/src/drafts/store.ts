// Holds the state of the drafts for this browser tab, and keeps it across reloads and ended
// sessions. The drafts belong to one account: a logout or another account's login discards them.
import { computed, effect, signal } from "@preact/signals";
import { hasLoggedOut, type Identity, isSameAccount, me, tabAccount } from "../api";
import { type Content, EMPTY, isSame, keyOf, type Place } from "./content";
import {
  type Draft,
  type Edit,
  type Event,
  INITIAL,
  type Input,
  isCurrent,
  pendingDrafts,
  type Seen,
  type State,
  step,
} from "./machine";

const STORAGE_KEY = "dns-node-drafts";

/** The account that has written the drafts. Earlier releases did not store it. */
const author = signal<Identity | undefined>(undefined);

function restore(): State {
  try {
    if (hasLoggedOut()) return INITIAL;
    const stored = sessionStorage.getItem(STORAGE_KEY);
    if (!stored) return INITIAL;
    const { account, ...rest } = JSON.parse(stored);
    author.value = account;
    return step(rest, { is: "reloaded" });
  } catch {
    return INITIAL;
  }
}

export const state = signal(restore());

me.subscribe((account) => {
  if (account === undefined) return;
  const known = author.peek();
  // Drafts without an author are kept only for a session that was open already, and so has no key.
  const mayStay = known ? !account || isSameAccount(known, account) : account && !account.key;
  if (!mayStay) state.value = INITIAL;
  if (account) author.value = { name: account.name, identity: account.identity };
});

tabAccount.subscribe((account) => {
  if (account !== null) return;
  state.value = INITIAL;
  author.value = undefined;
});

/** False if the browser has no room for the state, so that a reload would lose some of it. */
export const isSaved = signal(true);

function trySave(value: State): boolean {
  const storable = Object.entries(value.inputs).filter(([, { isSecret }]) => !isSecret);
  try {
    sessionStorage.setItem(
      STORAGE_KEY,
      JSON.stringify({ ...value, inputs: Object.fromEntries(storable), account: author.value }),
    );
    return true;
  } catch {
    return false;
  }
}

effect(() => {
  const { value } = state;
  isSaved.value = trySave(value);
  // The text of a large zone may not fit. In any case, an outdated state must not come back.
  if (!isSaved.peek() && !trySave({ ...value, inputs: {} })) trySave(INITIAL);
});

export function dispatch(event: Event): void {
  // A late reply must not bring discarded drafts back.
  if (tabAccount.peek() !== null) state.value = step(state.peek(), event);
}

/** The drafts that change something. */
export const drafts = computed(() => pendingDrafts(state.value));
export const inputs = computed(() => Object.values(state.value.inputs));
export const hasUnpublished = computed(() => drafts.value.length + inputs.value.length > 0);

let isComingBack = false;

// The storage ends with the tab.
addEventListener("beforeunload", (event) => {
  if (hasUnpublished.value && !(isComingBack && isSaved.value)) event.preventDefault();
  isComingBack = false;
});

/** Go to a site that leads back to this page. The drafts wait, so the user is not asked. */
export function leaveAndComeBack(url: string): void {
  isComingBack = true;
  location.assign(url);
}

const draftsByKey = computed(() => new Map(drafts.value.map((each) => [keyOf(each.place), each])));
const publishedByKey = signal(new Map<string, Draft>());

/** Drafts that were published after the list on the screen was loaded. */
export const justPublished = computed(() => [...publishedByKey.value.values()]);

export function rememberPublished(sent: Draft[]): void {
  const all = new Map(publishedByKey.value);
  for (const draft of sent) {
    const key = keyOf(draft.place);
    all.set(key, { ...draft, before: all.get(key)?.before ?? draft.before });
  }
  publishedByKey.value = all;
}

/** Call this when a list has been loaded. */
export function forgetPublished(): void {
  if (publishedByKey.peek().size) publishedByKey.value = new Map();
}

export const draftAt = (place: Place): Draft | undefined => draftsByKey.value.get(keyOf(place));
export const inputAt = (id: string): Input | undefined => state.value.inputs[id];

/** Return `loaded`, or what this tab has published in its place since it was loaded. */
export function asPublished(place: Place, loaded: Content = EMPTY): Content {
  const published = publishedByKey.value.get(keyOf(place));
  return published && isSame(published.before, loaded) ? published.after : loaded;
}

/** Return the content to display: with pending edits, or as an open editor found it. */
export function shown(place: Place, loaded: Content = EMPTY): Content {
  return state.value.drafts[keyOf(place)]?.after ?? asPublished(place, loaded);
}

/** An editor opens. `seen` stays the precondition, whatever is loaded later. */
export const begin = (place: Place, seen: Content) => dispatch({ is: "opened", place, seen });
export const end = (place: Place) => dispatch({ is: "closed", place });
export const edit = (...edits: Edit[]) => dispatch({ is: "edited", edits });
export const discard = (place: Place) => dispatch({ is: "discarded", place });

/** Move `records`, by default all, to another name. */
export function rename(from: Seen, to: Seen, records?: string[]): void {
  dispatch({ is: "renamed", from, to, records });
}

/** Store what is in a form. Call this at each keystroke. */
export const keepInput = (input: Input) => dispatch({ is: "typed", input });
export const discardInput = (id: string) => dispatch({ is: "input discarded", id });

/** Replace `input` by what the node has read in it. Return false if the input is outdated. */
export function acceptInput(input: Input, edits: Edit[]): boolean {
  const isAccepted = isCurrent(state.peek(), input);
  dispatch({ is: "input accepted", input, edits });
  return isAccepted;
}

/** Store the node's objection to `input`, unless the input is outdated. */
export function refuseInput(input: Input, problem: string, invalid?: string[]): void {
  dispatch({ is: "input refused", input, problem, invalid });
}
