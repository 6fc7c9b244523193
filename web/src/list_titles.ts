// Names for lists that people can read, in place of their addresses.

const ADDRESS = /\b(?:https?|file):\/\/\S*[^\s.,;:)]/g;
/** The words before the address of a list. They identify the lists that are no longer in use. */
const BEFORE_LIST =
  /\b(?:(?:block|allow|disabled|the) lists?:?(?: added| removed)?|block of) (?:\S+, )*$/i;
/** The name of the policy zone that the node makes from a list: its host, and a hash. */
const POLICY_ZONE = /(?<=\bthe list )(\S+)\.[0-9a-f]{8}\.list\b/g;
const BRANCH_FOLDERS = ["-", "raw", "refs", "heads", "main", "master"];

/** Return a name such as "ads (lists.example)" for a list that has no title. */
export function shortName(list: string): string {
  const [, host, path] = /^\w+:\/\/(?:[^/]*@)?([^/?#]*)([^?#]*)/.exec(list) ?? [];
  if (host === undefined || path === undefined) return list;
  const parts = path.split("/").filter((part) => part && !BRANCH_FOLDERS.includes(part));
  if (!host) return parts.at(-1) ?? list;
  const isForge = /^(raw\.githubusercontent|github|gitlab)\.com$/.test(host);
  const publisher = isForge ? parts.shift() : host.replace(/^www\.|:\d+$/g, "");
  const file = parts.pop()?.replace(/\.(txt|list|rpz|zone)$/, "") ?? "";
  const name = /^(hosts|domains|list|filter)$/.test(file) ? (parts.pop() ?? file) : file;
  return name && publisher ? `${name} (${publisher})` : name || publisher || list;
}

/** Return *text* with *titles* in place of the addresses of lists. Other addresses stay. */
export function withTitles(text: string, titles: Map<string, string>): string {
  const titleOf = (address: string, at: number) =>
    titles.get(address) ?? (BEFORE_LIST.test(text.slice(0, at)) ? shortName(address) : address);
  return text.replace(ADDRESS, titleOf).replace(POLICY_ZONE, "from $1");
}

export const firstAddress = (text: string): string | undefined => text.match(ADDRESS)?.[0];
