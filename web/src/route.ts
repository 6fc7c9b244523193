// The address of a screen: #/zones/example.com/history is ["zones", "example.com", "history"].  Parameters follow a
// question mark: #/activity/queries?client=192.0.2.7
import { signal } from "@preact/signals";

function read(): string[] {
  const parts = location.hash.replace(/^#\/?|\?.*/g, "").split("/").filter(Boolean);
  try {
    return parts.map(decodeURIComponent);
  } catch {
    return []; // Somebody has typed a lone percent sign.
  }
}

const readParameters = () => Object.fromEntries(new URLSearchParams(/\?.*/.exec(location.hash)?.[0]));

export const route = signal(read());
export const parameters = signal(readParameters());
addEventListener("hashchange", () => {
  route.value = read();
  parameters.value = readParameters();
});

export function link(...parts: string[]): string {
  return `#/${parts.map(encodeURIComponent).join("/")}`;
}

/** Return the address of the query log with these filters: client, name, result, since, until. */
export function queriesLink(filters: Record<string, string | undefined>): string {
  const text = new URLSearchParams(Object.entries(filters).filter((entry): entry is [string, string] => Boolean(entry[1]))).toString();
  return link("activity", "queries") + (text && `?${text}`);
}

/** Return the address of the settings, filtered for one *name*. */
export const settingLink = (name: string): string => link("settings") + (name && `?${new URLSearchParams({ name })}`);

/** Go to the first screen, and take the current address out of the browser's history. */
export function goToStart(): void {
  history.replaceState(null, "", "/");
  route.value = [];
  parameters.value = {};
}

export function open(...parts: string[]): void {
  location.hash = link(...parts);
}
