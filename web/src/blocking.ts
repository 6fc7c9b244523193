// Changes what is blocked, for everybody or for the clients of one view. The node decides each change.
import { ask, type Changed } from "./api";
import { warn } from "./drafts";
import type { components } from "./openapi";

type Schemas = components["schemas"];
export type Overview = Schemas["BlockingOverview"];
export type Group = Schemas["BlockingGroup"];
export type KnownList = Schemas["KnownList"];
export type Period = Schemas["SchedulePeriod"];

type Requests = {
  pause: Schemas["BlockingPause"];
  resume: undefined;
  block: Schemas["NameRule"];
  allow: Schemas["NameRule"];
  remove: Schemas["NameRemoval"];
  lists: Schemas["ListChange"];
  schedule: Schemas["ScheduleChange"];
  "safe-search": Schemas["SafeSearch"];
};

/** Make a change for a *view*, or for everybody, and show the node's warnings. */
export async function changeBlocking<Kind extends keyof Requests>(
  kind: Kind,
  body: Partial<Requests[Kind]>,
  view?: string | null,
): Promise<void> {
  const query = view ? `?${new URLSearchParams({ view })}` : "";
  warn(await ask<Changed>("POST", `/v1/blocking/${kind}${query}`, body));
}

/** Block or allow *names* for some *seconds*; 0: permanently. */
export const setName = (
  kind: "block" | "allow",
  names: string[],
  seconds: number,
  view?: string | null,
): Promise<void> => changeBlocking(kind, { names, duration_s: seconds || null }, view);

/** Return the title of a list from the *catalog*, or else its address. */
export const titleOf = (list: string, catalog: KnownList[]): string =>
  catalog.find(({ url }) => url === list)?.title ?? list;
