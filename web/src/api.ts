// Requests to the node, and its problems (RFC 9457).
import { signal } from "@preact/signals";
import { counts } from "./gestures";
import type { components } from "./openapi";
import { goToStart } from "./route";

type Schemas = components["schemas"];
export type Me = Schemas["Me"];
export type Zone = Schemas["Zone"];
export type Zones = Schemas["Zones"];
export type RecordSet = Schemas["RecordSet"];
export type RecordSets = Schemas["RecordSets"];
export type WrittenSets = Schemas["WrittenSets"];
export type NameServers = Schemas["NameServers"];
export type Reach = Schemas["Reach"];
export type Changed = Schemas["Changed"];
export type Revision = Schemas["Revision"];
export type Revisions = Schemas["Revisions"];
export type Status = Schemas["Status"];
export type Member = Schemas["Member"];
export type Setting = Schemas["Setting"];
export type SettingForm = Schemas["Form"];
export type SettingInForce = Schemas["SettingInForce"];
export type SettingTopics = Schemas["SettingTopics"];
export type SettingAuthor = Schemas["SettingAuthor"];
export type JoinToken = Schemas["JoinToken"];
export type BackupList = Schemas["BackupList"];
export type Backend = Schemas["Backend"];
export type Secondary = Schemas["SecondaryState"];
export type Account = Schemas["Account"];
export type Upstream = Schemas["Upstream"];
export type Signing = Schemas["Signing"];
export type Delegation = Schemas["Delegation"];
export type Job = Schemas["Job"];
export type Backup = Schemas["Backup"];
export type Statistics = Schemas["Statistics"];
export type Traffic = Schemas["Traffic"];
export type Counts = Schemas["Counts"];
export type Point = Schemas["Point"];
export type DeletedZones = Schemas["DeletedZones"];
export type Differences = Schemas["Differences"];
export type PolicyZone = Schemas["PolicyZone"];
export type Device = Schemas["Device"];
export type KnownView = Schemas["View"];
export type Explained = Schemas["Explanation"];
export type Pool = Schemas["Pool"];
export type PoolMember = Schemas["PoolMember"];
export type PoolState = Schemas["PoolState"];
export type TriedServers = Schemas["TriedServers"];
export type Query = Schemas["Query"];
export type Anchor = Schemas["Anchor"];
export type Problem = { detail: string; pointer?: string; cure?: string; where?: string; path?: string };
type Failure = { status?: number; detail?: string; problems?: Schemas["ProblemItem"][] };

export class ApiError extends Error {
  constructor(
    readonly status: number,
    readonly problems: Problem[],
  ) {
    super(problems.map(sentence).join(" "));
  }
}

export function sentence({ where, detail, cure }: Problem): string {
  return [where && `${where}:`, detail, cure].filter(Boolean).join(" ");
}

/** Return the error for a failed request. Its problems have the page's wording, not the console's. */
function errorOf({ status = 500, detail = "", problems = [] }: Failure): ApiError {
  const worded = problems.map(({ message, ...problem }) => (message ? { ...message, detail: message.text, pointer: problem.pointer } : problem));
  return new ApiError(status, worded.length ? worded : [{ detail }]);
}

/** The latest warnings and notes about a change, with its revision if that is known. drafts/results.ts shows them. */
export const warned = signal<{ warnings: string[]; notes?: string[]; revision?: number; changed?: boolean }>({ warnings: [] });

/** Show the warnings and notes in the *reply* to a request, unless that was a dry run. A change
 * without any is announced too, because it ends those of the previous change. */
export function announce<T>(reply: T, path: string, body: unknown, method = "POST"): T {
  const isDryRun = new URL(path, location.href).searchParams.get("dry_run") === "true" || (body as { dry_run?: boolean } | undefined)?.dry_run;
  const { messages = [], revision = 0, changed = true } = (reply ?? {}) as Partial<Changed>;
  // parts/local_changes.tsx says that a change holds only on this node, for as long as that is true.
  const warnings = messages.filter(({ severity, code }) => severity === "warning" && !(changed && code === "local_only")).map(({ text }) => text);
  // Blocking and Undo show by themselves which entries are gone, without the names of settings.
  const isRepeated = (code: string) => code === "items_gone" && /^\/v1\/blocking\/|\/undo/.test(path);
  const notes = messages.filter(({ severity, code }) => severity === "note" && !isRepeated(code)).map(({ text }) => text);
  const isChange = method === "POST" ? Object.hasOwn(reply ?? {}, "changed") : method !== "GET";
  if ((messages.length || isChange) && !isDryRun) warned.value = { warnings, notes, revision, changed };
  return reply;
}

/** Who is logged in; null: nobody; undefined: not known yet. */
export const me = signal<Me | null | undefined>(undefined);

/** Whether a reply has said that it may be out of date; parts/notices.tsx finds out when that ends. */
export const isStale = signal(false);

