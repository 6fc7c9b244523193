// Sends the drafts to the node, and feeds the replies to the state machine.
import { batch, computed, effect, signal } from "@preact/signals";
import {
  ApiError,
  ask,
  type Changed,
  get,
  linkProblems,
  me,
  type Problem,
  type RecordSet,
} from "../api";
import { isConfirmed } from "../parts/question";
import { describe, preview, removesMuch } from "../preview";
import { texts } from "../texts/drafts";
import { type Content, contentOf, EMPTY, type Place, POOL, served, WHOLE_NAME } from "./content";
import { titleOf } from "./difference";
import {
  type Attempt,
  blockingInputs,
  type Draft,
  isOutcomeUnknown,
  maySend,
  warningsOf,
} from "./machine";
import { composeRequest, draftAtPointer, isOutdatedByEdit, resultOf } from "./request";
import { result, showResult } from "./results";
import {
  discardInput,
  dispatch,
  drafts,
  hasUnpublished,
  inputs,
  rememberPublished,
  state,
} from "./store";

const CHANGES = "/v1/changes";
const RETRY_FOR_MS = 30_000;
const RETRY_AFTER_MS = 500;
const READS_AT_ONCE = 6;
/** If at least this many records would go, the dry run decides whether to ask the user first. */
const LOSS_TO_MEASURE = 10;

/** A reason why the node has refused to publish, and the record set that it concerns. */
export type Refusal = { problem: Problem; place?: Place | undefined };

export const isPublishing = signal(false);
export const refusals = signal<Refusal[]>([]);

// A refusal is about the changes as they were, so an edit outdates it.
const entered = computed(() =>
  JSON.stringify([drafts.value.map(({ place, after }) => [place, after]), inputs.value.length]),
);
let isEditing = false;
entered.subscribe(() => {
  const wasEditing = isEditing;
  isEditing = hasUnpublished.peek();
  if (isPublishing.peek()) return;
  refusals.value = [];
  const shown = result.peek();
  if (shown && isOutdatedByEdit(shown, wasEditing)) result.value = null;
});

// The next person at this browser must not find a password in a form.
me.subscribe((account) => {
  if (account !== null) return;
  for (const { id, isSecret } of inputs.peek()) if (isSecret) discardInput(id);
});

// The login form says what has become of the drafts.
const LOGGED_OUT: Problem[] = [{ detail: texts.loggedOut }];
effect(() => {
  if (me.value === null && hasUnpublished.peek()) {
    if (!linkProblems.peek().length) linkProblems.value = LOGGED_OUT;
  } else if (linkProblems.peek() === LOGGED_OUT) linkProblems.value = [];
});

const readings = new Set<Promise<unknown>>();
const hooks = new Set<() => unknown>();

/** Make publishing wait for `reading`, which turns an input into drafts. */
export function track<T>(reading: Promise<T>): Promise<T> {
  const forget = () => readings.delete(reading);
  readings.add(reading);
  reading.then(forget, forget);
  return reading;
}

/** Call and await `hook` each time before publishing. Return a function that removes it. */
export function beforePublish(hook: () => unknown): () => void {
  hooks.add(hook);
  return () => void hooks.delete(hook);
}

/** Return the published content of a record set. */
export async function readContent({ zone, view, name, type }: Place): Promise<Content> {
  const path = `/v1/rrsets/${encodeURIComponent(name)}/${type}`;
  try {
    return contentOf(await get<RecordSet>(path, { zone, view, disabled: "true" }));
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return EMPTY;
    throw error;
  }
}

/** Return the published contents of many record sets, in the same order. */
export async function readContents(places: Place[]): Promise<Content[]> {
  const found: Content[] = [];
  for (let start = 0; start < places.length; start += READS_AT_ONCE) {
    found.push(...(await Promise.all(places.slice(start, start + READS_AT_ONCE).map(readContent))));
  }
  return found;
}

/** Return the node's objections to one draft. */
export async function check(draft: Draft): Promise<Problem[]> {
  const { changes } = composeRequest([draft]);
  try {
    if (changes.length) await ask("POST", CHANGES, { changes, dry_run: true });
    return [];
  } catch (error) {
    return error instanceof ApiError && !isOutcomeUnknown(error.status) ? error.problems : [];
  }
}

/** Publish all drafts as one change. Return whether that has succeeded. */
export async function publish(isForced = false): Promise<boolean> {
  if (isPublishing.value) return false;
  isPublishing.value = true;
  refusals.value = [];
  result.value = null;
  try {
    await Promise.allSettled([...hooks].map(async (hook) => hook()));
    while (readings.size) await Promise.allSettled(readings);
    // An attempt without a reply is settled first, because later edits build on it.
    if (state.value.attempt) {
      if (!(await publishOnce(false))) return false;
      if (!drafts.value.length) return true;
    }
    return await publishOnce(isForced);
  } finally {
    isPublishing.value = false;
  }
}

