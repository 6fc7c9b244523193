// What happens on the node, as it happens: changes, alarms.
import { computed, effect, signal, type Signal } from "@preact/signals";
import { findMe, get, may, me, send, type Revision } from "./api";
import type { components } from "./openapi";

export type Alarm = components["schemas"]["Alarm"];

/** Undefined until the node has told them. */
export const alarms = signal<Alarm[] | undefined>(undefined);
export const changes = signal<Revision[]>([]);
export const isConnected = signal(false);
/** Whether the last attempt to connect has failed. A stream that ends, as after a new password, is not a failure. */
export const isOffline = signal(false);

/** Browsers allow six connections to a node over HTTP/1.1, for all tabs together: one that nobody has
 * looked at for a while gives its own back. */
const AWAY_MS = 60_000;
let hiddenAt = Infinity;
document.addEventListener("visibilitychange", () => (hiddenAt = document.hidden ? Date.now() : Infinity));
const isAway = () => Date.now() - hiddenAt > AWAY_MS;

/** An account without rights is asked for again so often: it may have got some. */
const FORBIDDEN_MS = 30_000;

let run = 0;

let alarmEvents = 0;

/** The event has only the *texts* for the console, which stand in if the details can't be loaded. */
async function loadAlarms(texts: string[]): Promise<void> {
  const own = ++alarmEvents;
  const plain = texts.map((text) => ({ subject: text, text, summary: text, since_ms: 0, place: null }));
  const found = texts.length ? await get<{ alarms: Alarm[] }>("/v1/alarms").catch(() => undefined) : undefined;
  if (own === alarmEvents) alarms.value = found?.alarms ?? plain;
}

const HANDLERS: Record<string, (data: never) => void> = {
  alarms: loadAlarms,
  change: (change: Revision) => (changes.value = [change, ...changes.value].slice(0, 100)),
};

/** Follow the events until `stop`; EventSource can't send the key of the session. */
export async function follow(): Promise<void> {
  const own = ++run;
  while (own === run && me.value) {
    let isForbidden = false;
    let hasEnded = false;
    if (isAway()) {
      await new Promise((resolve) => setTimeout(resolve, 300));
      continue;
    }
    try {
      const reply = await send("GET", "/v1/events");
      // The node answers, though this account may read nothing.
      isForbidden = reply.status === 403;
      await read(reply, () => own === run && !isAway());
      hasEnded = reply.ok;
    } catch {
      // The node is away: the connection is tried again.
    }
    if (own !== run) return;
    isConnected.value = isForbidden;
    isOffline.value = !isForbidden && !hasEnded;
    await new Promise((resolve) => setTimeout(resolve, isForbidden ? FORBIDDEN_MS : hasEnded ? 300 : 2000));
    if (own === run) await findMe().catch(() => undefined);
  }
}

async function read(reply: Response, isWanted: () => boolean): Promise<void> {
  const reader = reply.body?.pipeThrough(new TextDecoderStream()).getReader();
  if (!reply.ok || !reader) return;
  isConnected.value = true;
  isOffline.value = false;
  let text = "";
  while (isWanted()) {
    const { value, done } = await reader.read();
    if (done) return;
    text += value;
    const events = text.split("\n\n");
    text = events.pop() ?? "";
    for (const event of events) {
      const kind = /^event: (.*)$/m.exec(event)?.[1] ?? "";
      const data = /^data: (.*)$/m.exec(event)?.[1];
      if (data !== undefined) HANDLERS[kind]?.(JSON.parse(data) as never);
    }
  }
  await reader.cancel();
}

const mayList = computed(() => may("read") || may("update"));

/** Return a list that is loaded once the node is connected, and again after each change that *isRelevant*. */
export function followed<T>(isRelevant: (change: Revision) => unknown, load: () => Promise<T[]>): Signal<T[]> {
  const found = signal<T[]>([]);
  const last = computed(() => changes.value.find(isRelevant)?.revision);
  let turn = 0;
  effect(() => {
    void last.value;
    const own = ++turn;
    // An account that may not read it has none.
    if (!mayList.value) found.value = [];
    else if (isConnected.value) void load().catch(() => []).then((list) => own === turn && (found.value = list));
  });
  return found;
}

export function stop(): void {
  run++;
  alarms.value = undefined;
  isConnected.value = isOffline.value = false;
}