/** The account whose data this tab holds, even if its session has ended. Undefined: none yet. Null:
 * the account has logged out or was replaced, and nothing of it may be shown or sent any more. */
export const tabAccount = signal<Me | null | undefined>(undefined);

export type Identity = Pick<Me, "name" | "identity">;

/** A node of an older release does not tell the identity. */
export const isSameAccount = (one: Identity, other: Identity): boolean =>
  one.name === other.name && (one.identity ?? other.identity) === (other.identity ?? one.identity);

/** The key of the browser's latest session, for all tabs. It is empty after a logout. */
const KEY = "dns-node-session-key";
export const hasLoggedOut = (): boolean => localStorage.getItem(KEY) === "";

/** The key that this tab sends. It always belongs to `tabAccount`, whatever other tabs do. */
let tabKey = "";

/** Settles when the last request for a new session has ended, and its key is stored. */
let beginning: Promise<unknown> = Promise.resolve();

/** Send a request as the person who has logged in. Programs on other ports of this host get the
 * cookie too, but not the key, which is stored for this port alone. */
export async function send(method: string, path: string, body?: unknown, more: Record<string, string> = {}): Promise<Response> {
  const key = tabKey;
  const reply = await sendOnce(method, path, body, more);
  if (reply.status !== 401) return reply;
  // A new password ends the old session before the key of the new one arrives.
  await beginning;
  if (tabKey && tabKey !== localStorage.getItem(KEY)) await findMe();
  return key && tabKey && key !== tabKey ? sendOnce(method, path, body, more) : reply;
}

async function sendOnce(method: string, path: string, body: unknown, more: Record<string, string> = {}): Promise<Response> {
  if (method !== "GET") counts.requests++;
  const isFile = body instanceof Blob;
  const headers = { "X-Session-Key": tabKey, ...(isFile ? { "Content-Type": "text/dns" } : {}), ...more };
  try {
    const reply = await fetch(path, { method, headers, body: isFile || body === undefined ? (body as Blob | undefined) : JSON.stringify(body) });
    if (reply.headers.has("DNS-Node-Stale")) isStale.value = true;
    return reply;
  } catch {
    throw noAnswer();
  }
}

const noAnswer = () => new ApiError(0, [{ detail: "The node does not answer.", cure: "Try again in a moment." }]);

/** Work as *account* from now on. If this tab has served another, load the page again instead: that
 * clears everything that the screens keep in memory. */
function enter(account: Me, key: string): void {
  const former = tabAccount.peek();
  if (former === undefined || (former && isSameAccount(former, account))) {
    tabKey = key;
    me.value = tabAccount.value = account;
    return;
  }
  leave();
  me.value = undefined;
  // The caller may still have to take a used link out of the address.
  setTimeout(() => location.reload());
}

/** Stop working as this tab's account, which discards its drafts. */
function leave(): void {
  if (!tabAccount.peek()) return;
  tabKey = "";
  tabAccount.value = null;
  me.value = null;
  goToStart(); // The next person has another first screen.
}

const LOGOUT_TIMEOUT_MS = 15_000;

/** Log this browser out at once, by deleting the key. Then end the session in the cluster, or throw. */
export async function endSession(): Promise<void> {
  const key = localStorage.getItem(KEY) || tabKey;
  localStorage.setItem(KEY, "");
  leave();
  const timeout = new Promise<never>((_, reject) => setTimeout(() => reject(noAnswer()), LOGOUT_TIMEOUT_MS));
  const reply = await Promise.race([sendOnce("DELETE", "/v1/session", undefined, { "X-Session-Key": key }), timeout]);
  if (reply.status !== 401) await read(reply);
}

/** Begin a session, and keep its key. */
export async function begin(method: string, path: string, body: unknown): Promise<Me> {
  const begun = sendOnce(method, path, body).then(async (reply) => {
    const found = await read<Me>(reply);
    localStorage.setItem(KEY, found.key ?? "");
    enter(found, found.key ?? "");
    return found;
  });
  beginning = begun.catch(() => undefined);
  return begun;
}

export async function ask<T>(method: string, path: string, body?: unknown, headers?: Record<string, string>): Promise<T> {
  return announce(await read<T>(await send(method, path, body, headers)), path, body, method);
}

/** Headers of a request that creates something, and replaces nothing: that gets status 412. */
export const ONLY_NEW = { "If-None-Match": "*" };

/** Headers of a request about an object that must still have the *version* that was read; otherwise
 * it gets status 412. A node of an older release tells no version. */
export const ifUnchanged = ({ version }: Pick<Account, "version">) => ({ "If-Match": version ? `"${version}"` : "*" });

const ASK_AGAIN_MS = 400;

/** Carry out a long request as a job; *note* hears how far it is. */
export async function askLong<T>(method: string, path: string, body: unknown, note: (job: Job) => void, headers: Record<string, string> = {}): Promise<T> {
  return announce(await askLongQuietly<T>(method, path, body, note, headers), path, body, method);
}

