// A model of the node for the property tests: POST /v1/changes, reading, and DNS answers.
import { type Content, EMPTY, keyOf, type Place } from "../src/drafts/content";
import type { Change, Precondition, Reply, Request } from "../src/drafts/request";

const DEFAULT_TTL = 3600;

/** The node stores records at this name, but a delegation keeps it from answering with them. */
export const OCCLUDED = "x.child.a.test.";

/** The node refuses every change that contains this record. */
export const FORBIDDEN = "0.0.0.0";

export type Outcome = { status: 200; reply: Reply } | { status: 409 | 422 };

const sorted = (list: string[] = []) => JSON.stringify([...list].sort());
const inBase = ({ view: _, ...place }: Place): Place => place;

export class NodeModel {
  private stored = new Map<string, Content>();
  private hidden = new Set<string>();
  private revisions = new Map<string, number>();
  private revision = 0;

  /** Return what the page gets when it lists a record set. */
  read(place: Place): Content {
    const own = this.stored.get(keyOf(place));
    if (own || !place.view) return own ?? EMPTY;
    const { ttl, records } = this.read(inBase(place));
    const inherited = { ttl, records, disabled: [], comment: "" };
    if (this.hidden.has(keyOf(place))) return { ...inherited, state: "hidden" };
    return records.length ? { ...inherited, state: "base" } : EMPTY;
  }

  /** Return the records in a DNS answer. */
  answer(place: Place): string[] {
    const { records, state } = this.read(place);
    return place.name === OCCLUDED || state === "hidden" ? [] : records;
  }

  /** Return whether a request with this Idempotency-Key has been carried out. */
  knows(key: string): boolean {
    return this.revisions.has(key);
  }

  post(key: string, { changes: all, preconditions }: Request): Outcome {
    const changes = all.filter((each) => each.do !== "replace-members");
    const earlier = this.revisions.get(key);
    // Like the real node, the model repeats neither its warnings nor the list of nodes.
    if (earlier) return { status: 200, reply: { revision: earlier, changed: true } };
    if (!preconditions.every((each) => this.holds(each))) return { status: 409 };
    const isForbidden = changes.some(({ records }) => records?.includes(FORBIDDEN));
    if (!changes.length || isForbidden) return { status: 422 };
    const before = this.servedAt(changes);
    for (const change of changes) this.apply(change);
    const answers_changed = this.servedAt(changes) !== before;
    this.revisions.set(key, ++this.revision);
    const isOccluded = changes.some(({ name, records }) => name === OCCLUDED && records?.length);
    const warning = { code: "occluded", severity: "warning", text: "hidden", change: 0 };
    const messages = isOccluded ? [warning] : [];
    return {
      status: 200,
      reply: {
        revision: this.revision,
        changed: true,
        answers_changed,
        messages,
        visible_on: ["0"],
      },
    };
  }

  apply(change: Change): void {
    const key = keyOf(change);
    const old = this.stored.get(key) ?? EMPTY;
    const next = { ...old };
    if (change.do === "comment") next.comment = change.text ?? "";
    else {
      next.ttl = change.ttl ?? old.ttl ?? DEFAULT_TTL;
      next.records = change.records ?? [];
      next.disabled = change.disabled ?? old.disabled;
      if (change.do === "hide") this.hidden.add(key);
      else this.hidden.delete(key);
    }
    if (next.records.length || next.disabled.length) this.stored.set(key, next);
    else this.stored.delete(key);
  }

  /** Return the records that are served at `places`, with their TTLs, as a text to compare. */
  private servedAt(places: Place[]): string {
    return places
      .map((place) => this.read(place))
      .map(({ ttl, records, state }) =>
        records.length && state !== "hidden" ? `${ttl} ${sorted(records)}` : "",
      )
      .join();
  }

  private holds(wanted: Precondition): boolean {
    const there = this.stored.get(keyOf(wanted)) ?? EMPTY;
    return (
      sorted(wanted.records) === sorted(there.records) &&
      sorted(wanted.disabled ?? there.disabled) === sorted(there.disabled) &&
      (wanted.ttl ?? there.ttl) === there.ttl &&
      (wanted.comment ?? there.comment) === there.comment &&
      (wanted.hidden ?? this.hidden.has(keyOf(wanted))) === this.hidden.has(keyOf(wanted))
    );
  }
}
