// Saves the input of a form without overwriting, unseen, what others have changed since it was opened.
import { ApiError } from "./api";
import { isSame, mergeFields } from "./merging";
import { isConfirmed } from "./parts/question";
import { linesFor } from "./parts/setting_field";
import { texts } from "./texts/edits";

const TRIES_MAX = 5;
const ITEMS_SHOWN = 5;

/** The titles of fields. Without one, a field is shown by its key. */
type Labels = Record<string, string | undefined>;

export type Edit<Fields, Stored> = {
  /** Names what is edited, such as "the device tv". */
  what: string;
  labels?: Labels;
  /** The fields as they were when the form was opened. */
  seen: Fields;
  typed: Fields;
  /** Reads the object as it is now; undefined if it is gone. */
  load: () => Promise<Stored | undefined>;
  fieldsOf: (stored: Stored) => Fields;
  /** Stores *fields*, on condition that the object still is as *stored*. */
  save: (fields: Fields, stored: Stored) => Promise<unknown>;
};

const hasStatus = (error: unknown, ...statuses: number[]): boolean =>
  error instanceof ApiError && statuses.includes(error.status);

/** Save the fields that the user has changed, and keep the others as they are now. If somebody else
 * has changed one of the same fields, the user is asked; a no is an error without problems. */
export async function saveEdit<Fields extends object, Stored>(
  edit: Edit<Fields, Stored>,
): Promise<void> {
  const load = async () => {
    const found = await edit.load().catch((error) => {
      if (!hasStatus(error, 404)) throw error;
      return undefined;
    });
    if (found === undefined) throw new ApiError(0, [{ detail: texts.gone(edit.what) }]);
    return found;
  };
  let stored = await load();
  let accepted = edit.seen;
  for (let triesLeft = TRIES_MAX; ; triesLeft--) {
    const now = edit.fieldsOf(stored);
    const { merged, conflicts } = mergeFields(edit.seen, edit.typed, now);
    const unseen = conflicts.filter((key) => !isSame(accepted[key], now[key]));
    if (unseen.length) await confirmOverwriting(edit, now, unseen);
    accepted = now;
    try {
      await edit.save(merged, stored);
      return;
    } catch (error) {
      if (!hasStatus(error, 404, 409, 412) || triesLeft <= 1) throw error;
      const former = stored;
      stored = await load();
      if (isSame(former, stored)) throw error;
    }
  }
}

/** Show how the fields *keys* have become as they are *now*, and throw an error without problems
 * unless the user wants to overwrite them. The input is not shown, since it may be a password. */
export async function confirmOverwriting<Fields>(
  { what, seen, labels }: Pick<Edit<Fields, unknown>, "what" | "seen" | "labels">,
  now: Fields,
  keys: (keyof Fields & string)[],
): Promise<void> {
  const changes = keys.map(
    (key) => `${labels?.[key] ?? texts.labelOf(key)}: ${describe(seen[key], now[key])}`,
  );
  const lines = [texts.changed(what), ...changes, texts.choice];
  if (!(await isConfirmed({ title: texts.overwriteSure, lines, yes: texts.overwrite })))
    throw new ApiError(0, []);
}

function describe(before: unknown, after: unknown): string {
  const [was = [], now = []] = [before, after].map((value) =>
    linesFor(JSON.parse(JSON.stringify(value ?? null))),
  );
  if (Math.max(was.length, now.length) <= ITEMS_SHOWN)
    return texts.replaced(was.join(", "), now.join(", "));
  const missing = (items: string[], among: string[]) => {
    const known = new Set(among);
    return items.filter((each) => !known.has(each));
  };
  return texts.listChanged(missing(now, was), missing(was, now), ITEMS_SHOWN);
}