/** Like `askLong`, for a caller that lists the warnings of several replies side by side. */
export async function askLongQuietly<T>(method: string, path: string, body: unknown, note: (job: Job) => void, headers: Record<string, string>): Promise<T> {
  const reply = await send(method, path, body, { Prefer: "respond-async", ...headers });
  if (reply.status !== 202) return read<T>(reply);
  let job = await read<Job>(reply);
  while (job.state === "running") {
    note(job);
    await new Promise((resolve) => setTimeout(resolve, ASK_AGAIN_MS));
    job = await get<Job>(`/v1/jobs/${job.id}`);
  }
  if (job.state === "done") return job.result as T;
  throw errorOf(job.problem as Failure);
}

/** Have the browser save what the node returns for *path* as the file *name*. */
export async function download(path: string, name: string): Promise<void> {
  const reply = await send("GET", path);
  if (!reply.ok) await read(reply);
  saveFile(await reply.blob(), name);
}

/** Have the browser save *content* as the file *name*. */
export function saveFile(content: Blob, name: string): void {
  const address = URL.createObjectURL(content);
  Object.assign(document.createElement("a"), { href: address, download: name }).click();
  // The browser reads it a little later.
  setTimeout(() => URL.revokeObjectURL(address), 60_000);
}

export async function read<T>(reply: Response): Promise<T> {
  const isJson = (reply.headers.get("content-type") ?? "").includes("json");
  const found = isJson ? await reply.json() : await reply.text();
  if (reply.ok) return found as T;
  // The changes that were not published stay: only the login comes again.
  if (reply.status === 401 && !new URL(reply.url).pathname.startsWith("/v1/session")) me.value = null;
  throw errorOf({ ...(isJson ? found : { detail: found || reply.statusText }), status: reply.status });
}

export const get = <T>(path: string, query: Record<string, string | number | undefined> = {}): Promise<T> => {
  const given = Object.entries(query).filter(([, value]) => value !== undefined && value !== "");
  const text = new URLSearchParams(given.map(([name, value]) => [name, String(value)])).toString();
  return ask<T>("GET", text ? `${path}?${text}` : path);
};

/** Why a link did not let anybody in. */
export const linkProblems = signal<Problem[]>([]);

/** Find out who is logged in at this browser; another tab may have changed that. */
export async function findMe(): Promise<void> {
  if (hasLoggedOut()) leave();
  const key = localStorage.getItem(KEY);
  const reply = await sendOnce("GET", "/v1/session", undefined, { "X-Session-Key": key ?? "" });
  const found = reply.status === 401 ? null : await read<Me>(reply);
  if (!found) await beginning;
  if (key !== localStorage.getItem(KEY)) return findMe();
  if (found) enter(found, key ?? "");
  else me.value = null;
}

const PARTS = ["on", "names", "types", "from", "until", "through", "devices"];

/** Return the words of a rule by the part in which they stand. */
function partsOf(rule: string): Record<string, string[]> {
  const parts: Record<string, string[]> = {};
  let part = "";
  for (const word of rule.toLowerCase().split(/[\s,]+/).filter(Boolean)) {
    if (!part || PARTS.includes(word)) parts[(part = word)] = [];
    else parts[part]?.push(word);
  }
  return parts;
}

/** Return whether *name* fits a pattern, in which * stands for any characters. */
function fits(name: string, pattern: string): boolean {
  // The node compares Unicode labels as their xn-- forms.
  const ascii = (label: string) => (/[^ -~]/.test(label) && URL.canParse(`http://${label}`) ? new URL(`http://${label}`).hostname : label);
  const plain = (text: string) => text.toLowerCase().split(".").map(ascii).join(".").replace(/(?<=.)\.$/, "");
  const parts = plain(pattern).split("*").map((part) => part.replace(/[.\\+?^${}()|[\]]/g, "\\$&"));
  return new RegExp(`^${parts.join(".*")}$`).test(plain(name));
}

/** What a rule for some zones, names or types never allows. */
const OF_CLUSTER = ["settings", "exceptions", "pause", "members", "accounts", "all"];

/** Whether the account may do something in *zone*, or without it at least somewhere; the node decides
 * in each case. */
export function may(verb: string, zone?: string): boolean {
  return (me.value?.rules ?? []).map(partsOf).some(({ allow = [], on, names, types, through, until }) => {
    if (OF_CLUSTER.includes(verb) && (on || names || types)) return false;
    if ((through && !through.includes("http")) || Date.parse(`${until?.[0]}T23:59:59Z`) < Date.now()) return false;
    const isAllowed = allow.includes(verb) || allow.includes("all");
    return isAllowed && (!zone || !on || on.some((pattern) => fits(zone, pattern)));
  });
}

/** Whether the account may read everything, not only some zones. */
export const readsAll = (): boolean => Boolean(me.value?.reads_all);
/** Whether the account may see which client has asked for which name. */
export const seesQueries = (): boolean => readsAll() && may("resolver");
