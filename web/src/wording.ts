// Shows lists by their titles and times in the user's zone, also inside the node's sentences.
import { computed } from "@preact/signals";
import { get, readsAll } from "./api";
import { shortName, withTitles } from "./list_titles";
import { followed } from "./live";
import type { components } from "./openapi";
import { withShownNames } from "./reading";
import type { Overview } from "./rules";
import { isLocalZone, nextTimeIn, withLocalTimes } from "./times";

type KnownList = components["schemas"]["KnownList"];

const catalog = followed(
  () => false,
  async () => (readsAll() ? (await get<{ lists: KnownList[] }>("/v1/blocking/catalog")).lists : []),
);
const overviews = followed(
  ({ settings }) => settings?.some((name) => /^(recursion\.policy|views|device_rules)/.test(name)),
  async () => (readsAll() ? [await get<Overview>("/v1/blocking")] : []),
);

/** The titles of the well-known lists and of those in use, by their addresses. */
const titles = computed(() => {
  const used = overviews.value
    .flatMap(({ everybody, views, devices }) => [everybody, ...views, ...devices])
    .flatMap(({ block_lists, allow_lists, schedule }) => [
      ...block_lists,
      ...allow_lists,
      ...schedule.flatMap(({ period }) => period.block_lists ?? []),
    ]);
  const found = new Map([...new Set(used)].map((list) => [list, shortName(list)]));
  const names = [...found.values()];
  for (const [list, name] of found)
    if (names.indexOf(name) !== names.lastIndexOf(name))
      found.set(list, list.replace(/^\w+:\/\//, ""));
  for (const { url, title } of catalog.value) found.set(url, title);
  return found;
});

/** The time zone of the schedules, if its clocks differ from the user's. */
const foreignZone = computed(() =>
  overviews.value.map(({ time_zone }) => time_zone ?? "UTC").find((zone) => !isLocalZone(zone)),
);

export const listTitle = (list: string): string => titles.value.get(list) ?? shortName(list);

/** Return the *hours* of a schedule, with their time zone unless it is the user's. */
export const withScheduleZone = (hours: string): string =>
  foreignZone.value ? `${hours} (${foreignZone.value})` : hours;

/** Return the user's time at which the current period ends, given its *end* in the schedule. */
export const localEnd = (end: string): string =>
  (foreignZone.value && nextTimeIn(foreignZone.value, end, Date.now())) ?? withScheduleZone(end);

const HOURS = /(?<=\b(?:from|to) )\d\d:\d\d(?: to |-)\d\d:\d\d(?! \()/g;
/** The places where the node names a well-known list by its id. */
const LIST_ID =
  /^[\w-]+(?= is (?:switched off|already in use for|not among the [\w ]*lists))|(?<=^block list: )[\w-]+$/;
const titleOfId = (id: string) => catalog.value.find((each) => each.id === id)?.title ?? id;

/** Return a *sentence* of the node as the page shows it. Quoted text is the user's, and stays. */
export function readable(sentence: string): string {
  if (/^local name /i.test(sentence)) return sentence; // Its value may be text without quotes.
  const reword = (text: string) =>
    withShownNames(withLocalTimes(withTitles(text, titles.value).replace(HOURS, withScheduleZone)));
  return sentence
    .replace(LIST_ID, titleOfId)
    .split(/("(?:[^"\\]|\\.)*")/)
    .map((part, n) => (n % 2 ? part : reword(part)))
    .join("");
}
