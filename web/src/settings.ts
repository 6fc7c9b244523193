// Settings of the cluster that screens change beside the one for settings.
import { ApiError, ask, get, sentence, type Setting } from "./api";
import { type Edit, saveEdit } from "./edits";
import { changedKeys, isSame } from "./merging";
import { isConfirmed } from "./parts/question";
import { t } from "./texts";
import { texts as editTexts } from "./texts/edits";

export const LISTS = "recursion.policy.block_lists";

/** Change a setting, unless somebody else has changed it since it was *before*.  If the node warns of
 * the change, the user is asked; a no is an error without problems. */
export const change = (name: string, before: unknown, after: unknown): Promise<void> => changeAll([[name, before, after]]);

/** Change several settings like that, all or none, together with the changes in *more*. */
export async function changeAll(edits: [name: string, before: unknown, after: unknown, renamed?: Record<string, string> | undefined][], more: object[] = []): Promise<void> {
  const preconditions = edits.map(([name, value]) => ({ if: "setting", name, value }));
  // With other changes, a setting that stays as it is serves only as a precondition.
  const needed = edits.filter(([, before, after]) => !more.length || JSON.stringify(before) !== JSON.stringify(after));
  const request = { changes: [...more, ...needed.map(([name, , value, renamed]) => ({ do: "set-setting", name, value, renamed }))], preconditions };
  await confirmingForce((force) => ask("POST", "/v1/changes", force ? { ...request, force } : request));
}

type Values = Record<string, unknown>;

/** Save the settings that a form has changed; see `saveEdit`. The fields are named like the settings, without *prefix*. */
export const saveSettings = (edit: Pick<Edit<Values, Values>, "what" | "labels" | "seen" | "typed">, prefix = ""): Promise<void> =>
  saveEdit({
    ...edit,
    load: async () => {
      const { settings } = await get<{ settings: Setting[] }>("/v1/settings");
      return Object.fromEntries(Object.keys(edit.seen).map((key) => [key, settings.find(({ name }) => name === prefix + key)?.value]));
    },
    fieldsOf: (stored) => stored,
    save: async (values, stored) => {
      const keys = changedKeys(edit.seen, edit.typed);
      if (keys.length) await changeAll(keys.map((key) => [prefix + key, stored[key], values[key]]));
    },
  });

/** Throw the error of a failed precondition unless *entries* still has the *entry* that was read. */
export function requireEntry<T>(entries: T[], entry: T): void {
  if (!entries.some((each) => isSame(each, entry))) throw new ApiError(412, [{ detail: editTexts.gone(editTexts.what.entry) }]);
}

/** Make a change. If it has to be forced, the user is asked; a no is an error without problems. */
export async function confirmingForce<Result>(run: (force: boolean) => Promise<Result>): Promise<Result> {
  try {
    return await run(false);
  } catch (error) {
    if (!(error instanceof ApiError) || !error.problems.some(({ pointer }) => pointer === "/force")) throw error;
    const lines = error.problems.filter(({ pointer }) => pointer !== "/force").map(sentence);
    if (!(await isConfirmed({ title: t.settings.forceSure, lines, yes: t.settings.force }))) throw new ApiError(0, []);
    return run(true);
  }
}

/** Return the lists in these settings. */
export async function readLists<T = string>(...names: string[]): Promise<T[][]> {
  const { settings } = await get<{ settings: Setting[] }>("/v1/settings");
  return names.map((name) => (settings.find((setting) => setting.name === name)?.value ?? []) as T[]);
}

const TRIES_MAX = 5;

/** Read settings and change them by *attempt*, again if somebody else has changed them in between. */
export async function insisting(attempt: () => Promise<void>): Promise<void> {
  for (let triesLeft = TRIES_MAX; ; triesLeft--) {
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof ApiError) || error.status !== 409 || triesLeft <= 1) throw error;
    }
  }
}

/** Change a list to what *edit* makes of it as it is now, whoever else changes it at the same time. */
export const changeList = <T = string>(name: string, edit: (entries: T[]) => T[], renamed?: Record<string, string>): Promise<void> =>
  insisting(async () => {
    const [before = []] = await readLists<T>(name);
    const after = edit(before);
    if (JSON.stringify(after) !== JSON.stringify(before)) await changeAll([[name, before, after, renamed]]);
  });
