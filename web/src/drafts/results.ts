// The result of the last change, as shown at the foot of the page.
import { signal } from "@preact/signals";
import { type Changed, get, type Reach, warned } from "../api";
import { counts } from "../gestures";
import { isBadNews, type Result, resultOf, type TimedResult, withReach } from "./request";

const FOLLOW_UP_MS = 2000;

export const result = signal<TimedResult | null>(null);

addEventListener("hashchange", () => {
  if (result.value && !isBadNews(result.value)) result.value = null;
});

/** Show the result of a change that began at `beganMs`, and update it until all nodes have it. */
export function showResult(shown: Result, beganMs: number): void {
  show({ ...shown, elapsedMs: msSince(beganMs) }, beganMs);
}

const msSince = (beganMs: number) => Math.round(performance.now() - beganMs);

function show(shown: TimedResult, beganMs: number): void {
  result.value = shown;
  void followUp(shown, beganMs);
}

async function followUp(shown: TimedResult, beganMs: number): Promise<void> {
  if (!shown.missing.length) return;
  await new Promise((resolve) => setTimeout(resolve, FOLLOW_UP_MS));
  const isShown = () => result.value?.revision === shown.revision;
  if (!isShown()) return;
  const reach = await get<Reach>(`/v1/history/${shown.revision}/reach`).catch(() => undefined);
  if (!isShown()) return;
  if (!reach) return followUp(shown, beganMs);
  show(withReach(shown, reach, msSince(beganMs)), beganMs);
}

/** Make a change without drafts, and show where it is live. */
export async function tell(make: () => Promise<Changed>): Promise<void> {
  const beganMs = performance.now();
  showResult(resultOf(await make()), beganMs);
}

/** The action of the user that has led to the latest change. */
let gesture = 0;

// One click can make several changes, whose warnings add up. Those of an earlier click go.
warned.subscribe(({ warnings, notes = [], revision = 0, changed = true }) => {
  if (gesture !== counts.gestures) result.value = null;
  gesture = counts.gestures;
  if (!warnings.length && !notes.length) return;
  const all = new Set([...(result.peek()?.warnings ?? []), ...warnings]);
  const found = resultOf({ revision, changed });
  showResult({ ...found, warnings: [...all], notes }, performance.now());
});
