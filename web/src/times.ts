// Times in the user's zone.

const MINUTE_MS = 60_000;
const DAY_MINUTES = 1440;
/** The node writes 2027-01-31T18:00:00Z, 2027-01-31 18:00 UTC, or 31 Jan 2027 at 18:00 UTC. */
const INSTANT =
  /(?<=\b(?:at|until) )\d{4}-\d\d-\d\dT[\d:]{5,8}(?:Z|[+-]\d\d:\d\d)|\b(?:\d{4}-\d\d-\d\d|(?<=until )\d\d? \w{3} \d{4} at) [\d:]{5,8} UTC/g;

// Made once: making one takes longer than drawing a row.
const clock = new Intl.DateTimeFormat("en-GB", { timeStyle: "short" });
const date = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "short" });

export function time(ms: number): string {
  const isToday = new Date(ms).toDateString() === new Date().toDateString();
  return (isToday ? clock : date).format(ms);
}

/** Return a time as a field of the type datetime-local has it. */
export function fieldTime(text = ""): string {
  const at = new Date(text);
  if (Number.isNaN(+at)) return "";
  return new Date(+at - at.getTimezoneOffset() * MINUTE_MS).toISOString().slice(0, 16);
}

/** Return *text*, which the node has written, with its times in the user's zone. */
export const withLocalTimes = (text: string): string =>
  text.replace(INSTANT, (instant) => {
    const ms = Date.parse(instant.replace(/^([\d-]{10}) (\S+) UTC/, "$1T$2Z").replace(" at", ""));
    return Number.isNaN(ms) ? instant : time(ms);
  });

const minutesOf = (text: string) => Number(text.slice(0, 2)) * 60 + Number(text.slice(3, 5));

/** Return the minutes since midnight in *timeZone*; NaN if the browser does not know that zone. */
function minutesIn(timeZone: string, ms: number): number {
  try {
    return minutesOf(new Date(ms).toLocaleTimeString("en-GB", { timeZone }));
  } catch {
    return Number.NaN;
  }
}

/** Return whether the clocks in *zone* now show the same time as the user's. */
export const isLocalZone = (zone: string, nowMs = Date.now()): boolean =>
  minutesIn(zone, nowMs) === minutesOf(clock.format(nowMs));

/** Return the user's time of day when the clocks in *zone* next show *wanted*, such as "07:00". */
export function nextTimeIn(zone: string, wanted: string, nowMs: number): string | undefined {
  const minutesLeft = (ms: number) =>
    (minutesOf(wanted) - minutesIn(zone, ms) + DAY_MINUTES) % DAY_MINUTES;
  // Daylight saving time may begin or end before then.
  const found = [0, -60, 60]
    .map((shift) => nowMs + (minutesLeft(nowMs) + shift) * MINUTE_MS)
    .find((ms) => minutesLeft(ms) === 0);
  return found === undefined ? undefined : clock.format(found);
}