async function publishOnce(isForced: boolean, mayRebase = true): Promise<boolean> {
  if (!maySend(state.value)) {
    const labels = blockingInputs(state.value).map(({ label }) => label);
    if (labels.length) refusals.value = [{ problem: { detail: texts.blocked(labels) } }];
    return false;
  }
  let sent = drafts.value;
  try {
    if (!state.value.attempt && !isForced) {
      const reviewed = entered.value;
      const approval = await askApproval(sent);
      if (!approval) return false;
      // Edits that were made during the dry run have not been checked yet.
      if (entered.value !== reviewed) return publishOnce(isForced, mayRebase);
      if (approval === "forced") return publishOnce(true, mayRebase);
    }
    const key = [...crypto.getRandomValues(new Uint8Array(16))].join("-");
    dispatch({ is: "sent", key, isForced });
    const { attempt } = state.value;
    if (!attempt) return false;
    sent = attempt.drafts;
    const beganMs = performance.now();
    // One click can make two changes. The warnings about the first still count.
    const earlier = result.value?.warnings ?? [];
    const reply = await sendWithRetries(attempt);
    const found = resultOf(reply, sent, titleOf);
    const warnings = [...earlier, ...found.warnings];
    batch(() => {
      rememberPublished(sent);
      dispatch({ is: "succeeded" });
      showResult({ ...found, warnings, isLive: found.isLive && !warnings.length }, beganMs);
    });
    return true;
  } catch (error) {
    const { status, problems } = asApiError(error);
    const needsForce = problems.some(({ pointer }) => pointer === "/force");
    if (status === 409 && !needsForce && (await compareWithNode(sent, problems))) {
      if (drafts.value.some(({ theirs }) => theirs)) return false;
      if (!drafts.value.length) return showAlreadyPublished();
      if (mayRebase) return publishOnce(isForced, false);
    }
    refusals.value =
      status === 401
        ? [{ problem: { detail: texts.publishAgain } }]
        : problems.map((problem) => ({
            problem,
            place: draftAtPointer(sent, problem.pointer)?.place,
          }));
    return false;
  }
}

/** A reply that breaks off raises other errors than ApiError. It counts as no reply. */
function asApiError(error: unknown): ApiError {
  return error instanceof ApiError ? error : new ApiError(0, [{ detail: String(error) }]);
}

/** Send the attempt. While its outcome is unknown, repeat it for a while with the same key. */
async function sendWithRetries({ key, drafts: sent, note, isForced }: Attempt): Promise<Changed> {
  const body = { ...composeRequest(sent), note, wait: "all", force: isForced };
  const untilMs = performance.now() + RETRY_FOR_MS;
  for (;;) {
    try {
      return await ask<Changed>("POST", CHANGES, body, { "Idempotency-Key": key });
    } catch (error) {
      const { status } = asApiError(error);
      dispatch({ is: "failed", status });
      if (!isOutcomeUnknown(status) || performance.now() > untilMs) throw error;
      dispatch({ is: "sent", key, isForced });
    }
    await new Promise((resolve) => setTimeout(resolve, RETRY_AFTER_MS));
  }
}

/** Return the warnings about what was typed for these drafts, each with its record set. */
export function describeWarnings(pending: Draft[]): string[] {
  return pending.flatMap((draft) =>
    warningsOf(draft).map((text) => `${titleOf(draft.place)}: ${text}`),
  );
}

/** Make a dry run, and return whether to go on. Warnings and large losses need a confirmation.
 * If the node would refuse what the warnings describe, confirming them forces the change. */
async function askApproval(pending: Draft[]): Promise<boolean | "forced"> {
  const lossOf = ({ before, after }: Draft) => served(before).length - served(after).length;
  const mayLoseMuch = pending.reduce((sum, draft) => sum + lossOf(draft), 0) >= LOSS_TO_MEASURE;
  const request = { ...composeRequest(pending), dry_run: true };
  const found = await preview((force) => ask("POST", CHANGES, { ...request, force })).catch(
    (error) => {
      // The change itself is retried during an election, and its reply has the warnings too.
      if (mayLoseMuch || !isOutcomeUnknown(asApiError(error).status)) throw error;
    },
  );
  const warnings = new Set([
    ...describeWarnings(pending),
    ...(found ? resultOf(found.change, pending, titleOf).warnings : []),
  ]);
  const loss = found && mayLoseMuch && removesMuch(found) ? describe(found.change) : [];
  const lines = [...[...warnings].map(texts.warning), ...loss];
  const title = loss.length ? texts.confirm : texts.confirmWarnings;
  if (!lines.length) return true;
  if (!(await isConfirmed({ title, lines, yes: texts.publish }))) return false;
  return found?.isGuarded && !mayLoseMuch ? "forced" : true;
}

/** Read the record sets whose preconditions have failed. Return false if that is not possible. */
async function compareWithNode(sent: Draft[], problems: Problem[]): Promise<boolean> {
  const named = problems.flatMap(({ pointer }) => draftAtPointer(sent, pointer) ?? []);
  const places = [...new Set(named.length ? named : sent)]
    .map(({ place }) => place)
    .filter(({ type }) => type !== WHOLE_NAME && type !== POOL);
  const found = await readContents(places).catch(() => undefined);
  if (!found) return false;
  batch(() => {
    for (const [n, place] of places.entries()) {
      dispatch({ is: "compared", place, theirs: found[n] ?? EMPTY });
    }
  });
  return true;
}

function showAlreadyPublished(): boolean {
  showResult(resultOf({ revision: 0, changed: false }), performance.now());
  return true;
}
