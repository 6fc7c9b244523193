// A result of the search for records.
import type { RecordSet } from "../api";

/** A record set that was found. With a `view`, the records are that view's own. A pool that
 * was found by one of its addresses has all its `members`. */
export type Hit = RecordSet & { view: string | undefined; members?: string[] };
