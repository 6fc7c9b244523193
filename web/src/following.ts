// Decides when loaded data has to be loaded again, because it may have changed elsewhere.
import { effect } from "@preact/signals";
import { may } from "./api";
import { alarms, changes, isConnected } from "./live";

/** What loaded data follows. "changes": the changes of the cluster, whoever makes them. "state":
 * also what the node does not announce, such as the health of a server. */
export type Following = "changes" | "state";

export const REFRESH_MS = 3000;

/** Grows with each change and alarm, and with each new connection, which has missed some. */
let newsCount = 0;
effect(() => {
  void [changes.value, alarms.value];
  if (isConnected.value) newsCount++;
});

/** One load: the news that it covers, and when it ended. */
export type Visit = { newsCount: number; endMs?: number };

export const beginVisit = (): Visit => ({ newsCount });

/** Return whether new data has to wait. The form in an open dialog keeps what it was opened with. */
export const isHeld = (following: Following | undefined): boolean =>
  following === "changes" && document.querySelector("dialog[open]") !== null;

/** Return whether to load again now. A slow load is never cut short. */
export function isDue(following: Following, last: Visit): boolean {
  if (last.endMs === undefined || document.hidden || isHeld(following)) return false;
  // The node announces no changes to an account that may not read.
  const isPolled = following === "state" || !may("read");
  return last.newsCount !== newsCount || (isPolled && performance.now() - last.endMs > REFRESH_MS);
}
