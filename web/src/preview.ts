// What a change would do, by the node's own account, before it is made.
import { ApiError, type Changed } from "./api";
import { t } from "./texts";

/** *isGuarded*: it removes so much that it has to be forced. */
export type Preview = { change: Changed; isGuarded: boolean };

/** So many records may go for good before the page asks. */
const REMOVED_MAX = 10;
const NAMED_MAX = 5;

/** Try a change out; *run* makes the dry run. */
export async function preview(run: (force: boolean) => Promise<Changed>): Promise<Preview> {
  try {
    return { change: await run(false), isGuarded: false };
  } catch (error) {
    if (!(error instanceof ApiError) || !error.problems.some(({ pointer }) => pointer === "/force")) throw error;
    return { change: await run(true), isGuarded: true };
  }
}

/** Return whether zones go, or many records without others in their place. */
export function removesMuch({ change: { extent }, isGuarded }: Preview): boolean {
  if (!extent || isGuarded) return true;
  return extent.zones_deleted > 0 || extent.records_removed - extent.records_added > REMOVED_MAX;
}

/** Return what goes, and how much, as sentences, and then the first records. */
export function describe({ extent, zones = [] }: Changed): string[] {
  const gone = zones.filter(({ serial }) => serial === null).map(({ name }) => name.replace(/(?<=.)\.$/, ""));
  const named = gone.slice(0, NAMED_MAX).join(", ");
  return [
    extent ? t.preview.extent(extent) : t.preview.unknown,
    ...(extent ? t.preview.layers(extent) : []),
    ...(gone.length > 1 ? [t.preview.zones(named, gone.length - NAMED_MAX)] : []),
    ...(gone.length ? [t.preview.restorable] : []),
    ...(extent?.first ?? []),
  ];
}
